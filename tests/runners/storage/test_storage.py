"""Runs on any storage: plain paths stay what they are, URLs reach what fsspec reaches, files are whole or not there."""

import json
import math
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, ClassVar

import fsspec
import pytest
from fsspec.implementations.memory import MemoryFileSystem
from typer.testing import CliRunner, Result
from upath import UPath

from nashgossip.runners import generate, read_records, read_run, run_path
from nashgossip.runners.cli import main as command
from nashgossip.runners.engines import checkpointing
from nashgossip.runners.storage import StorageError, directory
from nashgossip.runners.storage.atomic import write_whole
from nashgossip.runners.storage.checkpoints import CheckpointStore
from nashgossip.runners.storage.mirror import Mirror
from nashgossip.runners.storage.paths import RunPath, is_local, listing


class ObjectStore(MemoryFileSystem):  # type: ignore[misc]
    """As strict as an object store: nothing is appended to or renamed, and a folder is there only by its objects."""

    protocol = "objects"
    store: ClassVar[dict[str, Any]] = {}
    pseudo_dirs: ClassVar[list[str]] = [""]

    @classmethod
    def _strip_protocol(cls, path: str) -> str:
        return str(super()._strip_protocol(path.replace(f"{cls.protocol}://", "memory://")))

    def mkdir(self, path: str, create_parents: bool = True, **_: Any) -> None:
        """There are no folders."""

    def makedirs(self, path: str, exist_ok: bool = False) -> None:
        """There are no folders."""

    def mv(self, *_: Any, **__: Any) -> None:
        raise NotImplementedError("objects cannot be renamed")

    def _open(self, path: str, mode: str = "rb", **options: Any) -> Any:
        if mode not in ("rb", "wb", "xb"):
            raise NotImplementedError(f"objects cannot be opened as {mode}")
        return super()._open(path, mode, **options)


@pytest.fixture(autouse=True)
def object_store() -> None:
    fsspec.register_implementation("objects", ObjectStore, clobber=True)


@pytest.fixture
def hasty(monkeypatch: pytest.MonkeyPatch) -> None:
    """Every checkpoint is copied, however little time lies between them."""
    monkeypatch.setattr(checkpointing, "_REST", 0.0)


def call(*arguments: str) -> Result:
    return CliRunner().invoke(command.app, list(arguments), catch_exceptions=False)


@pytest.mark.parametrize("text", ["runs/ring", "/tmp/run", ".", "a:b", "memory:/run", "x::y", "~/run", "C:\\run"])
def test_a_plain_path_stays_one(text: str) -> None:
    path = run_path(text)
    assert type(path) is type(Path())
    assert path == Path(text)
    assert run_path(path) is path
    assert is_local(path)


@pytest.mark.parametrize("text", ["file:///tmp/a/run", "local:///tmp/a/run"])
def test_a_url_of_a_local_file_is_a_plain_path(text: str) -> None:
    assert run_path(text) == Path("/tmp/a/run")
    assert run_path(UPath(text)) == Path("/tmp/a/run")


def test_other_urls_are_paths_elsewhere() -> None:
    for text in ("memory://a/run", "objects://a/run"):
        path = run_path(text)
        assert isinstance(path, UPath)
        assert not is_local(path)
        assert str(path / "records").endswith("a/run/records")
        assert run_path(path) is path


@pytest.mark.parametrize(
    ("url", "told"),
    [
        ("nosuch://a/run", "is on a storage 'nosuch' that is unknown here, expected a local path or a URL such as"),
        ("s3://bucket/run", "is on a storage 's3' whose package is not installed: Install s3fs"),
        ("gs://bucket/run", "is on a storage 'gs' whose package is not installed: Please install gcsfs"),
    ],
)
def test_a_storage_that_cannot_be_reached_is_refused(url: str, told: str, tmp_path: Path, monkeypatch: Any) -> None:
    if "s3" in url or "gs" in url:  # as where the package is not installed, whether it is here or not
        monkeypatch.setitem(sys.modules, "s3fs", None)
        monkeypatch.setitem(sys.modules, "gcsfs", None)
        for protocol in ("s3", "gs"):
            monkeypatch.delitem(sys.modules["fsspec.registry"]._registry, protocol, raising=False)
    with pytest.raises(StorageError, match=f"{url} {told}"):
        run_path(url)
    monkeypatch.chdir(tmp_path)
    for arguments in (["run", "ring", "--out", url, "--json"], ["resume", url], ["run", f"{url}/plan.yaml"]):
        result = call(*arguments)
        assert (result.exit_code, result.stdout) == (2, "")
        assert told in " ".join(result.stderr.split())
    assert list(tmp_path.iterdir()) == []


class SealedStore(ObjectStore):
    """Tells that it cannot be written to as such storages do: by an error of its own kind, once a file is opened."""

    protocol = "sealed"

    def _open(self, path: str, mode: str = "rb", **options: Any) -> Any:
        raise RuntimeError("no credentials")


def test_a_storage_that_cannot_be_written_to_is_refused() -> None:
    fsspec.register_implementation("sealed", SealedStore, clobber=True)
    told = "a/run cannot be written to: RuntimeError: no credentials; check the URL and the access to its storage"
    result = call("run", "ring", "--out", "sealed://a/run")
    assert result.exit_code == 2
    assert told in " ".join(result.stderr.split())


def test_a_file_is_whole_or_as_it_was(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tmp_path / "a"
    write_whole(path, b"first")

    def full(*_: Any) -> None:
        raise OSError(28, "No space left on device")

    for name in ("os.fsync", "os.replace"):
        with monkeypatch.context() as patched:
            patched.setattr(name, full)
            with pytest.raises(OSError, match="No space left"):
                write_whole(path, b"second")
        assert path.read_bytes() == b"first"
        assert os.listdir(tmp_path) == ["a"]
    write_whole(path, b"second")
    assert path.read_bytes() == b"second"


def test_a_listing_is_by_name_and_empty_where_there_is_nothing(tmp_path: Path) -> None:
    for folder in (tmp_path / "x", run_path(f"memory://{tmp_path.name}/x"), run_path(f"objects://{tmp_path.name}/x")):
        assert listing(folder) == []
        folder.mkdir(parents=True, exist_ok=True)
        for name in ("b", "a", "c"):
            write_whole(folder / name, b"")
        assert [path.name for path in listing(folder)] == ["a", "b", "c"]
        assert listing(folder / "a") == []


RING = ["ring", "--runner", "virtual", "--set", "play.moves=12", "--set", "play.checkpoint_seconds=1e-9"]
RING += ["--set", "topology.arguments.n=4", "--set", "play.samples=20"]


def files(folder: RunPath) -> list[str]:
    """The names of all files in a folder."""
    found = [
        path.name if path.is_file() else f"{path.name}/{inner.name}"
        for path in listing(folder)
        for inner in (listing(path) or [path])
    ]
    return [name for name in found if name != ".lock"]


@pytest.mark.slow
@pytest.mark.usefixtures("hasty")
def test_a_run_elsewhere_is_that_of_a_local_folder(tmp_path: Path) -> None:
    url = f"objects://{tmp_path.name}/runs/ring"
    for out in (url, str(tmp_path / "ring")):
        result = call("run", *RING, "--out", out, "--json")
        assert result.exit_code == 0, result.output
    there, here = run_path(url), tmp_path / "ring"
    assert files(there) == files(here)
    for name in ("experiment.yaml", "graph.graphml", "players.json", "convergence.png"):
        assert (there / name).read_bytes() == (here / name).read_bytes(), name
    for table in ("run", "players", "measurements"):
        assert read_records(f"{url}/records", table).equals(read_records(here / "records", table))
    again = call("run", *RING, "--out", url)
    assert again.exit_code == 2
    assert f"{there} exists already; choose another directory, or move it away" in " ".join(again.stderr.split())


@pytest.mark.slow
def test_runs_elsewhere_are_read_reported_audited_and_generated_from(tmp_path: Path) -> None:
    url = f"memory://{tmp_path.name}/ring"
    assert call("run", *RING, "--set", "audit.batches=5", "--out", url).exit_code == 0
    assert len(read_run(url).run) == 13
    for arguments in (["report", url], ["audit", url, "--shadows", "0"]):
        result = call(*arguments)
        assert result.exit_code == 0, result.output
    assert b"<svg" in (run_path(url) / "report.html").read_bytes()
    assert (run_path(url) / "audit.json").is_file()
    assert len(generate(url, 0, rows=7).batches["0"]) == 7


@pytest.mark.slow
def test_a_run_elsewhere_resumes(tmp_path: Path) -> None:
    url = f"objects://{tmp_path.name}/runs/ring"
    assert call("run", *RING, "--out", url).exit_code == 0
    run = run_path(url)
    before = read_records(run / "records", "players")
    (run / "summary.json").unlink()
    listing(run / "checkpoints")[-1].unlink()
    result = call("resume", url, "--json")
    assert result.exit_code == 0, result.output
    assert json.loads(result.stdout) == json.loads((run / "summary.json").read_text())
    assert read_records(run / "records", "players").equals(before)
    nowhere = call("resume", f"objects://{tmp_path.name}/nowhere")
    assert nowhere.exit_code == 2
    assert "is not a run directory: it holds no experiment.yaml" in " ".join(nowhere.stderr.split())


class FailingStore(ObjectStore):
    """Goes away after so many changes."""

    protocol = "failing"
    left: ClassVar[float] = math.inf

    def _change(self) -> None:
        if FailingStore.left <= 0:
            raise ConnectionError("gone")
        FailingStore.left -= 1

    def put_file(self, *arguments: Any, **options: Any) -> None:
        self._change()
        super().put_file(*arguments, **options)

    def rm_file(self, path: str) -> None:
        if not path.endswith(".lock"):  # a lock that is not given back is free after half a minute
            self._change()
        super().rm_file(path)


@pytest.mark.slow
@pytest.mark.usefixtures("hasty")
def test_wherever_copying_ends_what_is_there_goes_on_and_ends_as_if_nothing_had_happened(tmp_path: Path) -> None:
    """As if the process had been killed at that moment; what it was doing is in the local folder that it names."""
    fsspec.register_implementation("failing", FailingStore, clobber=True)
    short = [*RING, "--set", "play.moves=6"]
    assert call("run", *short, "--out", str(tmp_path / "whole")).exit_code == 0
    expected = read_records(tmp_path / "whole" / "records", "players")
    for changes in (4, 25, 44):
        url, FailingStore.left = f"failing://{tmp_path.name}/{changes}", changes
        result = call("run", *short, "--out", url)
        FailingStore.left = math.inf
        told = " ".join(result.stderr.split())
        found = re.search(
            r"cannot be written to: ConnectionError: gone; .*; the local copy of the run is in (\S+)", told
        )
        assert found is not None, told
        shutil.rmtree(found[1], ignore_errors=True)
        result = call("resume", url)
        assert result.exit_code == 0, result.output
        assert read_records(f"{url}/records", "players").equals(expected)


@pytest.mark.slow
@pytest.mark.kills
def test_a_killed_process_loses_what_it_played_since_the_last_copy_alone(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its lock is free once nobody has renewed it for a while."""
    url, run = f"simplecache::file://{tmp_path}/run", tmp_path / "run"
    longer = [*RING, "--set", "play.moves=3000"]
    process = subprocess.Popen([sys.executable, "-m", "nashgossip.runners", "run", *longer, "--out", url])
    try:
        deadline = time.monotonic() + 300
        while len(CheckpointStore(run, "checkpoints").numbers()) < 2:
            assert process.poll() is None
            assert time.monotonic() < deadline
            time.sleep(0.01)
    finally:
        process.kill()
        process.wait(300)
    saved = CheckpointStore(run, "checkpoints").latest()
    assert saved is not None
    monkeypatch.setattr(directory, "_SILENT_S", 0.1)
    assert call("resume", url, "--moves", str(saved[0] + 2)).exit_code == 0
    assert call("run", *RING, "--set", f"play.moves={saved[0] + 2}", "--out", str(tmp_path / "whole")).exit_code == 0
    assert read_records(run / "records", "players").equals(read_records(tmp_path / "whole" / "records", "players"))


@pytest.mark.slow
def test_a_file_url_on_the_command_line_is_a_local_folder(tmp_path: Path) -> None:
    url = f"file://{tmp_path}/ring"
    done = call("run", *RING, "--out", url, "--json")
    assert done.exit_code == 0, done.output
    assert json.loads(done.stdout) == json.loads((tmp_path / "ring" / "summary.json").read_text("utf-8"))
    resumed = call("resume", url, "--json")
    assert json.loads(resumed.stdout)["nash_gap"] == json.loads(done.stdout)["nash_gap"]


@pytest.mark.slow
def test_credentials_in_a_url_are_not_written(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    words = ["nashgossip", "run", "--out", "ftp://me:secret@host/run", "mail@home"]
    monkeypatch.setattr(sys, "argv", words)
    assert call("run", "ring", "--set", "play.moves=2", "--out", str(tmp_path / "ring")).exit_code == 0
    about = json.loads((tmp_path / "ring" / "about.json").read_text("utf-8"))
    assert about["command"] == [*words[:3], "ftp://host/run", "mail@home"]


def mirrored(name: str, **files: str) -> tuple[Mirror, Any]:
    """A mirror of a folder with these files, and that folder; `_` in a name stands for a slash."""
    there = run_path(f"memory://{name}/run")
    mirror = Mirror(there)
    for file, text in files.items():
        (mirror.folder / file.replace("_", "/")).parent.mkdir(parents=True, exist_ok=True)
        (mirror.folder / file.replace("_", "/")).write_text(text)
    mirror.save()
    return mirror, there


def test_a_name_at_a_url_cannot_lead_out_of_the_local_folder(tmp_path: Path) -> None:
    mirror, there = mirrored(tmp_path.name, records_a="1")
    there.fs.store[f"{there.path}/../outside"] = there.fs.store[f"{there.path}/records/a"]
    mirror.fetch()
    assert [path.name for path in mirror.folder.parent.glob("outside")] == []
    assert (mirror.folder / "records" / "a").read_text() == "1"


def test_what_is_gone_at_the_url_is_gone_here_whoever_wrote_it(tmp_path: Path) -> None:
    mirror, there = mirrored(tmp_path.name, summary="{}", records_a="1")
    (there / "summary").unlink()
    mirror.fetch()
    assert [path.name for path in mirror.folder.iterdir()] == ["records"]


def test_records_are_whole_before_the_checkpoints_that_count_them_come(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    mirror, there = mirrored(tmp_path.name, records_run="stream", checkpoints_1="1")
    done: list[str] = []
    for name in ("put_file", "rm_file"):
        call = getattr(there.fs, name)
        monkeypatch.setattr(there.fs, name, lambda *a, call=call, **k: (done.append(Path(a[-1]).name), call(*a, **k)))
    for old, new in (("records/run", "records/whole"), ("checkpoints/1", "checkpoints/2")):
        (mirror.folder / old).rename(mirror.folder / new)
    mirror.save()
    assert done == ["whole", "run", "2", "1"]
