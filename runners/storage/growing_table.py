"""An append-only table on disk. The table keeps its rows if the process is killed."""

import logging
import os
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import IO, Any, final

import pyarrow as pa
import pyarrow.parquet as pq

from .atomic import DRAFT, synchronise, whole_file
from .formats import numbered_parts
from .paths import RunPath, StorageError, listing

_STREAM, _PARQUET = ".arrows", ".parquet"

type Tables = RunPath | Mapping[str, pa.Table]
"""A folder of tables, or the tables themselves by name."""

_DAMAGE = (pa.ArrowException, OSError, EOFError)
"""The exceptions that are raised when a damaged Parquet or Arrow file is read."""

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
        rows: the number of existing rows to keep; later rows are removed.

    Raises:
        RecordsError: the existing rows are damaged, or there are fewer than `rows`.
        StorageError: the directory is on a remote storage, which does not support appending.
    """

    def __init__(self, directory: RunPath, name: str, schema: pa.Schema, rows: int) -> None:
        if not isinstance(directory, Path):
            raise StorageError(f"{directory} cannot be appended to; write to a local folder, and copy that")
        self._path = directory / (name + _STREAM)
        self._schema = schema
        self.rows = 0
        for draft in directory.glob(f".{name}.*{DRAFT}"):  # left behind by a killed process
            draft.unlink()
        if rows and _files(directory, name):
            with whole_file(self._path) as file:
                file.write(schema.serialize())
                for table in table_parts(directory, name, schema):
                    kept = table.slice(0, rows - self.rows)
                    for batch in kept.select(schema.names).combine_chunks().to_batches():
                        file.write(batch.serialize())
                        self.rows += len(batch)
        if self.rows < rows:
            raise RecordsError(
                f"records {name!r} in {directory} have {self.rows} rows, expected {rows}; restore the original files"
            )
        self._path.with_suffix(_PARQUET).unlink(missing_ok=True)
        if not rows:
            self._path.unlink(missing_ok=True)
        self._file: IO[bytes] | None = None

    def add(self, columns: Mapping[str, Any]) -> None:
        """Appends rows, given as a mapping from column names to lists, NumPy arrays or Arrow arrays."""
        batch = pa.RecordBatch.from_pydict(columns, self._schema)
        if self._file is None:
            self._file = self._path.open("ab")
            if not self._file.tell():
                self._file.write(self._schema.serialize())
        self._file.write(batch.serialize())
        self._file.flush()
        self.rows += len(batch)

    def flush(self) -> int:
        """Synchronises the rows to disk, so that they survive a power failure, and returns their number."""
        if self._file is not None:
            os.fsync(self._file.fileno())
            synchronise(self._path.parent)
        return self.rows

    def close(self) -> None:
        """Converts the stream to a Parquet file. No rows can be added afterwards."""
        if self._file is not None:
            self._file.close()
        if self.rows:
            try:
                with (
                    whole_file(self._path.with_suffix(_PARQUET)) as file,
                    pq.ParquetWriter(file, self._schema) as writer,
                ):
                    for table in _tables(self._path, self._schema):
                        writer.write_table(table)
            except OSError as error:  # on a full disk the stream is kept; it has every row and is readable too
                logging.getLogger(__name__).warning("%s was not converted to Parquet: %s", self._path, error)
                return
        self._path.unlink(missing_ok=True)


@final
class MemoryTable:
    """A table like `GrowingTable` that writes no file."""

    def __init__(self, schema: pa.Schema) -> None:
        self._schema = schema
        self._batches: list[pa.RecordBatch] = []
        self.rows = 0

    def add(self, columns: Mapping[str, Any]) -> None:
        """Appends rows; see `GrowingTable.add`."""
        self._batches.append(pa.RecordBatch.from_pydict(columns, self._schema))
        self.rows += len(self._batches[-1])

    def flush(self) -> int:
        """Returns the number of rows."""
        return self.rows

    def close(self) -> None:
        """Does nothing, so the rows stay readable."""

    def table(self) -> pa.Table:
        """Returns all rows."""
        table = pa.Table.from_batches(self._batches, self._schema).combine_chunks()
        self._batches = table.to_batches()
        return table


def read_table(directory: Tables, name: str, schema: pa.Schema) -> pa.Table | None:
    """Returns all rows of `table_parts` as one table, or None if there are none."""
    parts = list(table_parts(directory, name, schema))
    return pa.concat_tables(parts) if parts else None


def table_parts(directory: Tables, name: str, schema: pa.Schema) -> Iterator[pa.Table]:
    """Yields the complete rows of a table in parts of moderate size, even while another process appends to it.

    The columns of the schema come first, in its order and with its types, followed by any other columns of the files.
    A column that the files lack is null.

    Raises:
        RecordsError: a file is damaged before its end.
    """
    if isinstance(directory, Mapping):
        yield from [_with_schema(directory[name], schema)] if directory.get(name) else ()
        return
    for path in _files(directory, name):
        try:
            yield from _tables(path, schema)
        except FileNotFoundError:  # The writer has just converted the stream, or a resumed run the Parquet file.
            yield from _tables(path.with_suffix(_PARQUET if path.suffix == _STREAM else _STREAM), schema)


def _files(directory: RunPath, name: str) -> list[RunPath]:
    """Returns the files of a table in the order of their rows.

    If both an Arrow stream and a complete Parquet file exist, the stream is used. The stream then holds either the same
    rows, or the initial rows from which a resumed run continues.

    If the numbered part 0 exists beside a complete file, the parts have been merged into that file, and are skipped.
    Otherwise numbered parts hold later rows.
    """
    there = {path.name: path for path in listing(directory)}
    whole = there.get(name + _STREAM) or there.get(name + _PARQUET)
    parts = numbered_parts(there.values(), name)
    if whole is None:
        return list(parts.values())
    return [whole] if 0 in parts else [whole, *parts.values()]


def _tables(path: RunPath, schema: pa.Schema) -> Iterator[pa.Table]:
    source = pa.OSFile(str(path)) if isinstance(path, Path) else pa.BufferReader(path.read_bytes())
    try:
        if path.suffix == _STREAM:
            tables = _of_stream(source)
        else:
            file = pq.ParquetFile(source)
            tables = map(file.read_row_group, range(file.num_row_groups))
        yield from (_with_schema(table, schema) for table in tables if len(table))
    except _DAMAGE as error:
        if getattr(error, "errno", None) is not None:
            raise  # a failure of the storage does not imply that the file is damaged
        raise RecordsError(f"{path} is damaged: {error}; restore the original files") from error


def _of_stream(source: pa.NativeFile) -> Iterator[pa.Table]:
    """Yields the complete batches of a stream, joined into tables."""
    batches = []
    begin = 0
    try:
        for batch in pa.ipc.open_stream(source):
            batches.append(batch)
            if len(batches) == _GATHERED or source.tell() - begin > _GATHERED_BYTES:
                yield pa.Table.from_batches(batches)
                batches = []
                begin = source.tell()
    except _DAMAGE as error:
        if getattr(error, "errno", None) is not None:
            raise
        # Otherwise the writer is writing this batch, or was killed while writing it.
    if batches:
        yield pa.Table.from_batches(batches)


def _with_schema(table: pa.Table, schema: pa.Schema) -> pa.Table:
    """Returns the table with the columns of the schema first, followed by all other columns.

    If the table lacks a column of the schema, that column is filled with nulls.
    """
    columns = {}
    for field in schema:
        if field.name not in table.column_names:
            columns[field.name] = pa.nulls(len(table), field.type)
        elif (column := table[field.name]).type != field.type and pa.types.is_list(field.type):
            columns[field.name] = pa.array(column.to_pylist(), field.type)  # `cast` may not add fields to a struct.
        else:
            columns[field.name] = column.cast(field.type)
    return pa.table(columns | {name: table[name] for name in table.column_names if name not in columns})
