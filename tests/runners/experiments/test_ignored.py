"""Settings without effect are refused, and a network chooses an engine that simulates it."""

import json
import warnings

import networkx as nx
import numpy as np
import pandas as pd
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip import run_data, study_data
from nashgossip.runners import (
    build_game,
    experiment_names,
    load_experiment,
    load_study,
    read_study,
    run_experiment,
    study,
    study_names,
)
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.conditions import ignored_in, review_settings
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.forecasts.forecasting import forecast_study
from nashgossip.runners.studies.definition.overwrites import overwrite_warnings
from nashgossip.runners.studies.definition.study_file import StudyError
from nashgossip.runners.studies.planning.trials import plan_trials
from nashgossip.topology import IgnoredSettingWarning, attach_alpha

from ..cli.pictures import no_layout as no_layout
from ..cli.pictures import no_pictures as no_pictures

EVENTS = "changes.events=[[2.0, '0', leave]]"
NO_KIND = "changes.events has no effect: changes.kind is 'none'; set changes.kind=membership, or leave it out"
MODES = {"play.mode": ["synchronous", "asynchronous"]}
TINY = {"play.moves": 2, "play.samples": 10, "play.measure": 0}


def warned(call, *arguments, **options):
    """The result of a call, and the messages of its warnings about settings."""
    with warnings.catch_warnings(record=True, action="always", category=IgnoredSettingWarning) as caught:
        result = call(*arguments, **options)
    ours = [one for one in caught if one.category is IgnoredSettingWarning]
    assert {one.filename for one in ours} <= {__file__}
    return result, [str(one.message) for one in ours]


@pytest.mark.parametrize(
    "command", [["run"], ["topology"], ["study"], ["study", "--forecast"], ["slurm", "run"]], ids=" ".join
)
def test_commands_refuse_before_they_write_anything(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    result = CliRunner().invoke(app, [*command, "ring", "--set", EVENTS])
    assert result.exit_code == 2
    assert NO_KIND in " ".join(result.stderr.split())
    assert list(tmp_path.iterdir()) == []


def test_a_stored_run_keeps_its_unused_settings(tmp_path):
    run = run_experiment("ring", TINY, out=tmp_path / "run", progress=False)
    file = tmp_path / "run" / "experiment.yaml"
    content = yaml.safe_load(file.read_text())
    content["play"]["rate"] = 5.0
    file.write_text(yaml.safe_dump(content))
    resume = ["resume", str(run.path), "--moves", "3", "--json"]
    assert json.loads(CliRunner().invoke(app, resume).stdout)["moves"] == 3 * run.summary["players"]


def test_a_built_in_experiment_loses_the_keys_that_the_settings_leave_idle():
    assert load_experiment("digits").play.rate == 10
    synchronous = load_experiment("digits", ["play.mode=synchronous"])
    assert not ignored_in(review_settings(synchronous))
    assert synchronous.model_copy(update={"play": load_experiment("digits").play}) == load_experiment("digits")


def test_an_event_after_the_end_is_refused_unless_the_user_chose_the_length(tmp_path):
    late = {"topology": {"generator": "ring", "arguments": {"n": 3}}, "model.family": "gaussian", "after_play": []}
    late["network.events"] = [[500, 1, "down"]]
    with pytest.raises(ValueError, match="network.events has no effect"):
        run_experiment(late, out=tmp_path / "run")
    run, messages = warned(run_experiment, late, TINY, out=tmp_path / "run", progress=False)
    assert list(run.notes) == messages
    assert "play.moves=501" in messages[0]


def test_parameters_get_a_step_size_with_which_they_spread_unless_one_is_given(tmp_path):
    settings = TINY | {"play.exchange": "parameters"}
    with pytest.raises(ValueError, match="only one hop"):
        run_experiment("ring", settings | {"model.step.size": 1}, out=tmp_path / "run")
    assert run_experiment("ring", settings, out=tmp_path / "run", progress=False).experiment.model.step.size == 0.1
    complete = settings | {"topology.generator": "complete"}
    assert run_experiment("ring", complete, out=tmp_path / "all", progress=False).experiment.model.step.size == 1


def test_games_and_trials_get_that_step_size_too(tmp_path):
    settings = TINY | {"topology.arguments.n": 5}
    game = build_game(load_experiment("ring", settings | {"play.exchange": "parameters"}))
    assert {spec.step.size for spec in game.specs.values()} == {0.1}
    found, _ = play_study(tmp_path, {"play.exchange": ["data", "parameters"]}, settings)
    assert found.table["derived_settings"].to_pylist() == [None, "model.step.size=0.1"]


def test_a_forecast_refuses_a_setting_that_its_game_does_not_use():
    attack = {"conduct.behaviour.kind": "free-rider", "conduct.share": 0.01}
    with pytest.raises(ValueError, match="conduct.share has no effect"):
        forecast_study({"experiment": "ring", "set": TINY | attack, "seeds": 1})


def test_a_network_chooses_the_engine_unless_one_is_named():
    assert load_experiment("ring").play.runner == "rounds"
    assert load_experiment("ring", ["network.loss=0.2"]).play.runner == "virtual"
    assert load_experiment("ring", ["play.time_limit=5"]).play.runner == "virtual"
    assert load_experiment("ring", ["network.loss=0.2", "play.runner=ray"]).play.runner == "ray"
    assert load_experiment("ring", ["network.loss=0.2", "play.exchange=fedavg"]).play.mode == "synchronous"


def test_a_frame_with_a_network_is_simulated(tmp_path):
    frame = pd.DataFrame({"x": np.random.default_rng(0).normal(size=90), "site": list("abc") * 30})
    settings = TINY | {"model.family": "gaussian", "after_play": []}
    lossy = settings | {"network.loss": 0.5}
    run = run_data(frame, player="site", settings=lossy, out=tmp_path / "run", progress=False)
    assert run.summary["runner"] == "virtual"
    vary = {"network": [{}, {"loss": 0.5}]}
    found = study_data(
        frame, player="site", settings=settings | {"seeds": 1}, vary=vary, jobs=1, out=tmp_path / "study"
    )
    assert found.table["runner"].to_pylist() == ["virtual", "virtual"]
    with pytest.raises(ValueError, match="play.rate has no effect"):
        study_data(frame, player="site", settings=settings | {"play.rate": 3}, vary=vary, out=tmp_path / "other")


@pytest.mark.parametrize(
    ("name", "settings", "key"),
    [
        ("digits", ["data.noise=0.1"], "data.noise"),
        ("digits", ["model.dimension=7"], "model.dimension"),
        ("digits", ["play.mode=synchronous", "rate=5"], "play.rate"),
        ("digits", ["cluster={on_failure: skip, restarts: 1}"], "cluster.restarts"),
        ("digits", ["cluster.address=auto", "play.workers=1"], "play.workers"),
        ("ring", ["privacy.players={3: {delta: 0.001}}"], "privacy.players.3.delta"),
        ("ring", ["defence.players={3: {clip: 0.5, rows: 9}}"], "defence.players.3.rows"),
        ("ring", ["gossip={style: pull, fresh: true}"], "gossip.fresh"),
        ("ring", ["play.exchange=fedavg", "data.stream={rows: 5}"], "data.stream"),
        ("ring", ["topology.arguments.n=2", "defence={clip: 0.5, players: {0: {}, 1: {}}}"], "defence.clip"),
        ("ring", ["play.rate=5"], "play.rate"),
        ("ring", ["play.deadline=2"], "play.deadline"),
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
def test_a_setting_without_effect_beside_another_one_is_refused(name, settings, key, tmp_path):
    with pytest.raises(ValueError, match=f"^{key} has no effect: .*leave it out$"):
        run_experiment(name, settings, out=tmp_path / "run")
    assert not (tmp_path / "run").exists()


@pytest.mark.parametrize("setting", ["topology.directed=true", "alpha.edges=[[0, 1, 0.5]]", "data.stream={rows: 5}"])
def test_settings_of_single_players_are_refused_on_arrays(setting):
    with pytest.raises(ValueError, match=f"(?=.*on a graph of arrays).*{setting.partition('=')[0]}"):
        build_game(load_experiment("fleet", ["topology.arguments.n=20", setting]))


def test_an_unknown_choice_for_isolated_players_is_refused():
    with pytest.raises(ValueError, match="'refuze'; did you mean 'refuse'"):
        attach_alpha(nx.empty_graph(2), isolated="refuze")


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
    ignored = ignored_in(*reviews).values()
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
        ({"privacy.epsilon": [1, float("inf")]}, {"fixed": {"privacy.clip": 3}}, None),
        ({"description": ["a", "b"]}, {}, "vary.description has no effect: trials are the same for all of its values"),
    ],
)
def test_a_study_warns_once_of_a_setting_that_is_replaced(tmp_path, vary, more, expected):
    found, messages = play_study(tmp_path, vary, **more)
    assert not found.failed
    assert [note for note in read_study(tmp_path).notes if "spends ε again" not in note] == list(messages)
    assert [message[: len(expected or "")] for message in messages] == [expected] * (expected is not None)


@pytest.mark.parametrize(
    ("key", "fixed", "unused", "used"),
    [
        ("gossip.echo", {"gossip.echo": 0.2}, {"play.exchange": ["fedavg"]}, {"play.exchange": ["fedavg", "data"]}),
        ("privacy.delta", {"privacy.delta": 1e-4}, {}, {"privacy": [{}, {"epsilon": 1, "delta": 1e-4, "clip": 3}]}),
        ("play.mode", {}, MODES, MODES | {"network.compute.kind": ["exponential"]}),
        ("play.deadline", {"play.deadline": 1.5}, {}, MODES),
        ("conduct.share", {"conduct.behaviour.kind": "free-rider"}, {"conduct.share": [0.01]}, {"share": [0.01, 0.3]}),
    ],
)
def test_a_study_refuses_a_setting_only_if_no_trial_uses_it(key, fixed, unused, used, tmp_path):
    with pytest.raises(ValueError, match=f"{key} has no effect"):
        play_study(tmp_path / "study", unused, fixed)
    assert not (tmp_path / "study").exists()
    found, messages = play_study(tmp_path / "study", used, fixed)
    assert not found.failed
    assert not [message for message in messages if message.startswith(key)]


def test_another_runner_does_not_drop_the_exchange_of_a_file_in_silence():
    content = {
        "name": "x",
        "topology": {"generator": "ring", "arguments": {"n": 3}},
        "model": {"family": "gaussian"},
        "play.exchange": "fedavg",
    }
    with pytest.raises(ValueError, match="the runner 'fleet' does not support an exchange of parameters"):
        prepare(experiment_of(content, settings=["play.runner=fleet"]))
    play = experiment_of(content, settings=["play.runner=virtual"]).play
    assert (play.exchange, play.mode) == ("fedavg", "synchronous")
