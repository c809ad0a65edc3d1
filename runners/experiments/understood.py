"""How the data of an experiment was understood: columns, what was left out, and rows per player."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ...games import Batch, Dataset, FleetGame, Game
from ...games.data.images import held_by
from ...games.data.table import TABLE_SUFFIXES
from ...games.fleet.graphs import ARRAY_GRAPHS
from ...games.game import title_of
from .data import Part, data_notes, families_and_shards, load_data, parts_of
from .experiment import Experiment, ExperimentError, experiment_of
from .graph import bare_graph
from .needs import require_game

_MOST_NAMED = 12
"""Players whose rows are counted one by one in a line."""

_WIDE = 79
"""Characters in a line of `data_lines`."""


@dataclass(frozen=True, eq=False)
class DataView:
    """How data was understood. It holds data sets, but prints none of their rows.

    Arguments:
        datasets: each once, however many share it.
        notes: what was left out, guessed or decided, besides what `Dataset.columns` says of each column.
        rows: player → its number of rows, held-out ones included.
        unplayed: owner without a player → its number of rows.
        spare: rows that are for tests, or that the split gives to no player.
    """

    datasets: tuple[Dataset, ...]
    notes: tuple[str, ...]
    rows: Mapping[str, int]
    unplayed: Mapping[str, int]
    spare: int

    def as_json(self) -> dict[str, Any]:
        """Plain values, for JSON."""
        return {
            "data": [
                {
                    "name": dataset.name,
                    "rows": len(dataset),
                    "label": dataset.label,
                    "columns": [
                        {**vars(view), "categories": _categories(dataset, view.column)} for view in dataset.views
                    ],
                }
                for dataset in self.datasets
            ],
            "notes": list(self.notes),
            "rows": dict(self.rows),
            "unplayed": dict(self.unplayed),
            "spare": self.spare,
        }


def _categories(dataset: Dataset, name: str) -> list[str] | None:
    """The words of a column of categories."""
    return next((list(c.words) for c in dataset.columns if c.name == name and c.kind == "categorical"), None)


def view_data(plan: Experiment) -> DataView:
    """How the data of an experiment is understood. No model is made."""
    if plan.data.where == "players":
        raise ExperimentError("data.where is 'players', so that rows are not read here; add --set data.where=driver")
    if plan.topology.generator in ARRAY_GRAPHS:
        raise ExperimentError(f"generator {plan.topology.generator} makes arrays, for which no rows are made")
    require_game(plan)
    players = [str(player) for player in bare_graph(plan.topology)]
    if plan.data.source == "synthetic":
        shards = [shard for _, shard in families_and_shards(plan, players)]
        batch = Batch.concatenate([rows for shard in shards for rows in (shard.train, shard.holdout)])
        made = Dataset(f"made for the family {plan.model.family}", batch)
        parts = [Part(made, shard) for shard in shards]
    else:
        parts = parts_of(plan, players)
    datasets = tuple({id(part.dataset): part.dataset for part in parts}.values())
    played = {part.shard.owner for part in parts}
    owners = Counter[str]()
    for dataset in datasets:
        owners.update([] if dataset.owners is None else dataset.owners.tolist())
    unplayed = {owner: count for owner, count in owners.items() if owner not in played}
    rows = {
        player if part.shard.owner in (None, player) else f"{player} {part.shard.owner}": len(part.shard.train)
        + len(part.shard.holdout)
        for player, part in zip(players, parts, strict=True)
    }
    spare = sum(map(len, datasets)) - sum(rows.values()) - sum(unplayed.values())
    return DataView(datasets, _remarks(datasets, data_notes(plan)), rows, unplayed, max(0, spare))


def view_file(file: str, settings: Sequence[str] = ()) -> DataView:
    """How a file or a folder of data is understood, as experiments read it.

    Arguments:
        file: a table, a file of arrays, or a folder of images or texts.
        settings: `key=value` of the section `data`, such as `data.label=illness`.
    """
    content = {
        "name": "data",
        "topology": {"generator": "cycle_graph"},  # nothing is played, but an experiment has players and models
        "model": {"kind": "naive-bayes"},
        "data": {"source": _source_of(Path(file)), "file": file},
    }
    plan = experiment_of(content, file, settings)
    require_game(plan)
    dataset = load_data(plan)
    owners = Counter(() if dataset.owners is None else dataset.owners.tolist())
    return DataView((dataset,), _remarks((dataset,), dataset.notes), owners, {}, 0)


def _source_of(file: Path) -> str:
    """The source that reads a file, by its name."""
    if file.is_dir():
        return "images" if any(held_by(inner) == "image" for inner in file.rglob("*")) else "text"
    name = file.name.lower().removesuffix(".gz")
    if name.endswith(".npz"):
        return "npz"
    return "table" if name.endswith(TABLE_SUFFIXES) else "text"


def _remarks(datasets: Sequence[Dataset], notes: Sequence[str]) -> tuple[str, ...]:
    """The notes that are about no column alone."""
    known = {f"{view.column}: {view.meaning}" for dataset in datasets for view in dataset.views}
    return tuple(note for note in notes if note not in known)


def data_lines(game: Game | FleetGame, notes: Sequence[str], more: str, most: int = 9) -> list[str]:
    """At most `most` lines about the data, shown before a run.

    What was left out or decided comes before columns that are as one expects them.

    Arguments:
        game: whose players have the rows.
        notes: as `data_notes` gives them; without any there is nothing to say.
        more: the command that shows everything.
    """
    if not notes or isinstance(game, FleetGame):
        return []
    plain = {c.note for spec in game.specs.values() for c in spec.columns if c.variable is not None}
    first = sorted(range(len(notes)), key=lambda k: notes[k] in plain)[: most - 1 if len(notes) < most else most - 2]
    lines = [notes[k] if notes[k] not in plain else shorten(notes[k], _WIDE) for k in sorted(first)]
    if len(first) < len(notes):
        lines.append(f"and {len(notes) - len(first)} lines more: {more}")
    owned = {p: spec.rows + (0 if spec.holdout is None else len(spec.holdout)) for p, spec in game.specs.items()}
    return [*lines, told_rows({title_of(game.graph, p): owned[p] for p in game.players})]


def shorten(text: str, most: int) -> str:
    """The text, cut to `most` characters with an ellipsis."""
    return text if len(text) <= most else f"{text[: most - 1]}…"


def told_rows(rows: Mapping[str, int]) -> str:
    """The number of rows of each player, in one line.

    >>> told_rows({"Bristol": 120, "Leeds": 80})
    'rows: Bristol 120, Leeds 80'
    >>> told_rows({str(player): 10 + player for player in range(100)})
    'rows: 5,950 in all, 10 to 109 for each of 100 players'
    """
    line = f"rows: {', '.join(f'{player} {count:,}' for player, count in rows.items())}"
    if len(rows) <= _MOST_NAMED and len(line) <= _WIDE:
        return line
    low, high = min(rows.values()), max(rows.values())
    each = f"{low:,}" if low == high else f"{low:,} to {high:,}"
    return f"rows: {sum(rows.values()):,} in all, {each} for each of {len(rows):,} players"
