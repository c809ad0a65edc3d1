"""The decorated and annotated code of a script plays on Ray, in parallel trials and from the cache, as on `rounds`."""

import json
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

SCRIPT = """
import functools, json, threading
from dataclasses import dataclass
import numpy as np, pandas as pd, torch
import nashgossip as ng

@dataclass
class Config:
    spread: Absent = 0.5

@functools.cache
def limit(player: Absent) -> int:
    return 20

@functools.singledispatch
def noise(shape: Absent):
    return torch.randn(shape)

class Normal(torch.nn.Module):
    def __init__(self, shape=(2,)):
        super().__init__()
        self.mean = torch.nn.Parameter(torch.zeros(shape))
        self.limit = limit
    @functools.cached_property
    def spread(self) -> Absent:
        return Config().spread * self.limit(0) / 20
    def loss(self, x: Absent) -> Absent:
        return (x - self.mean).square().sum(1)
    @torch.no_grad()
    def sample(self, n: int) -> Absent:
        return self.mean + self.spread * noise((n, *self.mean.shape))

@np.errstate(all="ignore")
def first(context: Absent):
    return context.rows.select(np.arange(len(context.rows)) < limit(context.player))

LOCK = threading.Lock()

def locked(context):
    with LOCK:
        return context.rows

rng = np.random.default_rng(0)
table = pd.DataFrame({"site": np.repeat(["east", "west"], 60), "u": rng.normal(size=120), "v": rng.normal(size=120)})
SHORT = {"play.moves": 1, "play.samples": 40, "after_play": [], "model.options": {"steps": 5}, "gossip.send": first}
RAY = {"play.runner": "ray", "play.mode": "synchronous", "play.workers": 1, "cluster.players_per_actor": 2}

def play(out, settings):
    run = ng.run_data(table, player="site", settings=SHORT | settings, out=out, progress=False)
    return ng.generate(run, "east", rows=5).table()["u"].tolist()
"""


def printed_by(script, folder):
    """Runs a script in a folder, and returns what its last line of output holds."""
    (folder / "script.py").write_text(script)
    done = subprocess.run([sys.executable, "script.py"], cwd=folder, capture_output=True, text=True, timeout=600)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout.splitlines()[-1])


@pytest.fixture(autouse=True)
def _own_cache(tmp_path, monkeypatch):
    pytest.importorskip("torch")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


@pytest.mark.parametrize("model", ["Normal", "Normal()"])
def test_ray_and_a_later_process_generate_the_rows_of_rounds(model, tmp_path):
    ending = f"""
model = {{"model.kind": {model}}}
print(json.dumps([play("rounds", model | {{"play.runner": "rounds"}}), play("ray", model | RAY)]))
"""
    rounds, ray = printed_by(SCRIPT + ending, tmp_path)
    assert ray == pytest.approx(rounds)
    if model == "Normal()":
        later = "import nashgossip as ng\nprint(ng.generate('ray', 'east', rows=5).table()['u'].tolist())"
        assert printed_by(later, tmp_path) == pytest.approx(rounds)


def test_parallel_trials_equal_serial_ones(tmp_path):
    ending = """
def trials(jobs):
    options = {"vary": {"model.kind": [Normal, Normal()]}, "jobs": jobs, "out": f"study-{jobs}"}
    found = ng.study_data(table, player="site", settings=SHORT | {"play.runner": "rounds", "seeds": 1}, **options)
    assert not found.failed, found.failed
    return found.frame()["equilibrium_error_rms"].tolist()
print(json.dumps([trials(1), trials(2)]))
"""
    serial, parallel = printed_by(SCRIPT + ending, tmp_path)
    assert len(serial) == 2
    assert parallel == pytest.approx(serial)


def test_an_object_that_cannot_be_sent_is_named_with_a_remedy(tmp_path):
    ending = """
try:
    play("ray", {"model.kind": Normal, "gossip.send": locked} | RAY)
except ValueError as error:
    print(json.dumps(str(error)))
"""
    message = printed_by(SCRIPT + ending, tmp_path)
    assert "`LOCK`" in message
    assert "play.runner" in message
