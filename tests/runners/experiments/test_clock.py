"""The choice between simulated and real time on `ray`. None of these tests starts Ray."""

from dataclasses import replace

import pytest
from typer.testing import CliRunner

from nashgossip.runners import Cluster, Deployment, Network, build_game, load_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.engines.clocks import Clock
from nashgossip.runners.experiments.capabilities import simulates_time
from nashgossip.runners.experiments.conditions import ignored_in, require_effect
from nashgossip.runners.experiments.engine_settings import collapse_clock, in_one_process
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.runs.creation import new_run
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.planning.trials import plan_trials
from nashgossip.topology import UnknownNameError


def ring(*settings, runner="ray"):
    return load_experiment("ring", [f"play.runner={runner}", "topology.arguments.n=4", *settings])


@pytest.mark.parametrize(
    "settings",
    [
        ["play.clock=simulated"],
        ["network.latency=20 ms", "network.churn={up: 8, down: 1}"],
        ["network.compute=2"],
        ["play.mode=neighbours"],
        ["play.mode=synchronous", "play.deadline=2"],
        ["play.time_limit=3"],
        ["changes.kind=failing-edges"],
    ],
    ids=" ".join,
)
def test_simulated_time_is_prepared_like_virtual(settings):
    there = prepare(ring(*settings), examined=False)
    here = prepare(ring(*settings, runner="virtual"), examined=False)
    assert there.timing_notes[0].startswith("playing in simulated time")
    assert there.timing_notes[1:] == here.timing_notes
    assert ignored_in(there.review) == ignored_in(here.review) == {}
    as_virtual = {"name": "virtual", "in_process": True, "ray_run": None, "graphs": here.engine.graphs}
    timing = there.engine.traits.timing._replace(graphs=here.engine.graphs)  # Sequences are compared by identity.
    assert replace(there.engine.traits, timing=timing, **as_virtual) == here.engine.traits
    assert Clock.of(there.engine) == Clock.of(here.engine)
    assert there.engine.played_schedule(there.game) == here.engine.played_schedule(here.game)
    assert collapse_clock(there.experiment) == collapse_clock(here.experiment)
    assert in_one_process(there.experiment) == load_experiment(here.experiment, ["play.clock=auto"])


@pytest.mark.parametrize(
    "setting",
    [
        "play.mode=asynchronous",
        "play.mode=synchronous",
        "network.latency=0",
        "changes.kind=random-matching",
        "changes={kind: membership, events: [[2, 0, leave]]}",
        "cluster.on_failure=skip",
    ],
)
def test_real_time_stays_the_default_for_what_it_supports(setting):
    ready = prepare(ring(setting), examined=False)
    (note,) = ready.timing_notes
    assert "in real time (play.clock)" in note
    assert list(ready.options) == ["deployment", "mode", "graphs", "every"]


def test_derived_settings_are_those_of_virtual():
    digits = {"topology": {"generator": "ring", "arguments": {"n": 4}}, "data": {"source": "digits"}}

    def derived(*settings):
        return prepare(load_experiment(digits, settings), examined=False).derived.play

    assert derived("runner=ray", "clock=simulated") == derived("runner=virtual") != derived("runner=ray")


def test_another_runner_keeps_the_limits_of_a_file_or_refuses_them():
    written = ring("play.mode=synchronous", "play.time_limit=5", "play.deadline=2", runner="virtual")
    on_ray = load_experiment(written, ["play.runner=ray"])
    assert (on_ray.play.time_limit, on_ray.play.deadline) == (5, 2)
    assert simulates_time(on_ray)
    with pytest.raises(ExperimentError, match="does not support .*play.time_limit"):
        prepare(load_experiment(written, ["play.runner=rounds"]))


def test_settings_of_the_other_clock_are_explained():
    with pytest.raises(ExperimentError, match="message loss .*; set play.clock=simulated"):
        prepare(ring("play.clock=real", "network.loss=0.1"))
    with pytest.raises(ExperimentError, match="'ray' in simulated time does not .*cluster.on_failure"):
        prepare(ring("network.loss=0.1", "cluster.on_failure=skip"))
    with pytest.raises(ExperimentError, match="play.rate has no effect: .* set play.clock=real, or leave it out"):
        require_effect(prepare(ring("play.clock=simulated", "play.rate=5"), examined=False).review)


def test_the_engine_object_checks_its_options():
    assert repr(Cluster(time_limit=2.0)).endswith("every=None, time_limit=2.0)")
    assert Cluster(mode="synchronous", deadline="2 s").with_options(every=2).traits.in_seconds
    with pytest.raises(UnknownNameError, match="did you mean 'simulated'"):
        Cluster(clock="simulate")
    with pytest.raises(ValueError, match="the clock is 'real', but a network needs simulated time"):
        Cluster(network=Network(), clock="real")
    with pytest.raises(ValueError, match="play.deadline has no effect: .*; use the mode 'synchronous'"):
        Cluster(deadline=2)
    with pytest.raises(ValueError, match="in simulated time does not support the failure policy `skip`"):
        Cluster(Deployment(on_failure="skip"), network=Network()).require(build_game(ring()))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("vary", "simulated", "in_seconds"),
    [
        ("network.latency: [0, 10 ms]", [True, True], True),
        ("play.samples: [10, 20]", [False, False], False),
        ("play.clock: [auto, simulated]", [False, True], False),
    ],
)
def test_the_points_of_a_study_share_the_automatic_clock(vary, simulated, in_seconds):
    study = parse_study(f"name: clocks\nexperiment: ring\nseeds: 1\nset: {{play.runner: ray}}\nvary: {{{vary}}}")
    plans = [experiment_of(study.base(), settings=trial.settings) for trial in plan_trials(study, study.base())]
    assert [simulates_time(plan) for plan in plans] == simulated
    assert {plan.network.in_seconds for plan in plans} == {in_seconds}


def test_real_time_does_not_resume_on_other_processes(tmp_path):
    with new_run(prepare(ring(), examined=False), tmp_path / "run"):
        pass
    result = CliRunner().invoke(app, ["resume", str(tmp_path / "run"), "--set", "cluster.players_per_actor=2"])
    assert result.exit_code == 2
    assert "on ray in simulated time, one of cluster.players_per_actor" in " ".join(result.output.split())
