"""A Gaussian game converges in a copy of the package from which the optional features are deleted."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]

DELETED = [
    "games/data",
    "topology/formats",
    "agents/personal",
    "agents/exchange/parameters",
    "agents/exchange/forwarding",
    "agents/models/trees",
    "agents/models/mixture",
    "agents/models/ensemble",
    "agents/models/neural",
]

# An attempted import would leave a file even if its error were caught, in the driver or in an actor.
WATCH = """
import pathlib, sys

class _Watch:
    def find_spec(self, name, path, target=None):
        if name.removeprefix("nashgossip.").replace(".", "/") in {deleted!r}:
            (pathlib.Path(__file__).parents[1] / "attempted" / name).touch()
            raise ModuleNotFoundError(name)  # An editable installation would find it in the checkout.

sys.meta_path.insert(0, _Watch())
"""

GAME = """
import numpy as np
from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.runners import Cluster, Rounds, Virtual, play
from nashgossip.topology import attach_alpha, generate_graph

def in_the_copy(context):
    import nashgossip
    return float(hasattr(nashgossip, "_Watch"))

family, graph, rng = Gaussian((2,)), attach_alpha(generate_graph("ring", n=3), 0.5), np.random.default_rng(0)
specs = {}
for i in graph:
    data, holdout = (family.sample(np.full(2, 3.0 * i), 50, rng) for _ in range(2))
    specs[i] = PlayerSpec(family, data=data, holdout=holdout, metrics={"in_the_copy": in_the_copy})
for engine in (Rounds(), Virtual(), Cluster(mode="synchronous"), Cluster(clock="simulated"), Cluster()):
    outcome = play(Game(graph, specs), engine, seed=1, moves=100, measure=20)
    assert [player.figures["in_the_copy"] for player in outcome.players] == [1, 1, 1]
    assert outcome.summary() and str(outcome)
    print(outcome.outcome)
"""


@pytest.fixture
def copy(tmp_path):
    package = tmp_path / "nashgossip"
    for layer in ("topology", "games", "agents", "runners"):
        shutil.copytree(ROOT / layer, package / layer, ignore=shutil.ignore_patterns("__pycache__"))
    for folder in DELETED:
        shutil.rmtree(package / folder)
    top = (ROOT / "runners/top/__init__.py").read_text("utf-8")
    (package / "__init__.py").write_text(top + WATCH.format(deleted=DELETED), "utf-8")
    (tmp_path / "attempted").mkdir()
    return tmp_path


def run(code, copy):
    environment = os.environ | {"PYTHONPATH": str(copy)}
    command = [sys.executable, "-c", code]
    done = subprocess.run(command, cwd=copy, env=environment, capture_output=True, text=True, timeout=600)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines(), [file.name for file in (copy / "attempted").iterdir()]


@pytest.mark.slow
def test_a_gaussian_game_converges_without_the_features(copy):
    (*reproducible, _in_real_time), attempted = run(GAME, copy)  # The verdict in real time depends on the machine.
    assert reproducible == ["converged"] * 4
    assert attempted == []


@pytest.mark.slow
def test_a_caught_import_of_a_feature_is_noticed(copy):
    code = "try:\n    import nashgossip.agents.personal\nexcept ImportError:\n    print('missing')"
    assert run(code, copy) == (["missing"], ["nashgossip.agents.personal"])
