"""Differential privacy: the privacy budget, and the release of mean statistics by the Gaussian mechanism."""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, fields, is_dataclass
from functools import lru_cache
from hashlib import blake2b
from numbers import Real

import numpy as np

from ..topology._support.extras import missing_extra
from ..topology._support.values.counts import require_number
from .families.base import Array, ExponentialFamily
from .releases.queries import Queries, clipped, gaussian_mechanism
from .releases.secret_noise import SecretGenerator
from .space import Batch


class PrivacyError(ValueError):
    """A privacy setting is invalid, or a player cannot guarantee it.

    It differs from `GameError`, which concerns parts that do not fit together. A budget is validated before a game
    exists.
    """

    @staticmethod
    def without_extra(what: str, error: ModuleNotFoundError) -> PrivacyError:
        """Returns the error to raise when a package of the optional extra `privacy` is not installed.

        `what` names the feature that needs the package, and `error` is the exception from the failed import.
        """
        return PrivacyError(missing_extra(what, "privacy", error.name))


class PrivacyWarning(UserWarning):
    """A warning that a release says little about the private rows, because there are too few or they are clipped.

    Unlike with `PrivacyError`, the guarantee holds.
    """


@dataclass(frozen=True)
class Privacy:
    """A privacy budget: all messages of a player together are (ε, δ)-differentially private for each private row.

    Two data sets are adjacent if one row is replaced by a null row, which contributes nothing to training. The row
    count is public.

    Arguments:
        epsilon: ε for the whole run, above 0. Infinity means no privacy.
        delta: δ, in (0, 1). It should be well below 1/n for n private rows.
        clip: the clipping bound C in the Euclidean norm. For an exponential family, C bounds the distance ‖φ(x) −
            reference‖ of each row's statistics, and None uses the family's own bound if there is one. For a neural
            network, C bounds the gradient of each row, and None means 1. Trees refuse a bound, and a mixture with
            declared bounds ignores it. Real columns with declared bounds are first scaled to [−1, 1].
        noise: the noise multiplier σ of a neural network, so that the noise of a step has standard deviation σC. None
            uses the smallest σ with which the planned moves stay within the budget. An exponential family always uses
            the smallest σ.
        seed: None for secret noise from the operating system. It cannot be drawn again, so a `PlayerSpec` keeps its one
            release, and every game that is played with it uses that release. DP-SGD has no release, and spends ε again
            in every game. A number makes the noise repeatable, for simulations, and **no guarantee holds**. It must
            differ between players.
        exclusions: sentences that state what ε does not cover, such as a person with several rows.
        secret: whether there is no `seed`. It is set automatically.
        adaptive: whether the default generators estimate centres and scales within the budget, and fit the
            capacity of their release to the noisy counts. The guarantee is the same.
        whole: the player's whole budget, if this is what the choice of categories has left of it. An experiment sets
            it, and results report it.

    Source: Dwork & Roth, *The Algorithmic Foundations of Differential Privacy*, 2014.
    """

    epsilon: float
    delta: float = 1e-5
    clip: float | None = None
    noise: float | None = None
    seed: int | None = None
    exclusions: tuple[str, ...] = field(default=(), repr=False, compare=False)
    secret: bool | None = field(default=None, kw_only=True)
    adaptive: bool = field(default=False, repr=False, kw_only=True, metadata={"seeds_noise": False})
    whole: Privacy | None = field(default=None, repr=False, kw_only=True, metadata={"seeds_noise": False})

    def __post_init__(self) -> None:
        if self.secret not in (None, self.seed is None):
            raise PrivacyError(
                f"secret is {self.secret} and seed is {self.seed}, but exactly the noise without a seed is secret; "
                "give secret=None, or leave it out"
            )
        object.__setattr__(self, "secret", self.seed is None)
        if self.seed is not None and self.seed < 0:
            raise PrivacyError(f"seed of the noise is {self.seed}, expected at least 0")
        if not self.epsilon > 0:
            raise PrivacyError(f"epsilon is {self.epsilon}, expected above 0; .inf is no privacy")
        require_number("delta is", self.delta, above=0, below=1, error=PrivacyError)
        for name, value in {"clip": self.clip, "noise": self.noise}.items():
            if value is not None:
                require_number(f"{name} is", value, above=0, error=PrivacyError)

    @property
    def finite(self) -> bool:
        """Whether ε is finite. An infinite ε means no privacy."""
        return self.epsilon < math.inf


@dataclass(frozen=True, slots=True)
class PrivacySpent:
    """The privacy budget that a player has spent. Its messages so far are (ε, δ)-differentially private.

    Arguments:
        epsilon: the ε spent, which is 0 until the player has trained on private rows.
        delta: the δ of the guarantee.
        exhausted: whether the budget allows no further access to the private rows. An exponential family accesses them
            only once.
    """

    epsilon: float
    delta: float
    exhausted: bool = False


def noise_generator(privacy: Privacy, words: Sequence[int], query: object) -> np.random.Generator:
    """Returns the random generator for the noise of one query. Every mechanism draws its noise from such a generator.

    Without `privacy.seed` the result is a `SecretGenerator`, and each call gives new noise. A mechanism must then keep
    its answer, and must draw its noise with `standard_normal`, `normal` or `random`.

    If two different queries had the same noise, the difference of their answers would be exact. Repeatable noise is
    therefore seeded from everything that determines the query, as well as from `privacy.seed`.

    Arguments:
        words: non-negative integers that identify the budget and the private rows.
        query: everything else that determines the answer without noise, such as the declared bounds or the weights of a
            network. It consists of numbers, strings, arrays, dataclasses, mappings and sequences, and must be equal in
            every process. Other objects are identified only by the name of their class.

    >>> first, other = (noise_generator(Privacy(1.0, seed=0), [], {"low": low}).random() for low in (20, 19))
    >>> first == other
    False
    """
    if privacy.seed is None:
        return SecretGenerator()
    digest = blake2b(digest_size=32)
    for part in _serialised(query):
        digest.update(len(part).to_bytes(8, "little") + part)
    entropy = [privacy.seed, *words, *np.frombuffer(digest.digest(), "<u8").tolist()]
    return np.random.default_rng(np.random.SeedSequence(entropy))


def queries_of(privacy: Privacy, words: Sequence[int], query: object) -> tuple[Queries, np.random.Generator]:
    """Returns the queries of one release, and the random generator of their noise; see `noise_generator`.

    The generator may also serve for post-processing, such as drawing rows from the noisy answers.
    """
    rng = noise_generator(privacy, words, query)
    return Queries(noise_multiplier(privacy.epsilon, privacy.delta), gaussian_mechanism(rng)), rng


def _serialised(value: object) -> Iterator[bytes]:
    """Yields byte strings that identify a query."""
    if isinstance(value, np.generic):
        value = value.item()
    if is_dataclass(value):
        value = {one.name: getattr(value, one.name) for one in fields(value) if one.metadata.get("seeds_noise", True)}
    if isinstance(value, Mapping):
        value = sorted(value.items(), key=lambda item: str(item[0]))
    if isinstance(value, np.ndarray):
        yield repr((value.dtype.str, value.shape)).encode()
        yield value.tobytes()
    elif isinstance(value, list | tuple):
        yield b"%d items" % len(value)
        for inner in value:
            yield from _serialised(inner)
    else:
        yield (repr(value) if isinstance(value, str | int | float | None) else type(value).__name__).encode()


_BLOCK = 1024


def released_mean(family: ExponentialFamily, batch: Batch, privacy: Privacy) -> Array:
    """Returns the differentially private mean statistics of the private rows, `[size]`.

    The result is project(r + mean_k clip_C(φ(x_k) − r) + N(0, (σC/n)² I)), where r is the family's reference mean, C =
    `row_bound` and σ = `noise_multiplier`. Replacing a row by a null row (φ = r) moves the mean by at most C/n. The
    result, and anything computed from it, is therefore (ε, δ)-differentially private. Each call is a new release, and
    spends the budget. With `privacy.seed`, the same arguments give the same result in every process.

    Arguments:
        batch: the private rows, at least 1.
        privacy: the budget.

    Raises:
        PrivacyError: see `row_bound` and `noise_multiplier`.

    >>> from nashgossip.games import Bernoulli
    >>> family = Bernoulli((2,))
    >>> rows = family.space.batch({"x": np.ones((10_000, 2), np.uint8)})
    >>> released_mean(family, rows, Privacy(epsilon=1.0, seed=0)).round(2).tolist()
    [1.0, 1.0]
    """
    clip = row_bound(family, privacy)
    scale = release_noise(family, len(batch), privacy)
    words = np.array([privacy.epsilon, privacy.delta, clip], np.float64).view(np.uint64).tolist()
    rows = np.frombuffer(batch.digest(), "<u8").tolist()
    exact = clipped_mean(family, batch, clip)
    # The exact answer covers options of a family that its name and space do not show. It is rounded, far below the
    # noise, because its last bits differ between processors.
    answer = np.round((exact - family.reference) / scale * 1e3) + 0.0
    query = family.name, family.space, answer
    queries, _ = queries_of(privacy, [*words, len(batch), *rows], query)
    return family.project(queries.noisy(exact, clip / len(batch), scale))


def row_bound(family: ExponentialFamily, privacy: Privacy) -> float:
    """Returns the sensitivity C: the largest distance by which one row can change the sum of the rows' statistics.

    C is the smaller of `privacy.clip` and the family's own bound on the statistics of a row.

    Raises:
        PrivacyError: the statistics of the family have no bound, and there is no `clip`.
    """
    own = family.bound(family.reference)
    clip = own if privacy.clip is None else min(own, privacy.clip)
    if not np.isfinite(clip):
        raise PrivacyError(
            f"the statistics of the {family.name} family have no bound, but privacy needs one; set privacy.clip to a "
            "norm that most rows stay below, or give real variables low and high"
        )
    return clip


def release_noise(family: ExponentialFamily, rows: int, privacy: Privacy) -> float:
    """Returns the standard deviation of the privacy noise that is added to each mean statistic of n private rows.

    It is σC/n, where σ is the `noise_multiplier` and C is the `row_bound`.

    Raises:
        PrivacyError: see `row_bound` and `noise_multiplier`.
    """
    return noise_multiplier(privacy.epsilon, privacy.delta) * row_bound(family, privacy) / rows


def rows_needed(privacy: Privacy, size: int) -> int:
    """Returns the number of rows below which the noise of a released mean of `size` statistics exceeds any signal.

    The mean of n rows is at most C from the reference, and its noise has the RMS norm σC √size / n. The two are equal
    at n = σ √size. A run warns once of all players with fewer rows. To be included in that warning, a black-box model
    has the attribute `rows_needed`, which must not depend on the private rows.

    >>> rows_needed(Privacy(epsilon=1.0), 16)
    15
    """
    return math.ceil(noise_multiplier(privacy.epsilon, privacy.delta) * math.sqrt(size))


@lru_cache(maxsize=1024)
def noise_multiplier(epsilon: float, delta: float) -> float:
    """Returns the smallest noise level σ for which the Gaussian mechanism with sensitivity 1 is (ε, δ)-private.

    σ is the standard deviation of the noise, and solves Φ(1/2σ − εσ) − e^ε Φ(−1/2σ − εσ) = δ.

    Raises:
        PrivacyError: ε is negative, or δ is outside [0, 1].

    Source: Balle & Wang, *Improving the Gaussian mechanism for differential privacy*, 2018, theorem 8.

    >>> round(noise_multiplier(1.0, 1e-5), 3)
    3.731
    """
    from scipy.optimize import brentq  # slow to import, and only needed for privacy
    from scipy.special import log_ndtr

    if not (epsilon >= 0 and 0 <= delta <= 1):
        raise PrivacyError(f"epsilon is {epsilon} and delta is {delta}, expected epsilon ≥ 0 and delta from 0 to 1")
    if epsilon == math.inf or delta == 1:
        return 0.0
    if delta == 0:
        return math.inf

    # Stored runs need the same σ to the last bit. The order of the operations, the bracket and the tolerance therefore
    # must not change; a test compares the result with that of dp-accounting.
    def excess(sigma: float) -> float:
        """Returns log(δ(σ) / δ), which decreases with σ. Logarithms keep e^ε from overflowing."""
        threshold = epsilon * sigma + 1 / (2 * sigma)
        first = log_ndtr(1 / sigma - threshold)
        second = epsilon + log_ndtr(-threshold)
        if not second < first:
            return -math.inf
        with np.errstate(divide="ignore"):  # the two terms can be equal after rounding
            return float(first + np.log1p(-np.exp(second - first)) - np.log(delta))

    low, high = 0.1, 1.0
    while excess(low) < 0:
        low, high = low / 10, low
    while excess(high) > 0:
        low, high = high, high * 10
    return float(brentq(excess, low, high, xtol=1e-12))


def clipped_mean(family: ExponentialFamily, batch: Batch, clip: float) -> Array:
    """Returns the mean statistics of a batch after clipping the statistics of each row.

    Each row's statistics are clipped to the distance C = `clip` from the family's reference r, so the result is r +
    mean_k clip_C(φ(x_k) − r).

    If a row's statistics are not finite, such as x² for x = 1e200, the row counts as a null row (φ = r).
    """
    if clip >= family.bound(family.reference):
        return family.mean_statistics(batch)
    with np.errstate(over="ignore", invalid="ignore"):  # x² of a large x is infinite, and ∞ · 0 is NaN
        total = sum(clipped(away, clip).sum(axis=0) for away in _deviations(family, batch))
    return np.asarray(family.reference + total / len(batch))


def clipped_rows(family: ExponentialFamily, batch: Batch, clip: float) -> int:
    """Returns the number of rows whose statistics `clipped_mean` changes. The number is not private."""
    if clip >= family.bound(family.reference):
        return 0
    with np.errstate(over="ignore", invalid="ignore"):
        return len(batch) - sum(
            int((np.linalg.norm(away, axis=1) <= clip).sum()) for away in _deviations(family, batch)
        )


def _deviations(family: ExponentialFamily, batch: Batch) -> Iterator[Array]:
    return (family.statistics(rows) - family.reference for rows in batch._blocks(_BLOCK))


def is_interval(bounds: object) -> bool:
    """Returns whether a value is a pair of finite, increasing numbers."""
    if not isinstance(bounds, list | tuple) or len(bounds) != 2 or not all(isinstance(end, Real) for end in bounds):
        return False
    return bool(0 < bounds[1] - bounds[0] < np.inf)
