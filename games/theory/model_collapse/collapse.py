"""Model collapse from too little real data: drift, loss of variance, and how much real data prevents them."""

from dataclasses import dataclass, replace
from math import gcd
from typing import Any

import numpy as np
from scipy import sparse as sp
from scipy.sparse.csgraph import connected_components, shortest_path

from ....topology import attach_alpha, mixing_matrix
from ....topology._support.values.arrays import Integers
from ....topology.graph import AnyGraph
from ....topology.matrices import left_eigenvector
from ...errors import GameError
from ...families.base import Array, ExponentialFamily
from ...families.discrete import Bernoulli, Categorical, Poisson
from ...families.real import Gaussian, GaussianDiagonal, GaussianFull
from ...game import Game, common_family, message_rows, specs_of, step_sizes
from ...gossip import Gossip
from ...player_spec import PlayerSpec
from ...training_weights import drawing_noise, learned_weights
from ..covariance import lyapunov_series
from ..equilibrium import NoClosedFormError, anchors_and_start
from ..replays.states import choice_variance
from .lattice import LatticeNoise, survival

_MOST_STEPS = 100_000

_COVERED = {name: getattr(Gossip(), name) for name in ("memory", "echo", "weights", "sampling", "encoding")}
"""The `Gossip` fields that may have non-default values in `predict_collapse`, each with its default value."""

type _Place = tuple[str, int, int]
"""A key into the state of the collapse prediction. The key identifies a mean that a receiver keeps in its memory.

The key is (`older`, sender, age) for an older message, (`all`, sender, 0) for the mean of all messages of a sender, or
(`budget`, sender, receiver) for the mean of a subsample of rows.
"""


@dataclass(frozen=True, eq=False)
class Collapse:
    """The predicted drift and loss of variance of the players' models, as `predict_collapse` returns them.

    The values are first and second moments under synchronous play, and time is counted in rounds. The location
    statistics are those sufficient statistics that are means of values rather than second moments. An anchor is a
    player with real data.

    Arguments:
        drift: the variance of the consensus mean πᵀμ around its start, for each location statistic, `[T + 1, k]`.
        error: the variance of each player's mean parameters μ_i, averaged over the location statistics, `[T + 1, N]`.
        variance: the expected variance of one row under each player's model, averaged over the location statistics,
            `[T + 1, N]`.
        level: the expected value of each player's location statistics after the last round, `[N, k]`.
        weights: the consensus weights π, which are the left Perron vector of W, `[N]`. In a game with anchors, the rows
            of W are first scaled to sum to 1.
        factor: the asymptotic factor per round by which the expected variance of the models shrinks without anchors. It
            is None if the model's variance cannot shrink (Poisson, or a Gaussian of known variance). For binary and
            categorical variables, the factor is 1 if all players send stratified messages of the same size, and None if
            only some players do.
        well_mixed: the value that `factor` would have if all players had the same model at all times. It is 1 − p Σ_j
            π_j²/n_j, where p is the period of W.
        exact: whether the moments are exact. If False, some players send stratified messages of binary or categorical
            variables, and the message variances were estimated by simulation. The averages of `drift` and `error` over
            the statistics then have an error of a few percent.
        survival: the probability that a player's model never loses a given category, or the value 1 of a given binary
            variable, `[N, k]`. The probability is exact if all players start at the same point. It is None unless
            `factor` is 1 and the graph is connected.
    """

    drift: Array
    error: Array
    variance: Array
    level: Array
    weights: Array
    factor: float | None
    well_mixed: float | None
    exact: bool = True
    survival: Array | None = None

    @property
    def half_life(self) -> float | None:
        """The number of rounds after which models without real data have lost half of their variance."""
        return None if self.factor is None or self.factor >= 1 else float(np.log(0.5) / np.log(self.factor))


def predict_collapse(game: Game, rounds: int) -> Collapse:
    """Predicts the drift and the loss of variance in a game of exponential families, with or without anchors.

    A round is μ ← D μ̂ + W (μ + ε) with Cov ε_j = V(μ_j)/n_j. If receivers keep older rows, the mean of these rows
    replaces μ + ε. Write the variance of a row as V = q − c·μ². For Bernoulli and categorical variables, c = 1 and q =
    μ (as x² = x). For a Gaussian of unknown variance, c = 1 and q is its second statistic E x². For a Gaussian of known
    variance, c = 0 and q = σ², and for Poisson, c = 0 and q = μ. With m = E μ and C = Cov μ, the moment equations of
    each statistic are then closed:

        m ← D μ̂ + W m,    q ← D q̂ + W q,    C ← W (C + diag(E V_j / n_j)) Wᵀ,    E V_j = q_j − c (m_j² + C_jj).

    Without anchors, πᵀμ is a martingale whose variance grows by Σ_j π_j² E V_j / n_j per round. Since πᵀq is constant,
    the variance that the models lose reappears as the variance of their drift.

    A stratified message has a smaller variance than E V_j / n_j. For Gaussians the variance is reduced by a fixed
    factor w(n_j), so the moment equations hold with n_j / w(n_j) in place of n_j. For binary and categorical variables,
    see the module `lattice`.

    Arguments:
        game: a game whose players share one family (Bernoulli, categorical, Gaussian or Poisson), use constant step
            sizes, and push one batch to all receivers after every move. Any `Memory` is supported. Stratified messages
            are not supported for Poisson players, or for binary and categorical variables with a memory budget or a
            stream of rows.
        rounds: T, the number of rounds.

    Raises:
        NoClosedFormError: the moment equations of the game are not closed.

    Source: Shumailov et al., *AI models collapse when trained on recursively generated data*, 2024, and Bertrand et
    al., *On the stability of iterative retraining of generative models on their own data*, 2024, for one model;
    the recursion over a network is that of lineages in a structured population (Wright, *Evolution in Mendelian
    populations*, 1931).

    >>> from nashgossip.games import Bernoulli, PlayerSpec
    >>> from nashgossip.topology import attach_alpha, generate_graph
    >>> G = attach_alpha(generate_graph("complete", n=5), 0.0)
    >>> specs = {i: PlayerSpec(family=Bernoulli(), start="reference", samples=20) for i in G}
    >>> predicted = predict_collapse(Game(G, specs, anchored=False), 100)
    >>> bool(np.isclose(predicted.drift[-1, 0] + predicted.variance[-1, 0] + predicted.error[-1, 0], 0.5, atol=0.25))
    True
    """
    specs = specs_of(game)
    family = closing_family(game)
    real, w = learned_weights(game)
    samples, step = np.array([spec.samples for spec in specs]), step_sizes(game)
    stratified = np.array([spec.stratified and spec.samples > 1 for spec in specs])  # one row has a single stratum
    anchors, start = anchors_and_start(specs, family)
    mean, moment, coupling = _moment_statistics(family, start)
    anchor, anchor_moment, _ = _moment_statistics(family, anchors)
    weights, n = consensus_weights(w), len(w)
    redrawn = drawing_noise(game, family, anchors)
    memories = _Memories(game, w)
    mean, moment = (np.pad(x, ((0, memories.size - n), (0, 0))) for x in (mean, moment))
    covariance = np.zeros((mean.shape[1], memories.size, memories.size))
    effective, lattice = samples.astype(float), None
    if stratified.any():
        _require_stratified_law(family, specs)
        if isinstance(family, Bernoulli | Categorical):
            lattice = LatticeNoise(family, mean, anchor, real > 0, samples, stratified)
        else:
            standard = np.tile(family.reference, (n, 1))
            worth = family.variance(standard)[:, 0] / family.stratified_variance(standard, samples)[:, 0]
            effective = np.where(stratified, worth, samples)
    drift, error, variances = list[Array](), list[Array](), list[Array]()
    for time in range(rounds + 1):
        spread = np.diagonal(covariance, axis1=1, axis2=2).T[:n]
        variance = np.maximum(moment[:n] - coupling * (mean[:n] ** 2 + spread), 0.0)  # E V
        drift.append(weights @ covariance[:, :n, :n] @ weights)
        error.append(spread.mean(axis=1))
        variances.append(variance.mean(axis=1))
        level = mean[:n]
        # one round: x ← M x + η D μ̂ + noise, where x holds the players and their memories
        own, mixing, noisy = memories.step(time)
        pull = (step * own)[:, None]
        if lattice is None:
            noise = variance / effective[:, None]
        else:
            noise = lattice.play_round(level, spread, mixing, noisy, pull)
        choice_noise = memories.choice(time, mean, covariance, variance, noise)
        covariance = mixing @ covariance @ mixing.T + (noisy * noise.T[:, None, :]) @ noisy.T + choice_noise
        if redrawn is not None:
            covariance[:, :n, :n] += pull * redrawn * pull.T
        mean, moment = mixing @ mean, mixing @ moment
        mean[:n] += pull * anchor
        moment[:n] += pull * anchor_moment
    shrinks = coupling > 0 and bool((step == 1).all()) and memories.size == n
    factor = well_mixed = surviving = None
    if shrinks and lattice is None:
        factor, well_mixed = collapse_factor(w, effective), 1 - period(w) * float((weights**2 / effective).sum())
    elif shrinks and isinstance(family, Bernoulli | Categorical) and stratified.all() and len(set(samples)) == 1:
        factor = well_mixed = 1.0
        if is_one_group(w) and not real.any():
            surviving = survival(family, level, int(samples[0]))
    return Collapse(
        drift=np.stack(drift),
        error=np.stack(error),
        variance=np.stack(variances),
        level=level,
        weights=weights,
        factor=factor,
        well_mixed=well_mixed,
        exact=lattice is None or lattice.exact,
        survival=surviving,
    )


def closing_family(game: Game) -> ExponentialFamily:
    """Returns the exponential family that all players share, after checking that their collapse can be predicted.

    Raises `NoClosedFormError` if the means and covariances of the players' parameters in one round cannot be computed
    from those of the previous round, that is, if the moment equations are not closed.
    """
    specs = specs_of(game)
    family = common_family(game)
    if family is None or any(s.model is not None for s in specs):
        raise NoClosedFormError("players are not all of one exponential family: their moments do not close")
    if any(s.step.horizon is not None or replace(s.gossip, **_COVERED) != Gossip() for s in specs):
        raise NoClosedFormError("the moments are not known for a decreasing step size or this gossip policy")
    if any(s.rounded for s in specs):
        raise NoClosedFormError("the encoding rounds real values, and the moments of that noise do not close")
    if any(s.verifier is not None for s in specs):
        raise NoClosedFormError("a verifier filters rows by their values, so the moments do not close")
    if any(s.commons for s in specs) and not isinstance(family, Bernoulli | Categorical | GaussianDiagonal):
        raise NoClosedFormError("the variance of a shared data pool (commons) does not follow from its mean")
    return family


def _require_stratified_law(family: ExponentialFamily, specs: list[PlayerSpec]) -> None:
    """Raises `NoClosedFormError` unless the variance of stratified messages can be predicted for this game."""
    if isinstance(family, Poisson):
        raise NoClosedFormError("the moments of Poisson players with stratified messages do not close")
    subsampled = any(s.gossip.keeps.budget is not None or s.stream is not None for s in specs)
    if subsampled and isinstance(family, Bernoulli | Categorical):
        raise NoClosedFormError("stratified bits and categories are not predicted with a memory budget or a stream")


def _moment_statistics(family: ExponentialFamily, mu: Array) -> tuple[Array, Array, float]:
    """Returns the three terms from which the variance of a row is computed as V = q − c·location².

    The first term, location, is the mean of each of the k values of a row, `[N, k]`. The second term is q, `[N, k]`,
    and the third is the constant c. If c is 1, q is the second moment of each value. If c is 0, q is the variance
    itself.
    """
    if isinstance(family, Bernoulli | Categorical):
        return mu, mu, 1.0
    k = location_statistics(family)
    if isinstance(family, GaussianDiagonal):
        return mu[:, :k], mu[:, k:], 1.0
    if isinstance(family, GaussianFull):
        return mu[:, :k], mu[:, k:][:, np.equal(*np.triu_indices(k))], 1.0
    if isinstance(family, Gaussian):
        return mu, np.array(family.variance(mu)), 0.0
    if isinstance(family, Poisson):
        return mu, mu, 0.0
    raise NoClosedFormError(
        f"the second moments of the {family.name} family do not close; those of bernoulli, categorical, gaussian, "
        "gaussian-diagonal, gaussian-full and poisson do"
    )


def location_statistics(family: ExponentialFamily) -> int:
    """Returns how many of a family's statistics are means of values. These statistics precede any second moments."""
    return family.space.variables[0].size if isinstance(family, GaussianDiagonal | GaussianFull) else family.size


class _Memories:
    """The linear update of one synchronous round for players that keep older messages.

    The state of the players is extended by the means of the messages that receivers keep.

    The added entries depend on the type of memory. A window adds the older messages of each sender. An unbounded memory
    adds the mean of all messages of a sender. A memory with a row budget adds the mean of the rows that one receiver
    keeps from one sender. In round t, the mean of all messages is updated as A ← A + (μ + ε − A) / (t + 1). A uniform
    subsample of the rows has the same expectation.

    Arguments:
        w: the matrix W of message weights, `[N, N]`.

    Attributes:
        size: the number of rows of the extended state. The first N rows are the players' mean parameters.
    """

    def __init__(self, game: Game, w: Array) -> None:
        self._game = game
        self._step = step_sizes(game)
        self._samples = message_rows(game)
        by_rows = any(spec.gossip.weights == "rows" for spec in specs_of(game))
        self._constant = None if by_rows else learned_weights(game)
        self._keeps = [spec.gossip.keeps for spec in specs_of(game)]
        self._edges = np.argwhere(w).tolist()
        self._places: dict[_Place, int] = {}
        for i, j in self._edges:
            for place in self._needed(i, j):
                self._places.setdefault(place, len(w) + len(self._places))
        self.size = len(w) + len(self._places)
        self._squares: dict[int, Array] = {}  # state row of a budget → E φ² of the rows that it keeps
        self._steady: tuple[Array, Array, Array] | None = None

    def _needed(self, i: int, j: int) -> list[_Place]:
        """Returns a key for each mean that receiver i must store to represent its memory of sender j.

        The newest message needs no key. A window needs one key for each older message. Any other memory needs one key,
        for the mean of all rows that it keeps.
        """
        memory = self._keeps[i]
        if memory.budget is not None:
            return [("budget", j, i)]
        return [("all", j, 0)] if memory.window is None else [("older", j, age) for age in range(1, memory.window)]

    def step(self, time: int) -> tuple[Array, Array, Array]:
        """Returns the three arrays of weights that define the update in round `time`.

        The arrays are the weights of the private rows, `[N]`, the weights of the previous state, `[size, size]`, and
        the weights of the noise of the new messages, `[size, N]`.
        """
        if self._steady is not None:
            return self._steady
        own, w = self._constant or learned_weights(self._game, time + 1)
        n = len(w)
        mixing, noisy = np.zeros((self.size, self.size)), np.zeros((self.size, n))
        mixing[:n, :n] = np.diag(1 - self._step)
        for (kind, j, age), place in self._places.items():
            if kind != "older":
                mixing[place, place], mixing[place, j] = time / (time + 1), 1 / (time + 1)
                noisy[place, j] = 1 / (time + 1)
            elif age > 1:
                mixing[place, self._places["older", j, age - 1]] = 1
            else:
                mixing[place, j] = noisy[place, j] = 1
        for i, j in self._edges:
            weight, window = self._step[i] * w[i, j], self._keeps[i].window
            if window is None:
                place = self._places[self._needed(i, j)[0]]
                mixing[i] += weight * mixing[place]
                noisy[i] += weight * noisy[place]
                continue
            ages = min(window, time + 1)
            mixing[i, j] += weight / ages
            noisy[i, j] += weight / ages
            for age in range(1, ages):
                mixing[i, self._places["older", j, age]] += weight / ages
        if all(memory.window is not None and memory.window <= time + 1 for memory in self._keeps):
            self._steady = own, mixing, noisy  # all windows are full, so that later rounds are the same
        return own, mixing, noisy

    def choice(self, time: int, mean: Array, covariance: Array, variance: Array, noise: Array) -> Array | float:
        """Returns the covariance that receivers add to the state by keeping only a random subsample of their rows.

        The result has the shape `[k, size, size]`. It is 0 if no receiver's memory has a budget of rows.

        The variance within the kept rows is computed from E φ², which is tracked along with E φ.

        Arguments:
            time: the number of the round, from 0.
            mean, covariance: the mean, `[size, k]`, and the covariance, `[k, size, size]`, of the extended state before
                the round.
            variance: the expected variance E V(μ_j) of a row from each player's model, `[N, k]`.
            noise: the expected variance of each player's message mean, `[N, k]`.
        """
        budgets = [(j, i, place) for (kind, j, i), place in self._places.items() if kind == "budget"]
        if not budgets:
            return 0.0
        _, w = self._constant or learned_weights(self._game, time + 1)
        total = np.zeros((len(covariance), self.size, self.size))
        for j, i, place in budgets:
            n, kept = self._samples[j], float(self._keeps[i].budget or 0)
            before = n * time
            new = mean[j] ** 2 + covariance[:, j, j] + variance[j]
            old = self._squares.get(place, new)
            self._squares[place] = old + (new - old) / (time + 1)
            if before + n <= kept:
                continue
            held = min(kept, before)
            within = held / max(held - 1, 1) * (old - mean[place] ** 2 - covariance[:, place, place])
            apart = (mean[j] - mean[place]) ** 2 + covariance[:, j, j] + noise[j]
            apart += covariance[:, place, place] - 2 * covariance[:, j, place]
            within_new = (variance[j] - noise[j]) * n / max(n - 1, 1)
            added = choice_variance(kept, before, n, within, within_new, apart)
            effect = np.array([1.0, self._step[i] * w[i, j]])  # on the kept rows, and on the receiver
            total[:, [[place], [i]], [place, i]] += added[:, None, None] * np.outer(effect, effect)
        return total


# --- the long run without any anchor ----------------------------------------------------------------------------------


def consensus_weights(listening: Array) -> Array:
    """Returns the consensus weights π, `[N]`, with πᵀP = πᵀ and Σ π = 1, where P is W with rows scaled to sum to 1.

    Without anchors, π_j is the weight of player j's initial state in the consensus. This weight is 0 if no player
    learns from j. If several groups of players receive nothing from outside, there is no consensus. Each player then
    has its own limit, and π_j is the weight of player j in these limits, averaged over the players.

    >>> consensus_weights(np.array([[0.0, 1.0, 0.0], [0.5, 0.0, 0.5], [0.0, 1.0, 0.0]]))
    array([0.25, 0.5 , 0.25])
    """
    weights = left_eigenvector(_stochastic(listening), 1.0)
    return np.asarray(weights / weights.sum())


def collapse_factor(listening: Array, samples: Array) -> float:
    """Returns the asymptotic factor per round by which the expected variance of models without anchors shrinks.

    With H = q11ᵀ − E μμᵀ, whose diagonal is E V, a round is H ← W (H − diag(H_jj/n_j)) Wᵀ. The result is the growth
    factor of this positive map, starting from a diagonal matrix. Intuitively, two rows are traced back through their
    senders, and they have a common ancestor once both come from the same row of the same message.

    Arguments:
        listening: the matrix W of message weights, `[N, N]`, with rows that sum to 1.
        samples: the number of independent rows in a message of each player, `[N]`.

    >>> round(collapse_factor(np.array([[0.0, 1.0], [1.0, 0.0]]), np.array([10.0, 10.0])), 12)
    0.9
    """
    p, diagonal = _stochastic(listening), np.arange(len(listening))
    h, before = np.eye(len(p)), np.inf
    block = 2 * period(p)  # within a period the growth oscillates
    for _ in range(_MOST_STEPS):
        for _ in range(block):
            h[diagonal, diagonal] *= 1 - 1 / samples
            h = p @ h @ p.T
        size = h.max()
        if size <= 0:
            return 0.0
        h /= size
        log_size = np.log(size) / block
        if abs(log_size - before) < 1e-13 * max(1.0, abs(log_size)) or abs(log_size - before) < 1e-9 * abs(log_size):
            break
        before = log_size
    return float(np.exp(log_size))


def period(listening: Array) -> int:
    """Returns the period of W, the greatest common divisor of the lengths of its closed walks.

    The result is 1 if there is no closed walk or the graph is not strongly connected. A star or an even ring without
    self-weights has period 2. Its players form two sides, and the states of one side in even rounds never mix with the
    states of that side in odd rounds.

    >>> period(np.array([[0.0, 1.0], [1.0, 0.0]]))
    2
    """
    edges = np.asarray(listening) > 0
    if not is_one_group(listening):
        return 1
    depth = shortest_path(sp.csr_array(edges), unweighted=True, indices=0).astype(np.int64)
    i, j = np.nonzero(edges)
    return max(gcd(*(depth[i] + 1 - depth[j]).tolist()), 1)


def is_one_group(listening: Array) -> bool:
    """Returns whether the graph of the weight matrix W is strongly connected."""
    return bool(connected_components(np.asarray(listening) > 0, directed=True, connection="strong")[0] == 1)


def _stochastic(listening: Array) -> Array:
    """Returns the weight matrix W with rows scaled to sum to 1. A player without senders gets weight 1 on itself."""
    sums = listening.sum(axis=1, keepdims=True)
    scaled: Array = np.where(sums > 0, listening / np.where(sums > 0, sums, 1.0), np.eye(len(listening)))
    return scaled


# --- the amount and placement of real data ----------------------------------------------------------------------------

_MOST_PLAYERS = 1000

_ROUNDING = 1e-15

_TURNS, _LEAK, _ENOUGH = 20, 0.01, 1e-3
"""Three constants of the greedy search in `best_owners`.

`_TURNS` is the number of greedy steps, `_LEAK` is the probability that a random walk stops at each step, and `_ENOUGH`
is the relative tolerance of `_solve`.
"""


@dataclass(frozen=True)
class RealShare:
    """A weight of real data and the stationary error that results from this weight.

    Arguments:
        weight: the self-weight α_ii of all players.
        error: the mean square of μ_i − μ* over the players, in units of σ²/n. This unit is the variance of one
            message's mean.
    """

    weight: float
    error: float


def best_real_share(G: AnyGraph, *, shared: bool = False, rows: float = 1.0, scheme: str = "uniform") -> RealShare:
    """Finds the weight of real data at which the stationary error is smallest, and returns the weight and the error.

    The computation assumes that in every move a player learns from new real rows and from the neighbours' newest
    messages.

    Let w be the weight of real data, P the matrix of neighbour weights, and W = (1 − w) P. In rounds, the stationary
    error is the mean of the diagonal of C = W C Wᵀ + W Wᵀ + (w²/k) R, where R is 1 1ᵀ if all players learn from the
    same real rows, and the identity otherwise. An isolated player learns from its own messages. The rows of a message
    are independent.

    Arguments:
        G: the graph of players. Its weights α are ignored.
        shared: whether all players learn from the same real rows.
        rows: the ratio k, which is the number of real rows per move divided by the number of rows per message.
        scheme: how α is divided among the neighbours; see `topology.attach_alpha`.

    Raises:
        GameError: there are more than 1,000 players, or `rows` is not positive.

    Source: He, Xu & Cheng, *Recursive learning without collapse*, 2025, for a single model, whose best weight is the
    reciprocal of the golden ratio.

    >>> import networkx as nx
    >>> alone, many = best_real_share(nx.empty_graph(1)), best_real_share(nx.complete_graph(9))
    >>> round(alone.weight, 3), round(many.weight, 3)
    (0.618, 0.301)
    """
    from scipy.optimize import minimize_scalar

    if len(G) > _MOST_PLAYERS or not rows > 0:
        raise GameError(
            f"there are {len(G)} players and rows is {rows}, expected at most {_MOST_PLAYERS} players and rows > 0"
        )
    heard = attach_alpha(G, 0.0, scheme, isolated="alone")
    mixing = mixing_matrix(heard)
    fresh = np.ones_like(mixing) if shared else np.eye(len(mixing))

    def error(weight: float) -> float:
        w = (1 - weight) * mixing
        covariance = lyapunov_series(w, w @ w.T + weight**2 / rows * fresh, tol=_ROUNDING)
        return float(np.trace(covariance)) / len(w)

    best = minimize_scalar(error, bounds=(1e-6, 1.0), method="bounded", options={"xatol": 1e-7})
    return RealShare(float(best.x), float(best.fun))


def best_owners(listening: Any, count: int, *, weight: float = 0.3) -> Integers:
    """Selects the players that should get real data so that the network keeps the most diversity, `[count]`.

    Trace two rows of a model back through their senders. The two rows are copies if they reach the same row of a
    message, and remain distinct if one of them reaches a real row first. Random walks to real data should therefore be
    short. Suppose that player j gets real data, so that a walk ends there with the probability `weight`. The mean
    length of all walks then falls roughly in proportion to v_j (h_j − 1), where v_j is the number of visits to j and
    h_j is the remaining length of a walk from j. The players are selected greedily in 20 steps, and v and h are
    recomputed after each step.

    Arguments:
        listening: the weight matrix W of the network without real data, `[N, N]`, a sparse array whose rows sum to 1.
        count: the number of players to select.
        weight: the self-weight α_ii of the players with real data.
    """
    n = listening.shape[0]
    owners = np.zeros(n)
    for turn in range(_TURNS):
        w = sp.csr_array(sp.diags_array((1 - owners) * (1 - _LEAK)) @ listening)
        length, visits = _solve(w, np.ones(n)), _solve(sp.csr_array(w.T), np.full(n, 1 / n))
        gain = np.where(owners > 0, -np.inf, visits * (length - 1))
        owners[np.argsort(-gain, kind="stable")[: count * (turn + 1) // _TURNS - count * turn // _TURNS]] = weight
    return np.flatnonzero(owners)


def _solve(w: Any, b: Array) -> Array:
    """Returns (I − W)⁻¹ b by iteration with a relative tolerance of 0.001, which is enough to rank players."""
    x = b
    while True:
        x, before = w @ x + b, x
        if np.abs(x - before).max() <= _ENOUGH * np.abs(x).max():
            return np.asarray(x, np.float64)
