"""Generated rows in the columns of a user's table, and their output as a table or a folder of files."""

import logging
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial
from pathlib import Path
from typing import Any, final

import numpy as np

from ...games import Batch, Space, Variable
from ...games.data.sets.words import Alphabet
from ...games.data.tables.columns import Column, table_of
from ...games.data.tables.stored_types import typed_frame
from ...games.data.texts import decode_texts
from ...games.space import is_text
from ..storage.atomic import whole_folder
from ..storage.export import TABLE_SUFFIXES, TableLimitError, require_fit, write_table
from ..storage.file_names import readable
from .samples import image_variable

IN_MEMORY = 1_000_000
"""The maximum number of values (rows times values per row) in an in-memory table. Larger outputs are streamed."""

_MOST_FILES = 10_000_000
"""The maximum number of images or texts in one output folder."""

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
    """

    batches: Mapping[str, Batch]
    columns: tuple[Column, ...] = ()
    alphabets: Mapping[str, Alphabet] = field(default_factory=dict)
    notes: tuple[str, ...] = ()

    def table(self) -> Any:
        """Returns the rows as a pandas frame, with the columns, categories and units of the user's table.

        The rows of several players are concatenated, and a cell is empty if its player lacks the variable. If the
        user's table has a player column, that column names the player of each row. Otherwise a column `player` is
        added, unless there is only one player.

        A variable `x` with several values per row gets one column per value, named `x 0`, `x 1`, and so on. If the data
        already have a column with the name of an added column, the added column gets the prefix `generated_`.
        """
        return self._joined([self._frame(player, batch) for player, batch in self.batches.items()])

    def write(self, out: str | Path) -> Path:
        """Writes the rows to a table (`.csv`, `.tsv`, `.parquet`, `.xlsx`, `.jsonl`), or images and texts to a folder.

        The output is written atomically. Rows that have not been sampled yet are streamed in constant memory.

        A folder has one file per row, in one subfolder per class. With several players, each player has its own folder
        of classes. `load_images` and `load_texts` read this layout.

        In CSV and TSV files, an apostrophe is put before any text that a spreadsheet would interpret as a formula, as
        OWASP advises. `load_table` removes the apostrophe again. Numbers are not changed. A warning is logged if text
        or names had to be changed.

        Raises:
            GenerationError: the file exists, its suffix is unknown, or the format cannot hold the rows.
            OSError: the file cannot be written.
        """
        where = Path(out)
        suffix = where.suffix.lower()
        if where.exists() and (suffix in TABLE_SUFFIXES or not where.is_dir() or any(where.iterdir())):
            raise GenerationError(f"{where} exists already; choose another --out, or move it away")
        if suffix in TABLE_SUFFIXES:
            self._write_table(where)
        elif suffix:
            raise GenerationError(
                f"{where.name} ends in {suffix!r}, expected {', '.join(TABLE_SUFFIXES)} for a table, or a folder for "
                "images and texts"
            )
        else:
            self._write_folder(where)
        return where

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
        words = [word for column in self.columns if column.name in like for word in column.words]
        typed = partial(typed_frame, columns=self.columns, suffix=where.suffix.lower())
        try:
            require_fit(where, self._rows, like.shape[1], [*like, *words, *(self.batches if self._owner else ())])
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
                for start in range(0, len(chunk), step):
                    frame = self._frame(player, chunk.select(slice(start, start + step)))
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
                frames.append(pd.DataFrame({variable.name: decode_texts(batch[variable.name])}))
            elif variable.name in self.alphabets:
                frames.append(pd.DataFrame({variable.name: self.alphabets[variable.name].decode(batch[variable.name])}))
            elif variable.shape:
                names = [self._added(f"{variable.name} {k}") for k in range(variable.size)]
                frames.append(pd.DataFrame(batch[variable.name].reshape(len(batch), -1), columns=names))
        return pd.concat(frames, axis=1)

    @cached_property
    def _owner(self) -> str | None:
        """The column that names the player of each row, or None if it is not needed."""
        owner = next((column.name for column in self.columns if column.kind == "player"), None)
        if owner is None and len(self.batches) > 1:
            owner = "player"
        return None if owner is None else self._added(owner)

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

    @cached_property
    def _renamed(self) -> dict[str, str]:
        """A mapping from the original to the new name of each added column that has been renamed so far.

        The mapping ensures that each renaming is reported only once.
        """
        return {}

    def _added(self, name: str) -> str:
        """Returns the name for an added column, with a prefix if the data already have a column of that name."""
        if name in self._data_names and name not in self._renamed:
            free = name
            while free in self._data_names:
                free = f"generated_{free}"
            self._renamed[name] = free
            _LOG.warning("the data have a column %r, so the added column of that name is called %r", name, free)
        return self._renamed.get(name, name)

    # --- folders ------------------------------------------------------------------------------------------------------

    def _write_folder(self, where: Path) -> None:
        for space in self._spaces:
            if image_variable(space.empty()) is None and not any(map(is_text, space)):
                raise GenerationError(
                    f"rows of {', '.join(space.names)} are neither images nor texts, expected a table: --out "
                    f"{where}.csv"
                )
        if self._rows > _MOST_FILES:
            raise GenerationError(
                f"{where} would hold {self._rows:,} files, expected at most {_MOST_FILES:,}; ask for fewer rows, or "
                f"write a table: --out {where}.parquet"
            )
        players = _folder_names(self.batches) if len(self.batches) > 1 else dict.fromkeys(self.batches, "")
        labels = {space[space.labels[0]] for space in self._spaces if space.labels}
        classes = _folder_names(sorted({name for label in labels for name in self._class_names(label)}))
        where.parent.mkdir(parents=True, exist_ok=True)
        with whole_folder(where) as draft:
            for player, folder in players.items():
                start = 0
                for chunk in self._chunks(player):
                    inner = [""] * len(chunk)
                    if chunk.space.labels:
                        label = chunk.space[chunk.space.labels[0]]
                        names = self._class_names(label)
                        inner = [classes[names[k]] for k in chunk[label.name].tolist()]
                    _write_files(chunk, draft / folder, inner, start)
                    start += len(chunk)

    def _class_names(self, label: Variable) -> list[str]:
        numbers = list(range(label.categories or 0))
        column = next((column for column in self.columns if column.variable == label.name), None)
        return [str(cell) for cell in (numbers if column is None else column.cells(numbers))]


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
        self.spaces, self.rows, self.chunks = spaces, rows, chunks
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
        stem, number = folders[name], 1
        while folders[name] in taken:
            number += 1
            folders[name] = f"{stem}-{number}"
        taken.add(folders[name])
    if changed:
        pairs = ", ".join(f"{folders[name]} for {name[:80]!r}" for name in changed[:10])
        more = f", and {len(changed) - 10} more" if len(changed) > 10 else ""
        _LOG.warning("folders were renamed to be safe in a path: %s%s", pairs, more)
    return folders


def _write_files(batch: Batch, folder: Path, inner: Sequence[str], start: int) -> None:
    """Writes each row of a batch as a PNG image or a text file.

    Row `k` becomes the file numbered `start + k` in the subfolder `inner[k]` of `folder`.
    """
    for name in set(inner):
        (folder / name).mkdir(parents=True, exist_ok=True)
    stems = (f"{folder}/{name}/{start + k:06d}" for k, name in enumerate(inner))
    if (image := image_variable(batch)) is not None:
        from PIL import Image

        for stem, values in zip(stems, batch[image], strict=True):
            pixels = (values.astype(np.float64).clip(0, 1) * 255).round().astype(np.uint8)
            Image.fromarray(pixels.transpose(1, 2, 0) if pixels.ndim == 3 else pixels).save(f"{stem}.png")
    else:
        variable = next(filter(is_text, batch.space))
        for stem, text in zip(stems, decode_texts(batch[variable.name]), strict=True):
            Path(f"{stem}.txt").write_bytes(text.encode())
