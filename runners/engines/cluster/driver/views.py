"""The assembly of the actors' reports into one table of all players."""

from dataclasses import replace
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from .....agents.actors.plan import Report
from .....agents.metrics.ragged import Ragged
from .....agents.metrics.view_table import MISSING, CountColumns, ViewTable
from .....agents.metrics.views import PlayerView
from .....games.theory.replays.move_log import stack_moves
from .counts import Counts

_BLANK = ViewTable.of([PlayerView(0, None, {}, {}, 0.0, heard=stack_moves([]), staleness_since_sent=0.0)])
"""The row of a player that is absent, or has not reported yet."""


@final
class LatestViews:
    """Keeps the last report of each of N players, and the moves that they have logged since the last observation.

    `seen` is a mask of the players that have reported at least once, `[N]`.
    """

    def __init__(self, players: int) -> None:
        self.seen = np.zeros(players, bool)
        self._table = _BLANK.take(np.zeros(players, np.int64))
        self._no_moves = self._heard = self._table.heard
        self._new: dict[int, tuple[NDArray[np.int64], ViewTable]] = {}  # by actor

    def take(self, index: int, report: Report) -> None:
        """Keeps the report of the actor with this index. A server is left out."""
        if index in self._new:
            self._merge()
        plays = np.flatnonzero(report.positions < len(self.seen))
        self._new[index] = report.positions[plays], ViewTable.of(report.players).take(plays)
        self.seen[report.positions[plays]] = True

    def observe(self, counts: Counts, present: NDArray[np.bool_]) -> ViewTable:
        """Returns the views of all players, with the counts of the whole run and the moves since the last call.

        Of a player outside the mask `present`, only the moves and the spent privacy budget are known.
        """
        self._merge()
        shown = present & self.seen
        table = self._table
        heard = self._heard
        self._heard = self._no_moves
        if not shown.all():
            table = ViewTable.concatenate([table, _BLANK]).take(np.where(shown, np.arange(len(shown)), -1))

        def of_shown(columns: CountColumns) -> CountColumns:
            return {name: np.where(shown, column, MISSING) for name, column in columns.items()}

        return replace(
            table,
            moves=counts.moves.copy(),
            received=of_shown(counts.received),
            rejected=of_shown(counts.rejected),
            privacy=self._table.privacy,
            heard=heard,
        )

    @property
    def logged(self) -> list[Any]:
        """The moves that were reported but not observed yet, as lists and arrays for a checkpoint."""
        self._merge()
        return [] if self._heard is self._no_moves else list(self._heard.groups())

    @logged.setter
    def logged(self, groups: list[Any]) -> None:
        self._merge()
        self._heard = Ragged.assemble(len(self.seen), groups) if groups else self._no_moves

    def _merge(self) -> None:
        """Replaces the rows of the players that have new reports, and appends their moves to their logs."""
        if not self._new:
            return
        positions, tables = zip(*self._new.values(), strict=True)
        n = len(self.seen)
        at = np.concatenate(positions)
        self._new = {}
        rows = np.arange(n)
        rows[at] = n + np.arange(len(at))
        self._table = ViewTable.concatenate([replace(self._table, heard=self._no_moves), *tables]).take(rows)
        self._heard = self._table.heard if self._heard is self._no_moves else _appended(self._heard, self._table.heard)


def _appended(earlier: Ragged, later: Ragged) -> Ragged:
    """Concatenates two logs of moves for each player, and pads shorter rows with -1 as `stack_moves` does."""
    groups = []
    for at, first in earlier.groups():
        for within, second in later.take(at).groups():
            (_, count, width), (_, more, wider) = first.shape, second.shape
            both = np.full((len(within), count + more, max(width, wider)), -1, np.int32)
            both[:, :count, :width], both[:, count:, :wider] = first[within], second
            groups.append((at[within], both))
    return Ragged.assemble(len(earlier), groups)
