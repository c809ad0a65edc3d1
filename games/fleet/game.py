"""A game of up to millions of players, stored as arrays."""

from dataclasses import dataclass
from functools import cached_property
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray
from scipy import sparse as sp

from ...topology import UnanchoredError, listening_matrix, self_weights
from ...topology.graph import name_some
from ...topology.old_names import forward_moved_names
from ..errors import GameError
from ..families.base import Array, BoundaryError, ExponentialFamily
from ..families.registry import FAMILIES, synthetic_anchor
from ..game import Game
from ..player_spec import PlayerSpec
from ..theory.equilibrium import anchors_and_start
from .blocks import block_rows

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
        for rows in block_rows(self.size):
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
        elif spec.rule is not None or spec.metrics:
            reason = "has a weighting rule or a metric of its own, and these need an object for each player"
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
    )


forward_moved_names(__name__)
