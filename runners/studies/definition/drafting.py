"""Drafts the study of a data file or folder, whose experiment is the draft of `nashgossip run PATH`."""

import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ....games.data.sources.parsed import parsing_once
from ....topology._support.input_files import Given
from ...experiments.drafting.draft import Draft, draft_experiment, save_as_new
from ...experiments.drafting.file_kinds import has_generic_suffix, holds_results, names_data
from ...experiments.drafting.layout import Layout
from ...experiments.files.built_in import built_in_list
from ...experiments.files.overrides import Override, setting_key, with_settings
from ...experiments.files.plain_yaml import YamlError, dump_yaml, read_yaml
from ...experiments.sections.data.keys import DataSection
from ...storage.credentials import without_credentials
from .experiment_settings import Setting
from .graph_choices import GRAPHS, graph_choices
from .loading import STUDY_KEYS, apply_setting, is_study_key

_HEADER = "# Edit this file, and pass it to `nashgossip study`. docs/reference/study-keys.md lists all keys.\n"

_DRAFTED_SECTIONS = frozenset({"data", "privacy"})
"""The sections whose keys influence how a draft reads and divides the data."""


@dataclass(frozen=True)
class StudyDraft:
    """A study of a user's data.

    Arguments:
        content: the keys of its file, including the user's settings.
        experiment: the draft of its first point.
        notes: lines on what was found and assumed at any point.
    """

    content: dict[str, Any]
    experiment: Draft
    notes: tuple[str, ...]

    def save(self, folder: Path) -> Path:
        """Writes `NAME-study.yaml` in the same way as `Draft.save`, and returns its path."""
        text = dump_yaml(without_credentials(self.content), default_flow_style=None, width=120)
        return save_as_new(folder, f"{self.content['name']}-study", _HEADER + text)


def names_study_data(argument: str) -> bool:
    """Returns whether an argument names local data, and neither a study, an experiment nor stored results."""
    if argument in built_in_list("studies") or not names_data(argument):
        return False
    path = Path(argument).expanduser()
    if path.is_dir():
        return not holds_results(path)
    return not (has_generic_suffix(path) and _holds_study(path))


@parsing_once()
def draft_study(
    path: Path | Layout, settings: Sequence[Override] = (), graphs: dict[str, dict[str, Any]] | None = None
) -> StudyDraft:
    """Drafts a paired study for a data file or folder. `settings` are those of `load_study`.

    Settings of the experiment become part of its draft. If the value of a varied key changes what the draft assumes
    about the data, that key becomes a variant whose choices hold these assumptions. Graph generators take the number of
    players from `topology.arguments.n`, from the first graph file, or from the sites, in this order. `graphs` is a
    result of `graph_choices`, in place of the setting `vary.topology`.

    Raises:
        ExperimentError, DatasetError: see `draft_experiment`.
        StudyError: a setting is not of the form `key=value`.
    """
    keys, fixed = _divided(settings)
    vary, variants = keys.get("vary", {}), keys.get("variants", {})
    if not isinstance(vary, dict) or not isinstance(variants, dict):  # Validation of the study reports it.
        vary, variants = {}, {}
    listed = {key: values for key, values in vary.items() if key not in variants and _is_filled_list(values)}
    graphs = graph_choices(listed.pop(GRAPHS, ())) | (graphs or {})
    if graphs:
        variants = {GRAPHS: graphs, **variants}
        keys["vary"] = vary | {GRAPHS: list(graphs)}
    varied = [(key, value) for key, values in listed.items() for value in values]
    fixed += _common_graph(fixed, [*varied, *(pair for graph in graphs.values() for pair in graph.items())])

    drafted = {key: values for key, values in listed.items() if _nested(key, values[0]).keys() & _DRAFTED_SECTIONS}
    first = {key: (key, values[0]) for key, values in drafted.items()}
    notes: dict[str, None] = {}

    def draft_with(*of_point: Override) -> Draft:
        draft = draft_experiment(path, [*fixed, *of_point])
        del draft.content["after_play"]  # Trials take no such steps.
        notes.update(dict.fromkeys(draft.notes))
        return draft

    def data_at(key: str, value: Any) -> Any:
        return draft_with(*(first | {key: (key, value)}).values()).content["data"]

    draft = draft_with(*first.values())
    for key, values in drafted.items():
        if choices := _choices_with_assumptions(draft, key, values, data_at):
            variants = {**variants, key: choices}

    content: dict[str, Any] = {"name": draft.content["name"], "experiment": draft.content}
    if variants:
        content["variants"] = keys["variants"] = variants
    content |= keys
    content.setdefault("seeds", 3)
    content.setdefault("paired", True)
    return StudyDraft(content, draft, tuple(notes))


def _divided(settings: Sequence[Override]) -> tuple[dict[str, Any], list[Override]]:
    """Returns the keys of the study that the settings give, and the settings of its experiment."""
    keys: dict[str, Any] = {}
    others = []
    for setting in settings:
        if is_study_key(setting_key(setting)):
            apply_setting(keys, setting)
        else:
            others.append(setting)
    variants = keys.get("variants")
    choices = [setting for setting in others if isinstance(variants, dict) and setting_key(setting) in variants]
    for choice in choices:
        apply_setting(keys, choice)
    return keys, [setting for setting in others if setting not in choices]


def _common_graph(fixed: Sequence[Override], varied: Sequence[tuple[str, Any]]) -> list[Override]:
    """Returns the settings for the graph from which the varied graphs take their number of players.

    That is the first existing file among them, or else a ring, which has no other argument that they could inherit.
    """
    given = with_settings({}, fixed).get("topology", {})
    if not isinstance(given, dict) or given.keys() & {"generator", "file"}:
        return []
    sections = [_nested(key, value).get("topology", {}) for key, value in varied]
    named = [section.get("file", "") for section in sections]
    files = [file for file in named if isinstance(file, Given) or os.path.isfile(str(file))]
    if files and given.keys().isdisjoint({"arguments", "seed"}):
        return [("topology.file", files[0])]
    return ["topology.generator=ring"] if any("generator" in section for section in sections) else []


def _choices_with_assumptions(
    draft: Draft, key: str, values: Sequence[Any], data_at: Callable[[str, Any], Any]
) -> dict[str, dict[str, Any]] | None:
    """Returns a variant that gives each value its own drafted section `data`, or None if the values alone do that."""
    defaults = DataSection().model_dump(mode="json")
    choices = {}
    is_needed = False
    for value in values:
        plain = with_settings(draft.content, [(key, value)])["data"]
        own = data_at(key, value)
        differing = [name for name in {**plain, **own} if plain.get(name) != own.get(name)]
        choices[str(value)] = {key: value} | {f"data.{name}": own.get(name, defaults.get(name)) for name in differing}
        is_needed |= bool(differing)
    return choices if is_needed else None


def _nested(key: str, value: Any) -> dict[str, Any]:
    return Setting("vary", key, value).nested


def _is_filled_list(values: Any) -> bool:
    return isinstance(values, list) and bool(values)


def _holds_study(file: Path) -> bool:
    """Returns whether a file is a mapping with the key `experiment`, in which half of the keys belong to studies."""
    text = file.read_text("utf-8", errors="replace")
    if "experiment" not in text or text.lstrip().startswith("["):  # Parsing a large table as YAML would be slow.
        return False
    try:
        content = read_yaml(text)
    except YamlError:
        return False
    if not isinstance(content, dict) or "experiment" not in content:
        return False
    return 2 * len(content.keys() & STUDY_KEYS) >= len(content)
