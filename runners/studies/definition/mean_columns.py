"""Lets a study name a metric of the players, such as `accuracy`, for the column with its mean."""

from collections.abc import Collection
from dataclasses import replace

from ..columns.curves import CURVE_COLUMNS
from ..columns.declarations import DECLARED
from ..ranking.objective import Objective
from .study_file import FigureSection, StudyFile


def with_mean_columns(study: StudyFile, columns: Collection[str]) -> StudyFile:
    """Returns a study whose objective, figures and claim name the `columns` of its table; see `mean_column`."""
    objective, claim = study.objective, study.claim
    if objective is not None:
        parsed = Objective.parse(objective)
        objective = str(replace(parsed, column=mean_column(parsed.column, columns)))
    if claim is not None:
        expected = [one.model_copy(update={"of": mean_column(one.of, columns)}) for one in claim.expected]
        claim = claim.model_copy(update={"expected": expected})
    figures = {name: figure_of_means(figure, columns) for name, figure in study.figures.items()}
    return study.model_copy(update={"objective": objective, "claim": claim, "figures": figures})


def figure_of_means(figure: FigureSection, columns: Collection[str]) -> FigureSection:
    """Returns a figure that names the `columns` of the table, or those of the curves, which are always means."""
    axes = (figure.x, *figure.y)
    if figure.kind == "curves":
        names = {name: _curve_column(name) for name in axes}
    else:
        names = {name: mean_column(name, columns) for name in axes}
    changes = {
        "x": names[figure.x],
        "y": [names[name] for name in figure.y],
        "best": {key: mean_column(name, columns) for key, name in figure.best.items()},
        "labels": {names.get(name, name): label for name, label in figure.labels.items()},
    }
    return figure.model_copy(update=changes)


def mean_column(name: str, columns: Collection[str]) -> str:
    """Returns the column with the mean of a metric, or the name itself if that is a column, or has no mean.

    >>> [mean_column(name, ["accuracy_mean", "mean_regret", "bytes"]) for name in ("accuracy", "regret", "bytes")]
    ['accuracy_mean', 'mean_regret', 'bytes']
    """
    return next((one for one in (name, f"{name}_mean", f"mean_{name}") if one in columns), name)


def _curve_column(name: str) -> str:
    if name not in DECLARED:  # A player metric of the user may be called `mean_time`.
        return name
    return next((curve for curve in CURVE_COLUMNS if name in (f"{curve}_mean", f"mean_{curve}")), name)
