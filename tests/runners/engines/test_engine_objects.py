"""Engine objects play as their names do, and report wrong options clearly."""

import dataclasses
import inspect
import subprocess
import sys

import networkx as nx
import numpy as np
import pytest

from nashgossip import Game, Gaussian, PlayerSpec, attach_alpha, play, run_experiment
from nashgossip.games import FleetGame
from nashgossip.games.fleet import FleetSchedule
from nashgossip.games.specs.lean import without_rows
from nashgossip.games.theory import Schedule
from nashgossip.runners import Cluster, Deployment, Fleet, Link, Network, Playthrough, Rounds, Virtual
from nashgossip.runners.convergence.reference.prediction import simulate_run
from nashgossip.runners.engines.functions import ENGINES
from nashgossip.runners.engines.published import PublishedBatches
from nashgossip.topology import UnknownNameError, membership
from nashgossip.topology._support import names

RING = attach_alpha(nx.cycle_graph(4), 0.4)
GAME = Game(RING, {i: PlayerSpec(Gaussian((2,)), data=np.random.default_rng(i).normal(i, 1, (50, 2))) for i in RING})
LOSSY = Network(link=Link(latency=0.5, loss=0.2))


def errors(outcome):
    return [(record.time, record.error_rms) for record in outcome.trace]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("name", "kind", "options"),
    [
        ("rounds", Rounds, {"every": 2, "workers": 2}),
        ("virtual", Virtual, {"network": LOSSY, "graphs": membership(RING, [(3, 3, "join")])}),
        ("fleet", Fleet, {"schedule": FleetSchedule("poisson"), "precision": "float64"}),
    ],
)
def test_an_object_plays_as_its_name_with_the_same_options(name, kind, options):
    outcome = play(GAME, kind(**options), moves=8)
    assert outcome.runner == name
    assert errors(outcome) == errors(play(GAME, name, moves=8, **options))
    assert errors(outcome) != errors(play(GAME, kind(), moves=8))


@pytest.mark.parametrize(("name", "kind"), [("rounds", Rounds), ("virtual", Virtual), ("fleet", Fleet)])
def test_an_engine_has_the_options_and_defaults_of_its_function(name, kind):
    common = ("game", "seed", "moves", "measurements", "keep_states")
    expected = {
        key: one.default for key, one in inspect.signature(ENGINES[name]).parameters.items() if key not in common
    }
    assert dataclasses.asdict(kind()) == expected


def test_an_engine_is_frozen_and_can_be_used_again():
    engine = Virtual(LOSSY)
    assert errors(play(GAME, engine, moves=5)) == errors(play(GAME, engine, moves=5))
    with pytest.raises(dataclasses.FrozenInstanceError):
        engine.every = 2.0


@pytest.mark.parametrize(("kind", "hook"), [(Rounds, "on_round"), (Virtual, "on_observation")])
def test_an_engine_resumes_from_a_state_that_its_hook_saved(kind, hook):
    states = []
    whole = play(GAME, kind(**{hook: lambda simulation: states.append(simulation.state())}), moves=6)
    rest = [(step.record.time, step.record.error_rms) for step in Playthrough(GAME, kind(resume=states[3]), moves=6)]
    assert rest == errors(whole)[4:]


@pytest.mark.parametrize(
    ("engine", "options", "message"),
    [
        (Virtual(), {"network": LOSSY}, r"'network' together with an engine object.*write Virtual\(network=\.\.\.\)"),
        ("virtual", {"netwrok": LOSSY}, "'virtual' has no option 'netwrok'; did you mean 'network'"),
        ("ray", {"deploymnet": None}, "did you mean 'deployment'"),
        ("rounds", {"move": 5}, "did you mean 'moves'"),
        ("rounds", {"graphs": None}, "'rounds' has no option 'graphs'"),
        ("fleet", {"xyz": 1}, "its options are: schedule, every, precision, threads"),
        (Virtual, {}, r"expected an object such as Virtual\(\)"),
    ],
)
def test_wrong_options_are_explained(engine, options, message):
    with pytest.raises(TypeError, match=message):
        Playthrough(GAME, engine, **options)


def test_an_unknown_mode_is_refused_at_once():
    with pytest.raises(UnknownNameError, match="did you mean 'synchronous'"):
        Cluster(mode="synchronus")


@pytest.mark.parametrize("engine", [Rounds(), Virtual(), Cluster()])
def test_only_a_fleet_plays_arrays(engine):
    with pytest.raises(ValueError, match="does not support a graph of arrays; use the runner 'fleet'"):
        engine(FleetGame.of(GAME), seed=0, moves=1)


def test_a_fleet_refuses_to_collect_batches():
    with pytest.raises(ValueError, match="a fleet sends no batches"):
        Fleet().with_outputs(PublishedBatches.of(GAME, 1))


@pytest.mark.slow
def test_a_cluster_is_created_without_importing_ray():
    code = "import sys; from nashgossip.runners import Cluster, play; Cluster().traits; print('ray' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout == "False\n"


def test_the_schedule_of_a_cluster_follows_its_mode_and_rate():
    assert Cluster().played_schedule(GAME) == Schedule("poisson", read_at="end")
    assert Cluster(mode="synchronous").played_schedule(GAME) == Schedule("rounds")
    assert not Cluster(Deployment(rate=None)).played_schedule(GAME).known


def test_the_expected_errors_of_a_synchronous_cluster_follow_its_membership():
    graphs = membership(RING, [(10, 3, "leave")])
    expected = simulate_run(Cluster(mode="synchronous", graphs=graphs), GAME, moves=40).replay
    # Once the remaining players have reached their new equilibrium, no bias is left.
    assert expected.squares[-1, :3] == pytest.approx(expected.variances[-1, :3])


def test_the_expected_errors_need_only_summaries_of_the_rows():
    lean = Game(GAME.graph, {player: without_rows(spec) for player, spec in GAME.specs.items()})
    with_rows, without = (simulate_run(Cluster(), game, moves=5).replay for game in (GAME, lean))
    assert without.squares == pytest.approx(with_rows.squares, nan_ok=True)


@pytest.mark.slow
def test_a_users_engine_gets_only_its_options_and_the_documented_arguments(tmp_path, monkeypatch):
    (tmp_path / "own_engine.py").write_text(
        "from nashgossip.runners import virtual\n"
        "def engine(game, *, seed, moves, measurements, keep_states, spacing=1.0):\n"
        "    return virtual(game, seed=seed, moves=moves, every=spacing, measurements=measurements)\n"
    )
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(names, "_TRUSTED", ["own_engine"])
    outcome = play(GAME, "own_engine:engine", moves=6, spacing=3.0)
    assert (outcome.runner, [record.time for record in outcome.trace]) == ("own_engine:engine", [0, 3, 6])
    assert not outcome.prediction.schedule.known
    run = run_experiment(
        "ring", ["play.runner=own_engine:engine", "play.moves=3"], out=tmp_path / "run", progress=False
    )
    assert run.times.tolist() == [0, 1, 2, 3]
