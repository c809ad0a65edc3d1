"""The linear process that the players' errors follow, with the results that need only sparse products."""

from dataclasses import dataclass
from functools import cached_property
from typing import Any, final

import numpy as np

from ..families.base import Array
from .sampled_floor import Floor, probed_floor, sign_probes
from .schedule import Schedule, prompt_slopes

_LEFT = 1e-10
"""`ErrorProcess.variances` truncates its series when the remainder is below this fraction of the sum."""

_COLUMNS = 64
"""The number of noise sources that `ErrorProcess.variances` follows at a time, so that they stay in the CPU cache."""

_DEGREE, _SKETCH = 64, 16
"""The steps of `ErrorProcess.largest_amplitude`, and the number of statistics onto which it projects any more."""


@final
@dataclass(frozen=True, eq=False)
class ErrorProcess:
    """The update e ← A e + L ε of the errors e = μ − μ* in one statistic, if no message is delayed or lost.

    Arguments:
        eta: the step sizes η, `[N]`.
        noise: the variance v_j of each player's message mean, `[N]`.
        w: the sparse matrix W of message weights, `[N, N]`.
        schedule: the schedule. Only its clock, its reading and its `fresh` flag are used.
        radius: the spectral radius of A.
    """

    eta: Array
    noise: Array
    w: Any
    schedule: Schedule
    radius: float

    @cached_property
    def update(self) -> Any:
        """The sparse update matrix A, `[N, N]`."""
        return update_matrix(self.eta, self.w)

    @cached_property
    def loadings(self) -> Any:
        """The sparse matrix L, `[N, N]`, for which L Lᵀ is the covariance of the noise that one round adds."""
        from scipy.sparse import diags_array

        if self.schedule.fresh:
            return diags_array(self.eta * np.sqrt(self.w**2 @ self.noise)).tocsr()
        return (diags_array(self.eta) @ self.w @ diags_array(np.sqrt(self.noise))).tocsr()

    @property
    def memory(self) -> float:
        """The number of rounds, 1 / (1 − ρ(A)²), over which noise accumulates."""
        return 1 / max(1 - self.radius**2, _LEFT)

    def slopes(self, values: Any) -> Any:
        """Returns the slopes of the log-error along the modes with these eigenvalues of A.

        For overlapping moves with unequal steps, the modes do not separate, and the slopes are those of the mean step.
        """
        return prompt_slopes(values, 1 - float(self.update.diagonal().mean()), self.schedule)

    def variances(self) -> Array:
        """Returns each player's stationary variance in rounds, the diagonal of Σ_t A^t L Lᵀ A^tᵀ, `[N]`."""
        variances = np.zeros(len(self.eta))
        for first in range(0, len(variances), _COLUMNS):
            x = self.loadings[:, first : first + _COLUMNS].toarray()
            total = term = np.einsum("ij,ij->i", x, x)
            while term.sum() * self.memory > _LEFT * total.sum():
                x = self.update @ x
                total = total + (term := np.einsum("ij,ij->i", x, x))
            variances += total
        return variances

    def probed(self, rng: np.random.Generator) -> tuple[Array, Floor]:
        """Estimates `variances` from random probes, and returns them with the noise floor of all players."""
        first = self.loadings @ sign_probes(len(self.eta), rng)
        squares = np.einsum("ij,ij->i", first, first)

        def step(x: Array) -> Array:
            moved: Array = self.update @ x
            squares[:] += np.einsum("ij,ij->i", moved, moved)
            return moved

        floor = probed_floor(first, step)
        return squares * (floor.rms**2 / (squares.mean() or 1.0)), floor

    def mode_variance(self, vector: Any, value: complex) -> float:
        """Returns the stationary variance of vᴴe for a left eigenvector v of A with the eigenvalue `value`.

        It is exact in rounds. On Poisson clocks it is an upper estimate, which is the variance of the messages.
        """
        if self.schedule.clock == "rounds":
            return float(np.linalg.norm(vector @ self.loadings) ** 2 / (1 - abs(value) ** 2))
        return float(np.abs(vector) ** 2 @ (self.eta * self.noise) / (1 - value.real))

    def largest_amplitude(self, error: Array, time: float) -> float:
        """Estimates from above the largest amplitude that any mode of the initial `error`, `[N, d]`, has at `time`.

        For every polynomial p, a mode with the eigenvalue λ has an amplitude of at most ‖p(A) e‖ / |p(λ)|. Arnoldi's
        iteration from e gives the least of these bounds at its Ritz values, which a dominant mode attracts.
        """
        if error.shape[1] > _SKETCH:
            error = error @ np.random.default_rng(0).normal(0, _SKETCH**-0.5, (error.shape[1], _SKETCH))
        basis, h = np.zeros((_DEGREE + 1, error.size)), np.zeros((_DEGREE + 1, _DEGREE))
        basis[0] = error.ravel() / (norm := np.linalg.norm(error))
        for k in range(1, _DEGREE + 1):
            x = (self.update @ basis[k - 1].reshape(error.shape)).ravel()
            for _ in range(2):  # The second pass removes the rounding errors of the first.
                h[:k, k - 1] += (along := basis[:k] @ x)
                x -= along @ basis[:k]
            h[k, k - 1] = length = np.linalg.norm(x)
            if length < _LEFT:
                break
            basis[k] = x / length
        values, vectors = np.linalg.eig(h[:k, :k].T)
        kept = np.exp(self.slopes(values))
        return float(norm * (np.abs(vectors[0]) * kept**time).max())


def update_matrix(eta: Array, w: Any) -> Any:
    """Returns the sparse matrix A = I − diag(η) + diag(η) W, for the step sizes η and the message weights W."""
    from scipy.sparse import csr_array, diags_array

    return csr_array(diags_array(1 - eta) + diags_array(eta) @ csr_array(w))


def overlapping_update(own: Any, received: Any) -> Any:
    """Returns the sparse update matrix, `[2D, 2D]`, of moves that read their messages at their start.

    The update matrix, `[D, D]`, is the sum of `own`, which acts on a player's own error, and `received`. The state
    consists of the errors e and of the parts r that the moves in progress have read. When a player's clock ticks, e ←
    `own` e + r and r ← `received` e. The slopes on Poisson clocks are therefore the eigenvalues minus 1.
    """
    from scipy.sparse import block_array, csr_array, eye_array

    return block_array([[csr_array(own), eye_array(own.shape[0])], [csr_array(received), None]], format="csr")


def dense_update(eta: Array, w: Array) -> Array:
    """Returns the `update_matrix` for a dense W, as a dense array."""
    return np.asarray(np.diag(1 - eta) + eta[:, None] * w, np.float64)
