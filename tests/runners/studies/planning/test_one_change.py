"""Rules, verifiers and defences change no derived setting, and a study says early which derived keys differ."""

import networkx as nx
import numpy as np
import pytest

from nashgossip import study_data
from nashgossip.runners import generate, load_experiment, read_study, run_experiment, study
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.studies.page import render_study

DIFFER = "erived settings differ between the compared settings"
IDLE_VERIFIER = {"verifier.kind": "near", "verifier.keep": 1.0}
PARTS = [{"alpha.rule": "learned"}, {"defence.screen": {}}, {"defence.trust": {}}, IDLE_VERIFIER]


def same(context):
    return context.own, dict(context.alpha)


def arrays():
    labels = np.arange(120) % 3
    return {"x": np.random.default_rng(0).normal(labels[:, None], size=(120, 3)), "y": labels}


@pytest.fixture(scope="module")
def experiment(tmp_path_factory):
    file = tmp_path_factory.mktemp("arrays") / "rows.npz"
    np.savez(file, **arrays())
    return {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "npz", "file": str(file), "label": "y", "test_share": 0.25},
        "play": {"runner": "rounds", "measure": 50, "baseline": False},
    }


def derived(experiment, settings):
    return prepare(load_experiment(experiment, settings), examined=False).derived


@pytest.mark.parametrize("part", [*PARTS, {"defence.clip": 0.5}])
def test_a_part_changes_no_derived_setting(experiment, part):
    plain = derived(experiment, {})
    assert plain.within("gossip")["balanced"]
    assert derived(experiment, part) == plain


def test_idle_parts_give_the_models_of_the_plain_run(experiment, tmp_path):
    parts = [{}, {"alpha.rule": same}, IDLE_VERIFIER, {"defence.clip": 1.0}]
    runs = [run_experiment(experiment, part, out=tmp_path / str(k), progress=False) for k, part in enumerate(parts)]
    plain, *others = (generate(run, player=0, rows=20, seed=0).batches["0"]["x"] for run in runs)
    for rows in others:
        np.testing.assert_allclose(rows, plain, atol=1e-5)


def test_a_python_study_of_a_rule_has_equal_costs_and_no_warning(tmp_path, caplog):
    settings = {"play.runner": "rounds", "seeds": 1, "model.personal.kind": None}
    vary = {"alpha.rule": [None, same]}
    found = study_data(arrays(), label="y", graph=nx.path_graph(2), vary=vary, settings=settings, out=tmp_path, jobs=1)
    assert found.frame()[["moves", "bytes"]].nunique().tolist() == [1, 1]
    assert DIFFER not in caplog.text + str(found)


def test_a_study_warns_once_before_it_plays_and_its_answer_names_the_values(experiment, tmp_path, caplog):
    vary = {"topology.generator": ["path", "complete"]}
    content = {"experiment": experiment, "seeds": 1, "set": {"topology.arguments.n": 3}, "vary": vary}
    before = []
    found = study(content, out=tmp_path, jobs=1, on_start=lambda *_: before.append(caplog.text))
    assert before[0].count(DIFFER) == caplog.text.count(DIFFER) == 1
    sentence = f"D{DIFFER}: play.moves is 3 (topology.generator=path) against 2 (topology.generator=complete)."
    for text in (str(found), str(read_study(tmp_path)), found._repr_html_(), render_study(found)):
        assert sentence[1:] in text


def test_an_option_that_a_variant_gives_may_differ(experiment, tmp_path, caplog):
    variants = {"option": {"derived": {}, "given": {"model.options.rows_per_cluster": 10}}}
    content = {"experiment": experiment, "seeds": 1, "variants": variants, "vary": {"option": ["derived", "given"]}}
    found = study(content, out=tmp_path, jobs=1)
    assert "rows_per_cluster" in found.frame()["derived_settings"][0]
    assert DIFFER not in caplog.text + str(found)
