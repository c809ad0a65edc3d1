"""The settings for which the option `epsilon` stands."""

import json
import math

SEEDED_NOISE = (
    "the trials draw seeded noise, so this study measures the cost of ε, but its results are not private; play "
    "private data once with `nashgossip run --epsilon` or `run_data`"
)


def recipe_settings(epsilon: float | None, *, secret: bool = True) -> list[str]:
    """Returns the settings as `key=value`, or none if the option is not given."""
    if epsilon is None:
        return []
    if not 0 < epsilon < math.inf:
        raise ValueError(
            f"--epsilon is {epsilon:g}, expected a finite number above 0, such as 1 or 4; leave it out for no privacy"
        )
    return [f"privacy.epsilon={float(epsilon)}", f"privacy.secret={json.dumps(secret)}", "privacy.recipe=true"]
