"""Checks the keys and values by which `exclude`, `tune.reuse` and the option `where` of a measure select points."""

from collections.abc import Iterator, Mapping
from typing import Any

from ..columns.measures.section import measure_selections
from ..definition.study_file import StudyError, StudyFile
from ..rows import Selection, value_name


def selection_warnings(study: StudyFile, variants: Mapping[str, Any]) -> Iterator[str]:
    """Yields a warning for each selected value that is neither varied nor the choice of a variant.

    Such a value is no error, so that a part of a study can be played by shortening a list in `vary`.

    Raises:
        StudyError: a selection names a key that is not varied over a list.
    """
    for place, selection in _selections(study):
        for key, wanted in selection.items():
            if not isinstance(study.vary.get(key), list):
                raise StudyError(f"{place} has {key!r}, expected a key that has a list of values in vary")
            known = [*study.vary[key], *variants.get(key, ())]
            if place == "tune.reuse":
                known = list(map(value_name, known))
            values = wanted if isinstance(wanted, list) and wanted not in known else [wanted]
            for value in (value for value in values if value not in known):
                yield f"{place} has {key}={value}, which selects nothing; expected one of the values of vary.{key}"


def _selections(study: StudyFile) -> Iterator[tuple[str, Selection]]:
    for selection in study.exclude:
        yield "exclude", selection
    for name, where in measure_selections(study.measure).items():
        yield f"measure.{name}.where", where
    if study.tune is not None:
        yield "tune.reuse", {key: list(sources) for key, sources in study.tune.reuse.items()}
