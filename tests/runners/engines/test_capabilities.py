"""Python and experiment files obey the declared capabilities, and following the advice of a refusal works."""

import itertools
import random
import re
import runpy
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

import pytest
from typer.testing import CliRunner

from nashgossip import Game, play
from nashgossip.games import FleetGame, Gossip, game_features
from nashgossip.games.fleet import FleetSchedule
from nashgossip.games.game_features import FEATURES, first_users
from nashgossip.runners import (
    Cluster,
    Fleet,
    Measurements,
    Rounds,
    Virtual,
    build_game,
    load_experiment,
    rounds,
)
from nashgossip.runners.cli.main import app
from nashgossip.runners.engines.capabilities import ENGINE_SUPPORT, EXCHANGE_FEATURES, RUN_FEATURES
from nashgossip.runners.engines.usage import Setup
from nashgossip.runners.experiments.capabilities import usage_in
from nashgossip.runners.experiments.conditions import require_effect, require_play
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology import trust

BASE = {
    "name": "tiny",
    "topology": {"generator": "complete", "arguments": {"n": 4}},
    "model": {"family": "gaussian"},
    "play": {"moves": 4, "samples": 10},
}

ARRAYS = "topology={generator: array_k_out, arguments: {n: 4, k: 2}}"

EXAMPLES = {
    "gossip.style": ["gossip.style=push-pull"],
    "gossip.fan_out": ["gossip.fan_out=2"],
    "gossip.order": ["gossip.order=round-robin", "gossip.fan_out=1"],
    "gossip.every": ["gossip.every=2"],
    "gossip.fresh": ["gossip.fresh=true"],
    "gossip.memory": ["gossip.memory=10"],
    "gossip.send": ["gossip.send=tests.agents.exchange.rows.test_functions:shifted"],
    "gossip.receive": ["gossip.receive=tests.agents.exchange.rows.test_functions:shifted"],
    "gossip.echo": ["gossip.echo=0.2"],
    "gossip.weights": ["gossip.weights=rows"],
    "gossip.sampling": ["gossip.sampling=stratified"],
    "gossip.encoding": ["gossip.encoding=compact"],
    "gossip.balanced": ["gossip.balanced=true", "model={family: class-conditional-gaussian, smoothing: 1}"],
    "rounding": ["gossip.encoding=compact-16"],
    "model.kind": ["model={kind: table}", "data={source: random-tables}"],
    "model.personal": ["model.personal.kind=conditional-gaussian"],
    "data.stream": ["data.stream={rows: 5}"],
    "conduct": ["conduct.players={1: {kind: poisoner, how: shift, by: 100}}"],
    "defence": ["defence.clip=0.01"],
    "verifier": ["verifier={kind: near, keep: 0.5, options: {point: 0}}"],
    "alpha.rule": ["alpha.rule=learned"],
    "commons": ["commons=['1']"],
    "privacy": ["privacy={epsilon: 1, clip: 3}"],
    "private training": [
        "privacy={epsilon: 1, clip: 3}",
        "model={family: class-conditional-gaussian, smoothing: 1}",
        "model.personal={kind: mlp, sample: 1, training: continual, options: {steps: 2}}",
    ],
    "play.metrics": ["play.metrics={size: 'builtins:id'}"],
    "play.mode": ["play.mode=synchronous"],
    "play.mode=neighbours": ["play.mode=neighbours"],
    "play.deadline": ["play.deadline=2"],
    "play.time_limit": ["play.time_limit=3"],
    "play.exchange": ["play.exchange=d-psgd"],
    "network.latency": ["network.latency=0.5"],
    "network.latency.kind": ["network.latency={kind: exponential, mean: 0.5}"],
    "network.loss": ["network.loss=0.2"],
    "network.compute": ["network.compute=2", "network.latency=0.5"],
    "network.compute.mean": ["network.compute=2"],
    "network.compute.kind=exponential": ["network.compute=exponential"],
    "network.compute.kind": ["network.compute={kind: lognormal, sigma: 0.5}"],
    "network.in_seconds": ["network.in_seconds=true"],
    "network": ["network.churn={up: 8, down: 1}"],
    "changes.kind=membership": ["changes={kind: membership, events: [[2, '0', leave]]}"],
    "changes.kind=recurring": ["changes={kind: random-matching}"],
    "changes.kind": ["changes={kind: failing-edges}"],
    "audit.batches": ["audit.batches=2"],
    "data.where": ["data.where=players"],
    "cluster": ["cluster.cpus=1"],
    "cluster.on_failure=skip": ["cluster.on_failure=skip"],
    "play.clock": ["play.clock=real"],
    "play.rate": ["play.rate=5"],
    "play.patience": ["play.patience=5"],
    "play.workers": ["play.workers=2"],
    "play.checkpoint_seconds": ["play.checkpoint_seconds=5"],
    "play.precision": ["play.precision=float64"],
    "play.measurements": ["play.measurements=3"],
    "play.regret_steps": ["play.regret_steps=1"],
    "play.baseline": ["play.baseline=true"],
    "data.test": ["data.test_share=0.2"],
    "many measured": ["topology={generator: ring, arguments: {n: 1001}}", "play.measure=5", "data.rows=5"],
    "player rows": [ARRAYS, "data.train_rows=50"],
    "player details": [ARRAYS, "play.measure=5"],
    "no parameters": ["model={kind: trees}", "data={source: random-tables}"],
    "arrays": [ARRAYS],
}
"""For each feature, the settings of an experiment that uses it."""

NEED_THE_GAME = {"rounding", "private training", "many measured", "no parameters"}

FORWARDING = ("relay", "flooding")

SETUPS = [
    *([f"play.runner={runner}", f"play.mode={mode}"] for runner, modes in ENGINE_SUPPORT.items() for mode in modes),
    *(["play.runner=ray", f"play.clock={clock}"] for clock in ("simulated", "real")),
    *([f"play.exchange={exchange}"] for exchange in (*EXCHANGE_FEATURES, "d-psgd") if exchange not in FORWARDING),
    *([f"play.exchange={exchange}", "model.personal.kind=same"] for exchange in FORWARDING),
]


@pytest.fixture(autouse=True)
def _trusted_functions():
    trust("tests.agents.exchange.rows.test_functions")


def plan_of(settings):
    return experiment_of(BASE, settings=list(settings))


@cache
def game_with(feature=None):
    if feature == "play.metrics":
        game = game_with()
        return Game(game.graph, {p: replace(spec, metrics={"one": lambda view: 1.0}) for p, spec in game.specs.items()})
    return build_game(plan_of(EXAMPLES.get(feature, [])))


def features_of(game):
    return first_users(game, FEATURES.values())


def attempt(call):
    """Returns the result of a call or None, and the message of its error or None."""
    try:
        return call(), None
    except ValueError as refusal:
        return None, str(refusal)


def test_every_feature_has_an_example_that_uses_it():
    assert EXAMPLES.keys() == RUN_FEATURES.keys()
    for name in EXAMPLES.keys() - NEED_THE_GAME:
        usage = usage_in(plan_of(EXAMPLES[name]))
        assert name in (*usage.settings, *usage.setup.features)
    assert features_of(game_with()) == {}
    for name in FEATURES:
        assert name in features_of(game_with(name))


def test_declarations_name_only_known_features():
    supports = [one for modes in ENGINE_SUPPORT.values() for one in modes.values()]
    assert set().union(*EXCHANGE_FEATURES.values()) == RUN_FEATURES.keys()
    assert {name for one in supports for name in (*one.features, *one.ignored)} <= RUN_FEATURES.keys()


def test_the_table_in_the_manual_is_current():
    generator = runpy.run_path(str(Path(__file__).resolve().parents[3] / "docs/_extensions/capabilities.py"))
    assert generator["PAGE"].read_text("utf-8") == generator["page"](), "run docs/_extensions/capabilities.py"


# --- experiment files ------------------------------------------------------------------------------------------------


def advice_in(message):
    """Returns a list with the settings that a message recommends, or an empty list."""
    settings = re.findall(r"play\.\w+=[\w-]+", message.rpartition("; ")[2])
    return [settings] if settings else []


def follow_advice(settings):
    """Checks each piece of advice about an experiment, and returns the settings that follow that of a refusal."""
    plan = attempt(lambda: plan_of(settings))[0]
    if plan is None:  # The schema rejects the pair.
        return []
    _, error = attempt(lambda: require_play(plan))
    if error is not None:
        followed = [[*settings, *advice] for advice in advice_in(error)]
        if "needs rounds" in error:
            return follow_advice(followed[0])
        for one in followed:
            usage_in(plan_of(one)).require_support()
        return followed
    for key, warning in usage_in(plan).review().items():
        for advice in advice_in(warning) if warning else ():
            other = plan_of([*settings, *advice])
            require_play(other)
            assert usage_in(other).review().get(key) is None, (settings, warning)
    return []


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("setup", SETUPS, ids=" ".join)
def test_the_advice_works_for_each_feature_and_for_pairs(setup):
    pairs = random.Random(" ".join(setup)).sample(list(itertools.combinations(EXAMPLES.values(), 2)), 15)
    followed = [follow_advice([*setup, *settings]) for settings in (*EXAMPLES.values(), *(a + b for a, b in pairs))]
    assert any(followed)


@pytest.mark.slow
def test_experiments_that_follow_the_advice_are_played():
    names = [name for name in EXAMPLES if name.startswith(("gossip", "network", "changes", "play.dead", "conduct"))]
    pairs = random.Random(0).sample(list(itertools.product(SETUPS, names)), 45)
    plans = [plan_of(one) for setup, name in pairs for one in follow_advice([*setup, *EXAMPLES[name]])]
    assert len(plans) > 3
    for plan in plans:
        ready, error = attempt(lambda plan=plan: prepare(plan, examined=False))
        assert error is None
        if ready.engine.traits.in_process:
            assert [*ready.engine(ready.game, seed=0, moves=3)][-1].time == 3


def test_a_refusal_names_only_an_engine_that_plays_the_experiment():
    with pytest.raises(ExperimentError) as refusal:
        prepare(load_experiment("ring", ["network.churn={up: 8, down: 1}", "play.runner=rounds"]))
    assert str(refusal.value) == (
        "the runner 'rounds' does not support other network settings, such as churn or bandwidth (network.churn); set "
        "play.runner=virtual"
    )


@pytest.mark.parametrize("command", [["run"], ["study"], ["slurm", "run"], ["slurm", "study"]], ids=" ".join)
def test_commands_refuse_before_they_write_anything(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    result = CliRunner().invoke(app, [*command, "ring", "--set", "play.runner=fleet", "--set", "defence.clip=0.1"])
    assert result.exit_code == 2
    assert "the runner 'fleet' does not support a defence (defence.clip)" in " ".join(result.output.split())
    assert list(tmp_path.iterdir()) == []


def test_variables_models_and_size_are_checked_once_the_game_is_built():
    with pytest.raises(ExperimentError, match="gossip.encoding that rounds values .*; set play.runner=virtual"):
        prepare(plan_of(["play.runner=fleet", *EXAMPLES["rounding"]]))
    with pytest.raises(ValueError, match="a model without `get_parameters`.*; set play.exchange=data$"):
        prepare(plan_of(["play.exchange=fedavg", *EXAMPLES["no parameters"]]))
    with pytest.raises(ExperimentError, match="play.measure has no effect: .*; set play.runner=virtual"):
        require_effect(prepare(plan_of(["play.runner=fleet", *EXAMPLES["many measured"]]), examined=False).review)


# --- Python ----------------------------------------------------------------------------------------------------------

ENGINES = {
    Setup("rounds"): Rounds(),
    Setup("rounds", exchange="fedavg", has_server=True): Rounds(exchange="fedavg"),
    Setup("rounds", exchange="parameters"): Rounds(exchange="parameters"),
    Setup("virtual"): Virtual(),
    Setup("fleet"): Fleet(FleetSchedule("poisson"), threads=1),
    Setup("fleet", "synchronous"): Fleet(threads=1),
}


def result_of(engine, game):
    *_, last = engine(game, seed=0, moves=4, measurements=Measurements(3, baseline=False))
    return last.messages, last.bytes, [rows.matrix().tolist() for rows in last.samples.values() if rows is not None]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("setup", ENGINES, ids=lambda setup: f"{setup.runner} {setup.mode} {setup.exchange}")
def test_no_feature_of_a_player_is_ignored_in_silence(setup):
    engine = ENGINES[setup]
    plain = result_of(engine, game_with())
    for name in FEATURES:
        if setup.exchange != "data" and name == "model.personal":
            continue  # Its example is no network; see tests/agents/exchange/parameters.
        game = game_with(name)
        result, error = attempt(lambda game=game: result_of(engine, game))
        is_replaced = "schedule replaces it" in (error or "")
        assert (error is not None) == (
            is_replaced or any(one not in setup.deciding_part(one).features for one in features_of(game))
        ), (name, error)
        assert error or result != plain or name in ("play.metrics", "model.personal", "play.exchange"), name
        for key, value in re.findall(r"use the (runner|exchange) '(\w+)'", error or ""):
            if (name, key) == ("play.exchange", "exchange"):
                continue  # This advice changes the players, and not the engine.
            advised = ENGINES[Setup(value) if key == "runner" else Setup(setup.runner, exchange=value)]
            assert attempt(lambda game=game, advised=advised: result_of(advised, game))[1] is None


@pytest.mark.parametrize(
    ("engine", "feature", "message"),
    [
        (
            Rounds(exchange="fedavg"),
            "gossip.echo",
            "gossip.echo has no effect: the exchange 'fedavg' does not use gossip.echo; use the exchange 'data', or "
            "leave it out",
        ),
        (
            Fleet(FleetSchedule("poisson")),
            "gossip.fresh",
            "gossip.fresh has no effect: the engine's schedule replaces it; set it there, or leave it out",
        ),
    ],
)
def test_play_refuses_an_unused_setting(engine, feature, message):
    assert attempt(lambda: play(game_with(feature), engine, moves=2))[1] == message


def test_engine_functions_and_conversions_refuse_too():
    with pytest.raises(ValueError, match="the exchange 'parameters' does not support a defence"):
        next(rounds(game_with("defence"), seed=0, moves=1, exchange="parameters"))
    with pytest.raises(ValueError, match="a fleet does not support gossip.every"):
        FleetGame.of(game_with("gossip.every"))


def test_an_experiment_checks_a_game_that_replaces_its_own():
    with pytest.raises(ValueError, match="the exchange 'fedavg' does not support a defence"):
        prepare(plan_of(["play.exchange=fedavg"]), game=game_with("defence"))


@pytest.mark.parametrize("engine", [*ENGINES.values(), Cluster()], ids=repr)
def test_a_new_gossip_setting_is_refused_until_an_engine_declares_it(engine, monkeypatch):
    @dataclass(frozen=True)
    class NewGossip(Gossip):
        shuffled: bool = False

    monkeypatch.setattr(game_features, "Gossip", NewGossip)
    for table in (FEATURES, RUN_FEATURES):
        monkeypatch.setitem(table, "gossip.shuffled", game_features._gossip_feature("shuffled"))
    game = game_with()
    game = Game(game.graph, {p: replace(spec, gossip=NewGossip(shuffled=True)) for p, spec in game.specs.items()})
    with pytest.raises(ValueError, match=r"does not support gossip.shuffled \(player 0\); leave it out"):
        play(game, engine, moves=1)
