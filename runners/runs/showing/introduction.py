"""The lines that are printed before a run starts."""

import os
from collections.abc import Iterable, Iterator

from ....games import FleetGame, Game
from ....games.checks.privacy_caveats import privacy_caveats
from ....topology import self_weights
from ....topology._support.phrases import Detail, first_names
from ...answers.label_flow import label_flow
from ...experiments.data_view import data_lines
from ...experiments.experiment import Experiment, inputs_of
from ...experiments.prepare import Prepared
from ...experiments.sections.model.devices import device_notes
from ...experiments.sections.privacy.notes import class_notes, recipe_notes, schema_note
from ...experiments.sections.topology.graph import graph_notes, published_weights_notes, topology_graph
from ...storage.cache_references import is_saved_object
from ...storage.credentials import short_paths, without_credentials
from ...storage.directory import write_note
from ...storage.paths import RunPath
from ..directory import SCHEMA_DRAFT
from ..leaks import leak_notes
from ..provenance import ASSUMPTIONS
from ..trained.names import message_content, planned_models
from .progress import Progress, notes_for_caller

_MOST_NAMED = 6


def introduce(ready: Prepared, path: RunPath, progress: Progress, *, measures_leak: bool, prints_answer: bool) -> None:
    """Prints the name and description of an experiment, and notes on its graph, data, models and settings.

    A run that `measures_leak` after play needs no notice that a leak is likely. One that `prints_answer` states its
    privacy caveats there.
    """
    experiment = ready.experiment
    game = ready.game
    description = experiment.description or f"players: {len(game.players):,}"
    title = f"{experiment.name}: {description}"
    files = _file_notes(experiment)
    progress.say(Detail(title) if files else title)
    for note in (*files, *input_notes(ready, f"nashgossip data {path}")):
        progress.say(note)
    devices = device_notes(experiment, in_process=ready.engine.traits.in_process)
    for warning in (*devices, *_privacy_warnings(game, prints_answer=prints_answer)):
        progress.say(warning, warning=True)
    method = {**planned_models(experiment, game), "messages": message_content(experiment)}
    progress.say("; ".join(f"{title}: {name}" for title, name in method.items()))
    for note in (*ready.derived.notes(), *recipe_notes(experiment), *class_notes(experiment, ready.preprocessors)):
        progress.say(note)
    if ready.schema_draft is not None:
        progress.say(schema_note(str(ready.schema_draft.copy or path / SCHEMA_DRAFT)))
    if isinstance(game, Game):
        warnings = [] if measures_leak else leak_notes(experiment, game)
        if (flow := label_flow(game)) is not None:
            warnings += flow.warnings()
        for warning in warnings:
            progress.say(warning, warning=True)


def input_notes(ready: Prepared, more: str) -> list[str]:
    """Returns the notes on how the graph, the network and the data were read. The command `more` shows all the data."""
    return [*_graph_notes(ready), *ready.timing_notes, *data_lines(ready.game, ready.notes, more)]


def write_assumptions(folder: RunPath, notes: Iterable[str]) -> None:
    """Stores the essential notes on the inputs of a run or a study. Its report lists them, without absolute paths."""
    if texts := notes_for_caller(notes):
        write_note(folder, ASSUMPTIONS, [short_paths(without_credentials(text)) for text in texts])


def _privacy_warnings(game: Game | FleetGame, *, prints_answer: bool) -> Iterator[str]:
    """Yields the privacy caveats, and a line that completes them. A run cannot always see the rows of one person."""
    if not isinstance(game, Game):
        return
    if not prints_answer and (caveats := privacy_caveats(game)):
        yield " ".join(caveats)
    if any(spec.private is not None and spec.personal is not None for spec in game.specs.values()):
        yield (
            "ε protects each row, and a person with several rows less. Share only the output of `nashgossip generate`, "
            "releases.safetensors and graph.graphml."
        )


def _file_notes(experiment: Experiment) -> list[str]:
    """Returns a list with one line that names the user's data files, or an empty list if there are none."""
    inputs = [one for one in inputs_of(experiment).entries if one.role == "file" and one.key.startswith("data.")]
    files = [one.path for one in inputs if not is_saved_object(one.path)]
    names = list(dict.fromkeys(map(_shortest, files)))
    return [f"data read from: {first_names(names, _MOST_NAMED)}"] if names else []


def _shortest(path: str) -> str:
    """Returns an absolute path relative to the working directory, if that is shorter."""
    return min(path, os.path.relpath(path), key=len) if os.path.isabs(path) else path


def _graph_notes(ready: Prepared) -> Iterator[str]:
    if not isinstance(ready.game, Game):
        return
    if ready.experiment.topology.file is not None:
        yield from graph_notes(topology_graph(ready.experiment), ready.experiment, own=True)
    elif self_weights(ready.game.graph).max() == 1:  # A generated graph has notes only on isolated players.
        yield from graph_notes(ready.game.graph, ready.experiment, own=False)
    yield from published_weights_notes(ready.experiment)
