"""Equal settings rarely show a difference in any output of a study, and unequal ones do."""

import itertools
import math
import runpy
from pathlib import Path

import numpy as np
import pytest
from rich.console import Console
from scipy import stats

from nashgossip.runners.cli.output.study import differences_table
from nashgossip.runners.multiple_testing import holm
from nashgossip.runners.studies import draw_figure
from nashgossip.runners.studies.page import write_study_report
from nashgossip.runners.studies.ranking.differences import Comparisons
from nashgossip.runners.studies.ranking.mean_tests import LEVEL, SeedValues
from nashgossip.runners.studies.ranking.versus import differences_from

from ....browsers import browser as browser
from ....browsers import open_page
from .test_objective import made

SIMULATION = runpy.run_path(str(Path(__file__).parents[4] / "benchmarks" / "false_differences.py"))

NOISE = np.random.default_rng(0).normal(size=(10, 5))

TENTHS = np.array([[0.8, 0.3, 0.6], [0.7, 0.2, 0.5]])
"""Accuracies whose differences are equal but for rounding."""


def shown_table(found):
    console = Console(width=250)
    with console.capture() as output:
        console.print(differences_table(found, differences_from(found, {"x": 0}), {"x": 0}))
    return output.get()


@pytest.mark.parametrize("paired", [True, False])
@pytest.mark.parametrize("scores", SIMULATION["SCORES"])
def test_equal_settings_rarely_differ(scores, paired):
    studies = 400
    limit = LEVEL + 3 * math.sqrt(LEVEL * (1 - LEVEL) / studies)
    corrected, uncorrected = SIMULATION["false_shares"](SIMULATION["SCORES"][scores], 10, 5, studies, paired=paired)
    assert corrected <= limit < uncorrected


@pytest.mark.parametrize("paired", [True, False])
def test_the_one_better_setting_among_ten_is_found(paired):
    found = made(*NOISE[:9].tolist(), (NOISE[9] + 10).tolist(), paired=paired)
    rows = differences_from(found, {"x": 0})
    assert [row["setting"] for row in rows if row["adjusted_p"] <= LEVEL] == [{"x": 9}]
    assert [row["setting"] for row in rows if not row["adjusted_low"] < 0 < row["adjusted_high"]] == [{"x": 9}]
    assert "is significantly ahead" in found.answer
    assert found.caveats == ["The tests use Holm's correction for all 45 pairs of 10 settings."]
    assert "Holm's correction for all 45 pairs of 10 settings" in shown_table(found)


def test_adjusted_values_stand_beside_the_plain_ones():
    values = NOISE[:4] + np.arange(4)[:, None]
    found = made(*values.tolist())
    pairs = list(itertools.combinations(range(4), 2))
    tests = [stats.ttest_rel(values[a], values[b]) for a, b in pairs]
    for (a, b), test, adjusted in zip(pairs, tests, holm([test.pvalue for test in tests]), strict=True):
        one = found.difference({"x": a}, {"x": b})
        assert (one.p, one.low, one.high) == pytest.approx((test.pvalue, *test.confidence_interval()))
        expected = (adjusted, *test.confidence_interval(1 - LEVEL / 6))
        assert (one.adjusted_p, one.adjusted_low, one.adjusted_high) == pytest.approx(expected)


def test_a_lead_that_is_significant_between_two_settings_is_not_among_ten():
    best, second = [5.0, 5.2, 5.1, 5.3, 5.4], [4.9, 5.0, 4.7, 5.0, 5.3]
    assert "is significantly ahead" in made(best, second).answer
    assert "not significantly ahead" in made(best, second, *(4 + NOISE[:8] / 3).tolist()).answer


def test_very_many_settings_get_bonferronis_correction():
    comparisons = Comparisons({k: SeedValues({0: k, 1: k * (1 + 1e-2), 2: k, 3: k, 4: k}) for k in range(300)})
    one = comparisons.difference(1, 0)
    assert one.correction == "Bonferroni's correction for all 44,850 pairs of 300 settings"
    assert one.adjusted_p == pytest.approx(44_850 * one.p)


@pytest.mark.parametrize("precision", [np.float64, np.float32])
def test_equal_differences_get_the_sign_test_and_no_interval(precision):
    values = TENTHS.astype(precision).tolist()
    assert len(set(np.subtract(*values))) > 1
    found = made(*values)
    one = found.difference({"x": 0}, {"x": 1})
    assert one.p == one.adjusted_p == stats.binomtest(3, 3).pvalue
    assert (one.low, one.high, one.adjusted_low, one.adjusted_high) == (None,) * 4
    assert "not significantly ahead" in found.answer
    assert " to " not in shown_table(found)
    assert "is significantly ahead" in made(*np.tile(values, 2).tolist()).answer


def test_constant_unpaired_settings_get_the_permutation_test():
    one = made([0.9] * 3, [0.8] * 3, paired=False).difference({"x": 0}, {"x": 1})
    assert (one.p, one.low) == (pytest.approx(0.1), None)


def test_small_real_noise_is_not_taken_for_rounding():
    a, b = [1e9 + 100, 1e9 - 50, 1e9 + 20], [1e9] * 3
    assert made(a, b).difference({"x": 0}, {"x": 1}).p == pytest.approx(stats.ttest_rel(a, b).pvalue)


def test_trials_with_the_same_seed_count_once():
    assert SeedValues.of([(1, 2.0), (1, 4.0), (2, 5.0)]).by_seed == {1: 3.0, 2: 5.0}


def test_bars_are_corrected_and_never_have_zero_width():
    best, second, noisy = [0.8, 0.3, 0.6, 0.5], [0.7, 0.2, 0.5, 0.4], [0.1, 0.3, 0.2, 0.4]
    figure = draw_figure(made(best, second, noisy), "objective")
    (bar,) = figure.axes[0].collections[0].get_segments()
    low, high = stats.ttest_rel(noisy, best).confidence_interval(1 - LEVEL / 3)
    assert np.ptp(bar[:, 1]) == pytest.approx(high - low)
    assert figure.get_label().endswith("for all 3 pairs; no interval where all seeds give the same difference")


def test_a_figure_with_too_few_seeds_for_the_correction_marks_no_difference():
    label = draw_figure(made(*np.vstack([NOISE, NOISE + 1])[:, :4].tolist()), "objective").get_label()
    assert label == "95 % confidence intervals of each mean over seeds, not corrected for multiple comparisons"


@pytest.mark.slow
def test_the_report_corrects_its_differences(browser, tmp_path):
    found = made(*TENTHS.tolist(), [0.1, 0.3, 0.2])
    page, seen = open_page(browser, write_study_report(found, tmp_path / "report.html").as_uri())
    assert page.inner_text("#difference") == "A − B = +0.1"
    assert "The sign test gives p = 0.25, or 0.75 with" in page.inner_text("#method")
    page.select_option("#second", index=2)
    one = found.difference({"x": 0}, {"x": 2})
    assert f"{one.adjusted_low:+.4g} to {one.adjusted_high:+.4g}" in page.inner_text("#difference").replace("−", "-")
    assert "for all 3 pairs" in page.inner_text("#method")
    assert seen.complaints == []
