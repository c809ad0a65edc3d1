"""Reads and writes study files, and applies settings to them."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from ....topology import UnknownNameError
from ....topology._support.names import did_you_mean
from ...experiments.default_models import base_kind
from ...experiments.experiment import ExperimentError
from ...experiments.files.built_in import built_in_names, built_in_text
from ...experiments.files.loading import experiment_names, file_name, invalid_value
from ...experiments.files.overrides import Override, setting_key, setting_value
from ...experiments.files.plain_yaml import YamlError, dump_yaml, read_yaml
from ...experiments.files.python_values import Settings, overrides_of
from ...experiments.files.written_file import is_stored_file
from ...experiments.sections.section import Section
from ...storage.credentials import without_credentials
from ...storage.directory import format_of, require_readable
from ...storage.formats import current_study
from ...storage.paths import RunPath
from ...storage.stored import Stored, directory_of, holds_run
from .inputs import experiment_beside
from .python_values import plain_study
from .study_file import FigureSection, StudyError, StudyFile, TuneSection, stored_measures


def _keys(section: type[Section]) -> list[str]:
    return [field.alias or name for name, field in section.model_fields.items()]


STUDY_KEYS = _keys(StudyFile)

_WHERE_KEYS_GO = "keys of the experiment go under `set` and `vary`; see docs/reference/study-keys.md for the keys"

_OF_EXPERIMENTS = ("name", "description", "mode", "measure", "variants")
"""The keys that both studies and experiments have. In `--set` they refer to the experiment, but see `is_study_key`."""


def study_names() -> dict[str, str]:
    """Returns a mapping from the name of each built-in study to its description, sorted by name."""
    return built_in_names("studies")


def claim_names() -> dict[str, str]:
    """Returns the built-in studies that check a published claim, as a sorted mapping from name to description."""
    return {name: claim for name, claim in study_names().items() if "\nclaim:\n" in built_in_text("studies", name)}


def refuse_run(where: RunPath) -> None:
    """Raises `StudyError` if the directory that was given as a study holds a run."""
    if holds_run(where):
        raise StudyError(f"{where} is a run, expected a study; compare makes a study of several runs")


def load_study(source: Stored, settings: Settings = ()) -> StudyFile:
    """Loads a built-in study, a YAML file or the directory of a study, and applies settings.

    An experiment is accepted too, as a study in which only the seed varies.

    Arguments:
        source: a name from `study_names()` or `experiment_names()`, or the path or URL of a file or of a directory that
            holds a `study.yaml`, or a `Study`.
        settings: strings `key=value`. A key that only studies have (`seeds=5`, `vary.KEY=[…]`, `measure.NAME={}`)
            changes the study, and any other key changes the experiment, as in `nashgossip run --set`. A dictionary
            of keys and values works too.

    Raises:
        UnknownNameError: there is no built-in study and no file of this name.
        StorageError: the storage of the URL cannot be reached.
        StudyError: the file cannot be read, or a key or value is invalid. The message suggests the nearest key.
        NewerVersionError: a newer version wrote the directory.
    """
    names, where = study_names(), directory_of(source, "a Study")
    source = str(source) if isinstance(source, str | RunPath) else str(where.absolute())
    if isinstance(where, Path) and source in names:
        return parse_study(built_in_text("studies", source), source, settings)
    if isinstance(where, Path) and source in experiment_names():
        return parse_study({"name": source, "experiment": source}, source, settings)
    if where.is_dir():
        where = where / "study.yaml"
        if not where.is_file():
            refuse_run(where.parent)
            raise StudyError(f"{source} is a directory without study.yaml, expected a study directory or a YAML file")
    if where.is_file():
        require_readable(where.parent, format_of(where.parent))
        try:
            text = where.read_text(encoding="utf-8")
        except (OSError, UnicodeDecodeError) as error:
            raise StudyError(f"{where} cannot be read as text: {error}") from None
        return parse_study(_file_content(text, where), str(where), settings)
    if where.suffix in (".yaml", ".yml"):
        raise StudyError(f"there is no file {source}; `nashgossip list` shows the built-in studies")
    raise UnknownNameError("study", source, [*names, *experiment_names()])


def parse_study(content: str | Mapping[str, Any], source: str = "the study", settings: Settings = ()) -> StudyFile:
    """Parses a study from YAML text or from a mapping.

    `source` names the origin in error messages. `settings` are applied as in `load_study`. Invalid content raises
    `StudyError`.
    """
    tree = plain_study(_read_mapping(content, source) if isinstance(content, str) else content)
    for setting in overrides_of(settings):
        apply_setting(tree, setting)
    try:
        return StudyFile.model_validate(tree)
    except ValidationError as error:
        raise StudyError(f"{source}: " + "; ".join(map(_explained, error.errors()[:5]))) from None


def dump_study(study: StudyFile) -> str:
    """Returns the study as YAML, with the defaults written out and without the credentials in its URLs."""
    return dump_yaml(without_credentials(study.model_dump(mode="json", by_alias=True)))


def _read_mapping(text: str, source: str, *, stored: bool = False) -> dict[str, Any]:
    try:
        content = read_yaml(text, stored=stored)
    except YamlError as error:
        raise StudyError(f"{source} is not YAML: {error}") from None
    if not isinstance(content, dict):
        what = "nothing" if content is None else type(content).__name__
        raise StudyError(f"{source} holds {what}, expected keys such as experiment and vary")
    return content


def _file_content(text: str, where: RunPath) -> dict[str, Any]:
    """Parses the text of a study file into a mapping. An experiment file gives a study of that experiment."""
    stored = is_stored_file(where)
    content = _read_mapping(text, str(where), stored=stored)
    name = content.get("name", file_name(where))
    sections = {str(key).partition(".")[0] for key in content}
    if "experiment" not in content and not sections.isdisjoint({"topology", "data"}):
        return {"name": name, "experiment": str(where)}
    content = current_study(content, base_kind)
    if "experiment" in content and not stored:
        content["experiment"] = experiment_beside(content["experiment"], where)
    return {"name": name, **content}


def is_study_key(key: str) -> bool:
    """Returns whether the key of a setting refers to the study, and not to its experiment."""
    first, _, rest = key.partition(".")
    if first in _OF_EXPERIMENTS:
        return bool(rest) and first in ("measure", "variants")  # as in `measure.NAME`
    return first in STUDY_KEYS


def apply_setting(tree: dict[str, Any], setting: Override) -> None:
    """Applies one setting to the mapping of a study, in place.

    If the key belongs to the experiment, it is stored in the study's section `set`.
    """
    key = setting_key(setting)
    try:
        value = setting_value(setting)
    except ExperimentError as error:
        raise StudyError(*error.args) from None
    first, _, rest = key.partition(".")
    if not is_study_key(key):
        first, rest = "set", key
    if rest:
        inner = stored_measures(tree.get(first)) if first == "measure" else tree.get(first)
        tree[first] = {**(inner if isinstance(inner, dict) else {}), rest: value}
    else:
        tree[first] = value


def _explained(error: Any) -> str:
    """Formats a pydantic error as a sentence, and suggests the nearest key for an unknown one."""
    key = ".".join(str(part) for part in error["loc"] if part != "[key]")
    if error["type"] != "extra_forbidden":
        return invalid_value(key or "the study", error)
    sections: dict[str, type[Section]] = {"figures": FigureSection, "tune": TuneSection}
    known = _keys(sections.get(error["loc"][0], StudyFile))
    hint = did_you_mean(str(error["loc"][-1]), known, cutoff=0.4)
    return f"unknown key {key!r}; {hint or _WHERE_KEYS_GO}"
