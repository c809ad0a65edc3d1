"""The statement of which personal models the scores and gains of a run describe."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ....topology.graph import first_names

if TYPE_CHECKING:
    from ..outcome import PlayerOutcome

_MOST_NAMED = 5


def scored_personal(players: Sequence["PlayerOutcome"]) -> int | None:
    """Returns the number of personal models with scores or gains, or None if no player has a personal model."""
    return len(_scored(players)) if any(player.personal is not None for player in players) else None


def personal_sentence(players: Sequence["PlayerOutcome"], *, generators: bool = True) -> str:
    """Returns a sentence on the scored personal models, or an empty string if no player has a personal model.

    `generators` is whether the players have trained generators too.
    """
    if scored_personal(players) is None:
        return ""
    if not (scored := _scored(players)):
        return "No personal model was scored; that needs test rows or a baseline, and training that succeeds."
    whose = f"all {len(players):,} players" if len(players) > 1 else "the player"
    if len(scored) < len(players):
        names = first_names([str(player.player) for player in scored], _MOST_NAMED)
        whose = f"{len(scored):,} of {len(players):,} players ({names})"
    accuracies = [player.accuracy for player in scored if player.accuracy is not None]
    mean = f", with a mean accuracy of {sum(accuracies) / len(scored):.3f}" if len(accuracies) == len(scored) else ""
    models = "model" if len(scored) == 1 else "models"
    others = "; other metrics describe the generators" if generators else ""
    return f"Scores and gains describe the personal {models} of {whose}{mean}{others}."


def _scored(players: Sequence["PlayerOutcome"]) -> list["PlayerOutcome"]:
    return [p for p in players if p.personal is not None and (p.scores is not None or (p.gains and p.gains.measured))]
