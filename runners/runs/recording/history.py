"""What a run has recorded up to some time, held in memory so that another run can begin with it."""

import json
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import final

import pyarrow as pa

from ....games import Game
from ...engines.published import NoBatchesError, PublishedBatch, read_published
from ...storage.atomic import write_whole
from ...storage.growing_table import read_table
from ...storage.journal import append_line, read_journal
from ...storage.paths import RunPath, listing
from ..directory import WRITTEN
from ..record_tables.record_schemas import SCHEMAS
from ..samples import SHEETS, STORY


@final
@dataclass(frozen=True, eq=False)
class History:
    """The records, pictures, texts and published batches of a run.

    Arguments:
        tables: the record tables that have rows, by name.
        files: the pictures and texts of its observations.
        published: the batches that it keeps for an audit.
    """

    tables: Mapping[str, pa.Table] = field(default_factory=dict)
    files: tuple[ObservedFile, ...] = ()
    published: tuple[PublishedBatch, ...] = ()

    def until(self, rows: Mapping[str, int], time: float) -> History:
        """Returns the history at a checkpoint, given its number of rows in each table and its last observation."""
        tables = {name: table[: rows[name]] for name, table in self.tables.items() if rows.get(name)}
        return History(tables, tuple(file for file in self.files if file.time <= time), self.published)


@final
@dataclass(frozen=True, eq=False)
class ObservedFile:
    """A picture of one observation, or the line that it adds to `written.jsonl`. `name` is relative to the run."""

    time: float
    name: str
    content: bytes

    def write(self, run: RunPath) -> None:
        """Writes the picture, or appends the line."""
        if self.name == WRITTEN:
            append_line(run / WRITTEN, self.content.decode())
            return
        (run / self.name).parent.mkdir(exist_ok=True)
        write_whole(run / self.name, self.content)

    @staticmethod
    def of_texts(time: float, texts: Mapping[str, list[str]]) -> ObservedFile:
        """Returns the line with the texts that each player generated."""
        return ObservedFile(time, WRITTEN, json.dumps({"time": time, "players": texts}, ensure_ascii=False).encode())


def read_history(run: RunPath, game: Game) -> History:
    """Reads the history in the local folder of a run."""
    tables = {name: table for name, schema in SCHEMAS.items() if (table := read_table(run / "records", name, schema))}
    files = [ObservedFile.of_texts(line["time"], line["players"]) for line in read_journal(run / WRITTEN)]
    for folder in (SHEETS, STORY):
        pictures = (file for file in listing(run / folder) if file.suffix == ".png")
        files += [ObservedFile(float(file.stem), f"{folder}/{file.name}", file.read_bytes()) for file in pictures]
    published: Iterable[PublishedBatch] = ()
    with suppress(NoBatchesError):
        published = read_published(run, game)
    return History(tables, tuple(files), tuple(published))
