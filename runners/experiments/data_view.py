"""A description of how the data of an experiment was read, for `nashgossip data` and the start of a run."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

import numpy as np

from ...games import Batch, Dataset, FleetGame, Game
from ...games.data.errors import PICKLE_SUFFIXES
from ...games.data.file_types import media_type
from ...games.data.partition.owners import owner_notes
from ...games.data.partition.parts import Part
from ...games.data.partition.repeats import noun_of
from ...games.data.pipeline import PreparedData, preprocess
from ...games.data.preprocessing.classes import classes_of
from ...games.data.preprocessing.columns.columns import left_out, listed
from ...games.data.preprocessing.conversion import are_joined
from ...games.data.preprocessing.schemas.rules import find_rules
from ...games.data.readers.media.parquet_images import has_images
from ...games.data.sources.cells import TABLE_SUFFIXES
from ...games.data.spec import OWN_FILES, Source
from ...games.fleet.graphs import ARRAY_GRAPHS
from ...games.game import site_titles, title_of
from ...games.metadata.grid import UNKNOWN, Grid
from ...games.specs.classes import label_of
from ...topology._support.notes import Note, Remedy, as_note, has_kind
from ...topology._support.phrases import Detail, counted
from .conditions import require_game
from .default_models import DATA_ONLY
from .experiment import Experiment, ExperimentError, inputs_of
from .files.loading import experiment_of
from .sections.data.family_rows import synthetic_shards
from .sections.data.loading import as_experiment_errors, data_findings, load_tests, prepared_data
from .sections.data.spec import spec_of_groups
from .sections.data.task import task_notes
from .sections.model.entries import unavailable_kinds
from .sections.topology.graph import topology_graph

_MOST_NAMED = 12
"""The largest number of players whose row counts `rows_line` lists individually."""


_WIDE = 79
"""The line width of `data_lines`, in characters."""


@dataclass(frozen=True, eq=False)
class DataView:
    """A description of how the data of an experiment was interpreted.

    The description holds the data sets, but never prints their rows.

    Arguments:
        datasets: the distinct data sets.
        notes: sentences on what the loader omitted, guessed or decided. They do not repeat the description of each
            column in `Dataset.columns`.
        rows: the number of rows of each player, including held-out rows.
        unplayed: for each data owner that is not assigned to any player, the number of its rows.
        spare: the number of rows that are test rows, or that the split assigns to no player.
        source: the value of `data.source`.
        preparation: the fields of the `DataSpec` that decide how rows are converted and divided.
        inferred: what was taken from the rows, and was not declared.
        joined: whether the data sets were read as one table, so that their columns describe all rows together.
        drafted: the lines on what a draft has found and assumed.
    """

    datasets: tuple[Dataset, ...]
    notes: tuple[str, ...]
    rows: Mapping[str, int]
    unplayed: Mapping[str, int]
    spare: int
    source: str = ""
    preparation: Mapping[str, Any] = field(default_factory=dict)
    inferred: tuple[str, ...] = ()
    joined: bool = False
    drafted: tuple[str, ...] = ()

    @cached_property
    def rules(self) -> tuple[str, ...]:
        """Sentences that state the significant rules between the columns of each table.

        See `games.data.preprocessing.schemas.rules`.
        """
        return tuple(dict.fromkeys(rule for dataset in self.datasets if dataset.columns for rule in _rules(dataset)))

    def as_json(self) -> dict[str, Any]:
        """Returns the description as plain values for JSON."""
        data = []
        for dataset in self.datasets:
            words = {c.name: list(c.words) for c in dataset.columns if c.kind == "categorical"}
            columns = [{**vars(view), "categories": words.get(view.column)} for view in dataset.views]
            data.append(
                {
                    "name": dataset.name,
                    "rows": len(dataset),
                    "label": dataset.label,
                    "target": dataset.target,
                    "columns": columns,
                }
            )
        rows, unplayed = dict(self.rows), dict(self.unplayed)
        notes = [*self.drafted, *self.notes]
        described = {"data": data, "notes": notes, "rows": rows, "unplayed": unplayed, "spare": self.spare}
        return {
            **described,
            "rules": list(self.rules),
            "preparation": dict(self.preparation),
            "inferred": list(self.inferred),
        }


def view_data(experiment: Experiment) -> DataView:
    """Describes how the data of an experiment is interpreted, without building any model."""
    with inputs_of(experiment).naming_places():
        return _view_data(experiment)


def _view_data(experiment: Experiment) -> DataView:
    if experiment.data.where == "players":
        raise ExperimentError("data.where is 'players', so the rows are not read here; set data.where=driver")
    if experiment.topology.generator in ARRAY_GRAPHS:
        raise ExperimentError(
            f"generator {experiment.topology.generator} makes a graph of arrays, whose players have no rows"
        )
    require_game(experiment)
    players = [str(player) for player in topology_graph(experiment)]
    if experiment.data.source == "synthetic":
        return _view_synthetic(experiment, players)

    prepared = prepared_data(experiment, players)
    datasets = tuple(prepared.datasets)
    unplayed = Counter(owner for dataset in datasets if dataset.owners is not None for owner in dataset.owners.tolist())
    rows = {}
    owners = {part.player.name: part.shard.owner for part in prepared.parts.values()}
    for title, part in zip(site_titles(owners).values(), prepared.parts.values(), strict=True):
        rows[title] = len(part.shard.train) + len(part.shard.holdout)
        unplayed.pop(part.shard.owner, None)
    spare = max(0, sum(map(len, datasets)) - sum(rows.values()) - sum(unplayed.values()))

    notes = _remarks(datasets, data_notes(prepared)) + _test_notes(experiment, players, prepared)
    notes += tuple(Note("a run would refuse this data: ", one) for one in data_findings(experiment, prepared))
    if any(source.kind == "table" for source in prepared.spec.sources):
        for kind in unavailable_kinds(experiment):
            notes += (
                f"The model {kind} is not trusted or not installed, and may read codes and missing values differently.",
            )
    inferred = dict.fromkeys(one.subject for part in prepared.parts.values() for one in part.inferred)
    return DataView(
        datasets,
        notes,
        rows,
        dict(unplayed),
        spare,
        experiment.data.source,
        prepared.spec.switches(),
        tuple(inferred),
        joined=are_joined(prepared.spec.sources, prepared.spec),
    )


def _test_notes(experiment: Experiment, players: Sequence[str], prepared: PreparedData) -> tuple[str, ...]:
    """Reads and checks a user's test files as a run does, and returns a note on each."""
    sources = [source for source in prepared.spec.sources if source.test is not None and _is_users_file(source)]
    if not sources:
        return ()
    try:
        tests = load_tests(experiment, players, prepared)
    except ValueError:  # It is among the findings.
        return ()
    found = [tests[source.players[0]] for source in sources] if tests else []
    return tuple(
        dict.fromkeys(f"{counted(len(rows), 'test row')} in {rows.name}" for rows in found if rows is not None)
    )


def _view_synthetic(experiment: Experiment, players: Sequence[str]) -> DataView:
    shards = [shard for _, shard in synthetic_shards(experiment, len(players), range(len(players))).values()]
    batch = Batch.concatenate([rows for shard in shards for rows in (shard.train, shard.holdout)])
    rows = {player: len(shard.train) + len(shard.holdout) for player, shard in zip(players, shards, strict=True)}
    return DataView(
        (Dataset(f"made for the family {experiment.model.family}", batch),), (), rows, {}, 0, experiment.data.source
    )


def view_file(file: str, settings: Sequence[str] = ()) -> DataView:
    """Describes a file or a folder as one source, without players, test rows or assumed roles of columns.

    Arguments:
        file: a table, a file of arrays, or a folder of images or texts.
        settings: overrides `key=value` for the `data` section, such as `data.label=illness`.
    """
    content = {**DATA_ONLY, "data": {"source": _source_of(Path(file)), "file": file}}
    experiment = experiment_of(content, file, settings)
    require_game(experiment)
    with as_experiment_errors():
        spec, _, (dataset,) = preprocess(spec_of_groups(experiment, [({}, ())]), [0])
    notes = _remarks((dataset,), (*task_notes(spec), *dataset.notes))
    owners = Counter(() if dataset.owners is None else dataset.owners.tolist())
    return DataView((dataset,), notes, owners, {}, 0, experiment.data.source)


def data_notes(prepared: PreparedData) -> tuple[str, ...]:
    """Returns notes on how a user's data was interpreted, and on rows that no player owns. No file is opened."""
    parts = prepared.parts
    notes = [note for part in parts.values() for note in part.notes]
    notes += _group_notes(prepared)
    if all(source.is_public for source in prepared.spec.sources):
        return tuple(dict.fromkeys(notes))

    reads_files = any(_is_users_file(source) for source in prepared.spec.sources)
    for source, dataset in zip(prepared.spec.sources, prepared.datasets, strict=True):
        notes += _label_notes(dataset)
        if not reads_files:
            continue
        tests_on_part = source.test is not None and source.test.options.get("part") != source.options.get("part")
        notes += [note for note in dataset.notes if not (tests_on_part and has_kind(note, "unused parts"))]
        own = [parts[k] for k in source.players]
        notes += owner_notes(dataset, [part.player.name for part in own], [str(part.shard.owner) for part in own])
        if dataset.classed.any() and any(_has_unlabelled_rows(parts[k]) for k in source.players):
            count = int((~dataset.classed).sum())
            notes.append(
                f"{count:,} rows have no {dataset.label}: players learn from them, but they count towards no class"
            )
        if dataset.target is not None and (count := int((~dataset.labelled).sum())):
            notes.append(f"{count:,} rows of {dataset.name} have no {dataset.target}, and are not scored")
    return tuple(dict.fromkeys([*notes, *task_notes(prepared.spec)]))


def _group_notes(prepared: PreparedData) -> list[str]:
    notes = []
    for group in dict.fromkeys(filter(None, (part.group for part in prepared.parts.values()))):
        keys = {key for dataset in prepared.datasets for key in dataset.row_keys.get(group, ())} - {""}
        notes.append(
            f"{len(keys):,} groups of rows share their {noun_of(group)}: no split separates a group, and a test of "
            "gains counts it as one row"
        )
    named = prepared.spec.partitioning.group
    if any(column.name == named for dataset in prepared.datasets for column in dataset.columns):
        notes.append(left_out(str(named), "dropped", "it names the groups").note)
    return notes


def _is_users_file(source: Source) -> bool:
    return source.kind in OWN_FILES or (source.kind == "census" and not source.is_public)


def _label_notes(dataset: Dataset) -> list[str]:
    """Returns the note that describes the classes or the target, or the variable that stands in for classes."""
    notes = [note for note in dataset.notes if dataset.predicted and as_note(note).about == dataset.predicted]
    if dataset.predicted is None and (name := label_of(dataset.batch.space)):
        found = f"{name!r} is the only categorical variable, so the results call its values classes; "
        return [Note(found, Remedy("data.label", name), " makes it the label")]
    if notes or dataset.label is None:
        return notes
    names = classes_of(dataset, dataset.label)
    classes = f"classes 0 to {names - 1}" if isinstance(names, int) else listed(names, "class", "classes")
    return [Note(classes, about=dataset.label)]


def _has_unlabelled_rows(part: Part) -> bool:
    """Returns whether a player trains on rows without a label. Splits by class give such rows to no player."""
    gaps, names = part.shard.gaps, part.shard.train.space.names
    return gaps is not None and bool(gaps[:, names.index(str(part.dataset.label))].any())


def data_lines(game: Game | FleetGame, notes: Sequence[str], more: str, most: int = 9) -> list[str]:
    """Returns the lines of text that describe the data before a run starts.

    The description has at most `most` lines. The description of an ordinary column is a `Detail`.

    If the notes do not all fit, the label's comes first, and those on omissions and decisions take precedence over
    descriptions of ordinary columns. Every column that is left out is at least named.

    Arguments:
        game: the game whose players hold the rows.
        notes: the result of `data_notes`. Without notes, no lines are returned.
        more: the command that shows the complete description.
    """
    if not notes or isinstance(game, FleetGame):
        return []
    labels = {spec.label for spec in game.specs.values() if spec.label is not None}
    leading = {note for note in notes if as_note(note).about in labels or has_kind(note, "task")}
    columns = {c.note for spec in game.specs.values() for c in spec.columns if c.variable is not None}
    plain = {note for note in notes if note in columns and not has_kind(note, "guess")} - leading
    room = most - 1 if len(notes) < most else most - 2  # one line is for the rows, and one for "and more"
    ranks = [(note not in leading, note in columns, note in plain) for note in notes]
    first = sorted(range(len(notes)), key=ranks.__getitem__)[:room]
    lines = [Detail(shorten(notes[k], _WIDE)) if notes[k] in plain else notes[k] for k in sorted(first)]
    if len(first) < len(notes):
        omitted = [str(as_note(note).about) for note in notes if has_kind(note, "left out") and note not in lines]
        also = f"also left out: {', '.join(dict.fromkeys(omitted))}; for remedies " if omitted else ""
        rest = f"{also}and {len(notes) - len(first)} lines more: {more}"
        lines.append(Detail(rest) if len(set(notes) - plain) <= room else rest)
    owned = {p: spec.rows + sum(map(len, spec.holdout_parts)) for p, spec in game.specs.items()}
    return [*lines, rows_line({title_of(game.graph, p): owned[p] for p in game.players})]


def shorten(text: str, most: int) -> str:
    """Truncates a text to `most` characters, including an ellipsis."""
    return text if len(text) <= most else f"{text[: most - 1]}…"


def rows_line(rows: Mapping[str, int]) -> str:
    """Formats the numbers of rows of the players as one line.

    >>> rows_line({"Bristol": 120, "Leeds": 80})
    'rows: player Bristol has 120, Leeds has 80'
    >>> rows_line({str(player): 10 + player for player in range(100)})
    'rows: 5,950 in all, 10 to 109 for each of 100 players'
    """
    line = f"rows: player {', '.join(f'{player} has {count:,}' for player, count in rows.items())}"
    if len(rows) <= _MOST_NAMED and len(line) <= 2 * _WIDE:
        return line
    low, high = min(rows.values()), max(rows.values())
    each = f"{low:,}" if low == high else f"{low:,} to {high:,}"
    return f"rows: {sum(rows.values()):,} in all, {each} for each of {len(rows):,} players"


def _rules(dataset: Dataset) -> list[str]:
    """Returns a sentence for each significant rule between two columns of a table.

    An example of a rule is that one column never exceeds another.
    """
    grid, space = Grid(dataset.batch.space), dataset.batch.space
    cells = grid.cells([dataset.batch])
    for name, place in grid.places.items() if dataset.gaps is not None else ():
        cells.states[np.asarray(dataset.gaps)[:, space.names.index(name)], place] = UNKNOWN
    titles = {column.variable: column.name for column in dataset.columns}
    rules = {rule[:3] for rule in find_rules(grid.fields, cells) if rule.significant}
    sentences = []
    for kind, i, j in sorted(rules, key=lambda rule: rule[1:]):
        first, second = (titles.get(name, name) for name in (grid.fields[k].variable.name for k in (i, j)))
        mutual = (kind, j, i) in rules
        if kind == "precedes":
            later = "after" if grid.fields[i].units.unit == "date" else "above"
            sentence = f"{first} equals {second}" if mutual else f"{first} is never {later} {second}"
        elif kind in ("rises", "falls"):
            sentence = f"{second} {kind} as {first} rises"
        elif kind == "bands":
            sentence = f"{second} names intervals of {first}"
        else:
            sentence = f"{first} and {second} determine each other" if mutual else f"{first} determines {second}"
        sentences += [] if mutual and i > j else [sentence]
    return sentences


def _source_of(path: Path) -> str:
    """Returns the `data.source` that reads a file or a folder."""
    if path.is_dir():
        types = {media_type(inner) for inner in path.rglob("*")}
        return "images" if "image" in types else "audio" if "audio" in types and "text" not in types else "text"
    name = path.name.lower().removesuffix(".gz")
    if name.endswith(TABLE_SUFFIXES):
        return "images" if name.endswith(".parquet") and has_images(path) else "table"
    return "npz" if name.endswith((".npz", ".npy", *PICKLE_SUFFIXES)) else "text"


def _remarks(datasets: Sequence[Dataset], notes: Sequence[str]) -> tuple[str, ...]:
    """Returns the notes, except for any note that only repeats the description of a column."""
    column_notes = {f"{view.column}: {view.meaning}" for dataset in datasets for view in dataset.views}
    return tuple(note for note in notes if note not in column_notes)
