"""Peer samplers, weighting rules, durations and player metrics of users, in one process."""

import json
import threading
from dataclasses import replace
from functools import partial

import networkx as nx
import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip import draw_convergence, games
from nashgossip.agents import ModelError, blueprints
from nashgossip.agents.plugin_state import decode, encode
from nashgossip.agents.plugins import Plugin, PluginError
from nashgossip.games import Defence, Game, GameError, Gossip, Privacy
from nashgossip.games.adversaries import Poisoner, Screen, Trust
from nashgossip.games.theory import NoClosedFormError
from nashgossip.runners import (
    Link,
    Measurements,
    Network,
    load_experiment,
    play,
    read_run,
    run_experiment,
    virtual,
)
from nashgossip.runners.cli.main import app
from nashgossip.runners.engines import Simulation
from nashgossip.runners.engines.checkpointing import Interrupted
from nashgossip.runners.runs.recording.recorder import Recorder
from nashgossip.runners.storage.checkpoints import CheckpointStore
from nashgossip.runners.studies.columns.metric_references import stored_entries
from nashgossip.topology import attach_alpha, membership
from nashgossip.topology._support import names

from . import methods
from .methods import MODULE, ring

ENGINES = ("rounds", "virtual")


@pytest.fixture(autouse=True)
def nothing_is_trusted(monkeypatch):
    monkeypatch.setattr(names, "_TRUSTED", [])


def means(outcome):
    return np.array([view.mean for view in outcome.last.players])


def deliveries(game, moves, **options):
    sent = []
    list(virtual(game, seed=0, moves=moves, on_delivery=lambda a, b, m: sent.append((a, b, m.sequence)), **options))
    return sent


def cli(*arguments):
    return CliRunner().invoke(app, [str(argument) for argument in arguments])


class TestPeerSampling:
    def test_messages_go_to_the_chosen_peer_only(self):
        sent = deliveries(ring(gossip=Gossip(order=lambda context: max(context.peers))), 3)
        assert {(a, b) for a, b, _ in sent} == {(0, 3), (1, 2), (2, 3), (3, 2)}

    def test_context_has_names_ages_and_action(self):
        seen = []

        def record(context):
            seen.append((context.player, context.move, context.action, context.count, context.ages))
            return [1] if (context.player, context.move, context.action) == (0, 0, "send") else []

        play(ring(gossip=Gossip("push-pull", order=record)), moves=3)
        assert (1, 0, "ask", 2, {0: np.inf, 2: np.inf}) in seen
        assert [one[4][0] for one in seen if one[0] == 1 and one[2] == "send"] == [np.inf, 1, 2, 3]

    def test_players_have_separate_state_and_the_original_is_unchanged(self):
        sampler = methods.Oldest()
        players = [one.build() for one in blueprints(ring(gossip=Gossip(order=sampler)), 0)]
        players[0].open()
        assert sum(decode(players[0].state()["sampler"])["chosen"].values()) == 1
        assert not any("sampler" in player.state() for player in players[1:])
        assert not sampler.chosen

    def test_a_tuple_that_names_a_node_is_one_peer(self):
        graph = attach_alpha(nx.grid_2d_graph(2, 2), 0.3)
        specs = ring(gossip=Gossip(order=lambda context: context.peers[0])).specs.values()
        assert len(deliveries(Game(graph, dict(zip(graph, specs, strict=True))), 1)) == 4

    @pytest.mark.slow
    def test_run_is_compared_with_theory(self):
        outcome = play(ring(gossip=Gossip(order=methods.Oldest)), moves=300, seed=1)
        assert outcome.headline == "The players reached the equilibrium, as theory predicts."


class TestWeightingRules:
    def test_constant_rule_plays_the_game_of_its_weights(self):
        ruled = play(ring(rule=methods.Fixed(0.6)), moves=10)
        plain = ring()
        assert np.allclose(
            means(ruled), means(play(Game(attach_alpha(plain.graph, 0.6, "uniform"), plain.specs), moves=10))
        )

    @pytest.mark.slow
    def test_run_has_a_distance_to_the_fixed_equilibrium_but_no_prediction(self):
        game = ring(rule=methods.Fixed(0.1))
        outcome = play(game, moves=200)
        summary = outcome.summary()
        assert summary["equilibrium_error"]["rms"] > play(ring(), moves=200).equilibrium_error["rms"]
        assert summary["predicted"]["noise_floor_rms"] is summary["predicted"]["rate"] is None
        assert outcome.headline.startswith("The models stopped changing; the weights changed during play")
        with pytest.raises(NoClosedFormError, match="a weighting rule changes the weights"):
            games.equilibrium(game)

    @pytest.mark.slow
    def test_class_shares_are_not_predicted(self, tmp_path):
        settings = ["runner=rounds", "moves=3", "alpha.rule=trust", "samples=20", "measure=50"]
        run = run_experiment("digits", settings, out=str(tmp_path / "run"), progress=False)
        assert [p["predicted_mixture"] for p in run.players] == [None] * 10

    def test_adaptive_defence_keeps_its_distances_but_is_not_judged_by_them(self):
        outcome = play(ring(defence=Defence(trust=Trust(), rows=10)), moves=40)
        assert outcome.equilibrium_error["rms"] > 0
        assert (outcome.diagnosis.comparisons, outcome.diagnosis.objections) == ((), ())
        assert "no fixed equilibrium applies" in outcome.headline

    def test_distance_from_the_honest_game_is_kept_with_attackers(self):
        game = ring(rule=methods.Fixed())
        outcome = play(Game(game.graph, {**game.specs, 0: replace(game.specs[0], conduct=Poisoner())}), moves=20)
        assert outcome.honest_error["rms"] > 0
        assert outcome.diagnosis.comparisons == ()

    @pytest.mark.parametrize(
        ("rule", "defence"), [("screen", Defence(Screen())), (Trust(0.5), Defence(None, Trust(0.5)))]
    )
    def test_built_in_rules_equal_the_defences(self, rule, defence):
        ruled = means(play(ring(rule=rule), moves=4))
        assert (ruled == means(play(ring(defence=defence), moves=4))).all()
        assert (ruled != means(play(ring(), moves=4))).any()

    def test_weights_are_recorded_and_sum_to_one(self):
        weights = play(ring(rule=lambda c: (c.move, dict.fromkeys(c.alpha, 1))), moves=3).frame("weights")
        assert weights.query("player == 0 and source == 0").weight.tolist() == pytest.approx([1, 1 / 3, 1 / 2, 3 / 5])
        assert np.allclose(weights.groupby(["time", "player"]).weight.sum(), 1)

    def test_rejected_message_is_not_learned_from(self):
        def reject_all(context):
            for sender, received in context.messages.items():
                context.reject(sender, received[0])
            return context.own, context.alpha

        game = ring(rule=reject_all)
        outcome = play(game, moves=2)
        assert np.allclose(means(outcome), [spec.private_mean() for spec in game.specs.values()])
        assert outcome.players[0].rejected == {"screened": 4}

    def test_estimating_regret_does_not_advance_the_rule(self):
        game = ring(rule=methods.Momentum())
        probed = play(game, moves=6, measurements=Measurements(count=4, regret_steps=1))
        assert (means(probed) == means(play(game, moves=6))).all()

    def test_rule_plays_with_players_that_leave(self):
        game = ring(5, rule=methods.Fixed())
        outcome = play(game, "virtual", moves=30, graphs=membership(game.graph, [(10, 2, "leave")]))
        assert outcome.diagnosis.changing_weights
        assert outcome.frame("weights").query("time == 30 and player == 1 and source == 2").weight.sum() == 0

    def test_private_rows_are_hidden_under_a_budget(self):
        def private(rule):
            game = ring(rule=rule)
            budgets = {i: Privacy(1.0, clip=5.0, seed=i) for i in game.graph}
            return Game(game.graph, {i: replace(spec, privacy=budgets[i]) for i, spec in game.specs.items()})

        assert play(private(methods.Fixed()), moves=2).privacy["budgets"] == 4
        with pytest.raises(ModelError, match="its weights must not depend on its private rows"):
            play(private(lambda context: (len(context.data), {})), moves=2)

    def test_settings_that_would_ignore_the_rule_are_refused(self):
        with pytest.raises(GameError, match="a weighting rule and a defence"):
            ring(rule="trust", defence=Defence(clip=0.5))
        with pytest.raises(ValueError, match="does not support a weighting rule"):
            play(ring(rule="trust"), exchange="fedavg")
        with pytest.raises(ValueError, match="'fleet' does not support a weighting rule"):
            play(ring(rule="trust"), "fleet")


class TestDurations:
    def test_function_equals_the_constant_that_it_returns(self):
        function = Network(compute=lambda a, b, t: 1.0, link=Link(latency=lambda a, b, t: 1.5))
        assert deliveries(ring(), 6, network=function) == deliveries(ring(), 6, network=Network(1, link=Link(1.5)))

    def test_each_edge_has_its_own_latency_over_time(self):
        calls = []

        def latency(sender, receiver, time, turn):
            calls.append((sender, receiver, time, turn))
            return 100 if (sender, receiver) == (0, 1) and time < 4 else 0

        sent = deliveries(ring(), 6, network=Network(compute=2.0, link=Link(latency)))
        assert [number for *edge, number in sent if edge == [0, 1]] == [2, 3, 4, 5]
        assert [call[2:] for call in calls if call[:2] == (0, 1)][:3] == [(0, 0), (2, 1), (4, 2)]

    def test_compute_time_sets_the_pace_of_each_player(self):
        outcome = play(ring(), "virtual", moves=8, network=Network(compute=lambda player, _, time: player + 1))
        assert [player.moves for player in outcome.players] == [8, 4, 2, 2]


class TestPlayerMetrics:
    def test_metric_is_a_column_and_does_not_change_play(self):
        outcome = play(ring(metrics={"calls": methods.Calls, "none": lambda context: None}), moves=4)
        assert (means(outcome) == means(play(ring(), moves=4))).all()
        assert outcome.summary()["metrics"] == {"calls": pytest.approx(outcome.frame().calls.mean()), "none": None}
        assert "metrics" not in play(ring(), moves=1).summary()

    @pytest.mark.parametrize(
        "name", ["error", "held_out", "diversity", "time", "accepted", "pooled_mean", "accuracy_own", "seed"]
    )
    def test_name_of_a_built_in_column_is_refused(self, name):
        with pytest.raises(ValueError, match="has the name of a built-in column"):
            play(ring(metrics={name: len}))

    @pytest.mark.slow
    def test_metric_reaches_terminal_records_and_report(self, tmp_path):
        run = tmp_path / "run"
        metric = f"play.metrics.calls={MODULE}:Calls"
        done = cli(
            "run",
            "ring",
            "--trust",
            MODULE,
            "--moves",
            4,
            "--set",
            metric,
            "--set",
            "measurements=3",
            "-o",
            run,
            "--details",
        )
        assert "calls: your own metric" in done.output
        names._TRUSTED.clear()  # reading a run needs no code
        stored = read_run(run)
        assert [m.figure("calls")[0] is None for m in stored.measurements] == [False, False, False]
        assert stored.players[0]["calls"] == stored.measurements[-1].figure("calls")[0]
        assert cli("report", run).exit_code == 0
        assert ">calls<" in (run / "report.html").read_text("utf-8")


def raises(*_):
    raise KeyError("oops")


def sampler(function, **more):
    return ring(gossip=Gossip(order=function, **more)), {}


def rule(function):
    return ring(rule=function), {}


def latency(function):
    return ring(), {"network": Network(link=Link(function))}


FAULTS = [
    (sampler(raises), r"peer sampler \S+:raises failed for player 0 at move 0: .*KeyError.*test_methods.py, line"),
    (sampler(lambda c: [2]), r"returned 2, which is not among the peers \(1, 3\)"),
    (sampler(lambda c: None), "returned None, which is not among the peers"),
    (sampler(lambda c: [[1]]), r"returned \[1\], which is not among"),
    (sampler(lambda c: c.peers, fan_out=1), "returned 2 peers, expected at most the fan-out of 1"),
    (sampler(lambda c: (1 / 0 for _ in c.peers)), "ZeroDivisionError"),
    (sampler(lambda: 1), "TypeError"),
    (rule(raises), r"weighting rule \S+:raises failed for player 0 at move 1"),
    (rule(methods.negative_at_five), "player 2 at move 5: it returned the weight -1.0 for the private rows"),
    (rule(lambda c: (1, {1: np.nan})), "the weight nan for neighbour 1, expected a finite number"),
    (rule(lambda c: (np.inf, {})), "the weight inf for the private rows"),
    (rule(lambda c: (1, {1: "1"})), "the weight 1 for neighbour 1"),
    (rule(lambda c: (1e308, dict.fromkeys(c.alpha, 1e308))), "the sum of its weights overflows"),
    (rule(lambda c: (1, {"1": 1})), r"a weight for '1', which is not among the neighbours \(1, 3\)"),
    (rule(lambda c: c.alpha), r"expected a pair \(own weight"),
    (latency(raises), r"latency \S+:raises failed for player 0 at move 0"),
    (latency(lambda a, b, t: 2 - t), "player 0 at move 3: it returned -1.0 at time 3, expected .* to player 1"),
    (latency(lambda a, b, t: None), "returned None"),
    ((ring(), {"network": Network(lambda a, b, t: 0)}), "compute time .* expected a finite time above 0"),
    ((ring(metrics={"m": raises}), {}), r"player metric \S+:raises failed for player 0 at move 0"),
    ((ring(metrics={"m": methods.not_a_number}), {}), "returned nan, expected a number other than NaN"),
    ((ring(metrics={"m": lambda c: np.ones(2)}), {}), "expected a number"),
]


@pytest.mark.parametrize(("case", "message"), FAULTS, ids=range(len(FAULTS)))
def test_fault_names_the_method_the_player_and_the_move(case, message):
    with pytest.raises(ModelError, match=message):
        play(case[0], "virtual", moves=6, **case[1])


def test_failed_run_keeps_its_records(tmp_path):
    done = cli("run", "ring", "--trust", MODULE, "--set", f"alpha.rule={MODULE}:negative_at_five", "-o", tmp_path / "r")
    assert (done.exit_code, done.output.count("failed for player 2 at move 5")) == (1, 1)
    assert read_run(tmp_path / "r").times.tolist() == [0, 1, 2, 3, 4]


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("alpha.rule=trsut", "did you mean 'trust'"),
        ("alpha.rule=other:f", "--trust other"),
        ("gossip.order=other:f", "--trust other"),
        ("network.latency=other:f", "--trust other"),
        ("play.metrics.m=other:f", "--trust other"),
        (f"alpha.rule={MODULE}:Fixd", "did you mean 'Fixed'"),
        (f"alpha.rule={MODULE}:MODULE", "is not callable"),
        (f"alpha.rule={{kind: '{MODULE}:Fixed', options: {{onw: 1}}}}", "did you mean 'own'"),
        ("alpha.rule={kind: trust, options: {rate: 7}}", "rate of trust is 7"),
        ("alpha.rule={kind: trust, rate: 0.5}", "expected a name or {kind: my_module:Name, options"),
        ("play.metrics={'a b': 'x:y'}", "names of letters, digits and _"),
    ],
)
def test_wrong_reference_is_refused_before_play(setting, message, tmp_path):
    done = cli("run", "ring", "--runner", "virtual", "--trust", MODULE, "--set", setting, "-o", tmp_path / "run")
    assert (done.exit_code, (tmp_path / "run").exists()) == (2, False)
    assert message in " ".join(done.output.split())


def test_an_option_can_be_set_on_a_plain_name():
    plan = load_experiment("ring", ["alpha.rule=trust", "alpha.rule.options.rate=0.5", "network.latency=2"])
    assert (plan.alpha.rule, plan.network.latency.mean) == ({"kind": "trust", "options": {"rate": 0.5}}, 2)


class TestState:
    VALUES = (
        {(0, "a"): [1, 2.5, None], "$array": {True}, 3: frozenset({(1,)})},
        np.float32(1.5),
        np.int64(3),
        methods.Counter({1: 2}),
        methods.deque([(1, 2)], 3),
        float("inf"),
    )

    @pytest.mark.parametrize("value", VALUES, ids=lambda value: type(value).__name__)
    def test_value_survives_a_checkpoint_with_its_type(self, value, tmp_path):
        store = CheckpointStore(tmp_path, "store")
        store.save(encode(value), 0)
        assert repr(decode(store.load(0))) == repr(value)

    def test_generator_continues(self):
        rng = np.random.default_rng(1)
        assert decode(encode(rng)).random() == rng.random()

    def test_changed_attribute_that_cannot_be_saved_allows_play_but_no_continuation(self):
        class Rule:
            def __init__(self):
                self.constant, self.changing = lambda: 1, bytearray(1)

            def __call__(self, context):
                self.changing[0] += 1
                return 1, {}

        with pytest.warns(UserWarning, match="cannot be resumed .* attribute 'changing'") as caught:
            play(ring(rule=Rule()), moves=1, keep_states=True)
        assert not any("'constant'" in str(one.message) for one in caught)
        plugin = Plugin("weighting rule", Rule())
        plugin.function(None)
        with pytest.warns(UserWarning, match="cannot be resumed"):
            state = plugin.state("a", 1)
        with pytest.raises(PluginError, match="cannot continue from the checkpoint, because its attribute 'changing'"):
            Plugin("weighting rule", Rule()).load(state, "a", 1)

    def test_object_that_cannot_be_copied_is_refused(self):
        locked = methods.Fixed()
        locked.lock = threading.Lock()
        with pytest.raises(ValueError, match="Fixed cannot be copied"):
            play(ring(rule=locked))

    def test_simulation_resumes_exactly_and_only_with_the_state(self, tmp_path):
        game = ring(gossip=Gossip(order=methods.Oldest), rule=methods.Momentum(), metrics={"calls": methods.Calls})
        network, store = Network(methods.Congestion(), link=Link(methods.Congestion())), CheckpointStore(tmp_path, "s")
        run = partial(virtual, game, seed=1, moves=12, network=network, measurements=Measurements(count=5))

        def save(simulation: Simulation):
            if simulation.time == 7:
                store.save(simulation.state(), 0)

        def end(observations):
            *_, last = observations
            return last.means.tolist(), last.figures

        whole = end(run(on_observation=save))
        assert end(run(resume=store.load(0))) == whole
        forgetful = store.load(0)
        forgetful["durations"][1] = {"load_of": {}}
        assert end(run(resume=forgetful)) != whole


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_interrupted_run_resumes_to_the_same_files(engine, tmp_path, monkeypatch):
    experiment = {
        "topology": {"generator": "ring", "arguments": {"n": 4}},
        "model": {"family": "gaussian"},
        "alpha": {"rule": partial(methods.Momentum, rate=0.2)},
        "gossip": {"order": methods.Oldest},
        "network": {"latency": methods.Congestion} if engine == "virtual" else {},
        "play": {"runner": engine, "moves": 12, "measurements": 5, "checkpoint_seconds": 1e-9},
    }
    experiment["play"]["metrics"] = {"calls": methods.Calls}
    whole = run_experiment(experiment, out=str(tmp_path / "whole"), progress=False)

    keep = Recorder.keep_samples

    def interrupt(self, observed):
        if observed.time == 9:
            raise Interrupted
        keep(self, observed)

    with monkeypatch.context() as patch, pytest.raises(Interrupted):  # noqa: PT012
        patch.setattr(Recorder, "keep_samples", interrupt)
        run_experiment(experiment, out=str(tmp_path / "cut"), progress=False)
    done = cli("resume", tmp_path / "cut", "--trust", MODULE, "--json")
    assert "starts from the beginning" not in done.output
    resumed = read_run(tmp_path / "cut")
    assert {**json.loads(done.stdout), "seconds": 0} == {**whole.summary, "seconds": 0}
    assert resumed.players == whole.players
    assert resumed.frame("weights").equals(whole.frame("weights"))
    assert [m.figures for m in resumed.measurements] == [m.figures for m in whole.measurements]


def test_dictionary_stores_a_dataclass_by_name_and_refuses_a_lambda(tmp_path):
    experiment = {"topology": {"generator": "ring", "arguments": {"n": 3}}, "model": {"family": "gaussian"}}
    run = run_experiment({**experiment, "alpha": {"rule": methods.Fixed(0.7)}}, ["moves=2"], out=str(tmp_path / "r"))
    assert run.experiment.alpha.rule == {"kind": f"{MODULE}:Fixed", "options": {"own": 0.7}}
    with pytest.raises(ValueError, match="cannot be stored with an experiment"):
        run_experiment({**experiment, "alpha": {"rule": lambda context: None}})


@pytest.mark.slow
def test_report_of_a_rule_shows_its_weights_and_no_equilibrium(tmp_path):
    rule = {"kind": methods.Momentum, "options": {"rate": 0.2}}
    experiment = {
        "topology": {"generator": "ring", "arguments": {"n": 4}},
        "model": {"family": "gaussian"},
        "alpha": {"rule": rule},
        "play": {"moves": 6},
    }
    run_experiment(experiment, out=str(tmp_path / "run"), progress=False)
    assert CliRunner().invoke(app, ["report", str(tmp_path / "run")]).exit_code == 0
    page = (tmp_path / "run" / "report.html").read_text("utf-8")
    assert f"{MODULE}:Momentum" in page
    assert "The aggregation weights that the weighting rule chose." in page
    for claim in ("model (row) at equilibrium", "mean share in all models", "The spectral radius", "consent"):
        assert claim not in page


def test_stored_curve_of_learned_weights_names_its_reference_and_has_no_floor_of_another(tmp_path):
    run = run_experiment("ring", ["alpha.rule=learned", "play.moves=12"], out=str(tmp_path / "run"), progress=False)
    panel = draw_convergence(run).axes[0]
    assert run.floor < run.frame()["error_rms"].iloc[-1] / 100
    assert "equilibrium of the first weights" in panel.get_ylabel()
    assert [line.get_label() for line in panel.lines] == ["measured"]


def test_a_finished_run_that_lost_the_state_of_its_rule_is_refused_an_extension_unchanged(tmp_path):
    settings = {"alpha.rule": f"{MODULE}:Unsavable", "play.moves": 2}
    names.trust(MODULE)
    with pytest.warns(UserWarning, match="cannot be resumed"):
        run = run_experiment("ring", settings, out=str(tmp_path / "run"), progress=False)

    def files():
        return {path: path.read_bytes() for path in run.folder.rglob("*") if path.is_file()}

    before = files()
    result = CliRunner().invoke(app, ["resume", str(run.folder), "--moves", "4", "--trust", MODULE])
    assert result.exit_code != 0
    assert "nothing was changed: its attribute 'calls'" in " ".join(result.output.split())
    assert files() == before


def test_settled_run_with_a_rule_is_not_held_to_the_equilibrium_of_the_graph():
    def alone(context):
        return 1.0, {}

    game = ring()
    outcome = play(Game(game.graph, {i: replace(spec, rule=alone) for i, spec in game.specs.items()}), moves=60)
    assert outcome.diagnosis.stationary
    assert outcome.diagnosis.objections == ()


class Stepping:
    def __init__(self, step):
        self.step, self.calls = step, 0

    def __call__(self):
        self.calls += 1


def test_a_corrected_method_keeps_its_corrections_when_it_resumes():
    method = Stepping(0.1)
    method.added = 1
    before, corrected = Plugin("rule", Stepping(0.5)), Plugin("rule", method)
    before.call(0, 1)
    corrected.load(before.state(0, 1), 0, 1)
    assert vars(corrected.function) == {"step": 0.1, "calls": 1, "added": 1}


def test_loading_an_earlier_state_undoes_later_changes():
    plugin = Plugin("rule", Stepping(0.5))
    first = plugin.state(0, 0)
    plugin.call(0, 1)
    plugin.load(first, 0, 0)
    assert plugin.function.calls == 0


def test_options_of_a_function_are_checkpointed():
    def count(seen):
        seen["calls"] += 1
        return seen["calls"]

    before, resumed = (Plugin("rule", partial(count, seen={"calls": 0})) for _ in range(2))
    before.call(0, 1)
    resumed.load(before.state(0, 1), 0, 1)
    assert resumed.call(0, 2) == 2


def test_state_that_shares_an_object_gives_a_warning():
    plugin = Plugin("rule", Stepping(0.5))
    plugin.function.first = plugin.function.second = []
    with pytest.warns(UserWarning, match="shares an object"):
        plugin.state(0, 1)


def test_study_metrics_with_other_values_are_stored_differently():
    def scaled(factor):
        return lambda outcome: factor

    assert (
        stored_entries({"m": Stepping(1)}) == stored_entries({"m": Stepping(1)}) != stored_entries({"m": Stepping(2)})
    )
    assert stored_entries({"m": scaled(1)}) != stored_entries({"m": scaled(2)})
