"""The tree model keeps a column that is a monotone function of another."""

from functools import partial

import numpy as np
import pytest

from nashgossip.agents import Source, TreeModel
from nashgossip.games import Dataset
from nashgossip.games.data.preprocessing.schemas.rules import breaks, find_rules
from nashgossip.games.metadata.grid import Grid

from ...single_player import respond, trained_player

FUNCTIONS = {
    "logarithm": lambda x: np.log(x).round(4),
    "unrounded": np.log,
    "coarse": lambda x: np.log(x).round(2),
    "square": lambda x: (x**2).round(),
    "reciprocal": lambda x: (1000 / x).round(4),
    "tax": lambda x: (1.19 * x).round(2),
    "capped": lambda x: np.minimum(x, 600),
}


def table(function, rng, *, repeated=False):
    x = rng.lognormal(6, 0.6, 400).round(2)
    x = rng.choice(x[:150], 400) if repeated else x
    return Dataset.of({"x": x, "y": function(x), "lift": rng.choice(["yes", "no"], 400)}, model_gaps=True)


def fitted(data, rng):
    """The model of the first of two players that have protected their rows, and exchanged messages twice."""
    model = partial(TreeModel, data.batch.space)
    players = [trained_player(model, data.batch.select(np.arange(k, 400, 2)), seed=k) for k in range(2)]
    for _ in range(2):
        sent = [Source(player.model.generate(500, rng), 0.5) for player in players]
        for k, player in enumerate(players):
            respond(player, [sent[1 - k]])
    return players[0].model


def agreement(data, batch, name):
    rows = data.table(batch)
    expected = FUNCTIONS[name](rows["x"])
    return (abs(rows["y"] - expected) < 0.02 * (1 if name in ("logarithm", "unrounded", "coarse") else expected)).mean()


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("repeated", [False, True])
@pytest.mark.parametrize("name", FUNCTIONS)
def test_generated_rows_follow_the_function(name, repeated):
    rng = np.random.default_rng(0)
    data = table(FUNCTIONS[name], rng, repeated=repeated)
    model = TreeModel(data.batch.space)
    model.load(fitted(data, rng).state())
    assert agreement(data, model.generate(1000, rng), name) >= 0.95
    assert np.isfinite(model.log_density(data.batch)).all()


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("given", ["x", "y"])
def test_either_column_gives_the_other(given):
    rng = np.random.default_rng(0)
    data = table(FUNCTIONS["logarithm"], rng)
    model, space = fitted(data, rng), type(data.batch.space)((data.batch.space[given],))
    part = space.batch({given: data.batch[given]})
    assert agreement(data, model.complete(part, rng), "logarithm") >= 0.95
    assert agreement(data, model.generate_given(part.select([0]), 100, rng), "logarithm") >= 0.95


def test_a_function_is_a_rule_and_a_strong_correlation_is_not():
    rng = np.random.default_rng(0)
    exact, noisy = table(FUNCTIONS["reciprocal"], rng), table(lambda x: np.log(x) + rng.normal(0, 0.02, len(x)), rng)
    grid = Grid(noisy.batch.space)
    assert not find_rules(grid.fields, grid.cells([noisy.batch]))
    grid = Grid(exact.batch.space)
    cells, shuffled = grid.cells([exact.batch]), grid.cells([exact.batch])
    (rule,) = find_rules(grid.fields, cells)
    assert rule[:3] == ("falls", 0, 1)
    rng.shuffle(shuffled.values[:, 1])
    assert not breaks(rule, cells.select(slice(200)), cells).any()
    assert breaks(rule, cells, shuffled).mean() > 0.9
