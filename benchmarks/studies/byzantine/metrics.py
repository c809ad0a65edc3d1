"""A study metric for the decisions of a defence."""

import numpy as np

from nashgossip.runners import Outcome


def rejections(outcome: Outcome) -> dict[str, float | None]:
    """Returns how often honest receivers gave honest and Byzantine senders no weight in the run's last quarter."""
    honest = [one.title for one in outcome.players if one.conduct is None]
    rejected: dict[str, list[bool]] = {"honest_rejected": [], "byzantine_rejected": []}
    for row in outcome.frame("weights").astype({"player": str, "source": str}).itertuples():
        if row.time > 0.75 * outcome.last.time and row.player in honest and row.source != row.player:
            rejected["honest_rejected" if row.source in honest else "byzantine_rejected"].append(row.weight == 0)
    return {name: float(np.mean(found)) if found else None for name, found in rejected.items()}
