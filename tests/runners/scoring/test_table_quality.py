"""The quality report passes rows from the real distribution, and exposes each kind of defect."""

import json
from dataclasses import replace
from functools import partial

import numpy as np
import pandas as pd
import pytest

from nashgossip.agents import TreeModel
from nashgossip.games import Dataset, Game, PlayerSpec, Privacy
from nashgossip.games.data.partition.private_rows import by_variables
from nashgossip.games.metadata.grid import EMPTY, PRESENT
from nashgossip.games.specs.lean import without_rows
from nashgossip.runners.scoring.examiner import Examiner
from nashgossip.runners.scoring.resemblance import resemblance_of
from nashgossip.runners.scoring.table_quality import TableQuality, table_quality
from nashgossip.runners.scoring.table_rows import table_rows
from nashgossip.topology import attach_alpha, generate_graph


def patients(n, rng, older):
    ward, age, admitted = rng.integers(4, size=n), rng.normal(50 + older, 8, n).round(1), rng.integers(300, size=n)
    day = lambda days: (pd.Timestamp("2024-01-01") + pd.to_timedelta(days, "D")).strftime("%Y-%m-%d")  # noqa: E731
    return pd.DataFrame(
        {
            "ill": np.where(age - older + rng.normal(0, 4, n) > 50, "yes", "no"),
            "age": age,
            "ward": np.array(list("abcd"))[ward],
            "floor": np.array(["low", "high"])[ward // 2],
            "admitted": day(admitted),
            "left": day(admitted + rng.integers(9, size=n)),
            "dose": np.where(rng.random(n) < 0.4, np.nan, rng.normal(5, 1, n).round(2)),
        }
    )


def hospitals(sizes=(400, 400), held=0.25, *, model_gaps=True, lacks=None, complete=False):
    """Two different populations. Returns the game, new rows of each population, and each player's training rows."""
    rng = np.random.default_rng(0)
    frames = [patients(n * 3, rng, 30 * k) for k, n in enumerate(sizes)]
    data = Dataset.of(pd.concat(frames, ignore_index=True), "ill", model_gaps=model_gaps)
    specs, fresh, training, start = {}, {}, {}, 0
    for k, n in enumerate(sizes):
        present = ~data.gaps & [k == 0 or (v.gap_of or v.name) != lacks for v in data.batch.space]
        own, others = np.arange(start, start + n), np.arange(start + n, start + n + round(n * held))
        parts, holdout = (by_variables(data.batch.select(i), present[i]) if len(i) else () for i in (own, others))
        kept = {"holdout": holdout[0]} if complete else {"holdout_with_gaps": holdout}
        model = partial(TreeModel, data.batch.space)
        specs[k] = PlayerSpec(model=model, data=parts, columns=data.columns, label="ill", **kept)
        fresh[k], training[k] = data.batch.select(slice(start + 2 * n, start + 3 * n)), data.batch.select(own)
        start += 3 * n
    return Game(attach_alpha(generate_graph("complete", n=2), 0.5), specs), fresh, training


def changed(generated, name, change):
    return {k: rows.space.batch({**rows.arrays, name: change(rows[name])}) for k, rows in generated.items()}


def by_chance(metric):
    return abs(metric.value - metric.reference) < 3 * metric.error


@pytest.fixture(scope="module")
def equal():
    return hospitals()


@pytest.mark.slow
def test_real_rows_pass_although_populations_and_sizes_differ():
    game, fresh, _ = hospitals((600, 150))
    report = table_quality(game, {0: fresh[0].select(slice(300)), 1: fresh[1]})
    assert by_chance(report.metrics["detector"])
    assert by_chance(report.metrics["closeness"])
    assert report.metrics["closeness"].reference == pytest.approx(0.8, abs=0.002)
    assert report.metrics["rules"][:2] == (0, 0)
    assert {rule.rule for rule in report.rules} == {"ward determines floor", "admitted ≤ left"}
    assert "only large differences" in report.details["detector"]
    assert "The rows of 2 players are pooled in proportion to their real rows." in " ".join(report.notes)


@pytest.mark.slow
def test_shuffled_columns_fail_detector_tstr_and_rules(equal):
    game, fresh, _ = equal
    shuffle = np.random.default_rng(1).permutation
    generated = changed(changed(fresh, "ill", shuffle), "floor", shuffle)
    report = table_quality(game, generated)
    assert not by_chance(report.metrics["detector"])
    assert report.metrics["tstr"].value < 0.65 < 0.85 < report.metrics["tstr"].reference
    broken = np.mean([generated[k]["floor"] != fresh[k]["floor"] for k in fresh])
    assert report.rules[0] == ("ward determines floor", pytest.approx(broken), 0)
    assert TableQuality.from_json(json.loads(json.dumps(report.as_json()))) == report == table_quality(game, generated)


def test_copies_of_training_rows_fail_closeness():
    game, _, training = hospitals(held=0.1)
    closeness = table_quality(game, training).metrics["closeness"]
    assert closeness.value == pytest.approx(1)
    assert not by_chance(closeness)


@pytest.mark.slow
@pytest.mark.parametrize("model_gaps", [True, False])
def test_rows_without_the_real_gaps_are_detected(model_gaps):
    game, fresh, _ = hospitals(model_gaps=model_gaps)
    if model_gaps:
        assert resemblance_of(game, fresh).scores[-1, -1] > 0.9
        fresh = changed(fresh, "dose (gap)", lambda states: np.full_like(states, PRESENT))
    assert not by_chance(table_quality(game, fresh).metrics["detector"])
    scores = resemblance_of(game, fresh)
    assert scores.names == ("ill", "age", "ward", "floor", "admitted", "left", "dose")
    assert scores.scores[-1, -1] < 0.65


def test_values_behind_gaps_and_below_the_decimals_are_ignored(equal):
    game, fresh, _ = equal
    hidden = {
        k: rows.space.batch({**rows.arrays, "dose": np.where(rows["dose (gap)"] == EMPTY, 9.0, rows["dose"] + 1e-4)})
        for k, rows in changed(fresh, "left", lambda days: days + 1e-4).items()
    }
    np.testing.assert_array_equal(*(table_rows(game, rows).generated.cells.values for rows in (fresh, hidden)))


def test_diversity_ignores_gap_variables(equal):
    game, fresh, _ = equal
    filled = changed(fresh, "dose (gap)", np.zeros_like)
    assert Examiner(game).real.compare(fresh[0], None) == Examiner(game).real.compare(filled[0], None)


@pytest.mark.slow
def test_a_column_that_one_player_lacks_is_left_out():
    game, fresh, _ = hospitals(lacks="age")
    report = table_quality(game, fresh)
    assert by_chance(report.metrics["detector"])
    assert "Detector, TSTR and closeness leave out the columns that some players lack: age." in report.notes


@pytest.mark.slow
def test_a_complete_holdout_is_compared_with_complete_rows():
    game, fresh, _ = hospitals(complete=True)
    report = table_quality(game, fresh)
    assert by_chance(report.metrics["detector"])
    assert by_chance(report.metrics["closeness"])
    assert any(note.startswith("Only complete rows were held out") for note in report.notes)


@pytest.mark.parametrize(("held", "measured", "has"), [(0, {"rules"}, "none"), (0.1, {"rules", "closeness"}, "80")])
def test_too_few_held_out_rows_give_a_reason_and_no_number(held, measured, has):
    game, fresh, _ = hospitals(held=held)
    report = table_quality(game, fresh)
    assert set(report.metrics) == measured
    reason = f"not measured: it needs 100 held-out rows, and the run has {has} (data.holdout)"
    assert report.lines()[:2] == [("detector AUC", reason), ("pooled TSTR AUC", reason)]


def test_a_run_without_rows_says_so_and_other_data_has_no_report(equal):
    game, fresh, _ = equal
    remote = Game(game.graph, {k: without_rows(spec) for k, spec in game.specs.items()})
    for report in (table_quality(remote, fresh), table_quality(game, {})):
        assert not report.metrics
        assert report.notes[0].startswith("The quality of the table was not measured: it needs real rows")
    assert table_quality(Game(game.graph, {k: replace(s, columns=()) for k, s in game.specs.items()}), fresh) is None


def test_a_budget_is_said_not_to_cover_the_report():
    game, fresh, _ = hospitals(held=0)
    private = Game(game.graph, {k: replace(s, privacy=Privacy(1.0, seed=0)) for k, s in game.specs.items()})
    note = "These metrics are computed from private rows without noise, and ε does not cover them."
    assert note in table_quality(private, fresh).notes
    assert note not in table_quality(game, fresh).notes


def test_large_tables_are_sampled_in_proportion():
    game, fresh, _ = hospitals((9000, 3000))
    rows = table_rows(game, fresh)
    for sample, size in ((rows.training, 8000), (rows.held_out, 2000), (rows.generated, 10_000)):
        assert sample.size == size
        assert sample.owners.mean() == pytest.approx(0.25, abs=3 * np.sqrt(0.25 * 0.75 / size))
