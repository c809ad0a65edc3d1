"""A study whose metrics are edited between two calls."""

import json
import sys
from types import ModuleType

import pytest

from nashgossip.runners import read_study, study
from nashgossip.runners.studies.columns.code_digest import code_digest
from nashgossip.topology import trust

SET = {"play.moves": 2, "play.samples": 20, "play.measure": 0, "play.baseline": False, "topology.arguments": {"n": 3}}
TINY = {"experiment": "ring", "set": SET, "seeds": [1, 2, 3]}

SOURCE = """
import functools
import numpy as np
LIMIT, WEIGHTS, NAMES, UNUSED = 10, np.array([20]), {"a", "b"}, 30

@functools.cache
def helper(x):
    return helper(x - 1) if x else 40

class Scale:
    def __call__(self, x):
        return 50 * x

def f(outcome, power=60):  # comment
    return min(LIMIT, *(Scale()(w) + helper(w) for w in WEIGHTS)) ** power + len(NAMES) + 70
"""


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


@pytest.mark.parametrize("old", ["10", "20", "40", "50", "60", "70"])
def test_the_digest_covers_what_a_metric_refers_to(define, old):
    assert code_digest(define(SOURCE).f) != code_digest(define(SOURCE.replace(old, "99")).f)


@pytest.mark.parametrize("edit", [("30", "99"), ("comment", "remark\n"), ('"a", "b"', '"b", "a"')])
def test_the_digest_ignores_unrelated_edits(define, edit):
    assert code_digest(define(SOURCE).f) == code_digest(define(SOURCE.replace(*edit)).f)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("keys", "column"), [({"measure": "edited:f"}, "f"), ({"set": SET | {"play.metrics": {"f": "edited:f"}}}, "mean_f")]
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
    assert "the metric 'edited:f' changed, so 2 finished trials are played again" in caplog.text
    halfway = read_study(tmp_path)
    assert halfway.table[column].to_pylist() == [1000]
    assert "measured before the metric 'edited:f' changed are left out" in halfway.notes[0]
    played = []
    assert study(tmp_path, jobs=1, on_trial=played.append).table[column].to_pylist() == [1000] * 3
    assert [row["trial"] for row in played] == [1, 2]


@pytest.mark.slow_after(1)
def test_a_finished_study_keeps_its_values_and_reports_the_edit(tmp_path):
    assert study(TINY, measure={"f": lambda _: 1}, out=tmp_path, jobs=1).notes == ()
    found = study(TINY, measure={"f": lambda _: 2}, out=tmp_path, jobs=1)
    assert found.table["f"].to_pylist() == read_study(tmp_path).table["f"].to_pylist() == [1, 1, 1]
    assert "the metric 'f' changed after the study ended, and the table holds the old values" in found.notes[0]


@pytest.mark.slow_after(1)
def test_trials_of_earlier_versions_are_kept_with_a_warning(tmp_path):
    study(TINY, measure={"f": lambda _: 1}, out=tmp_path, jobs=1)
    *kept, last = sorted((tmp_path / "trials").iterdir())
    for file in (last, tmp_path / "metric_code.json"):
        file.unlink()
    for file in kept:
        file.write_text(json.dumps({key: json.loads(file.read_text())[key] for key in ("row", "curve")}))
    (note,) = study(TINY, measure={"f": lambda _: 1}, out=tmp_path, jobs=1).notes
    assert note.startswith("2 finished trials have no record of the code of their metrics")
    (tmp_path / "metric_code.json").write_text("[")
    with pytest.raises(ValueError, match=r"metric_code.json is damaged .*; remove it and resume"):
        read_study(tmp_path)
