"""A table that grows on disk and survives a kill."""

import logging
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO, Any, final

import pyarrow as pa
import pyarrow.parquet as pq

from .atomic import DRAFT, synchronise, whole_file
from .paths import RunPath, StorageError, listing

_STREAM, _PARQUET = ".arrows", ".parquet"

_DAMAGE = (pa.ArrowException, OSError, EOFError)
"""What reading damaged Parquet and Arrow files raises."""

_EARLIER = {"measurements": ("looks",)}
"""Names of tables in earlier versions."""

_ATTEMPTS = 10
"""Times that a table is read which is replaced meanwhile."""

_GATHERED, _GATHERED_BYTES = 10_000, 2**24
"""Batches of a stream that are joined to one table, and their size, so that memory does not grow with the stream."""


class RecordsError(ValueError):
    """Records that cannot be used: a file is damaged, or has fewer rows than a checkpoint counts.

    Not `RunDirectoryError`: the directory is that of a run. The end of a file that is half written is no error.
    """


@final
class GrowingTable:
    """A table that rows are appended to.

    The rows go to `DIR/NAME.arrows`, an Arrow IPC stream. They are handed to the operating system at once, so that a
    process that is killed loses none. `close` turns the stream into `DIR/NAME.parquet`.

    Arguments:
        directory: where the files are, a local folder; it exists.
        name: of the table.
        schema: of its rows.
        rows: number of rows to go on after; later ones are removed. None keeps all that are whole.

    Raises:
        RecordsError: the rows that are there are damaged, or fewer than `rows`.
        StorageError: the directory is on another storage, where nothing can be appended to.
    """

    def __init__(self, directory: RunPath, name: str, schema: pa.Schema, rows: int | None = None) -> None:
        if not isinstance(directory, Path):
            raise StorageError(f"{directory} cannot be appended to; write to a local folder, and copy that")
        self._path, self._schema, self._rows = directory / (name + _STREAM), schema, 0
        for draft in directory.glob(f".{name}.*{DRAFT}"):  # that a killed process left
            draft.unlink()
        if rows != 0 and (before := _files(directory, name)):
            with whole_file(self._path) as file:
                file.write(schema.serialize())
                for table in _Reader(before, schema):
                    kept = table if rows is None else table.slice(0, rows - self._rows)
                    for batch in kept.select(schema.names).combine_chunks().to_batches():
                        file.write(batch.serialize())
                        self._rows += len(batch)
        if rows is not None and self._rows < rows:
            raise RecordsError(
                f"records {name!r} in {directory} have {self._rows} rows, expected {rows}; put back what the run wrote"
            )
        parts = reversed(
            _numbered_parts(listing(directory), name).values()
        )  # so that the first one is there to the last
        for path in (*parts, directory / (name + _PARQUET), *([self._path] if rows == 0 else [])):
            path.unlink(missing_ok=True)
        self._file: IO[bytes] | None = None

    @property
    def rows(self) -> int:
        """Number of rows."""
        return self._rows

    def add(self, columns: Mapping[str, Sequence[Any]]) -> None:
        """Adds rows, given as column → values."""
        arrays = [pa.array(columns[field.name], field.type) for field in self._schema]
        batch = pa.RecordBatch.from_arrays(arrays, schema=self._schema)
        if self._file is None:
            self._file = self._path.open("ab")
            if not self._file.tell():
                self._file.write(self._schema.serialize())
        self._file.write(batch.serialize())
        self._file.flush()
        self._rows += len(batch)

    def flush(self) -> int:
        """Writes the rows to disk, so that a loss of power takes none of them, and returns their number."""
        if self._file is not None:
            os.fsync(self._file.fileno())
            synchronise(self._path.parent)
        return self._rows

    def close(self) -> None:
        """Makes a Parquet file of the stream. No row can be added after that."""
        if self._file is not None:
            self._file.close()
        if self._rows:
            try:
                with (
                    whole_file(self._path.with_suffix(_PARQUET)) as file,
                    pq.ParquetWriter(file, self._schema) as writer,
                ):
                    for table in _Reader([self._path], self._schema):
                        writer.write_table(table)
            except OSError as error:  # a full disk: the stream holds every row, and is read as the Parquet file is
                logging.getLogger(__name__).warning("%s stays as it is: %s", self._path, error)
                return
        self._path.unlink(missing_ok=True)


def read_table(
    directory: RunPath, name: str, schema: pa.Schema, keep: Callable[[pa.Table, int], pa.Table] | None = None
) -> tuple[pa.Table | None, int]:
    """All rows of the table `name` in a folder, which may be growing at this moment.

    The columns are those of the schema, in its order and of its types, and then others that the files have. What
    earlier versions did not record is null.

    Arguments:
        keep: called with a part of the table and the number of its first row, says what is kept of it; all by default.

    Returns:
        The table, None if it has no rows; and how many bytes at its end are half written.

    Raises:
        RecordsError: a file is damaged before its end.
    """
    for _ in range(_ATTEMPTS):
        reader = _Reader(_files(directory, name), schema)
        tables, begin = [], 0
        try:
            for part in reader:
                tables.append(part if keep is None else keep(part, begin))
                begin += len(part)
            return (pa.concat_tables(tables) if tables else None), reader.half
        except FileNotFoundError:  # it was replaced at this moment
            continue
    raise TimeoutError(f"records {name!r} in {directory} changed {_ATTEMPTS} times while they were read; read again")


def table_parts(directory: RunPath, name: str, schema: pa.Schema) -> Iterator[pa.Table]:
    """The rows of a table that is not written to, as `read_table` gives them, but in tables of moderate size."""
    return iter(_Reader(_files(directory, name), schema))


def _files(directory: RunPath, name: str) -> list[RunPath]:
    """The files of a table in the order of their rows.

    A stream beside a Parquet file of all rows holds the same rows, or the first of them, which a run goes on after.
    Earlier versions wrote numbered parts. Those from the first one on beside a whole file are what it was made of, and
    were not removed yet; others hold what came after it, of a run that had moved to another storage.
    """
    there = {path.name: path for path in listing(directory)}
    whole, parts = there.get(name + _STREAM) or there.get(name + _PARQUET), _numbered_parts(there.values(), name)
    if whole is None:
        return list(parts.values())
    return [whole] if 0 in parts else [whole, *parts.values()]


def _numbered_parts(paths: Iterable[RunPath], name: str) -> dict[int, RunPath]:
    """Number → part of a table. The first release wrote a log of what came after the last part, and other names."""
    names = "|".join(re.escape(one) for one in (name, *_EARLIER.get(name, ())))
    parts: dict[int, RunPath] = {}
    for path in paths:
        match = re.fullmatch(rf"(?:{names})-([0-9]+)", path.stem)
        if match and (path.suffix == _PARQUET or (path.suffix == _STREAM and int(match[1]) not in parts)):
            parts[int(match[1])] = path
    return dict(sorted(parts.items()))


@final
class _Reader:
    """The rows of some files, in tables of moderate size.

    Attributes:
        half: bytes at the end that are half written, known once all rows were read.
    """

    def __init__(self, files: Sequence[RunPath], schema: pa.Schema) -> None:
        self._files, self._schema, self.half = files, schema, 0

    def __iter__(self) -> Iterator[pa.Table]:
        for path in self._files:
            source = pa.OSFile(str(path)) if isinstance(path, Path) else pa.BufferReader(path.read_bytes())
            try:
                if path.suffix == _STREAM:
                    tables = self._stream(source)
                else:
                    file = pq.ParquetFile(source)
                    tables = map(file.read_row_group, range(file.num_row_groups))
                yield from (_with_schema(table, self._schema) for table in tables if len(table))
            except _DAMAGE as error:
                if getattr(error, "errno", None) is not None:
                    raise  # the storage failed, and says nothing of what the file holds
                raise RecordsError(f"{path} is damaged: {error}; put back what the run wrote") from error

    def _stream(self, source: pa.NativeFile) -> Iterator[pa.Table]:
        """The whole batches of a stream, many of them at a time."""
        batches: list[pa.RecordBatch] = []
        end = size = 0
        try:
            reader = pa.ipc.open_stream(source)
            end = source.tell()
            for batch in reader:
                batches.append(batch)
                end = source.tell()
                size += batch.nbytes
                if len(batches) == _GATHERED or size > _GATHERED_BYTES:
                    yield pa.Table.from_batches(batches)
                    batches, size = [], 0
        except _DAMAGE as error:
            if getattr(error, "errno", None) is not None:
                raise
            # else the process is writing what comes here, or was killed while it did
        if batches:
            yield pa.Table.from_batches(batches)
        self.half = max(0, source.size() - end)  # a file that grows is read further than it was long at first


def _with_schema(table: pa.Table, schema: pa.Schema) -> pa.Table:
    """A table whose columns are those of a schema, and then its others; a missing one is null."""
    columns = {
        field.name: table[field.name].cast(field.type)
        if field.name in table.column_names
        else pa.chunked_array([pa.nulls(len(table), field.type)])
        for field in schema
    }
    return pa.table({**columns, **{name: table[name] for name in table.column_names if name not in columns}})
