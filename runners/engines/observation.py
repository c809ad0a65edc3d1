"""The observations that engines yield."""

import math
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, final, overload

import numpy as np
from numpy.typing import NDArray

from ...agents import State
from ...agents.metrics.finishing import Findings
from ...agents.metrics.ragged import Ragged
from ...agents.metrics.results import BaselineResult, RegretEstimate, Scores
from ...agents.metrics.view_table import ViewTable
from ...agents.metrics.views import PlayerView as PlayerView
from ...games import Batch
from ...topology._support.reprs import short_repr

ANSWERED = -1
"""In `Observation._sendings`, it stands in place of the number of pushed messages if a player answered a request."""


@dataclass(frozen=True, eq=False)
class Observation:
    """A snapshot of all players.

    Arguments:
        time: the progress of the run, in the unit of time that all predictions use. It is the number of rounds, or the
            number of moves per player. In an asynchronous simulation it is the number of mean compute times that have
            elapsed.
        seconds: the wall-clock time since the first publication.
        messages: the number of messages delivered so far.
        bytes: the total size of the values in the delivered messages, in bytes.
        players: a view of each player, in the order of the graph. It is a list, or a `PlayerArrays` for a fleet.
            An engine may pass a `ViewTable`, which becomes a list on first access.
        undelivered: the number of messages that were lost, were replaced by newer ones before they were sent, or were
            dropped because the receiver was away or the sender had left.
        has_measurement: whether this observation includes a measurement; see `Measurements`. If not, `samples`,
            `figures`, `regret_estimates` and `scores` are empty.
        samples: the rows that each player generated for the measurement. A run directory of more than 200 players gets
            only a part of them.
        figures: each player's metrics by name; see `agents.metrics.measures`.
        regret_estimates: the estimated regret of each black-box model.
        scores: each player's scores on the test rows.
        states: the `Player.state()` of each player. Only the last observation has them, and only with `keep_states`.
        mean_parameters: the mean parameters of all players, `[N, size]`, if the engine holds them in one array.
        aside: for each player that was dropped from the run, the reason for its failure.
        baselines: for each player, the comparison of its model with a model trained on its private rows alone. Only the
            last observation has these comparisons.
        simulated_time: the time on the simulated clock, in the network's unit of time, or None if the engine has no
            simulated clock.
        personal_states: the state of each trained personal model. Only the last observation has them.
        parameters: at a measurement, the exchanged parameters that `players` lacks; see `compared_parameters`.
    """

    time: float
    seconds: float
    messages: int
    bytes: int
    players: Sequence[PlayerView]
    undelivered: int = 0
    has_measurement: bool = False
    samples: Mapping[Hashable, Batch | None] = field(default_factory=dict)
    figures: Mapping[Hashable, Mapping[str, float | None]] = field(default_factory=dict)
    regret_estimates: Mapping[Hashable, RegretEstimate | None] = field(default_factory=dict)
    scores: Mapping[Hashable, Scores | None] = field(default_factory=dict)
    states: Mapping[Hashable, State] = field(default_factory=dict)
    mean_parameters: NDArray[Any] | None = None
    aside: Mapping[Hashable, str] = field(default_factory=dict)
    baselines: Mapping[Hashable, BaselineResult] = field(default_factory=dict)
    simulated_time: float | None = None
    personal_states: Mapping[Hashable, State] = field(default_factory=dict)
    parameters: Mapping[Hashable, NDArray[Any]] = field(default_factory=dict, repr=False)
    _findings: Mapping[Hashable, Findings] = field(default_factory=dict, repr=False)
    _sendings: NDArray[np.float64] | None = field(default=None, repr=False)  # See `MOVE_SCHEMA`.

    __repr__ = short_repr

    if not TYPE_CHECKING:  # A type checker would otherwise accept any attribute.

        def __getattribute__(self, name: str) -> Any:
            value = super().__getattribute__(name)
            if name == "players" and isinstance(value, ViewTable):
                value = list(value)
                vars(self)[name] = value
            return value

    @property
    def _views(self) -> Sequence[PlayerView]:
        """The players as they are stored. Unlike `players`, this creates no object for each player."""
        views: Sequence[PlayerView] = vars(self)["players"]
        return views

    @property
    def held_out(self) -> Mapping[Hashable, float | None]:
        """The mean log-density of each player's held-out rows, in nats per row."""
        return {player: values.get("held_out") for player, values in self.figures.items()}

    @property
    def means(self) -> NDArray[Any] | None:
        """The mean parameters of all players, `[N, size]`, or None if any are missing or differ in size."""
        if self.mean_parameters is not None:
            return self.mean_parameters
        return mean_column(self._views).stacked()


type Engine = Callable[..., Iterator[Observation]]
"""The type of an engine. An engine is a function or a callable object that plays a game.

An engine is called with a game and the keyword arguments `seed`, `moves`, `measurements` and `keep_states`. An engine
function may take further options. The engine plays until every player has made `moves` moves. In asynchronous play,
`moves` is the average over the players. The engine yields observations during play, and yields the first observation
before any move.
"""


def require_whole(**counts: float) -> None:
    """Raises ValueError unless every value is a whole number of at least 1."""
    for name, value in counts.items():
        if value != int(value) or value < 1:
            raise ValueError(f"{name} is {value}, expected a whole number of at least 1")


@final
class LazySequence[Element](Sequence[Element]):
    """A sequence that computes each element on access and caches none.

    Arguments:
        n: the number of elements.
        make: a function that returns the element at a given position.
    """

    def __init__(self, n: int, make: Callable[[int], Element]) -> None:
        self._n = n
        self._make = make

    def __len__(self) -> int:
        return self._n

    @overload
    def __getitem__(self, at: int) -> Element: ...
    @overload
    def __getitem__(self, at: slice) -> LazySequence[Element]: ...
    def __getitem__(self, at: int | slice) -> Element | LazySequence[Element]:
        if isinstance(at, slice):
            places = range(self._n)[at]
            return LazySequence(len(places), lambda k: self._make(places[k]))
        return self._make(range(self._n)[at])


@final
class PlayerArrays(Sequence[PlayerView]):
    """A sequence of `PlayerView` that is stored as arrays, and creates each view on access.

    Arguments:
        moves: the number of moves made, `[N]`.
        mean: the mean parameters, `[N, size]`, or None if they are unknown.
        received: the counters by name, each `[N]`. Counts that are not tracked are missing.
        staleness: the mean age of the messages that each player holds. It is an array of shape `[N]`, or one number for
            all players. It is NaN if the engine does not track it.
        rejected: the number of messages rejected for any reason, `[N]`, or None if there are none.
        heard: each player's log of the messages that its moves used (`PlayerView.heard`), or None if the logs are
            unknown.
        staleness_since_sent: like `staleness`, but counted from the sending of each message.
    """

    def __init__(
        self,
        moves: NDArray[np.int64],
        mean: NDArray[Any] | None,
        received: Mapping[str, NDArray[np.int64]],
        staleness: NDArray[np.float64] | float,
        rejected: NDArray[np.int64] | None = None,
        heard: Sequence[NDArray[np.int32] | None] | None = None,
        staleness_since_sent: NDArray[np.float64] | float = math.nan,
    ) -> None:
        self.moves = moves
        self.mean = mean
        self.received = received
        self.heard = heard
        self.staleness = np.broadcast_to(np.float64(staleness), moves.shape)
        self.staleness_since_sent = np.broadcast_to(np.float64(staleness_since_sent), moves.shape)
        self.rejected = np.broadcast_to(np.int64(0), moves.shape) if rejected is None else rejected

    @staticmethod
    def of(views: Sequence[PlayerView], present: NDArray[np.bool_] | None = None) -> PlayerArrays:
        """Collects the counts, staleness and mean parameters of players into arrays.

        The mean parameters are included only if every present player has mean parameters, and all have the same size.
        The mean parameters of absent players are NaN.

        Arguments:
            views: the `PlayerView` of each player.
            present: a mask of the players that take part, `[N]`, or None for all.
        """
        if isinstance(views, PlayerArrays):
            return views
        table = ViewTable.of(views)
        here = np.ones(len(views), bool) if present is None else present
        mean: NDArray[Any] | None = None
        if (means := table.mean.take(here).stacked()) is not None:
            mean = np.full((len(table), *means.shape[1:]), np.nan)
            mean[here] = means
        return PlayerArrays(
            table.moves,
            mean,
            {name: np.maximum(counts, 0) for name, counts in table.received.items()},
            table.staleness,
            table.rejections,
            staleness_since_sent=table.staleness_since_sent,
        )

    def __len__(self) -> int:
        return len(self.moves)

    @overload
    def __getitem__(self, at: int) -> PlayerView: ...
    @overload
    def __getitem__(self, at: slice) -> list[PlayerView]: ...
    def __getitem__(self, at: int | slice) -> PlayerView | list[PlayerView]:
        if isinstance(at, slice):
            return [self[k] for k in range(*at.indices(len(self)))]
        return PlayerView(
            int(self.moves[at]),
            None if self.mean is None else np.asarray(self.mean[at], np.float64),
            {name: int(counts[at]) for name, counts in self.received.items()},
            {"any": int(self.rejected[at])} if self.rejected[at] else {},
            float(self.staleness[at]),
            heard=None if self.heard is None else self.heard[at],
            staleness_since_sent=None if math.isnan(age := float(self.staleness_since_sent[at])) else age,
        )


def mean_column(players: Sequence[PlayerView]) -> Ragged:
    """Returns the mean parameters of each player."""
    return players.mean if isinstance(players, ViewTable) else Ragged.of([view.mean for view in players])


def total_moves(players: Sequence[PlayerView]) -> int:
    """Returns the total number of moves of all players."""
    if isinstance(players, PlayerArrays | ViewTable):
        return int(players.moves.sum())
    return sum(p.moves for p in players)
