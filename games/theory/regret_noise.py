"""What regret remains at equilibrium, because messages are random samples."""

import numpy as np

from ..families.base import Array
from ..game import Game
from ..player_spec import Memory
from .equilibrium import ClosedForm
from .noise_floor import stationary_covariance
from .schedule import Schedule

_MOST_SENDERS = 50
"""The covariance is solved for once for each sender."""

_MOST_STATISTICS = 100
"""Beyond, statistics count as independent of each other."""


def expected_regrets(game: Game, schedule: Schedule | None = None) -> Array | None:
    """½ tr(V_i⁻¹ Cov(μ_i − m_i)) at the equilibrium, to which the regret of player i expands: `[N]`, in nats.

    With S the stationary covariance over players of μ − μ*, that of μ − m is (I − W) S (I − W)ᵀ. It is a sum over
    senders j, whose messages bring noise of covariance V_j / n_j.

    Arguments:
        game: of one exponential family.
        schedule: rounds if left out.

    Returns:
        None of more than 50 players, of steps that decrease, messages that are late or remembered, weights that change,
        rows that are drawn anew, and verifiers.

    Raises:
        NoClosedFormError: the game has no closed form.
    """
    closed_form, schedule = ClosedForm.of(game), schedule or Schedule("rounds")
    specs = [game.specs[player] for player in game.players]
    plain = all(s.step.horizon is None and s.gossip.keeps == Memory.of("replace") and not s.commons for s in specs)
    steady = all(s.gossip.weights == "alpha" and s.stream is None and s.defence is None for s in specs)
    if len(specs) > _MOST_SENDERS or not (plain and steady) or not schedule.prompt or closed_form.verifiers:
        return None
    w = closed_form.listening if isinstance(closed_form.listening, np.ndarray) else closed_form.listening.toarray()
    eye, eta = np.eye(len(specs)), np.array([spec.step.size for spec in specs])
    shares = np.empty_like(w)
    for sender, noise in enumerate(eye):
        covariance = stationary_covariance(eta, noise, w, schedule)
        if covariance is None:
            return None
        shares[:, sender] = np.einsum("ik,kl,il->i", eye - w, covariance, eye - w)
    shares /= np.array([spec.samples for spec in specs])
    family, at = closed_form.family, closed_form.equilibrium
    if family.size > _MOST_STATISTICS:
        own = family.variance(at)
        ratios = np.divide(shares @ own, own, out=np.zeros_like(own), where=own > 0)
        return np.asarray(ratios.sum(axis=1) / 2)
    covariances = family.covariance(at)
    differences = np.einsum("ij,jab->iab", shares, covariances)
    return np.array([np.trace(np.linalg.pinv(v) @ c) / 2 for v, c in zip(covariances, differences, strict=True)])
