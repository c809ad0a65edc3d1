"""Keys of experiment and study files that earlier versions had mean what they meant."""

import json
import logging

import networkx as nx
import pytest
import yaml

from nashgossip.games import Memory
from nashgossip.runners import build_game
from nashgossip.runners._compat import old_keys
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import dump_experiment, experiment_of, load_experiment
from nashgossip.runners.experiments.prepare import build_changes, prepare
from nashgossip.runners.studies.definition.study_file import load_study, parse_study
from nashgossip.runners.studies.planning.trials import plan_trials
from nashgossip.topology import attach_alpha, write_graph

from .recorded import RECORDED


@pytest.fixture(autouse=True)
def said_anew():
    old_keys._tell.cache_clear()


def read(key, value):
    """A setting as it is read from a file, from the command line, and from a variant."""
    section, name = key.split(".")
    content = yaml.safe_load(dump_experiment(load_experiment("ring")))
    del content[section]
    ways = [
        experiment_of({**content, section: {name: value}}),
        load_experiment("ring", [f"{key}={json.dumps(value)}"]),
        load_experiment("ring", [f"{section}={json.dumps({name: value})}"]),
        experiment_of({**content, "variants": {"size": {"old": {key: value}}}}, settings=["size=old"]),
    ]
    return [getattr(plan, section) for plan in ways]


def test_old_keys_are_read_as_todays_wherever_they_stand():
    assert {section.measurements for section in read("play.looks", 3)} == {3}
    assert {section.memory for section in read("gossip.keep", 3)} == {Memory(window=3)}
    assert {section.memory for section in read("gossip.keep", 1)} == {None}
    assert {section.placement for section in read("cluster.placement", "pack")} == {"default"}
    assert load_experiment("ring", ["looks=4", "keep=2"]).play.measurements == 4
    assert load_experiment("ring", ["looks=4", "keep=2"]).gossip.memory == Memory(window=2)


def test_a_model_has_its_old_name():
    other = {"model": {"kind": "conditionals", "players": {"1": {"kind": "conditionals"}, "2": {"kind": "hvae"}}}}
    model = experiment_of({**yaml.safe_load(dump_experiment(load_experiment("hospitals"))), **other}).model
    assert model.kind == "dependency-network"
    assert {name: own["kind"] for name, own in model.players.items()} == {"1": "dependency-network", "2": "hvae"}


def test_a_warning_names_the_new_key_once(caplog):
    with caplog.at_level(logging.WARNING):
        for _ in range(2):
            load_experiment("ring", ["play.looks=3"])
    assert caplog.messages == ["play.looks is called play.measurements now; it is read as that"]


def test_what_is_set_last_prevails_under_either_name():
    assert load_experiment("ring", ["play.looks=3", "play.measurements=5"]).play.measurements == 5
    assert load_experiment("ring", ["play.measurements=5", "play.looks=3"]).play.measurements == 3


def test_a_list_of_graph_files_is_read_from_its_folder(tmp_path):
    (tmp_path / "graphs").mkdir()
    for name, graph in {"ring": nx.cycle_graph(10), "whole": nx.complete_graph(10)}.items():
        write_graph(attach_alpha(graph, 0.3), tmp_path / "graphs" / f"{name}.graphml")
    pieces = [{"time": 0, "file": "graphs/ring.graphml"}, {"time": 4, "file": "graphs/whole.graphml"}]
    (tmp_path / "sequence.json").write_text(json.dumps(pieces))
    settings = ["play.runner=virtual", "changes.kind=files", f"changes.file={tmp_path / 'sequence.json'}"]
    plan = load_experiment("ring", settings)
    graphs = build_changes(plan, build_game(plan), 10.0)
    assert graphs.changes == (4.0,)
    assert len(graphs.at(5.0).edges) > len(graphs.at(0.0).edges)
    (tmp_path / "sequence.json").unlink()
    lost = load_experiment("ring", settings)
    with pytest.raises(ValueError, match="no file .*sequence.json"):
        build_changes(lost, build_game(lost), 10.0)


def written_by_format_1(name, settings):
    """An experiment as a run of format 1 wrote it: every default, under the old keys."""
    content = yaml.safe_load(dump_experiment(load_experiment(name, settings)))
    content["play"]["looks"] = content["play"].pop("measurements")
    content["gossip"] |= {"keep": 1}
    del content["gossip"]["memory"], content["changes"]["files"]
    content["changes"]["file"] = None
    content["topology"]["directed"] = False
    return content


def test_what_a_runner_did_not_use_is_passed_over_in_what_an_old_run_wrote(caplog):
    content = written_by_format_1("ring", [])
    content["play"] |= {"runner": "virtual", "rate": 10.0, "patience": 5.0}
    content["cluster"]["players_per_actor"] = 2
    plan = experiment_of(content)
    assert prepare(plan, examined=False).options["every"] == 1.0
    assert caplog.messages == []
    content["play"]["runner"] = "rounds"
    content["network"]["loss"] = 0.5
    assert experiment_of(content).network.loss == 0.0
    assert experiment_of(content, settings=["play.runner=ray"]).play.rate == 10.0


def test_a_study_varies_and_draws_old_keys():
    figure = {"x": "gossip.keep", "y": ["seconds"], "by": "play.looks", "where": {"play.looks": 2}}
    content = {
        "experiment": "ring",
        "set": {"play.moves": 5},
        "vary": {"gossip.keep": [1, 3], "play.looks": [2, 3]},
        "figures": {"all": figure},
    }
    study = parse_study(content, settings=["vary.changes.seed=[1]"])
    assert study.vary == {"gossip.memory": [1, 3], "play.measurements": [2, 3], "changes.seed": [1]}
    drawn = study.figures["all"]
    assert (drawn.x, drawn.by, drawn.where) == ("gossip.memory", "play.measurements", {"play.measurements": 2})
    trials = plan_trials(study, study.base())
    assert {trial.values["gossip.memory"] for trial in trials} == {1, 3}


def test_an_unknown_key_is_still_refused():
    with pytest.raises(ExperimentError, match="unknown key 'play.lookss'"):
        load_experiment("ring", ["play.lookss=3"])
    assert load_study("ring", ["play.looks=3"]).settings == {"play.measurements": 3}


@pytest.mark.slow_after(45)
@pytest.mark.parametrize(
    "file",
    sorted(RECORDED.glob("*.*/studies/*.yaml"), reverse=True),
    ids=lambda file: f"{file.parts[-3]}-{file.stem}",
)
def test_a_built_in_study_keeps_the_points_and_figures_of_each_numbered_release(file):
    released, current = load_study(file), load_study(file.stem)
    points = [{key: point.get(key) for key in released.grid()[0]} for point in current.grid()]
    assert [point for point in released.grid() if point not in points] == []
    assert set(released.figures) <= set(current.figures)
