"""A study whose metrics are edited between two calls."""

import json
import sys
from types import ModuleType

import pytest

from nashgossip.runners import read_study, study
from nashgossip.topology import trust

SET = {"play.moves": 2, "play.samples": 20, "play.measure": 0, "play.baseline": False, "topology.arguments": {"n": 3}}
TINY = {"experiment": "ring", "set": SET, "seeds": [1, 2, 3]}


@pytest.fixture
def define(monkeypatch):
    """Replaces the module `edited` by one with this source."""

    def defined(source):
        module = ModuleType("edited")
        monkeypatch.setitem(sys.modules, "edited", module)
        exec(source, vars(module))
        trust("edited", at_once=False)
        return module

    return defined


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("keys", "column"), [({"measure": "edited:f"}, "f"), ({"set": SET | {"play.metrics": {"f": "edited:f"}}}, "f")]
)
def test_resuming_after_an_edit_plays_all_trials_again(define, keys, column, tmp_path, caplog):
    define("def f(_): return 1.0")
    study(TINY | keys, out=tmp_path, jobs=1)
    (tmp_path / "trials" / "000002.json").unlink()
    define("def f(_): return 1000.0")

    def interrupt(row):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        study(tmp_path, jobs=1, on_trial=interrupt)
    assert "the study has changed (edited:f)" in caplog.text
    halfway = read_study(tmp_path)
    assert halfway.table[column].to_pylist() == [1000]
    assert read_study(tmp_path / "earlier" / "1").table[column].to_pylist() == [1, 1]
    played = []
    assert study(tmp_path, jobs=1, on_trial=played.append).table[column].to_pylist() == [1000] * 3
    assert [row["trial"] for row in played] == [1, 2]


@pytest.mark.slow
def test_a_finished_study_is_played_again_unless_only_its_directory_is_given(define, tmp_path):
    definition = TINY | {"measure": "edited:f"}
    define("def f(_): return 1")
    assert study(definition, out=tmp_path, jobs=1).notes == ()
    define("def f(_): return 2")
    found = study(tmp_path, jobs=1)
    assert found.table["f"].to_pylist() == read_study(tmp_path).table["f"].to_pylist() == [1, 1, 1]
    assert "edited:f changed after the study ended, and the table holds the old values" in found.notes[0]
    assert study(definition, out=tmp_path, jobs=1).table["f"].to_pylist() == [2, 2, 2]


@pytest.mark.slow
def test_trials_without_a_record_of_their_metrics_are_played_again(tmp_path):
    study(TINY, measure={"f": lambda _: 1}, out=tmp_path, jobs=1)
    *kept, last = sorted((tmp_path / "trials").iterdir())
    last.unlink()
    for file in kept:
        file.write_text(json.dumps({key: json.loads(file.read_text())[key] for key in ("row", "curve")}))
    assert study(TINY, measure={"f": lambda _: 2}, out=tmp_path, jobs=1).table["f"].to_pylist() == [2, 2, 2]
    assert read_study(tmp_path).notes == ()
