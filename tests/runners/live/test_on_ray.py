"""Games on Ray pause, fork and continue with the results of one call."""

import subprocess
import sys

import pytest

import nashgossip as ng

from ...ray_runs import ray_session
from .games import HALVES, NETWORK, assert_same_run, clinics, records

pytestmark = pytest.mark.slow
CLOCKS = {"rounds": {"play.mode": "synchronous"}, "simulated time": NETWORK}


@pytest.mark.parametrize("settings", CLOCKS.values(), ids=CLOCKS)
def test_pauses_forks_and_continued_runs_on_ray(settings):
    on_ray = settings | {"play.runner": "ray", "cluster.players_per_actor": 2}
    with ray_session():
        whole = clinics(on_ray).finish()
        game = clinics(on_ray).advance(2)
        assert len(game.generate("Oslo", 5)) == 5
        copy, cut = game.fork(), game.fork(graph=HALVES)
        assert_same_run(copy.advance(1).finish(), whole)  # The actors of the paused game make room for it.
        assert game.messages("Oslo").keys() == {"Bern", "Riga"}
        assert_same_run(game.advance(1).finish(), whole)
        cut_run = cut.finish()
        again = records(ng.start(whole, progress=False).finish())
        # Actors in real time save their last checkpoint after the last measurement, which then draws other rows.
        assert {name for name, table in records(whole).items() if again[name] != table} <= {"measurements"}
        longer = ng.start(whole, settings={"play.moves": 8}, progress=False).finish()

    here = settings if "network.loss" in settings else {}
    assert records(cut_run)["embeddings"] == records(clinics(here).advance(2).fork(graph=HALVES).finish())["embeddings"]
    assert records(longer)["embeddings"] == records(clinics(here | {"play.moves": 8}).finish())["embeddings"]


SCRIPT = """
import sys
import nashgossip as ng
import ray

settings = {"topology.arguments.n": 3, "play.moves": 6, "play.runner": "ray", "network.loss": 0.1}
game = ng.start(ng.load_experiment("ring", settings), progress=False, out="run").advance(3)
ray.init = lambda *arguments, **options: sys.exit(print("another Ray"))
if "shutdown" in sys.argv:
    ray.shutdown()
    for call in (lambda: game.model(0), game.fork, game.advance):
        try:
            call()
        except RuntimeError as error:
            assert "state is lost" in str(error)
        else:
            print("no error")
"""


@pytest.mark.parametrize("end", ["exit", "shutdown"])
def test_a_paused_game_never_starts_another_ray(end):
    """Ray would start by itself, without the settings that keep it on this machine."""
    done = subprocess.run([sys.executable, "-c", SCRIPT, end], capture_output=True, text=True, timeout=300, check=False)
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "")
    if end == "exit":
        assert ng.start("run", progress=False).time == 3
