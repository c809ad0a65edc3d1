"""Settings that an experiment leaves out follow from its models, its data and its graph."""

import warnings
from pathlib import Path

import numpy as np
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.agents.player import restored_model
from nashgossip.runners import build_game, load_experiment, read_run, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.derived import messages, moves
from nashgossip.runners.experiments.files.loading import dump_experiment, experiment_of, parse_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.remote_rows import spec_sources
from nashgossip.runners.runs.leaks import leak_notes
from nashgossip.runners.studies.definition.loading import dump_study, parse_study
from nashgossip.runners.studies.planning.trials import plan_trials

from ....summaries import answer_here
from ...cli.pictures import no_pictures as no_pictures

RING = {
    "name": "own",
    "topology": {"generator": "ring", "arguments": {"n": 4}},
    "data": {
        "source": "npz",
        "file": "own.npz",
        "label": "y",
        "split": {"kind": "label", "options": {"classes_per_player": 1}},
    },
}
SHORT = 2 + moves.SPARE_MOVES
ROWS = messages.USUAL_ROWS
GENERAL = (200, 100, False, "plain")
VIRTUAL = "play.runner=virtual"
LONG_PATH = ("topology.generator=path_graph", "alpha.self_weight=0.3")
BUDGET = ("privacy.epsilon=5", "privacy.clip=10", "privacy.secret=false")
NOISE = np.random.default_rng(0).normal(size=(120, 3))
BYTES = np.random.default_rng(0).integers(0, 256, (120, 8, 8), np.uint8)


@pytest.fixture(autouse=True)
def own_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    save(NOISE)


def save(x, **more):
    np.savez("own.npz", x=x, y=np.arange(len(x)) % 4, **more)


def prepared(*settings):
    with warnings.catch_warnings(action="error", category=UserWarning):
        return prepare(load_experiment(RING, settings), answer_here, examined=False)


def chosen(plan):
    return plan.play.moves, plan.play.samples, plan.gossip.balanced, plan.gossip.encoding


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ((), 10),  # Ten hops in both directions cover 20 players.
        (("topology.arguments.n=20",), 10 + moves.SPARE_MOVES),
        (("topology.generator=complete",), 1 + moves.SPARE_MOVES),
        (("topology.generator=star",), 2 + moves.SPARE_MOVES),
        (("model.kind=trees",), 15 + moves.SPARE_MOVES),
        (BUDGET, 15 + moves.SPARE_MOVES),
    ],
)
def test_default_mixture_stops_when_enough_players_are_within_reach(settings, expected):
    save(np.random.default_rng(0).normal(size=(600, 3)))
    assert (
        prepared("topology.arguments.n=30", "data.split={kind: iid, options: {}}", *settings).experiment.play.moves
        == expected
    )


def test_class_of_one_player_still_crosses_the_whole_graph():
    owners = np.arange(600) % 30
    np.savez("own.npz", x=np.random.default_rng(0).normal(size=(600, 3)), y=(owners == 0).astype(int), owner=owners)
    content = {"topology": {"generator": "ring", "arguments": {"n": 30}}}
    content["data"] = {"source": "npz", "file": "own.npz", "label": "y", "player": "owner"}
    assert prepare(load_experiment(content), examined=False).experiment.play.moves == 15


@pytest.mark.slow_after(3)
@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ((), (SHORT, ROWS, True, "compact-32")),
        (("topology.generator=complete",), (SHORT - 1, ROWS, True, "compact-32")),
        (("topology={generator: complete, arguments: {n: 8}}",), (SHORT - 1, ROWS // 2, True, "compact-32")),
        (("gossip.every=null",), (SHORT - 1, ROWS, True, "compact-32")),
        (("play.measurements=21",), (20, ROWS, True, "compact-32")),
        (("alpha.self_weight=1",), (1, 100, False, "plain")),
        (("play.moves=200", "play.samples=100"), (200, 100, True, "compact-32")),
        (("gossip={balanced: false, encoding: plain}",), (SHORT, ROWS, False, "plain")),
        (("model.kind=trees",), (SHORT, 2 * ROWS, False, "compact-32")),
        (("model={family: class-conditional-gaussian, smoothing: 1}",), GENERAL),
        (("model.players={'0': {kind: naive-bayes}}",), (SHORT, ROWS, True, "compact-32")),
        (("model.options.generator={kind: naive-bayes}",), GENERAL),
        (("gossip.memory={budget: 150}",), GENERAL),
        (("defence.trust={}",), (SHORT, ROWS, True, "compact-32")),
        (("model.publish=[x]",), (SHORT, ROWS, False, "compact-32")),
        (BUDGET, (SHORT, ROWS, True, "compact")),
        ((VIRTUAL, "network.events=[[150, '0', leave]]"), (200, messages.LONG_RUN_ROWS, True, "compact-32")),
        (
            (VIRTUAL, "changes={kind: membership, events: [[150, '0', leave]]}"),
            (200, messages.LONG_RUN_ROWS, True, "compact-32"),
        ),
        ((VIRTUAL, "play.mode=synchronous", "play.deadline=2", "network.bandwidth=5000"), GENERAL),
    ],
    ids=str,
)
def test_rules_cause_no_warning_and_give_the_game_of_the_stored_experiment(settings, expected):
    ready = prepared(*settings)
    assert chosen(ready.experiment) == expected
    stored = prepare(parse_experiment(dump_experiment(ready.experiment)), examined=False)
    assert stored.derived.notes() == []
    assert described(stored.game.specs[1]) == described(ready.game.specs[1])


def described(spec):
    options = {} if spec.model is None else spec.model.make.keywords
    return spec.samples, spec.gossip, options.get("covariance")


@pytest.mark.parametrize(
    ("x", "encoding"),
    [(BYTES, "compact-8"), (1e6 * NOISE, "compact-32"), (1e9 + NOISE, "compact"), (1e35 * NOISE, "compact")],
)
def test_encoding_follows_the_values_unless_they_have_a_budget(x, encoding):
    save(x)
    assert prepared().experiment.gossip.encoding == encoding
    assert prepared(*BUDGET).experiment.gossip.encoding == "compact"


def test_messages_grow_with_private_rows_and_shrink_with_senders():
    save(np.random.default_rng(0).normal(size=(4 * (ROWS + 7), 2)))
    assert prepared("data.holdout=0").experiment.play.samples == ROWS + 7
    assert prepared("data.holdout=0", *BUDGET).experiment.play.samples == ROWS
    star = prepared("topology={generator: star_graph, arguments: {n: 60}}", "data.split={kind: iid}")
    assert star.experiment.play.samples == messages.INBOX_ROWS // 60


def test_only_the_mixture_of_one_array_shares_its_covariance():
    assert prepared().experiment.model.options == {"covariance": "shared", "rows_per_cluster": 60}
    assert prepared().experiment.model.sender == "pass-on"
    assert prepared("model.options.covariance=auto").experiment.model.options == {"covariance": "auto"}
    assert prepared(*BUDGET).experiment.model.options == {}
    save(NOISE, z=NOISE)
    assert prepared().experiment.model.options == {}


def test_many_players_get_fewer_clusters_with_any_covariance():
    save(np.random.default_rng(0).normal(size=(200, 50, 50)))
    many = ("topology.arguments.n=20", "data.split={kind: iid}", "model.options.covariance=auto")
    assert prepared(*many).derived.within("model", "options") == {"rows_per_cluster": 60, "max_clusters": 34}
    assert prepared(*many, "model.options.rows_per_cluster=20").derived.within("model", "options") == {
        "max_clusters": 34
    }
    assert prepared(*many, "topology.arguments.n=10").derived.within("model", "options") == {}


def test_many_players_with_large_rows_generate_fewer_rows_for_an_evaluation():
    many = ("topology.arguments.n=24", "data.split={kind: iid}")
    assert prepared(*many).experiment.play.measure == 1000
    save(np.random.default_rng(0).normal(size=(200, 25, 25)))
    ready = prepared(*many)
    assert ready.experiment.play.measure == 500  # 64 MB hold 532 rows of 5,008 bytes for each of 24 players.
    assert "play.measure=500" in ready.derived.assignments()
    assert prepared(*many, "play.measure=1000").experiment.play.measure == 1000
    assert prepared(*many, "topology.arguments.n=20").experiment.play.measure == 1000


def test_copies_of_an_experiment_remember_what_was_given():
    plan = load_experiment(load_experiment(RING), ["seed=3"])
    assert described(build_game(plan).specs[0]) == described(prepared().game.specs[0])
    edited = plan.model_copy(update={"play": plan.play.model_copy(update={"samples": 100})})
    assert build_game(edited).specs[0].samples == 100


def test_players_that_read_their_own_rows_get_the_derived_settings():
    ready = prepared("play.runner=ray", "play.mode=synchronous", "data.where=players")
    assert chosen(ready.experiment) == (SHORT, ROWS, True, "compact")
    assert described(spec_sources(ready.experiment)(0)()) == described(ready.game.specs[0])


@pytest.mark.slow
@pytest.mark.exhaustive_after(2)
@pytest.mark.parametrize(
    "settings",
    [
        (),
        ("gossip.style=pull",),
        ("gossip.fan_out=1",),
        ("gossip.every=3",),
        (VIRTUAL, *LONG_PATH),
        (VIRTUAL, *LONG_PATH, "network.latency=1.2", "gossip.style=pull"),
        (VIRTUAL, "network={compute: {kind: exponential}, latency: 2, loss: 0.2}"),
    ],
    ids=str,
)
def test_every_class_arrives(settings):
    ready = prepared("play.samples=100", "gossip.balanced=true", "play.measure=0", *settings)
    assert ready.experiment.play.moves < 30
    steps = ready.playthrough(keep_states=True)
    list(steps)
    for index, (player, state) in enumerate(steps.outcome().states.items()):
        model = restored_model(ready.game.specs[player], state, seed=ready.experiment.seed, index=index)
        assert model.class_shares().all()


def test_stored_study_derives_for_each_trial():
    vary = {"topology.generator": ["ring", "complete"]}
    file = parse_study(dump_study(parse_study({"name": "s", "experiment": RING, "vary": vary, "seeds": 1}).whole()))
    base = file.base()
    plans = [prepare(experiment_of(base, settings=trial.settings)).experiment for trial in plan_trials(file, base)]
    assert [plan.play.moves for plan in plans] == [SHORT, SHORT - 1]
    assert plans[0].model.options == {"covariance": "shared", "rows_per_cluster": 60}
    assert plans[0].model.sender == "pass-on"


@pytest.mark.slow
def test_study_does_not_reuse_a_derived_trial_for_the_general_default():
    source = {"name": "s", "experiment": RING, "set": {"play.moves": 1, "play.measure": 0}, "seeds": 1}
    derived = study(source, out="study", jobs=1).table["bytes"][0].as_py()
    source["set"]["play.samples"] = 100
    assert study(source, out="study", jobs=1).table["bytes"][0].as_py() < derived


@pytest.mark.slow
@pytest.mark.usefixtures("no_pictures")
def test_commands_print_store_and_keep_the_choice():
    def output(command):
        result = CliRunner().invoke(app, command.split())
        assert result.exit_code == 0, result.output
        return " ".join(result.output.split())

    save(BYTES)
    Path("own.yaml").write_text(yaml.safe_dump(RING))
    line = f"derived settings: play.moves={SHORT}, play.samples={ROWS}, gossip.balanced=true, gossip.encoding=compact-8"
    assert line in output("topology own.yaml")
    played = output("run own.yaml --out run --details")
    assert line in played
    assert "a large leak is likely" not in played
    resumed = output(f"resume run --moves {SHORT + 1}")
    assert "derived settings" not in resumed
    assert "from the beginning" not in resumed
    assert chosen(read_run("run").experiment) == (SHORT + 1, ROWS, True, "compact-8")


def test_leak_notice_needs_few_rows_a_receiver_and_no_budget():
    def notes(*settings):
        ready = prepared(*settings)
        return leak_notes(ready.experiment, ready.game)

    assert notes() == []
    save(BYTES)
    assert notes() == []
    assert notes("model.release=public") == [
        "a large leak is likely for 4 of 4 players (player 0 has only 24 training rows of 65 values, and holds out 6 "
        "more); measure it with audit.batches=20 and `nashgossip audit`, or set model.release=protected to reduce it, "
        "or epsilon to bound it"
    ]
    assert notes(*BUDGET) == []
    assert notes("alpha.self_weight=1") == []


@pytest.mark.slow
def test_only_pretrained_weights_get_the_lower_learning_rate():
    pytest.importorskip("transformers")

    def rates(*more):
        model = "model={kind: causal-lm, options: {model: owner/name}}"
        ready = prepared("data={source: text, file: texts.txt}", model, *more)
        assert chosen(ready.experiment) == GENERAL
        games = (ready.game, build_game(ready.experiment))
        played, stored = ([spec.model.make.keywords.get("rate") for spec in game.specs.values()] for game in games)
        assert played == stored
        return played

    Path("texts.txt").write_text("\n\n".join(f"This is the text with the number {k}." for k in range(40)))
    assert rates() == [5e-5] * 4
    assert rates("model.options.rate=0.001") == [0.001] * 4
    others = "'1': {options: {lora: 4}}, '2': {options: {model: tiny}}, '3': {options: {model: {model_type: gpt2}}}"
    assert rates(f"model.players={{{others}}}") == [5e-5, None, None, None]
