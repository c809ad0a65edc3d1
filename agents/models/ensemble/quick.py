"""A linear model and extra trees, which suit few rows and are fast enough to be cross-validated."""

import math
import warnings
from dataclasses import dataclass
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ..protocol import Array, Matrix
from ..seeding import draw_seed
from .committee import probabilities
from .discriminant import Rows
from .members import Forest, Network
from .scaling import Scaling, limits_of, within

_PENALTIES = np.logspace(-2, 3.5, 23)
"""The ridge penalties over which the regression averages."""

_ROWS_PER_LEAF = 500
"""A leaf holds one more row for each this many training rows, which bounds the size of the trees."""

_FEW_CLASSES = 8

_MOST_TRIED = 32
"""The largest number of inputs that a split tries."""


@final
@dataclass(frozen=True, eq=False)
class QuickPair:
    """The two fitted models. They are None if the inputs or the targets were constant.

    Arguments:
        scaling: the scaling of the inputs.
        constant: the class shares, `[classes]`, or the mean of a numeric target, `[1]`.
        linear: a logistic or a ridge regression on the scaled inputs and the uncompressed ones.
        limits: the `limits_of` a numeric target, `[2]`.
    """

    scaling: Scaling
    constant: Array
    linear: Network | None = None
    forest: Forest | None = None
    limits: Array | None = None

    @staticmethod
    def fit(rows: Rows, classes: int, scaling: Scaling, trees: int, rng: np.random.Generator) -> QuickPair:
        """Fits both to rows of equal weight. `classes` is 0 for a numeric target."""
        from sklearn import config_context  # imported late, so that players start without scikit-learn

        y = rows.y
        constant = np.bincount(y, minlength=classes) / len(y) if classes else y.mean(keepdims=True)
        if not len(scaling.columns) or y.min() == y.max():
            return QuickPair(scaling, constant)
        scaled = scaling(rows.x)
        with config_context(skip_parameter_validation=True, assume_finite=True):
            linear = _linear(scaled, scaling.linear(rows.x), y, classes)
            forest = _forest(scaled, y, classes, trees, rng)
        return QuickPair(scaling, constant, linear, forest, None if classes else limits_of(y))

    def __call__(self, x: Matrix) -> Array:
        """Returns the class probabilities or the numeric target of the two models, `[n, outputs, 2]`."""
        result = np.tile(self.constant[:, None], (len(x), 1, 2))
        if self.linear is None or self.forest is None:
            return result
        scaled = self.scaling(x)
        linear = self.linear(np.hstack([scaled, self.scaling.linear(x)]))
        if len(self.constant) == 1:
            return np.stack([within(self.limits, linear), self.forest(scaled)], axis=-1)
        result[:, self.constant > 0] = np.stack([probabilities(linear), self.forest(scaled)], axis=-1)
        return result


def _linear(scaled: Matrix, plain: Array, y: NDArray[Any], classes: int) -> Network:
    """A number enters compressed and plain. An indicator enters once and unscaled, so a rare one counts little."""
    is_indicator = ((plain == plain.min(axis=0)) | (plain == plain.max(axis=0))).all(axis=0)
    factors = np.r_[np.ones(scaled.shape[1]), 1 / np.where(is_indicator, np.inf, plain.std(axis=0))]
    inputs = np.hstack([scaled, plain]) * factors
    mean = inputs.mean(axis=0)
    weights, bias = (_logistic if classes else _ridge)(inputs - mean, y)
    return Network([weights * factors[:, None]], [bias - mean @ weights])


def _logistic(x: Array, y: NDArray[Any]) -> tuple[Array, Array]:
    from sklearn.exceptions import ConvergenceWarning
    from sklearn.linear_model import LogisticRegression

    with warnings.catch_warnings():
        warnings.simplefilter("ignore", ConvergenceWarning)  # The limit on the steps is intended.
        warnings.filterwarnings("ignore", "The number of unique classes")  # Small players have few rows per class.
        model = LogisticRegression(alpha=1 / 0.3, max_iter=30, tol=5e-3).fit(x.astype(np.float32), y)
    return model.coef_.T, model.intercept_


def _ridge(x: Array, y: Array) -> tuple[Array, Array]:
    """Averages ridge regressions by their marginal likelihood. On few rows, a cross-validated penalty is erratic."""
    left, lengths, axes = np.linalg.svd(x, full_matrices=False)
    centred = y - y.mean()
    along = left.T @ centred
    totals = lengths**2 + _PENALTIES[:, None]
    unexplained = (1 - (lengths**2 / totals) @ along**2 / (centred @ centred)).clip(min=1e-12)
    evidence = (np.log(_PENALTIES[:, None] / totals).sum(axis=1) - (len(y) - 1) * np.log(unexplained)) / 2
    gains = np.average(lengths / totals, axis=0, weights=np.exp(evidence - evidence.max()))
    return (axes.T @ (gains * along))[:, None], y.mean(keepdims=True)


def _forest(x: Matrix, y: NDArray[Any], classes: int, count: int, rng: np.random.Generator) -> Forest:
    from sklearn.tree import ExtraTreeRegressor

    # Squared errors of indicators give the splits of the Gini index, without a classifier's slow checks of the labels.
    targets = (y[:, None] == np.unique(y)).astype(np.float64) if classes else y
    leaf = (1 if classes else 2) + len(y) // _ROWS_PER_LEAF
    tried = min(-(-x.shape[1] // 2) if classes else x.shape[1], _MOST_TRIED)
    if classes > _FEW_CLASSES:  # The cost of a split grows with the classes.
        tried = min(tried, math.isqrt(x.shape[1]))
    state = np.random.RandomState(draw_seed(rng))
    trees = [ExtraTreeRegressor(min_samples_leaf=leaf, max_features=tried, random_state=state) for _ in range(count)]
    return Forest.of([tree.fit(x, targets, check_input=False) for tree in trees], 1 / count)
