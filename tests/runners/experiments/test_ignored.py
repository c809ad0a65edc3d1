"""Warnings about settings without effect reach the user once, and stay with what is stored."""

import json
import warnings

import networkx as nx
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.runners import (
    build_game,
    experiment_names,
    load_experiment,
    load_study,
    read_run,
    read_study,
    rounds,
    run_experiment,
    study,
    study_names,
    write_report,
)
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.conditions import ignored_in, review_settings
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.studies.definition.overwrites import overwrite_warnings
from nashgossip.runners.studies.definition.study_file import StudyError
from nashgossip.runners.studies.planning.trials import plan_trials
from nashgossip.topology import IgnoredSettingWarning, attach_alpha

from ..cli.pictures import no_layout as no_layout
from ..cli.pictures import no_pictures as no_pictures

EVENTS = "changes.events=[[2.0, '0', leave]]"
NO_KIND = "changes.events has no effect: changes.kind is 'none'; set changes.kind=membership, or leave it out"
TINY = {"play.moves": 2, "play.samples": 10, "play.measure": 0}


def warned(call, *arguments, **options):
    """The result of a call, and the messages of its warnings about settings."""
    with warnings.catch_warnings(record=True, action="always", category=IgnoredSettingWarning) as caught:
        result = call(*arguments, **options)
    ours = [one for one in caught if one.category is IgnoredSettingWarning]
    assert {one.filename for one in ours} <= {__file__}
    return result, [str(one.message) for one in ours]


@pytest.mark.slow
def test_a_run_warns_once_and_keeps_the_warning(tmp_path):
    run, messages = warned(run_experiment, "ring", ["play.moves=3", EVENTS], out=str(tmp_path / "run"))
    assert messages == [NO_KIND]
    assert read_run(run.path).notes == (NO_KIND,)
    assert "changes.events has no effect" in write_report(run.path).read_text()
    assert warned(build_game, run.experiment)[1] == [NO_KIND]
    assert warned(prepare, run.experiment, game=build_game(load_experiment("ring")))[1] == [NO_KIND]


@pytest.mark.slow
def test_commands_print_the_warning_once(tmp_path):
    run, settings = str(tmp_path / "run"), ["--set", EVENTS, "--set", "play.moves=3"]
    for command in (
        ["run", "ring", *settings, "--out", run, "--json"],
        ["resume", run, "--moves", "4", "--json"],
        ["topology", "ring", *settings, "--json"],
        ["study", "ring", *settings, "--jobs", "1", "--out", str(tmp_path / "study"), "--json"],
    ):
        result = CliRunner().invoke(app, command)
        assert result.exit_code == 0
        assert json.loads(result.stdout)
        assert result.stderr.count("changes.events") == result.stderr.count(f"warning: {NO_KIND}\n") == 1


@pytest.mark.parametrize(
    ("name", "settings", "key"),
    [
        ("digits", ["data.noise=0.1"], "data.noise"),
        ("digits", ["model.dimension=7"], "model.dimension"),
        ("digits", ["play.mode=synchronous"], "play.rate"),
        ("digits", ["cluster={on_failure: skip, restarts: 1}"], "cluster.restarts"),
        ("digits", ["cluster.address=auto", "play.workers=1"], "play.workers"),
        ("ring", ["privacy.players={3: {delta: 0.001}}"], "privacy.players.3.delta"),
        ("ring", ["defence.players={3: {clip: 0.5, rows: 9}}"], "defence.players.3.rows"),
        ("ring", ["gossip={style: pull, fresh: true}"], "gossip.fresh"),
        ("ring", ["play.exchange=fedavg", "data.stream={rows: 5}"], "data.stream"),
        ("ring", ["observe.wandb={enabled: false, project: other}"], "observe.wandb.project"),
        ("ring", ["topology.arguments.n=2", "defence={clip: 0.5, players: {0: {}, 1: {}}}"], "defence.clip"),
        ("ring", ["play.rate=5"], "play.rate"),
        ("ring", ["play.runner=virtual", "play.workers=2"], "play.workers"),
        ("ring", ["play.runner=virtual", "cluster.cpus=1"], "cluster.cpus"),
        ("ring", ["play.runner=fleet", "play.patience=5"], "play.patience"),
        ("ring", ["play.precision=float64"], "play.precision"),
        ("poisoned", ["conduct.share=0.01"], "conduct.share"),
        (
            "ring",
            ["runner=virtual", "network.edges=[{sender: 0, listener: 1, latency: {sigma: 1}}]"],
            "network.edges.0.latency.sigma",
        ),
        ("elastic", ["network.latency={kind: trace, trace: [1], mean: 3}"], "network.latency.mean"),
    ],
)
def test_a_setting_without_effect_beside_another_one_warns(name, settings, key):
    (message,) = warned(prepare, load_experiment(name, settings), examined=False)[1]
    assert message.startswith(f"{key} has no effect: ")
    assert message.endswith("leave it out")


@pytest.mark.parametrize("setting", ["topology.directed=true", "alpha.edges=[[0, 1, 0.5]]", "data.stream={rows: 5}"])
def test_settings_that_a_release_accepted_on_arrays_warn(setting):
    small = "topology.arguments.n=20"
    game, (message,) = warned(build_game, load_experiment("fleet", [small, setting]))
    assert message.startswith(f"{setting.partition('=')[0]} has no effect: a graph of arrays")
    assert (game.anchors == build_game(load_experiment("fleet", [small])).anchors).all()


def test_an_unknown_choice_for_isolated_players_warns():
    graph, messages = warned(attach_alpha, nx.empty_graph(2), isolated="refuze")
    assert messages == ["isolated is 'refuze', expected one of: refuse, alone; it is treated as 'alone'"]
    assert graph.edges[0, 0]["alpha"] == 1


@pytest.mark.slow
def test_built_in_experiments_and_their_variants_have_no_setting_without_effect():
    for name in experiment_names():
        choices = [[f"{key}={choice}"] for key, group in load_experiment(name).variants.items() for choice in group]
        for settings in ([], *choices):
            assert ignored_in(review_settings(load_experiment(name, settings))) == {}, (name, settings)


@pytest.mark.slow
@pytest.mark.parametrize("name", study_names())
def test_built_in_studies_have_no_setting_without_effect(name):
    file, reviews = load_study(name, ["seeds=1"]).whole(), []
    base = file.base()
    trials = plan_trials(file, base, lambda plan: reviews.append(review_settings(plan)))
    ignored = [text for text in ignored_in(*reviews).values() if "for a generated network" not in text]
    assert [*ignored, *overwrite_warnings(file, base, [one.values for one in trials])] == []


# --- studies ---------------------------------------------------------------------------------------------------------


def play_study(folder, vary, fixed=(), settings=(), **more):
    content = {"experiment": "ring", "set": TINY | dict(fixed), "vary": vary, "seeds": 1, **more}
    return warned(study, content, out=folder, jobs=1, settings=settings)


@pytest.mark.slow
def test_a_varied_key_holds_inside_a_varied_mapping(tmp_path):
    found, messages = play_study(tmp_path, {"topology.arguments.n": [3, 4], "topology.arguments": [{"n": 8}]})
    assert found.table["players"].to_pylist() == found.table["topology.arguments.n"].to_pylist() == [3, 4]
    assert messages == [
        "vary.topology.arguments does not determine topology.arguments.n: vary.topology.arguments.n replaces it; "
        "leave one of them out"
    ]
    assert read_study(tmp_path).notes == found.notes == tuple(messages)


@pytest.mark.slow
def test_mislabelled_trials_of_an_outdated_study_are_named_and_not_continued(tmp_path):
    vary = {"topology.arguments.n": [3, 4], "topology": [{"generator": "ring"}]}
    assert play_study(tmp_path, vary)[1] == []
    assert read_study(tmp_path).notes == ()
    for name in ("study.yaml", "played.yaml"):
        content = yaml.safe_load((tmp_path / name).read_text())
        del content["experiment"]["after_play"]
        (tmp_path / name).write_text(yaml.safe_dump(content, sort_keys=False))
    assert read_study(tmp_path).notes[0].startswith("2 trials were played by an earlier version")
    with pytest.raises(StudyError, match="06947ab5"):
        study(tmp_path, settings=["seeds=2"], jobs=1)


def test_one_setting_cannot_be_varied_under_two_names(tmp_path):
    with pytest.raises(StudyError, match="vary.samples and vary.play.samples both set play.samples; leave one of them"):
        play_study(tmp_path, {"samples": [5, 6], "play.samples": [7]})


def test_a_metric_does_not_replace_a_varied_key_of_its_name(tmp_path):
    found, messages = play_study(tmp_path, {"moves": [1, 3]})
    assert found.table["moves"].to_pylist() == [1, 3]
    assert messages[-1].startswith("vary.moves hides the metric 'moves' in the table")


SIZES = {"size": {"small": {"topology.arguments.n": 3}, "large": {"topology.arguments.n": 4}}}
SHAPES = {"shape": {"five": {"topology": {"generator": "path", "arguments": {"n": 5}}}}}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("vary", "more", "expected"),
    [
        ({"size": ["small", "large"]}, {"variants": SIZES}, None),
        (
            {"size": ["small", "large"]},
            {"variants": SIZES, "fixed": {"topology.arguments.n": 5}},
            "vary.size does not determine topology.arguments.n: set.topology.arguments.n replaces it",
        ),
        (
            {"size": ["small", "large"]},
            {"variants": SIZES | SHAPES, "settings": ["shape=five"]},
            "vary.size does not determine topology.arguments.n: set.shape replaces it",
        ),
        ({"size": ["small"]}, {"variants": SIZES, "settings": ["size=large"]}, "set.size has no effect: vary.size"),
        ({"alpha.self_weight": [0.2]}, {"settings": ["self_weight=0.5"]}, "set.self_weight has no effect: vary.alpha"),
        ({"alpha": [{"scheme": "degree"}]}, {"fixed": {"alpha.self_weight": 0.5}}, "set.alpha.self_weight has no"),
        ({"privacy.delta": [1e-5, 1e-4]}, {}, "privacy.delta has no effect: privacy.epsilon is not finite"),
        ({"privacy.epsilon": [1, float("inf")]}, {"fixed": {"privacy.clip": 3}}, None),
        ({"description": ["a", "b"]}, {}, "vary.description has no effect: trials are the same for all of its values"),
        ({"data.noise": [0.1, 0.2]}, {"experiment": "digits", "fixed": {"runner": "rounds"}}, "data.noise has no"),
    ],
)
def test_a_study_warns_once_of_a_setting_that_is_replaced_or_without_effect(tmp_path, vary, more, expected):
    found, messages = play_study(tmp_path, vary, **more)
    assert not found.failed
    assert [note for note in read_study(tmp_path).notes if "spends ε again" not in note] == list(messages)
    assert [message[: len(expected or "")] for message in messages] == [expected] * (expected is not None)


def test_another_runner_does_not_drop_the_exchange_of_a_file_in_silence():
    content = {
        "name": "x",
        "topology": {"generator": "ring"},
        "model": {"family": "gaussian"},
        "play.exchange": "fedavg",
    }
    with pytest.warns(IgnoredSettingWarning, match="play.exchange has no effect: the runner 'fleet' exchanges data"):
        experiment_of(content, settings=["play.runner=fleet"])
    play = experiment_of(content, settings=["play.runner=virtual"]).play
    assert (play.exchange, play.mode) == ("fedavg", "synchronous")


def test_a_misspelt_exchange_warns():
    game = build_game(load_experiment("ring"))
    with pytest.warns(IgnoredSettingWarning, match="exchange is 'fedavgg', expected one of: data, d-psgd, fedavg"):
        next(rounds(game, seed=0, moves=1, exchange="fedavgg"))
