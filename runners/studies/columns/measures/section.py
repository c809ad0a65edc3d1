"""Reads and checks the section `measure` of a study, and applies its built-in measures to a trial."""

import inspect
from collections.abc import Mapping
from typing import Any

from .....games.theory.equilibrium import NoClosedFormError
from .....topology._support.plugins import check_reference
from .....topology._support.values.mappings import without
from ....answers.columns import examined_players, outcome_rows
from ....runs.trained.names import planned_models
from ...definition.study_file import StudyError
from ...rows import Selection, selects
from ..alone import alone_columns
from ..metric_references import OBJECT, ROLE, reference_of
from ..run_columns import method_columns, run_columns, setup_columns
from .catalogue import TRIAL_MEASURES
from .declaration import Figures
from .played import Played

_WHERE = "where"
"""The option of every built-in measure that restricts it to some points of the study."""


def measured(played: Played, measures: Mapping[str, Any]) -> Figures:
    """Computes the built-in metrics of a finished trial, and returns their values by column.

    The result has the columns that every trial has, and the columns of the built-in measures named in `measures`.
    """
    row = run_columns(played.outcome.figures())
    for name, options in built_in_measures(measures):
        measure = TRIAL_MEASURES[name]
        try:
            values = measure.read(played, **options)
        except NoClosedFormError:  # the trial still counts, with None for the values of this measure
            values = dict.fromkeys(measure.columns)
        except StudyError as error:
            raise StudyError(f"measure {name} {error}") from None
        row.update(values if isinstance(values, dict) else zip(measure.columns, values, strict=True))
    for column, value in setup_columns(played.game, played.derived).items():
        row.setdefault(column, value)
    scored = [one for one in examined_players(played.outcome) if one.accuracy is not None or one.rmse is not None]
    row |= alone_columns(outcome_rows(scored))
    return row | method_columns(played.experiment, planned_models(played.experiment, played.game))


def built_in_measures(measures: Mapping[str, Any]) -> list[tuple[str, Mapping[str, Any]]]:
    """Returns the name and the options of each built-in measure that a study's section `measure` lists."""
    return [(reference["kind"], without(reference["options"], _WHERE)) for reference in _built_in(measures).values()]


def declared_columns(measures: Mapping[str, Any]) -> list[str]:
    """Returns the columns that the built-in measures among `measures` fill."""
    return [column for name, _ in built_in_measures(measures) for column in TRIAL_MEASURES[name].columns]


def _built_in(measures: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the reference of each built-in measure, by its key in the section."""
    own = user_metrics(measures)
    return {name: reference_of(name, entry) for name, entry in measures.items() if name not in own}


def has_single_players(measures: Mapping[str, Any]) -> bool:
    """Returns whether a study's table has columns of single players, such as `accuracy_3`."""
    return any(options.get("single") for _, options in built_in_measures(measures))


def measure_selections(measures: Mapping[str, Any]) -> dict[str, Selection]:
    """Returns the option `where` of each built-in measure, which is empty if the measure applies to all points."""
    return {name: reference["options"].get(_WHERE, {}) for name, reference in _built_in(measures).items()}


def measures_at(measures: Mapping[str, Any], values: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the entries of a study's section `measure` that apply to the point with these varied values.

    A tuning trial has values only for the keys in `tune.for`, so a `where` that names another key never selects it.
    """
    selections = measure_selections(measures)
    return {name: entry for name, entry in measures.items() if selects(selections.get(name, {}), values)}


def user_metrics(measures: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the user-defined metrics among the entries of a study's section `measure`."""
    return {
        name: entry
        for name, entry in measures.items()
        if callable(entry) or reference_of(name, entry).get("kind") not in TRIAL_MEASURES
    }


def require_measures(measures: Mapping[str, Mapping[str, Any]]) -> None:
    """Checks the names and options of measures, without importing the user's modules.

    Raises:
        UnknownNameError: there is no such measure.
        StudyError: a measure does not accept the given options.
    """
    for name, entry in user_metrics(measures).items():
        if OBJECT not in (reference := reference_of(name, entry)):
            check_reference(ROLE, reference, TRIAL_MEASURES)
    for name, where in measure_selections(measures).items():
        if not isinstance(where, Mapping):
            raise StudyError(f"measure.{name}.where is {where!r:.60}, expected varied keys with their values")
    for name, options in built_in_measures(measures):
        signature = inspect.signature(TRIAL_MEASURES[name].read)
        try:
            signature.bind(None, **options)
        except TypeError as error:
            taken = [p.name for p in signature.parameters.values() if p.kind is p.KEYWORD_ONLY]
            raise StudyError(f"measure {name}: {error}; it takes {', '.join(taken) or 'no options'}") from None
        if "gap" in signature.parameters and sum(v is not None for v in options.values()) != 1:
            raise StudyError(
                f"measure {name} has {dict(options)}, expected one target: gap (nats), error (root mean square), or "
                "floors (multiples of the predicted noise floor)"
            )
