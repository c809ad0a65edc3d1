"""The variance of a message's mean statistics. Sampling and encoding enter all predictions through this variance.

For independent rows, this variance is V(μ)/n. For stratified binary and categorical variables, it depends on the
fractional part of nμ. It is therefore averaged over the fluctuations of μ around the equilibrium. These fluctuations
are in turn caused by the noise of the messages. A class-balanced message has exact class shares π_c, and its n_c rows
of class c give the statistics of that class the variance π_c² V_c/n_c.

The variances are exact at a given μ, except for Poisson means above 10,000. These approximations remain:
- The average over the fluctuations assumes a gamma distribution. It is skipped for counts, joint tables and games of
  more than 100,000 statistics. If nμ* is an integer for all players, the noise of that statistic dies out.
- Except for Gaussians of known variance, a replay treats a stratified message as an independent sample whose size gives
  the same variance at the equilibrium.
- The correlations between statistics, which the regret needs, and the variance of a custom family are estimated from
  simulated messages.
"""

from collections.abc import Sequence
from typing import Any, cast

import numpy as np
from numpy.typing import NDArray

from ...topology._support.values.arrays import Mask
from ..families.base import Array, ExponentialFamily, IndependentValues, stratified_means
from ..families.composite import ClassConditional, by_class
from ..game import Game, message_rows, specs_of
from ..messages.balanced import balanced_counts
from ..messages.rounding import rounding_variance
from ..player_spec import PlayerSpec
from .equilibrium import ClosedForm

SIMULATED, _MOST_SIMULATED = 400, 101
"""The number of messages that `simulated_errors` draws, and the maximum number of rows in each of these messages.

The maximum is a prime, because stratified sampling has no noise if the number of rows times a probability is an
integer, as could happen for a round probability such as 0.5.
"""

_MOST_AVERAGED = 100_000
"""The size limit up to which the variance of stratified messages is averaged over the fluctuations of μ.

The size is the number of statistics of all players together. In larger games, the effect of the fluctuations mostly
cancels between the statistics.
"""

_NEGLIGIBLE = 1e-9
"""The threshold below which the variance of a stratified message counts as floating-point error, in units of V/n²."""

_FEWEST_SIMULATED, _MOST_CORRELATED = 40, 2003
"""The minimum number of messages that `message_covariances` simulates, and the maximum number of rows in each."""

_PROBES, _MOST_ROUNDS, _LEFT = 64, 300, 1e-3
"""The number of random probe vectors, the maximum number of rounds, and the relative tolerance of `_amplification`."""

_MOST_STEPS, _TOLERANCE = 30, 0.01
"""The stopping rule of the iteration that computes the variance of stratified messages.

`_MOST_STEPS` is the maximum number of iterations, and `_TOLERANCE` is the relative change at which the iteration stops.
"""


def effective_rows(game: Game, closed_form: ClosedForm) -> Array:
    """Returns the effective sample size of each player's message, `[N]`.

    This is the number of independent, unrounded rows whose mean would be as accurate as the mean of the message. The
    accuracy is evaluated at the equilibrium and averaged over the statistics. The size is infinite for a message
    without noise.
    """
    rows = message_rows(game)
    if has_plain_noise(game):
        return rows
    variance = row_variances(closed_form)
    with np.errstate(divide="ignore"):
        np.divide(variance, message_variances(game, closed_form).mean(axis=-1), out=rows, where=variance > 0)
    return rows


def row_variances(closed_form: ClosedForm) -> Array:
    """Returns the variance of one row at each player's equilibrium, averaged over the statistics, `[N]`."""
    return np.asarray(closed_form.family.variance(closed_form.equilibrium).mean(axis=-1))


def has_plain_noise(game: Game) -> bool:
    """Returns whether every message has the variance V(μ)/n of n independent, unrounded rows."""
    return not any(spec.stratified or spec.rounded or spec.balanced for spec in game.specs.values())


def message_variances(game: Game, closed_form: ClosedForm) -> Array:
    """Returns the variance of each player's message, with one value per mean statistic, `[N, d]`.

    The variance includes sampling and rounding. It assumes that the players' models are near the equilibrium.
    """
    specs = specs_of(game)
    family, at = closed_form.family, closed_form.equilibrium
    settings = tuple((s.samples, s.stratified, s.step.size, s.gossip.encoding, s.balanced) for s in specs)
    if settings not in closed_form.known_variances:
        rows, stratified, steps, _, balanced = map(np.array, zip(*settings, strict=True))
        variances = sampling_variances(family, at, rows, stratified, closed_form.listening, steps)
        for k in np.flatnonzero(balanced):
            variances[k] = balanced_variance(family, at[k], int(rows[k]))
        closed_form.known_variances.clear()  # a search over message sizes must not fill the memory
        closed_form.known_variances[settings] = variances + rounding_variances(family, at, specs)
    return closed_form.known_variances[settings].copy()


def balanced_variance(family: ExponentialFamily, mu: Array, rows: int) -> Array:
    """Returns the variance of each weighted mean statistic of a class-balanced message, `[size]`.

    Arguments:
        family: a class-conditional family.
        mu: the sender's mean parameters, `[size]`.
        rows: the number of rows of the message.

    >>> from nashgossip.games import Gaussian
    >>> balanced_variance(ClassConditional(2, Gaussian()), np.array([0.9, 0.1, 0.0, 0.0]), 20)
    array([0.   , 0.   , 0.081, 0.001])
    """
    assert isinstance(family, ClassConditional)
    shares, means = family.members(mu)
    factors = shares**2 / np.maximum(balanced_counts(shares, rows), 1)
    return by_class(np.zeros(len(shares)), factors[:, None] * family.family.variance(means))


def rounding_variances(family: ExponentialFamily, at: Array, specs: Sequence[PlayerSpec]) -> Array:
    """Returns the variance that rounding adds to each mean statistic of each player's message, `[N, d]`."""
    variances, rows = np.zeros(at.shape), np.array([spec.samples for spec in specs])
    for encoding in {spec.gossip.encoding for spec in specs if spec.rounded}:
        senders = np.array([spec.gossip.encoding == encoding for spec in specs])
        variances[senders] = rounding_variance(family, at[senders], encoding) / rows[senders, None]
    for k, spec in enumerate(specs):
        if spec.rounded and spec.balanced:  # the weights multiply the noise of class c by π_c n / n_c
            shares = cast("ClassConditional", family).class_shares(at[k])
            factors = shares * spec.samples / np.maximum(balanced_counts(shares, spec.samples), 1)
            variances[k, len(shares) :] *= factors.repeat(family.size // len(shares) - 1)
    return variances


def message_covariances(game: Game, closed_form: ClosedForm) -> Array:
    """Returns the covariance matrix of each player's message, with one row per mean statistic, `[N, d, d]`.

    The players' models are assumed to be near the equilibrium. The variances come from `message_variances`. For
    independent rows, the correlations equal the correlations of a single row's statistics. For stratified rows, the
    correlations are estimated from simulated messages. The classes of a class-balanced message are independent.
    """
    family, at = closed_form.family, closed_form.equilibrium
    covariances = np.array(family.covariance(at))
    for k, spec in enumerate(specs_of(game)):
        if spec.stratified and not isinstance(family, IndependentValues):
            rows = min(spec.samples, _MOST_CORRELATED)  # the correlations of moments depend on it
            count = min(max(SIMULATED * _MOST_SIMULATED // rows, _FEWEST_SIMULATED), SIMULATED)
            copies = np.broadcast_to(at[k], (count, family.size))
            errors = stratified_means(family, copies, rows, np.random.default_rng(0)) - at[k]
            covariances[k] = errors.T @ errors
        elif spec.balanced and isinstance(family, ClassConditional):
            from scipy.linalg import block_diag

            within = family.family.covariance(family.members(at[k])[1])
            covariances[k] = block_diag(np.zeros((family.classes, family.classes)), *within)
    before, after = np.linalg.diagonal(covariances), message_variances(game, closed_form)
    scale = np.sqrt(np.divide(after, before, out=np.zeros_like(after), where=before > 0))
    return np.asarray(covariances * scale[:, :, None] * scale[:, None, :], np.float64)


def simulated_errors(family: ExponentialFamily, mu: Array, rows: int | None = None, *, balanced: bool = False) -> Array:
    """Simulates 400 messages from the distribution p_μ, and returns the errors of their mean statistics, `[400, size]`.

    These sampling errors show how the noise of different statistics is correlated. Each message has `rows` stratified
    rows, or a single row if `rows` is None. Messages of more than 101 rows are approximated by messages of 101 rows.
    With `balanced`, a message has one row of each class. The errors are centred, and the seed is fixed.
    """
    rng = np.random.default_rng(0)
    if balanced and isinstance(family, ClassConditional):
        shares, means = family.members(mu)
        within = family.family.sample_mean(np.broadcast_to(means, (SIMULATED, *means.shape)), 1, rng)
        drawn = by_class(np.tile(shares, (SIMULATED, 1)), shares[:, None] * within)
    elif rows is None:
        drawn = family.statistics(family.sample(mu, SIMULATED, rng))
    else:
        drawn = stratified_means(family, np.broadcast_to(mu, (SIMULATED, family.size)), min(rows, _MOST_SIMULATED), rng)
    return np.asarray(drawn - drawn.mean(axis=0), np.float64)


def sampling_variances(
    family: ExponentialFamily,
    at: Array,
    rows: NDArray[Any],
    stratified: Mask,
    listening: Any,
    steps: Array,
) -> Array:
    """Returns the variance that sampling causes in each mean statistic of each player's message, `[N, d]`.

    Arguments:
        family: the family of all players.
        at: the equilibrium μ*, `[N, d]`.
        rows: the number of rows in each player's messages, `[N]`.
        stratified: whether each player's messages are stratified, `[N]`.
        listening: the matrix W of message weights, `[N, N]`, dense or sparse.
        steps: the step sizes η, `[N]`.
    """
    from scipy.sparse import csr_array

    independent: Array = family.variance(at) / rows[:, None]
    if not stratified.any():
        return independent

    def given(spread: Array | float) -> Array:
        return np.where(stratified[:, None], family.stratified_variance(at, rows, spread) * noisy, independent)

    # If nμ* is an integer for all players, an error of 1/n causes fewer than one such error in the next messages on
    # average. The noise of this statistic then dies out.
    fixed = np.where(stratified[:, None], family.stratified_variance(at, rows), independent)
    noisy = (fixed * rows[:, None] > _NEGLIGIBLE * independent).any(axis=0)
    fixed *= noisy
    if at.size > _MOST_AVERAGED:
        return fixed
    # The start is a spread above 0, because a message of bits has no noise if nμ is exactly an integer.
    variances = given(typical_spread(independent, rows))
    if np.array_equal(variances, fixed):
        return fixed
    w = csr_array(listening, dtype=np.float64)
    amplification = _amplification(w, steps)
    direct = w.multiply(w)
    weights = np.maximum(direct.sum(axis=1), np.finfo(float).tiny)
    damping = 1 / (1 + amplification.max())  # more spread can mean less noise, so that full steps may oscillate
    for _ in range(_MOST_STEPS):
        change = given((amplification / weights)[:, None] * (direct @ variances)) - variances
        variances = variances + damping * change
        if np.abs(change).sum() <= _TOLERANCE * variances.sum():
            break
    return variances


def typical_spread(independent: Array, rows: NDArray[Any]) -> Array:
    """Returns a typical variance of the fluctuations of μ, `[N, d]`, for predicting the noise of stratified messages.

    The noise of these messages depends on the fractional part of nμ. The returned variance is large enough to average
    out this dependence. `independent` is the variance V/n of a message of independent rows, and `rows` is n.
    """
    return np.asarray(np.minimum(independent / 2, (0.3 / rows[:, None]) ** 2), np.float64)


def _amplification(w: Any, steps: Array) -> Array:
    """Estimates the stationary variance of each player's mean parameters per unit of message variance, `[N]`.

    Play is in synchronous rounds, and the messages of all players have the same variance.
    """
    eta = steps[:, None]
    noise = eta * (w @ np.random.default_rng(0).choice([-1.0, 1.0], (w.shape[0], _PROBES)))
    total = np.zeros(w.shape[0])
    for _ in range(_MOST_ROUNDS):
        total += (added := (noise**2).mean(axis=1))
        if added.sum() <= _LEFT * total.sum():
            break
        noise = (1 - eta) * noise + eta * (w @ noise)
    return total
