"""The gains of a player over training alone, and their significance."""

import math
from dataclasses import dataclass
from typing import Final, Literal

Rows = Literal["held_out", "test", "pooled"]
Metric = Literal["log_likelihood", "perplexity", "auc", "accuracy", "r2", "rmse"]

LOSSES: Final = ("rmse", "perplexity", "bits_per_byte")
"""The metrics for which a lower value is better."""

DENSITIES: Final = ("log_likelihood", "perplexity")
"""The metrics that score the density of a generator, and not predictions."""

CLEAR: Final = 2.0
"""The number of standard errors in the error bar of a gain. With few rows, a verdict needs more than that."""

_LEVEL = 0.05
"""The two-sided significance level of a verdict."""

_SKEW_ALLOWANCE = 8.0
"""The constant c in the factor 1 + c/n, which widens Student's critical value for n rows to allow for skewness.

The Edgeworth expansion of the t statistic gives c = γ²(z⁴ + 2z² − 3)/18 − κ(z² − 3)/12 at z = 1.96, for the skewness γ
and the excess kurtosis κ. This is 7.8 for a χ² variable with one degree of freedom, which is how the log-densities of
two Gaussians differ if only their variances do.
"""

_UNANIMOUS: Final = {"log_likelihood": 29, "perplexity": 29, "auc": 6, "r2": 29, "rmse": 29}
"""The minimum number of rows for a verdict if the standard error is 0. For the AUC, it applies to each class.

A difference of losses is unbounded, so rare rows can outweigh all others. A sample of 29 rows misses a tenth of
the distribution with a probability below 0.05. For the AUC, 6 is the minimum of a two-sided sign test.
"""

ROUNDING = 1e-9
"""Two scores, log-densities or squared errors count as equal if their relative difference is below this tolerance."""

CaresAbout = Literal["own", "all"]
"""Whose distribution the players want to model: each its own, or that of all players."""


@dataclass(frozen=True, slots=True)
class Gain:
    """A comparison of a player's final model with the same model trained on the player's private rows alone.

    Both models are evaluated by one metric on the same rows.

    Arguments:
        rows: `held_out` for the player's own held-out rows, `test` for its test set, or `pooled` for the held-out rows
            of all players.
        metric: `log_likelihood` in nats per row, `perplexity` per byte of text, `auc`, `accuracy`, `r2`, or `rmse` in
            the unit of the target.
        played: the metric of the model that took part in the game.
        alone: the metric of the model that was trained alone.
        error: the standard error of `value` over the rows. It is None if there is only one row, or if `value` is
            infinite. For the AUC, it is also None if a class has only one row.
        count: the number of rows. With `data.group`, it is the number of independent rows that they are worth.
        rarest: for the AUC, the number of rows of the rarer class; otherwise None.
        alone_with_noise: the metric of a model that was trained alone under the player's privacy budget; None if the
            player has no budget. The model behind `alone` is always trained without privacy noise.

    >>> gain = Gain("held_out", "accuracy", played=0.75, alone=0.5, error=0.1, count=40)
    >>> gain.value, gain.verdict
    (0.25, 'gained')
    """

    rows: Rows
    metric: Metric
    played: float
    alone: float
    error: float | None
    count: int
    rarest: int | None = None
    alone_with_noise: float | None = None

    @property
    def value(self) -> float:
        """The gain, `played` − `alone`, or `alone` − `played` for a loss, so that a positive gain is always better.

        It is infinite if one of the two models gives a row the probability 0, and 0 if the two differ only by rounding.
        """
        if math.isfinite(self.played) and math.isclose(self.played, self.alone, rel_tol=ROUNDING):
            return 0.0
        return self.alone - self.played if self.metric in LOSSES else self.played - self.alone

    @property
    def verdict(self) -> Literal["gained", "lost", "unclear"]:
        """Whether the player `gained` or `lost` by playing, or whether the result is `unclear`.

        The result is unclear unless the gain is infinite or significant at the 5 % level. Accuracy is tested by
        McNemar's exact test. The other metrics are tested by a paired t-test that allows for skewed differences.
        """
        if not math.isinf(self.value) and not self._is_significant():
            return "unclear"
        return "gained" if self.value > 0 else "lost"

    def _is_significant(self) -> bool:
        from scipy.special import betainc, stdtrit  # Only the driver gives verdicts, so actors start without SciPy.

        size, n = abs(self.value), self.rarest or self.count
        if self.error is None or size == 0:
            return False
        if self.metric == "accuracy":
            # Each difference is −1, 0 or 1, so their sum of squares counts the rows that only one model gets right.
            discordant, lead = n * (n - 1) * self.error**2 + n * size**2, n * size
            return bool(2 * betainc((discordant + lead) / 2, (discordant - lead) / 2 + 1, 0.5) < _LEVEL)
        if self.error == 0:
            return n >= _UNANIMOUS[self.metric]
        return bool(size > stdtrit(n - 1, 1 - _LEVEL / 2) * (1 + _SKEW_ALLOWANCE / n) * self.error)


@dataclass(frozen=True, slots=True)
class Gains:
    """The gains of one player. Each gain compares the final model with the same model trained on private rows alone.

    Arguments:
        measured: a gain for each kind of rows and each metric that applies.
        note: why some or all gains are missing, or None.
    """

    measured: tuple[Gain, ...] = ()
    note: str | None = None

    def get(self, metric: Metric = "log_likelihood", rows: Rows | None = None) -> Gain | None:
        """Returns the gain for a metric and a kind of rows, or None if that gain was not measured.

        By default the player's held-out rows are used. If the player has no gains on held-out rows, its test set is
        used.
        """
        rows = rows or next((gain.rows for gain in self.measured if gain.rows != "pooled"), None)
        return next((gain for gain in self.measured if (gain.metric, gain.rows) == (metric, rows)), None)
