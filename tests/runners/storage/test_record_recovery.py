"""Records of a run that was killed: none that was written is lost, none is doubled, and a live run can be read."""

import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from nashgossip.runners import read_records
from nashgossip.runners.engines import PlayerView
from nashgossip.runners.evaluation import Record
from nashgossip.runners.runs import RecordWriter
from nashgossip.runners.runs.record_tables.records import read_trace
from nashgossip.runners.storage import RecordsError, StorageError
from nashgossip.runners.storage import growing_table as module
from nashgossip.runners.storage.paths import RunPath

PLAYERS = ["a", "b", "c"]


def record(number: int, regrets: Any = (0.1, 0.3, 0.2)) -> Record:
    views = [PlayerView(number + k, None, {"accepted": number}, {}, 0.5) for k in range(3)]
    return Record(float(number), 0.1, 2 * number, number, views, np.array(regrets), np.array(regrets), None)


def abandoned(folder: RunPath | str, count: int, first: int = 0, **options: Any) -> RecordWriter:
    """A writer that wrote some records and was never closed, as if its process had been killed."""
    writer = RecordWriter(folder, PLAYERS, **options)
    for number in range(first, first + count):
        writer.write(record(number))
    return writer


def times(folder: RunPath | str, table: str = "run") -> list[float]:
    found: list[float] = read_records(folder, table)["time"].to_pylist()
    return found


def names(folder: Path) -> list[str]:
    return sorted(path.name for path in folder.iterdir())


def whole(folder: RunPath | str, count: int) -> bool:
    """Whether records 0, 1, …, `count` − 1 are there, once each, with all their players."""
    numbers = [float(n) for n in range(count)]
    return times(folder) == numbers and times(folder, "players") == [n for n in numbers for _ in PLAYERS]


def test_a_live_run_can_be_read(tmp_path: Path) -> None:
    writer = RecordWriter(tmp_path, PLAYERS)
    for number in range(10):
        writer.write(record(number))
        assert whole(tmp_path, number + 1)
    assert names(tmp_path) == ["moves.arrows", "players.arrows", "run.arrows"]
    writer.close()
    assert whole(tmp_path, 10)
    assert names(tmp_path) == ["moves.parquet", "players.parquet", "run.parquet"]


def test_a_run_that_was_killed_goes_on_after_its_last_record(tmp_path: Path) -> None:
    abandoned(tmp_path, 9)
    with RecordWriter(tmp_path, PLAYERS, resume=True) as writer:
        assert whole(tmp_path, 9)
        for number in range(9, 12):
            writer.write(record(number))
            assert whole(tmp_path, number + 1)
    assert whole(tmp_path, 12)


def test_a_run_that_has_ended_can_go_on(tmp_path: Path) -> None:
    abandoned(tmp_path, 4).close()
    abandoned(tmp_path, 2, first=4, resume=True)
    assert whole(tmp_path, 6)
    abandoned(tmp_path, 1, first=2, rows={"run": 2, "players": 6})
    assert whole(tmp_path, 3)
    assert "run.parquet" not in names(tmp_path)


def test_without_resume_all_is_removed(tmp_path: Path) -> None:
    abandoned(tmp_path, 4).close()
    abandoned(tmp_path, 2, first=4, resume=True)
    RecordWriter(tmp_path, PLAYERS).close()
    assert names(tmp_path) == []


@pytest.mark.parametrize("table", ["run", "players"])
def test_a_damaged_file_of_all_rows_is_refused_and_nothing_removed(table: str, tmp_path: Path) -> None:
    abandoned(tmp_path, 9).close()
    damaged = tmp_path / f"{table}.parquet"
    left = damaged.read_bytes()[:-5]
    damaged.write_bytes(left)
    for options in ({"resume": True}, {"rows": {"run": 9, "players": 27}}):
        with pytest.raises(RecordsError, match=f"{table}.parquet is damaged: .*; restore the original files"):
            RecordWriter(tmp_path, PLAYERS, **options)  # type: ignore[arg-type]
        assert damaged.read_bytes() == left
        assert len(times(tmp_path, "players" if table == "run" else "run")) == (27 if table == "run" else 9)
    with pytest.raises(RecordsError, match="is damaged"):
        read_records(tmp_path, table)


def test_a_disk_that_fails_is_not_taken_for_the_end_of_the_rows(tmp_path: Path) -> None:
    abandoned(tmp_path, 9)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(module.pa.ipc, "open_stream", Failing)
        with pytest.raises(OSError, match="Stale file handle"):
            RecordWriter(tmp_path, PLAYERS, resume=True)
    assert whole(tmp_path, 9)


class Failing:
    """A stream on a network drive that has gone."""

    def __init__(self, _: Any) -> None: ...

    def __iter__(self) -> Any:
        raise OSError(116, "Stale file handle")


def test_a_full_disk_at_the_end_costs_no_row(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def full(*_: Any) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(module.pq, "ParquetWriter", full)
    abandoned(tmp_path, 9).close()
    assert whole(tmp_path, 9)
    assert names(tmp_path) == ["moves.arrows", "players.arrows", "run.arrows"]
    assert "run.arrows was not converted to Parquet: [Errno 28] No space left on device" in caplog.text


def test_what_a_checkpoint_counts_is_on_disk_before_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    writer = abandoned(tmp_path, 3)
    synchronised: list[str] = []
    monkeypatch.setattr(module.os, "fsync", lambda handle: synchronised.append(os.readlink(f"/proc/self/fd/{handle}")))
    writer.flush()
    assert {str(tmp_path / "run.arrows"), str(tmp_path / "players.arrows"), str(tmp_path)} <= set(synchronised)


def test_a_stream_whose_table_is_written_doubles_nothing(tmp_path: Path) -> None:
    """A process that was killed between writing Parquet and removing the stream."""
    writer = abandoned(tmp_path, 5)
    streams = {path: path.read_bytes() for path in tmp_path.glob("*.arrows")}
    writer.close()
    for path, data in streams.items():
        path.write_bytes(data)
    assert whole(tmp_path, 5)
    abandoned(tmp_path, 1, first=5, resume=True)
    assert whole(tmp_path, 6)


def test_records_grow_on_local_disks_alone(tmp_path: Path) -> None:
    with pytest.raises(StorageError, match=r"memory://a/records cannot be appended to; write to a local folder"):
        RecordWriter("memory://a/records", PLAYERS)


def test_numbered_parts_are_read_after_a_whole_file(tmp_path: Path) -> None:
    """Those after a whole file are of a run that had moved to another storage."""
    for count, first, number in ((2, 0, None), (3, 2, 1), (1, 5, 2)):
        abandoned(tmp_path / "new", count, first=first).close()
        for file in (tmp_path / "new").iterdir():
            name = file.name if number is None else f"{file.stem}-{number:05d}.parquet"
            file.rename(tmp_path / name)
    (tmp_path / "new").rmdir()
    assert whole(tmp_path, 6)


def test_going_back_removes_what_came_later(tmp_path: Path) -> None:
    folder = tmp_path
    writer = abandoned(folder, 4)
    rows = writer.flush()
    assert rows == {"run": 4, "players": 12, "measurements": 0, "shares": 0, "moves": 4}
    for number in range(4, 7):
        writer.write(record(number))
        writer.flush()
    with RecordWriter(folder, PLAYERS, rows=rows) as again:
        assert whole(folder, 4)
        again.write(record(4))
    assert whole(folder, 5)
    with RecordWriter(folder, PLAYERS, rows={"run": 2, "players": 6}):  # in the midst of what was written at once
        assert whole(folder, 2)


def test_rows_that_are_gone_are_missed(tmp_path: Path) -> None:
    abandoned(tmp_path, 2)
    with pytest.raises(RecordsError, match="records 'run' in .* have 2 rows, expected 3; restore the original files"):
        RecordWriter(tmp_path, PLAYERS, rows={"run": 3, "players": 9})


@pytest.mark.slow
@settings(max_examples=30)
@given(table=st.sampled_from(["run", "players"]), share=st.floats(0, 1))
def test_wherever_a_stream_ends_the_whole_records_are_there(table: str, share: float) -> None:
    with tempfile.TemporaryDirectory() as folder:
        abandoned(folder, 5)
        stream = Path(folder) / f"{table}.arrows"
        data = stream.read_bytes()
        stream.write_bytes(data[: round(share * len(data))])
        writer = abandoned(folder, 0, resume=True)
        count = writer.flush()["run"]
        assert whole(folder, count) if count else not any(path.stat().st_size for path in Path(folder).glob("run*"))
        assert (count < 5) == (round(share * len(data)) < len(data))
        writer.write(record(count))
        assert whole(folder, count + 1)


@pytest.mark.kills
@pytest.mark.slow
def test_a_process_killed_in_the_midst_loses_no_record(tmp_path: Path) -> None:
    """The child says which records it has written; all of them, and no half one, are there after SIGKILL."""
    code = (
        "import sys; sys.path.insert(0, sys.argv[2])\n"
        "from test_record_recovery import PLAYERS, record, RecordWriter\n"
        "writer = RecordWriter(sys.argv[1], PLAYERS)\n"
        "number = 0\n"
        "while True:\n"
        "    writer.write(record(number)); number += 1\n"
        "    print(number, flush=True)\n"
    )
    process = subprocess.Popen(
        [sys.executable, "-c", code, str(tmp_path), str(Path(__file__).parent)], stdout=subprocess.PIPE, text=True
    )
    try:
        assert process.stdout is not None
        for line in process.stdout:
            if int(line) >= 230:
                break
        os.kill(process.pid, signal.SIGKILL)
        told = [int(line), *(int(rest) for rest in process.stdout.read().split("\n")[:-1])][-1]
    finally:
        process.kill()
        process.wait(300)
    abandoned(tmp_path, 0, resume=True)
    count = len(read_records(tmp_path))
    assert told <= count <= told + 1  # the last one may have been written and not told
    assert whole(tmp_path, count)


def test_the_figures_of_absent_players_are_null(tmp_path: Path) -> None:
    with RecordWriter(tmp_path, PLAYERS) as writer:
        writer.write(record(0, regrets=(0.1, np.nan, 0.2)))
        writer.write(record(1))
    assert read_records(tmp_path, "players")["regret"].to_pylist() == [0.1, None, 0.2, 0.1, 0.3, 0.2]
    assert read_records(tmp_path, "players")["error"].null_count == 1
    assert read_records(tmp_path)["nash_gap"].to_pylist() == [None, 0.3]
    first, second = read_trace(tmp_path)
    assert first.regrets is not None
    np.testing.assert_array_equal(first.regrets, [0.1, np.nan, 0.2])
    assert second.regrets is not None
    assert not np.isnan(second.regrets).any()


@pytest.mark.parametrize("count", [3, 300])
def test_few_and_many_rows_are_written_alike(count: int, tmp_path: Path) -> None:
    regrets = np.where(np.arange(count) % 2, np.nan, 0.5)
    views = [PlayerView(k, None, {"accepted": k}, {}, 0.5) for k in range(count)]
    with RecordWriter(tmp_path, range(count)) as writer:
        writer.write(Record(1.0, 0.1, 2, 3, views, regrets, None, None))
    (row, other) = read_records(tmp_path, "players").to_pylist()[:2]
    assert (row["player"], row["regret"], row["error"], row["accepted"]) == ("0", 0.5, None, 0)
    assert (other["player"], other["regret"], other["duplicate"], other["moves"]) == ("1", None, None, 1)


def test_a_stream_that_is_converted_after_the_listing_is_read(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    abandoned(tmp_path, 3).close()
    monkeypatch.setattr(module, "_files", lambda folder, name: [folder / f"{name}.arrows"])
    assert whole(tmp_path, 3)


@pytest.mark.slow
@pytest.mark.parametrize("closed", [False, True])
def test_a_long_run_is_read_back_in_little_memory(
    closed: bool, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(module, "_GATHERED_BYTES", 2**18, raising=False)
    views = [PlayerView(k, None, {"accepted": k}, {"space": 2}, 0.5) for k in range(500)]
    figures, before = np.linspace(0, 1, 500), pa.total_allocated_bytes()
    writer = RecordWriter(tmp_path, range(500))
    for number in range(200):
        writer.write(Record(float(number), 0.1, 2, 3, views, figures, figures, None, undelivered=number))
    if closed:
        writer.close()
    table, most = read_records(tmp_path, "players").nbytes, 0
    for number, found in enumerate(read_trace(tmp_path, [str(k) for k in range(500)])):
        most = max(most, pa.total_allocated_bytes() - before)
        assert (found.time, found.undelivered) == (number, number)
        assert (found.players[7].moves, found.players[7].received["accepted"]) == (7, 7)
        np.testing.assert_array_equal(found.errors, figures)
    assert number == 199
    assert most < table / 4
