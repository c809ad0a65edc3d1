"""Imputed values follow the distribution from which the missing ones were drawn, given the rest of their rows."""

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.agents.models.wrapping.flat_rows import hot_deck, picked_rows
from nashgossip.games import Space, Variable

N = 600

REUSE = 3
"""The variance of a statistic of imputed values over that of independent ones, if half of the values are missing.

The donors are a sample themselves, and how often each is used has a geometric distribution with the mean 1.
"""


@pytest.fixture(params=range(3))
def rng(request):
    return np.random.default_rng(request.param)


def parts_of(columns, missing):
    """Returns the space, the rows grouped by the variables that they lack, and the position of each of these rows."""
    variables = [
        Variable(name, "categorical", categories=int(values.max()) + 1)
        if values.dtype.kind == "i"
        else Variable(name, "real", values.shape[1:])
        for name, values in columns.items()
    ]
    space = Space(variables)
    whole = space.batch(columns)
    parts = []
    positions = []
    for pattern, rows in pd.DataFrame(missing).groupby(list(missing)):
        absent = np.array(list(missing))[list(pattern)]
        parts.append(whole.select(rows.index.to_numpy()).restrict(Space([v for v in space if v.name not in absent])))
        positions.extend(rows.index)
    return space, parts, positions


def imputed(columns, missing, rng, label=None):
    space, parts, positions = parts_of(columns, missing)
    rows = hot_deck(parts, space, rng, label=label).select(np.argsort(positions))
    for name, values in columns.items():
        is_observed = ~missing.get(name, np.zeros(len(values), bool))
        np.testing.assert_array_equal(rows[name][is_observed], values[is_observed])
    return rows


def noise(rng, width=30, n=N):
    """Unrelated columns in large units."""
    return {f"noise {k}": rng.normal(0, 1e4, n) for k in range(width)}


def half(rng, n=N):
    return rng.random(n) < 0.5


def assert_standard_normal(values):
    assert values.mean() == pytest.approx(0, abs=4 * np.sqrt(REUSE / len(values)))
    assert values.var() == pytest.approx(1, abs=4 * np.sqrt(2 * REUSE / len(values)))


@pytest.mark.parametrize("width", [0, 30])
@pytest.mark.parametrize("label", ["y", None])
def test_each_class_keeps_its_mean_and_its_variance(label, width, rng):
    y = rng.integers(2, size=N)
    missing = half(rng)
    x = imputed({**noise(rng, width), "x": rng.normal(6.0 * y), "y": y}, {"x": missing}, rng, label)["x"]
    for k in (0, 1):
        assert_standard_normal(x[missing & (y == k)] - 6 * k)


def test_a_value_comes_from_its_class_even_if_the_classes_do_not_differ(rng):
    y = rng.integers(5, size=N)
    x = rng.normal(size=N)
    missing = half(rng)
    found = imputed({**noise(rng), "x": x, "y": y}, {"x": missing}, rng, "y")["x"]
    for k in range(5):
        assert set(found[y == k]) <= set(x[~missing & (y == k)])


def test_a_rare_class_has_donors_for_the_picked_rows(rng):
    y = (np.arange(5000) < 2).astype(int)
    space, parts, _ = parts_of({"x": 100.0 * y, "y": y}, {"x": np.arange(5000) % 2 == 1})
    assert picked_rows(parts, [np.arange(0), np.arange(2)], space, rng, label="y")["x"].tolist() == [100, 0]


def test_a_class_without_any_value_gets_those_of_similar_rows(rng):
    y = rng.integers(3, size=N)
    z = rng.normal(size=N)
    x = imputed({**noise(rng), "x": rng.normal(3 * z), "y": y, "z": z}, {"x": y == 2}, rng, "y")["x"]
    assert_standard_normal((x - 3 * z)[y == 2])


def test_a_numeric_target_keeps_its_correlation(rng):
    y = rng.normal(size=N)
    missing = half(rng)
    x = imputed({**noise(rng), "x": rng.normal(0.8 * y, 0.6), "y": y}, {"x": missing}, rng)["x"]
    fisher = np.arctanh(np.corrcoef(x[missing], y[missing])[0, 1])
    assert fisher == pytest.approx(np.arctanh(0.8), abs=4 * np.sqrt(REUSE / missing.sum()))


def test_the_numbers_of_categories_are_no_distances(rng):
    group = rng.integers(12, size=N)
    means = 5.0 * rng.permutation(12)[group]
    codes = {f"code {k}": rng.integers(40, size=N) for k in range(3)}
    missing = half(rng)
    x = imputed({**codes, "group": group, "x": rng.normal(means)}, {"x": missing}, rng)["x"]
    assert_standard_normal((x - means)[missing])


def test_a_relation_that_is_not_linear_stays(rng):
    z = rng.uniform(-1, 1, N)
    missing = half(rng)
    x = imputed({**noise(rng), "x": rng.normal(10 * z**2), "z": z}, {"x": missing}, rng)["x"]
    assert_standard_normal((x - 10 * z**2)[missing])


def test_an_interaction_of_few_columns_stays(rng):
    a, b = rng.integers(2, size=(2, N))
    missing = half(rng)
    x = imputed({"a": a, "b": b, "x": rng.normal(6.0 * (a ^ b))}, {"x": missing}, rng)["x"]
    assert_standard_normal((x - 6 * (a ^ b))[missing])


def test_values_that_are_missing_together_keep_their_relation(rng):
    a = rng.normal(0, 3, N)
    missing = half(rng)
    rows = imputed({**noise(rng), "a": a, "b": rng.normal(a)}, {"a": missing, "b": missing}, rng)
    assert_standard_normal((rows["b"] - rows["a"])[missing])


@pytest.mark.parametrize("shape", [(), (8, 8)])
def test_missing_labels_of_separate_classes_are_recovered(shape, rng):
    y = rng.integers(3, size=N)
    x = rng.normal(np.multiply.outer(np.array([0.0, 40.0, 20.0])[y], np.ones(shape)))
    np.testing.assert_array_equal(imputed({**noise(rng), "x": x, "y": y}, {"y": half(rng)}, rng, "y")["y"], y)


def test_constant_columns_a_single_donor_and_an_absent_variable(rng):
    columns = {"same": np.ones((4, 40)), "x": np.arange(4.0) + 1, "absent": np.ones(4), "y": np.zeros(4, int)}
    rows = imputed(columns, {"x": np.arange(4) > 0, "absent": np.ones(4, bool)}, rng, "y")
    assert (rows["x"].tolist(), rows["absent"].tolist()) == ([1] * 4, [0] * 4)


def test_the_seed_decides_between_equal_donors():
    def fill(seed):
        return imputed(
            {"x": np.arange(40.0), "y": np.zeros(40, int)}, {"x": np.arange(40) < 20}, np.random.default_rng(seed)
        )

    assert fill(0) == fill(0) != fill(1)


@pytest.mark.slow
def test_a_large_table_uses_donors_from_all_its_rows():
    rng = np.random.default_rng(0)
    n = 50_000
    y = rng.integers(2, size=n)
    missing = half(rng, n)
    x = imputed({**noise(rng, 10, n), "x": rng.normal(6.0 * y), "y": y}, {"x": missing}, rng, "y")["x"]
    assert_standard_normal((x - 6 * y)[missing])
    assert len(set(x[missing])) > missing.sum() / REUSE


class Resampler:
    def fit(self, frame):
        self.frame = frame

    def sample(self, n):
        return self.frame.sample(n, replace=True)


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings", [{"model.kind": Resampler}, {"model.kind": "synthesizer", "model.options.make": Resampler}]
)
def test_a_synthesizer_in_a_game_imputes_within_the_classes(settings):
    rng = np.random.default_rng(0)
    x = rng.permutation(N) + 0.5  # Only the last digit of a value shows its class.
    table = pd.DataFrame(
        {**noise(rng, 3), "x": np.where(half(rng), np.nan, x), "y": np.where(x % 2 < 1, "even", "odd")}
    )
    short = {"play.runner": "rounds", "play.moves": 1, "model.personal.kind": None, "after_play": []}
    run = ng.run_data(
        table.assign(site=np.resize(["a", "b"], N)), label="y", player="site", settings=short | settings, progress=False
    )
    rows = ng.generate(run, "a", rows=500).table()
    assert ((rows["x"] % 2 < 1) == (rows["y"] == "even")).all()
