"""Each script in benchmarks/timing runs at a tiny size. The tests check what it prints, but not how long it took."""

import csv
import json
import math
import os
import re
import runpy
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from nashgossip.games.data.sets.python_texts import load_python_texts

from ..browsers import CHROMIUM

SCRIPTS = Path(__file__).parents[2] / "benchmarks" / "timing"
NUMBER = r"-?\d[\d,]*\.?\d*"

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="the scripts need Linux")]


def output(name, *arguments):
    command = [sys.executable, SCRIPTS / f"{name}.py", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, timeout=900, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def output_of_module(name, *arguments):
    pytest.importorskip("torch")
    command = [sys.executable, "-m", f"benchmarks.timing.{name}", *arguments]
    done = subprocess.run(command, cwd=SCRIPTS.parents[1], capture_output=True, text=True, timeout=900, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def count(line, text):
    """Counts the occurrences of `line`, in which # stands for a finite number."""
    return len(re.findall(re.escape(line).replace(r"\#", NUMBER).replace(r"\ ", " +"), text))


@pytest.fixture
def load(monkeypatch):
    """Returns the definitions of a script."""
    monkeypatch.setattr(sys, "path", list(sys.path))
    return lambda name: runpy.run_path(str(SCRIPTS / f"{name}.py"))


@pytest.fixture
def output_here(monkeypatch, capsys):
    """Runs a script in this process, which saves the time of its imports."""

    def run(name, *arguments):
        monkeypatch.setattr(sys, "argv", [name, *arguments])
        runpy.run_path(str(SCRIPTS / f"{name}.py"), run_name="__main__")
        return capsys.readouterr().out

    return run


@pytest.fixture(scope="module")
def language_model(tmp_path_factory):
    pytest.importorskip("peft")
    from nashgossip.agents.models.neural.language_models.language import train_language_model

    sizes = {"model_type": "gpt2", "n_embd": 8, "n_layer": 1, "n_head": 1, "n_positions": 80}
    texts, folder = load_python_texts(length=32, rows=50).batch, tmp_path_factory.mktemp("language") / "model"
    texts = texts.restrict(texts.space._only({"text"}))
    return str(train_language_model(texts, folder, architecture=sizes, vocabulary=270, steps=1))


def test_every_script_has_a_test():
    untested = {file.stem for file in SCRIPTS.glob("*.py") if f"test_{file.stem}" not in globals()}
    assert untested == {"fedavg_fluke", "small_vae"}  # The first needs fluke, and the second is only imported.


@pytest.mark.exhaustive
def test_features():
    if not Path(os.environ.get("NASHGOSSIP_DATA", ""), "adult").is_dir():
        pytest.skip("the script needs Adult in NASHGOSSIP_DATA")
    rows = list(csv.DictReader(output("features", "--data", "table", "--scales", "1").splitlines()))
    assert len({row["feature"] for row in rows}) == 13
    assert all(float(row["megabytes"]) > 0 for row in rows)


def test_actor_start():
    printed = output("actor_start", "--actors", "3", "--repeats", "1")
    assert count("# s (# to #)", printed) == 2
    assert count("an actor imports # lines", printed) == 1


def test_virtual(output_here):
    assert count("# times the time (minimal loop: #)", output_here("virtual", "--players=6")) == 1
    assert count("# players # moves/s", output_here("virtual", "growth", "--players=6")) == 2


def test_fleet(output_here):
    run, size = map(json.loads, output_here("fleet", "--largest=1000", "--repeats=1").splitlines())
    assert 0 < run["error"] <= 1.01 * run["floor"]
    assert size["players"] == 1000
    assert size["round ÷ raw"] > 0


def test_weights(output_here):
    assert count("fixed # µs, learned # µs, ratio #", output_here("weights", "--players=5", "--moves=3")) == 6


@pytest.mark.skipif(not os.access("/proc/self/clear_refs", os.W_OK), reason="the peak memory cannot be reset")
def test_memory(output_here):
    text = output_here("memory", "--players=6", "--records=150", "--directory")
    assert count("record #: # MB", text) == count("# MB at most", text) == 2


def test_scale():
    text = output("scale", "fleet", "--players=2000")
    figures = dict(line.split(",") for line in text.splitlines())
    assert figures["players"] == "2000"
    assert float(figures["error over noise floor"]) == pytest.approx(1, abs=0.1)


def test_real_network(load, tmp_path):
    """Runs the simulated half of the comparison. The other half needs root and several minutes."""
    script, file = load("real_network"), tmp_path / "experiment.yaml"
    file.write_text(yaml.safe_dump(script["EXPERIMENT"]), "utf-8")
    slow, fast = (script["simulated"](file, "synchronous", 36, 0, limit, 0.01) for limit in (8, 32))
    assert 1 < slow / fast < 4
    assert script["simulated"](file, "asynchronous", 150, 0, 32, 0.01) > 0


@pytest.mark.exhaustive
def test_slurm(load, tmp_path, monkeypatch):
    """Writes a batch script, and plays the reference. The tests in tests/runners/slurm submit jobs."""
    script = load("slurm")
    monkeypatch.chdir(tmp_path)
    assert "--time=" in Path(script["batch_script"]("run")).read_text("utf-8")
    assert script["count"]("run", "run") == 0
    assert len(script["on_rounds"]("run", "--set=play.moves=20")) == 3


@pytest.mark.exhaustive
def test_growth(output_here):
    text = output_here("growth", "players", "--players=5")
    assert [count(f"5 {process} # # # #", text) for process in ("play", "run", "resume")] == [1, 1, 1]


@pytest.mark.exhaustive
@pytest.mark.skipif(not CHROMIUM.exists(), reason=f"there is no {CHROMIUM}")
def test_report(output_here):
    pytest.importorskip("playwright")
    [found] = json.loads(output_here("report", "--size", "4", "20", "--json"))["report"]
    assert (found["players"], found["records"]) == (4, 20)
    assert min(found.values()) > 0


@pytest.mark.exhaustive
def test_foundation():
    found = json.loads(output("foundation", "--players=5", "--repeats=1", "--seconds=0.1", "--json"))
    assert found.keys() >= {"rounds", "virtual", "ray", "influence", "start", "fleet"}
    assert all(0 <= value < math.inf for part in found.values() for value in part.values())


@pytest.mark.exhaustive
def test_cluster():
    text = output("cluster", "costs", "--seconds=0.5", "--players=200", "--actors=2", "--bytes=1000")
    assert count("# moves/s, # CPU ms per move", text) == 3
    assert count("# kB per player, # MiB per actor", text) == count("message: # ms + # ns per byte", text) == 1


@pytest.mark.exhaustive
def test_ray_start():
    assert count("# s (# to #), # CPU s", output("ray_start", "--actors=1", "--repeats=1")) == 2


@pytest.mark.exhaustive
def test_processes():
    text = output("processes", "costs", "--players=40", "--rounds=2", "--processes=2", "--estimate=512")
    assert count("driver # ms, actors # ms per round", text) == 3
    assert count("speed-up #, driver #%", text) == 3


@pytest.mark.exhaustive
def test_peers():
    """Leaves Flower out, because it needs its own environment."""
    text = output_of_module("peers", "--players=5", "--rounds=2")
    assert [count(f"{name}: # s, # CPU s, # GB", text) for name in ("loop", "nashgossip")] == [1, 1]


@pytest.mark.exhaustive
@pytest.mark.kills
def test_many_players():
    text = output_of_module("many_players", "--players=32", "--rounds=600")
    assert count("killed after round #, continued from round #", text) == 1


@pytest.mark.exhaustive
def test_neural(output_here, require_data):
    require_data("mnist")
    small = ["--set=model.options.steps=1", "--set=data.options.part=test", "--set=play.samples=20"]
    assert count("time of the models alone = #", output_here("neural", "overhead", "--moves=1", *small)) == 1


@pytest.mark.exhaustive
def test_modules():
    pytest.importorskip("torch")
    command = [sys.executable, "-m", "benchmarks.timing.modules", "one-core", "--seeds=1", "--steps=2", "--moves=1"]
    done = subprocess.run(command, cwd=SCRIPTS.parents[1], capture_output=True, text=True, timeout=900, check=True)
    rows = list(csv.DictReader(done.stdout.splitlines()))
    assert [row["module"] for row in rows] == ["FlowMatching", "GAN"]
    assert all(float(row["ratio"]) > 0 for row in rows)


@pytest.mark.exhaustive
def test_one_step():
    pytest.importorskip("torch")
    options = ["--seeds=1", "--moves=5", "--engines=virtual", "--data", "digits", "table"]
    command = [sys.executable, "-m", "benchmarks.timing.modules", "one-step", *options]
    done = subprocess.run(command, cwd=SCRIPTS.parents[1], capture_output=True, text=True, timeout=900, check=True)
    rows = list(csv.DictReader(done.stdout.splitlines()))
    assert [row["data"] for row in rows] == ["digits", "table"]
    assert all(float(row["loop_ms"]) > 0 for row in rows)


@pytest.mark.exhaustive
def test_privacy(output_here):
    pytest.importorskip("opacus")
    assert count("| # | # | # |", output_here("privacy", "--steps=1", "--repeats=1")) == 4


@pytest.mark.exhaustive
def test_writers(output_here, language_model):
    assert count(" # # #\n", output_here("writers", language_model)) == 3


@pytest.mark.exhaustive
def test_language_memory(load, language_model):
    for lora in (None, 8):
        line = load("language_memory")["measure"](language_model, lora, 32)
        assert count("estimated # GB", line) == count("measured # GB", line) == 1


@pytest.mark.exhaustive
def test_fedavg_peer(load, require_data, tmp_path):
    """Prepares the task for fluke, and trains with nashgossip."""
    torch = pytest.importorskip("torch")
    require_data("fashion-mnist")
    script = load("fedavg_peer")
    trial = script["Trial"](0, "validation", rounds=1, epochs=1, more=("data.train_rows=10",))
    task = script["peer_task"](trial)
    assert [images.shape for images, _ in task["clients"]] == [(10, 1, 28, 28)] * 10
    script["run_nashgossip"](tmp_path / "result.pt", *trial.settings)
    result = torch.load(tmp_path / "result.pt")
    assert 0 < result["accuracy"] < 1
    assert script["distance"](task["network"].state_dict(), result["parameters"]) > 0


@pytest.mark.exhaustive
def test_own_data(output_here):
    if not Path(os.environ.get("NASHGOSSIP_DATA", ""), "blood-cells").is_dir():
        pytest.skip("set NASHGOSSIP_DATA to a folder with the files that the script names")
    text = output_here("own_data", "--rows=200", f"--nashgossip={Path(sys.executable).with_name('nashgossip')}")
    assert count("# s (# CPU s), test accuracy #, alone #", text) == 5


def test_default_games(output_here):
    if not Path(os.environ.get("NASHGOSSIP_DATA", ""), "tables/letters.csv.gz").is_file():
        pytest.skip("set NASHGOSSIP_DATA to a folder with the files that the script names")
    (row,) = csv.DictReader(output_here("default_games", "letters", "--players=5").splitlines())
    assert (row["game"], row["actors"], row["moves_per_player"]) == ("letters", "0", "2")
    assert float(row["cpu_seconds"]) > 0
    assert 100 / 26 < float(row["accuracy"]) <= 100


def test_announced_memory(output_here):
    text = output_here("default_games", "sites", "--memory", "--players=5", "--set=cluster.players_per_actor=3")
    (row,) = csv.DictReader(text.splitlines())
    assert (row["players"], row["actors"]) == ("5", "2")
    assert float(row["ratio"]) > 0


SMALL_SIMULATION = ("topology.arguments.n=6", "data={source: digits, train_rows: 60}", "play.moves=2")


@pytest.mark.exhaustive
def test_simulated_time():
    text = output("simulated_time", "speed", *SMALL_SIMULATION)
    assert count("speed-up #; two independent runs of virtual #", text) == 1


@pytest.mark.exhaustive
def test_simulated_estimate():
    assert count("# cores: estimated speed-up #", output("simulated_estimate", *SMALL_SIMULATION)) == 6


@pytest.mark.exhaustive
def test_forks():
    text = output("forks", "--seeds", "1", "--moves", "4", "--branches", "2", "--whole", "1", "--models", "module")
    assert count("branches #% of the CPU time; move by move #", text) == 1


def test_curve(output_here):
    data = "data={source: digits, test_share: 0.2, split: {kind: iid}}"
    small = data, "topology.arguments.n=5", "play.moves=2", "model.personal.options.steps=2"
    assert count("with a curve # s, without # s, ratio #", output_here("curve", *small)) == 1
