"""The choice of frequent values is a Gaussian mechanism with a threshold, and leaves the right budget."""

import numpy as np
import pytest
from scipy.special import ndtri

from nashgossip.games import Privacy
from nashgossip.games.privacy import noise_multiplier
from nashgossip.games.releases.selection import frequent_values, remaining_budget, row_weight


@pytest.mark.parametrize("columns", [1, 4])
def test_a_value_passes_as_often_as_its_noise_and_the_threshold_imply(columns):
    budget, share, values = Privacy(1.0, 1e-3, seed=0), 0.25, 2000
    weight = row_weight(budget)
    threshold = weight - 2 * ndtri(0.05 * budget.delta / columns)
    rows = round((threshold + 2) / weight * columns**0.5)  # about one standard deviation above it
    codes = np.tile(np.repeat(np.arange(values), rows)[:, None], columns)
    found = frequent_values(codes, np.ones(columns), np.full(len(codes), weight), budget, share)
    assert np.mean([len(one) / values for one in found]) == pytest.approx(0.841, abs=0.02 + 4 * (0.13 / values) ** 0.5)


def test_the_values_of_one_row_pass_with_a_twentieth_of_delta():
    budget, rows = Privacy(1.0, 0.2, seed=0), 100_000
    codes = np.tile(np.arange(rows)[:, None], 1)
    (found,) = frequent_values(codes, np.ones(1), np.full(rows, row_weight(budget)), budget, 0.1)
    assert len(found) == pytest.approx(0.01 * rows, abs=4 * (0.01 * rows) ** 0.5)


@pytest.mark.parametrize("epsilon", [0.1, 1.0, 20.0])
@pytest.mark.parametrize("share", [0.02, 0.5])
def test_the_selection_and_the_rest_compose_to_the_budget(epsilon, share):
    budget = Privacy(epsilon)
    whole = noise_multiplier(epsilon, 0.9 * budget.delta) ** -2
    rest = remaining_budget(budget, share, gaussian=True)
    assert 0.999 * whole < share * whole + noise_multiplier(rest.epsilon, rest.delta) ** -2 <= whole
    assert (rest.delta, rest.whole) == (0.9 * budget.delta, budget)
    rest = remaining_budget(budget, share, gaussian=False)
    assert noise_multiplier(epsilon - rest.epsilon, 0.9 * budget.delta - rest.delta) ** -2 >= share * whole
