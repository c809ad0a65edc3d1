"""A game of millions of players as arrays: its equilibrium, its messages, and large random graphs to play it on.

No row of a message is made: its mean statistics are drawn from their exact law. Arrays are worked on in blocks of rows,
which threads share.
"""

import inspect
import os
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Literal, TypeAlias, final

import numpy as np
from numpy.typing import DTypeLike, NDArray
from scipy import sparse as sp

from ...topology import GeneratorError, UnanchoredError, listening_matrix, named, self_weights, solve_listening
from ...topology.graph import name_some
from ..families.base import Array, BoundaryError, ExponentialFamily
from ..families.discrete import Poisson
from ..families.real import Exponential, Gaussian
from ..families.registry import FAMILIES, synthetic_anchor
from ..game import Game
from ..player_spec import GameError, PlayerSpec
from ..theory.equilibrium import anchors_and_start, row_rms

BLOCK = 16_384
"""Rows of a block. Random streams belong to blocks, so that another number would be another result."""

_ROW_SUM = 1e-6
"""How far the α into a player may be from summing to 1."""


class NoShortcutError(ValueError):
    """A game that cannot be played as arrays: a sample mean has no law that can be drawn from without making rows.

    Not `NoClosedFormError`: such a game may have an equilibrium in closed form all the same.
    """


@dataclass(frozen=True, eq=False)
class FleetGame:
    """A game of N players that all learn one exponential family of d statistics.

    Arguments:
        listening: W, `[N, N]`, `scipy.sparse.csr_array`; row i is the listener, W_ij = α_ij, the diagonal 0.
        self_weights: α_ii, `[N]`.
        anchors: μ̂, smoothed mean statistics of the private data, `[N, d]`; not used where α_ii is 0.
        start: μ before the first move, `[N, d]`.
        samples: rows in every message, one number or `[N]`.
        step_sizes: η of a constant step, one number or `[N]`.
        horizons: moves after which a decreasing step has halved (see `StepSize`), one number or `[N]`; infinite for
            a constant step.
        anchored: whether every player must be reached by real data; False admits games that drift and collapse.

    Raises:
        GameError: arrays that do not fit each other, or α that do not sum to 1.
        UnanchoredError: players that no real data reaches.
        BoundaryError: anchors outside the interior of the mean-parameter set.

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
    samples: int | NDArray[np.int64] = 100
    step_sizes: float | Array = 1.0
    horizons: float | Array = np.inf
    anchored: bool = True

    def __repr__(self) -> str:
        return f"<FleetGame of {self.size:,} players with {self.edges:,} edges, family {self.family.name}>"

    def __post_init__(self) -> None:
        n, d = self.size, self.family.size
        for name, shape in {"self_weights": (n,), "anchors": (n, d), "start": (n, d)}.items():
            if getattr(self, name).shape != shape:
                raise GameError(f"{name} has shape {getattr(self, name).shape}, expected {shape}")
        if not np.all(np.asarray(self.samples) >= 1):
            raise GameError("samples of a message are below 1, expected whole numbers of at least 1")
        if not np.all((np.asarray(self.step_sizes) > 0) & (np.asarray(self.step_sizes) <= 1)):
            raise GameError("step sizes are outside (0, 1], expected above 0 and at most 1")
        if not np.all(np.asarray(self.horizons) > 0):
            raise GameError("horizons of the step are not above 0")
        if (self.listening.data < 0).any() or (self.self_weights < 0).any():
            raise GameError("alpha is negative, expected at least 0")
        sums = np.asarray(self.listening.sum(axis=1)).reshape(-1) + self.self_weights
        if not np.abs(sums - 1).max() <= _ROW_SUM:
            worst = int(np.abs(sums - 1).argmax())
            raise GameError(f"alpha into player {worst} sums to {sums[worst]:.4g}, expected 1; rescale the row")
        if self.anchored:
            self._require_anchored()
        self._require_interior()

    @property
    def size(self) -> int:
        """Number of players, N."""
        return int(self.listening.shape[0])

    @property
    def players(self) -> range:
        """The players: their numbers."""
        return range(self.size)

    @property
    def edges(self) -> int:
        """Number of edges, self-loops aside."""
        return int(self.listening.nnz)

    @cached_property
    def row_bytes(self) -> int:
        """Bytes that one row of a message would have if it were made."""
        return self.family.sample(self.family.reference, 1, np.random.default_rng(0)).nbytes

    def step(self, moves: NDArray[np.int64] | int, rows: Any = slice(None)) -> float | Array:
        """η_t of the players `rows` after so many steps: one number where all are alike, else `[n]`."""
        sizes = self.step_sizes if np.ndim(self.step_sizes) == 0 else np.asarray(self.step_sizes)[rows]
        horizons = self.horizons if np.ndim(self.horizons) == 0 else np.asarray(self.horizons)[rows]
        if np.ndim(horizons) == 0 and np.isinf(horizons):
            return sizes
        eta: Array = sizes / (1 + np.asarray(moves) / horizons)
        return float(eta) if np.ndim(eta) == 0 else eta

    @staticmethod
    def of(game: Game) -> "FleetGame":
        """The arrays of an ordinary game, players numbered in the order of its graph.

        Raises:
            NoShortcutError: a player is a black box, or players have different families, or a family whose sample
                means have no law of their own. The message names the families that can be played.
        """
        specs = [game.specs[p] for p in game.players]
        if any(s.gossip.echo or s.gossip.weights == "rows" or s.stream is not None for s in specs):
            raise NoShortcutError(
                "players hear themselves, count rows or draw new ones in each move, which arrays do not play; take the "
                "runner rounds or virtual, or leave gossip.echo, gossip.weights and data.stream out"
            )
        family = _common_family(game.players, specs)
        anchors, start = anchors_and_start(specs, family)
        horizons = np.array([np.inf if s.step.horizon is None else s.step.horizon for s in specs])
        return FleetGame(
            family,
            listening_matrix(game.graph, sparse=True),
            self_weights(game.graph),
            anchors,
            start,
            samples=_scalar_if_equal(np.array([s.samples for s in specs])),
            step_sizes=_scalar_if_equal(np.array([s.step.size for s in specs])),
            horizons=_scalar_if_equal(horizons),
            anchored=game.anchored,
        )

    def _require_anchored(self) -> None:
        """Refuses players that no real data reaches: a search from the anchored players, one edge further each pass."""
        reached = self.self_weights > 0
        while not reached.all():
            more = reached | (self.listening @ reached.astype(np.float32) > 0)
            if (more == reached).all():
                left = np.flatnonzero(~reached).tolist()
                raise UnanchoredError(
                    f"no real data reaches player{'s' if len(left) > 1 else ''} {name_some(left)}; give a self-weight "
                    "above 0 to a player that they hear, directly or through others",
                    left,
                )
            reached = more

    def _require_interior(self) -> None:
        used = self.self_weights > 0
        for rows in _block_rows(self.size):
            anchors = np.asarray(self.anchors[rows], np.float64)
            if not self.family.interior(anchors[used[rows]]).all():
                bad = rows.start + int(np.flatnonzero(used[rows] & ~self.family.interior(anchors))[0])
                raise BoundaryError(
                    f"anchor of player {bad} is not in the interior of the mean parameters of the "
                    f"{self.family.name} family; set smoothing to a pseudo-count above 0"
                )


def _common_family(players: list[Any], specs: list[PlayerSpec]) -> ExponentialFamily:
    """The family that all players learn, if messages of it need not be made."""
    remedy = f"the fleet plays players that all learn one of these families: {', '.join(FAMILIES)}; take runner rounds"
    first = specs[0].family
    for player, spec in zip(players, specs, strict=True):
        if spec.model is not None or spec.family is None:
            reason = "is a black box, whose messages cannot be left unmade"
        elif spec.conduct is not None or spec.defence is not None or spec.verifier is not None or spec.commons:
            reason = "has a conduct, a defence or a verifier, or is a commons, and these need rows"
        elif spec.private is not None:
            reason = "has a budget of privacy, which arrays do not account for"
        elif first is not None and not first.same_as(spec.family):
            reason = f"learns another family ({spec.family.name}) than the first ({first.name})"
        else:
            continue
        raise NoShortcutError(f"player {player} {reason}; {remedy}")
    assert first is not None  # else the first player is a black box
    try:
        first.sample_mean(first.reference, 1, np.random.default_rng(0))
    except NotImplementedError:
        raise NoShortcutError(f"family {first.name!r} has no exact law of sample means; {remedy}") from None
    return first


def _scalar_if_equal(values: NDArray[Any]) -> Any:
    """A number where all are equal, which spares a pass over an array in each round."""
    return values[0].item() if (values == values[0]).all() else values


_ROWS = 4
"""Rows of which a random member is made, as by `synthetic_anchor`."""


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
) -> FleetGame:
    """A game in which every player has `rows` private rows of a random member of the family of its own.

    The rows are not made: their mean statistics are drawn from their exact law. Members are those of
    `synthetic_anchor`.

    Arguments:
        shares: P, `[N, N]`, rows that sum to 1; W = (1 − a) P.
        self_weight: a = α_ii of all players.
        samples: rows of a message.
        rows: private rows of a player.
        spread: how much members differ.
        smoothing: pseudo-count of the conjugate prior.
        step_size: η.
        horizon: of a decreasing step; None for a constant one.
        start: from the own data, from the reference member, or all from one random member in `common`, which is far
            from the equilibrium in the same direction for all, so that the speed can be measured.

    Raises:
        GameError: a self-weight outside (0, 1], or an unknown start.
        BoundaryError: without smoothing, private rows may lie on the boundary.
    """
    if not 0 < self_weight <= 1:
        raise GameError(f"self_weight is {self_weight}, expected above 0 and at most 1")
    if start not in ("data", "reference", "common"):
        raise GameError(f"start is {start!r}, expected 'data', 'reference' or 'common'")
    n = shares.shape[0]
    listening = sp.csr_array((shares.data * np.float32(1 - self_weight), shares.indices, shares.indptr), shape=(n, n))
    common = synthetic_anchor(family, rng, spread=spread)
    anchors = np.empty((n, family.size))
    for block in _block_rows(n):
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
    )


# --- the equilibrium --------------------------------------------------------------------------------------------------

_TOLERANCE = 1e-8
"""Relative tolerance of the equilibrium."""

_SLOW = 0.97
"""The largest row sum of W up to which plain iteration finds it."""


@dataclass(frozen=True, eq=False)
class FleetClosedForm:
    """What theory says of a game of arrays; answers as `ClosedForm` does, without matrices of N² entries.

    Arguments:
        threads: see `Blocks`; no figure depends on it.
    """

    game: FleetGame
    threads: int | None = None

    @property
    def family(self) -> ExponentialFamily:
        """The family that all players share."""
        return self.game.family

    @property
    def start(self) -> NDArray[Any]:
        """μ before the first move, `[N, d]`."""
        return self.game.start

    @cached_property
    def equilibrium(self) -> Array:
        """μ* = (I − W)⁻¹ D μ̂: `[N, d]`, each entry to 1e-8 of the largest entry of Dμ̂.

        X ← X + R with the residual R = Dμ̂ + WX − X, and 1δᵀ added so that the next residual sums to 0, which takes out
        the slowest mode of uniform α_ii (a coarse correction as in multigrid). With r < 1 the largest row sum of W,
        ‖X + R − μ*‖ ≤ r/(1 − r) ‖R‖ in the largest entry, which ends the iteration. Where r is above 0.97, because
        some players have little data of their own, `topology.solve_listening` takes over.
        """
        game = self.game
        w, anchored = game.listening.astype(np.float64), game.self_weights[:, None] * game.anchors
        row_sums, column_sums = (np.asarray(w.sum(axis=axis)).reshape(-1) for axis in (1, 0))
        ratio = float(row_sums.max())
        if ratio > _SLOW:
            return solve_listening(w, anchored)
        target = _TOLERANCE * (1 - ratio) * max(float(np.abs(anchored).max()), 1e-300)
        parts = [w[rows] for rows in _block_rows(game.size)]
        x, following = (aligned(anchored.shape, np.float64) for _ in range(2))
        x[...] = anchored
        shift = np.zeros(game.family.size)
        largest, summed = np.zeros(len(parts)), np.zeros((len(parts), game.family.size))
        before = np.inf

        def sweep(number: int, rows: slice) -> None:
            """X + 1δᵀ + R for some rows, in place, as memory is what takes time; R = Dμ̂ + (W − I)(X + 1δᵀ)."""
            residual = parts[number] @ x
            residual += (row_sums[rows, None] - 1) * shift
            residual += anchored[rows]
            residual -= x[rows]
            largest[number] = max(residual.max(), -residual.min())
            summed[number] = column_sums[rows] @ residual  # the next residual is WR: its sum over players
            residual += x[rows]
            residual += shift
            following[rows] = residual

        with Blocks(self.threads) as blocks:
            while True:
                blocks.run(game.size, sweep)
                x, following = following, x
                now = float(largest.max())
                if now * ratio <= target:
                    return x
                # δ adds (W − I) 1δᵀ to that residual, which takes its sum away; where it does not help, it is left out
                shift = summed.sum(axis=0) / (game.size - row_sums.sum()) if now <= ratio * before else shift * 0
                before = now

    def regrets(self, mu: NDArray[Any]) -> Array:
        """KL(p_{m_i} ‖ p_{μ_i}) with m_i = α_ii μ̂_i + Σ_j α_ij μ_j: `[N]`, in nats, rounding below 0 cut off."""
        game = self.game

        def regret(rows: slice) -> Array:
            own = game.self_weights[rows, None] * game.anchors[rows]
            response = own + np.asarray(game.listening[rows] @ mu, np.float64)
            return np.maximum(self.family.kl(response, np.asarray(mu[rows], np.float64)), 0.0)

        return self._by_blocks(regret)

    def errors(self, mu: NDArray[Any]) -> Array:
        """Root mean square over the statistics of μ_i − μ*_i: `[N]`."""
        target = self.equilibrium
        return self._by_blocks(lambda rows: row_rms(mu[rows] - target[rows]))

    def variances(self) -> Array:
        """V/n of a message of each player, averaged over the statistics, at the equilibrium: `[N]`."""
        target = self.equilibrium
        return self._by_blocks(lambda rows: self.family.variance(target[rows]).mean(axis=-1)) / self.game.samples

    def _by_blocks(self, figure: Callable[[slice], Array]) -> Array:
        values = np.empty(self.game.size)
        with Blocks(self.threads) as blocks:
            blocks.run(self.game.size, lambda _, rows: values.__setitem__(rows, figure(rows)))
        return values


# --- messages ---------------------------------------------------------------------------------------------------------

Law: TypeAlias = Callable[[NDArray[Any], Any, np.random.Generator, NDArray[Any]], None]
"""`law(mu, n, rng, out)`: fills `out` `[m, d]` with means of φ over n rows of p_μ; `mu` `[m, d]`, n one or `[m]`."""


def law_of(family: ExponentialFamily, dtype: DTypeLike) -> Law:
    """The law of the family's sample means, into arrays of the given precision.

    Gaussian of known variance: μ + σξ/√n. Exponential: μ·Gamma(n)/n. Poisson: Poisson(nμ)/n. All others go through
    `family.sample_mean` in float64: Bernoulli and categorical Binomial and Multinomial(n, μ)/n; a Gaussian of unknown
    variance its mean and an independent χ² (Wishart); products and class-conditional families block by block.

    The law is exact, up to the rounding of `dtype`: numbers drawn in float32 lie on a grid of 2⁻²⁴ of their size.
    """
    kind: Any = np.dtype(dtype)
    sigma = np.sqrt(family.variance(family.reference)).astype(kind) if isinstance(family, Gaussian) else None

    def law(mu: NDArray[Any], n: Any, rng: np.random.Generator, out: NDArray[Any]) -> None:
        if sigma is not None:  # Gaussian
            rng.standard_normal(dtype=kind, out=out)
            out *= sigma / np.sqrt(_as_column(n, kind))
            out += mu
        elif isinstance(family, Exponential):
            rows = _as_column(n, kind)
            rng.standard_gamma(np.broadcast_to(rows, out.shape) if np.ndim(n) else rows, dtype=kind, out=out)
            out *= mu / rows
        elif isinstance(family, Poisson):
            rows = _as_column(n, np.float64)
            np.divide(rng.poisson(rows * mu), rows, out=out, casting="same_kind")
        else:
            out[...] = family.sample_mean(np.asarray(mu, np.float64), n, rng)

    return law


def _as_column(n: Any, kind: Any) -> Any:
    """Numbers of rows, one or `[m]`, in the precision of arrays `[m, d]`, which they scale."""
    return np.asarray(n, kind)[:, None] if np.ndim(n) else np.dtype(kind).type(n)


def edge_noise(family: ExponentialFamily, w: Any, samples: Any, dtype: DTypeLike) -> NDArray[Any] | None:
    """`[N, d]`, σ√(Σ_j w_ij²/n_j): the noise in what a listener makes of a batch of its own from each neighbour.

    A weighted sum of normal variables is normal, so that for a Gaussian of known variance one draw does for all edges
    of a listener. None for other families, where each edge needs a draw.
    """
    if not isinstance(family, Gaussian):
        return None
    shares = np.broadcast_to(1.0 / np.asarray(samples), (w.shape[0],))
    spread = np.sqrt(fresh_variances(w, shares))
    sigma = np.sqrt(family.variance(family.reference))
    return np.asarray(spread[:, None] * sigma, dtype)


def fresh_variances(w: Any, noise: Array) -> Array:
    """Σ_j w_ij² v_j, `[N]`: the variance of what each listener hears, where messages have the variances v, `[N]`."""
    return np.asarray(w.multiply(w) @ noise).reshape(-1)


# --- blocks of rows ---------------------------------------------------------------------------------------------------

_CACHE_LINE = 64


@final
class Blocks:
    """A few threads that share the blocks of an array. NumPy and SciPy release the GIL meanwhile.

    Arguments:
        threads: how many; by default one for each processor that this process may use. 1 works in the caller's thread.

    Raises:
        ValueError: fewer than one.

    >>> total = np.zeros(3)
    >>> with Blocks(2) as blocks:
    ...     blocks.run(3, lambda number, rows: total.__setitem__(rows, 1.0))
    >>> total
    array([1., 1., 1.])
    """

    def __init__(self, threads: int | None = None) -> None:
        if threads is not None and threads < 1:
            raise ValueError(f"threads is {threads}, expected at least 1")
        self.threads = threads or len(os.sched_getaffinity(0))
        self._pool = ThreadPoolExecutor(self.threads) if self.threads > 1 else None

    def __enter__(self) -> "Blocks":
        return self

    def __exit__(self, *_: object) -> None:
        if self._pool is not None:
            self._pool.shutdown(cancel_futures=True)

    def run(self, n: int, work: Callable[[int, slice], None]) -> None:
        """Calls `work(number, rows)` for each block of n rows; returns when all are done."""
        parts = _block_rows(n)
        if self._pool is None or len(parts) < 2:
            for number, rows in enumerate(parts):
                work(number, rows)
        else:
            list(self._pool.map(work, range(len(parts)), parts))  # waits, and raises what a thread raised


def _block_rows(n: int) -> list[slice]:
    """The rows of each block of an array of n rows."""
    return [slice(low, min(low + BLOCK, n)) for low in range(0, n, BLOCK)]


@final
class BlockStreams:
    """One random stream for each block, spawned from a seed and a purpose when it is first wanted.

    Arguments:
        seed: of all random streams.
        purpose: a number that tells this use of random numbers from others.
    """

    def __init__(self, seed: int, purpose: int) -> None:
        self._seed, self._purpose = seed, purpose
        self._streams: list[np.random.Generator] = []

    def upto(self, rows: int) -> list[np.random.Generator]:
        """The streams of the blocks of so many rows. Call it before threads share them."""
        for number in range(len(self._streams), -(-rows // BLOCK)):
            sequence = np.random.SeedSequence(self._seed, spawn_key=(self._purpose, number))
            self._streams.append(np.random.Generator(np.random.SFC64(sequence)))
        return self._streams


def aligned(shape: tuple[int, ...], dtype: DTypeLike) -> NDArray[Any]:
    """An uninitialised array that begins on a cache line.

    Sixteen float32 are one line of 64 bytes: a row that a sparse product picks at random is then read in one go
    instead of two, which saves a fifth of its time.
    """
    kind = np.dtype(dtype)
    size = int(np.prod(shape)) * kind.itemsize
    raw = np.empty(size + _CACHE_LINE, np.uint8)
    start = -raw.ctypes.data % _CACHE_LINE
    return raw[start : start + size].view(kind).reshape(shape)


# --- large random graphs ----------------------------------------------------------------------------------------------

_TRIES = 1000


def array_graph(name: str, rng: np.random.Generator, **arguments: Any) -> Any:
    """P, `[N, N]`: the shares of each listener's neighbours, in rows that sum to 1, as a `csr_array` of float32.

    Arguments:
        name: `array_k_out` (n, k): each player listens to k others at random; `array_regular` (n, d): d/2 random
            cycles through all players, undirected, so that each has d neighbours; `array_small_world` (n, k, p): each
            listens to its k nearest on a ring, where every edge is led to a random player instead with probability p;
            or `my_module:function` of a trusted module, which takes `rng` and the arguments.
        arguments: of the graph, as above.

    Raises:
        UnknownNameError: no such name.
        GeneratorError: arguments from which no graph can be made.

    Source: Kim & Wormald, *Random matchings which induce Hamilton cycles*, 2001, for the regular graph (contiguous to
    the uniform one); Watts & Strogatz, *Collective dynamics of small-world networks*, 1998.

    >>> array_graph("array_k_out", np.random.default_rng(0), n=50, k=3).nnz
    150
    """
    make = named("generator", name, _GRAPHS)
    try:
        return make(rng, **arguments)
    except TypeError:
        _, *taken = inspect.signature(make).parameters
        raise GeneratorError(f"{name} refuses {arguments}; it takes {', '.join(taken)}") from None


def _k_out(rng: np.random.Generator, n: int, k: int) -> Any:
    _require(1 <= k < n, f"k is {k} of n = {n} players, expected at least 1 and below n")
    return _equal_shares(rng, _others(rng, n, np.arange(n), k))


def _small_world(rng: np.random.Generator, n: int, k: int, p: float = 0.1) -> Any:
    _require(2 <= k < n and k % 2 == 0, f"k is {k} of n = {n} players, expected an even number from 2 to below n")
    _require(0 <= p <= 1, f"p is {p}, expected a probability in [0, 1]")
    steps = np.concatenate([np.arange(-k // 2, 0), np.arange(1, k // 2 + 1)])
    heard = (np.arange(n)[:, None] + steps) % n
    moved = rng.random(heard.shape) < p
    heard[moved] = _others(rng, n, np.arange(n), k)[moved]
    return _equal_shares(rng, heard)


def _regular(rng: np.random.Generator, n: int, d: int) -> Any:
    _require(2 <= d < n and d % 2 == 0, f"d is {d} of n = {n} players, expected an even number from 2 to below n")
    rows, columns = [], []
    for _ in range(d // 2):
        cycle = rng.permutation(n).astype(np.int32)
        after = np.roll(cycle, -1)
        rows += [cycle, after]
        columns += [after, cycle]
    weights = np.full(n * d, 1 / d, np.float32)
    shares = sp.coo_array((weights, (np.concatenate(rows), np.concatenate(columns))), shape=(n, n)).tocsr()
    shares.sort_indices()
    return shares


def _others(rng: np.random.Generator, n: int, listeners: NDArray[np.int64], k: int) -> NDArray[np.int64]:
    """For each listener, k of the n − 1 other players, drawn with replacement."""
    drawn = rng.integers(0, n - 1, size=(len(listeners), k))
    return drawn + (drawn >= listeners[:, None])


def _equal_shares(rng: np.random.Generator, heard: NDArray[np.int64]) -> Any:
    """P of players that each listen to a row of `heard`, `[n, k]`; a sender that is there twice is drawn again."""
    n, k = heard.shape
    heard.sort(axis=1)
    for _ in range(_TRIES):
        twice = np.zeros(heard.shape, bool)
        twice[:, 1:] = heard[:, 1:] == heard[:, :-1]
        rows = np.flatnonzero(twice.any(axis=1))
        if not len(rows):
            break
        heard[rows] = np.sort(np.where(twice[rows], _others(rng, n, rows, k), heard[rows]), axis=1)
    else:
        raise GeneratorError(f"no graph of n = {n} players who each listen to {k} different ones was found")
    index = np.int32 if n * k < 2**31 else np.int64
    pointers = np.arange(0, n * k + 1, k, dtype=index)
    weights = np.full(n * k, 1 / k, np.float32)
    return sp.csr_array((weights, heard.reshape(-1).astype(index), pointers), shape=(n, n))


def _require(holds: bool, text: str) -> None:
    if not holds:
        raise GeneratorError(text)


_GRAPHS: Mapping[str, Callable[..., Any]] = {
    "array_k_out": _k_out,
    "array_regular": _regular,
    "array_small_world": _small_world,
}

ARRAY_GRAPHS: tuple[str, ...] = tuple(_GRAPHS)
"""The names that `array_graph` takes."""
