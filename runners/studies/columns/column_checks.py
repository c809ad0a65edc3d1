"""Checks that the objective, the figures and the claim of a study refer to existing columns."""

import difflib
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import pyarrow as pa

from ...answers.columns import REGRESSION_COLUMNS
from ..definition.mean_columns import mean_column, with_mean_columns
from ..definition.study_file import FigureSection, StudyError, StudyFile
from ..ranking.budgets import BEST_OF, WITHIN, budgeted, budgets_of
from ..ranking.objective import Objective
from ..rows import ReadOnlyRows
from .alone import ALONE_METRICS, RARE_CLASS, SCORE_ROWS
from .curves import CURVE_COLUMNS, MEASURED_CURVES
from .declarations import DECLARED
from .measures.catalogue import TRIAL_MEASURES
from .measures.section import declared_columns, has_single_players, user_metrics
from .metric_references import column_name
from .metrics import clashing_column
from .run_columns import DERIVED_SETTINGS, GENERATOR, MESSAGES, METHOD_METRICS, PREDICTOR, SPECTRAL_GAP, summary_columns

CONTEXT_COLUMNS = tuple(metric.name for metric in (*ALONE_METRICS, *METHOD_METRICS))
"""The columns that every trial has on training alone and on its method."""

_TEXTS = (
    *("time_unit", "simulated_time_unit", "predicted_long_run", "gain_rows", DERIVED_SETTINGS),
    *(SCORE_ROWS, RARE_CLASS, GENERATOR, PREDICTOR, MESSAGES),
)

_NOT_METRICS = ("trial", "point", "replicate", "seed", "outcome", "error", "runner", "reached", *_TEXTS)
"""The columns of a study's table that cannot be an objective, because they identify a trial or are not numeric."""

_OBJECTIVE = "the objective"


def table_columns(study: StudyFile, player_metrics: Collection[str] = ()) -> list[str]:
    """Returns the columns of a study's table of trials that are known before any trial is played.

    These exclude the columns of individual players (`players: {single: true}`) and of the user's study metrics.
    """
    of_trial = ["trial", "point", "replicate", *study.vary, "seed", "outcome", "error", "seconds"]
    of_trial += [SPECTRAL_GAP, DERIVED_SETTINGS]
    of_run = [*measure_columns(study.measure), *player_metrics]
    of_curves = (*MEASURED_CURVES, *player_metrics, "bytes", "time", *BEST_OF)
    within = [budget.column(name) for budget in budgets_of(study.budget) for name in of_curves]
    return list(dict.fromkeys([*of_trial, *of_run, *within]))


def with_known_means(study: StudyFile, player_metrics: Collection[str] = (), more: Collection[str] = ()) -> StudyFile:
    """Applies `with_mean_columns` to the columns that are known before play, and to `more`.

    The means of the measure `players` always count, so that an error can advise to add that measure.
    """
    own = map(column_name, user_metrics(study.measure))
    columns = {*table_columns(study, player_metrics), *TRIAL_MEASURES["players"].columns, *own, *more}
    return with_mean_columns(study, columns)


def measure_columns(measures: Mapping[str, Any]) -> list[str]:
    """Returns the names of the columns that come from a run's results and from the built-in measures in `measures`."""
    return [*summary_columns({}), *declared_columns(measures), *CONTEXT_COLUMNS]


class Request(NamedTuple):
    """A column of the table or of the curves that a part of a study, `who`, needs at the points that match `where`."""

    who: str
    column: str
    where: Mapping[str, Any] = {}
    of_curves: bool = False


def requested_columns(study: StudyFile) -> Iterator[Request]:
    """Yields the columns that the objective ranks by, that the figures plot, and that the claim tests."""
    if study.objective is not None:
        yield Request(_OBJECTIVE, budgeted(Objective.parse(study.objective), budgets_of(study.budget)).column)
    for name, figure in study.figures.items():
        for column in filter(None, (figure.x, *figure.y)):
            yield Request(f"figure {name!r}", column, figure.where, figure.kind == "curves")
    for expected in study.claim.expected if study.claim else ():
        yield Request("the claim", expected.of, expected.where)


def require_study_columns(study: StudyFile, player_metrics: Collection[str] = (), rows: ReadOnlyRows = ()) -> None:
    """Raises `StudyError` for the first of the `column_problems`."""
    for problem in column_problems(study, player_metrics, rows):
        raise StudyError(problem)


def column_problems(study: StudyFile, player_metrics: Collection[str] = (), rows: ReadOnlyRows = ()) -> Iterator[str]:
    """Yields a sentence for each column that a study names but will not have, with the nearest one.

    The columns of single players and of the user's study metrics may differ between trials. Only the objective must be
    among those of the `rows`, as soon as each of these metrics has returned a value.

    Arguments:
        study: the study.
        player_metrics: the names of the user's player metrics.
        rows: trials that have been played without an error.
    """
    played = dict.fromkeys(name for row in rows for name in row)
    study = with_known_means(study, player_metrics, played)
    columns = list(dict.fromkeys([*table_columns(study, player_metrics), *played]))
    curves = [*CURVE_COLUMNS, "seconds", *player_metrics]
    own = list(map(column_name, user_metrics(study.measure)))

    taken = [*(name for name in DECLARED if name not in REGRESSION_COLUMNS), *table_columns(study), *own]
    for name in player_metrics:
        if other := clashing_column(name, taken):
            yield f"the player metric {name!r} clashes with the column {other!r}; rename it, for example to my_{name}"
        taken.append(name)

    requests = list(requested_columns(study))
    for name, figure in study.figures.items():
        requests += [Request(f"figure {name!r}", column) for column in selecting_columns(figure)]
        if figure.kind != "curves" and not figure.x:
            yield f"figure {name!r} has no x, expected a column of table.parquet such as {columns[3]!r}"
    for expected in study.claim.expected if study.claim else ():
        for key, value in (expected.where | (expected.other or {})).items():
            requests.append(Request("the claim", key))
            if isinstance(values := study.vary.get(key), list) and value not in values:
                yield f"the claim expects something of {key}={value}, which the study does not play"

    may_follow = own or has_single_players(study.measure)
    has_all_columns = rows and all(any(row.get(name, 0) is not None for row in rows) for name in own)
    for who, column, _, of_curves in requests:
        if of_curves:
            if column not in curves:
                yield _unknown_column(curves, column, "curves.parquet", who)
        elif who == _OBJECTIVE and column in (*_NOT_METRICS, *study.vary):
            yield f"the objective asks for column {column!r}, which is not a numeric result of a trial"
        elif who == _OBJECTIVE and study.budget and column not in columns and WITHIN not in str(study.objective):
            yield (
                f"the objective {study.objective} is not measured during a run, and so has no value within a budget; "
                f"expected one of: {', '.join([*MEASURED_CURVES, *player_metrics])}"
            )
        elif column not in columns and (not may_follow or (who == _OBJECTIVE and has_all_columns)):
            yield _lacking_measure(column, who) or _unknown_column(columns, column, "table.parquet", who)


def selecting_columns(section: FigureSection) -> list[str]:
    """Returns the columns by which a figure selects and groups trials."""
    return [*section.where, *section.best, *section.best.values(), *([section.by] if section.by else [])]


def require_columns(columns: Sequence[str], names: Sequence[str], where: str, who: str = "a figure") -> None:
    """Raises `StudyError` for a name that is not among the columns, and suggests the nearest one."""
    for name in names:
        if name not in columns:
            raise StudyError(_unknown_column(columns, name, where, who))


def require_numbers(table: pa.Table, names: Sequence[str]) -> None:
    """Raises `StudyError` if one of the columns that a figure plots holds text."""
    for name in names:
        if name in table.column_names and pa.types.is_string(table.schema.field(name).type):
            raise StudyError(f"a figure asks for numbers, but column {name!r} holds texts; choose another column")


def _unknown_column(columns: Sequence[str], name: str, where: str, who: str) -> str:
    metrics = [column.removesuffix("_mean") for column in columns if column.endswith("_mean")]
    near = difflib.get_close_matches(name, [*columns, *metrics], n=1)
    if name.removeprefix("mean_") in columns:
        near = [name.removeprefix("mean_")]
    hint = f"did you mean {mean_column(near[0], columns)!r}?" if near else f"it has {', '.join(columns)}"
    return f"{who} asks for column {name!r}, which is not in {where}; {hint}"


def _lacking_measure(column: str, who: str) -> str | None:
    """Returns the advice to add the built-in measure that has a column, or None if there is none."""
    for name, measure in TRIAL_MEASURES.items():
        if column in measure.columns:
            return f"{who} asks for column {column!r}, which the measure {name!r} fills; add --measure {name}"
    return None
