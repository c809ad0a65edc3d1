"""Different queries get independent privacy noise from one seed."""

import dataclasses

import numpy as np

from nashgossip.agents.releases.tables.marginals import private_rows
from nashgossip.games import Gaussian, Privacy, Space, Variable
from nashgossip.games.families import GaussianDiagonal
from nashgossip.games.metadata.grid import Grid
from nashgossip.games.privacy import clipped_mean, noise_generator, released_mean
from nashgossip.games.variables.variable import Units

BUDGET = Privacy(0.5, seed=718293046152738495)
VARIABLE = Variable("x", "real", units=Units(1.0, low=0.0, high=9.0))


def test_queries_that_differ_in_anything_get_other_noise():
    queries = [
        None,
        1,
        "1",
        [1, 2],
        [[1], 2],
        [[1, 2]],
        {"a": 1},
        {"b": 1},
        np.zeros(2),
        np.zeros((2, 1)),
        VARIABLE,
        dataclasses.replace(VARIABLE, units=Units(1.0, low=-1.0, high=9.0)),
    ]
    drawn = [noise_generator(BUDGET, [3], query).random() for query in queries]
    assert len(set(drawn)) == len(queries)
    assert drawn == [noise_generator(BUDGET, [3], query).random() for query in queries]


def test_a_shifted_bound_does_not_reveal_differences_of_counts():
    rng = np.random.default_rng(0)
    stay = rng.integers(20, 30, 2000)

    def counts(low):
        grid = Grid(Space((Variable("stay", "real", units=Units(1.0, low=low, high=low + 10.0)),)))
        cells = grid.cells([grid.space.batch({"stay": stay.astype(float)})])
        made = private_rows(grid.fields, cells, len(stay), -1, BUDGET)
        return np.bincount(made.values[:, 0].astype(int) - low, minlength=11)

    error = np.std((counts(20) - counts(19))[1:10] - np.diff(np.bincount(stay - 20)))
    assert error > 4  # Independent noise has a standard deviation of 18 rows.


def test_two_families_on_the_same_rows_get_independent_noise():
    budget = dataclasses.replace(BUDGET, clip=2.0)
    x = np.random.default_rng(0).normal(size=(40, 50))
    noises = []
    for family in (Gaussian((50,)), GaussianDiagonal((50,))):
        rows = family.space.batch({"x": x})
        noises.append((released_mean(family, rows, budget) - clipped_mean(family, rows, 2.0))[:50])
    assert abs(np.corrcoef(noises)[0, 1]) < 4 / np.sqrt(50)
