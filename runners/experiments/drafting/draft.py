"""Drafts the experiment that plays a data file or folder.

`find_layout` finds the files of each site, and `DataDraft` chooses the keys that read them. This module adds the
players, the graph and the task. The draft has the default model, and no moves or
message size, so these are derived. Its engine is `rounds`, which the command may replace; see `with_chosen_engine`.
"""

import itertools
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache, partial
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from ....agents.garbage import allocating_in_bulk
from ....games.data.pipeline import completed
from ....games.data.sources.cells import dropped_columns
from ....games.data.sources.parsed import parsing_once
from ....topology._support.notes import Note, Remedy
from ...storage.credentials import without_credentials
from ..default_models import DATA_ONLY, with_table_models
from ..experiment import UNNAMED, Experiment, ExperimentError
from ..files.inputs import Search, locate
from ..files.loading import experiment_of, file_name
from ..files.overrides import Override, with_settings
from ..files.plain_yaml import dump_yaml
from ..files.written_file import HEADER
from ..sections.data.loading import load_data
from ..sections.data.spec import spec_of_groups
from ..sections.data.task import keys_declaring, task_notes
from ..sections.privacy.keys import PrivacySection
from .contents import Inspect, contents_of
from .data_section import DataDraft
from .file_kinds import MEDIA, stem_of
from .layout import Layout, find_layout
from .passed_over import passed_over

_MOST_COMPLETE = 20
"""The most sites on a complete graph, which needs the fewest moves but a quadratic number of messages."""

_ENGINE_KEYS_OF_PLAY = frozenset(
    {"runner", "mode", "clock", "deadline", "time_limit", "rate", "patience", "workers", "precision"}
)


SIMULATED_SITES = 3
"""The number of sites among which one data set is divided. The time of a run grows with its square."""

_CONCENTRATION = 0.5
"""The parameter of the label skew, as in NIID-Bench."""

_FEWEST_ROWS = 5
_FEWEST_GROUPS = 2
"""The smallest numbers of rows and of groups that leave each site some to train on and some to hold out."""


@dataclass(frozen=True)
class Draft:
    """An experiment for a user's data.

    Arguments:
        content: the keys of its file, including the user's settings.
        notes: lines on what was found and assumed.
        layout: the files that it reads.
        leaves_engine_open: whether the user's settings name no engine, and no key that only some engines use.
    """

    content: dict[str, Any]
    notes: tuple[str, ...]
    layout: Layout
    leaves_engine_open: bool

    def experiment(self) -> Experiment:
        """Returns the validated experiment."""
        return experiment_of(self.content, self.content["name"])

    def with_keys(self, keys: Mapping[str, Any]) -> Draft:
        """Returns the draft with these keys, which are nested in their sections."""
        return replace(self, content=_merged(self.content, keys))

    def require_outside(self, output: Path) -> None:
        """Raises `ExperimentError` if writing to a folder would add a class, or change the checksum of the data."""
        for site in self.layout.sites:
            parts = (site.train, site.test, site.validation)
            if any(isinstance(part, Path) and output.resolve().is_relative_to(part.resolve()) for part in parts):
                raise ExperimentError(
                    f"results would be written to {output.resolve()}, among the class folders; work in a "
                    "folder outside the data, and keep the run directory outside it too"
                )

    def save(self, folder: Path) -> Path:
        """Writes `NAME.yaml`, and returns its path. If that file has other content, `NAME-2.yaml` is tried next."""
        header = f"{HEADER} docs/reference/experiment-keys.md lists all keys.\n"
        text = dump_yaml(without_credentials(self.content), default_flow_style=None, width=120)
        return save_as_new(folder, self.content["name"], header + text)

    def save_schema(self, folder: Path, text: str) -> Path:
        """Writes the draft of a schema to `NAME-schema.yaml`, in the same way as `save`."""
        return save_as_new(folder, f"{self.content['name']}-schema", text)


@parsing_once()
@allocating_in_bulk()
def draft_experiment(path: Path | Layout, settings: Sequence[Override] = ()) -> Draft:
    """Drafts an experiment for a data file or folder, or for the objects in a known layout.

    The `settings` replace its assumptions.

    Raises:
        ExperimentError: the data is ambiguous, or a setting is invalid. The message gives the next step.
        DatasetError: a file cannot be read.
    """
    name = UNNAMED
    if isinstance(path, Path):
        name = file_name(Path(f"{path.resolve().name if path.is_dir() else stem_of(path)}.yaml"))
    given = _given_keys(name, settings)
    given_data = given.get("data", {})
    inspect = _inspector(given_data)
    roles = (given_data.get("label"), given_data.get("player"), given_data.get("group"))
    if roles[0] is not None and roles[0] == roles[1]:
        raise ExperimentError(
            Note(
                Remedy("data.label"),
                " and ",
                Remedy("data.player"),
                f" both name {roles[0]!r}, expected two different columns",
            )
        )
    layout = path
    if isinstance(layout, Path):
        layout = find_layout(layout, *roles, named_sites=given_data.get("players", ()), inspect=inspect)
    data = DataDraft(layout, given_data, inspect, private=_has_budget(given), model=given.get("model"))
    has_label = data.keys["label"] is not None
    content = _merged({"name": name, "description": "", "data": data.keys}, given)
    if layout.kind in MEDIA:  # These keys only chose the layout.
        content["data"].pop("label", None)
        content["data"].pop("player", None)
    notes = list(data.notes)
    if isinstance(path, Path):
        inputs = [Path(one.path) for one in locate(content, Search())[1].entries]
        if unread := passed_over(path, [*inputs, *data.listed_files(inputs)]):
            notes.append(f"passed over: {', '.join(unread)}")
    if sites := _real_sites(content):
        description = f"Data of {len(sites)} sites."
    else:
        description = "The sites are simulated by dividing one data set."
        notes.append(simulate_sites(content["data"], layout, has_label=has_label))
    content["description"] = content["description"] or description
    content["topology"] = _topology(len(sites) or SIMULATED_SITES, given.get("topology", {}))
    if "file" in content["data"] and set(sites) != set(map(str, range(len(sites)))):
        content["data"].setdefault("sites", sites)
    content.setdefault("after_play", ["plots", "leak", "report"])
    if layout.separate:
        content = with_table_models(content)
    content, assumptions = _with_task(content)
    return Draft(content, (*notes, *assumptions), layout, _leaves_engine_open(given))


def _given_keys(name: str, settings: Sequence[Override]) -> dict[str, Any]:
    """Returns the user's settings as a mapping, after checking the types of those on which the draft depends."""
    given = with_settings({}, settings)
    probe = {**DATA_ONLY, "name": name, "data": {"source": "table"}}
    experiment_of(_merged(probe, {"data": given.get("data", {})}), name)
    return given


def _leaves_engine_open(given: Mapping[str, Any]) -> bool:
    play = given.get("play")
    has_engine_key = isinstance(play, Mapping) and not _ENGINE_KEYS_OF_PLAY.isdisjoint(play)
    return not has_engine_key and given.keys().isdisjoint({"cluster", "network", "changes"})


def _inspector(given: Mapping[str, Any]) -> Inspect:
    """Returns the function that reads the contents of files, given the keys of `data` that the user has set."""
    options = given.get("options", {})
    places = [given, options, *given.get("players", {}).values()]
    return cache(partial(contents_of, options=options, dropped=max(map(dropped_columns, places))))


def _has_budget(given: Mapping[str, Any]) -> bool:
    try:
        return PrivacySection.model_validate(given.get("privacy", {})).has_budget
    except ValidationError:  # The validation of the whole experiment explains the error.
        return False


def _merged(defaults: Any, given: Any) -> Any:
    """Returns `given`, completed with the `defaults` in nested mappings."""
    if not (isinstance(defaults, Mapping) and isinstance(given, Mapping)):
        return given
    return {**defaults, **{key: _merged(defaults.get(key), value) for key, value in given.items()}}


def _real_sites(content: Mapping[str, Any]) -> list[str]:
    """Returns the sites that the data names, if any."""
    data = content["data"]
    if "file" not in data:
        return [name for name in data["players"] if name != "default"]
    if data.get("player") is None:
        return []
    # The loader decides which spellings name the same owner.
    owners = load_data(experiment_of({**content, "topology": {"generator": "complete"}}, content["name"])).owners
    sites = [] if owners is None else sorted(set(owners.tolist()))
    if len(sites) < 2:
        raise ExperimentError(
            Note(f"{data['player']!r} names only one site; leave ", Remedy("data.player"), " out to simulate several")
        )
    return sites


def _with_task(content: dict[str, Any]) -> tuple[dict[str, Any], list[str]]:
    """Writes the task that the labels suggest into the keys, so that further rows cannot change it, with a note."""
    try:
        experiment = experiment_of(content, content["name"])
        if experiment.data.where == "players" or experiment.privacy.has_budget:  # It would count as declared.
            return content, []
        entries = [own for own in experiment.data.players.values() if own] or [{}]
        spec = completed(spec_of_groups(experiment, [(own, ()) for own in entries]))
    except ValueError:  # The run reports the error, after the notes of the draft have explained its keys.
        return content, []

    how = spec.preprocessing
    follows_from_settings = how.task == "classification" and how.inferred_targets != "likely"
    if how.task is None or not how.task_is_assumed or follows_from_settings:
        return content, []
    data = content["data"] | keys_declaring(content["data"], spec.label, how.task)
    return {**content, "data": data}, task_notes(spec)


def _topology(sites: int, given: Any) -> Any:
    """Completes the user's section `topology`. A generator gets the number of sites if it has the argument `n`."""
    from ....topology.generators import generator_parameters  # It imports SciPy.

    if not isinstance(given, Mapping) or "file" in given:
        return given
    if "generator" in given:
        takes_size = "n" in generator_parameters(str(given["generator"]))
        return _merged({"arguments": {"n": sites}}, given) if takes_size else given
    if sites > _MOST_COMPLETE:
        return _merged({"generator": "small_world", "arguments": {"n": sites, "k": 6, "p": 0.5}}, given)
    return _merged({"generator": "complete", "arguments": {"n": sites}}, given)


def save_as_new(folder: Path, stem: str, text: str) -> Path:
    """Writes a text to the first of `STEM.yaml`, `STEM-2.yaml` and so on that has no other content."""
    file = folder / f"{stem}.yaml"
    numbers = itertools.count(2)
    while True:
        with suppress(FileExistsError), file.open("xb") as stream:
            stream.write(text.encode())
        if file.is_file() and file.read_bytes() == text.encode():
            return file
        file = folder / f"{stem}-{next(numbers)}.yaml"


def simulate_sites(data: dict[str, Any], layout: Layout, *, has_label: bool) -> str:
    """Adds the default split to the section `data`, and returns the note that says so."""
    split = data.get("split", {})
    method = "by data.split" if split else "at random into equal parts (IID), which differ only by chance"
    if has_label and split.get("kind", "dirichlet") == "dirichlet":
        minimum = _FEWEST_GROUPS if data.get("group") else _FEWEST_ROWS
        options = {"concentration": _CONCENTRATION, "minimum": minimum, **split.get("options", {})}
        data["split"] = {"kind": "dirichlet", **split, "options": options}
        method = f"at random, with label skew (Dirichlet {options['concentration']})"
    by_column = Note("add ", Remedy("data.player", "COLUMN"), ", or use one file per site")
    remedy = "use folders SITE/CLASS, or SITE/FILE" if layout.kind in MEDIA else by_column
    return Note(f"the sites are simulated: the rows are divided {method}; for real sites, ", remedy)
