"""Generated rows in the columns of a user's table, and their output as a table, arrays or files."""

import base64
import logging
import math
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial
from html import escape
from itertools import islice
from pathlib import Path
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space, Variable
from ....games.data.preprocessing.classes import is_number
from ....games.data.preprocessing.columns.frames import table_of
from ....games.data.preprocessing.columns.stored_types import source_frame, typed_frame
from ....games.data.sets.words import Alphabet
from ....games.metadata.columns import Column, column_of
from ....games.metadata.texts import readable_texts
from ....games.named.codecs import TEXT_TYPES
from ....games.variables.variable import is_text
from ....topology._support.phrases import counted, first_names
from ...storage.atomic import whole_folder
from ...storage.export import TABLE_SUFFIXES, TableLimitError, require_fit, write_table
from ...storage.file_names import readable
from ...storage.paths import real_path
from ..samples import draw_sheet, is_image
from .synthetic_arrays import NamedArray, arrays_of, write_arrays

IN_MEMORY = 1_000_000
"""The maximum number of values (rows times values per row) in an in-memory table. Larger outputs are streamed."""

_MOST_FILES = 10_000_000
"""The maximum number of images or texts in one output folder."""

_OTHERS = "others.npz"
"""The file in an output folder that holds the variables that are neither images nor texts."""

_FAR, _FAR_SHARE = 3.0, 0.05
"""If more than this share of the pixels is so far from 0.5, they have another scale, and are not clipped to images."""

_SHOWN_PLAYERS, _SHOWN_ROWS, _SHOWN_COLUMNS = 10, 8, 20
"""The limits of what a notebook displays."""

_LOG = logging.getLogger(__name__)


class GenerationError(ValueError):
    """A run has no models that can generate the requested rows, or the rows cannot be written as requested.

    Unlike `ModelError`, this does not mean that a model failed.
    """


@dataclass(frozen=True, eq=False)
class Synthetic:
    """The synthetic rows that the players of a run have generated.

    Arguments:
        batches: a mapping from each player's name to its generated rows. The rows contain the variables that the player
            publishes. The name is the player's name in the user's table if it has one, and otherwise its name in the
            graph. If there are more than 1,000,000 values, `generate` samples the rows only when they are used.
        columns: the columns of the user's table. Variables without a column keep their own names.
        alphabets: the alphabet of each variable that holds words.
        notes: caveats about the rows, in sentences.
        label: the class variable. By default it is the first categorical variable of each player.
        encoders: the encoder of each variable that holds features. Features are never written as images.
    """

    batches: Mapping[str, Batch]
    columns: tuple[Column, ...] = ()
    alphabets: Mapping[str, Alphabet] = field(default_factory=dict)
    notes: tuple[str, ...] = ()
    label: str | None = None
    encoders: Mapping[str, str] = field(default_factory=dict)

    def table(self, *, typed: bool = False) -> Any:
        """Returns the rows as a pandas frame, with the columns, categories and units of the user's table.

        The rows of several players are concatenated, and a cell is empty if its player lacks the variable. If the
        user's table has a player column, that column names the player of each row. Otherwise a column `player` is
        added, unless there is only one player.

        A variable `x` with several values per row gets one column per value, named `x 0`, `x 1`, and so on. If the data
        already have a column with the name of an added column, the added column gets the prefix `generated_`.

        Arguments:
            typed: whether the columns get the data types of the user's table. Otherwise Booleans, dates and the names
                of players are strings, and durations are numbers of days.
        """
        table = self._joined([self._frame(player, batch) for player, batch in self.batches.items()])
        if not typed:
            return table
        has_text_names = self._player_column.source_dtype in TEXT_TYPES
        if self._owner is not None and all(map(is_number, self.batches)) and not has_text_names:
            table[self._owner] = table[self._owner].astype(np.int64)
        return source_frame(table, self.columns)

    def write(self, out: str | Path) -> Path:
        """Writes the rows to a table (`.csv`, `.tsv`, `.parquet`, `.xlsx`, `.jsonl`), to `.npz`, or to a folder.

        The output is written atomically. Rows that have not been sampled yet are streamed in constant memory.

        Every format holds all variables. A `.npz` file has an array for each, which `load_npz` reads. Categories with
        names are strings, and NaN or an empty string marks a value that a row lacks.

        A folder is for images and texts. It has one file per row, in one subfolder per class. With several players,
        each player has its own folder of classes. `load_folder` and `load_texts` read this layout. With several image
        or text variables, each has such a folder under its name, and the files of one row have the same number. Other
        variables are written to `others.npz` in the folder, in the order of these numbers.

        In CSV and TSV files, an apostrophe is put before any text that a spreadsheet would interpret as a formula, as
        OWASP advises. The reader removes the apostrophe again. Numbers are not changed.

        Raises:
            GenerationError: the file exists, its suffix is unknown, or the format cannot hold the rows.
            OSError: the file cannot be written.
        """
        where = Path(out)
        suffix = where.suffix.lower()
        real = real_path(where)
        if real.exists() and (suffix in (*TABLE_SUFFIXES, ".npz") or not real.is_dir() or any(real.iterdir())):
            raise GenerationError(f"{where} exists already; choose another name, or move it away")
        if suffix in TABLE_SUFFIXES:
            self._write_table(where)
        elif suffix == ".npz":
            arrays = self._arrays(self._spaces)
            where.parent.mkdir(parents=True, exist_ok=True)
            write_arrays(where, arrays, ((one, chunk) for one in self.batches for chunk in self._chunks(one)))
        elif suffix:
            raise GenerationError(
                f"{where.name} ends in {suffix!r}, expected {', '.join(TABLE_SUFFIXES)} for a table, .npz for "
                "arrays, or a folder for images and texts"
            )
        else:
            self._write_folder(where)
        return where

    def __repr__(self) -> str:
        return f"<Synthetic: {counted(self._rows, 'row')} of {counted(len(self.batches), 'player')}>"

    def _repr_html_(self) -> str:
        """Returns the first images of the first players, or their first rows as a table, and the notes."""
        first = {player: next(iter(self._chunks(player))) for player in islice(self.batches, _SHOWN_PLAYERS)}
        sheet = None if self.encoders else draw_sheet(0.0, dict(first.items()), None)
        parts = [f"<p><b>{self._rows:,} generated rows of {counted(len(self.batches), 'player')}</b></p>"]
        if sheet is not None:
            url = "data:image/png;base64," + base64.b64encode(sheet.png).decode()
            parts.append(f'<img alt="The first generated images" src="{url}">')
            parts.append(f"<p>Players from top to bottom: {escape(', '.join(sheet.players))}</p>")
        if others := [player for player in first if sheet is None or player not in sheet.players]:
            head = slice(math.ceil(_SHOWN_ROWS / len(others)))
            table = self._joined([self._frame(player, first[player].select(head)) for player in others])
            parts.append(table.to_html(index=False, max_cols=_SHOWN_COLUMNS))
        return "".join([*parts, *(f"<p>{escape(note)}</p>" for note in self.notes)])

    # --- access to eager and lazy rows --------------------------------------------------------------------------------

    @cached_property
    def _spaces(self) -> tuple[Space, ...]:
        """The distinct sets of variables (`Space` objects) that occur in the players' rows."""
        if isinstance(self.batches, DeferredBatches):
            return tuple(dict.fromkeys(self.batches.spaces.values()))
        return tuple(dict.fromkeys(batch.space for batch in self.batches.values()))

    @property
    def _rows(self) -> int:
        if isinstance(self.batches, DeferredBatches):
            return self.batches.rows * len(self.batches)
        return sum(map(len, self.batches.values()))

    def _chunks(self, player: str) -> Iterable[Batch]:
        return self.batches.chunks(player) if isinstance(self.batches, DeferredBatches) else [self.batches[player]]

    # --- tables -------------------------------------------------------------------------------------------------------

    def _write_table(self, where: Path) -> None:
        like = self._joined([self._frame("", _placeholder(space)) for space in self._spaces])
        typed = partial(typed_frame, columns=self.columns, suffix=where.suffix.lower())
        try:
            require_fit(where, self._rows, like.shape[1])
            where.parent.mkdir(parents=True, exist_ok=True)
            if isinstance(self.batches, DeferredBatches):
                write_table(where, map(typed, self._frames(list(like))), like=typed(like), sheet="synthetic")
            else:
                write_table(where, [typed(self.table())], sheet="synthetic")
        except TableLimitError as error:
            raise GenerationError(str(error)) from None

    def _frames(self, names: Sequence[str]) -> Iterator[Any]:
        """Yields the table in consecutive parts of bounded size, each with all columns."""
        import pandas as pd

        step = max(1, IN_MEMORY // len(names))
        for player in self.batches:
            for chunk in self._chunks(player):
                for rows in chunk._blocks(step):
                    frame = self._frame(player, rows)
                    absent = [name for name in names if name not in frame]
                    empty = pd.DataFrame(np.full((len(frame), len(absent)), None), columns=absent)
                    yield pd.concat([frame, empty], axis=1)[names]

    def _joined(self, frames: Sequence[Any]) -> Any:
        """Concatenates frames, with the columns in the order of the user's table."""
        import pandas as pd

        # Keep pandas from turning integers with missing values into floats.
        if len({tuple(frame) for frame in frames}) > 1:
            frames = [frame.astype({c: "Int64" for c in frame if frame[c].dtype.kind in "iu"}) for frame in frames]
        table = pd.concat(frames, ignore_index=True)
        original = [column.name for column in self.columns if column.name in table]
        first = [name for name in table if name not in original and name == self._owner]
        return table[list(dict.fromkeys([*first, *original, *table]))]

    def _frame(self, player: str, batch: Batch) -> Any:
        import pandas as pd

        frames = [] if self._owner is None else [pd.DataFrame({self._owner: [player] * len(batch)})]
        if scalars := tuple(variable for variable in batch.space if not variable.shape):
            frames.append(table_of(self.columns, batch.restrict(Space(scalars))))
        for variable in batch.space:
            if is_text(variable):
                frames.append(pd.DataFrame({variable.name: readable_texts(batch[variable.name])}))
            elif variable.name in self.alphabets:
                frames.append(pd.DataFrame({variable.name: self.alphabets[variable.name].decode(batch[variable.name])}))
            elif variable.shape:
                names = [self._added(f"{variable.name} {k}") for k in range(variable.size)]
                frames.append(pd.DataFrame(batch[variable.name].reshape(len(batch), -1), columns=names))
        return pd.concat(frames, axis=1)

    @cached_property
    def _owner(self) -> str | None:
        """The column that names the player of each row, or None if it is not needed."""
        is_needed = len(self.batches) > 1 or self._player_column in self.columns
        return self._added(self._player_column.name) if is_needed else None

    @cached_property
    def _player_column(self) -> Column:
        return next((column for column in self.columns if column.kind == "player"), Column("player", None, "player"))

    @cached_property
    def _data_names(self) -> frozenset[str]:
        """The column names that the data's variables already use. Added columns must avoid these names."""
        names = {column.variable: column.name for column in self.columns}
        return frozenset(
            v.name if v.shape else names.get(v.name, v.name)
            for space in self._spaces
            for v in space
            if not v.shape or is_text(v) or v.name in self.alphabets
        )

    def _added(self, name: str) -> str:
        """Returns the name for an added column, with a prefix if the data already have a column of that name."""
        while name in self._data_names:
            name = f"generated_{name}"
        return name

    # --- arrays -------------------------------------------------------------------------------------------------------

    def _arrays(self, spaces: Sequence[Iterable[Variable]]) -> list[NamedArray]:
        """Returns the arrays of a `.npz` file with these variables. With several players, one array names them."""
        try:
            arrays = arrays_of(spaces, self.columns, self.alphabets)
        except ValueError as error:
            raise GenerationError(str(error)) from None
        if len(self.batches) == 1:
            return arrays
        name = self._player_column.name
        while any(array.name == name for array in arrays):
            name = f"generated_{name}"
        dtype = np.array(list(self.batches)).dtype
        return [NamedArray(name, dtype, (), lambda player, batch: np.full(len(batch), player)), *arrays]

    # --- folders ------------------------------------------------------------------------------------------------------

    def _write_folder(self, where: Path) -> None:
        media = list(dict.fromkeys(v.name for space in self._spaces for v in space if self._is_file(v)))
        if not media:
            names = ", ".join(dict.fromkeys(name for space in self._spaces for name in space.names))
            raise GenerationError(
                f"rows of {names} are neither images nor texts, expected a table: {where}.csv, or arrays: {where}.npz"
            )
        if (files := self._rows * max(sum(map(self._is_file, space)) for space in self._spaces)) > _MOST_FILES:
            raise GenerationError(
                f"{where} would hold {files:,} files, expected at most {_MOST_FILES:,}; ask for fewer rows, or "
                f"write a table: {where}.parquet"
            )
        others = dict.fromkeys(
            v.name
            for space in self._spaces
            for v in space
            if not self._is_file(v) and (v != self._label_of(space) or not any(map(self._is_file, space)))
        )
        rests = [[v for v in space if not self._is_file(v)] for space in self._spaces]
        arrays = self._arrays(rests) if others else []
        where.parent.mkdir(parents=True, exist_ok=True)
        with whole_folder(where) as draft:
            written = self._write_media(draft, media)
            if others:
                write_arrays(draft / _OTHERS, arrays, written)
            else:
                deque(written, maxlen=0)
        if others:
            _LOG.warning("%s holds what is neither an image nor a text: %s", where / _OTHERS, ", ".join(others))

    def _write_media(self, root: Path, media: Sequence[str]) -> Iterator[tuple[str, Batch]]:
        """Writes the variables `media` as files. Yields each batch with its player, so that it is sampled only once."""
        folders = _folder_names(media) if len(media) > 1 else dict.fromkeys(media, "")
        players = _folder_names(self.batches) if len(self.batches) > 1 else dict.fromkeys(self.batches, "")
        labels = {label for space in self._spaces if (label := self._label_of(space))}
        classes = _folder_names(sorted({name for label in labels for name in self._class_names(label)}))
        for player, folder in players.items():
            start = 0
            for chunk in self._chunks(player):
                inner = [""] * len(chunk)
                if label := self._label_of(chunk.space):
                    names = self._class_names(label)
                    inner = [classes[names[k]] for k in chunk[label.name].tolist()]
                for variable in filter(self._is_file, chunk.space):
                    _write_files(variable, chunk[variable.name], root / folders[variable.name] / folder, inner, start)
                start += len(chunk)
                yield player, chunk

    def _is_file(self, variable: Variable) -> bool:
        return is_text(variable) or (is_image(variable) and variable.name not in self.encoders)

    def _label_of(self, space: Space) -> Variable | None:
        name = self.label if self.label in space.labels else next(iter(space.labels), None)
        return None if name is None else space[name]

    def _class_names(self, label: Variable) -> list[str]:
        return list(map(str, column_of(label, self.columns).cells(range(label.categories or 0))))


@final
class DeferredBatches(Mapping[str, Batch]):
    """A lazy mapping that samples a player's rows on access. The mapping is pickled as a plain dictionary.

    Arguments:
        spaces: the variables of each player's rows.
        rows: the number of rows per player.
        chunks: a function that yields the rows of a player in consecutive batches, and that yields the same rows at
            every call.
    """

    def __init__(self, spaces: Mapping[str, Space], rows: int, chunks: Callable[[str], Iterator[Batch]]) -> None:
        self.spaces = spaces
        self.rows = rows
        self.chunks = chunks
        self._drawn: dict[str, Batch] = {}

    def __getitem__(self, player: str) -> Batch:
        if player in self.spaces and player not in self._drawn:
            self._drawn[player] = Batch.concatenate(list(self.chunks(player)))
        return self._drawn[player]

    def __contains__(self, player: object) -> bool:
        return player in self.spaces

    def __iter__(self) -> Iterator[str]:
        return iter(self.spaces)

    def __len__(self) -> int:
        return len(self.spaces)

    def __reduce__(self) -> tuple[Any, ...]:
        return dict, (dict(self),)


def _placeholder(space: Space) -> Batch:
    """Returns one dummy row with a valid value for each variable in `space`.

    The names and types of the output table's columns are derived from this row.
    """
    rows = {v.name: np.full((1, *v.shape), np.clip(0, *v.bounds), v.dtype) for v in space}
    return space.batch(rows)


def _folder_names(names: Iterable[str]) -> dict[str, str]:
    """Returns a distinct, path-safe folder name for each name of a player or a class."""
    folders = {name: readable(name) or "_" for name in names}
    taken = {name for name, folder in folders.items() if folder == name}
    changed = [name for name in folders if name not in taken]
    for name in changed:
        stem = folders[name]
        number = 1
        while folders[name] in taken:
            number += 1
            folders[name] = f"{stem}-{number}"
        taken.add(folders[name])
    if changed:
        pairs = [f"{folders[name]} for {name[:80]!r}" for name in changed]
        _LOG.warning("folders were renamed to be safe in a path: %s", first_names(pairs, 10))
    return folders


def _write_files(variable: Variable, rows: NDArray[Any], folder: Path, inner: Sequence[str], start: int) -> None:
    """Writes each value of a variable as a PNG image or a text file.

    Row `k` becomes the file numbered `start + k` in the subfolder `inner[k]` of `folder`.
    """
    for name in set(inner):
        (folder / name).mkdir(parents=True, exist_ok=True)
    stems = (f"{folder}/{name}/{start + k:06d}" for k, name in enumerate(inner))
    if is_text(variable):
        for stem, text in zip(stems, readable_texts(rows), strict=True):
            Path(f"{stem}.txt").write_bytes(text.encode())
        return
    if (np.abs(rows - 0.5) > _FAR).mean() > _FAR_SHARE:
        raise GenerationError(f"{variable.name} has values far outside 0 to 1, which images cannot hold; write .npz")
    from PIL import Image

    for stem, values in zip(stems, rows, strict=True):
        pixels = (values.astype(np.float64).clip(0, 1) * 255).round().astype(np.uint8)
        Image.fromarray(pixels.transpose(1, 2, 0) if pixels.ndim == 3 else pixels).save(f"{stem}.png")
