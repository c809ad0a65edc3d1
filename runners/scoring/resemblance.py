"""Compares the columns, and the pairs of columns, of generated and real tables."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, Game
from ...games.families.base import Array
from ...games.metadata.columns import Column
from ...games.metadata.grid import PRESENT, UNKNOWN
from ...games.theory.mixtures import total_variation
from ...topology._support.reprs import short_repr
from .table_rows import table_rows

_BINS = 10
"""The number of bins for a numeric column whose joint distribution with another column is compared."""


@dataclass(frozen=True, eq=False)
class Resemblance:
    """Similarity scores of synthetic and real tables, from 0 to 1, where 1 means that they are alike.

    A numeric column scores 1 − D, where D is the Kolmogorov-Smirnov statistic, and a categorical column scores 1 minus
    the total variation distance. A pair of numeric columns without missing values scores 1 − |r − r'| / 2, where r is
    Pearson's correlation. Any other pair scores 1 minus the total variation distance of the joint categories, with
    numbers divided into ten bins. A missing value is treated as larger than all other values. The scores are not
    comparable with those of the quality report of SDMetrics. That report treats missing values, dates and weakly
    related pairs differently.

    Arguments:
        names: the names of the columns, at most the first 60.
        scores: a matrix, `[k, k]`. The diagonal holds the score of each column, and the other entries hold the score of
            each pair of columns. An entry is NaN if there is nothing to compare.
    """

    names: tuple[str, ...]
    scores: Array

    __repr__ = short_repr

    @property
    def columns(self) -> float:
        """The mean score of the columns."""
        return float(np.nanmean(np.diag(self.scores)))

    @property
    def pairs(self) -> float | None:
        """The mean score of the pairs of columns, or None if there is one column or no pair has a score."""
        scores = self.scores[np.triu_indices(len(self.names), 1)]
        return float(np.nanmean(scores)) if np.isfinite(scores).any() else None

    def frame(self) -> Any:
        """Returns a pandas frame with one row for each column of the table.

        A row holds the column's `score`, the lowest score of any pair that includes the column (`worst_pair`), and the
        other column of that pair (`with`).
        """
        import pandas as pd

        pairs = np.where(np.eye(len(self.names), dtype=bool) | np.isnan(self.scores), np.inf, self.scores)
        worst = pairs.argmin(axis=1)
        rows = [
            (name, score, row[k], self.names[k]) if np.isfinite(row[k]) else (name, score, None, None)
            for name, score, row, k in zip(self.names, np.diag(self.scores), pairs, worst, strict=True)
        ]
        return pd.DataFrame(rows, columns=["column", "score", "worst_pair", "with"])

    def as_json(self) -> dict[str, Any]:
        """Returns the names and scores as plain values for a JSON file."""
        return {"columns": list(self.names), "scores": self.scores.tolist()}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Resemblance:
        """Restores the scores from the result of `as_json`."""
        return cls(tuple(stored["columns"]), np.array(stored["scores"], np.float64))


def resemblance_of(game: Game, generated: Mapping[Hashable, Batch | None]) -> Resemblance | None:
    """Compares the players' final generated rows with all real rows, including held-out rows.

    Each player is weighted by its number of real rows. The result is None if the data is not a table, or if real or
    generated rows are missing.
    """
    rows = table_rows(game, generated)
    if rows is None or _only_labels_arrays(rows.columns, generated):
        return None
    training, held_out, synthetic = (
        np.select([states == PRESENT, states == UNKNOWN], [values, np.nan], np.inf)
        for (values, states), *_ in rows.samples
    )
    return resemblance(rows.columns, np.concatenate([training, held_out]), synthetic)


def _only_labels_arrays(columns: Sequence[Column], generated: Mapping[Hashable, Batch | None]) -> bool:
    """Returns whether the only column is the class of images or other arrays, of whose quality it says nothing."""
    has_arrays = any(variable.shape for rows in generated.values() if rows for variable in rows.space)
    return has_arrays and len(columns) == 1 and columns[0].kind in ("binary", "categorical")


def resemblance(columns: Sequence[Column], real: Array, synthetic: Array) -> Resemblance:
    """Scores how closely synthetic rows, `[m, k]`, resemble real rows, `[n, k]`; see `Resemblance`.

    In both arrays, infinity marks a missing value, and NaN marks a cell that is to be ignored.

    >>> columns = [Column("illness", "illness", "categorical", words=("cold", "flu"))]
    >>> resemblance(columns, np.array([[0.0], [1.0]]), np.array([[0.0], [0.0], [0.0], [1.0]])).columns
    0.75
    """
    numbers = [column.kind in ("count", "real") for column in columns]
    gaps = np.asarray(np.isinf(real).any(axis=0) | np.isinf(synthetic).any(axis=0))
    codes = [_coded(real[:, k], synthetic[:, k], cut=numeric) for k, numeric in enumerate(numbers)]
    scores = np.full((len(columns), len(columns)), np.nan)
    for i, of_numbers in enumerate(numbers):
        for j in range(i, len(columns)):
            here, there = (~np.isnan(rows[:, [i, j]]).any(axis=1) for rows in (real, synthetic))
            if not here.any() or not there.any():
                continue
            if i == j and of_numbers:
                score = 1 - _kolmogorov_smirnov(real[here, i], synthetic[there, i])
            elif of_numbers and numbers[j] and not gaps[i] and not gaps[j]:
                score = 1 - abs(_correlation(real[here], i, j) - _correlation(synthetic[there], i, j)) / 2
            else:
                width = max(int(code.max()) for code in codes[j]) + 1
                joint = [a * width + b for a, b in zip(codes[i], codes[j], strict=True)]
                score = 1 - _variation(joint[0][here], joint[1][there])
            scores[i, j] = scores[j, i] = score
    return Resemblance(tuple(column.name for column in columns), scores)


def _coded(real: Array, synthetic: Array, *, cut: bool) -> list[NDArray[np.int64]]:
    """Encodes one column of the real and the synthetic table as integer codes from 0, and returns the two arrays.

    Each distinct value gets its own code. If `cut` is true, each bin of values gets one code instead. The bins divide
    the range that the column has in the real table.
    """
    filled, both = real[np.isfinite(real)], np.concatenate([real, synthetic])
    if cut and len(filled):
        both = np.where(np.isinf(both), both, np.digitize(both, np.histogram_bin_edges(filled, _BINS)[1:-1]))
    _, place = np.unique(both, return_inverse=True)
    return np.split(place, [len(real)])


def _kolmogorov_smirnov(real: Array, synthetic: Array) -> float:
    """Returns the largest difference between the two empirical distribution functions."""
    at = np.concatenate([real, synthetic])
    shares = [np.searchsorted(np.sort(rows), at, "right") / len(rows) for rows in (real, synthetic)]
    return float(np.abs(shares[0] - shares[1]).max())


def _correlation(rows: Array, i: int, j: int) -> float:
    """Returns Pearson's correlation of two columns, or NaN if one of them is constant."""
    x, y = rows[:, i] - rows[:, i].mean(), rows[:, j] - rows[:, j].mean()
    scale = np.sqrt((x @ x) * (y @ y))
    return float(x @ y / scale) if scale > 0 else np.nan


def _variation(real: NDArray[np.int64], synthetic: NDArray[np.int64]) -> float:
    """Returns the total variation distance between the empirical distributions of two samples."""
    kinds, place = np.unique(np.concatenate([real, synthetic]), return_inverse=True)
    parts = np.split(place, [len(real)])
    shares = [np.bincount(part, minlength=len(kinds)) / len(part) for part in parts]
    return total_variation(*shares)
