"""The snapshots of many players, stored by column."""

import math
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, fields
from functools import cached_property
from itertools import chain
from operator import itemgetter
from typing import Any, final, overload

import numpy as np
from numpy.typing import NDArray

from ..exchange.embedder import embed_together
from ..exchange.rows.move_log import log_as_array
from ..mailbox import Mailbox
from ..models.protocol import Array
from ..player import Player
from .ragged import Ragged, positions_by_key
from .recorded import COUNTERS
from .views import PlayerView, current_mean, embedding_of, privacy_spent, shares

MISSING = -1
"""The entry of a column of counts for a player that does not have this count."""

type CountColumns = Mapping[str, NDArray[np.int64]]


@final
@dataclass(frozen=True, eq=False)
class ViewTable(Sequence[PlayerView]):
    """A sequence of `PlayerView` with one column, `[N]`, for each field. A view is created on first access.

    An actor reports its players in this form, so that the driver handles a few arrays per process instead of several
    objects per player. Unlike the engines' `PlayerArrays`, the table keeps every field. A count that is None or absent
    is `MISSING`, and an unknown age is NaN.

    >>> table = ViewTable.of([PlayerView(3, None, {"accepted": 2}, {}, 0.5), PlayerView(4, None, {}, {}, 1.0)])
    >>> table.moves, table.received, table[1].received
    (array([3, 4]), {'accepted': array([ 2, -1])}, {})
    """

    moves: NDArray[np.int64]
    mean: Ragged
    received: CountColumns
    rejected: CountColumns
    staleness: Array
    bytes: NDArray[np.int64]
    shares: NDArray[np.object_]
    privacy: NDArray[np.object_]
    heard: Ragged
    name: NDArray[np.object_]
    sent: NDArray[np.int64]
    staleness_since_sent: Array
    embedding: Ragged

    @staticmethod
    def of(views: Sequence[PlayerView]) -> ViewTable:
        """Collects views into columns. A table is returned as it is."""
        if isinstance(views, ViewTable):
            return views
        views = list(views)
        return ViewTable(
            moves=np.array([view.moves for view in views], np.int64),
            mean=Ragged.of([view.mean for view in views]),
            received=_columns([view.received for view in views]),
            rejected=_columns([view.rejected for view in views]),
            staleness=np.array([view.staleness for view in views], np.float64),
            bytes=np.array([MISSING if view.bytes is None else view.bytes for view in views], np.int64),
            shares=objects(view.shares for view in views),
            privacy=objects(view.privacy for view in views),
            heard=Ragged.of([view.heard for view in views]),
            name=objects(view.name for view in views),
            sent=np.array([view.sent for view in views], np.int64),
            staleness_since_sent=np.array([view.staleness_since_sent for view in views], np.float64),
            embedding=Ragged.of([view.embedding for view in views]),
        )

    @staticmethod
    def of_players(
        players: Sequence[Player], moving: Iterable[bool], mean: Callable[[Player], Array | None] = current_mean
    ) -> ViewTable:
        """Returns the table of `view_player` for players that no other thread moves, without creating the views."""
        embed_together(player.embedder for player in players)
        n, mailboxes = len(players), [player.mailbox for player in players]
        moves = np.array([player.moves for player in players], np.int64)
        now = (moves + np.fromiter(moving, bool)).tolist()
        pairs = map(Mailbox.mean_ages, mailboxes, now, strict=True)
        ages = np.fromiter(chain.from_iterable(pairs), np.float64).reshape(n, 2)
        counts = _columns([mailbox.counts for mailbox in mailboxes])
        declared = {one.name: np.maximum(counts.pop(one.name, 0), np.zeros(n, np.int64)) for one in COUNTERS}
        return ViewTable(
            moves=moves,
            mean=Ragged.of(list(map(mean, players))),
            received=declared | counts,
            rejected=_columns([player.rejected for player in players]),
            staleness=ages[:, 0],
            bytes=np.full(n, MISSING),
            shares=objects(map(shares, players)),
            privacy=objects(map(privacy_spent, players)),
            heard=_taken_moves(players),
            name=np.full(n, None),
            sent=np.zeros(n, np.int64),
            staleness_since_sent=ages[:, 1],
            embedding=Ragged.of(list(map(embedding_of, players))),
        )

    @staticmethod
    def concatenate(tables: Sequence[ViewTable]) -> ViewTable:
        """Joins the rows of at least one table."""

        def joined(parts: list[Any]) -> Any:
            if isinstance(parts[0], Mapping):
                filled = list(zip(parts, (np.full(len(table), MISSING) for table in tables), strict=True))
                return {key: joined([part.get(key, missing) for part, missing in filled]) for key in _keys(parts)}
            return Ragged.concatenate(parts) if isinstance(parts[0], Ragged) else np.concatenate(parts)

        return ViewTable(**{name: joined([getattr(table, name) for table in tables]) for name in _FIELDS})

    def take(self, at: NDArray[np.int64]) -> ViewTable:
        """Returns the rows at the given positions."""

        def taken(column: Any) -> Any:
            return {key: one[at] for key, one in column.items()} if isinstance(column, Mapping) else column.take(at)

        return ViewTable(**{name: taken(getattr(self, name)) for name in _FIELDS})

    @property
    def rejections(self) -> NDArray[np.int64]:
        """The number of messages that each player rejected for any reason, `[N]`."""
        return sum((np.maximum(counts, 0) for counts in self.rejected.values()), np.zeros(len(self), np.int64))

    def __len__(self) -> int:
        return len(self.moves)

    @overload
    def __getitem__(self, at: int) -> PlayerView: ...
    @overload
    def __getitem__(self, at: slice) -> list[PlayerView]: ...
    def __getitem__(self, at: int | slice) -> PlayerView | list[PlayerView]:
        if isinstance(at, slice):
            return [self[k] for k in range(len(self))[at]]
        at = range(len(self))[at]
        return self._views.get(at) or self._views.setdefault(at, self._view(at))

    @cached_property
    def _views(self) -> dict[int, PlayerView]:
        """The views that were accessed. They compare by identity, so `in` and `index` need the same objects again."""
        return {}

    def _view(self, at: int) -> PlayerView:
        size, age = self.bytes.item(at), self.staleness_since_sent.item(at)
        return PlayerView(
            self.moves.item(at),
            self.mean[at],
            _row(self.received, at),
            _row(self.rejected, at),
            self.staleness.item(at),
            None if size == MISSING else size,
            self.shares[at],
            self.privacy[at],
            self.heard[at],
            self.name[at],
            self.sent.item(at),
            None if math.isnan(age) else age,
            self.embedding[at],
        )


_FIELDS = tuple(field.name for field in fields(ViewTable))


def objects(values: Iterable[Any]) -> NDArray[np.object_]:
    """Returns a column of Python objects. A tuple stays one entry."""
    return np.fromiter(values, object)


def _taken_moves(players: Sequence[Player]) -> Ragged:
    """Returns `take_moves` of each player. Logs whose rows have the same lengths are converted together."""
    logs = [player.log for player in players]
    groups = []
    for lengths, at in positions_by_key([tuple(map(len, log)) for log in logs]).items():
        rows = log_as_array([row for k in at for row in logs[k]])
        groups.append((np.array(at), rows.reshape(len(at), len(lengths), rows.shape[1])))
    for log in logs:
        log.clear()
    return Ragged.assemble(len(players), groups)


def _keys(mappings: Iterable[Mapping[str, Any]]) -> Collection[str]:
    return dict.fromkeys(chain.from_iterable(mappings))


def _columns(rows: Sequence[Mapping[str, int]]) -> dict[str, NDArray[np.int64]]:
    keys = _keys(rows)
    if set(map(len, rows)) == {len(keys)}:  # Every row has all keys.
        return {key: np.fromiter(map(itemgetter(key), rows), np.int64, len(rows)) for key in keys}
    return {key: np.array([row.get(key, MISSING) for row in rows], np.int64) for key in keys}


def _row(columns: CountColumns, at: int) -> dict[str, int]:
    return {key: count for key, counts in columns.items() if (count := counts.item(at)) != MISSING}
