"""How synthetic rows of a table resemble real ones: each column, and each pair of columns."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, FleetGame, Game
from ...games.data.columns import Column
from ...games.theory.mixtures import total_variation
from .outcome import Outcome

_BINS = 10
"""Parts into which numbers are cut where they are compared with categories, as SDMetrics has it."""

_MOST_COLUMNS = 60
"""Columns that are compared: pairs grow with their square."""

_MOST_ROWS = 10_000


@dataclass(frozen=True, eq=False)
class Resemblance:
    """Scores from 0 to 1, where synthetic and real rows are alike.

    A column of numbers has 1 − D, D the statistic of Kolmogorov and Smirnov, and one of categories 1 − the total
    variation. A pair of numbers has 1 − |r − r'| / 2, r being Pearson's correlation, and any other pair 1 − the total
    variation of the joint categories, numbers cut into ten parts. They are `KSComplement`, `TVComplement`,
    `CorrelationSimilarity` and `ContingencySimilarity` of SDMetrics. Rows that lack one of the values are left out.

    Arguments:
        names: of the columns, the first 60.
        scores: of each column and, off the diagonal, of each pair: `[k, k]`; NaN where there is nothing to compare.

    Source: Patki, Wedge & Veeramachaneni, *The Synthetic Data Vault*, 2016; its library SDMetrics.
    """

    names: tuple[str, ...]
    scores: NDArray[np.float64]

    @property
    def columns(self) -> float:
        """The mean over columns."""
        return float(np.nanmean(np.diag(self.scores)))

    @property
    def pairs(self) -> float | None:
        """The mean over pairs of columns; None for a single column, or where no pair has a score."""
        scores = self.scores[np.triu_indices(len(self.names), 1)]
        return float(np.nanmean(scores)) if np.isfinite(scores).any() else None

    def frame(self) -> Any:
        """A pandas frame with a row a column: its `score`, and the worst of its pairs."""
        import pandas as pd

        pairs = np.where(np.eye(len(self.names), dtype=bool) | np.isnan(self.scores), np.inf, self.scores)
        worst = pairs.argmin(axis=1)
        rows = [
            (name, score, row[k], self.names[k]) if np.isfinite(row[k]) else (name, score, None, None)
            for name, score, row, k in zip(self.names, np.diag(self.scores), pairs, worst, strict=True)
        ]
        return pd.DataFrame(rows, columns=["column", "score", "worst_pair", "with"])

    def as_json(self) -> dict[str, Any]:
        """Plain values, for a JSON file."""
        return {"columns": list(self.names), "scores": self.scores.tolist()}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> "Resemblance":
        """The inverse of `as_json`."""
        return cls(tuple(stored["columns"]), np.array(stored["scores"], np.float64))


def table_columns(game: Game | FleetGame) -> tuple[Column, ...]:
    """The columns of the tables that the players' rows come from, each once; nothing of other data."""
    columns: dict[str, Column] = {}
    for spec in () if isinstance(game, FleetGame) else game.specs.values():
        for column in spec.columns:
            columns.setdefault(column.name, column)
    return tuple(columns.values())


def resemblance_of(outcome: Outcome) -> Resemblance | None:
    """How the rows that all players generated at the end of a run resemble all their real rows, held-out ones included.

    Each player counts as much as it has real rows. None of other data than tables, and where one of the two is missing.
    """
    game = None if outcome.examiner is None else outcome.examiner.game
    columns = () if game is None else [column for column in table_columns(game) if column.variable is not None]
    if game is None or not columns:
        return None
    real, synthetic = list[Batch](), list[Batch]()
    most = max((spec.rows for spec in game.specs.values()), default=0)
    for player, spec in game.specs.items():
        rows = outcome.after.get(player)
        if rows and spec.parts:
            real += [*spec.parts, *([spec.holdout] if isinstance(spec.holdout, Batch) and spec.holdout else [])]
            synthetic.append(rows.select(slice(0, max(1, len(rows) * spec.rows // most))))
    shown = [column for column in columns if any(column.variable in rows.space for rows in synthetic)][:_MOST_COLUMNS]
    return resemblance(shown, _cells(shown, real), _cells(shown, synthetic)) if shown else None


def _cells(columns: Sequence[Column], batches: Sequence[Batch]) -> NDArray[np.float64]:
    """The rows as numbers, rounded as in the table: `[n, columns]`, NaN for what a batch does not hold."""
    cells = np.full((sum(map(len, batches)), len(columns)), np.nan)
    start = 0
    for batch in batches:
        for k, column in enumerate(columns):
            if column.variable is not None and column.variable in batch.space:
                values = batch[column.variable]
                cells[start : start + len(batch), k] = (
                    values if column.kind == "categorical" else column.numbers(values)
                )
        start += len(batch)
    kept = np.linspace(0, len(cells) - 1, min(len(cells), _MOST_ROWS)).round().astype(int)
    return np.asarray(cells[kept])


def resemblance(columns: Sequence[Column], real: NDArray[np.float64], synthetic: NDArray[np.float64]) -> Resemblance:
    """The scores of synthetic rows, `[m, k]`, beside real ones, `[n, k]`; NaN for cells without a value.

    >>> columns = [Column("illness", "illness", "categorical", words=("cold", "flu"))]
    >>> resemblance(columns, np.array([[0.0], [1.0]]), np.array([[0.0], [0.0], [0.0], [1.0]])).columns
    0.75
    """
    numbers = [column.kind in ("count", "real") for column in columns]
    codes = [_coded(real[:, k], synthetic[:, k], cut=numeric) for k, numeric in enumerate(numbers)]
    scores = np.full((len(columns), len(columns)), np.nan)
    for i, of_numbers in enumerate(numbers):
        for j in range(i, len(columns)):
            here, there = (~np.isnan(rows[:, [i, j]]).any(axis=1) for rows in (real, synthetic))
            if not here.any() or not there.any():
                continue
            if i == j and of_numbers:
                score = 1 - _kolmogorov_smirnov(real[here, i], synthetic[there, i])
            elif of_numbers and numbers[j]:
                score = 1 - abs(_correlation(real[here], i, j) - _correlation(synthetic[there], i, j)) / 2
            else:
                width = max(int(code.max()) for code in codes[j]) + 1
                joint = [a * width + b for a, b in zip(codes[i], codes[j], strict=True)]
                score = 1 - _variation(joint[0][here], joint[1][there])
            scores[i, j] = scores[j, i] = score
    return Resemblance(tuple(column.name for column in columns), scores)


def _coded(real: NDArray[np.float64], synthetic: NDArray[np.float64], *, cut: bool) -> list[NDArray[np.int64]]:
    """Both as whole numbers from 0, equal where the values are, or the parts of the real range that they are in."""
    filled, both = real[~np.isnan(real)], np.concatenate([real, synthetic])
    if cut and len(filled):
        both = np.digitize(both, np.histogram_bin_edges(filled, _BINS)[1:-1]).astype(np.float64)
    _, place = np.unique(both, return_inverse=True)
    return np.split(place, [len(real)])


def _kolmogorov_smirnov(real: NDArray[np.float64], synthetic: NDArray[np.float64]) -> float:
    """The largest difference of the two distribution functions."""
    at = np.concatenate([real, synthetic])
    shares = [np.searchsorted(np.sort(rows), at, "right") / len(rows) for rows in (real, synthetic)]
    return float(np.abs(shares[0] - shares[1]).max())


def _correlation(rows: NDArray[np.float64], i: int, j: int) -> float:
    """Pearson's correlation; NaN where a column has one value alone."""
    x, y = rows[:, i] - rows[:, i].mean(), rows[:, j] - rows[:, j].mean()
    scale = np.sqrt((x @ x) * (y @ y))
    return float(x @ y / scale) if scale > 0 else np.nan


def _variation(real: NDArray[np.int64], synthetic: NDArray[np.int64]) -> float:
    """The total variation between the shares of different values."""
    kinds, place = np.unique(np.concatenate([real, synthetic]), return_inverse=True)
    parts = np.split(place, [len(real)])
    shares = [np.bincount(part, minlength=len(kinds)) / len(part) for part in parts]
    return total_variation(*shares)
