"""Runs and studies name their methods, and warn if a default differs between them."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.runners import compare, load_experiment, read_study, run_experiment, study
from nashgossip.runners.experiments.experiment import defaulted_keys
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.runs.trained.names import planned_models
from nashgossip.runners.studies.columns.run_columns import method_columns
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.page import render_study
from nashgossip.runners.studies.ranking.defaults import DEFAULTS, default_notes, defaults_record

from ..test_variation import printed

FEDAVG = {"play.exchange": "fedavg"}
SHORT = {"play.moves": 1, "play.samples": 200}
RING, COMPLETE = ({"topology": {"generator": name, "arguments": {"n": 6}}} for name in ("ring", "complete"))


@pytest.fixture(scope="module")
def table(tmp_path_factory):
    file = tmp_path_factory.mktemp("table") / "rows.csv"
    labels = np.arange(240) % 2
    values = np.random.default_rng(0).normal(labels).round(2)
    pd.DataFrame({"u": values, "label": np.array(["no", "yes"])[labels]}).to_csv(file, index=False)
    return {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "table", "file": str(file), "label": "label", "test_share": 0.25},
        "play": {"runner": "rounds", "measure": 0},
    }


def notes(experiment, *methods, **keys):
    """Returns the warnings about methods that are prepared, but not played."""
    results = []
    for number, settings in enumerate(methods):
        ready = prepare(load_experiment(experiment, settings), examined=False)
        row = {"point": number, "method": number, "bytes": 1}
        row |= method_columns(ready.experiment, planned_models(ready.experiment, ready.game))
        results.append({"row": row, DEFAULTS: defaults_record(ready.experiment, ready.derived.left_out)})
    return default_notes(parse_study({"experiment": "ring", "vary": {"method": [0, 1]}, **keys}), results)


def remedy(note):
    return dict(setting.split("=") for setting in note.partition("To make them equal, set ")[2].split(", "))


def with_remedy(note, *methods):
    return [[f"{key}={value}" for key, value in (method | remedy(note)).items()] for method in methods]


def test_only_a_model_that_is_not_named_is_a_default(table):
    assert "model.kind" in defaulted_keys(load_experiment(table, FEDAVG))
    assert "model.kind" not in defaulted_keys(load_experiment(table, FEDAVG | {"model.kind": "naive-bayes"}))
    assert "model.kind" not in defaulted_keys(load_experiment("ring"))


@pytest.mark.filterwarnings("ignore::nashgossip.topology._support.ignored.IgnoredSettingWarning")
def test_the_remedy_makes_the_game_and_fedavg_equal(table):
    (note,) = notes(table, {}, FEDAVG)
    assert "model.kind is trees (method=0) against naive-bayes (method=1)" in note
    assert "model.personal.kind is ensemble (method=0) against null (method=1)" in note
    assert remedy(note).items() >= {("model.kind", "naive-bayes"), ("play.moves", "200"), ("play.samples", "4000")}
    assert notes(table, *with_remedy(note, {}, FEDAVG)) == []


def test_the_remedy_gives_graphs_equal_moves_and_messages(table):
    (note,) = notes(table, RING, COMPLETE)
    assert "play.samples is 4000 (method=0) against 2000 (method=1)" in note
    messages = {"play.samples": "2000", "gossip.encoding": "compact", "gossip.balanced": "false"}
    assert remedy(note) == {**messages, "play.moves": "4"}
    assert notes(table, *with_remedy(note, RING, COMPLETE)) == []
    assert notes(table, RING, COMPLETE, budget={"bytes": "1 MB"}) == []


@pytest.mark.slow
def test_a_study_of_graphs_notes_unequal_moves(table, tmp_path):
    settings = {"model.kind": "trees", "play.samples": 50, "play.baseline": False, "topology.arguments.n": 4}
    content = {"experiment": table, "seeds": 1, "set": settings, "vary": {"topology.generator": ["ring", "complete"]}}
    found = study(content, out=tmp_path / "graphs", jobs=1)
    (note,) = found.notes
    assert remedy(note) == {"play.moves": "3"}
    assert read_study(found.path).notes == found.notes
    assert "play.moves is 3 (topology.generator=ring) against 2 (topology.generator=complete)." in str(found)


def test_settings_that_the_user_gives_may_differ(table):
    assert notes(table, {}, SHORT | {"model.kind": "naive-bayes", "model.personal.kind": "same"}) == []


@pytest.mark.slow
def test_a_comparison_names_the_methods_and_warns_its_caller(table, tmp_path, caplog):
    run_experiment(table, SHORT, out=tmp_path / "game")
    run_experiment(table, FEDAVG | {"play.moves": 1}, out=tmp_path / "fed")
    found = compare([tmp_path / "game", tmp_path / "fed"], out=tmp_path / "both")
    (note,) = found.notes
    assert "trees (run=game) against naive-bayes (run=fed)" in note
    assert note in caplog.messages
    assert read_study(found.path).notes == found.notes
    for text in (printed(found, 200), render_study(found)):
        assert all(words in text for words in ("ensemble", "naive-bayes", "200 rows", "parameters (", "oves: 1"))


@pytest.mark.slow
def test_a_study_states_a_shared_method_once_and_warns_of_unequal_defaults(table, tmp_path, caplog):
    content = {"experiment": table, "seeds": 1}
    found = study(content | {"vary": {"alpha.self_weight": [0.3, 0.6]}, "set": SHORT}, out=tmp_path / "equal", jobs=1)
    assert "generator: trees; predictor: ensemble; messages: 200 rows; planned moves: 1" in printed(found)
    assert found.notes == ()
    models = {"vary": {"model.kind": ["trees", "naive-bayes"]}, "set": {"play.moves": 1, "play.baseline": False}}
    (note,) = study(content | models, out=tmp_path / "unequal", jobs=1).notes
    assert "against 100 (model.kind=naive-bayes)" in note
    assert note in caplog.messages
