"""Checks that the objective, the figures and the claim of a study refer to existing columns."""

import difflib
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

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
from .measures.scores import PLAYER_NUMBERS
from .measures.section import built_in_measures, declared_columns, user_metrics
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


def table_columns(study: StudyFile, player_metrics: Collection[str] = ()) -> list[str]:
    """Returns the columns of a study's table of trials that are known before any trial is played.

    These exclude the columns of individual players (`players: {single: true}`) and of the user's study metrics.
    """
    of_trial = ["trial", "point", "replicate", *study.vary, "seed", "outcome", "error", "seconds"]
    of_trial += [SPECTRAL_GAP, DERIVED_SETTINGS]
    of_run = [*measure_columns(study.measure), *player_metrics]
    return list(dict.fromkeys([*of_trial, *of_run, *_within(study, player_metrics)]))


def with_known_means(study: StudyFile, player_metrics: Collection[str] = (), more: Collection[str] = ()) -> StudyFile:
    """Applies `with_mean_columns` to the columns that are known before play, and to `more`.

    The means of the measure `players` always count, so that an error can advise to add that measure.
    """
    own = map(column_name, user_metrics(study.measure))
    columns = {*table_columns(study, player_metrics), *TRIAL_MEASURES["players"].columns, *own, *more}
    return with_mean_columns(study, columns)


def _within(study: StudyFile, player_metrics: Collection[str]) -> list[str]:
    """Returns the columns that the budgets of a study add."""
    metrics = (*MEASURED_CURVES, *player_metrics, "bytes", "time", *BEST_OF)
    return [budget.column(name) for budget in budgets_of(study.budget) for name in metrics]


def measure_columns(measures: Mapping[str, Any]) -> list[str]:
    """Returns the names of the columns that come from a run's results and from the built-in measures in `measures`."""
    return [*summary_columns({}), *declared_columns(measures), *CONTEXT_COLUMNS]


def require_objective(study: StudyFile, player_metrics: Collection[str] = (), rows: ReadOnlyRows = ()) -> bool:
    """Checks that the objective of a study names a numeric column.

    Returns True if the check passed, and False if the columns are not yet known well enough to decide.

    The columns of the user's study metrics are known only after each of these metrics has returned a value other than
    None.

    Arguments:
        study: the study.
        player_metrics: the names of the user's player metrics.
        rows: the trials that have been played without an error.

    Raises:
        StudyError: there is no such numeric column. The message suggests the nearest one.
    """
    own_columns = [name for row in rows for name in row]
    study = with_known_means(study, player_metrics, own_columns)
    if study.objective is None:
        return True
    objective = Objective.parse(study.objective)
    column = objective.column
    if budgets := budgets_of(study.budget):
        within = budgeted(objective, budgets).column
        if within not in _within(study, player_metrics) and WITHIN not in column:
            raise StudyError(
                f"the objective asks for column {column!r}, which is not measured during a run and so has no value "
                f"within a budget; expected one of: {', '.join([*MEASURED_CURVES, *player_metrics])}"
            )
        require_columns(_within(study, player_metrics), [within], "table.parquet", "the objective")
        return True
    if column in (*_NOT_METRICS, *study.vary):
        raise StudyError(f"the objective asks for column {column!r}, which is not a numeric result of a trial")
    known = dict.fromkeys([*table_columns(study, player_metrics), *own_columns])
    if column in known:
        return True
    own = [column_name(name) for name in user_metrics(study.measure)]
    if not all(any(row.get(name, 0) is not None for row in rows) for name in own):
        return False
    if lacking := _lacking_measure(column, "the objective"):
        raise StudyError(lacking)
    if not rows and column.startswith(_player_prefixes(study, player_metrics)):
        return False
    numeric = [name for name in known if name not in (*_NOT_METRICS, *study.vary)]
    require_columns(numeric, [column], "table.parquet", "the objective")
    return True


def require_figures(study: StudyFile, player_metrics: Collection[str] = ()) -> None:
    """Checks the columns of all figures and of the claim, as far as they are known before any trial is played.

    Raises:
        StudyError: a figure has no `x`, or a column will not exist. The message suggests the nearest one.
    """
    for problem in figure_problems(study, player_metrics):
        raise StudyError(problem)


def figure_problems(study: StudyFile, player_metrics: Collection[str] = ()) -> Iterator[str]:
    """Yields each reason for which `require_figures` refuses a study."""
    study = with_known_means(study, player_metrics)
    columns, prefixes = table_columns(study, player_metrics), _player_prefixes(study, player_metrics)
    taken = [name for name in DECLARED if name not in REGRESSION_COLUMNS]
    taken += [*table_columns(study), *map(column_name, user_metrics(study.measure))]
    for name in player_metrics:
        if other := clashing_column(name, taken):
            yield f"the player metric {name!r} clashes with the column {other!r}; rename it, for example to my_{name}"
        taken.append(name)

    def unknown(names: Sequence[str], who: str) -> Iterator[str]:
        if user_metrics(study.measure):  # these may return any column
            return
        for name in dict.fromkeys(names):
            if name not in columns and not name.startswith(prefixes):
                yield _lacking_measure(name, who) or _unknown_column(columns, name, "table.parquet", who)

    for name, section in study.figures.items():
        asked = selecting_columns(section)
        if section.kind == "curves":
            curves = [*CURVE_COLUMNS, "seconds", *player_metrics]
            for axis in (section.x or "time", *section.y):
                if axis not in curves:
                    yield _unknown_column(curves, axis, "curves.parquet", f"figure {name!r}")
        elif section.x:
            asked += [section.x, *section.y]
        else:
            yield f"figure {name!r} has no x, expected a column of table.parquet such as {columns[3]!r}"
            asked += section.y
        yield from unknown(asked, f"figure {name!r}")
    for expected in () if study.claim is None else study.claim.expected:
        for key, value in {**expected.where, **(expected.other or {})}.items():
            if isinstance(values := study.vary.get(key), list) and value not in values:
                yield f"the claim expects something of {key}={value}, which the study does not play"
        yield from unknown([expected.of, *expected.where, *(expected.other or {})], "the claim")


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


def _player_prefixes(study: StudyFile, player_metrics: Collection[str]) -> tuple[str, ...]:
    """Returns the name prefixes of the columns that hold a metric of a single player.

    For example, the column `accuracy_3` has the prefix `accuracy_`. The result is empty if the study has no such
    columns.
    """
    single = any(options.get("single") for name, options in built_in_measures(study.measure) if name == "players")
    return tuple(f"{name}_" for name in (*PLAYER_NUMBERS, *player_metrics)) if single else ()
