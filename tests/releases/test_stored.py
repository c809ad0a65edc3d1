"""What released versions stored opens whole, and reading it changes nothing."""

import hashlib
import json
import re
import shutil
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from typer.testing import CliRunner

from nashgossip.runners import Run, read_run, read_study
from nashgossip.runners.cli.main import app
from nashgossip.runners.runs import RunWriter
from nashgossip.runners.runs.record_tables.records import read_records
from nashgossip.runners.storage import NewerVersionError
from nashgossip.runners.storage.checkpoints import CheckpointStore
from nashgossip.runners.storage.directory import FORMAT, format_of

from ..runners.cli.pictures import no_layout as no_layout
from ..runners.cli.pictures import no_pictures as no_pictures
from .recorded import RELEASES, RESUMABLE, unpack_runs

TABLES = {"run": ["run"], "players": ["players"], "measurements": ["measurements", "looks"]}
FINISHED = ("rounds", "virtual", "ray", "fleet", "audited", "private")
MORE = 6
"""Moves that a run that was killed goes on for."""


@pytest.fixture(scope="module", params=RELEASES)
def stored(request, tmp_path_factory):
    """What a release stored; tests that go on with it take a copy."""
    return unpack_runs(request.param, tmp_path_factory.mktemp(request.param))


@pytest.fixture(scope="module", params=RESUMABLE)
def resumable(request, tmp_path_factory):
    return unpack_runs(request.param, tmp_path_factory.mktemp(request.param))


def copy(run, tmp_path):
    return Path(shutil.copytree(run, tmp_path / run.name))


def invoke(*words):
    """What a command says; it ends by itself, never with a traceback."""
    result = CliRunner().invoke(app, list(map(str, words)))
    assert result.exception is None or isinstance(result.exception, SystemExit), result.exc_info
    return result.exit_code, " ".join(result.stderr.split())


def rows_of(file):
    if file.suffix == ".parquet":
        return pq.read_metadata(file).num_rows
    with pa.OSFile(str(file)) as source, pa.ipc.open_stream(source) as stream:
        count = 0
        try:
            for batch in stream:
                count += len(batch)
        except pa.ArrowInvalid:
            pass  # the process was killed while it wrote what comes here
        return count


def rows_on_disk(records, table):
    """Counted without the code under test: a log beside the part of its number holds the same rows."""
    files = [f for f in records.iterdir() if re.sub(r"-\d+$", "", f.stem) in TABLES[table]]
    return sum(rows_of(f) for f in files if f.suffix == ".parquet" or f.with_suffix(".parquet") not in files)


def digest(folder):
    """What each file holds, but for the empty one that says who writes."""
    files = [file for file in sorted(folder.rglob("*")) if file.is_file() and file.name != ".lock"]
    return {str(file.relative_to(folder)): hashlib.sha256(file.read_bytes()).hexdigest() for file in files}


@pytest.mark.slow_after(1)
def test_every_record_is_read_and_nothing_is_written(stored, tmp_path):
    before = digest(stored)
    for run in sorted(stored.iterdir()):
        if run.name == "study":
            continue
        view = read_run(run)
        for table in TABLES:
            there = rows_on_disk(run / "records", table)
            assert there == (len(read_records(run / "records", table)) if there else 0), (run.name, table)
        assert len(view.run) * len(view.names) == len(view.player_rows) > 0
        assert view.notes == ()
        if run.name in FINISHED:
            summary = json.loads((run / "summary.json").read_text("utf-8"))
            assert {key: view.summary[key] for key in summary} == summary
            assert len(view.frame("outcome")) == 4
        if run.name != "fleet":
            ahead = len(read_records(run / "records", "moves")) - len(view.run)
            assert ahead in ((0,) if run.name in FINISHED else (0, 1))  # A kill can leave the last record incomplete.
    code, _ = invoke("report", stored / "virtual", "--out", tmp_path / "page.html")
    assert (code, "<svg" in (tmp_path / "page.html").read_text("utf-8")) == (0, True)
    assert digest(stored) == before


def test_a_study_has_frames_with_its_varied_keys(stored):
    found = read_study(stored / "study")
    assert (len(found.table), found.notes) == (4, ())
    assert found.frame("answer")["trials"].tolist() == [2, 2]
    assert "alpha.self_weight" in found.frame("answer")
    assert found.frame("curves")["alpha.self_weight"].nunique() == 2


@pytest.mark.slow
def test_a_study_goes_on(resumable, tmp_path):
    whole = read_study(resumable / "study")
    assert (len(whole.table), whole.notes) == (4, ())
    study = copy(resumable / "study", tmp_path)
    for number in (1, 3):
        (study / "trials" / f"{number:06d}.json").unlink()
    assert read_study(study).table["trial"].to_pylist() == [0, 2]
    code, said = invoke("study", study, "--jobs", 1)
    assert (code, "2 are finished already" in said) == (0, True), said
    for before, now in zip(whole.table.to_pylist(), read_study(study).table.to_pylist(), strict=True):
        kept = before if before["trial"] in (0, 2) else ("seed", "alpha.self_weight", "moves", "messages")
        assert {column: now[column] for column in kept} == {column: before[column] for column in kept}
        # The four coordinates have independent noise, so a distance has at most a quarter of the floor's square as its
        # variance. The difference of two distances has twice that.
        error = before["predicted_noise_floor_rms"] * np.sqrt(2 / 4)
        assert now["equilibrium_error_rms"] == pytest.approx(before["equilibrium_error_rms"], abs=4 * error)
    assert format_of(study) == FORMAT
    code, _ = invoke("report", resumable / "study", "--out", tmp_path / "page.html")
    assert (code, "<svg" in (tmp_path / "page.html").read_text("utf-8")) == (0, True)


@pytest.mark.exhaustive
def test_a_study_with_another_seed_reuses_its_trials(resumable, tmp_path):
    study = copy(resumable / "study", tmp_path)
    code, said = invoke("study", study, "--set", "seeds=3", "--set", "figures={}", "--jobs", 1)
    assert (code, "4 are finished already" in said) == (0, True), said
    assert read_study(study / "earlier" / "1").table.equals(read_study(resumable / "study").table)


@pytest.mark.slow
def test_an_old_run_is_audited_anew(stored, tmp_path):
    before = json.loads((stored / "audited" / "audit.json").read_text("utf-8"))
    run = copy(stored / "audited", tmp_path)
    code, said = invoke("audit", run, "--shadows", 0)
    assert code == 0, said
    now = json.loads((run / "audit.json").read_text("utf-8"))
    assert now["format"] == FORMAT
    assert [d["rows"] for d in now["distances"]] == [d["rows"] for d in before["distances"]]


def newer(folder):
    about = json.loads((folder / "about.json").read_text("utf-8"))
    (folder / "about.json").write_text(json.dumps({**about, "format": FORMAT + 1}))


TOLD = f"made by a newer nashgossip: it has format {FORMAT + 1}, and this version reads formats up to {FORMAT}; update"


@pytest.mark.slow_after(1)
def test_what_a_newer_version_stored_is_refused_by_every_command(stored, tmp_path, monkeypatch):
    run, study = copy(stored / "audited", tmp_path), copy(stored / "study", tmp_path)
    newer(run)
    newer(study)
    before = digest(tmp_path)
    commands = [[name, run] for name in ("resume", "conclude", "report", "watch", "audit")]
    commands += [["report", study], ["study", study], ["study", "ring", "--out", study]]
    commands += [["run", run / "experiment.yaml"]]
    for words in commands:
        code, said = invoke(*words)
        assert (code, TOLD in said) == (2, True), (words, said)
    with pytest.raises(NewerVersionError):
        read_records(run / "records")
    assert digest(tmp_path) == before
    with monkeypatch.context() as patched:
        patched.setattr("nashgossip.runners.storage.tree_files.FORMAT", FORMAT + 1)
        CheckpointStore(tmp_path, "saved").save([1], 0)
    with pytest.raises(NewerVersionError, match=f"000000000.safetensors was {TOLD}"):
        CheckpointStore(tmp_path, "saved").latest()


@pytest.mark.slow
def test_half_a_run_opens_as_far_as_it_is_there_or_ends_in_a_sentence(stored, tmp_path):
    source = stored / "virtual"
    for number, file in enumerate(file for file in sorted(source.rglob("*.*")) if file.is_file()):
        for damage in ("cut", "missing"):
            run = Path(shutil.copytree(source, tmp_path / f"{number}-{damage}"))
            place = run / file.relative_to(source)
            if damage == "missing":
                place.unlink()
            else:
                place.write_bytes(place.read_bytes()[: file.stat().st_size // 2])
            try:
                said = str(read_run(run).path)
            except ValueError as error:
                said = str(error)
            assert str(run) in said


@pytest.mark.slow_after(1)
def test_what_begins_anew_is_kept_until_the_run_has_ended_again(resumable, tmp_path):
    run = copy(resumable / "rounds", tmp_path)
    shutil.rmtree(run / "checkpoints", ignore_errors=True)
    there = {file.relative_to(run): file.read_bytes() for file in run.glob("*/*") if file.parent.name == "records"}
    there |= {Path(name): (run / name).read_bytes() for name in ("summary.json", "diagnosis.json", "players.json")}
    for _ in range(2):  # interrupted twice
        RunWriter(Run.existing(run)).reopen(anew=True)
        assert {name: (run / "before" / name).read_bytes() for name in there} == there
    code, said = invoke("resume", run, "--moves", 20)
    assert (code, (run / "before").exists(), len(read_run(run).run)) == (0, False, 21), said


@pytest.mark.slow_after(1)
def test_a_damaged_checkpoint_is_named_and_passed_over(resumable, tmp_path):
    run = copy(resumable / "killed-virtual", tmp_path)
    newest = max((run / "checkpoints").iterdir())
    newest.write_bytes(newest.read_bytes()[:-100])
    moves = int(read_records(run / "records")["time"][-1].as_py()) + MORE
    code, said = invoke("resume", run, "--moves", moves)
    assert (code, f"{newest.name} cannot be read" in said) == (0, True), said
    assert len(read_records(run / "records")) == moves + 1


@pytest.mark.slow
def test_a_run_of_untrusted_code_is_read_and_says_how_to_trust(resumable, tmp_path):
    run = copy(resumable / "virtual", tmp_path)
    text = (run / "experiment.yaml").read_text("utf-8")
    (run / "experiment.yaml").write_text(text.replace("family: gaussian", "family: my_module:Mine"))
    assert len(read_run(run).run) == 13
    assert invoke("report", run)[0] == 0
    code, said = invoke("resume", run, "--moves", 20)
    assert (code, "--trust my_module" in said) == (2, True), said


@pytest.mark.slow
@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize("name", ["killed-ray-rounds", "killed-ray"])
def test_players_on_ray_go_on_from_their_own_checkpoints(name, resumable, tmp_path):
    run = copy(resumable / name, tmp_path)
    before = read_records(run / "records", "players")["moves"].to_numpy()[-4:]
    code, said = invoke("resume", run, "--moves", int(before.max()) + 40)
    assert (code, "starts from the beginning" in said) == (0, False), said
    restored = [event for event in read_run(run).events if event["event"] == "restored"]
    assert name == "killed-ray-rounds" or {event["actor"] for event in restored} == {0, 1, 2, 3}
    moves = read_records(run / "records", "players")["moves"].to_numpy().reshape(-1, 4)
    assert (np.diff(moves, axis=0) >= 0).all()
