"""Games use a GPU without a setting, repeat with one seed, and continue without the GPU."""

import os
import shutil
import subprocess
import sys
from functools import cache
from pathlib import Path
from pydoc_data.topics import topics

import numpy as np
import pytest
from sklearn.datasets import load_digits

import nashgossip as ng

from .. import plain_modules
from ..manual.pages import DOCS, ROOT, blocks

pytestmark = pytest.mark.slow

DIGITS = load_digits()
IMAGES = {"x": DIGITS.images[:600], "digit": DIGITS.target[:600], "site": DIGITS.target[:600] % 3}
LINES = [line.strip() for line in topics["string-methods"].splitlines() if len(line) > 50]
TEXTS = {str(site): LINES[site:150:3] for site in range(3)}
SHORT = {"play.runner": "rounds", "play.moves": 2, "play.samples": 100, "model.personal.kind": None, "after_play": []}
SHORT |= {"play.measure": 50, "play.baseline": False}
GPT = {"model_type": "gpt2", "n_embd": 64, "n_layer": 2, "n_head": 2, "n_positions": 256}


@cache
def class_in(page, name):
    """Returns a class of the manual, as a script would define it."""
    (code,) = [code for _, code in blocks(page, "python") if f"class {name}(" in code]
    names = vars(sys.modules["__main__"])
    exec(code.partition("\n\n\ndigits =")[0], names)
    return names[name]


def game_of(name):
    """Returns the arguments of `start` and `run_data`."""
    kinds = {
        "readme": lambda: (class_in(ROOT / "README.md", "Mixture"), {"rate": 0.1, "steps": 50}),
        "gan": lambda: (class_in(DOCS / "guides/models.md", "GAN"), {"steps": 50}),
        "flow-matching": lambda: ("flow-matching", {"steps": 60}),
        "hvae": lambda: ("hvae", {"latents": {"z": 8}, "steps": 30}),
        "language": lambda: ("causal-lm", {"model": GPT, "steps": 10}),
    }
    kind, options = kinds[name]()
    settings = SHORT | {"model.kind": kind, "model.options": options}
    if name == "language":
        return {"data": TEXTS, "settings": settings, "progress": False}
    return {"data": IMAGES, "label": "digit", "player": "site", "settings": settings, "progress": False}


def played(name, out, **settings):
    arguments = game_of(name)
    arguments["settings"] |= settings
    return ng.run_data(arguments.pop("data"), **arguments, out=out)


def rows_of(run):
    return ng.generate(run, "0", rows=50).table()


@pytest.mark.parametrize("name", ["readme", "gan", "flow-matching", "hvae", "language"])
def test_a_game_plays_on_the_gpu_and_repeats_with_its_seed(name):
    first, again, other = (played(name, f"run-{k}", seed=seed) for k, seed in enumerate((0, 0, 1)))
    assert first.summary["networks"]["devices"] == {"cuda": 3}
    assert rows_of(first).equals(rows_of(again))
    assert not rows_of(first).equals(rows_of(other))


@pytest.mark.parametrize("name", ["gan", "flow-matching", "hvae", "language"])
def test_an_unchanged_fork_repeats_its_game(name):
    arguments = game_of(name)
    game = ng.start(arguments.pop("data"), **arguments).advance(moves=1)
    twin = game.fork()
    assert rows_of(twin.finish()).equals(rows_of(game.finish()))


@pytest.mark.parametrize("name", ["readme", "flow-matching"])
def test_actors_share_the_gpu_and_repeat_the_simulation(name):
    clock = {"network.compute.kind": "exponential", "play.workers": None}
    on_ray, here = (played(name, runner, **clock, **{"play.runner": runner}) for runner in ("ray", "virtual"))
    assert on_ray.summary["networks"]["devices"] == {"cuda": 3}
    assert rows_of(on_ray).equals(rows_of(here))


def test_the_results_of_a_study_do_not_depend_on_its_jobs():
    arguments = game_of("flow-matching")
    data = arguments.pop("data")
    arguments["settings"] |= {"seeds": 2}
    vary = {"play.samples": [50, 100]}
    studies = [ng.study_data(data, **arguments, vary=vary, jobs=jobs, out=f"jobs-{jobs}") for jobs in (1, 4)]
    serial, parallel = (study.frame("table").sort_values("trial")["pooled_mean"].tolist() for study in studies)
    assert serial == parallel  # A CPU has other random numbers.
    assert len(set(serial)) == 4


def command(*arguments, gpu=True):
    environment = os.environ | ({} if gpu else {"CUDA_VISIBLE_DEVICES": ""})
    line = [sys.executable, "-m", "nashgossip", *arguments, "--trust", "mine"]
    return subprocess.run(line, env=environment, capture_output=True, text=True, timeout=300)


@pytest.mark.kills
@pytest.mark.parametrize("device", ["auto", "cuda"])
def test_a_killed_run_resumes_exactly_on_the_gpu_and_also_without_it(device):
    shutil.copy(plain_modules.__file__, "mine.py")
    np.savez("rows.npz", x=IMAGES["x"])
    Path("game.yaml").write_text(f"""
        topology: {{generator: ring, arguments: {{n: 3}}}}
        data: {{source: npz, file: rows.npz}}
        model: {{kind: "mine:GAN", options: {{steps: 5, dies: {Path.cwd() / "died"}, dies_at: 17, device: {device}}}}}
        play: {{runner: rounds, moves: 5, samples: 50, checkpoint_seconds: 0.001, baseline: false}}
        after_play: []
    """)
    assert command("run", "game.yaml", "--out", "killed").returncode != 0
    assert Path("died").exists()
    shutil.copytree("killed", "moved")
    steps = [
        command("run", "game.yaml", "--out", "whole"),
        command("resume", "killed"),
        command("resume", "moved", gpu=False),
        *(command("generate", run, "--rows", "20", "--out", f"{run}.csv") for run in ("whole", "killed")),
        command("generate", "whole", "--rows", "20", "--out", "on-cpu.csv", gpu=False),
    ]
    assert [step.stderr for step in steps if step.returncode] == []
    assert Path("whole.csv").read_text() == Path("killed.csv").read_text()
    devices = [ng.read_run(run).summary["networks"]["devices"] for run in ("killed", "moved")]
    assert devices == [{"cuda": 3}, {"cpu": 3}]
