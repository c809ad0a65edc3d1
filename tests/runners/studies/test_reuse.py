"""A changed study that is played into the directory of its earlier revision."""

import json
import shutil
import sys
from types import ModuleType

import numpy as np
import pytest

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
