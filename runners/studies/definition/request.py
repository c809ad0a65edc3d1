"""Combines the definition of a study with the arguments of `study`."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ...experiments.files.python_values import Settings
from ...storage.paths import RunPath, run_path
from ...storage.stored import Stored, directory_of, holds_study
from ..columns.metric_references import metric_entries, stored_entries
from .loading import load_study, parse_study
from .study_file import StudyError, StudyFile

type _Source = str | RunPath | Mapping[str, Any]


@dataclass(frozen=True)
class StudyRequest:
    """A study as the caller asks for it.

    Arguments:
        source: the name, path or mapping from which the definition was read.
        file: the definition, with the caller's settings, metrics, objective and seed.
        measures: the entries of `file.measure`, in which the caller's Python objects replace their stored references.
        out: the directory of the study, or None for a new one.
        resumed: whether `source` is the directory of a study.
        accepts_unused: whether settings may have no effect, as in a stored study or in one task of a benchmark.
    """

    source: _Source
    file: StudyFile
    measures: dict[str, Any]
    out: RunPath | str | None
    resumed: bool
    accepts_unused: bool


def read_request(
    source: Stored | Mapping[str, Any] | StudyFile,
    *,
    out: RunPath | str | None,
    settings: Settings,
    measure: Any,
    objective: str | None,
    seed: int | None,
    target_pooled: float | None = None,
) -> StudyRequest:
    """Loads a study, and applies the caller's arguments to it. These are described in `study`."""
    source = _plain_source(source)
    if isinstance(source, Mapping):
        file = parse_study(source, settings=settings)
        listed_metrics = _entries(source.get("measure", ()))
        resumed = False
    else:
        file = load_study(source, settings)
        listed_metrics = {}
        resumed = holds_study(run_path(source))
        if resumed and out is None:
            out = source
    added_metrics = _entries(measure)
    file = _overridden(file, added_metrics, {"objective": objective, "target_pooled": target_pooled}, seed)
    measures = _with_objects(file.measure, listed_metrics | added_metrics)
    return StudyRequest(source, file, measures, out, resumed, accepts_unused=resumed)


def _plain_source(source: Stored | Mapping[str, Any] | StudyFile) -> _Source:
    if isinstance(source, StudyFile):
        return source.model_dump(mode="json", by_alias=True)
    if isinstance(source, str | RunPath | Mapping):
        return source
    return directory_of(source, "a Study").absolute()  # A relative path could be the name of a built-in study.


def _entries(measure: Any) -> dict[str, Any]:
    try:
        return metric_entries(measure)
    except ValueError as error:
        raise StudyError(f"measure: {error}") from None


def _overridden(file: StudyFile, metrics: dict[str, Any], keys: dict[str, Any], seed: int | None) -> StudyFile:
    changes = {key: value for key, value in keys.items() if value is not None}
    if metrics:
        changes["measure"] = file.measure | metrics
    if changes:
        file = parse_study(file.model_dump(by_alias=True) | changes)
    if seed is None:
        return file
    if seed < 0:
        raise StudyError(f"seed is {seed}, expected a whole number of at least 0")
    return file.model_copy(update={"seed": seed})


def _with_objects(stored: dict[str, Any], given: Mapping[str, Any]) -> dict[str, Any]:
    """Replaces stored references by the caller's Python objects, unless a setting has changed their entries."""
    objects = {name: entry for name, entry in given.items() if callable(entry)}
    kept = {name: objects[name] for name, entry in stored_entries(objects).items() if stored.get(name) == entry}
    return stored | kept
