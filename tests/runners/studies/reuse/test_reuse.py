"""A changed study that is played into the directory of its earlier revision."""

import json
import shutil
import sys
from types import ModuleType

import networkx as nx
import numpy as np
import pytest
import yaml

from nashgossip.runners import read_study, study
from nashgossip.runners.storage.atomic import write_whole
from nashgossip.runners.studies import StudyError
from nashgossip.topology import trust

KEY = "alpha.self_weight"
SET = {"play.moves": 2, "play.samples": 20, "play.measure": 0, "play.baseline": False, "topology.arguments": {"n": 3}}
TINY = {"experiment": "ring", "set": SET, "vary": {KEY: [0.2, 0.5]}, "seeds": 2}


def play(content, out, **options):
    """Returns the study, and the rows of the trials that were played."""
    played = []
    return study(content, out=out, jobs=1, on_trial=played.append, **options), played


def results(found):
    return found.table.drop_columns(["seconds"]).to_pylist(), found.curves.to_pylist()


@pytest.fixture(scope="module")
def first(tmp_path_factory):
    return play(TINY, tmp_path_factory.mktemp("first"))[0]


@pytest.fixture
def out(first, tmp_path):
    return shutil.copytree(first.path, tmp_path / "out")


@pytest.mark.parametrize(
    ("change", "new"),
    [
        ({"vary": {KEY: [0.3, 0.5]}, "seeds": 3}, 4),
        pytest.param({"set": SET | {"play.moves": 3}}, 4, marks=pytest.mark.slow),
        pytest.param({"measure": ["graph"]}, 4, marks=pytest.mark.exhaustive),
        pytest.param({"variants": {"w": {"a": {KEY: 0.2}}}, "vary": {"w": ["a"]}}, 0, marks=pytest.mark.exhaustive),
    ],
)
def test_only_changed_trials_are_played_and_the_result_is_that_of_a_new_study(
    change, new, first, out, tmp_path, caplog
):
    found, played = play(TINY | change, out)
    assert len(played) == new
    assert (f"{found.planned - new} of the {found.planned} trials in" in caplog.text) == (new < found.planned)
    assert results(found) == results(read_study(out)) == results(play(TINY | change, tmp_path / "new")[0])
    assert read_study(out / "earlier" / "1").table.equals(first.table)


@pytest.mark.slow
def test_unpaired_points_keep_their_seeds_when_they_move(out, tmp_path):
    moved = TINY | {"vary": {KEY: [0.1, 0.5, 0.2]}}
    found, played = play(moved, out)
    assert [row[KEY] for row in played] == [0.1, 0.1]
    assert len(set(found.table["seed"].to_pylist())) == 6
    assert results(play(out / "study.yaml", tmp_path / "new")[0]) == results(found)
    assert play(moved, out)[1] == play(out, None, settings=[f"vary.{KEY}=[0.1]"])[1] == []
    with pytest.raises(StudyError, match="expected 2 different numbers; leave it out"):
        play(TINY | {"seed_streams": [1, 1]}, tmp_path / "wrong")


@pytest.mark.slow
def test_a_wrong_directory_loses_nothing(first, out):
    for other in ({"name": "other"}, {"experiment": "hospitals"}):
        with pytest.raises(StudyError, match="holds another study"):
            play(TINY | other, out)
    play(TINY | {"vary": {"model.dimension": [2]}}, out)
    found, played = play(TINY, out)
    assert played == []
    assert found.table.equals(first.table)


@pytest.mark.exhaustive
@pytest.mark.parametrize("writes", [2, 9, 10, 11, 13])
def test_an_interruption_while_trials_are_moved_loses_nothing(writes, out, monkeypatch):
    allowed = list(range(writes))

    def write(file, content):
        if not allowed:
            raise KeyboardInterrupt
        allowed.pop()
        write_whole(file, content)

    changed = TINY | {"vary": {KEY: [0.5, 0.2]}}
    with monkeypatch.context() as patch:
        patch.setattr("nashgossip.runners.studies.directory.write_whole", write)
        with pytest.raises(KeyboardInterrupt):
            play(changed, out)
    found, played = play(changed, out)
    assert (played, found.table[KEY].to_pylist()) == ([], [0.5, 0.5, 0.2, 0.2])


@pytest.mark.slow
def test_a_class_that_is_edited_in_a_cell_repeats_only_its_own_trials(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "cells", cells := ModuleType("cells"))
    trust("cells")
    cell = "class Delay:\n  length = 0.5\n  def __call__(self, *_): return self.length"
    content = TINY | {"set": SET | {"play.runner": "virtual"}, "vary": {"network.latency": [0.1, "cells:Delay"]}}
    exec(cell, vars(cells))
    assert not play(content, tmp_path)[0].failed
    exec(cell + "\nlength = 'unrelated'", vars(cells))
    assert play(content, tmp_path)[1] == []
    exec(cell.replace("0.5", "2.5"), vars(cells))
    assert "cells:Delay changed after the study ended" in play(tmp_path, None)[0].notes[-1]
    assert [row["point"] for row in play(content, tmp_path)[1]] == [1, 1]


@pytest.mark.exhaustive
def test_an_edited_metric_prevents_reuse(tmp_path):
    play(TINY | {"seeds": 1}, tmp_path, measure={"f": lambda _: 1})
    assert play(TINY, tmp_path, measure={"f": lambda _: 2})[0].table["f"].to_pylist() == [2] * 4


@pytest.mark.slow
def test_tuning_trials_are_reused_and_a_changed_file_repeats_those_that_read_it(tmp_path):
    def write(name, seed):
        np.savez(tmp_path / name, x=np.random.default_rng(seed).normal(size=(60, 2)), label=np.arange(60) % 2)
        return str(tmp_path / name)

    data = {"source": "npz", "file": write("train.npz", 0), "label": "label", "test": {"file": write("test.npz", 1)}}
    experiment = {
        "name": "rows",
        "topology": {"generator": "ring"},
        "data": data,
        "model": {"kind": "conditional-gaussian"},
    }
    candidates = {value: [{"play.samples": 30}] for value in ("0.2", "0.5")}
    tune = {"for": KEY, "set": {"data.test.file": write("validation.npz", 2)}, "candidates": candidates}
    content = TINY | {"experiment": experiment, "tune": tune, "seeds": 1}

    def played(**changes):
        return [(row[KEY], "candidate" in row) for row in play(content | changes, tmp_path / "out")[1]]

    assert played(vary={KEY: [0.5]}) == [(0.5, True), (0.5, False)]
    assert played() == [(0.2, True), (0.2, False)]
    write("test.npz", 3)
    assert played() == [(0.2, False), (0.5, False)]


@pytest.mark.slow
def test_reusing_trials_of_another_version_is_reported(out, caplog):
    about = json.loads((out / "about.json").read_text())
    (out / "about.json").write_text(json.dumps(about | {"versions": {"nashgossip": "0.0.1"}}))
    assert play(TINY | {"seeds": 1}, out)[1] == []
    assert "trials of nashgossip 0.0.1 are reused" in caplog.text


@pytest.mark.slow
def test_a_definition_that_is_edited_in_the_directory_is_a_new_revision(first, out, tmp_path):
    edit_definition(out, vary={KEY: [0.2, 0.9]})
    found, played = play(out, None)
    assert [row[KEY] for row in played] == [0.9, 0.9]
    assert results(found) == results(play(TINY | {"vary": {KEY: [0.2, 0.9]}}, tmp_path / "new")[0])
    assert read_study(out / "earlier" / "1").file.vary == first.file.vary


@pytest.mark.slow
def test_an_edited_definition_of_an_earlier_version_relabels_no_trial(out):
    (out / "played.yaml").unlink()
    edit_definition(out, vary={KEY: [0.2, 0.9]})
    assert [row[KEY] for row in play(out, None, settings=["seeds=1"])[1]] == [0.9]


def edit_definition(out, **changes):
    file = out / "study.yaml"
    file.write_text(yaml.safe_dump(yaml.safe_load(file.read_text()) | changes, sort_keys=False))


@pytest.mark.slow
def test_a_cache_is_no_edit_but_a_global_graph_and_a_local_import_are(tmp_path, monkeypatch):
    (tmp_path / "cell_helper.py").write_text("def change(graph): return graph")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setitem(sys.modules, "cells", cells := ModuleType("cells"))
    trust("cells")
    cells.calls, cells.graph = [], nx.cycle_graph(3)
    exec("def make(n):\n  from cell_helper import change\n  calls.append(n)\n  return change(graph)", vars(cells))
    content = TINY | {"set": SET | {"topology.generator": "cells:make"}, "seeds": 1}

    def played():
        found, rows = play(content, tmp_path / "out")
        assert not found.failed
        return len(rows)

    assert [played(), played()] == [2, 0]
    cells.graph = nx.path_graph(3)
    assert [played(), played()] == [2, 0]
    exec("def change(graph): return graph.copy()", vars(sys.modules["cell_helper"]))
    assert played() == 2


@pytest.mark.slow
def test_a_revision_reads_the_file_beside_it_and_refuses_a_missing_one(tmp_path):
    experiment = {
        "topology": {"generator": "ring"},
        "data": {"source": "npz", "file": "rows.npz", "label": "label"},
        "model": {"kind": "conditional-gaussian"},
    }
    for seeds in (1, 2):
        (folder := tmp_path / str(seeds)).mkdir()
        np.savez(folder / "rows.npz", x=np.random.default_rng(seeds).normal(size=(60, 2)), label=np.arange(60) % 2)
        (folder / "s.yaml").write_text(yaml.safe_dump({"experiment": experiment, "set": SET, "seeds": seeds}))
        assert len(play(folder / "s.yaml", tmp_path / "out")[1]) == seeds
    for file in tmp_path.glob("*/rows.npz"):
        file.unlink()
    with pytest.raises(StudyError, match="data.file is rows.npz, which .* needs"):
        play(folder / "s.yaml", tmp_path / "out", settings=["seeds=3"])
    assert len(read_study(tmp_path / "out").table) == 2


@pytest.mark.slow
def test_a_trial_that_lacks_a_newer_column_is_played_again(tmp_path):
    content = TINY | {"vary": {KEY: [0.2]}, "measure": ["graph"]}
    play(content | {"seeds": 1}, tmp_path)
    result = json.loads((file := tmp_path / "trials" / "000000.json").read_text())
    del result["row"]["spectral_gap"]
    file.write_text(json.dumps(result))
    assert play(content, tmp_path)[0].table["spectral_gap"].null_count == 0
    own = play(content, tmp_path, measure={"spectral_gap": lambda _: 7})[0]
    assert own.table["spectral_gap"].to_pylist() == [7, 7]
