"""The average of extra trees, a small neural network and gradient boosting."""

from dataclasses import dataclass
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games.folds import deal, independent_rows
from ....games.space import Groups
from ....topology._support.values.shares import row_shares
from ..protocol import Array, Indices, Matrix
from ..sampling import allocated_indices
from ..seeding import draw_seed
from .members import Forest, Network
from .perceptron import train_perceptron
from .scaling import Scaling

_TREES, _FOREST_ROWS = 30, 20_000
"""The number of extra trees, and the most rows that one of them sees."""

_ROWS_PER_EFFECTIVE = 1.5
"""A tree sees at most this multiple of Kish's effective number of rows. More rows of little weight add little."""

_FLOOR = 0.01
"""Is added to the probabilities before their geometric mean is taken, so that no member has a veto."""

_MOST_FEATURES = 24
"""The largest number of inputs that a split of a regression tree tries."""

_STAGES, _STAGE_ROWS, _SHRINKAGE = 40, 1500, 0.15
"""The number of trees of gradient boosting, the rows that each sees, and its learning rate."""

_BATCH = 256

_PENALTIES, _FOLDS = np.logspace(-2, 4, 7), 5
"""The candidate penalties of the ridge regression, and the number of folds if rows have groups."""

_SCHEDULE = ((0.015, 220), (0.003, 80))
"""The network's learning rates, each with its number of steps."""

_FEW_CLASSES, _MOST_EFFORT = 8, 1.5
"""With more classes, the network would underfit, so its learning rates and steps grow by up to this factor."""


@final
@dataclass(frozen=True, eq=False)
class Committee:
    """Fitted members, whose predictions are averaged. They are None if the inputs or the targets were constant.

    Arguments:
        scaling: the scaling of the inputs.
        constant: the class shares, `[classes]`, or the mean of a numeric target, `[1]`.
        forest, network, boosting: the members. Boosting is left out for more than two classes, each of which would
            need its own trees.
        trend: the ridge regression of a numeric target. The members predict its residuals in units of `residual`.
    """

    scaling: Scaling
    constant: Array
    forest: Forest | None = None
    network: Network | None = None
    boosting: Forest | None = None
    trend: Network | None = None
    residual: float = 1.0

    @staticmethod
    def fit(
        x: Matrix, y: NDArray[Any], weights: Array, classes: int, rng: np.random.Generator, groups: Groups | None = None
    ) -> Committee:
        """Fits the members to rows whose weights sum to 1. `classes` is 0 for a numeric target."""
        from sklearn import config_context  # imported late, so that players start without scikit-learn

        scaling = Scaling.fit(x)
        constant = np.asarray(np.bincount(y, weights, classes) if classes else [weights @ y], np.float64)
        if not len(scaling.columns) or y.min() == y.max():
            return Committee(scaling, constant)
        scaled = scaling(x)
        trend = None
        residual = 1.0
        if not classes:
            inputs = np.hstack([scaled, scaling.linear(x)])
            trend = _trend(inputs, y, weights, groups)
            y = y - trend(inputs)[:, 0]
            residual = float(np.sqrt(weights @ y**2)) or 1.0
            y = y / residual
        with config_context(skip_parameter_validation=True, assume_finite=True):
            forest = _forest(scaled, y, weights, classes, rng)
            network = _network(scaled, y, weights, classes, rng)
            boosting = _boosting(scaled, y, weights, classes, rng) if np.count_nonzero(constant) <= 2 else None
        return Committee(scaling, constant, forest, network, boosting, trend, residual)

    def __call__(self, x: Matrix) -> Array:
        """Returns the class probabilities, `[n, classes]`, or the numeric target, `[n, 1]`."""
        result = np.tile(self.constant, (len(x), 1))
        if self.forest is None:
            return result
        scaled = self.scaling(x)
        outputs = [member(scaled) for member in (self.network, self.boosting) if member is not None]
        if self.trend is not None:
            trend = self.trend(np.hstack([scaled, self.scaling.linear(x)]))
            return np.asarray(trend + self.residual * np.mean([self.forest(scaled), *outputs], axis=0))
        shares = np.array([self.forest(scaled), *map(probabilities, outputs)])
        pooled = (np.exp(np.log(shares + _FLOOR).mean(axis=0)) - _FLOOR).clip(min=0)
        result[:, self.constant > 0] = row_shares(pooled)
        return result


def probabilities(logits: Array) -> Array:
    """Returns the softmax. A single logit is that of the second of two classes."""
    from scipy.special import softmax

    return np.asarray(softmax(np.c_[-logits, logits] / 2 if logits.shape[1] == 1 else logits, axis=1))


def _trend(x: Array, y: Array, weights: Array, groups: Groups | None) -> Network:
    """Fits a ridge regression. Its penalty is chosen by leaving out single rows, or else folds of whole groups."""
    from sklearn.linear_model import Ridge, RidgeCV

    spread = x.std(axis=0).clip(min=1.0)
    x = x / spread
    weights = weights * len(y)
    ridge = RidgeCV(_PENALTIES)
    if 1 < independent_rows(len(y), groups) < len(y):
        folds = deal(np.arange(len(y)), groups, _FOLDS)
        targets = np.tile(y[:, None], len(_PENALTIES))  # One fit tries all penalties, each on a copy of the target.
        errors = np.zeros(len(_PENALTIES))
        for held in folds == np.unique(folds)[:, None]:
            fitted = Ridge(_PENALTIES).fit(x[~held], targets[~held], weights[~held])
            errors += weights[held] @ (fitted.predict(x[held]) - targets[held]) ** 2
        ridge = Ridge(_PENALTIES[errors.argmin()])
    ridge.fit(x, y, sample_weight=weights)
    return Network([(ridge.coef_ / spread)[:, None]], [np.array([ridge.intercept_])])


def _forest(x: Matrix, y: NDArray[Any], weights: Array, classes: int, rng: np.random.Generator) -> Forest:
    """Fits extra trees one by one, because scikit-learn's forests can subsample only with replacement."""
    from sklearn.tree import ExtraTreeClassifier, ExtraTreeRegressor

    chances = _chances(weights, min(_FOREST_ROWS, _ROWS_PER_EFFECTIVE / float(weights @ weights)))
    adjusted = np.divide(len(y) * weights, chances, out=np.zeros(len(y)), where=chances > 0)
    required = np.unique(y, return_index=True)[1] if classes else [weights.argmax()]  # All trees need all classes.
    state = np.random.RandomState(draw_seed(rng))
    trees = []
    for _ in range(_TREES):
        is_seen = rng.random(len(y)) < chances
        is_seen[required] = True
        if classes:
            tree = ExtraTreeClassifier(min_samples_leaf=2, random_state=state)
        else:
            tree = ExtraTreeRegressor(min_samples_leaf=5, max_features=_tried(x), random_state=state)
        seen = np.flatnonzero(is_seen)
        trees.append(tree.fit(x.take(seen, axis=0), y[seen], adjusted[seen], check_input=False))
    return Forest.of(trees, 1 / _TREES)


def _chances(weights: Array, rows: float) -> Array:
    """Returns probabilities that sum to about `rows`. Those below 1 are proportional to the weights."""
    if np.count_nonzero(weights) <= rows:
        return (weights > 0).astype(np.float64)
    descending = np.sort(weights)[::-1]
    factors = (rows - np.arange(len(weights))) / descending[::-1].cumsum()[::-1].clip(min=1e-300)
    return np.asarray(np.minimum(weights * factors[np.argmax(factors * descending <= 1)], 1.0))


def _boosting(x: Matrix, y: NDArray[Any], weights: Array, classes: int, rng: np.random.Generator) -> Forest:
    from sklearn.ensemble import GradientBoostingClassifier, GradientBoostingRegressor

    if len(y) > 2 * _STAGE_ROWS:
        rows = _drawn(y, weights, classes, 2 * _STAGE_ROWS, rng)
        x, y, weights = x[rows], y[rows], np.full(len(rows), 1 / len(rows))
    boosting = (GradientBoostingClassifier if classes else GradientBoostingRegressor)(
        n_estimators=_STAGES,
        learning_rate=_SHRINKAGE,
        max_depth=4,
        min_samples_leaf=int(np.clip(len(y) // 25, 2, 20)),
        max_features=_tried(x),
        subsample=min(1.0, _STAGE_ROWS / len(y)),
        random_state=draw_seed(rng),
    )
    trees = boosting.fit(x, y, weights * len(y)).estimators_[:, 0]
    first = (boosting.decision_function if classes else boosting.predict)(x[:1])
    offset = first[0] - _SHRINKAGE * sum(tree.predict(x[:1], check_input=False)[0] for tree in trees)
    return Forest.of(trees, _SHRINKAGE, float(offset))


def _network(x: Matrix, y: NDArray[Any], weights: Array, classes: int, rng: np.random.Generator) -> Network:
    """Trains for a fixed number of steps, on rows that are drawn by their weights."""
    batch = min(_BATCH, max(16, len(y) // 8))
    present, targets = np.unique(y, return_inverse=True) if classes else ((), y)
    effort = float(np.clip(np.sqrt(len(present) / _FEW_CLASSES), 1, _MOST_EFFORT))
    stages = [
        (effort * rate, _drawn(y, weights, 0, round(effort * steps) * batch, rng).reshape(-1, batch))
        for rate, steps in _SCHEDULE
    ]
    return train_perceptron(x, targets, len(present), (0.1 if classes else 0.3) / batch, stages, rng)


def _drawn(y: NDArray[Any], weights: Array, classes: int, n: int, rng: np.random.Generator) -> Indices:
    """Draws n rows by their weights, in random order. Every class is among them, so that all members have the same."""
    rows = rng.permutation(allocated_indices(weights, n, rng))
    if classes:
        first_rows = np.unique(y, return_index=True)[1]
        rows[: len(first_rows)] = first_rows
    return rows


def _tried(x: Matrix) -> int:
    return int(np.clip(round(0.6 * x.shape[1]), 1, _MOST_FEATURES))
