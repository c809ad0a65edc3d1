"""Sparse grids, and measures for only some points."""

import pytest

from nashgossip.runners import study
from nashgossip.runners.studies import StudyError, draw_figure
from nashgossip.topology._support.ignored import IgnoredSettingWarning

GRID = {
    "experiment": "ring",
    "set": {"topology.arguments.n": 3, "play.measure": 0},
    "vary": {"play.moves": [1, 2], "play.samples": [10, 20]},
    "seeds": 1,
}


@pytest.mark.slow
def test_excluded_points_can_be_added_later_and_a_measure_keeps_to_its_points(tmp_path):
    figure = {"kind": "dots", "x": "play.moves", "y": "edges", "by": "play.samples"}
    content = GRID | {"measure": {"graph": {"where": {"play.samples": 20}}}, "figures": {"edges": figure}}
    found = study(content | {"exclude": [{"play.moves": 1, "play.samples": [20]}]}, out=tmp_path, jobs=1)
    measured = [(row["play.moves"], row["play.samples"], bool(row["edges"])) for row in found.table.to_pylist()]
    assert measured == [(1, 10, False), (2, 10, False), (2, 20, True)]
    assert found.planned == 3
    assert draw_figure(found, "edges") is not None
    played = []
    study(tmp_path, jobs=1, on_trial=played.append)
    study(content, out=tmp_path, jobs=1, on_trial=played.append)
    assert [(row["play.moves"], row["play.samples"]) for row in played] == [(1, 20)]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"exclude": [{"moves": 1}]}, "exclude has 'moves', expected a key that has a list of values in vary"),
        ({"exclude": [{"play.moves": [1, 2]}]}, "leaves out every combination"),
        ({"exclude": [{"play.moves": 1}], "mode": "sample"}, "exclude needs mode: grid"),
        ({"exclude": [{"a": 1}], "vary": {key: [*range(10)] for key in "abcdef"}}, "at most 100000 combinations"),
        ({"measure": {"graph": {"where": {"moves": 1}}}}, "measure.graph.where has 'moves'"),
        ({"measure": {"graph": {"where": "ring"}}}, "where is 'ring', expected varied keys with their values"),
    ],
)
def test_an_invalid_selection_is_refused(change, message, tmp_path):
    with pytest.raises(StudyError, match=message):
        study(GRID | change, out=tmp_path, jobs=1)


@pytest.mark.slow
def test_a_value_that_selects_nothing_is_reported(tmp_path):
    with pytest.warns(IgnoredSettingWarning, match="exclude has play.moves=3, which selects nothing"):
        study(GRID | {"exclude": [{"play.moves": [2, 3]}]}, out=tmp_path, jobs=1)
