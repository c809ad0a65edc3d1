"""Loading of experiments from YAML files and dictionaries, and their serialisation to YAML."""

import copy
import re
from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter, ValidationError

from ....topology import UnknownNameError
from ....topology._support.input_files import Given
from ....topology._support.notes import Note, Remedy, in_python
from ....topology._support.values.mappings import without
from ...engines.capabilities import EXECUTION_KEYS, runner_uses
from ...storage.cache_references import with_cache_paths, with_cache_references
from ...storage.directory import format_of, has_consent, require_readable
from ...storage.formats import current_draft, current_experiment, is_written_out, was_repaired
from ...storage.paths import RunPath, run_path
from ..default_models import base_kind
from ..experiment import (
    Experiment,
    ExperimentError,
    as_stored,
    bound_to_run,
    has_auto_moves,
    inputs_of,
    left_out,
    runner_of,
)
from ..left_out import AUTO, without_keys
from ..sections.cluster import ClusterSection
from ..sections.observe import ObserveSection
from ..sections.topology.graph import with_chosen_self_weight
from .built_in import built_in_list, built_in_names, built_in_text
from .code_record import require_same_code, with_recorded_encoders
from .hub_record import recorded_snapshots
from .input_record import require_unambiguous, search_beside, verified_search
from .inputs import SEARCH, Inputs, Search, locate, normalised, with_objects_named
from .overrides import (
    Override,
    given_by,
    is_among,
    override,
    put_key,
    setting_key,
    unknown_key,
    with_settings,
)
from .plain_yaml import YamlError, dump_yaml, read_yaml
from .python_values import Settings, overrides_of, plain_settings
from .replaced_graph import with_replaced_graph
from .written_file import is_stored_file, is_written_file, paths_in_settings, pinned_inputs

_SEARCH_TYPE = TypeAdapter(Search)


def experiment_names() -> dict[str, str]:
    """Returns the description of each built-in experiment, sorted by name."""
    return built_in_names("experiments")


def load_experiment(
    source: str | RunPath | Mapping[str, Any] | Experiment, settings: Settings | None = None, *, to_play: bool = True
) -> Experiment:
    """Loads a built-in experiment, a YAML file or a dictionary, and applies settings to it.

    A relative path of an input is looked up in the working directory and in the folder of the YAML file. If these
    hold different files, it is refused, but a file that `nashgossip run PATH` wrote takes the one in its own folder.

    A file may use dotted keys, such as `play.moves`. If `settings` choose another engine, the keys of the file that
    only control the execution on its own engine, such as `play.rate` and `cluster`, are dropped. So are the keys of
    a built-in experiment that `settings` leave without effect.

    Arguments:
        source: a name from `experiment_names()`, the path or URL of a YAML file, a dictionary as for
            `run_experiment`, or an `Experiment`.
        settings: overrides, such as `{"play.moves": 20}` or `["play.moves=20"]`. Each replaces the whole value of its
            key, so `{"play": {"moves": 20}}` resets the other keys of `play`.
        to_play: whether the experiment will be played. If so, and if the file names a Ray cluster, `settings` must name
            that cluster too, because the owner of a cluster can run code on the machines that join it. Remote trackers
            in `observe` must be named in `settings` too, except when resuming a run that was already allowed to use
            them.

    Raises:
        UnknownNameError: there is neither a built-in experiment nor a file of this name.
        StorageError: the storage of the URL cannot be reached with what is installed.
        ExperimentError: the file cannot be read, a key or value is invalid (the nearest key is suggested), or the file
            names a Ray cluster or a remote tracker that `settings` does not confirm.
        NewerVersionError: the file belongs to a run of a newer version.
    """
    settings = overrides_of(settings)
    if isinstance(source, Experiment):
        return experiment_of(reloadable_content(source), source.name, settings)
    if isinstance(source, Mapping):
        content = {"name": "experiment", **plain_settings(source)}
        return experiment_of(content, "the dictionary", settings)
    if not isinstance(source, str | RunPath):
        raise TypeError(
            f"expected the name, file or dictionary of an experiment, got {type(source).__name__}; to play a run "
            "again, pass run.experiment, and to continue it, use nashgossip resume"
        )
    where = run_path(source)
    source = str(source)
    if isinstance(where, Path) and source in built_in_list("experiments"):
        return _built_in(source, settings)
    if not where.is_file():
        if where.suffix in (".yaml", ".yml"):
            raise ExperimentError(f"there is no file {source}; `nashgossip list` shows the built-in experiments")
        raise UnknownNameError("experiment", source, experiment_names())
    search = replace(search_beside(where), pinned=pinned_inputs(where, settings))
    experiment = _load_file(where, settings, search, to_play=to_play, source=source)
    only_describes_run = not to_play and is_stored_file(where)  # Its checksums choose among namesakes.
    if experiment.data.where != "players" and not only_describes_run:  # This process must not read the players' files.
        require_unambiguous(inputs_of(experiment), paths_in_settings(settings))
    return experiment


def load_stored(
    directory: RunPath,
    settings: Sequence[Override] = (),
    *,
    to_play: bool = False,
    needs: tuple[str, ...] = ("",),
    may_be_repaired: bool = False,
) -> Experiment:
    """Loads the experiment of a run, with the input files, networks and secret releases that it was played with.

    Arguments:
        directory: the run.
        settings, to_play: see `load_experiment`.
        needs: the prefixes of the keys whose inputs must be present and unchanged; by default all. A star stands
            for any name.
        may_be_repaired: whether the user's code may have changed, apart from encoders.

    Raises:
        ExperimentError: a needed input is missing, or it or the user's code has changed; see also `load_experiment`.
    """

    def is_needed(key: str) -> bool:
        return any(fnmatchcase(key, f"{prefix}*") for prefix in needs)

    where = directory / "experiment.yaml"
    search = search_beside(where)
    experiment = _load_file(where, list(settings), search, to_play=to_play, source=str(where))
    names = {normalised(one.name) for one in inputs_of(experiment).entries if is_needed(one.key)}
    search, problem = verified_search(directory, search, names)
    if problem is not None:
        raise ExperimentError(problem)
    search = replace(search, snapshots=recorded_snapshots(directory, names, to_play=to_play))
    if search.pinned or search.snapshots:
        experiment = _load_file(where, list(settings), search, to_play=to_play, source=str(where))
    if not may_be_repaired:
        require_same_code(experiment, directory, is_needed)
    experiment = with_recorded_encoders(experiment, directory, is_needed)
    return as_stored(bound_to_run(experiment, directory), repairs=was_repaired(directory))


def _built_in(name: str, settings: Sequence[Override]) -> Experiment:
    """Loads a built-in experiment, without those of its own keys that the settings leave without effect."""
    text = built_in_text("experiments", name)
    experiment = parse_experiment(text, name, settings)
    if not settings:
        return experiment

    from ..conditions import ignored_in, review_settings  # It imports SciPy, which loading does not otherwise need.

    asked = {setting_key(setting) for setting in settings} - experiment.variants.keys()
    idle = [key for key in ignored_in(review_settings(experiment)) if not is_among(key, asked)]
    if not idle:
        return experiment
    return experiment_of(without_keys(reloadable_content(experiment), idle), name)


def _load_file(
    where: RunPath, settings: Sequence[Override] | None, search: Search, *, to_play: bool, source: str
) -> Experiment:
    require_readable(where.parent, format_of(where.parent))
    try:
        text = where.read_text(encoding="utf-8")
    except (OSError, UnicodeDecodeError) as error:
        raise ExperimentError(f"{where} cannot be read as text: {error}") from None
    stored = is_stored_file(where)
    content: dict[str, Any] = {"name": file_name(where), **_read_mapping(text, source, stored=stored)}
    content = current_experiment(content, where.parent if stored else None, base_kind=base_kind)
    if is_written_file(where):
        content = current_draft(content)
    content[SEARCH] = vars(search)
    experiment = experiment_of(content, source, settings)
    if to_play:
        observed = has_consent(where) and experiment.observe == experiment_of(content, source).observe
        _require_consent(experiment, source, settings or [], observed=observed)
    return experiment


def parse_experiment(
    text: str, source: str = "the experiment", settings: Sequence[Override] | None = None
) -> Experiment:
    """Parses an experiment from YAML text; see `experiment_of`."""
    return experiment_of(_read_mapping(text, source), source, settings)


def experiment_of(
    content: dict[str, Any], source: str = "the experiment", settings: Sequence[Override] | None = None
) -> Experiment:
    """Applies settings to a mapping of plain values, and validates the result as an experiment.

    Runs and the trials of studies both get their experiments here, so that a setting has the same meaning in both.
    `source` is the name by which error messages refer to the experiment.

    Raises:
        ExperimentError: a key or value is invalid. The nearest key is suggested.
    """
    experiment = _with_settings(content, source, settings)
    # If the graph was written out with all defaults, only the settings are the user's choice.
    has_defaults = is_written_out(content) and _has(content, "topology", "isolated")
    is_in_file = _has(content, "alpha", "self_weight") and not has_defaults
    if is_in_file or any(setting_key(one).startswith("alpha") and "self_weight" in str(one) for one in settings or ()):
        return with_chosen_self_weight(experiment)
    return experiment


def _has(content: Mapping[str, Any], section: str, key: str) -> bool:
    return f"{section}.{key}" in content or (isinstance(content.get(section), dict) and key in content[section])


def _with_settings(content: dict[str, Any], source: str, settings: Sequence[Override] | None) -> Experiment:
    search = _search_in(content, source)
    content = without(content, SEARCH)
    content = _nested(content, source)
    settings = settings or []
    try:
        applied = with_settings(content, settings)
    except ValidationError as error:  # The variants are invalid.
        raise _invalid(error, source, Inputs()) from None
    graph = {}
    if applied.get("topology") != content.get("topology"):
        sections = (applied.get("topology"), content.get("topology"), given_by(settings, content).get("topology"))
        graph["topology"] = with_replaced_graph(*sections, partial(_validated, content, search, source))
    applied |= graph
    runner = runner_of(applied)
    if runner != runner_of(content):
        applied = with_settings(_moved_to(runner, content), settings) | graph
    return _validated(applied, search, source)


def dump_experiment(experiment: Experiment) -> str:
    """Returns the experiment as YAML, with all defaults included and with input paths as the user wrote them.

    Derived settings are known only after `prepare`. Before it, their keys are written with the general defaults.
    """
    return dump_yaml(with_cache_references(written_content(experiment)))


def written_content(experiment: Experiment) -> dict[str, Any]:
    """Returns the experiment as a mapping for storage, with its paths as the user wrote them."""
    return inputs_of(experiment).restored(experiment.model_dump(mode="json"))


def open_content(experiment: Experiment) -> dict[str, Any]:
    """Returns `written_content` without the keys that the user left out and that may still be derived."""
    content = without_keys(written_content(experiment), left_out(experiment))
    if has_auto_moves(experiment):
        content["play"] = {**content["play"], "moves": AUTO}
    return content


def reloadable_content(experiment: Experiment) -> dict[str, Any]:
    """Returns the experiment as a mapping that also has its objects, and the folders in which its files are searched.

    Given this mapping, `experiment_of` finds the same input files again, even in another process.
    """
    inputs = inputs_of(experiment)
    return open_content(experiment) | {SEARCH: vars(replace(inputs.search, objects=inputs.objects))}


def reloadable_text(experiment: Experiment) -> str:
    """Returns `reloadable_content` as YAML for `parse_experiment`, with the content of each object in Base64."""
    content = reloadable_content(experiment)
    search = {key: value for key, value in content[SEARCH].items() if value}
    search["objects"] = {name: b64encode(one.content()).decode() for name, one in content[SEARCH]["objects"].items()}
    return dump_yaml(content | {SEARCH: search})


def as_written(experiment: Experiment) -> Experiment:
    """Returns the experiment with its objects, and with its input paths as the user wrote them."""
    inputs = inputs_of(experiment)
    if all(one.path == one.name for one in inputs.entries):
        return experiment
    written = Experiment.model_validate(with_objects_named(written_content(experiment), inputs.objects))
    written._inputs = Inputs(entries=tuple(one for one in inputs.entries if one.name in inputs.objects))
    return written


def file_name(where: RunPath) -> str:
    """Derives the default name of an experiment from the name of its file."""
    return re.sub(r"[^A-Za-z0-9_.-]+", "-", where.stem).strip("-_.")[:64] or "experiment"


def _moved_to(runner: Any, content: dict[str, Any]) -> dict[str, Any]:
    """Returns the mapping of an experiment without the keys that tell its own engine, but not `runner`, how to run."""
    own = str(runner_of(content))
    unused = {key for key in EXECUTION_KEYS if runner_uses(own, key) and not runner_uses(str(runner), key)}
    kept = without(content, *unused)
    if isinstance(kept.get("play"), dict):
        kept["play"] = {key: value for key, value in kept["play"].items() if f"play.{key}" not in unused}
    return kept


def _validated(content: dict[str, Any], search: Search, source: str) -> Experiment:
    """Finds the input files of a mapping, and validates it as an experiment."""
    inputs = Inputs()
    try:
        content, inputs = locate(with_cache_paths(content), search)
        experiment = Experiment.model_validate(content)
    except ValidationError as error:
        raise _invalid(error, source, inputs) from None
    experiment._inputs = inputs
    return experiment


def _search_in(content: Mapping[str, Any], source: str) -> Search:
    try:
        search = _SEARCH_TYPE.validate_python(content.get(SEARCH, {}))
    except ValidationError:
        raise ExperimentError(f"{source}: {unknown_key(SEARCH)}") from None
    encoded = {name: text for name, text in search.objects.items() if not isinstance(text, Given)}
    decoded = {name: Given.of_bytes(Path(name).name, b64decode(text)) for name, text in encoded.items()}
    return replace(search, objects={**search.objects, **decoded})


def _require_consent(experiment: Experiment, source: str, settings: Sequence[Override], *, observed: bool) -> None:
    """Raises `ExperimentError` if the experiment file names a Ray cluster or remote tracker without user consent.

    The user consents by naming the same cluster or tracker in `settings`.

    `experiment` has `settings` applied. `observed` is true if this run has already sent metrics to the same trackers.
    """
    allowed: dict[str, Any] = {}
    for setting in settings:
        if setting_key(setting) not in experiment.variants:
            override(allowed, setting)
    cluster = ClusterSection.model_validate(allowed.get("cluster", {}))
    observe = ObserveSection.model_validate(allowed.get("observe", {}))
    address, on_ray = experiment.cluster.address, experiment.play.runner == "ray" or experiment.data.where == "players"
    if on_ray and address not in (None, "auto", "local", cluster.address):
        raise _lacking_consent(
            f"{source} names the Ray cluster {address}, whose owner could run code on this machine",
            Remedy("cluster.address", address),
            Note("play here with ", Remedy("cluster.address", "local")),
        )
    mlflow, wandb = experiment.observe.mlflow, experiment.observe.wandb
    if mlflow.enabled and mlflow.tracking not in (None, observe.mlflow.tracking) and not observed:
        raise _lacking_consent(
            f"{source} names the MLflow store {mlflow.tracking}, whose owner would get the metrics of the run",
            Remedy("observe.mlflow.tracking", mlflow.tracking),
            Note("keep the metrics here with ", Remedy("observe.mlflow.tracking", None)),
        )
    if wandb.enabled and wandb.online and not observe.wandb.online and not observed:
        name = wandb.project if wandb.entity is None else f"{wandb.entity}/{wandb.project}"
        raise _lacking_consent(
            f"{source} names the project {name} of Weights & Biases, whose owner would get the metrics of the run",
            Remedy("observe.wandb.online", value=True),
            Note("keep the metrics here with ", Remedy("observe.wandb.online", value=False)),
        )


def _lacking_consent(risk: str, consent: Remedy, alternative: Note) -> ExperimentError:
    """Returns an error that is worded for Python. The terminal words it again for the command."""
    return ExperimentError(in_python(Note(risk, "; if you trust them, add ", consent, ", else ", alternative)))


def _read_mapping(text: str, source: str, *, stored: bool = False) -> dict[str, Any]:
    try:
        content = read_yaml(text, stored=stored)
    except YamlError as error:
        raise ExperimentError(f"{source} is not YAML: {error}") from None
    if not isinstance(content, dict):
        what = "nothing" if content is None else type(content).__name__
        raise ExperimentError(f"{source} holds {what}, expected keys such as topology and model")
    return content


def _nested(content: dict[str, Any], source: str) -> dict[str, Any]:
    """Returns the mapping with its dotted keys, such as `play.moves`, moved into their sections."""
    dotted = [key for key in content if isinstance(key, str) and "." in key]
    if not dotted:
        return content
    nested = copy.deepcopy(without(content, *dotted))
    for key in dotted:
        section, _, rest = key.partition(".")
        if isinstance(nested.get(section), dict) and rest in nested[section]:
            raise ExperimentError(f"{source} gives {key} twice, also as {rest!r} in {section!r}; remove one of them")
        put_key(nested, key, content[key])
    return nested


def _invalid(error: ValidationError, source: str, inputs: Inputs) -> ExperimentError:
    message = "; ".join(_explain(e) for e in error.errors()[:5])
    invalid = ExperimentError(Note(f"{source}: {message}", inputs.places_tried(error, message)))
    sentences: dict[str, str] = {}
    for one in error.errors():  # A key that accepts several types has an error for each.
        sentences.setdefault(_key_of(one), _explain(one))
    invalid.invalid_keys = sentences
    return invalid


def _key_of(error: Any) -> str:
    return ".".join(str(part) for part in error["loc"] if part not in ("float", "dict[str,float]"))


def invalid_value(key: str, error: Any) -> Note:
    """Words a pydantic error on a known key. The first part of the note is the same for all values that fail alike."""
    if error["type"] == "missing":
        return Note(f"{key} is missing", kind="missing key")
    value = f" (got: {error['input']!r:.60})" if not isinstance(error["input"], dict) else ""
    return Note(f"{key}: {error['msg'].removeprefix('Value error, ')}", value)


def _explain(error: Any) -> str:
    """Converts a pydantic error to a sentence that names the key."""
    key = _key_of(error)
    if error["type"] in ("extra_forbidden", "unexpected_keyword_argument"):
        return unknown_key(key)
    return invalid_value(key or "the experiment", error)
