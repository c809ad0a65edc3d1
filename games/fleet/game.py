"""A game of up to millions of players, stored as arrays."""

from dataclasses import dataclass
from functools import cached_property
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray
from scipy import sparse as sp

from ...topology import UnanchoredError, listening_matrix, self_weights
from ...topology._support.values.arrays import Integers
from ...topology._support.values.blocks import blocks_of
from ...topology._support.values.counts import require_number
from ...topology.graph import names_of
from ..errors import GameError
from ..families.base import Array, BoundaryError, ExponentialFamily
from ..families.registry import FAMILIES, synthetic_anchor
from ..game import Game, common_family, specs_of, step_sizes
from ..game_features import FEATURES
from ..messages.encoding import Encoding, is_lossy, message_bytes, require_encoding
from ..theory.equilibrium import anchors_and_start
from ..training_weights import reached_from_data
from .blocks import BLOCK, block_rows
from .support import AS_ARRAYS, NoShortcutError

_ROW_SUM = 1e-6
"""The tolerance within which the weights α of a player must sum to 1."""


@dataclass(frozen=True, eq=False)
class FleetGame:
    """A game in which N players all fit the same exponential family. The family has d sufficient statistics.

    Arguments:
        listening: the matrix W of message weights, `[N, N]`, a `scipy.sparse.csr_array`. Row i is the receiver, W_ij =
            α_ij, and the diagonal is 0.
        self_weights: the weight α_ii of each player's private data, `[N]`.
        anchors: μ̂, the smoothed mean statistics of the private data, `[N, d]`. A row is not used if α_ii is 0.
        start: the mean parameters μ before the first move, `[N, d]`.
        samples: the number of rows in each message, as a scalar or `[N]`.
        step_sizes: the constant or initial step size η, as a scalar or `[N]`.
        horizons: the number of moves after which a decreasing step has halved (see `StepSize`), as a scalar or `[N]`.
            It is infinite for a constant step.
        anchored: whether real data must reach every player. False allows games that drift and collapse.
        stratified: whether the rows of a message are stratified.
        encoding: the message encoding; see `Gossip.encoding`. It determines the size of messages, and must not round
            any value.

    Raises:
        NoShortcutError: the encoding rounds continuous values.
        GameError: the shapes of the arrays do not match, a value is out of range, or α does not sum to 1.
        UnanchoredError: no real data reaches some players.
        BoundaryError: a row of `anchors` is outside the interior of the mean-parameter set.

    >>> from scipy.sparse import csr_array
    >>> from nashgossip.games import Gaussian
    >>> W = csr_array(np.array([[0.0, 0.5], [0.5, 0.0]]))
    >>> FleetGame(Gaussian((1,)), W, np.full(2, 0.5), np.array([[0.0], [1.0]]), np.zeros((2, 1)), samples=10).size
    2
    """

    family: ExponentialFamily
    listening: Any
    self_weights: Array
    anchors: NDArray[Any]
    start: NDArray[Any]
    samples: int | Integers = 100
    step_sizes: float | Array = 1.0
    horizons: float | Array = np.inf
    anchored: bool = True
    stratified: bool = False
    encoding: Encoding = "plain"

    def __repr__(self) -> str:
        return f"<FleetGame of {self.size:,} players with {self.edges:,} edges, family {self.family.name}>"

    def __post_init__(self) -> None:
        n, d = self.size, self.family.size
        for name, shape in {"self_weights": (n,), "anchors": (n, d), "start": (n, d)}.items():
            if getattr(self, name).shape != shape:
                raise GameError(f"{name} has shape {getattr(self, name).shape}, expected {shape}")
        if not np.min(self.samples) >= 1:
            raise GameError("samples of a message are below 1, expected whole numbers of at least 1")
        if not 0 < np.min(self.step_sizes) <= np.max(self.step_sizes) <= 1:
            raise GameError("step sizes are outside (0, 1], expected above 0 and at most 1")
        if not np.min(self.horizons) > 0:
            raise GameError("horizons of the step are not above 0")
        if (self.listening.data < 0).any() or (self.self_weights < 0).any():
            raise GameError("alpha is negative, expected at least 0")
        sums = np.ravel(self.listening.sum(axis=1)) + self.self_weights
        if not np.abs(sums - 1).max() <= _ROW_SUM:
            worst = int(np.abs(sums - 1).argmax())
            raise GameError(f"alpha into player {worst} sums to {sums[worst]:.4g}, expected 1; rescale the row")
        if self.stratified and not self.family.stratifies:
            raise GameError(f"family {self.family.name!r} cannot stratify its rows; leave `stratified` out")
        require_encoding(self.encoding)
        if is_lossy(self.family.space, self.encoding):
            raise NoShortcutError(
                f"gossip.encoding={self.encoding} rounds the values of each row, but a fleet sends only means; set "
                "gossip.encoding=compact"
            )
        if self.anchored:
            self._require_anchored()
        self._require_interior()

    @property
    def size(self) -> int:
        """The number of players, N."""
        return int(self.listening.shape[0])

    @property
    def players(self) -> range:
        """The players, which are numbered from 0."""
        return range(self.size)

    @property
    def edges(self) -> int:
        """The number of edges, excluding self-loops."""
        return int(self.listening.nnz)

    @cached_property
    def row_bytes(self) -> int:
        """The size of one row of a message in bytes.

        A `FleetGame` generates no rows, so this is the size a row would have.
        """
        return self.family.space.row_bytes

    @cached_property
    def message_bytes(self) -> float:
        """The mean size in bytes that the players' messages would have if they were generated.

        In a compact encoding, the size of count variables depends on their values. It is then estimated from the
        private statistics of up to 16 players.
        """
        space, rng = self.family.space, np.random.default_rng(0)
        if self.encoding == "plain":
            return self.row_bytes * float(np.mean(self.samples))
        sizes, players = np.unique(self.samples, return_counts=True)
        typical = [255]
        if any(variable.kind == "count" for variable in space):
            members = self.anchors[self.self_weights > 0] if self.self_weights.any() else self.start
            chosen = np.asarray(members[:: -(-len(members) // 16)], np.float64)
            batches = (self.family.sample(mu, int(np.mean(self.samples)), rng) for mu in chosen)
            typical = [max(int(batch[v.name].max()) for v in space if v.kind == "count") for batch in batches]
        each = [[message_bytes(space, int(n), self.encoding, largest_count=most) for most in typical] for n in sizes]
        return float(np.average(np.mean(each, axis=1), weights=players))

    def step(self, moves: Integers | int, rows: Any = slice(None)) -> float | Array:
        """Returns the step size η of the players after `moves` moves.

        `rows` is an index or a slice that selects players; the default selects all. The result is a scalar if all
        players have the same step size, and otherwise an array with one entry per selected player.
        """
        sizes = self.step_sizes if np.ndim(self.step_sizes) == 0 else np.asarray(self.step_sizes)[rows]
        horizons = self.horizons if np.ndim(self.horizons) == 0 else np.asarray(self.horizons)[rows]
        if np.ndim(horizons) == 0 and np.isinf(horizons):
            return sizes
        eta: Array = sizes / (1 + np.asarray(moves) / horizons)
        return float(eta) if np.ndim(eta) == 0 else eta

    @staticmethod
    def of(game: Game) -> FleetGame:
        """Converts an ordinary game to arrays. The players are numbered in the order of its graph.

        Raises:
            NoShortcutError: a player has a black-box model or a setting that needs rows, the families differ, or the
                family cannot sample means directly.
        """
        if lacking := AS_ARRAYS.lacks(game):
            subjects = ", ".join(f"{FEATURES[name].title} (player {player})" for name, player in lacking.items())
            raise NoShortcutError(f"a fleet does not support {subjects}; play the game itself on another engine")
        return as_arrays(game)

    def _require_anchored(self) -> None:
        """Raises an error if no real data reaches some player."""
        if lost := np.flatnonzero(~reached_from_data(self.self_weights, self.listening)).tolist():
            raise UnanchoredError(
                f"no real data reaches {names_of(lost, 10)}; give a self-weight above 0 to a player that they learn "
                "from, directly or through others",
                lost,
            )

    def _require_interior(self) -> None:
        used = np.flatnonzero(self.self_weights > 0)
        for players in blocks_of(used, BLOCK):
            if outside := players[~self.family.interior(self.anchors[players].astype(np.float64))].tolist():
                raise BoundaryError(
                    f"anchor of player {outside[0]} is not in the interior of the mean parameters of the "
                    f"{self.family.name} family; set smoothing to a pseudo-count above 0"
                )


def as_arrays(game: Game) -> FleetGame:
    """Converts a game to arrays. The caller must have checked its features against `AS_ARRAYS`."""
    specs = specs_of(game)
    family = _sampled_family(game)
    if len({(spec.stratified, spec.gossip.encoding) for spec in specs}) > 1:
        raise NoShortcutError(
            "players sample or encode their messages differently, but a fleet has one kind of message; take the runner "
            "virtual, or give all players the same gossip.sampling and gossip.encoding"
        )
    anchors, start = anchors_and_start(specs, family)
    horizons = np.array([s.step.horizon or np.inf for s in specs])
    return FleetGame(
        family,
        listening_matrix(game.graph, sparse=True),
        self_weights(game.graph),
        anchors,
        start,
        samples=_scalar_if_equal(np.array([s.samples for s in specs])),
        step_sizes=_scalar_if_equal(step_sizes(game)),
        horizons=_scalar_if_equal(horizons),
        anchored=game.anchored,
        stratified=specs[0].stratified,
        encoding=specs[0].gossip.encoding,
    )


_ROWS = 4
"""The number of sampled rows whose mean statistics define a player's random distribution, as in `synthetic_anchor`."""


def synthetic_fleet(
    family: ExponentialFamily,
    shares: Any,
    rng: np.random.Generator,
    *,
    self_weight: float = 0.3,
    samples: int = 100,
    rows: int = 200,
    spread: float = 1.0,
    smoothing: float = 0.0,
    step_size: float = 1.0,
    horizon: float | None = None,
    start: Literal["data", "reference", "common"] = "reference",
    stratified: bool = False,
    encoding: Encoding = "plain",
) -> FleetGame:
    """Creates a game in which each player has private rows from its own random distribution of the family.

    The rows are not generated. Their mean statistics are sampled from their exact distribution, and the players'
    distributions are drawn as in `synthetic_anchor`.

    Arguments:
        shares: the matrix P that holds the relative weights of each player's neighbours, `[N, N]`, such as
            `array_graph` returns. Its rows sum to 1. The game has the weight matrix W = (1 − a) P.
        self_weight: the weight a = α_ii that every player gives to its private data.
        samples: the number of rows in a message.
        rows: the number of private rows of a player.
        spread: how much the players' distributions differ.
        smoothing: the pseudo-count of the conjugate prior.
        step_size: the step size η.
        horizon: the number of moves after which the step has halved; None for a constant step.
        start: players start from their own `data`, from the `reference` distribution, or from one `common` random
            distribution. With `common`, all players start far from the equilibrium in the same direction, so that the
            convergence rate can be measured.
        stratified: whether the rows of a message are stratified.
        encoding: the message encoding; see `FleetGame`.

    Raises:
        GameError: the self-weight is outside (0, 1], or the start is unknown.
        BoundaryError: the statistics of a player lie on the boundary, which can happen without smoothing.
    """
    require_number("self_weight is", self_weight, above=0, most=1, error=GameError)
    if start not in ("data", "reference", "common"):
        raise GameError(f"start is {start!r}, expected 'data', 'reference' or 'common'")
    n = shares.shape[0]
    listening = sp.csr_array((shares.data * np.float32(1 - self_weight), shares.indices, shares.indptr), shape=(n, n))
    common = synthetic_anchor(family, rng, spread=spread)
    anchors = np.empty((n, family.size))
    for block in block_rows(n):
        part = anchors[block]
        drawn = family.sample_mean(np.broadcast_to(family.reference, part.shape), _ROWS, rng)
        members = family.smooth(drawn, _ROWS, _ROWS / spread)
        part[...] = family.smooth(family.sample_mean(members, rows, rng), rows, smoothing)
    first = {"data": anchors, "reference": family.reference, "common": common}[start]
    return FleetGame(
        family,
        listening,
        np.full(n, float(self_weight)),
        anchors,
        np.broadcast_to(first, anchors.shape),
        samples=samples,
        step_sizes=step_size,
        horizons=np.inf if horizon is None else horizon,
        stratified=stratified,
        encoding=encoding,
    )


def _sampled_family(game: Game) -> ExponentialFamily:
    """Returns the family that all players share, provided that their messages can be simulated without rows."""
    remedy = f"a fleet needs all players to fit one of these families: {', '.join(FAMILIES)}; take runner virtual"
    if (family := common_family(game)) is None:
        raise NoShortcutError(f"players have different families; {remedy}")
    try:
        family.sample_mean(family.reference, 1, np.random.default_rng(0))
    except NotImplementedError:
        raise NoShortcutError(f"family {family.name!r} cannot sample means without generating rows; {remedy}") from None
    return family


def _scalar_if_equal(values: NDArray[Any]) -> Any:
    """Returns a scalar if all values are equal, and otherwise the array. A scalar saves time in each round."""
    return values[0].item() if (values == values[0]).all() else values
