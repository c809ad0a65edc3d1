"""Differential privacy of private rows: a budget, and the release of statistics that keeps it."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import lru_cache

import numpy as np

from .data.columns import Column
from .data.errors import abridged
from .families.base import Array, ExponentialFamily
from .space import Batch


class PrivacyError(ValueError):
    """A setting of privacy that is invalid, or that a player cannot keep.

    Not `GameError`, which is about parts that do not fit together: a budget is checked before there is a game.
    """

    @staticmethod
    def without_extra(what: str, error: ModuleNotFoundError) -> "PrivacyError":
        """The error that `what` needs a package of the extra `privacy`, whose import raised `error`."""
        return PrivacyError(
            f"{what} needs the extra 'privacy', and {error.name} is not installed: pip install '.[privacy]', "
            "or make install-dev in a checkout"
        )


@dataclass(frozen=True)
class Privacy:
    """What a player lets others learn of each of its private rows: (ε, δ)-differential privacy of all it ever sends.

    Two data sets are neighbours if one row of the one is missing in the other, that is, counts as a row that teaches
    nothing; the number of rows is public.

    Arguments:
        epsilon: ε of the whole run, above 0; infinite for no privacy.
        delta: δ, in (0, 1); should be well below 1 over the number of rows.
        clip: bound C in the Euclidean norm. Of an exponential family, on ‖φ(x) − reference‖ of a row, rows beyond are
            drawn towards the reference; None for the family's own bound where it has one. Of a network, on the gradient
            of a row; None for 1.
        noise: of a network, the noise multiplier σ, noise of a step having standard deviation σC; None for the least
            that the planned moves can be paid with. An exponential family always takes the least.
        seed: of the noise that a family releases its statistics with; of its own for each player.
        exclusions: sentences on what ε does not cover, such as categories that were taken from the private rows.

    Source: Dwork & Roth, *The Algorithmic Foundations of Differential Privacy*, 2014.
    """

    epsilon: float
    delta: float = 1e-5
    clip: float | None = None
    noise: float | None = None
    seed: int = 0
    exclusions: tuple[str, ...] = field(default=(), repr=False, compare=False)

    def __post_init__(self) -> None:
        if self.seed < 0:
            raise PrivacyError(f"seed of the noise is {self.seed}, expected at least 0")
        if not self.epsilon > 0:
            raise PrivacyError(f"epsilon is {self.epsilon}, expected above 0; .inf is no privacy")
        if not 0 < self.delta < 1:
            raise PrivacyError(f"delta is {self.delta}, expected above 0 and below 1")
        for name, value in {"clip": self.clip, "noise": self.noise}.items():
            if value is not None and not 0 < value < float("inf"):
                raise PrivacyError(f"{name} is {value}, expected above 0 and finite")

    @property
    def finite(self) -> bool:
        """Whether ε is finite: an infinite one is no privacy."""
        return self.epsilon < float("inf")


@dataclass(frozen=True, slots=True)
class PrivacySpent:
    """What a player has spent of its budget so far: all that it ever sent is (ε, δ)-differentially private.

    Arguments:
        epsilon: ε; 0 before anything was learned from private rows.
        delta: δ.
        exhausted: whether the budget pays for no further look at the private rows; a family looks once.
    """

    epsilon: float
    delta: float
    exhausted: bool = False


def inferred_columns(columns: Iterable[Column]) -> tuple[str, ...]:
    """A sentence on the columns of a table that no reviewed schema declares; none if there are no such columns."""
    names = [column.name for column in columns if not column.public and column.kind not in ("player", "dropped")]
    if not names:
        return ()
    return (
        f"ε does not cover the kinds, categories, scales and decimals of the column{'s' * (len(names) > 1)} "
        f"{abridged(names, 8)}, which were taken from the private rows; declare them in data.schema (`nashgossip data "
        "TABLE --draft-schema` prints a draft, which counts once you have reviewed it and deleted `draft: true`).",
    )


_BLOCK = 1024


def released_mean(family: ExponentialFamily, batch: Batch, privacy: Privacy) -> Array:
    """The released mean of private rows: project(r + mean_k clip_C(φ(x_k) − r) + N(0, (σC/n)² I)): `[size]`.

    r is the reference of the family, C = `row_bound` and σ = `noise_multiplier`. Where a row counts as one that teaches
    nothing, φ = r, in its place, the mean moves by at most C/n, so that the release, and whatever is computed of it, is
    (ε, δ)-differentially private. The same arguments give the same release wherever it is computed.

    Arguments:
        batch: the private rows, at least 1.
        privacy: the budget. Other budgets, and other rows, with the same seed have other noise: two releases with
            multiples of the same noise would together give the mean, or the row that they differ by, away. The seed
            must be secret, since with it a guess of the rows can be checked.

    Raises:
        PrivacyError: see `row_bound` and `noise_multiplier`.

    >>> from nashgossip.games import Bernoulli
    >>> family = Bernoulli((2,))
    >>> rows = family.space.batch({"x": np.ones((10_000, 2), np.uint8)})
    >>> released_mean(family, rows, Privacy(epsilon=1.0)).round(2).tolist()
    [1.0, 1.0]
    """
    clip = row_bound(family, privacy)
    scale = release_noise(family, len(batch), privacy)
    words = np.array([privacy.epsilon, privacy.delta, clip], np.float64).view(np.uint64).tolist()
    rows = np.frombuffer(batch.digest(), "<u8").tolist()  # other rows must get other noise
    rng = np.random.default_rng(np.random.SeedSequence([privacy.seed, *words, len(batch), *rows]))
    noisy = clipped_mean(family, batch, clip) + scale * rng.standard_normal(family.size)
    return family.project(noisy)


def row_bound(family: ExponentialFamily, privacy: Privacy) -> float:
    """C, what one row can do to n times the mean: `privacy.clip`, or the family's own bound where that is less.

    Raises:
        PrivacyError: the statistics of the family have no bound, and there is no `clip`.
    """
    own = family.bound(family.reference)
    clip = own if privacy.clip is None else min(own, privacy.clip)
    if not np.isfinite(clip):
        raise PrivacyError(
            f"the statistics of the {family.name} family have no bound, so that one row could do anything, expected a "
            "bound; set privacy.clip to a norm that most rows keep, or give real variables low and high"
        )
    return clip


def release_noise(family: ExponentialFamily, rows: int, privacy: Privacy) -> float:
    """σC/n, the standard deviation of the noise of each statistic.

    Raises:
        PrivacyError: see `row_bound` and `noise_multiplier`.
    """
    return noise_multiplier(privacy.epsilon, privacy.delta) * row_bound(family, privacy) / rows


@lru_cache(maxsize=1024)
def noise_multiplier(epsilon: float, delta: float) -> float:
    """σ, the least standard deviation of Gaussian noise that makes a sum of sensitivity 1 (ε, δ)-private.

    It solves Φ(1/2σ − εσ) − e^ε Φ(−1/2σ − εσ) = δ.

    Raises:
        PrivacyError: `dp-accounting` is not installed.

    Source: Balle & Wang, *Improving the Gaussian mechanism for differential privacy*, 2018, theorem 8.
    """
    try:
        from dp_accounting import get_sigma_gaussian  # a second of imports, for private players alone
    except ModuleNotFoundError as error:
        raise PrivacyError.without_extra("privacy", error) from None
    return float(get_sigma_gaussian(epsilon, delta))


def clipped_mean(family: ExponentialFamily, batch: Batch, clip: float) -> Array:
    """r + mean_k clip_C(φ(x_k) − r): rows further from the reference r than C = `clip` are drawn to that distance.

    Rows whose statistics are not finite, such as x² of x = 1e200, count as rows that teach nothing.
    """
    if clip >= family.bound(family.reference):
        return family.mean_statistics(batch)
    total = np.zeros(family.size)
    for first in range(0, len(batch), _BLOCK):
        with np.errstate(over="ignore", invalid="ignore"):  # x² of a large x is infinite, and ∞ · 0 is NaN
            away = family.statistics(batch.select(slice(first, first + _BLOCK))) - family.reference
        away[~np.isfinite(away).all(axis=1)] = 0.0
        peak = np.maximum(1.0, np.abs(away).max(axis=1, keepdims=True))
        away /= peak  # so that no norm is infinite
        norms = np.linalg.norm(away, axis=1)
        total += away.T @ (clip / np.maximum(norms, clip / peak[:, 0]))
    return family.reference + total / len(batch)
