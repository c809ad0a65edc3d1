"""The rules that one column never exceeds another."""

from functools import partial

import numpy as np
import pandas as pd
import pytest

from nashgossip.agents import TreeModel
from nashgossip.agents.models.trees.chain import Chain
from nashgossip.agents.models.trees.orders import OrderRules
from nashgossip.games import Dataset
from nashgossip.games.metadata.grid import EMPTY, PRESENT, Cells

from ...single_player import trained_player


@pytest.mark.parametrize("seed", range(5))
def test_the_repair_equals_that_of_one_rule_at_a_time_with_cycles_and_missing_values(seed):
    rng = np.random.default_rng(seed)
    pairs = [tuple(rng.choice(8, 2, replace=False)) for _ in range(10)]
    cells = Cells(rng.normal(size=(200, 8)), rng.choice([PRESENT, PRESENT, EMPTY], (200, 8)))
    expected = cells.values.copy()
    for first, second in pairs * len(pairs):
        both = (cells.states[:, [first, second]] == PRESENT).all(axis=1)
        expected[both, second] = np.maximum(expected[both, second], expected[both, first])
    rules = OrderRules(pairs)
    assert np.array_equal(rules.repaired(cells).values, expected)
    assert np.array_equal(rules.hold(cells), (expected == cells.values).all(axis=1))


@pytest.mark.slow
def test_spectra_keep_thousands_of_rules_with_few_draws(monkeypatch):
    rng = np.random.default_rng(0)
    channels = np.arange(80)
    shapes = [np.ones(80), channels / 80, np.exp(-(((channels - 32) / 6) ** 2)), np.exp(-(((channels - 52) / 16) ** 2))]
    real = (rng.uniform([2, 0.2, 0, 0.3], [4, 0.6, 0.15, 0.7], (50, 4)) @ shapes).round(5)
    data = Dataset.of(pd.DataFrame(real).add_prefix("nm"), model_gaps=True)
    model = trained_player(partial(TreeModel, data.batch.space, clusters=True), data.batch).model
    drawn = []
    draw = Chain.draw

    def counted(chain, given, rng):
        drawn.append(len(given.values))
        return draw(chain, given, rng)

    monkeypatch.setattr(Chain, "draw", counted)
    generated = data.table(model.generate(500, rng)).to_numpy(float)
    first, second = np.nonzero((real[:, :, None] < real[:, None]).all(axis=0))
    assert len(first) > 2000
    assert (generated[:, first] <= generated[:, second]).all()
    assert sum(drawn) < 2 * len(generated)
    assert (np.abs(generated.mean(axis=0) - real.mean(axis=0)) < 2 * real.std(axis=0) / np.sqrt(len(real))).all()
