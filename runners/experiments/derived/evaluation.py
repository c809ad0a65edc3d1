"""The number of rows that each player generates for an evaluation."""

from collections.abc import Sequence

from ....games import PlayerSpec
from ..experiment import Experiment
from .messages import most_rows
from .moves import ENOUGH_PLAYERS

EVALUATION_BYTES = 64_000_000
"""The size of all players' samples above which they are shortened. The driver receives and examines all of them."""

FEWEST_ROWS = 250
"""The rows below which no sample is shortened. A class with a share of 2 % is then missed with a chance below 1 %."""


def evaluation_rows(experiment: Experiment, players: Sequence[PlayerSpec], factor: float) -> int | None:
    """Returns a smaller number of rows for costly generators or many large rows, or None to keep the default."""
    rows = min(map(most_rows, players))
    if len(players) > ENOUGH_PLAYERS:
        fitting = int(min(factor, 1) * EVALUATION_BYTES) // sum(spec.variables.row_bytes for spec in players)
        rows = min(rows, max(FEWEST_ROWS, fitting // 50 * 50))
    return rows if rows < experiment.play.measure else None
