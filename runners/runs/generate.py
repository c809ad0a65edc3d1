"""Synthetic rows of a run: the models that it keeps, and what they generate in the columns of a user's table."""

import json
import re
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from ...agents import Commons, ExponentialFamilyModel, GenerativeModel
from ...agents.blueprint import model_of
from ...games import Batch, Dataset, FleetGame, Game, PlayerSpec, Space, Variable, family_for
from ...games.data.columns import Column, table_of
from ...games.data.texts import decode_texts
from ...games.data.words import Alphabet
from ...games.space import is_text
from ...topology import require_name
from ..engines.observation import Observation
from ..evaluation.examiner import table_columns
from ..evaluation.outcome import Outcome
from ..experiments.data import lexicon_of
from ..experiments.experiment import Experiment
from ..experiments.game import build_game, model_factories
from ..experiments.graph import by_player
from ..storage.checkpoints import CheckpointStore, stores_in
from ..storage.paths import RunPath, readable, write_whole
from .checkpointing import upgraded_checkpoint
from .records import MOST_PLAYERS
from .run import Run
from .samples import image_variable

_COLUMNS = "columns.json"

_MODELS = "models"

_GENERATE = 1041
"""Key of the random stream for generated rows."""

_AT_ONCE = 10_000
"""Rows that a model generates in one call."""

_MANY_TOO_LOW = 0.01
"""Share of a column's values below its lower bound, above which a note is added."""


class GenerationError(ValueError):
    """A run holds no models that could generate rows here, or its rows cannot be written as asked.

    Not `ModelError`: no model was asked for anything.
    """


# --- what a run keeps ------------------------------------------------------------------------------------------------


def keep_columns(run: RunPath, game: Game | FleetGame) -> None:
    """Describes the columns of a user's table in `columns.json`, without any row; does nothing for other data."""
    if columns := table_columns(game):
        text = json.dumps([column.as_json() for column in columns], ensure_ascii=False, indent=2)
        write_whole(run / _COLUMNS, f"{text}\n".encode())


def keep_models(run: RunPath, game: Game | FleetGame, last: Observation) -> None:
    """Writes the model of each player, and the variables that it is made for, to `models/`.

    `last` is the last observation, with the players' states; of a game of arrays their mean parameters are enough.
    """
    spaces: dict[Space, int] = {}
    players = []
    for k, player in enumerate(game.players[:MOST_PLAYERS] if isinstance(game, FleetGame) else game.players):
        spec = PlayerSpec(game.family) if isinstance(game, FleetGame) else game.specs[player]
        if last.mean_parameters is not None:
            state: Any = {"mean": np.asarray(last.mean_parameters[k], np.float64), "steps": 0}
        else:
            state = _model_state(last.states.get(player))
        players.append(
            {
                "name": str(player),
                "owner": spec.owner,
                "space": spaces.setdefault(spec.variables, len(spaces)),
                "label": getattr(spec.family, "label", spec.label),
                "commons": spec.commons,
                "state": state,
            }
        )
    described = [[asdict(variable) for variable in space] for space in spaces]
    CheckpointStore(run, _MODELS, kept=1).save({"spaces": described, "players": players}, 0)


# --- what is generated -----------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class Synthetic:
    """Rows that the players of a run generate.

    Arguments:
        batches: player → its rows, over the variables that it publishes. A player is called as in the table where that
            says whose row each is, and else as in the graph.
        columns: of the user's table; variables that are no column keep their own names.
        alphabets: variable → the letters of its words, for variables that are words.
        notes: caveats about the rows, in sentences.
    """

    batches: Mapping[str, Batch]
    columns: tuple[Column, ...] = ()
    alphabets: Mapping[str, Alphabet] = field(default_factory=dict)
    notes: tuple[str, ...] = ()

    def table(self) -> Any:
        """The rows as a pandas frame, in the columns, words and units of the user's table.

        Rows of several players stand below each other, and cells of what a player does not know are empty. The column
        that said whose row it is, or else a column `player`, says it again; one player of a table without such a column
        has none. A variable of several values has a column for each: `x 0`, `x 1`, and so on.
        """
        import pandas as pd

        frames = [self._frame(name) for name in self.batches]
        if len({tuple(frame) for frame in frames}) > 1:  # else pandas makes 1.0 of 1 where others lack the column
            frames = [frame.astype({c: "Int64" for c in frame if frame[c].dtype.kind in "iu"}) for frame in frames]
        table = pd.concat(frames, ignore_index=True)
        original = [column.name for column in self.columns if column.name in table]
        first = [name for name in table if name not in original and name == self._owner]
        return table[[*first, *original, *(name for name in table if name not in (*first, *original))]]

    @property
    def _owner(self) -> str | None:
        """The column that says whose row it is; None where nothing need say it."""
        owner = next((column.name for column in self.columns if column.kind == "player"), None)
        return "player" if owner is None and len(self.batches) > 1 else owner

    def _frame(self, player: str) -> Any:
        import pandas as pd

        batch = self.batches[player]
        frames = [] if self._owner is None else [pd.DataFrame({self._owner: [player] * len(batch)})]
        if scalars := tuple(variable for variable in batch.space if not variable.shape):
            frames.append(table_of(self.columns, batch.restrict(Space(scalars))))
        for variable in batch.space:
            if is_text(variable):
                frames.append(pd.DataFrame({variable.name: decode_texts(batch[variable.name])}))
            elif variable.name in self.alphabets:
                frames.append(pd.DataFrame({variable.name: self.alphabets[variable.name].decode(batch[variable.name])}))
            elif variable.shape:
                values = batch[variable.name].reshape(len(batch), -1)
                frames.append(pd.DataFrame(values, columns=[f"{variable.name} {k}" for k in range(variable.size)]))
        return pd.concat(frames, axis=1)

    def write(self, out: str | Path) -> Path:
        """Writes the rows to a table (`.csv`, `.tsv`, `.parquet`, `.xlsx`, `.jsonl`), or images and texts to a folder.

        A folder holds a file for each row, in a folder for each class, below one for each player where there are
        several; `load_images` and `load_texts` read them.

        A word that a spreadsheet would take for a formula begins with an apostrophe in CSV and TSV, as OWASP advises.
        `load_table` takes it away again. Numbers stay numbers.

        Raises:
            GenerationError: the file is there already, its name ends in something else, or the rows do not suit it.
            OSError: the file cannot be written.
        """
        where = Path(out)
        if where.exists() and not (where.is_dir() and not any(where.iterdir())):
            raise GenerationError(f"{where} exists already; choose another --out, or move it away")
        suffix = where.suffix.lower()
        if suffix in _WRITERS:
            where.parent.mkdir(parents=True, exist_ok=True)
            _WRITERS[suffix](self.table(), where)
            return where
        if suffix:
            raise GenerationError(
                f"{where.name} ends in {suffix!r}, expected {', '.join(_WRITERS)} for a table, or a folder for images "
                "and texts"
            )
        for batch in self.batches.values():
            if image_variable(batch) is None and not any(map(is_text, batch.space)):
                raise GenerationError(
                    f"rows of {', '.join(batch.space.names)} are neither images nor texts, expected a table: --out "
                    f"{where}.csv"
                )
        for name, batch in self.batches.items():
            self._write_files(batch, where / _folder_name(name) if len(self.batches) > 1 else where)
        return where

    def _write_files(self, batch: Batch, folder: Path) -> None:
        """A file for each row, in a folder for each class."""
        folders = [folder] * len(batch)
        if batch.space.labels:
            labels = batch.restrict(Space((batch.space[batch.space.labels[0]],)))
            classes = table_of(self.columns, labels).iloc[:, 0].astype(str)
            folders = [folder / _folder_name(name) for name in classes]
        for place in set(folders):
            place.mkdir(parents=True, exist_ok=True)
        if (image := image_variable(batch)) is not None:
            from PIL import Image

            for k, values in enumerate(batch[image]):
                pixels = (values.astype(np.float64).clip(0, 1) * 255).round().astype(np.uint8)
                picture = Image.fromarray(pixels.transpose(1, 2, 0) if pixels.ndim == 3 else pixels)
                picture.save(folders[k] / f"{k:06d}.png")
        else:
            variable = next(filter(is_text, batch.space))
            for k, text in enumerate(decode_texts(batch[variable.name])):
                (folders[k] / f"{k:06d}.txt").write_text(text, "utf-8")


def generate(
    run: "RunPath | str | Outcome", player: Hashable | None = None, *, rows: int = 1000, seed: int = 0
) -> Synthetic:
    """Rows that the models of a run generate, over the variables that players publish.

    Neither the private rows nor the file that they came from are needed. What the models have learned with a budget of
    privacy stays within it, however many rows are generated.

    Arguments:
        run: a run directory, its URL, or the outcome of `play(..., keep_states=True)`.
        player: whose model, as the graph or the table calls it; None for all.
        rows: of each player.
        seed: of the random numbers: the same seed gives the same rows, for a player alone as among others.

    Raises:
        GenerationError: no models are kept, or the player has learned nothing.
        UnknownNameError: no player has this name; the nearest is suggested.
        ValueError: `rows` is below 1.
    """
    if rows < 1:
        raise ValueError(f"rows is {rows}, expected at least 1")
    notes = []
    if isinstance(run, Outcome):
        if not run.states or run.examiner is None:
            raise GenerationError(
                "this outcome holds no models; play with keep_states=True, on another runner than fleet"
            )
        game, alphabets = run.examiner.game, run.examiner.alphabets
        players, columns = _players_of(game, map(run.states.get, game.players)), table_columns(game)
    else:
        stored = Run.existing(run)
        plan, models = stored.experiment, CheckpointStore(stored.folder, _MODELS)
        if models.numbers():
            players, columns = _from_models(stored, models.load(0))
        else:
            players, columns = _from_checkpoints(stored)
            notes.append("the models are those of the newest checkpoint, a little before the last move")
        alphabets = lexicon_of(plan).alphabets if plan.data.source == "words" else {}

    if player is None:
        chosen = [one for one in players if one.state is not None]
        if not chosen:
            raise GenerationError("no player has learned anything that it could generate from")
        if silent := [one.title for one in players if one.state is None]:
            notes.append(f"left out, as they have learned nothing: {', '.join(silent[:10])}")
    else:
        chosen = [one for one in players if one.name == str(player)]
        if not chosen:
            require_name("player", str(player), [one.title for one in players])
            chosen = [one for one in players if one.title == str(player)]
    batches = {one.title: one.generate(rows, seed) for one in chosen}
    return Synthetic(batches, columns, alphabets, (*notes, *_clipping_notes(columns, batches)))


def _clipping_notes(columns: Sequence[Column], drawn: Mapping[str, Batch]) -> Iterator[str]:
    """A note with a remedy for each column whose values were often clipped at 0."""
    for column in columns:
        name = column.variable
        shares = [column.too_low(batch[name]) for batch in drawn.values() if name is not None and name in batch.space]
        if shares and sum(shares) / len(shares) > _MANY_TOO_LOW:
            share = 100 * sum(shares) / len(shares)
            yield (
                f"{column.name}: {share:.2g} % of its numbers came out below 0, and became 0, as a few real ones are "
                f"large; --set data.options.kinds='{{{column.name}: log}}' lets players learn its logarithm"
            )


@dataclass(frozen=True)
class _Player:
    """A player of a run: its position and name in the graph, the owner of its rows, and its model.

    `state` is None if the model has learned nothing. `latents` are variables of the model that no data hold.
    """

    position: int
    name: str
    owner: str | None
    new_model: Callable[[], GenerativeModel]
    state: Mapping[str, Any] | None
    latents: frozenset[str] = frozenset()

    @property
    def title(self) -> str:
        return self.name if self.owner is None else self.owner

    def generate(self, rows: int, seed: int) -> Batch:
        if self.state is None:
            raise GenerationError(
                f"player {self.title} has learned nothing that it could generate from; choose another one"
            )
        model, state = self.new_model(), dict(self.state)
        if getattr(model, "accountant", None) is None:
            state.pop("privacy", None)  # it learns no more, and so needs no privacy account
        model.load(state)
        published = tuple(v for v in model.space if v.publish and v.name not in self.latents)
        if not published:
            raise GenerationError(f"player {self.title} publishes none of its variables; choose another one")
        rng = np.random.default_rng(np.random.SeedSequence(seed, spawn_key=(_GENERATE, self.position)))
        sizes = [min(_AT_ONCE, rows - begun) for begun in range(0, rows, _AT_ONCE)]
        return Batch.concatenate([model.generate(size, rng).restrict(Space(published)) for size in sizes])


def _players_of(game: Game, states: Iterable[Any]) -> list[_Player]:
    """The players of a game, given their states in the order of the graph."""
    return [
        _Player(k, str(player), game.specs[player].owner, partial(model_of, game.specs[player]), _model_state(state))
        for k, (player, state) in enumerate(zip(game.players, states, strict=True))
    ]


def _model_state(player_state: Mapping[str, Any] | None) -> Any:
    """The state of a player's model; None if the player is absent, or has learned nothing."""
    return player_state["model"] if player_state is not None and player_state["ready"] else None


def _folder_name(name: str) -> str:
    """The name of a player or class in characters that are safe in a path."""
    return readable(name) or "_"


def _from_models(run: Run, tree: Mapping[str, Any]) -> tuple[list[_Player], tuple[Column, ...]]:
    """The players in the tree that `keep_models` wrote, and the columns that `keep_columns` wrote, if any."""
    spaces = [[Variable(**{**v, "shape": tuple(v["shape"])}) for v in space] for space in tree["spaces"]]
    names, players = [entry["name"] for entry in tree["players"]], []
    for k, entry in enumerate(tree["players"]):
        latents = _latents(run.experiment, names, k)
        space = Space(tuple(v for v in spaces[entry["space"]] if v.name not in latents))  # the model adds these itself
        new_model = partial(_new_model, run.experiment, names, k, space, entry)
        players.append(_Player(k, entry["name"], entry["owner"], new_model, entry["state"], latents))
    file = run.folder / _COLUMNS
    columns = json.loads(file.read_text("utf-8")) if file.is_file() else []
    return players, tuple(map(Column.from_json, columns))


def _latents(plan: Experiment, names: list[str], k: int) -> frozenset[str]:
    """The latent variables named in the options of a player's model, or of the one that generates in its place."""
    own = by_player(plan.model.players, names, "model.players").get(names[k], {})
    options = {**plan.model.options, **own.get("options", {})}
    beside = (options.get("generator") or {}).get("options") or {}
    return frozenset((*(options.get("latents") or ()), *(beside.get("latents") or ())))


def _new_model(plan: Experiment, names: list[str], k: int, space: Space, entry: Mapping[str, Any]) -> GenerativeModel:
    """A new model of the kind that a player had, made for its variables alone."""
    if entry["commons"]:
        return Commons(space)
    family = plan.model.family
    if family is not None:
        label = entry["label"] if family.startswith("class-conditional-") else None
        return ExponentialFamilyModel(family_for(family, space, label=label, **plan.model.options))
    label = entry["label"] if entry["label"] in space else None
    model: GenerativeModel = model_factories(plan, names, {k: Dataset("the run", space.empty(), label)})[0]()
    return model


def _from_checkpoints(run: Run) -> tuple[list[_Player], tuple[Column, ...]]:
    """The models in the newest checkpoints, of a run that has not ended or that an earlier version played.

    They are made as at the start of the run, for which the experiment's data must be at hand.
    """
    if run.experiment.data.where == "players":
        raise GenerationError(
            f"the models of {run.path} stayed with their players (data.where=players); play with data.where=driver to "
            "generate rows afterwards"
        )
    states: dict[int, Any] = {}  # by the position of the player
    for store in stores_in(run.folder / "checkpoints"):
        newest = store.latest()
        tree = {} if newest is None else upgraded_checkpoint(newest[1])
        if "play" in tree:
            states.update(enumerate(tree["play"]["players"]))
        if "ensemble" in tree:
            states.update(tree["ensemble"]["players"])
    if not states:
        remedy = f"run {run.path / 'experiment.yaml'}" if run.ended else f"resume {run.path}"
        raise GenerationError(f"{run.path} keeps no models; to have some, play: nashgossip {remedy}")
    try:
        game = build_game(run.experiment)
    except (OSError, ValueError) as error:
        raise GenerationError(
            f"{run.path} keeps its models in checkpoints alone, which need the data of the experiment: {error}"
        ) from error
    assert isinstance(game, Game)  # no game of arrays has checkpoints
    return _players_of(game, map(states.get, range(len(game.players)))), table_columns(game)


# --- files -----------------------------------------------------------------------------------------------------------

_FORMULA = re.compile(r"[=+\-@\t\r].*\w", re.DOTALL)
"""What a spreadsheet may execute; signs alone, as `+` and `-` of a test, it does not."""

_NUMBER = re.compile(r"[+-]?[\d.,\s]*\d[\d.,\s]*([eE][+-]?\d+)?[^\d()|!=+@-]*")
"""A number, perhaps with a unit."""


def _as_text(cell: Any) -> Any:
    """Escapes a cell that a spreadsheet would execute as a formula."""
    if isinstance(cell, str) and _FORMULA.match(cell) and not _NUMBER.fullmatch(cell):
        return f"'{cell}"
    return cell


def _write_delimited(frame: Any, where: Path, separator: str) -> None:
    safe = frame.rename(columns=_as_text)
    for name in safe:
        if safe[name].dtype.kind == "O" or str(safe[name].dtype).startswith("str"):
            safe[name] = safe[name].map(_as_text)
    safe.to_csv(where, sep=separator, index=False)


def _write_workbook(frame: Any, where: Path) -> None:
    """Texts are cells of text, whatever they begin with."""
    import pandas as pd
    from openpyxl import Workbook
    from openpyxl.cell import WriteOnlyCell

    book = Workbook(write_only=True)
    sheet = book.create_sheet("synthetic")

    def cell_of(value: Any) -> Any:
        cell = WriteOnlyCell(sheet, None if pd.isna(value) else value)
        if isinstance(value, str):
            cell.data_type = "s"
        return cell

    for row in (list(frame), *frame.astype(object).itertuples(index=False, name=None)):
        sheet.append([cell_of(value) for value in row])
    book.save(where)


_WRITERS: Mapping[str, Callable[[Any, Path], None]] = {
    ".csv": partial(_write_delimited, separator=","),
    ".tsv": partial(_write_delimited, separator="\t"),
    ".parquet": lambda frame, where: frame.to_parquet(where, index=False),
    ".xlsx": _write_workbook,
    ".jsonl": lambda frame, where: frame.to_json(
        where, orient="records", lines=True, force_ascii=False, double_precision=15
    ),
}
