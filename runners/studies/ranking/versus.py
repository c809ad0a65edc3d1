"""Compares each setting of a study with a reference setting, for `nashgossip study --versus`."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, fields
from typing import Any

from ...experiments.files.plain_yaml import read_yaml
from ..columns.column_checks import require_columns
from ..definition.study_file import StudyError, StudyFile
from ..results import Study, leading_columns
from ..rows import has_values
from .mean_tests import Difference


def parse_reference(texts: Sequence[str], study: StudyFile) -> dict[str, Any]:
    """Parses texts `KEY=VALUE`, and raises `StudyError` unless the study plays these values."""
    reference = {}
    for key, _, text in (one.partition("=") for one in texts):
        require_columns(list(study.vary), [key], "the varied keys", "--versus")
        values = study.vary[key]
        reference[key] = text if text in values else read_yaml(text)
        if isinstance(values, list) and reference[key] not in values:
            raise StudyError(f"--versus has {key}={text}, expected one of: {', '.join(map(str, values))}")
    return reference


def differences_from(study: Study, reference: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Returns each other setting's `Study.difference` in the first of the `leading_columns`, as plain values.

    If there is none, `mean` is None and `test` gives the reason.
    """
    column, rows = next(iter(leading_columns(study)), None), []
    for point in study.points.to_pylist():
        if not has_values(point, reference):
            setting = {key: point[key] for key in study.varied}
            try:
                found = asdict(study.difference(setting, reference, column))
            except StudyError as error:
                found = dict.fromkeys(field.name for field in fields(Difference)) | {"test": str(error)}
            rows.append({"setting": setting, "column": column, **found})
    return rows
