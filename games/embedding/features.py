"""Random features of rows, and their mean over a message.

The squared distance between two rows is a weighted mean over their variables. A missing value counts by its indicator
if all players generate that. Otherwise the players compare complete rows, and a private row takes the missing value
from its nearest neighbour.
Under a privacy budget, scales come from the declared ranges; without any, the frequencies span four orders of
magnitude. The trigram counts of all texts are divided by one constant, so that they stay linear in the counts that an
n-gram model reproduces.

The sampling variance of a mean is exact for independent rows. The default models draw dependent rows, and correct it
approximately. For stratified rows, a second draw gives it. A move that sends nothing generates rows for this purpose
alone, from a random stream of its own. That changes no message if the model draws only from the `rng` that it is given.
"""

import math
import zlib
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from ..families.base import Array
from ..messages.balanced import ClassWeights
from ..metadata.grid import PRESENT
from ..space import Batch, Space
from ..variables.variable import Variable, is_text

FEATURES = 256
"""The number of features: a cosine and a sine for each random frequency."""

_FREQUENCIES = FEATURES // 2

_LABEL_SHARE = 0.25
"""The smallest share of the label in the squared distance between two rows. The other variables have equal shares."""

_UNKNOWN_SCALES = np.geomspace(0.03, 300.0, _FREQUENCIES)
"""If the scale of a variable is unknown, each frequency assumes another one, so that some of them fit."""

_PERIOD = 2.0**16
"""Larger standardised values are taken modulo this number, so that single precision still resolves their spread."""

_HASH_FACTOR = np.uint64(0x9E3779B97F4A7C15)
"""The odd number nearest to 2⁶⁴ divided by the golden ratio, which spreads neighbouring codes evenly."""

_BLOCK = 1024
"""The number of rows whose features are held in memory at once."""

_STACKED_ROWS = 384
"""The most rows of several messages that are computed together. Their features still fit into the processor's cache."""

_DONORS = 1000
"""The largest number of rows among which the nearest neighbour of an incomplete row is searched."""

_CORRELATED_ROWS = 64
"""The number of rows from which the correlation of the features is estimated."""


class Embedding(NamedTuple):
    """What a player reports about the rows that its model generated. For N players, each field has a leading axis.

    Arguments:
        mean: the mean features of the rows, `[FEATURES]`. They are NaN if the model failed to generate rows.
        variance: the sampling variance of that mean, averaged over the features.
        freedom: the number of features that are as good as independent, (tr V)² / tr V².
        move: the move after which the rows were generated.
        gradual: whether the model is a network, whose moves only approach a best response.
    """

    mean: Array
    variance: Any
    freedom: Any
    move: Any
    gradual: Any

    def packed(self) -> NDArray[np.float32]:
        """Returns the fields of each player as one array, `[FEATURES + 4]` or `[N, FEATURES + 4]`."""
        return np.concatenate([self.mean, np.stack(self[1:], axis=-1)], axis=-1, dtype=np.float32)

    @staticmethod
    def unpacked(arrays: NDArray[Any]) -> Embedding:
        """Restores the results of `packed` for N players, `[N, FEATURES + 4]`."""
        values = arrays.astype(np.float64)
        return Embedding(values[:, :FEATURES], *values[:, FEATURES:].T)


@final
@dataclass(frozen=True, eq=False)
class FeatureMap:
    """The features φ(x) = √2 (cos ωᵀx, sin ωᵀx) of a row x, for fixed random frequencies ω.

    The mean of φ(x) φ(y) over the features approximates the Gaussian kernel exp(−‖x − y‖²). The root mean square
    difference between the mean features of two distributions therefore estimates their maximum mean discrepancy (MMD).
    The squared distance is a weighted mean over standardised numbers and one-hot categories, so it is typically 2.
    A wider kernel would see little but the means, and would leave few independent features on a narrow table.

    A text adds its `hashed_trigrams`, divided by a constant, so that the features have a mean square of about 1. They
    are linear in the counts, whose means an n-gram model reproduces. Dividing by each text's own length would not be.

    Arguments:
        space: the variables that the features depend on.
        scales: the standard deviation of `numbers_of` each numeric variable, `[size]`, as far as it is known. For a
            text, it is the root mean square of its `hashed_trigrams`.
        label: the class variable or the numeric target, or None.

    Source: Rahimi & Recht, *Random features for large-scale kernel machines*, 2007; Gretton et al., *A kernel
    two-sample test*, 2012.
    """

    space: Space
    scales: Mapping[str, Array]
    label: str | None

    def __reduce__(self) -> tuple[Any, ...]:
        return FeatureMap, (self.space, self.scales, self.label)  # Each process draws the frequencies again.

    def __call__(self, rows: Batch) -> NDArray[np.float32]:
        """Returns the features of each row, `[n, FEATURES]`. Of a missing value, only its indicator counts."""
        return self._of_rows(rows, 1)

    def _of_rows(self, rows: Batch, messages: int) -> NDArray[np.float32]:
        """Returns the features of the rows of equally long, concatenated messages, `[n, FEATURES]`."""
        if len(self._texts) < len(self.space.names):
            angles = self._angles(rows, messages=messages)
            features = np.concatenate([np.cos(angles), np.sin(angles)], axis=1)
            features *= math.sqrt(2 * (1 - sum(map(self._share, self._texts))))
        else:
            features = np.zeros((len(rows), FEATURES), np.float32)
        for text in self._texts:
            if text.name in rows.space:
                features += hashed_trigrams(text, rows) * (np.sqrt(self._share(text)) / self.scales[text.name])
        return features

    def _angles(self, rows: Batch, without: str | None = None, messages: int = 1) -> NDArray[np.float32]:
        """Returns ωᵀx of all variables but texts and `without`, `[n, FEATURES / 2]`."""
        angles = np.zeros((len(rows), _FREQUENCIES), np.float32)
        numbers = []
        frequencies = []
        for name, own in self._frequencies.items():
            if name not in rows.space or name == without:
                continue
            variable = self.space[name]
            indicator: Any = self.space._indicators.get(name)
            present = rows[indicator][:, None] == PRESENT if indicator in rows.space else True
            if variable.kind == "categorical":
                codes = rows[name].reshape(len(rows), -1) * present
                for of_categories, column in zip(own, codes.T, strict=True):
                    angles += of_categories[column]
            else:
                numbers.append(numbers_of(variable, rows) * (present / self.scales.get(name, 1.0)))
                frequencies.append(own)
        if numbers:
            standardised = np.concatenate(numbers, axis=1)
            if not np.abs(standardised).max() < _PERIOD:
                standardised = np.fmod(np.nan_to_num(standardised), _PERIOD)
            # Each message has its own product, because the rounding of a product depends on its number of rows.
            by_message = standardised.astype(np.float32).reshape(messages, -1, standardised.shape[1])
            angles += (by_message @ np.concatenate(frequencies)).reshape(angles.shape)
        return angles

    def mean(self, parts: Sequence[Batch]) -> Array:
        """Returns the mean features of the rows of several batches, `[FEATURES]`. Rows that lack a text are skipped."""
        parts = [rows for rows in parts if all(text.name in rows.space for text in self._texts)] or parts
        for variable in self.space:
            if variable.gap_of is None:
                parts = self._completed(parts, variable)
        sums = (self(block).sum(axis=0, dtype=np.float64) for rows in parts for block in rows._blocks(_BLOCK))
        return sum(sums, np.zeros(FEATURES)) / sum(map(len, parts))

    def _completed(self, parts: Sequence[Batch], variable: Variable) -> Sequence[Batch]:
        """Gives the rows that lack a variable, and have no compared indicator, the value of their nearest neighbour.

        Like a model's imputation, this is right if values are missing at random, given the other variables.
        """
        name = variable.name
        names = {name, *(one.name for one in self.space if one.gap_of == name)}
        incomplete = [rows for rows in parts if names.isdisjoint(rows.space.names)]
        donors = [rows for rows in parts if name in rows.space]
        if not incomplete or not donors:
            return parts
        rng = np.random.default_rng(0)
        chosen = rng.permutation(sum(map(len, donors)))[:_DONORS]
        values = np.concatenate([rows[name] for rows in donors])[chosen]
        positions = np.vstack([self._angles(rows, without=name) for rows in donors])[chosen].astype(np.float64)
        lengths = (positions**2).sum(axis=1)
        completed = [rows for rows in parts if not names.isdisjoint(rows.space.names)]
        for rows in (block for part in incomplete for block in part._blocks(_BLOCK)):
            distances = lengths - 2 * self._angles(rows) @ positions.T
            nearest = (distances + 1e-3 * rng.random(distances.shape)).argmin(axis=1)  # The noise breaks ties.
            completed.append(Space((*rows.space, variable)).batch({**rows.arrays, name: values[nearest]}))
        return completed

    def of_message(self, rows: Batch, weights: ClassWeights | None) -> tuple[Array, float, float]:
        """Returns the `mean`, `variance` and `freedom` of the `Embedding` of a message with independent rows.

        The freedom is estimated from a few evenly spaced rows, and errs on the low side.
        """
        parts = [(rows, 1.0)] if weights is None else weights.split(rows)
        means, variances, freedoms = self._statistics(parts, len(rows), 1)
        return means[0], variances[0], freedoms[0]

    def of_messages(self, messages: Sequence[tuple[Batch, ClassWeights | None]]) -> tuple[Array, Array, Array]:
        """Returns `of_message` of N messages, to the bit, as arrays `[N, FEATURES]`, `[N]` and `[N]`."""
        means = np.empty((len(messages), FEATURES))
        variances = np.empty(len(messages))
        freedoms = np.empty(len(messages))
        alike = defaultdict[tuple[int, int], list[int]](list)
        space = None
        spaces: dict[Space, int] = {}
        number = 0
        for k, (rows, weights) in enumerate(messages):
            if weights is None and 0 < len(rows) <= _STACKED_ROWS // 2:
                if rows.space is not space:  # Hashing a space is slow, and most players share one.
                    space = rows.space
                    number = spaces.setdefault(space, len(spaces))
                alike[number, len(rows)].append(k)
            else:
                means[k], variances[k], freedoms[k] = self.of_message(rows, weights)
        for (_, length), positions in alike.items():
            most = _STACKED_ROWS // length
            for start in range(0, len(positions), most):
                chosen = positions[start : start + most]
                rows = Batch.concatenate([messages[k][0] for k in chosen])
                statistics = self._statistics([(rows, 1.0)], length, len(chosen))
                means[chosen], variances[chosen], freedoms[chosen] = statistics
        return means, variances, freedoms

    def _statistics(self, parts: Sequence[tuple[Batch, float]], length: int, count: int) -> tuple[Array, Array, Array]:
        """Returns the result of `of_messages` for `count` messages of `length` rows.

        Arguments:
            parts: the rows of each class and its share. Several messages are concatenated, and fit into one block.
        """
        totals = np.zeros((count, FEATURES))
        variances = np.zeros(count)
        step = max(1, length // _CORRELATED_ROWS)
        spaced = []
        position = 0
        for part, share in parts:
            size = len(part) // count
            means = np.zeros((count, FEATURES))
            squares = np.zeros(count)
            for block in part._blocks(_BLOCK):
                features = self._of_rows(block, count).astype(np.float64).reshape(count, -1, FEATURES)
                means += features.sum(axis=1) / size
                squares += _squared_norms(features) / size
                # A strided view would keep the block in memory.
                spaced.append(np.ascontiguousarray(features[:, -position % step :: step]))
                position += features.shape[1]
            totals += share * means
            variances += share**2 * np.maximum(squares - _squared_norms(means), 0.0) / (FEATURES * max(size - 1, 1))
        return totals, variances, _freedoms(spaced[0] if len(spaced) == 1 else np.concatenate(spaced, axis=1))

    @cached_property
    def _texts(self) -> list[Variable]:
        return list(filter(is_text, self.space))

    @cached_property
    def _frequencies(self) -> dict[str, NDArray[np.float32]]:
        """The frequencies of each variable: `[size, F]` for numbers, and `[size, categories, F]` for categories."""
        rng = np.random.default_rng(0)  # All players need the same features, and so do runs that are compared.
        frequencies = {}
        for variable in (one for one in self.space if not is_text(one)):
            if variable.kind == "categorical":
                drawn = rng.standard_normal((variable.size, variable.categories or 1, _FREQUENCIES))
                drawn -= drawn[:, :1].copy()  # A shift leaves the kernel alone, and a batch may then omit the code 0.
            else:
                drawn = rng.standard_normal((variable.size, _FREQUENCIES))
                drawn /= 1.0 if variable.name in self.scales else _UNKNOWN_SCALES
            frequencies[variable.name] = (drawn * np.sqrt(2 * self._share(variable) / variable.size)).astype(np.float32)
        return frequencies

    def _share(self, variable: Variable) -> float:
        """Returns the share of a variable in the squared distance. Indicators of missing values come on top."""
        count = sum(one.gap_of is None for one in self.space)
        if self.label not in self.space or count * _LABEL_SHARE <= 1:
            return 1 / count
        return _LABEL_SHARE if variable.name == self.label else (1 - _LABEL_SHARE) / (count - 1)


def _squared_norms(arrays: Array) -> Array:
    """Returns the sum of the squares in each of N arrays, `[N]`."""
    flat = arrays.reshape(len(arrays), -1)
    return np.asarray(np.vecdot(flat, flat))


def _freedoms(features: Array) -> Array:
    """Returns (tr V)² / tr V² for the covariance V of each message's features, `[N, n, FEATURES]`. It centres them."""
    features -= features.mean(axis=1, keepdims=True)
    grams = features @ features.mT
    squares = _squared_norms(grams)
    freedoms = np.ones(len(features))
    np.divide(np.linalg.trace(grams) ** 2, squares, out=freedoms, where=squares != 0)
    return freedoms


def hashed_trigrams(variable: Variable, rows: Batch) -> Array:
    """Returns the counts of each text's byte trigrams, summed with random signs into `FEATURES` buckets.

    Source: Weinberger et al., *Feature hashing for large scale multitask learning*, 2009.
    """
    padded = np.pad(rows[variable.name].astype(np.uint64), ((0, 0), (2, 0)))
    is_letter = np.logical_and.accumulate(padded[:, 2:] != 0, axis=1)  # A text may be cut, so its end does not count.
    codes = (padded[:, :-2] << 16 | padded[:, 1:-1] << 8 | padded[:, 2:])[is_letter]
    hashes = (codes + np.uint64(zlib.crc32(variable.name.encode()))) * _HASH_FACTOR
    hashes = (hashes ^ hashes >> np.uint64(32)) * _HASH_FACTOR
    buckets, signs = np.divmod((hashes >> np.uint64(32)).astype(np.int64) % (2 * FEATURES), 2)
    counts = np.bincount(is_letter.nonzero()[0] * FEATURES + buckets, 2.0 * signs - 1, len(rows) * FEATURES)
    return np.asarray(counts, np.float64).reshape(len(rows), FEATURES)


def numbers_of(variable: Variable, rows: Batch) -> Array:
    """Returns the values of a numeric variable, `[n, size]`. Counts, which often have a long tail, give log(1 + x)."""
    values = np.asarray(rows[variable.name], np.float64).reshape(len(rows), variable.size)
    return np.log1p(values) if variable.kind == "count" else values
