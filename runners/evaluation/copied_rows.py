"""The result of the search for copies of private rows, and the tables to which that search applies."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ...agents.metrics.finishing import CopySearch
from ...games import FleetGame, Game
from ...games.metadata.columns import Column
from ...games.specs.rows import row_spaces

type Searches = Mapping[Hashable, Sequence[CopySearch]]


@dataclass(frozen=True)
class Copied:
    """The evidence that the private rows of one player are copied.

    Arguments:
        player: the owner of the rows.
        share: the share of the player's training rows that equal a generated row.
        baseline: the share of the player's held-out rows that equal a generated row. If there are too few held-out
            rows, it is the share of training rows that equal another training row.
        p: the one-sided p-value, corrected for all tests of the run, or None if the player has too few rows for a test.
        warning: a sentence for the user.
    """

    player: Hashable
    share: float
    baseline: float
    p: float | None
    warning: str


@dataclass(frozen=True)
class Copying:
    """The result of the search for copies of private rows among generated rows; see `copying_of`.

    Arguments:
        flagged: the evidence for each player whose rows are copied, taken from the player's most significant test.
        unchecked: the players that have private rows but could not be checked. A player cannot be checked if its
            private rows are too few, if it generated nothing, or if it has a budget and the driver lacks its rows.
    """

    flagged: tuple[Copied, ...]
    unchecked: tuple[Hashable, ...]

    def as_json(self) -> dict[str, Any]:
        """Returns the result as plain values for a JSON file."""
        flagged = [{**vars(one), "player": str(one.player)} for one in self.flagged]
        return {"flagged": flagged, "unchecked": [str(player) for player in self.unchecked]}


def searched_columns(game: Game) -> list[Column]:
    """Returns a `Column` for each variable of the private rows, or an empty list if they are not a table of scalars."""
    described = {column.variable: column for column in table_columns(game)}
    variables = {v.name: v for spec in game.specs.values() for space in row_spaces(spec) for v in space}
    if any(v.shape for v in variables.values()) or (not described and len(variables) < 2):
        return []
    return [described.get(name) or Column(name, name, v.kind) for name, v in variables.items()]


def table_columns(game: Game | FleetGame) -> tuple[Column, ...]:
    """Returns the distinct columns of the players' tables, or an empty tuple if the data is not a table."""
    columns: dict[str, Column] = {}
    for spec in () if isinstance(game, FleetGame) else game.specs.values():
        for column in spec.columns:
            columns.setdefault(column.name, column)
    return tuple(columns.values())
