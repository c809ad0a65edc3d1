"""The live view: one page on loopback, nothing else, for as long as it is asked to."""

import http.client
import json
import shutil
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from queue import Queue
from typing import Any
from urllib.parse import urlsplit

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.games import predict
from nashgossip.runners import Run, build_game, load_experiment, play, read_run
from nashgossip.runners.cli.main import app
from nashgossip.runners.engines import PlayerView
from nashgossip.runners.evaluation import Record
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.reports.live import WatchError, watch_run
from nashgossip.runners.runs import RecordWriter, RunDirectoryError, RunWriter
from nashgossip.runners.storage.journal import Journal

PLAN = load_experiment("ring", ["topology.arguments.n=4"])
GAME = build_game(PLAN)


def record(k: int) -> Record:
    sizes = np.arange(1.0, 5.0) / (k + 1)
    return Record(float(k), k / 10, k, 8 * k, [PlayerView(k, None, {}, {}, 1.0)] * 4, sizes, sizes, 1.0)


@pytest.fixture
def run(tmp_path: Path) -> Run:
    directory = Run(tmp_path / "run")
    RunWriter(directory).describe(dump_experiment(PLAN), GAME, PLAN.seed)
    return directory


@pytest.fixture(autouse=True)
def impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Looks for news twenty times a second, and stops soon after the end where no page waits for it."""
    monkeypatch.setattr("nashgossip.runners.reports.live._EVERY", 0.05)
    monkeypatch.setattr("nashgossip.runners.reports.live._QUIET", 0.1)
    monkeypatch.setattr("nashgossip.runners.reports.live._QUIET_IF_STALE", 0.1)


@contextmanager
def watched(run: Run, **options: Any) -> Iterator[str]:
    """The address of a live view. The run is played to its end afterwards, so that the view stops by itself."""
    started: Queue[str] = Queue()
    thread = threading.Thread(
        target=watch_run, args=(run.path,), kwargs={"until_end": True, "on_start": started.put, **options}, daemon=True
    )
    thread.start()
    try:
        yield started.get(timeout=300)
    finally:
        if not (run.path / "players.json").exists():
            RunWriter(run).write_results(play(GAME, seed=1, moves=5))
        thread.join(300)
    assert not thread.is_alive()


def asked(address: str, path: str = "/", method: str = "GET", **headers: str) -> tuple[int, dict[str, str], str]:
    parts = urlsplit(address)
    connection = http.client.HTTPConnection("127.0.0.1", parts.port, timeout=300)
    connection.request(method, f"{path}?{parts.query}", headers=headers)
    response = connection.getresponse()
    found = response.status, {name.lower(): value for name, value in response.headers.items()}, response.read().decode()
    connection.close()
    return found


def data_of(page: str) -> dict[str, Any]:
    """What the script of a page draws."""
    found: dict[str, Any] = json.loads(page.partition('id="data">')[2].partition("</script>")[0])
    return found


def newer(address: str, page: str) -> str:
    """The page as soon as it is another one, asked for as an open page does."""
    state, end = data_of(page)["live"], time.monotonic() + 100
    while time.monotonic() < end:
        status, _, text = asked(address, **{"If-None-Match": state})
        if status == 200:
            return text
        assert (status, text) == (304, "")
    raise AssertionError("the page did not change")


@pytest.mark.slow
def test_a_run_is_followed_from_before_its_first_record_to_its_end(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nashgossip.runners.reports.live._QUIET", 120.0)  # however long the last page takes
    with watched(run) as address:
        status, headers, page = asked(address)
        assert status == 200
        assert headers["cache-control"] == "no-store"
        assert "There is no record yet" in page
        assert "connect-src 'self'" in page
        with RecordWriter(run.records, GAME.players) as writer:
            for k in range(2):
                writer.write(record(k))
            while len(data_of(page)["times"]) < 2:
                page = newer(address, page)
            data = data_of(page)
            assert data["times"] == [0.0, 1.0]
            assert data["curves"]["nash_gap"] == [4.0, 2.0]
            assert "running or interrupted; 2 records" in page
            RunWriter(run).write_prediction(predict(GAME), GAME.players)
            while "the distance should shrink by" not in page:
                page = newer(address, page)
            Journal(run.path / "logs" / "x.jsonl").write("player failed", level="error", player="2", why="heat")
            while "why: heat" not in page:
                page = newer(address, page)
        RunWriter(run).write_results(play(GAME, seed=1, moves=5))
        while not data_of(page)["ended"]:
            page = newer(address, page)
        assert "; outcome: " in page
        monkeypatch.setattr("nashgossip.runners.reports.live._QUIET", 0.1)
    monkeypatch.setattr("nashgossip.runners.reports.live._QUIET_IF_STALE", 0.1)


@pytest.mark.slow
def test_the_server_waits_for_a_slow_page_to_get_the_end(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nashgossip.runners.reports.live._QUIET_IF_STALE", 300.0)
    started: Queue[str] = Queue()
    options = {"until_end": True, "on_start": started.put}
    thread = threading.Thread(target=watch_run, args=(run.path,), kwargs=options, daemon=True)
    thread.start()
    address = started.get(timeout=300)
    page = asked(address)[2]
    RunWriter(run).write_results(play(GAME, seed=1, moves=5))
    thread.join(1.0)  # ten times as long as it waits for pages that are up to date
    assert thread.is_alive()
    monkeypatch.setattr("nashgossip.runners.reports.live._QUIET", 2.0)  # lest it end while the page is sent
    assert data_of(newer(address, page))["ended"]
    thread.join(300)
    assert not thread.is_alive()


def test_only_the_secret_token_of_this_server_opens_the_page(run: Run) -> None:
    with watched(run) as address, watched(run) as other:
        start, token = address.split("?token=")
        assert asked(address)[0] == 200
        for query in ("", "token=", f"token={token[:-1]}", "token=%C3%A4", f"key={token}", urlsplit(other).query):
            status, _, text = asked(f"{start}?{query}")
            assert (status, token in text) == (403, False)


def test_nothing_else_is_served_and_foreign_names_are_refused(run: Run) -> None:
    with watched(run) as address:
        port = urlsplit(address).port
        assert asked(address, Host=f"localhost:{port}")[0] == 200
        for host in ("evil.example", f"evil.example:{port}", "127.0.0.1.evil.example"):
            assert asked(address, Host=host)[0] == 400
        for path in ("/experiment.yaml", "/records/run.parquet", "/..%2fexperiment.yaml", "/docs"):
            assert asked(address, path)[0] == 404
        assert asked(address, method="POST")[0] == 501


def test_a_proxy_may_ask_under_its_own_name_and_path(run: Run) -> None:
    with watched(run, hosts=["Lab.example"]) as address:
        for host in ("lab.example", "LAB.example:8443", urlsplit(address).netloc):
            for path in ("/", "/lab/run1/"):
                assert asked(address, path, Host=host)[0] == 200
        status, _, text = asked(address, Host="lab.example.evil.example")
        assert (status, "add it with --allow-host NAME" in text) == (400, True)


def test_half_written_records_are_served(run: Run) -> None:
    with RecordWriter(run.records, GAME.players) as writer:
        writer.write(record(0))
        with (run.records / "run.arrows").open("ab") as stream:
            stream.write(b"half way")
        with watched(run) as address:
            assert asked(address)[0] == 200


@pytest.fixture
def vanishing(run: Run, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A file among the records that is removed at the last moment before its status is read."""
    run.records.mkdir(exist_ok=True)
    file, stat = run.records / "players.tmp", Path.stat
    file.touch()

    def remove_first(path: Path, **options: Any) -> Any:
        if path == file:
            path.unlink(missing_ok=True)
        return stat(path, **options)

    monkeypatch.setattr(Path, "stat", remove_first)
    return file


def test_a_file_that_vanishes_during_a_poll_does_not_stop_the_server(run: Run, vanishing: Path) -> None:
    with watched(run) as address:
        assert [asked(address)[0] for _ in range(2)] == [200, 200]  # The server polls after each request.
    assert not vanishing.exists()


def test_a_file_that_vanishes_does_not_prevent_reading_the_run(run: Run, vanishing: Path) -> None:
    assert not read_run(run.path).ended
    assert not vanishing.exists()


def test_a_run_that_is_not_there_yet_is_waited_for(run: Run, tmp_path: Path) -> None:
    waits: Queue[str] = Queue()
    started: Queue[str] = Queue()
    later = tmp_path / "later"
    options = {"until_end": True, "on_start": started.put, "on_wait": waits.put}
    thread = threading.Thread(target=watch_run, args=(later,), kwargs=options, daemon=True)
    thread.start()
    assert waits.get(timeout=300) == f"there is no run in {later} yet; waiting for it for at most 30 s"
    RunWriter(run).write_results(play(GAME, seed=1, moves=5))
    shutil.move(run.path, later)
    assert started.get(timeout=300).startswith("http://127.0.0.1:")
    thread.join(300)
    assert not thread.is_alive()


def test_a_run_that_does_not_come_is_given_up(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nashgossip.runners.reports.live._PATIENCE", 0.1)
    (tmp_path / "empty").mkdir()
    for name in ("nothing", "empty"):
        result = CliRunner().invoke(app, ["watch", str(tmp_path / name)])
        assert result.exit_code == 2
        said = " ".join(result.stderr.split())
        assert f"there is no run in {tmp_path / name} yet; waiting for it for at most 0.1 s" in said
        assert f"no run appeared in {tmp_path / name} within 0.1 s; start one with `nashgossip run … --out" in said


def test_a_study_is_not_watched_but_reported_on(tmp_path: Path) -> None:
    (tmp_path / "study.yaml").write_text("{experiment: ring}")
    result = CliRunner().invoke(app, ["watch", str(tmp_path)])
    assert result.exit_code == 2
    assert f"{tmp_path} is the directory of a study, and runs are watched one by one" in result.stderr
    assert f"`nashgossip report {tmp_path}` makes a page of its trials so far" in result.stderr


def test_a_directory_that_is_no_run_is_refused(tmp_path: Path) -> None:
    (tmp_path / "notes.txt").touch()
    result = CliRunner().invoke(app, ["watch", str(tmp_path)])
    assert result.exit_code == 2
    assert "is not a run directory: it holds no experiment.yaml" in result.stderr
    with pytest.raises(RunDirectoryError, match="is not a run directory"):
        watch_run(tmp_path / "notes.txt")


def test_an_address_that_cannot_be_had_is_refused(run: Run) -> None:
    with pytest.raises(WatchError, match="--host is '0.0.0.0', expected a single name or address"):
        watch_run(run.path, host="0.0.0.0")
    with watched(run) as address:
        port = urlsplit(address).port or 0
        with pytest.raises(WatchError, match=f"cannot listen on 127.0.0.1:{port}: .*; choose"):
            watch_run(run.path, port=port)
