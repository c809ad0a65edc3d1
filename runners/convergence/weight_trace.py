"""The weights that weighting rules chose over the course of a run."""

from collections import deque
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, final

import numpy as np

from ...agents.metrics.view_table import ViewTable
from ...agents.metrics.views import PlayerView
from ...games.families.base import Array
from ...games.game import with_titles
from ...topology._support.values.mappings import by_position
from ..engines.observation import PlayerArrays

type Share = tuple[float, Hashable, Hashable, float]
"""One recorded aggregation weight, as a tuple (time, player, neighbour, weight).

The weight is the one that the player's weighting rule gave to the neighbour at that time.
"""

type Weights = dict[Hashable, dict[Hashable, float]]
"""The weights of one record, by player and then by neighbour."""

_NUMBERS_KEPT = 200_000


@final
class SharesTrace:
    """A bounded history of the aggregation weights that players gave to their neighbours.

    It keeps the newest records, up to 200,000 weights in total. The last record is kept even if it alone has more.
    """

    def __init__(self, players: Sequence[Hashable]) -> None:
        self._players = players
        self._kept: deque[tuple[float, Weights]] = deque()
        self._numbers = 0

    @cached_property
    def _named(self) -> dict[str, Hashable]:
        return {str(player): player for player in self._players}

    def add(self, time: float, views: Sequence[PlayerView]) -> None:
        """Adds the weights of one record, if any player has a weighting rule."""
        weights = {  # A stored record has the names of senders as text.
            self._players[i]: {self._named[str(sender)]: share for sender, share in own.items()}
            for i, own in shares_of(views).items()
        }
        if not weights:
            return
        self._kept.append((time, weights))
        self._numbers += sum(map(len, weights.values()))
        while self._numbers > _NUMBERS_KEPT and len(self._kept) > 1:
            self._numbers -= sum(map(len, self._kept.popleft()[1].values()))

    def __iter__(self) -> Iterator[Share]:
        for time, weights in self._kept:
            for player, own in weights.items():
                yield from ((time, player, sender, share) for sender, share in own.items())

    def last(self) -> Weights:
        """Returns the weights of the newest record."""
        return self._kept[-1][1] if self._kept else {}

    def mean(self, since: float, listening: Array) -> Array | None:
        """Returns the aggregation weights α averaged over the records from a given time on, `[N, N]`.

        Each row belongs to one receiver. The result is None if no weighting rule set any weights in these records.

        Arguments:
            since: the time of the first record to include.
            listening: the mixing matrix of the graph, `[N, N]`, with α_ii on the diagonal. It supplies the rows of the
                players that have no weighting rule.
        """
        kept = [weights for time, weights in self._kept if time >= since]
        if not kept:
            return None
        place = by_position(self._players)
        mean = np.array(listening, np.float64)
        defended = sorted({place[player] for weights in kept for player in weights})
        mean[defended] = 0.0
        for time, player, sender, share in self:
            if time >= since:
                mean[place[player], place[sender]] += share / len(kept)
        for i in defended:
            mean[i, i] = 1.0 - mean[i].sum()
        return mean


def shares_of(views: Sequence[PlayerView]) -> dict[int, Mapping[Hashable, float]]:
    """Returns the aggregation weights of the players that have a weighting rule, by the player's position."""
    if isinstance(views, ViewTable):
        return {i: views.shares[i] for i in np.flatnonzero(views.shares).tolist()}
    if isinstance(views, PlayerArrays):  # These have no weighting rules.
        return {}
    return {i: view.shares for i, view in enumerate(views) if view.shares}


def weights_frame(shares: Iterable[Share], titles: Mapping[str, str]) -> Any:
    """Returns a pandas frame of aggregation weights, with the columns `time`, `player`, `source` and `weight`.

    If the source is the player itself, the weight is 1 minus the weights of its neighbours. This self-weight includes
    the weight of the player's own last message (`echo`).
    """
    import pandas as pd

    weights: dict[tuple[float, Hashable], dict[Hashable, float]] = {}
    for time, player, sender, share in shares:
        row = weights.setdefault((time, player), {player: 1.0})
        if sender != player:
            row[sender], row[player] = share, max(0.0, row[player] - share)
    rows = [(time, player, *item) for (time, player), row in weights.items() for item in row.items()]
    return with_titles(pd.DataFrame(rows, columns=["time", "player", "source", "weight"]), titles, ("player", "source"))
