"""Models of tables with gaps: a joint table of finite variables, and columns that are independent given a class."""

from collections.abc import Sequence
from typing import final

import numpy as np
from numpy.typing import NDArray
from scipy.special import logsumexp

from ...games import Batch, BoundaryError, Space, SpaceError, StepSize, family_for
from ...games.families.composite import ClassConditional, Product
from ...games.families.discrete import Cells, completed
from .exponential_family import Array, ExponentialFamilyModel, PartialFamily


@final
class JointTable(ExponentialFamilyModel):
    """p(x) over the cells of finite variables; `learn` does p ← (1 − η_t) p + η_t Σ_k w_k q_k(x_S) p(x_rest | x_S).

    q_k is the share of each value among the rows of source k, over the variables S that it holds. What rows lack is not
    drawn: all completions count, each by its probability under the table (soft counts), so that the rows of messages
    are the only noise. Where p(x_S) = 0 the conditional is not defined, and every completion counts alike. One such
    step never lowers the log-likelihood of what the sources hold.

    Arguments:
        space: binary and categorical variables, of any shape.
        label: the variable that `class_probabilities` tells; by default the only scalar categorical one.
        smoothing: pseudo-count λ of a uniform table beside the own rows.
        step: η_t, t = 0, 1, … the calls of `learn`.
        start: p to start from, `[cells]`; None for the uniform table.

    Raises:
        SpaceError: a variable that is not finite, or a label that is none.
        TableSizeError: too many cells.
        ValueError: a negative smoothing, or a start that is no table over these cells.

    >>> from nashgossip.agents import Source
    >>> from nashgossip.games import Variable
    >>> a, b = Variable("a", "binary"), Variable("b", "binary")
    >>> model = JointTable(Space((a, b)))
    >>> whole, half = Space((a, b)).batch({"a": [0, 1], "b": [0, 1]}), Space((a,)).batch({"a": [1]})
    >>> model.learn([Source(whole, 1.0)], np.random.default_rng(0))
    >>> model.learn([Source(whole, 0.5), Source(half, 0.5)], np.random.default_rng(0))
    >>> model.probabilities.reshape(2, 2)
    array([[0.25, 0.  ],
           [0.  , 0.75]])
    """

    family: "TableFamily"

    def __init__(
        self,
        space: Space,
        *,
        label: str | None = None,
        smoothing: float = 0.0,
        step: StepSize | None = None,
        start: Array | None = None,
    ) -> None:
        family = TableFamily(space)
        super().__init__(family, smoothing=smoothing, step=step, mean=family.reference if start is None else start)
        classes = space.labels
        if label is not None and label not in classes:
            raise SpaceError(f"{label!r} cannot be the label, expected a scalar categorical variable: {classes}")
        self._label = label if label is not None else classes[0] if len(classes) == 1 else None

    @property
    def probabilities(self) -> Array:
        """p, `[cells]`: the mean parameters. Cells are numbered as by `games.families.Cells`."""
        return self.mean_parameters

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Whole rows: what is given is kept, the rest drawn from p(x_rest | x_S), uniformly where p(x_S) = 0."""
        index, codes = self.family.part(batch)
        order = np.argsort(index, kind="stable")  # the cells of one x_S side by side
        width = len(order) // (int(index.max()) + 1)
        blocks = order.reshape(-1, width)
        weights = self.probabilities[blocks]
        empty = weights.sum(axis=1) < np.finfo(np.float64).tiny
        weights[empty] = 1.0
        ends = np.cumsum(weights, axis=1)
        chosen = (rng.random(len(codes)) * ends[codes, -1])[:, None] >= ends[codes]
        last = width - 1 - (weights[:, ::-1] > 0).argmax(axis=1)  # rounding may leave the number beyond the last end
        return self.family.cells.rows(blocks[codes, np.minimum(chosen.sum(axis=1), last[codes])])

    def class_probabilities(self, batch: Batch) -> Array:
        """p(c | what else the rows hold) of each row, `[n, classes]`; uniform where the table excludes a row.

        Raises:
            SpaceError: the model has no label.
        """
        if self._label is None:
            raise SpaceError("this table has no label, or several variables that could be it; name one by `label`")
        label = self.space[self._label]
        shown = [v for v in self.space if v.name in batch.space and v.name != self._label]
        classes = label.categories or 1
        index = self.family.cells.part(Space((*shown, label)))
        mass = np.bincount(index, weights=self.probabilities).reshape(-1, classes)
        codes = Cells(Space(tuple(shown))).codes(batch) if shown else np.zeros(len(batch), np.intp)
        joint = mass[codes]
        total = joint.sum(axis=1, keepdims=True)
        return np.where(total > 0, joint / np.where(total > 0, total, 1.0), 1 / classes)


@final
class TableFamily(PartialFamily):
    """All tables over the cells of binary and categorical variables: φ(x) the indicators of the cells, μ = p."""

    def __init__(self, space: Space) -> None:
        self.cells = Cells(space)
        self.space, self.size = space, self.cells.count
        self.reference = np.full(self.size, 1 / self.size)
        self._parts: dict[tuple[str, ...], tuple[NDArray[np.intp], Cells]] = {}

    def mean_statistics(self, batch: Batch) -> Array:
        return self.cells.histogram(batch.restrict(self.space))

    def expected_statistics(self, batch: Batch, mu: Array) -> Array:
        index, codes = self.part(batch)
        return completed(mu, np.bincount(codes, minlength=int(index.max()) + 1) / len(batch), index)

    def require_member(self, mu: Array) -> None:
        if not (mu >= 0).all() or abs(mu.sum() - 1) > 1e-6:
            raise ValueError(
                f"a table over {', '.join(self.space.names)} has sum {mu.sum():.6g} and smallest entry {mu.min():.3g}, "
                "expected numbers of at least 0 that sum to 1"
            )

    def sample(self, mu: Array, n: int, rng: np.random.Generator) -> Batch:
        ends = np.cumsum(mu)
        drawn = np.searchsorted(ends, rng.random(n) * ends[-1], side="right")
        return self.cells.rows(np.minimum(drawn, np.flatnonzero(mu)[-1]))

    def log_density(self, batch: Batch, mu: Array) -> Array:
        """−∞ for what the table excludes."""
        index, codes = self.part(batch)
        mass = np.bincount(index, weights=mu)
        with np.errstate(divide="ignore"):
            return np.asarray(np.log(mass[codes]))

    def part(self, batch: Batch) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
        """Cells of the marginal table over the rows' variables: that of each cell, `[cells]`, and each row, `[n]`."""
        held = Space(tuple(v for v in self.space if v.name in batch.space))
        if held.names not in self._parts:
            self._parts[held.names] = self.cells.part(held), Cells(held)
        index, marginal = self._parts[held.names]
        return index, marginal.codes(batch.restrict(held))


@final
class NaiveBayesModel(ExponentialFamilyModel):
    """p(c) Π_v p(x_v | c) over the columns of a table: categories, bits, counts and real values.

    It is the model for tables with gaps. Where no row lacks anything, it is the exponential family
    `class-conditional-product`, whose equilibrium is known.

    Arguments:
        space: the variables, of any kinds.
        label: the class, a categorical one of them; None for a single class.
        smoothing: pseudo-count λ on the own rows.
        step: η_t; it does not count the first `learn`, which is taken whole.

    Raises:
        SpaceError: `label` is no scalar categorical variable of the space.

    `learn` raises `BoundaryError` without smoothing where a class or a value never occurs.

    >>> from nashgossip.agents import Source
    >>> from nashgossip.games import Variable
    >>> space = Space((Variable("c", "categorical", categories=2), Variable("n", "count")))
    >>> model = NaiveBayesModel(space, label="c")
    >>> rows = space.batch({"c": [0, 0, 1, 1], "n": [1, 2, 8, 9]})
    >>> model.learn([Source(rows, 1.0, own=True)], np.random.default_rng(0))
    >>> model.class_probabilities(Space((space["n"],)).batch({"n": [1, 9]})).argmax(axis=1)
    array([0, 1])
    """

    family: "IndependentColumns"

    def __init__(
        self, space: Space, *, label: str | None = None, smoothing: float = 1.0, step: StepSize | None = None
    ) -> None:
        super().__init__(IndependentColumns(space, label), smoothing=smoothing, step=step)

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Whole rows: what is given is kept, the rest drawn from p(rest | given), one draw a row."""
        return self.family.complete(batch, self.mean_parameters, rng)

    def class_probabilities(self, batch: Batch) -> Array:
        """p(c | what each row holds besides): `[n, classes]`. Exact.

        Raises:
            SpaceError: the model has no class.
        """
        if self.family.label is None:
            raise SpaceError("this model has no class variable, and tells no classes apart")
        rest = [name for name in batch.space.names if name != self.family.label]
        return self.family.posterior(batch, self.mean_parameters, rest)


@final
class IndependentColumns(PartialFamily):
    """The family of `NaiveBayesModel`: `class-conditional-product`, of which rows may lack variables."""

    def __init__(self, space: Space, label: str | None) -> None:
        self.space, self.label = space, label
        if label is not None and label not in space.labels:
            raise SpaceError(f"the class {label!r} is no scalar categorical variable among {', '.join(space.names)}")
        self._whole = family_for("product" if label is None else "class-conditional-product", space, label=label)
        columns = self._whole.family if isinstance(self._whole, ClassConditional) else self._whole
        assert isinstance(columns, Product)
        self._blocks = {block.space.names[0]: block for block in columns.blocks}
        ends = np.cumsum([0, *(block.size for block in columns.blocks)])
        self._slices = {name: slice(ends[k], ends[k + 1]) for k, name in enumerate(self._blocks)}
        self.size, self.reference = self._whole.size, self._whole.reference

    def mean_statistics(self, batch: Batch) -> Array:
        return self._whole.mean_statistics(batch)

    def expected_statistics(self, batch: Batch, mu: Array) -> Array:
        _, means = self._members(mu)
        posterior = self.posterior(batch, mu, batch.space.names)
        shares = posterior.mean(axis=0)
        joint = shares[:, None] * means  # the expectation of the columns that the rows lack
        for name, block in self._blocks.items():
            if name in batch.space:
                joint[:, self._slices[name]] = posterior.T @ block.statistics(batch.restrict(block.space)) / len(batch)
        return np.asarray(joint[0] if self.label is None else np.concatenate([shares, joint.reshape(-1)]))

    def require_member(self, mu: Array) -> None:
        if not self._whole.interior(mu):
            raise BoundaryError(
                "a class or a value never occurs in what was learned, or always the same; give `smoothing` a "
                "pseudo-count above 0"
            )

    def sample(self, mu: Array, n: int, rng: np.random.Generator) -> Batch:
        return self.space.batch(self._whole.sample(mu, n, rng).arrays)

    def log_density(self, batch: Batch, mu: Array) -> Array:
        return np.asarray(logsumexp(self._log_joint(batch, mu, batch.space.names), axis=1), np.float64)

    def complete(self, batch: Batch, mu: Array, rng: np.random.Generator) -> Batch:
        """Whole rows, the rest drawn given what is there."""
        _, means = self._members(mu)
        posterior = self.posterior(batch, mu, batch.space.names)
        chosen = (posterior.cumsum(axis=1) > rng.random((len(batch), 1))).argmax(axis=1)
        arrays = dict(batch.arrays)
        if self.label is not None and self.label not in arrays:
            arrays[self.label] = chosen.astype(np.int32)
        for name, block in self._blocks.items():
            if name not in arrays:
                drawn = block.draw(means[chosen, self._slices[name]], 1, rng)
                arrays |= {column: values[:, 0] for column, values in drawn.items()}
        return self.space.batch({name: arrays[name] for name in self.space.names})

    def posterior(self, batch: Batch, mu: Array, names: Sequence[str]) -> Array:
        """p(c | the variables `names` of each row): `[n, classes]`."""
        joint = self._log_joint(batch, mu, names)
        return np.asarray(np.exp(joint - logsumexp(joint, axis=1, keepdims=True)), np.float64)

    def _members(self, mu: Array) -> tuple[Array, Array]:
        """The share of each class, `[k]`, and the mean parameters of its columns, `[k, size]`."""
        if not isinstance(self._whole, ClassConditional):
            return np.ones(1), mu[None]
        return self._whole.members(mu)

    def _log_joint(self, batch: Batch, mu: Array, names: Sequence[str]) -> Array:
        """log p(c, the variables `names` of each row): `[n, classes]`."""
        unknown = [name for name in batch.space.names if name not in self.space]
        if unknown:
            raise SpaceError(f"rows hold {', '.join(unknown)}, which the model has not")
        shares, means = self._members(mu)
        with np.errstate(divide="ignore"):
            logs = np.tile(np.log(shares), (len(batch), 1))
            if self.label in names:
                logs += np.log(batch[str(self.label)][:, None] == np.arange(len(shares)))
        for name, block in self._blocks.items():
            if name in names:
                rows = batch.restrict(block.space)
                logs += np.stack([block.log_density(rows, mean[self._slices[name]]) for mean in means], axis=1)
        return logs
