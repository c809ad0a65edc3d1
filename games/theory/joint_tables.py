"""Games of joint probability tables over different variables: the exact update map, its fixed point and its noise."""

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.blocks import consecutive_slices
from ...topology._support.values.mappings import by_position
from ..families.base import Array
from ..families.discrete import Cells, TableSizeError, completed
from ..families.strata import category_covariance
from ..game import Game, specs_of
from ..gossip import heard_by
from ..step_size import StepSize
from ..training_weights import clipped_graph
from .equilibrium import ClosedForm, NoClosedFormError, require_fixed_weights, root_mean_square
from .error_process import dense_update

_MOST_LINEARISED = 1500
"""The update map is linearised only if all players together have at most this many cells."""

_TINY = float(np.finfo(np.float64).tiny)


@dataclass(frozen=True, eq=False)
class TableSource:
    """One source of a player's training data. The source covers the subset S of the player's variables.

    Arguments:
        weight: the weight α of the source.
        index: for each cell of the player's table, the index of the matching cell in the marginal table over S,
            `[cells]`.
        part: the marginal table of the private rows over S, as relative frequencies; None if the source is a neighbour.
        sender: the index of the neighbour among the players; None for private rows.
        theirs: for each cell of the neighbour's table, the index of the matching cell in the marginal table over S;
            None for private rows.
    """

    weight: float
    index: NDArray[np.intp]
    part: Array | None = None
    sender: int | None = None
    theirs: NDArray[np.intp] | None = None

    def seen(self, tables: Sequence[Array]) -> Array:
        """Returns the distribution q(x_S) of the variables that this source covers, given the tables of all players."""
        if self.part is not None:
            return self.part
        assert self.sender is not None  # a source has one of the two
        assert self.theirs is not None
        return np.asarray(np.bincount(self.theirs, tables[self.sender], int(self.index.max()) + 1), np.float64)


@dataclass(frozen=True, eq=False)
class TableGame:
    """A game in which each player's model is a joint probability table over its own discrete variables.

    Training moves the table p_i of player i towards F_i(p) = α_ii π_i^c + Σ_j α_ij p_j(x_S) p_i(x_rest | x_S). F is
    called the update map, and α holds the weights of the graph. S is the set of variables that j sends to i. Player i
    fills in its remaining variables x_rest from its own table. π_i^c is the distribution of the private rows, whose
    missing variables are filled in the same way. For n private rows and the smoothing pseudo-count λ, this distribution
    is mixed with the uniform table in the proportion n : λ.

    Arguments:
        players: the players, in the order of the graph.
        cells: the cells of each player's table.
        sources: the sources of training data of each player, with the private rows first.
        start: the tables before any training.
        knows: whether each player sends messages before its first training step.
        steps: the step sizes η_t of each player.
        samples: the number of rows in a message of each player.
        openings: the private rows on which each player trains before its first message, even if α_ii is 0.
        stratified: whether the messages of each player are stratified.

    Source: Schlesinger & Flach, *Game-theoretic distributed learning of generative models*, 2025.
    """

    players: Sequence[Hashable]
    cells: Sequence[Cells]
    sources: Sequence[Sequence[TableSource]]
    start: Sequence[Array]
    knows: Sequence[bool]
    steps: Sequence[StepSize]
    samples: Sequence[int]
    openings: Sequence[Sequence[TableSource]]
    stratified: Sequence[bool]

    @staticmethod
    def of(game: Game) -> TableGame:
        """Builds the `TableGame` of a game.

        Raises:
            NoClosedFormError: the model of a player is not a joint table (`Tabulated`), or a player's gossip policy
                has an `echo` or sets `weights` to `rows`.
        """
        models = game.tables
        others = [player for player in game.players if player not in models]
        if others:
            raise NoClosedFormError(f"player {others[0]} is no joint table: the game has no exact map over tables")
        if any(spec.gossip.echo or spec.gossip.weights == "rows" for spec in specs_of(game)):
            raise NoClosedFormError(
                "the exact map of tables covers only the weights α, not gossip.echo or gossip.weights=rows"
            )
        specs = specs_of(game)
        cells = {player: Cells(models[player].space) for player in game.players}
        position = by_position(game.players)
        graph, sources, openings = clipped_graph(game), [], []
        for player, spec in zip(game.players, specs, strict=True):
            weight, heard = heard_by(graph, player, spec.gossip)
            inputs = _private_sources(game, player, weight, cells[player], models[player].smoothing)
            for sender, alpha in heard.items():
                space = game.edge_space(sender, player)
                index, theirs = cells[player].part(space), cells[sender].part(space)
                inputs.append(TableSource(alpha, index, sender=position[sender], theirs=theirs))
            sources.append(inputs)
            opening = float(spec.start == "data")
            openings.append(_private_sources(game, player, opening, cells[player], models[player].smoothing))
        return TableGame(
            players=game.players,
            cells=list(cells.values()),
            sources=sources,
            start=[np.array(models[p].probabilities) for p in game.players],
            knows=[spec.start == "reference" for spec in specs],
            steps=[models[p].step for p in game.players],
            samples=[spec.samples for spec in specs],
            openings=openings,
            stratified=[spec.stratified for spec in specs],
        )

    def response(self, tables: Sequence[Array]) -> list[Array]:
        """Returns F(p), the table that is each player's best response to its training data.

        If a data source lacks variables, the player first uses its current table to fill them in.
        """
        return [_mixed(tables[i], sources, tables) for i, sources in enumerate(self.sources)]

    def residual(self, tables: Sequence[Array]) -> float:
        """Returns the largest total variation distance between a player's table and its update; 0 at a fixed point."""
        moved = self.response(tables)
        return max(float(np.abs(p - q).sum()) / 2 for p, q in zip(tables, moved, strict=True))

    def rounds(self, *, full: bool = False) -> Iterator[list[Array]]:
        """Yields the players' tables after each round of synchronous play with infinitely long, noise-free messages.

        The first result is the state after training on the private rows alone. If a player has not trained yet, it
        sends nothing, and its weight is divided among the other sources.

        Arguments:
            full: whether all players use the step size η = 1 instead of their step sizes in `steps`.
        """
        tables, ready, taken = list(self.start), list(self.knows), [0] * len(self.players)

        def learn(i: int, sources: Sequence[TableSource], published: Sequence[Array]) -> Array:
            eta = 1.0 if full else self.steps[i].at(taken[i])
            taken[i] += 1
            return (1 - eta) * tables[i] + eta * _mixed(tables[i], sources, published)

        for i, own in enumerate(self.openings):
            if own and not ready[i]:
                tables[i], ready[i] = learn(i, own, tables), True
        yield list(tables)
        while True:
            before, heard = list(tables), list(ready)
            for i, sources in enumerate(self.sources):
                available = [s for s in sources if s.sender is None or heard[s.sender]]
                if available:
                    tables[i], ready[i] = learn(i, available, before), True
            yield list(tables)


def _private_sources(game: Game, player: Hashable, weight: float, cells: Cells, smoothing: float) -> list[TableSource]:
    """Returns a player's private training sources, which are its batches of rows and the uniform table of smoothing."""
    spec = game.specs[player]
    if not spec.rows or weight == 0:
        return []
    if spec.summary is not None:
        raise NoClosedFormError(f"the exact map of tables needs the rows of player {player}, but they are not loaded")
    total = spec.rows + smoothing
    sources = [
        TableSource(weight * len(part) / total, cells.part(part.space), Cells(part.space).histogram(part))
        for part in spec.parts
    ]
    if smoothing > 0:
        uniform = np.full(cells.count, 1 / cells.count)
        sources.append(TableSource(weight * smoothing / total, np.arange(cells.count), uniform))
    return sources


def _mixed(table: Array, sources: Sequence[TableSource], tables: Sequence[Array]) -> Array:
    """Returns the weighted mixture of a player's data sources, each completed with the player's own table p.

    The mixture is Σ_k w_k q_k(x_S) p(x_rest | x_S), where the weights w_k are scaled to sum to 1.
    """
    total = sum(s.weight for s in sources)
    mixed = np.zeros_like(table)
    for s in sources:
        mixed += s.weight / total * completed(table, s.seen(tables), s.index)
    return mixed


# --- the fixed point --------------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class TableEquilibrium:
    """A fixed point of the exact update map of a `TableGame`.

    Arguments:
        tables: the table of each player, `[cells]`.
        residual: the total variation distance by which one more update would move the tables.
        iterations: the number of updates that were applied.
    """

    tables: tuple[Array, ...]
    residual: float
    iterations: int


class TableConvergenceError(RuntimeError):
    """The fixed-point iteration of a game of joint probability tables did not converge.

    The attribute `residual` is the size of the last step, in total variation distance. The error differs from
    `NoClosedFormError`: the game does consist of tables, but its fixed point was not reached.
    """

    def __init__(self, residual: float, iterations: int, tol: float) -> None:
        super().__init__(
            f"after {iterations} iterations the tables still move by {residual:.3g} in total variation, expected at "
            f"most {tol:.3g}; allow more iterations (`most`) or a larger `tol`"
        )
        self.residual = residual


def table_equilibrium(game: Game | TableGame, *, tol: float = 1e-12, most: int = 100_000) -> TableEquilibrium:
    """Returns the fixed point that is reached from the initial tables if every update has step size 1.

    For fixed incoming messages, each player's optimisation problem is concave, and the update map is one step of
    expectation-maximisation towards its solution. The solution is unique if fully observed private rows, or smoothing,
    cover every cell. If some variables are never observed together, the game has many equilibria, and the result
    depends on the initial tables.

    A fixed point is a Nash equilibrium if all probabilities are positive, which smoothing ensures. It is provably
    unique only if rows are complete and all players have the same variables. Convergence is slower than the mixing
    matrix alone implies, because completed rows depend on the previous model. The `nash_gap` of such a game is only a
    lower bound on the regret.

    Arguments:
        game: a game of joint tables.
        tol: the residual at which the iteration stops, in total variation distance.
        most: the largest number of iterations.

    Raises:
        NoClosedFormError: the model of a player is not a joint table.
        TableConvergenceError: the residual is still above `tol` after `most` iterations.
    """
    played = game if isinstance(game, TableGame) else TableGame.of(game)
    residual = np.inf
    for iteration, tables in enumerate(islice(played.rounds(full=True), most + 1)):
        residual = played.residual(tables)
        if residual <= tol:
            return TableEquilibrium(tuple(tables), residual, iteration)
    raise TableConvergenceError(residual, most, tol)


@dataclass(frozen=True, eq=False)
class TableClosedForm:
    """The fixed point that a game of tables reaches from its initial tables. Build it once and reuse it.

    Arguments:
        game: the game of tables.
        equilibrium: the tables at the fixed point, `[cells]` each.
    """

    game: TableGame
    equilibrium: tuple[Array, ...]

    @staticmethod
    def of(game: Game) -> TableClosedForm:
        """Returns the closed form of a game of tables.

        Raises:
            NoClosedFormError: the model of a player is not a joint table, or the update map does not converge.
        """
        played = TableGame.of(game)
        try:
            return TableClosedForm(played, table_equilibrium(played, tol=1e-10, most=20_000).tables)
        except TableConvergenceError as error:
            raise NoClosedFormError(f"the fixed point of the tables is not known: {error}") from None

    def regrets(self, tables: Sequence[Array]) -> Array:
        """Returns each player's regret in nats, `[N]`, on training rows whose missing variables it has filled in.

        The regret of player i is KL(F_i(p) ‖ p_i), where p_i is its table and F_i(p) is the distribution of these rows.
        The value is non-negative. It is a lower bound on the regret that counts only the variables that each source of
        data observes. The value is 0 at every fixed point, including a fixed point that is not an equilibrium because
        some cells have reached probability 0.
        """
        return np.array([_divergence(f, p) for f, p in zip(self.game.response(tables), tables, strict=True)])

    def errors(self, tables: Sequence[Array]) -> Array:
        """Returns each player's error, the root mean square difference between its table and the fixed point, `[N]`."""
        return np.array([root_mean_square(p - q) for p, q in zip(tables, self.equilibrium, strict=True)])

    def deviation(self, tables: Sequence[Array]) -> Array:
        """Returns the difference p − p* between the players' tables and the fixed point, as one vector, `[D]`.

        The vector contains only the D cells whose probability at the fixed point is above 0, as in `Linearised`.
        """
        star = np.concatenate(self.equilibrium)
        return np.asarray((np.concatenate(tables) - star)[star > 0])


def _divergence(p: Array, q: Array) -> float:
    """Returns KL(p ‖ q) in nats. Cells with p = 0 contribute 0."""
    held = p > 0
    with np.errstate(divide="ignore"):
        return max(float((p[held] * (np.log(p[held]) - np.log(q[held]))).sum()), 0.0)


def closed_form_of(game: Game) -> ClosedForm | TableClosedForm:
    """Returns the closed form of a game: an object that holds its equilibrium and computes errors and regrets.

    The players' models must be exponential families or joint probability tables.

    Raises:
        NoClosedFormError: the game has no closed form.
    """
    require_fixed_weights(game)
    if game.tables and any(spec.verifier is not None for spec in specs_of(game)):
        raise NoClosedFormError("the exact map of tables does not cover a verifier")
    return TableClosedForm.of(game) if game.tables else ClosedForm.of(game)


def closed_form_or_none(game: Game) -> ClosedForm | TableClosedForm | None:
    """Returns `closed_form_of(game)`, which holds the game's equilibrium, or None if the game has no closed form."""
    try:
        closed_form = closed_form_of(game)
        if isinstance(closed_form, ClosedForm):
            closed_form._require_equilibrium()
    except NoClosedFormError:
        return None
    return closed_form


# --- the noise around the fixed point ---------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class Linearised:
    """The linear approximation of one round of a game of joint tables, around given tables.

    A round updates the deviation e from these tables as e ← A e + η M ε, where η is the step size and ε is the sampling
    error of the messages.

    The update matrix is A = (1 − η)I + η ∂F/∂p, where F is the update map. M is the derivative of F with respect to the
    messages. A message of n rows from a table p has an error ε with the covariance (diag(p) − p pᵀ)/n. All receivers
    share this error. For a stratified message the covariance comes from `category_covariance`. Cells with probability 0
    are omitted, and D cells remain.

    Arguments:
        step: the update matrix A, `[D, D]`.
        drive: the covariance of the noise η M ε that each round adds, `[D, D]`.
        owner: the index of the player that each cell belongs to, `[D]`.
    """

    step: Array
    drive: Array
    owner: NDArray[np.intp]

    @staticmethod
    def of(game: TableGame, tables: Sequence[Array]) -> Linearised:
        """Returns the linear approximation of one round of `game` around the given tables.

        All messages are assumed to arrive, and each player uses its initial step size, `StepSize.size`.

        Raises:
            TableSizeError: the tables have more than 1,500 cells in total.
        """
        from scipy.linalg import block_diag

        sizes = [c.count for c in game.cells]
        if sum(sizes) > _MOST_LINEARISED:
            raise TableSizeError(
                f"the tables of the game have {sum(sizes)} cells together, expected at most {_MOST_LINEARISED} for a "
                "prediction of their noise; compare independent runs instead"
            )
        eta = np.repeat([s.size for s in game.steps], sizes)
        own, heard = _derivatives(game, tables)
        noise = block_diag(
            *(
                category_covariance(p, n) / n**2 if stratified else (np.diag(p) - np.outer(p, p)) / n
                for p, n, stratified in zip(tables, game.samples, game.stratified, strict=True)
            )
        )
        step, gain = dense_update(eta, own + heard), eta[:, None] * heard
        possible = np.concatenate(tables) > 0  # noise cannot reach cells of probability 0
        kept = np.ix_(possible, possible)
        owner = np.repeat(np.arange(len(sizes)), sizes)[possible]
        return Linearised(step[kept], (gain @ noise @ gain.T)[kept], owner)

    @property
    def tangent(self) -> Array:
        """The update matrix A, restricted to deviations that preserve the sum of every table, `[D, D]`.

        If a deviation is constant within each table, the matrix maps it to 0.
        """
        same = self.owner[:, None] == self.owner
        return np.asarray(self.step - self.step @ (same / same.sum(axis=1)))

    def stationary(self) -> Array:
        """Returns the stationary covariance Σ between the D cells of the players' tables, `[D, D]`.

        Σ solves Σ = A Σ Aᵀ + Q, where A is the update matrix `step`, and Q is the noise covariance `drive`. The
        spectral radius of A must be below 1.
        """
        from scipy.linalg import solve_discrete_lyapunov

        return np.asarray(solve_discrete_lyapunov(self.step, self.drive), np.float64)


def _derivatives(game: TableGame, tables: Sequence[Array]) -> tuple[Array, Array]:
    """Returns the two parts of the Jacobian ∂F/∂p of the update map, each a matrix `[D, D]` over all cells.

    The first part is the derivative through the conditionals with which each player completes rows. The second part is
    the derivative through the messages that the player receives.
    """
    sizes = [c.count for c in game.cells]
    place = consecutive_slices(sizes)
    own, heard = np.zeros((2, sum(sizes), sum(sizes)))
    for i, sources in enumerate(game.sources):
        total = sum(s.weight for s in sources)
        for s in sources:
            marginal = s.seen(tables)
            mass = np.bincount(s.index, weights=tables[i], minlength=len(marginal))
            positive = mass >= _TINY
            safe = np.where(positive, mass, 1.0)
            even = len(marginal) / len(tables[i])
            conditional = np.where(positive[s.index], tables[i] / safe[s.index], even)
            weight = s.weight / total
            if len(marginal) < len(tables[i]):  # complete rows do not depend on the player's own table
                ratio = np.where(positive, marginal / safe, 0.0)[s.index]
                within = s.index[:, None] == s.index
                own[place[i], place[i]] += weight * (np.diag(ratio) - within * (conditional * ratio)[:, None])
            if s.sender is not None and s.theirs is not None:
                carried = s.index[:, None] == s.theirs
                heard[place[i], place[s.sender]] += weight * carried * conditional[:, None]
    return own, heard
