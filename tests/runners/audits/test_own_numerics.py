"""The attacks' own arithmetic, which spares a run on images the imports of scikit-learn and `scipy.stats`."""

import subprocess
import sys

import numpy as np
import pytest
from scipy.spatial.distance import cdist
from scipy.stats import mannwhitneyu
from sklearn.linear_model import ridge_regression

from nashgossip.runners.audits.auc import RowScores, auc_test
from nashgossip.runners.audits.membership.moments import _ridge
from nashgossip.runners.audits.row_encoder import distances


def test_distances_to_the_nearest_row_are_exact_across_blocks():
    rows = np.random.default_rng(0).standard_normal((1500, 3))
    exact = cdist(rows, rows)
    np.testing.assert_allclose(distances(rows, rows[:1000], neighbours=5), np.sort(exact[:, :1000])[:, :5])
    np.testing.assert_allclose(distances(rows, rows, apart=True), np.sort(exact)[:, 1:2])
    np.testing.assert_allclose(distances(rows[:3], rows[:3], apart=True, neighbours=5), np.sort(exact[:3, :3])[:, 1:])


@pytest.mark.parametrize("shape", [(5, 20), (20, 5)])
def test_ridge_regression_equals_that_of_scikit_learn(shape):
    rng = np.random.default_rng(0)
    design, target = rng.standard_normal(shape), rng.standard_normal(shape[1])
    penalty = 0.3 * np.square(design).sum() / min(shape)
    np.testing.assert_allclose(np.matmul(*_ridge(design, 0.3)) @ target, ridge_regression(design.T, target, penalty))


def test_a_tie_counts_half_in_the_auc():
    members, others = np.random.default_rng(0).integers(4, size=(2, 30)).astype(float)
    found = auc_test([RowScores(members, others)] * 2)
    assert found.auc == pytest.approx(mannwhitneyu(members, others).statistic / 30**2)


@pytest.mark.slow
def test_the_quick_attack_imports_neither_scikit_learn_nor_scipy_stats():
    program = "import sys, nashgossip.runners.audits.quick_leak; print({'sklearn', 'scipy.stats'} & set(sys.modules))"
    assert subprocess.run([sys.executable, "-c", program], capture_output=True, text=True).stdout == "set()\n"
