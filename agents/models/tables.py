"""Models of tabular data with missing values: a joint probability table and naive Bayes."""

from collections.abc import Sequence
from typing import final

import numpy as np
from numpy.typing import NDArray
from scipy.special import logsumexp, softmax

from ...games import Batch, BoundaryError, Space, SpaceError, StepSize, family_for
from ...games.checks.model_space import require_known
from ...games.families.composite import ClassConditional, Product
from ...games.families.discrete import Cells, completed
from ...games.model_traits import ModelTags
from ...games.specs.classes import label_of
from ...topology._support.values.shares import row_shares
from .exponential_family import ExponentialFamilyModel, PartialFamily
from .numerics import slices_of, totals_by
from .protocol import Array, require_class

# --- a joint table ----------------------------------------------------------------------------------------------------


class JointTable(ExponentialFamilyModel):
    """A full joint probability table p(x) over discrete variables. The table is trained by EM on incomplete rows.

    `learn` computes p ← (1 − η_t) p + η_t Σ_k w_k q_k(x_S) p(x_rest | x_S), where q_k is the empirical distribution of
    source k over its observed variables S. Missing values are not sampled. Instead, each possible completion of a row
    is counted with its probability under the table (soft counts). The rows of messages are therefore the only source of
    noise. Where p(x_S) = 0, all completions count equally. A step never decreases the log-likelihood of the observed
    values.

    Arguments:
        space: binary and categorical variables, of any shape.
        label: the variable that `class_probabilities` predicts; by default the only scalar categorical variable.
        smoothing: the pseudo-count λ of a uniform prior on the private rows.
        step: the step size η_t, where t = 0, 1, … counts the calls of `learn`.
        start: the initial table p, `[cells]`; None for the uniform table.

    Raises:
        SpaceError: a variable is not finite, or `label` is not a scalar categorical variable.
        TableSizeError: the table has too many cells.
        ValueError: `smoothing` is negative, or `start` is not a probability table over these cells.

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

    model_tags = ModelTags(label=True)
    family: TableFamily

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
        require_class(space, label)
        self.label = label or label_of(space)

    @property
    def probabilities(self) -> Array:
        """The probability of each cell of the table, `[cells]`, in the order of `games.families.Cells`.

        These probabilities are the mean parameters of the model.
        """
        return self.mean_parameters

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Imputes the missing variables by sampling from p(x_rest | x_S), or uniformly where p(x_S) = 0."""
        index, codes = self.family.part(batch)
        order = np.argsort(index, kind="stable")  # groups the cells that have the same x_S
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
        """Returns p(c | other observed values), `[n, classes]`. It is uniform for rows with probability 0.

        Raises:
            SpaceError: the model has no label.
        """
        if self.label is None:
            raise SpaceError("this table has no label, or several variables that could be it; name one by `label`")
        label = self.space[self.label]
        shown = [v for v in self.space if v.name in batch.space and v.name != self.label]
        index = self.family.cells.part(Space((*shown, label)))
        mass = np.bincount(index, weights=self.probabilities).reshape(-1, label.categories or 1)
        codes = Cells(Space(tuple(shown))).codes(batch) if shown else np.zeros(len(batch), np.intp)
        joint = mass[codes]
        return row_shares(np.where(joint.any(axis=1, keepdims=True), joint, 1.0))

    def prior_of_class_probabilities(self) -> Array | None:
        """Returns p(c), `[classes]`, or None if the model has no label."""
        if self.label is None:
            return None
        index = self.family.cells.part(Space((self.space[self.label],)))
        return totals_by(index, self.probabilities)


@final
class TableFamily(PartialFamily):
    """The exponential family of all joint probability tables over binary and categorical variables.

    The sufficient statistics φ(x) are the indicators of the cells, so the mean parameters μ are the cell probabilities.
    """

    stratifies = True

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
        """Returns the log-probability of each row's observed values, `[n]`.

        The result is −∞ for cells with probability 0.
        """
        index, codes = self.part(batch)
        mass = np.bincount(index, weights=mu)
        with np.errstate(divide="ignore"):
            return np.asarray(np.log(mass[codes]))

    def part(self, batch: Batch) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
        """Maps the cells of the joint table and the rows of a batch to the cells of a marginal table.

        The marginal table covers only the variables that the batch has. The result is a pair of arrays of indices into
        this table. The first array, `[cells]`, has one index for each cell of the joint table. The second array, `[n]`,
        has one index for each row.
        """
        held = self.space._only(batch.space)
        if held.names not in self._parts:
            self._parts[held.names] = self.cells.part(held), Cells(held)
        index, marginal = self._parts[held.names]
        return index, marginal.codes(batch.restrict(held))


# --- naive Bayes ------------------------------------------------------------------------------------------------------


class NaiveBayesModel(ExponentialFamilyModel):
    """A naive Bayes model, p(c) Π_v p(x_v | c), over categorical, binary, count and real-valued columns.

    It handles tables with missing values. If no value is missing, it equals the exponential family
    `class-conditional-product`, whose equilibrium is known.

    Arguments:
        space: the variables, of any kinds.
        label: the name of the categorical class variable; None for a single class.
        smoothing: the pseudo-count λ of the prior on the private rows.
        step: the step size η_t. The first call of `learn` uses the step size 1, and does not count towards t.

    Raises:
        SpaceError: `label` is not a scalar categorical variable of the space.

    Without smoothing, `learn` raises `BoundaryError` if a class or a value never occurs.

    >>> from nashgossip.agents import Source
    >>> from nashgossip.games import Variable
    >>> space = Space((Variable("c", "categorical", categories=2), Variable("n", "count")))
    >>> model = NaiveBayesModel(space, label="c")
    >>> rows = space.batch({"c": [0, 0, 1, 1], "n": [1, 2, 8, 9]})
    >>> model.learn([Source(rows, 1.0, own=True)], np.random.default_rng(0))
    >>> model.class_probabilities(Space((space["n"],)).batch({"n": [1, 9]})).argmax(axis=1)
    array([0, 1])
    """

    model_tags = ModelTags(label=True, modality="arrays")
    family: IndependentColumns

    def __init__(
        self,
        space: Space,
        *,
        label: str | None = None,
        smoothing: float = 1.0,
        step: StepSize | None = None,
    ) -> None:
        super().__init__(IndependentColumns(space, label), smoothing=smoothing, step=step)
        if label is not None:
            self._offer_classes(label)

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Imputes the missing variables of each row with one sample from p(missing | observed)."""
        return self.family.complete(batch, self.mean_parameters, rng)

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the exact p(c | other observed values) for each row, `[n, classes]`.

        Raises:
            SpaceError: the model has no class.
        """
        if self.family.label is None:
            raise SpaceError("this model has no class variable, so it cannot classify")
        rest = [name for name in batch.space.names if name != self.family.label]
        return self.family.posterior(batch, self.mean_parameters, rest)


@final
class IndependentColumns(PartialFamily):
    """The family of `NaiveBayesModel`, which extends `class-conditional-product` to rows with missing variables."""

    def __init__(self, space: Space, label: str | None) -> None:
        self.space, self.label = space, label
        require_class(space, label)
        self._whole = family_for("product" if label is None else "class-conditional-product", space, label=label)
        columns = self._whole.family if isinstance(self._whole, ClassConditional) else self._whole
        assert isinstance(columns, Product)
        self._blocks = {block.space.names[0]: block for block in columns.blocks}
        self._slices = dict(zip(self._blocks, slices_of(block.size for block in columns.blocks), strict=True))
        self.size, self.reference, self.stratifies = self._whole.size, self._whole.reference, self._whole.stratifies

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
                "a class or a value never occurs in the training rows, or a column is constant; give `smoothing` a "
                "pseudo-count above 0"
            )

    def sample(self, mu: Array, n: int, rng: np.random.Generator) -> Batch:
        return self.space.batch(self._whole.sample(mu, n, rng).arrays)

    def log_density(self, batch: Batch, mu: Array) -> Array:
        return np.asarray(logsumexp(self._log_joint(batch, mu, batch.space.names), axis=1), np.float64)

    def complete(self, batch: Batch, mu: Array, rng: np.random.Generator) -> Batch:
        """Imputes the missing variables of each row by sampling them given the observed ones."""
        _, means = self._members(mu)
        posterior = self.posterior(batch, mu, batch.space.names)
        chosen = (posterior.cumsum(axis=1) > rng.random((len(batch), 1))).argmax(axis=1)
        arrays = dict(batch.arrays)
        if self.label is not None:
            arrays.setdefault(self.label, chosen)
        for name, block in self._blocks.items():
            if name not in arrays:
                drawn = block.draw(means[chosen, self._slices[name]], 1, rng)
                arrays |= {column: values[:, 0] for column, values in drawn.items()}
        return self.space.batch(arrays)

    def posterior(self, batch: Batch, mu: Array, names: Sequence[str]) -> Array:
        """Returns the class posterior of each row given its variables `names`, `[n, classes]`."""
        return np.asarray(softmax(self._log_joint(batch, mu, names), axis=1))

    def _members(self, mu: Array) -> tuple[Array, Array]:
        """Returns the class probabilities, `[k]`, and the mean parameters of the columns in each class, `[k, size]`."""
        if not isinstance(self._whole, ClassConditional):
            return np.ones(1), mu[None]
        return self._whole.members(mu)

    def _log_joint(self, batch: Batch, mu: Array, names: Sequence[str]) -> Array:
        """Returns log p(c, x) for each row and each class c, `[n, classes]`, where x is the variables in `names`."""
        require_known(self.space, batch)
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
