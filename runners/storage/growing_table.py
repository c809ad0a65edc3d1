"""An append-only table on disk. The table keeps its rows if the process is killed."""

import logging
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO, Any, final

import pyarrow as pa
import pyarrow.parquet as pq

from .atomic import DRAFT, synchronise, whole_file
from .formats import numbered_parts
from .paths import RunPath, StorageError, listing

_STREAM, _PARQUET = ".arrows", ".parquet"

_DAMAGE = (pa.ArrowException, OSError, EOFError)
"""The exceptions that are raised when a damaged Parquet or Arrow file is read."""

_ATTEMPTS = 10
"""The maximum number of attempts to read a table whose files are being replaced."""

_GATHERED, _GATHERED_BYTES = 10_000, 2**24
"""The largest number of record batches, and of bytes, that are joined into one table when a stream is read.

These limits bound the memory that reading needs.
"""


class RecordsError(ValueError):
    """The records cannot be used, because a file is damaged or has fewer rows than a checkpoint expects.

    Unlike with `RunDirectoryError`, the directory is a valid run directory. A partly written end of a file is not an
    error.
    """


@final
class GrowingTable:
    """A table on disk to which rows are appended.

    Rows are written to the Arrow IPC stream `DIR/NAME.arrows` and passed to the operating system immediately, so a
    killed process loses no rows. `close` converts the stream to `DIR/NAME.parquet`.

    Arguments:
        directory: an existing local folder for the files.
        name: the name of the table.
        schema: the schema of its rows.
        rows: the number of existing rows to keep; later rows are removed. None keeps all complete rows.

    Raises:
        RecordsError: the existing rows are damaged, or there are fewer than `rows`.
        StorageError: the directory is on a remote storage, which does not support appending.
    """

    def __init__(self, directory: RunPath, name: str, schema: pa.Schema, rows: int | None = None) -> None:
        if not isinstance(directory, Path):
            raise StorageError(f"{directory} cannot be appended to; write to a local folder, and copy that")
        self._path, self._schema, self._rows = directory / (name + _STREAM), schema, 0
        for draft in directory.glob(f".{name}.*{DRAFT}"):  # left behind by a killed process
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
                f"records {name!r} in {directory} have {self._rows} rows, expected {rows}; restore the original files"
            )
        for path in (directory / (name + _PARQUET), *([self._path] if rows == 0 else [])):
            path.unlink(missing_ok=True)
        self._file: IO[bytes] | None = None

    @property
    def rows(self) -> int:
        """The number of rows."""
        return self._rows

    def add(self, columns: Mapping[str, Any]) -> None:
        """Appends rows, given as a mapping from column names to lists, NumPy arrays or Arrow arrays."""
        typed = ((columns[field.name], field.type) for field in self._schema)
        arrays = [one if isinstance(one, pa.Array) else pa.array(one, kind) for one, kind in typed]
        batch = pa.RecordBatch.from_arrays(arrays, schema=self._schema)
        if self._file is None:
            self._file = self._path.open("ab")
            if not self._file.tell():
                self._file.write(self._schema.serialize())
        self._file.write(batch.serialize())
        self._file.flush()
        self._rows += len(batch)

    def flush(self) -> int:
        """Synchronises the rows to disk, so that they survive a power failure, and returns their number."""
        if self._file is not None:
            os.fsync(self._file.fileno())
            synchronise(self._path.parent)
        return self._rows

    def close(self) -> None:
        """Converts the stream to a Parquet file. No rows can be added afterwards."""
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
            except OSError as error:  # on a full disk the stream is kept; it has every row and is readable too
                logging.getLogger(__name__).warning("%s was not converted to Parquet: %s", self._path, error)
                return
        self._path.unlink(missing_ok=True)


def read_table(
    directory: RunPath, name: str, schema: pa.Schema, keep: Callable[[pa.Table, int], pa.Table] | None = None
) -> tuple[pa.Table | None, int]:
    """Reads all rows of the table `name` in a folder, even while another process appends to it.

    The columns of the schema come first, in its order and with its types, followed by any other columns of the files.
    A column that the files lack is null.

    Arguments:
        keep: a filter that receives a part of the table and the index of its first row, and returns the rows to keep.
            By default all rows are kept.

    Returns:
        A pair of the table and a number of bytes. The table is None if it has no rows. The file may end with an
        incompletely written batch, and the number counts the bytes of that batch.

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
        except FileNotFoundError:  # the writer has just replaced the file
            continue
    raise TimeoutError(f"records {name!r} in {directory} changed {_ATTEMPTS} times while they were read; read again")


def table_parts(directory: RunPath, name: str, schema: pa.Schema) -> Iterator[pa.Table]:
    """Reads the same rows as `read_table`, but as a series of tables of moderate size.

    No process may be writing to the table.
    """
    return iter(_Reader(_files(directory, name), schema))


def _files(directory: RunPath, name: str) -> list[RunPath]:
    """Returns the files of a table in the order of their rows.

    If both an Arrow stream and a complete Parquet file exist, the stream is used. The stream then holds either the same
    rows, or the initial rows from which a resumed run continues.

    If the numbered part 0 exists beside a complete file, the parts have been merged into that file, and are skipped.
    Otherwise numbered parts hold later rows.
    """
    there = {path.name: path for path in listing(directory)}
    whole, parts = there.get(name + _STREAM) or there.get(name + _PARQUET), numbered_parts(there.values(), name)
    if whole is None:
        return list(parts.values())
    return [whole] if 0 in parts else [whole, *parts.values()]


@final
class _Reader:
    """An iterable over the rows of several files, in tables of moderate size.

    Attributes:
        half: the size in bytes of the stream's last batch if that batch is incomplete, and otherwise 0. The size is
            known only after all rows have been read.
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
                    raise  # a failure of the storage does not imply that the file is damaged
                raise RecordsError(f"{path} is damaged: {error}; restore the original files") from error

    def _stream(self, source: pa.NativeFile) -> Iterator[pa.Table]:
        """Yields the complete batches of a stream, joined into tables."""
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
            # Otherwise the writer is writing this batch, or was killed while writing it.
        if batches:
            yield pa.Table.from_batches(batches)
        self.half = max(0, source.size() - end)  # a growing file can be read beyond its initial size


def _with_schema(table: pa.Table, schema: pa.Schema) -> pa.Table:
    """Returns the table with the columns of the schema first, followed by all other columns.

    If the table lacks a column of the schema, that column is filled with nulls.
    """
    columns = {
        field.name: _cast(table[field.name], field.type)
        if field.name in table.column_names
        else pa.chunked_array([pa.nulls(len(table), field.type)])
        for field in schema
    }
    return pa.table({**columns, **{name: table[name] for name in table.column_names if name not in columns}})


def _cast(column: pa.ChunkedArray, wanted: pa.DataType) -> pa.ChunkedArray:
    """Converts a column to a type. In a list of structs, missing fields become null."""
    if pa.types.is_list(wanted) and pa.types.is_struct(wanted.value_type) and column.type != wanted:
        return pa.chunked_array([column.to_pylist()], wanted)  # `cast` adds fields only in recent versions of pyarrow
    return column.cast(wanted)
