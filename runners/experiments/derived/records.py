"""The interval between the records of a run whose moves are very short."""

import math
from collections.abc import Sequence

from ....games import PlayerSpec
from ..capabilities import simulates_time
from ..experiment import Experiment, has_auto_moves, left_out

_STEPS_PER_RECORD = 50
"""The gradient steps between two records. A record costs about as much as one step of a small network."""

_FEWEST_RECORDS = 50
"""The records that remain for the curves and the verdict of a run."""


def record_interval(experiment: Experiment, players: Sequence[PlayerSpec], moves: int) -> int | None:
    """Returns `play.every` if it is left out and all models take few gradient steps in a move, and otherwise None.

    `moves` is the length of the run, which must not be automatic or have a time limit. In asynchronous real time,
    `play.every` counts seconds, and is not derived.
    """
    play = experiment.play
    has_known_length = not has_auto_moves(experiment) and play.time_limit is None
    counts_seconds = play.runner == "ray" and play.mode == "asynchronous" and not simulates_time(experiment)
    if "play.every" not in left_out(experiment) or not has_known_length or counts_seconds:
        return None
    steps = [spec.traits.steps_per_move or 0 for spec in players if spec.traits is not None]
    if not all(steps):
        return None
    records = max(_FEWEST_RECORDS, play.measurements)  # Measurements are taken at records.
    every = min(math.ceil(_STEPS_PER_RECORD / max(steps)), moves // records)
    return every if every > 1 else None
