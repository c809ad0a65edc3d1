"""A game converges in a copy of the package from which the optional features are deleted."""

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

SCORING_AND_ANSWERS = ["agents/metrics/scoring", "agents/models/texts", "runners/scoring", "runners/answers"]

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


VERDICT = """
import numpy as np
from nashgossip.games import Game, Gaussian, PlayerSpec, Space, Variable
from nashgossip.runners import Cluster, Rounds, Virtual, play
from nashgossip.topology import attach_alpha, generate_graph

SPACE = Space((Variable("x", "real"), Variable("y", "real")))

class Resampler:
    space = SPACE

    def learn(self, sources, rng):
        self.rows = {name: np.concatenate([one.batch[name] for one in sources]) for name in "xy"}
        self.weights = np.concatenate([np.full(len(one.batch), one.weight / len(one.batch)) for one in sources])

    def generate(self, n, rng):
        chosen = rng.choice(len(self.weights), n, p=self.weights / self.weights.sum())
        return SPACE.batch({name: values[chosen] for name, values in self.rows.items()})

    def state(self):
        return {**self.rows, "weights": self.weights}

    def load(self, state):
        self.rows, self.weights = {name: state[name] for name in "xy"}, state["weights"]

family, graph, rng = Gaussian((2,)), attach_alpha(generate_graph("ring", n=3), 0.5), np.random.default_rng(0)
rows = {i: rng.normal(3.0 * i, 1.0, (200, 2)) for i in graph}
gaussians = {i: PlayerSpec(family, data=rows[i]) for i in graph}
tables = {i: SPACE.batch(dict(zip("xy", rows[i].T))) for i in graph}
own = {i: PlayerSpec(model=Resampler, data=tables[i], samples=500, release="public") for i in graph}
for engine in (Rounds(), Virtual(), Cluster(mode="synchronous"), Cluster(clock="simulated"), Cluster()):
    print(*(play(Game(graph, specs), engine, seed=1, moves=100).outcome for specs in (gaussians, own)))
"""

LOADED = """
import sys
import networkx as nx
import numpy as np
from nashgossip import Game, Gaussian, PlayerSpec, attach_alpha, play

graph = attach_alpha(nx.cycle_graph(6), self_weight=0.3)
rng, family = np.random.default_rng(0), Gaussian((2,))
play(Game(graph, {i: PlayerSpec(family, data=rng.normal(i, 1.0, (200, 2))) for i in graph}), moves=100)
for name, module in list(sys.modules.items()):
    if name.startswith("nashgossip") and vars(module).get("__file__"):
        print(name, len(open(module.__file__, encoding="utf-8").readlines()))
"""


def copy_without(deleted, tmp_path):
    package = tmp_path / "nashgossip"
    for layer in ("topology", "games", "agents", "runners"):
        shutil.copytree(ROOT / layer, package / layer, ignore=shutil.ignore_patterns("__pycache__"))
    for folder in deleted:
        shutil.rmtree(package / folder)
    top = (ROOT / "runners/top/__init__.py").read_text("utf-8")
    (package / "__init__.py").write_text(top + WATCH.format(deleted=deleted), "utf-8")
    (tmp_path / "attempted").mkdir()
    return tmp_path


@pytest.fixture
def copy(tmp_path):
    return copy_without(DELETED, tmp_path)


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
def test_play_gives_its_verdict_without_scoring_and_answers(tmp_path):
    (*reproducible, _in_real_time), attempted = run(VERDICT, copy_without(DELETED + SCORING_AND_ANSWERS, tmp_path))
    assert reproducible == ["converged converged"] * 4
    assert attempted == []


def test_a_gaussian_game_loads_only_the_core():
    done = subprocess.run([sys.executable, "-c", LOADED], capture_output=True, text=True, check=True, timeout=600)
    lines = {name: int(count) for name, count in map(str.split, done.stdout.splitlines())}
    features = tuple("nashgossip." + folder.replace("/", ".") for folder in DELETED + SCORING_AND_ANSWERS)
    assert [name for name in lines if name.startswith(features)] == []
    assert 30_000 < sum(lines.values()) <= 48_000


@pytest.mark.slow
def test_a_caught_import_of_a_feature_is_noticed(copy):
    code = "try:\n    import nashgossip.agents.personal\nexcept ImportError:\n    print('missing')"
    assert run(code, copy) == (["missing"], ["nashgossip.agents.personal"])
