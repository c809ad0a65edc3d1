"""The predicted squared error of each player as a function of the weights, with its gradient."""

from dataclasses import dataclass, replace
from typing import Literal

import numpy as np

from ...families.base import Array, ExponentialFamily
from ...game import Game, specs_of
from ...player_spec import PlayerSpec
from ...privacy import release_noise
from ..covariance import lyapunov_series
from ..equilibrium import ClosedForm
from ..message_noise import balanced_variance, rounding_variances, typical_spread
from .true_means import estimate_true_means

Objective = Literal["own", "pooled"]

_TOLERANCE = 1e-13
"""The relative tolerance at which the series for the stationary covariance (a Lyapunov equation) is truncated."""


@dataclass(frozen=True, eq=False)
class ErrorModel:
    """A model that predicts each player's squared error as a function of the mixing matrix.

    The error of player i is ‖(B X − T)_i‖² + u_i + S_ii. Here X is `sources`, T is `targets` and u is `uncertainty`. B
    = (I − W)⁻¹ D is the influence matrix, and S is the stationary covariance that the noise of messages causes.

    docs/explanation/theory.md derives this formula. Only inner products of the rows of X and T matter, so their columns
    need not be the statistics.

    Arguments:
        sources: the matrix X of the players' private statistics, `[N, m]`.
        targets: the matrix T of the players' target means, `[N, m]`.
        uncertainty: the error u that remains even if a player reaches its target, because the true means are unknown,
            `[N]`.
        noise: the variance v of each player's message mean, `[N]`.
        step: the step sizes η, `[N]`.
        echo: the weight of each player's own last message, `[N]`.
        fresh: for each sender, whether it generates a separate batch for each receiver, `[N]`.
    """

    sources: Array
    targets: Array
    uncertainty: Array
    noise: Array
    step: Array
    echo: Array
    fresh: Array

    def errors(self, alpha: Array) -> Array:
        """Returns the error of each player, `[N]`, for the mixing matrix `alpha`, `[N, N]`."""
        return self.errors_and_gradient(alpha)[0]

    def errors_and_gradient(self, alpha: Array) -> tuple[Array, Array]:
        """Returns each player's error, `[N]`, and the gradient of the sum of the errors with respect to `alpha`.

        The gradient, `[N, N]`, is computed by the adjoint method. Let R = B X − T, Y = 2 (I − W)⁻ᵀ R and
        Λ = Wᵀ Λ W + I. For broadcast batches, full steps and a fixed message noise v, the gradient is
        Y (B X)ᵀ + 2 Λ W (S + diag v) for W, and the diagonal of Y Xᵀ for the self-weights.
        """
        own, identity = np.diag(alpha), np.eye(len(alpha))
        listening = alpha - np.diag(own)
        resolvent = np.linalg.inv(identity - listening)
        means = (resolvent * own) @ self.sources
        residuals = means - self.targets
        adjoint = 2 * resolvent.T @ residuals
        errors, gradient = (residuals**2).sum(axis=1) + self.uncertainty, adjoint @ means.T
        if self.noise.any():
            variances, noise_gradient = self._message_noise(listening)
            errors, gradient = errors + variances, gradient + noise_gradient
        np.fill_diagonal(gradient, (adjoint * self.sources).sum(axis=1))
        return errors, gradient

    def _message_noise(self, listening: Array) -> tuple[Array, Array]:
        """Returns the stationary variance that message noise causes in each player, and the gradient of its sum.

        The variances are the diagonal of the solution S of the Lyapunov equation S = M S Mᵀ + Q. Here M is the update
        matrix of a round, and Q is the covariance of the noise that a round adds. The gradient is taken with respect to
        the message weights W.
        """
        gain = (self.step * (1 - self.echo))[:, None]
        received = gain * listening + np.diag(self.step * self.echo)
        transition = received + np.diag(1 - self.step)
        shared, separate = received * (self.noise * (1 - self.fresh)), received * (self.noise * self.fresh)
        drive = shared @ received.T + np.diag((separate * received).sum(axis=1))
        covariance = lyapunov_series(transition, drive, tol=_TOLERANCE)
        adjoint = lyapunov_series(transition.T, np.eye(len(listening)), tol=_TOLERANCE)
        gradient = adjoint @ (transition @ covariance + shared) + np.diag(adjoint)[:, None] * separate
        return np.diag(covariance), 2 * gain * gradient


@dataclass(frozen=True, eq=False)
class GameErrors:
    """Builds the `ErrorModel` of a game for any mixing matrix.

    Each matrix needs its own model, because the message noise depends on the equilibrium and therefore on the weights.

    Arguments:
        without_noise: the error model for noise-free messages.
        family: the family of all players.
        anchors: the smoothed mean statistics μ̂ of the private data, `[N, d]`.
        importance: the weight of each statistic in the error, `[d]`.
        samples: the number of rows in each player's messages, `[N]`. It is infinite if message noise is ignored.
        specs: the specifications of the players, which determine the sampling and the encoding of their messages.
    """

    without_noise: ErrorModel
    family: ExponentialFamily
    anchors: Array
    importance: Array
    samples: Array
    specs: tuple[PlayerSpec, ...]

    def at(self, alpha: Array) -> ErrorModel:
        """Returns the `ErrorModel` for the mixing matrix `alpha`.

        The noise of messages is evaluated at the equilibrium that results from this matrix.
        """
        own = np.diag(alpha)
        equilibrium = np.linalg.solve(np.diag(1 + own) - alpha, own[:, None] * self.anchors).astype(np.float64)
        variance, noisy = self.family.variance(equilibrium), np.isfinite(self.samples)
        noise = np.maximum(variance @ self.importance, 0.0) / self.samples
        if (chosen := noisy & [spec.stratified for spec in self.specs]).any():
            rows = self.samples[chosen].astype(np.int64)
            spread = typical_spread(variance[chosen] / rows[:, None], rows)  # keeps the error smooth in the weights
            noise[chosen] = self.family.stratified_variance(equilibrium[chosen], rows, spread) @ self.importance
        for k in np.flatnonzero(noisy & [spec.balanced for spec in self.specs]):
            noise[k] = balanced_variance(self.family, equilibrium[k], int(self.samples[k])) @ self.importance
        noise += noisy * (rounding_variances(self.family, equilibrium, self.specs) @ self.importance)
        return replace(self.without_noise, noise=noise)


def game_errors(
    game: Game, objective: Objective, heterogeneity: float | None, row_variance: float | None, *, message_noise: bool
) -> GameErrors:
    """Builds the error model of a game from its players' mean statistics; see `optimise_graph` for the arguments."""
    closed_form, specs = ClosedForm.of(game), specs_of(game)
    family, anchors = closed_form.family, closed_form.anchors
    rows = np.array([spec.rows for spec in specs], np.float64)
    shares, means = rows / rows.sum(), np.stack([spec.mean_statistics() for spec in specs])
    typical = shares @ family.variance(anchors)
    importance = np.divide(typical.mean() / family.size, typical, out=np.zeros_like(typical), where=typical > 0)

    # One pseudo-row of the pooled data keeps the variance of a player with very few rows away from 0.
    variance = family.variance((rows[:, None] * means + shares @ anchors) / (rows[:, None] + 1)) @ importance
    released = np.array([0.0 if s.private is None else release_noise(family, s.rows, s.private) for s in specs])
    noise = (variance if row_variance is None else row_variance) / rows + released**2 * importance.sum()
    noise = np.maximum(noise, np.finfo(float).eps * typical.mean())

    centred = (means - family.reference) * np.sqrt(importance)
    goals = np.eye(len(specs)) if objective == "own" else np.tile(shares, (len(specs), 1))
    if heterogeneity is None:
        truth, covariance = estimate_true_means(centred * np.sqrt(family.size), noise)
        observed, truth = centred, truth / np.sqrt(family.size)
    else:
        observed, truth = _exchangeable(heterogeneity, noise, float(np.linalg.norm(shares @ centred)))
        covariance = np.zeros_like(goals)
    kept = rows / (rows + [spec.smoothing for spec in specs])
    sources, targets = _compressed(kept[:, None] * observed, goals @ truth)

    decreasing = all(spec.step.horizon is not None for spec in specs)  # such steps average the noise away
    samples = np.array([spec.samples if message_noise and not decreasing else np.inf for spec in specs], np.float64)
    model = ErrorModel(
        sources,
        targets,
        uncertainty=((goals @ covariance) * goals).sum(axis=1),
        noise=np.zeros(len(specs)),
        step=np.array([spec.step.size for spec in specs], np.float64),
        echo=np.array([spec.gossip.echo for spec in specs], np.float64),
        fresh=np.array([spec.gossip.fresh or not spec.gossip.pushes for spec in specs], np.float64),
    )
    return GameErrors(model, family, anchors, importance, samples, tuple(specs))


def _exchangeable(heterogeneity: float, noise: Array, level: float) -> tuple[Array, Array]:
    """Returns the sources and the targets of an `ErrorModel` for players whose true means have a known variance.

    The sources represent the observed means, and the targets represent the true means. Both have the shape
    `[N, 2N + 1]`. The inner products of their rows equal the expected inner products of these means.

    The columns stand for independent components of the means. The first column is the distance `level` of the common
    mean from the reference. The next N columns are the players' deviations from the common mean, and the last N columns
    are their sampling noise.
    """
    truth = np.hstack([np.full((len(noise), 1), level), np.sqrt(heterogeneity) * np.eye(len(noise))])
    return np.hstack([truth, np.diag(np.sqrt(noise))]), np.hstack([truth, np.zeros((len(noise), len(noise)))])


def _compressed(sources: Array, targets: Array) -> tuple[Array, Array]:
    """Returns the points `sources` and `targets` in a coordinate system with at most 2N dimensions.

    The points are only translated and rotated, so the predicted errors do not change.
    """
    points = np.vstack([sources, targets]) - sources.mean(axis=0)
    rotated = np.asarray(np.linalg.qr(points.T, mode="r")).T
    return rotated[: len(sources)], rotated[len(sources) :]
