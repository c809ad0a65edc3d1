"""The definition of the suite agrees with its recorded tuning, its recorded results and the manual."""

import hashlib
import json
import runpy
from pathlib import Path

import pytest

from nashgossip.runners import study
from nashgossip.runners.bench.outputs import cells, remarks
from nashgossip.runners.bench.results import Results, Row, read_results, rows_of
from nashgossip.runners.bench.suite import load_suite
from nashgossip.runners.bench.summary import significance_note, summary_table
from nashgossip.runners.bench.task import load_task
from nashgossip.runners.bench.tuning import chosen_candidate, recorded_tuning
from nashgossip.runners.cli.commands.bench import bench

ROOT = Path(__file__).parents[3]
SUITE = load_suite()


def test_suite_does_not_change_without_a_new_version():
    no_effect = {"description", "packages"}  # Neither changes a result.
    content = SUITE.model_dump(exclude_defaults=True, exclude={"tasks": {"__all__": no_effect}})
    assert hashlib.sha256(json.dumps(content).encode()).hexdigest()[:12] == "8986bd1cd0e1"


def test_record_has_the_chosen_candidate_of_every_method_on_every_default_task():
    tasks, rows = SUITE.select([]), read_results(None).rows
    expected = [(task, method, chosen_candidate(SUITE, task, method)) for task in tasks for method in SUITE.methods]
    assert [(row.task, row.method, row.choice) for row in rows] == expected
    assert all(row.quality is not None or row.method in SUITE.tasks[row.task].not_applicable for row in rows)


def test_each_method_got_the_best_of_equally_many_candidates():
    for name in SUITE.select([]):
        task, choices = SUITE.tasks[name], recorded_tuning()[name].methods
        assert task.validation
        tuned = SUITE.methods.keys() - {"pooled", *task.not_applicable}
        assert len({len(choices[method].candidates) for method in tuned}) == 1
        for method, choice in choices.items():
            assert {label: one.settings for label, one in choice.candidates.items()} == task.candidates[method]
            assert choice.candidates[choice.chosen].quality == max(one.quality for one in choice.candidates.values())


def test_game_is_compared_with_each_opponent_that_has_a_result():
    qualities = {"alone": [0, 0], "game": [5, 8], "baseline": [4, 5], "forward-only": [6, 13]}
    alone, game, baseline, forwarding = (Row(task="privacy", method=m, qualities=q) for m, q in qualities.items())
    rows = [alone, game.compared_with(baseline), baseline]
    assert summary_table(SUITE, Results(suite=3, rows=rows)).cells[0][-2:] == ["2 ± 1", "–"]
    assert remarks([*rows, forwarding]) == [
        "Paired difference game − baseline: 2 ± 1.",
        "Paired difference game − forward-only: -3 ± 2.",
    ]


def test_significant_differences_are_corrected_over_all_tasks():
    def rows(task, leads):
        baseline = Row(task=task, method="baseline", qualities=[0, 0, 0])
        return [Row(task=task, method="game", qualities=leads).compared_with(baseline), baseline]

    narrow, clear, equal = rows("a", [2, 3, 4]), rows("b", [9, 10, 11]), rows("c", [-1, 0, 1])
    assert significance_note(Results(suite=3, rows=narrow)).endswith("at 5 %: game − baseline on a (p = 0.035).")
    note = significance_note(Results(suite=3, rows=[*narrow, *clear, *equal]))
    assert note.endswith("Holm's correction for 3 comparisons: game − baseline on b (p = 0.01).")


def test_help_names_the_default_tasks():
    *first, last = SUITE.select([])
    assert f"{', '.join(first)} and {last}." in bench.__doc__


def test_manual_has_the_table_of_the_record():
    rewritten = runpy.run_path(str(ROOT / "benchmarks" / "suite.py"))["with_recorded_table"]
    page = (ROOT / "docs" / "results" / "benchmark.md").read_text("utf-8")
    assert rewritten(page) == page, "run python benchmarks/suite.py page"
    assert rewritten(page.replace("| accuracy | 0.", "| accuracy | 1.")) == page
    assert read_results(None).about.keys() >= {"command", "commit"}


@pytest.mark.slow
@pytest.mark.parametrize(("name", "method"), [("poisoning", "baseline"), ("slow-ring", "pooled")])
def test_recorded_results_are_reproduced(name, method, tmp_path, monkeypatch):
    monkeypatch.setattr("nashgossip.topology._support.names._TRUSTED", [])
    task = load_task(SUITE, name)
    methods = {one: SUITE.settings(name, one, chosen_candidate(SUITE, name, one)) for one in ("alone", method)}
    rows = rows_of(task, methods, study(task.study(methods), out=tmp_path / "out", jobs=1))
    recorded = [row for row in read_results(None).by_task()[name] if row.method in methods]
    assert list(map(cells, rows.values())) == list(map(cells, recorded))
