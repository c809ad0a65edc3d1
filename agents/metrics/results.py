"""The results of measuring one player, which engines pass on in their observations."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...games import Batch
from .gains import Gains

type TestRows = Batch | Sequence[Batch]
"""The test rows of a player, with one batch for each pattern of missing variables."""

type Baseline = bool | Literal["auto", "cheap"]
"""Whether to compute a player's baseline. The baseline is the player's model trained on the private rows alone.

With `auto`, the baseline is computed for models that are cheap to train or need only one fit. Studies play
many games, so without test rows they use `cheap`, which leaves out the second group.
"""


@dataclass(frozen=True, slots=True)
class Scores:
    """The test metrics of one player. A metric that does not apply is None.

    Arguments:
        accuracy: the classification accuracy.
        auc: the area under the ROC curve of p(c = 1). This area is the probability that a row of class 1 ranks above
            one of class 0. It is None unless there are two classes and both occur in the rows.
        log_class: the mean log-probability of the true class, in nats per row. It is −∞ if any probability is 0.
        log_density: the mean log-density of the test rows, in nats per row. It covers the variables that the model may
            see, and the class if the model has a class variable. It is computed on at most 1,000 evenly spaced rows, or
            300 texts.
        bits_per_byte: the code length of the test texts under the model, in bits per byte.
        untouched: the `bits_per_byte` of the model before any training. It is computed only before the player's first
            move, and is None if the untrained model cannot score texts.
        by_part: the `accuracy` on each batch of test rows. It is empty unless the test rows come in several batches.
        by_byte: the log-probability of each byte of the test texts, for text models; see `HasByteDensity`.
        r2: the coefficient of determination R² of a numeric target. It is None if all rows have the same target.
        rmse: the root mean squared error of a numeric target, in the user's unit.
    """

    accuracy: float | None = None
    auc: float | None = None
    log_class: float | None = None
    log_density: float | None = None
    bits_per_byte: float | None = None
    untouched: float | None = None
    by_part: tuple[float, ...] = field(default=(), repr=False, compare=False)
    by_byte: NDArray[np.float32] | None = field(default=None, repr=False, compare=False)
    r2: float | None = None
    rmse: float | None = None


def bits_together(logs: Sequence[NDArray[Any]]) -> float | None:
    """Returns the bits per byte of an ensemble. The ensemble's p(next | context) is the mean over its models.

    Models with different tokenizers are averaged over the segments between their common token boundaries.

    Arguments:
        logs: the result of each model's `byte_log_density` on the same texts. The function returns None if this
            sequence is empty or the arrays differ in shape.

    >>> sure, unsure = np.log([[0.75, np.nan]]), np.log([[0.25, np.nan]])
    >>> round(bits_together([sure, unsure]), 9)
    1.0
    """
    if not logs or len({log.shape for log in logs}) > 1:
        return None
    all_logs = np.stack(logs).astype(np.float64)
    finite: NDArray[Any] = np.asarray(np.isfinite(all_logs).all(axis=0))
    ends = ((all_logs != 0) & finite).all(axis=0).reshape(-1)
    piece = np.cumsum(ends) - ends
    sums = np.stack([np.bincount(piece, np.where(finite, log, 0.0).reshape(-1)) for log in all_logs])
    largest = sums.max(axis=0)
    mean = largest + np.log(np.exp(sums - largest).mean(axis=0))
    return float(-mean.sum() / np.log(2) / max(1, finite[:, :-1].sum()))


@dataclass(frozen=True, slots=True)
class RegretEstimate:
    """An estimate of a player's regret. The estimate is how much a clone of the model gains from further training.

    The gain is in nats, and its expectation is a lower bound on the regret.

    A black-box model may not have reached its best response. A clone of the model is therefore trained for a few more
    steps on the same mixture. The player could have gained as much as the clone, so its regret is at least the clone's
    gain. This holds up to the sampling noise of the evaluation rows and the accuracy of the model's log-density.

    Arguments:
        gain: Σ_k α_k (mean log-density under the clone − mean log-density under the player's model). Each mean is over
            rows of source k. The further training of the clone did not use these rows. The gain is negative if further
            training made the model worse.
        error: the standard error of `gain` over the rows.
    """

    gain: float
    error: float


@dataclass(frozen=True, eq=False)
class BaselineResult:
    """The comparison of one player with its baseline. The comparison is computed where the player runs.

    Arguments:
        gains: the gains over the baseline, on the player's held-out rows and on its test set or the pooled rows.
    """

    gains: Gains


NO_ROWS = "there are no held-out or test rows; set data.holdout, or give a very small player more rows"

WITHOUT_ROWS = BaselineResult(Gains(note=NO_ROWS))
"""The result of a player that has no rows on which it could be compared with training alone."""


class Difference(NamedTuple):
    """A difference between a player's generated rows and its training mixture.

    Arguments:
        variable: the name of the variable.
        measure: `distribution` for the share of rows whose values differ; `coverage` for the share by which some
            private values are generated less often than the self-weight requires; `variance` for the share of its
            variance that is lost; `utility` for the share of the explained variance that is lost if the variable
            is predicted by a model of the generated rows; or `n-grams` for the share by which generated texts have
            fewer n-grams in common with the mixture than its own texts have.
        value: the share. A loss of utility is above 1 if the predictions are worse than a constant.
        limit: the largest share that passes. It allows for sampling noise, and for the errors of a good model.
    """

    variable: str
    measure: Literal["distribution", "coverage", "variance", "utility", "n-grams"]
    value: float
    limit: float


class NashCheck(NamedTuple):
    """The result of the check at one player. It holds no rows, so it may leave the player's machine.

    Arguments:
        differences: a few differences above their limits, the most informative first, or else the one nearest to its
            limit. It is empty if the player was not checked.
        omission: what was not checked and why, or None.
    """

    differences: tuple[Difference, ...] = ()
    omission: str | None = None
