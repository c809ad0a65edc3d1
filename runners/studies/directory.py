"""Reads and writes the directory of a study."""

import json
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from datetime import UTC, datetime
from itertools import count
from pathlib import Path
from typing import Any

from ...topology._support.json_text import load_json
from ...topology._support.permissions import make_private
from ...topology._support.values.mappings import without
from ..experiments.default_models import base_kind
from ..experiments.experiment import DESCRIPTIVE_KEYS
from ..runs.outdated import outdated_experiment
from ..runs.provenance import about
from ..runs.writer import parquet_bytes
from ..storage.atomic import write_whole
from ..storage.credentials import without_credentials
from ..storage.directory import is_vacant, only_writer, write_format
from ..storage.file_names import readable
from ..storage.formats import current_candidate, current_trial, may_be_mislabelled, metric_columns_of
from ..storage.paths import RunPath, listing, new_folder, run_path
from ..storage.stored import STUDY_FILES, Stored, directory_of, holds_study
from .columns.trial_results import FAILED, PLAYER_CURVES, Result, table_of_curves, tabulate
from .definition.loading import dump_study, load_study, parse_study, refuse_run
from .definition.overwrites import applying_order
from .definition.study_file import StudyError, StudyFile
from .definition.varied_keys import all_variants
from .log import warn
from .ranking.budgets import budgets_of
from .ranking.fairness import fairness_notes
from .results import MAIN_FIGURES, Study
from .tuning.record import Candidate, Tuning

TUNING_FOLDER = "tuning"
"""The folder of a study that holds the trials on validation rows."""

REVIEW = "review"
"""The optional key under which a trial's result holds a `Review` of the trial's settings.

This review covers the settings whose effect is known only after the trial has been played.
"""

_WARNINGS = "warnings.json"

_TUNING = "tuning.json"
"""The file with the candidates of `tune`, their validation scores and the choices."""

_PLAYED = "played.yaml"
"""A copy of `study.yaml`, which still describes the stored trials after the user has edited that file."""

RESULT_FILES = (
    "trials",
    _TUNING,
    TUNING_FOLDER,
    _WARNINGS,
    "table.parquet",
    "points.parquet",
    "curves.parquet",
    "report.html",
    _PLAYED,
)
"""The files and folders with results, apart from figures. Removed in this order, none outlives what it depends on."""

DEFINING_FILES = ("inputs.json", "about.json", "study.yaml")
"""The other files of a study. The last one marks a directory as that of a study."""


def as_study(source: Stored) -> Study:
    """Returns a `Study` as it is, and reads anything else with `read_study`."""
    return source if isinstance(source, Study) else read_study(source)


def read_study(path: Stored) -> Study:
    """Reads the finished trials from the directory of a study. The study may be complete, running or killed.

    If a trial's file cannot be read, the trial counts as not played. The problem is logged and listed in `Study.notes`.

    Arguments:
        path: the directory, its URL, or a `Study` to read again.

    Raises:
        StudyError: the path is not a study directory, or its study.yaml is damaged.
        NewerVersionError: a newer version of the program wrote it.
        StorageError: the storage of the URL cannot be reached.
    """
    where = directory_of(path, "a Study")
    if not holds_study(where):
        refuse_run(where)
        raise StudyError(f"{where} is not a study directory: it holds no study.yaml")
    file = load_study(where / "study.yaml")
    results, notes = read_trials(where, file)
    if mislabelled := _count_mislabelled(where, file, results):
        notes += (
            f"{mislabelled} trials were played by an earlier version, in which a varied mapping replaced a varied key "
            "inside it, so the table shows values that were not played; play the study again with another --out",
        )
        warn(notes[-1])
    return _study_of(where, file, results, notes)


def _count_mislabelled(where: RunPath, study: StudyFile, results: Iterable[Result]) -> int:
    """Returns the number of trials whose rows show a value of a varied key that was not played."""
    try:
        order = applying_order(study, all_variants(study))
    except ValueError:  # A study that cannot be played again can still be read.
        return 0
    if order == list(study.vary) or not holds_outdated_study(where):
        return 0
    return sum(map(may_be_mislabelled, results))


def _study_of(where: RunPath, file: StudyFile, results: Sequence[Result], notes: Sequence[str] = ()) -> Study:
    notes = (*_read_warnings(where), *notes, *fairness_notes(file, results))
    tables = tabulate(results, budgets_of(file.budget))
    by_player = table_of_curves(results, PLAYER_CURVES)
    return Study(where, file, file.planned, *tables, notes, read_tuning(where, file), _players=by_player)


def write_tuning(where: RunPath, tuning: Tuning) -> None:
    """Stores the candidates of a study and the choices among them."""
    write_file(where / _TUNING, (json.dumps(without_credentials(asdict(tuning)), indent=1) + "\n").encode())


def read_tuning(where: RunPath, study: StudyFile) -> Tuning | None:
    """Returns the candidates of a study and the choices among them, or None if no choice has been made."""
    file = where / _TUNING
    if not file.is_file():
        return None
    offered = [] if study.tune is None else [one for ones in study.tune.candidates.values() for one in ones]
    try:
        stored = load_json(file, dict)
        candidates = []
        for one in stored["candidates"]:
            settings = current_candidate(one["settings"], offered, base_kind)
            candidates.append(Candidate(**one | {"settings": settings}))
        return Tuning(stored["objective"], stored["seeds"], tuple(candidates))
    except (ValueError, LookupError, TypeError) as error:
        raise StudyError(f"{file} is damaged ({error}); remove it and resume the study") from None


def write_warnings(where: RunPath, messages: Sequence[str]) -> None:
    """Stores the warnings about settings without effect. These warnings become `Study.notes`."""
    if messages or (where / _WARNINGS).is_file():
        write_file(where / _WARNINGS, _json(messages))


def _read_warnings(where: RunPath) -> tuple[str, ...]:
    file = where / _WARNINGS
    try:
        return tuple(map(str, load_json(file))) if file.is_file() else ()
    except (ValueError, TypeError) as error:
        return (f"{file} is damaged ({error}), so warnings about settings are missing",)


def read_trials(where: RunPath, study: StudyFile) -> tuple[list[Result], tuple[str, ...]]:
    """Returns the results of all finished trials, and a note for each file that cannot be read."""
    results, notes = dict[int, Result](), list[str]()
    renamed = metric_columns_of(vars(study))
    for file in listing(where / "trials"):
        if file.suffix != ".json":
            continue
        try:
            result = current_trial(load_json(file), study.vary, renamed)
            results[result["row"]["trial"]] = result
        except (ValueError, LookupError, TypeError, AttributeError) as error:
            notes.append(f"{file} is damaged ({error}), and its trial counts as not played")
            warn(notes[-1])
    return list(results.values()), tuple(notes)


def finished_trials(where: RunPath, study: StudyFile) -> list[Result]:
    """Returns the results of the trials that succeeded."""
    results = read_trials(where, study)[0]
    return [one for one in results if one["row"]["outcome"] != FAILED]


@contextmanager
def open_study(path: RunPath | str | None, study: StudyFile) -> Iterator[RunPath]:
    """Opens a new or existing study directory for writing, and locks it against other processes.

    The directory holds `study.yaml`, `about.json`, `trials/NUMBER.json`, and the Parquet tables `table`, `points` and
    `curves`. A trial is finished once its file exists. Files are written atomically, so a killed study can always be
    resumed.

    Arguments:
        path: the directory, or its URL; a new directory `runs/study-NAME-TIME` if None.
        study: the study definition, with its experiment written out.

    Raises:
        StudyError: the directory holds another study or other files, or cannot be written to.
        BusyError: another process plays this study.
        StorageError: the storage of the URL cannot be reached, or a link leads out of the directory.
    """
    with lock_study(path, study.name) as where:
        refuse_other(where, differing_keys(where, study))
        write_definition(where, study)
        yield where


@contextmanager
def lock_study(path: RunPath | str | None, name: str) -> Iterator[RunPath]:
    """Creates and locks a directory like `open_study`, but neither checks nor writes the definition."""
    where = run_path(new_study_folder(name) if path is None else path)
    require_place(where)
    with _writing(where):
        make_private(where)
    with only_writer(where):
        _keep_handwritten_definition(where)
        yield where


def write_definition(where: RunPath, study: StudyFile) -> None:
    """Stores the definition of a study. Any trials in the directory must be those of this definition."""
    text = dump_study(study)
    for file in (where / "study.yaml", where / _PLAYED):
        if not file.is_file() or file.read_text("utf-8") != text:
            write_file(file, text.encode())
    if not (where / "about.json").is_file():
        write_about(where, study)
    else:
        write_format(where)


def played_definition(where: RunPath) -> RunPath:
    """Returns the file that defines the trials in a directory."""
    return where / (_PLAYED if (where / _PLAYED).is_file() else "study.yaml")


def holds_outdated_study(where: RunPath) -> bool:
    """Returns whether a directory holds a study of a release before 0.11."""
    return holds_study(where) and outdated_experiment(played_definition(where)) is not None


def write_about(where: RunPath, study: StudyFile) -> None:
    """Stores the current time, command and versions as those with which a study began."""
    write_file(where / "about.json", _json(about(study.seed)))


def new_study_folder(name: str) -> Path:
    """Creates and returns a new directory `runs/study-NAME-TIME`."""
    return new_folder(Path("runs"), f"study-{readable(name)}-{datetime.now(UTC):%Y%m%d-%H%M%S}")


def require_place(where: RunPath) -> None:
    """Raises `StudyError` unless a directory is unused or already holds a study."""
    if not holds_study(where) and not is_vacant(where):
        raise StudyError(f"{where} exists already and holds no study.yaml; choose another --out, or move it away")


def _keep_handwritten_definition(where: RunPath) -> None:
    """Copies a `study.yaml` that the user has written, because a study replaces it by its complete definition.

    Raises:
        StudyError: the study would replace another file beside it.
    """
    file = where / "study.yaml"
    has_begun = any((where / name).exists() for name in ("about.json", _PLAYED, "trials"))
    if has_begun or not file.is_file():
        return
    content = file.read_bytes()
    study = load_study(file)
    if content == dump_study(study).encode():  # The study was killed right after it had written the file.
        return
    figures = [f"{name}.{kind}" for name in study.figures or (*MAIN_FIGURES, "objective") for kind in ("png", "svg")]
    for name in sorted({*STUDY_FILES, *figures, "report.html"} - {file.name, ".lock", ".lease"}):
        if (where / name).exists():
            raise StudyError(f"{where / name} exists already, and the study would replace it; choose another --out")
    copies = (where / f"study-original-{number}.yaml" for number in count(1))
    copy = next(one for one in copies if not one.exists() or one.read_bytes() == content)
    write_file(copy, content)
    warn(f"the study stores its settings in {file}, so your file is kept as {copy}")


def write_trial(where: RunPath, result: Result) -> None:
    """Writes the result of a finished trial to its own file in the study's directory."""
    write_file(where / "trials" / f"{result['row']['trial']:06d}.json", _json(result))


def write_tables(where: RunPath, file: StudyFile, results: Iterable[Result]) -> Study:
    """Rewrites the tables of a study, and returns the study."""
    study = _study_of(where, file, list(results))
    for name, table in (("table", study.table), ("curves", study.curves), ("points", study.points)):
        if (content := parquet_bytes(table)) is not None:
            write_file(where / f"{name}.parquet", content)
    return study


def write_file(file: RunPath, content: bytes) -> None:
    """Writes a file atomically, and creates its folder if necessary."""
    with _writing(file.parent):
        file.parent.mkdir(parents=True, exist_ok=True)
        write_whole(file, content)


@contextmanager
def _writing(folder: RunPath) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        why = error.strerror or error
        raise StudyError(f"{folder} cannot be written to: {why}; fix that, or choose another --out") from None


def differing_keys(where: RunPath, study: StudyFile) -> list[str]:
    """Returns the keys in which the study in a directory, if there is one, defines other trials than the given study.

    The two studies may differ in their texts and in how their results are presented.
    """
    if not holds_study(where):
        return []
    stored = parse_study(dump_study(load_study(played_definition(where)))).whole()  # with all of today's keys
    before, now = _keys_of_trials(stored), _keys_of_trials(parse_study(dump_study(study)))  # without credentials
    return [key for key in before if before[key] != now[key]]


def _keys_of_trials(study: StudyFile) -> dict[str, Any]:
    """Returns the keys of a study that define its trials. The order of the keys in `set` and `vary` matters."""
    presentation = {"description", "figures", "objective", "target_pooled", "claim", "budget"}
    keys = study.model_dump(by_alias=True, exclude=presentation)
    keys["experiment"] = without(keys["experiment"], *DESCRIPTIVE_KEYS)
    return keys | {"set": list(study.settings.items()), "vary": list(study.vary.items())}


def refuse_other(where: RunPath, differing: Sequence[str]) -> None:
    """Raises `StudyError` if there are `differing_keys`."""
    if differing:
        raise StudyError(
            f"{where} holds another study: {', '.join(differing)} differ{'' if len(differing) > 1 else 's'}; "
            "choose another --out, or resume the stored study by giving its directory"
        )


def _json(value: Any) -> bytes:
    return (json.dumps(value, allow_nan=False) + "\n").encode()
