"""Synthetic rows of a run: the models that it keeps, and what they generate in the columns of a user's table."""

import json
import re
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, TypeAlias

import numpy as np

from ...agents import Commons, ExponentialFamilyModel, GenerativeModel
from ...agents.blueprint import model_of
from ...games import Batch, Dataset, FleetGame, Game, PlayerSpec, Space, Variable, family_for
from ...games.data.columns import Column, table_of
from ...games.data.texts import decode_texts, is_text
from ...games.data.words import Alphabet
from ...topology import require_name
from ..engines.observation import Observation
from ..evaluation.outcome import Outcome
from ..evaluation.resemblance import table_columns
from ..experiments.data import lexicon_of
from ..experiments.experiment import Experiment
from ..experiments.game import build_game
from ..experiments.graph import by_player
from ..experiments.players import model_factories
from ..storage.checkpoints import CheckpointStore, stores_in
from ..storage.paths import RunPath, readable, write_whole
from .records import MOST_PLAYERS
from .run import Run
from .samples import image_variable
from .upgrade import whole_tree

_COLUMNS = "columns.json"

_MODELS = "models"

_GENERATE = 1041
"""Key of the random stream for generated rows."""

_AT_ONCE = 10_000
"""Rows that a model generates in one call."""

_MANY_TOO_LOW = 0.01
"""Share of a column's values below its lower bound, above which a note is added."""

_Make: TypeAlias = Callable[[], GenerativeModel]


class GenerationError(ValueError):
    """A run holds no models that could generate rows here, or its rows cannot be written as asked.

    Not `ModelError`: no model was asked for anything.
    """


# --- what a run keeps ------------------------------------------------------------------------------------------------


def keep_columns(run: RunPath, game: Game | FleetGame) -> None:
    """Writes what the columns of a user's table are, without any row, to `columns.json`; nothing of other data."""
    if found := table_columns(game):
        text = json.dumps([column.as_json() for column in found], ensure_ascii=False, indent=2)
        write_whole(run / _COLUMNS, f"{text}\n".encode())


def columns_of(run: RunPath) -> tuple[Column, ...]:
    """The columns of the table that a run learned from; nothing where it keeps none."""
    file = run / _COLUMNS
    return tuple(map(Column.from_json, json.loads(file.read_text("utf-8")))) if file.is_file() else ()


def keep_models(run: RunPath, game: Game | FleetGame, last: Observation) -> None:
    """Writes the model of each player, and the variables that it is made for, to `models/`.

    Arguments:
        run: the directory.
        game: what was played.
        last: the last observation, with the players' states; of a game of arrays their mean parameters are enough.
    """
    spaces: dict[Space, int] = {}
    kept = []
    for k, player in enumerate(game.players[:MOST_PLAYERS] if isinstance(game, FleetGame) else game.players):
        spec = PlayerSpec(game.family) if isinstance(game, FleetGame) else game.specs[player]
        if last.mean_parameters is not None:
            state: Any = {"mean": np.asarray(last.mean_parameters[k], np.float64), "steps": 0}
        else:
            whole = last.states.get(player)
            state = whole["model"] if whole is not None and whole["ready"] else None
        kept.append(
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
    CheckpointStore(run, _MODELS, kept=1).save({"spaces": described, "players": kept}, 0)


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
        known = [column.name for column in self.columns if column.name in table]
        first = [name for name in table if name not in known and name == self._owner]
        return table[[*first, *known, *(name for name in table if name not in (*first, *known))]]

    @property
    def _owner(self) -> str | None:
        """The column that says whose row it is; None where nothing need say it."""
        told = next((column.name for column in self.columns if column.kind == "player"), None)
        return "player" if told is None and len(self.batches) > 1 else told

    def _frame(self, player: str) -> Any:
        import pandas as pd

        batch = self.batches[player]
        single = _part(batch, [variable.name for variable in batch.space if not variable.shape])
        found = [] if self._owner is None else [pd.DataFrame({self._owner: [player] * len(batch)})]
        found += [] if single is None else [table_of(self.columns, single)]
        for variable in batch.space:
            if is_text(variable):
                found.append(pd.DataFrame({variable.name: decode_texts(batch[variable.name])}))
            elif variable.name in self.alphabets:
                found.append(pd.DataFrame({variable.name: self.alphabets[variable.name].decode(batch[variable.name])}))
            elif variable.shape:
                values = batch[variable.name].reshape(len(batch), -1)
                found.append(pd.DataFrame(values, columns=[f"{variable.name} {k}" for k in range(variable.size)]))
        return pd.concat(found, axis=1)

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
            self._write_files(batch, where / _file_name(name) if len(self.batches) > 1 else where)
        return where

    def _write_files(self, batch: Batch, folder: Path) -> None:
        """A file for each row, in a folder for each class."""
        image, labels = image_variable(batch), batch.space.labels
        classes = [""] * len(batch)
        if labels and (told := _part(batch, labels[:1])) is not None:
            classes = table_of(self.columns, told).iloc[:, 0].astype(str).tolist()
        texts = [] if image is not None else decode_texts(batch[next(v.name for v in batch.space if is_text(v))])
        for k, word in enumerate(classes):
            place = folder / _file_name(word) if labels else folder
            place.mkdir(parents=True, exist_ok=True)
            if image is not None:
                _write_picture(batch[image][k], place / f"{k:06d}.png")
            else:
                (place / f"{k:06d}.txt").write_text(texts[k], "utf-8")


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
    players, columns, alphabets, notes = _live(run) if isinstance(run, Outcome) else _stored(Run.existing(run))
    if player is not None:
        wanted = str(player)
        if wanted not in [one.name for one in players]:
            require_name("player", wanted, [one.title for one in players])
        chosen = [one for one in players if wanted == one.name] or [one for one in players if wanted == one.title]
    else:
        chosen = [one for one in players if one.make is not None]
        silent = [one.title for one in players if one.make is None]
        if not chosen:
            raise GenerationError("no player has learned anything that it could generate from")
        if silent:
            notes = (*notes, f"left out, as they have learned nothing: {', '.join(silent[:10])}")
    drawn = {one.title: _drawn(one, rows, seed) for one in chosen}
    return Synthetic(drawn, columns, alphabets, (*notes, *_clipping_notes(columns, drawn)))


def _clipping_notes(columns: Sequence[Column], drawn: Mapping[str, Batch]) -> Iterator[str]:
    """A note with a remedy for each column whose values were often clipped at 0."""
    for column in columns:
        name = column.variable
        found = [column.too_low(batch[name]) for batch in drawn.values() if name is not None and name in batch.space]
        if found and sum(found) / len(found) > _MANY_TOO_LOW:
            share = 100 * sum(found) / len(found)
            yield (
                f"{column.name}: {share:.2g} % of its numbers came out below 0, and became 0, as a few real ones are "
                f"large; --set data.options.kinds='{{{column.name}: log}}' lets players learn its logarithm"
            )


@dataclass(frozen=True)
class _Player:
    """A player of a run: its position and name in the graph, the owner of its rows, and its model factory, if any.

    `latents` are variables of the model that no data hold.
    """

    position: int
    name: str
    owner: str | None
    make: _Make | None
    latents: frozenset[str] = frozenset()

    @property
    def title(self) -> str:
        return self.name if self.owner is None else self.owner


_Found: TypeAlias = tuple[list[_Player], tuple[Column, ...], Mapping[str, Alphabet], tuple[str, ...]]
"""The players of a run, the columns of their table, alphabets, and notes on the models."""


def _drawn(player: _Player, rows: int, seed: int) -> Batch:
    if player.make is None:
        raise GenerationError(
            f"player {player.title} has learned nothing that it could generate from; choose another one"
        )
    model = player.make()
    told = tuple(v for v in model.space if v.publish and v.name not in player.latents)
    if not told:
        raise GenerationError(f"player {player.title} publishes none of its variables; choose another one")
    space = Space(told)
    rng = np.random.default_rng(np.random.SeedSequence(seed, spawn_key=(_GENERATE, player.position)))
    sizes = [min(_AT_ONCE, rows - begun) for begun in range(0, rows, _AT_ONCE)]
    return Batch.concatenate([model.generate(size, rng).restrict(space) for size in sizes])


def _live(outcome: Outcome) -> _Found:
    """The models of an outcome that holds the players' states."""
    if not outcome.states or outcome.examiner is None:
        raise GenerationError("this outcome holds no models; play with keep_states=True, on another runner than fleet")
    game = outcome.examiner.game
    return _players_with(game, outcome.states), table_columns(game), outcome.examiner.alphabets, ()


def _players_with(game: Game, states: Mapping[Hashable, Any]) -> list[_Player]:
    """The players of a game, with models in the states that the players had."""
    found = []
    for k, player in enumerate(game.players):
        state, spec = states.get(player), game.specs[player]
        make = None
        if state is not None and state["ready"]:
            make = partial(_loaded, partial(model_of, spec), state["model"])
        found.append(_Player(k, str(player), spec.owner, make))
    return found


def _stored(run: Run) -> _Found:
    """The models that a run directory keeps."""
    plan, store = run.experiment, CheckpointStore(run.folder, _MODELS)
    if not store.numbers():
        return _from_checkpoints(run, plan)
    tree = store.load(0)
    spaces = [Space(tuple(Variable(**{**v, "shape": tuple(v["shape"])}) for v in space)) for space in tree["spaces"]]
    names, found = [kept["name"] for kept in tree["players"]], []
    for k, kept in enumerate(tree["players"]):
        latents, space = _latents(plan, names, k), spaces[kept["space"]]
        space = Space(tuple(v for v in space if v.name not in latents))  # the model brings these itself
        make = partial(_made, plan, names, k, space, kept)
        made = None if kept["state"] is None else partial(_loaded, make, kept["state"])
        found.append(_Player(k, kept["name"], kept["owner"], made, latents))
    return found, columns_of(run.folder), _alphabets(plan), ()


def _alphabets(plan: Experiment) -> Mapping[str, Alphabet]:
    return lexicon_of(plan).alphabets if plan.data.source == "words" else {}


def _latents(plan: Experiment, names: list[str], k: int) -> frozenset[str]:
    """What the options of a player's model, and of one that generates in its place, call latents."""
    own = by_player(plan.model.players, names, "model.players").get(names[k], {})
    options = {**plan.model.options, **own.get("options", {})}
    beside = (options.get("generator") or {}).get("options") or {}
    return frozenset((*(options.get("latents") or ()), *(beside.get("latents") or ())))


def _made(plan: Experiment, names: list[str], k: int, space: Space, kept: Mapping[str, Any]) -> GenerativeModel:
    """A new model of the kind that a player had, made for its variables alone."""
    if kept["commons"]:
        return Commons(space)
    family = plan.model.family
    if family is not None:
        label = kept["label"] if family.startswith("class-conditional-") else None
        return ExponentialFamilyModel(family_for(family, space, label=label, **plan.model.options))
    label = kept["label"] if kept["label"] in space else None
    made: GenerativeModel = model_factories(plan, names, {k: Dataset("the run", space.empty(), label)})[0]()
    return made


def _loaded(make: _Make, state: Mapping[str, Any]) -> GenerativeModel:
    """A new model with this state. Its privacy account is not needed, since it learns no more."""
    model = make()
    if getattr(model, "accountant", None) is None:
        state = {key: value for key, value in state.items() if key != "privacy"}
    model.load(state)
    return model


def _from_checkpoints(run: Run, plan: Experiment) -> _Found:
    """The models in the newest checkpoints, of a run that has not ended or that an earlier version played.

    They are made as at the start of the run, for which the experiment's data must be at hand.
    """
    if plan.data.where == "players":
        raise GenerationError(
            f"the models of {run.path} stayed with their players (data.where=players); play with data.where=driver to "
            "generate rows afterwards"
        )
    states = _checkpointed(run.folder)
    if not states:
        remedy = f"run {run.path / 'experiment.yaml'}" if run.ended else f"resume {run.path}"
        raise GenerationError(f"{run.path} keeps no models; to have some, play: nashgossip {remedy}")
    try:
        game = build_game(plan)
    except (OSError, ValueError) as error:
        raise GenerationError(
            f"{run.path} keeps its models in checkpoints alone, which need the data of the experiment: {error}"
        ) from error
    assert isinstance(game, Game)  # no game of arrays has checkpoints
    named = {player: states.get(k) for k, player in enumerate(game.players)}
    note = "the models are those of the newest checkpoint, a little before the last move"
    return _players_with(game, named), table_columns(game), _alphabets(plan), (note,)


def _checkpointed(where: Path) -> dict[int, Any]:
    """The state of each player by its position, from the newest checkpoints."""
    found: dict[int, Any] = {}
    for store in stores_in(where / "checkpoints"):
        newest = store.latest()
        tree = {} if newest is None else newest[1]
        if "parts" in tree or "wiring" in tree.get("ensemble", {}):
            tree = whole_tree(tree, None)  # the first release wrote it
        found |= dict(enumerate(tree["play"]["players"])) if "play" in tree else {}
        found |= dict(tree["ensemble"]["players"]) if "ensemble" in tree else {}
    return found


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

    def cell(value: Any) -> Any:
        made = WriteOnlyCell(sheet, None if pd.isna(value) else value)
        if isinstance(value, str):
            made.data_type = "s"
        return made

    for row in (list(frame), *frame.astype(object).itertuples(index=False, name=None)):
        sheet.append([cell(value) for value in row])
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


def _write_picture(values: Any, file: Path) -> None:
    from PIL import Image

    pixels = (np.clip(np.asarray(values, np.float64), 0, 1) * 255).round().astype(np.uint8)
    Image.fromarray(pixels.transpose(1, 2, 0) if pixels.ndim == 3 else pixels).save(file)


def _file_name(word: str) -> str:
    """A word as a safe folder name."""
    return readable(word) or "_"


def _part(batch: Batch, names: Sequence[str]) -> Batch | None:
    chosen = tuple(variable for variable in batch.space if variable.name in names)
    return batch.restrict(Space(chosen)) if chosen else None
