"""`TreeModel` with declared rules, and with bad input under a privacy budget."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.agents import Source, TreeModel
from nashgossip.agents.models.trees import release
from nashgossip.games import Dataset, Privacy, Space
from nashgossip.games.data.partition.private_rows import by_variables
from nashgossip.games.privacy import noise_multiplier

COLUMNS = {
    "age": {"kind": "real", "bounds": [0, 99], "decimals": 0},
    "status": {"kind": "categorical", "categories": ["child", "single", "married"]},
    "income": {"kind": "log", "bounds": [1, 10_000], "decimals": 1, "gaps": True},
    "pupil": {"kind": "binary"},
    "start": {"kind": "count", "bounds": [0, 400]},
    "middle": {"kind": "real", "bounds": [0, 400], "decimals": 1},
    "end": {"kind": "real", "bounds": [0, 400], "decimals": 0},
}
RULES = [
    "if age < 15 then status is child and income is missing",
    "if age >= 15 then status is not child and income is not missing",
    "if status is married and pupil is 1 then income < 500",
    "start <= middle and middle < end",
]


def people(n, seed=0):
    rng = np.random.default_rng(seed)
    age, start, pupil = rng.integers(0, 75, n), rng.integers(0, 380, n), rng.integers(0, 2, n)
    status = np.where(age < 15, "child", rng.choice(["single", "married"], n))
    income = np.where(age < 15, np.nan, rng.uniform(1, np.where(pupil, 499, 9000)).round(1))
    times = {"start": start, "middle": start + rng.uniform(0, 5, n).round(1), "end": start + rng.integers(6, 12, n)}
    return pd.DataFrame({"age": age, "status": status, "income": income, "pupil": pupil, **times})


def broken(rows):
    """The rules, written out independently of the package."""
    child = rows.age < 15
    wrong = (child != (rows.status == "child")) | (child != rows.income.isna())
    wrong |= (rows.status == "married") & (rows.pupil == 1) & (rows.income >= 500)
    return int((wrong | (rows.start > rows.middle) | (rows.middle >= rows.end)).sum())


def loaded(frame, rules=RULES):
    return Dataset.of(frame, "status", schema={"columns": COLUMNS, "rules": rules}, model_gaps=True)


def sources(data, weight=1.0):
    parts = (data.batch,) if data.gaps is None else by_variables(data.batch, ~data.gaps)
    return [Source(part, weight * len(part) / len(data), own=True) for part in parts]


def fitted(data, epsilon=np.inf):
    model = TreeModel(data.batch.space, label="status", faithful=len(data) < 5, privacy=Privacy(epsilon, seed=1))
    model.learn(sources(data), np.random.default_rng(0))
    return model


def shuffled(frame):
    rng = np.random.default_rng(1)
    return frame.apply(lambda column: rng.permutation(column.to_numpy()))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("rows", "epsilon"), [(1, np.inf), (30, np.inf), (5, 0.1), (1000, 1.0)])
@pytest.mark.parametrize("spoil", [lambda frame: frame, shuffled], ids=["valid", "broken"])
def test_generated_and_completed_rows_keep_the_rules(rows, epsilon, spoil):
    data, rng = loaded(spoil(people(rows))), np.random.default_rng(0)
    model = fitted(data, epsilon)
    assert broken(data.table(model.generate(500, rng))) == 0
    others = loaded(people(8, seed=5)).batch
    for names in (["age", "middle"], ["status", "end"], ["income (gap)"]):
        given = others.restrict(Space(tuple(others.space[name] for name in names)))
        whole = model.complete(given, rng)
        assert whole.restrict(given.space) == given
        assert broken(data.table(whole)) == 0


@pytest.mark.slow
def test_rules_keep_the_share_of_the_rows_that_they_restrict():
    frame, rng = people(2000), np.random.default_rng(0)
    without, within = (data.table(fitted(data, 1.0).generate(4000, rng)) for data in (loaded(frame, []), loaded(frame)))
    assert broken(without) > 1000
    error = np.hypot(
        release._histogram_noise(7, noise_multiplier(1.0, 1e-5)) * np.sqrt(15) / 2000, np.sqrt(0.2 * 0.8 / 4000)
    )
    assert (within.age < 15).mean() == pytest.approx((frame.age < 15).mean(), abs=3 * error)


@pytest.mark.slow
def test_conditional_rows_keep_the_rules_and_a_forbidden_condition_is_named():
    data, rng = loaded(people(1000)), np.random.default_rng(0)
    model, space = fitted(data, 1.0), data.batch.space
    rows = data.table(model.generate_given(Space((space["status"],)).batch({"status": [0]}), 200, rng))
    assert (broken(rows), set(rows.status)) == (0, {"child"})
    married_baby = Space((space["age"], space["status"])).batch({"age": [-1.0], "status": [2]})
    with pytest.raises(ValueError, match="such rows break the declared rule 'if age < 15 then status is child"):
        model.generate_given(married_baby, 1, rng)


def test_rules_hold_for_a_column_that_the_player_lacks_and_after_rows_that_break_them():
    data, rng = loaded(people(200)), np.random.default_rng(0)
    model = TreeModel(data.batch.space)
    own = [
        Source(one.batch.restrict(Space(tuple(v for v in one.batch.space if v.name != "age"))), one.weight, own=True)
        for one in sources(data)
    ]
    model.learn(own, rng)
    rows = data.table(model.generate(500, rng))
    assert (broken(rows), set(rows.status)) == (0, {"child", "single", "married"})
    model.learn([*own, Source(loaded(shuffled(people(500))).batch, 9.0)], rng)
    assert broken(data.table(model.generate(500, rng))) == 0


def test_rules_that_no_row_can_keep_raise_an_error():
    data = loaded(people(50), ["start < middle and middle < end and end < start"])
    with pytest.raises(ValueError, match="the model finds no row that keeps 'start < middle"):
        fitted(data).generate(5, np.random.default_rng(0))


def test_rules_change_neither_the_measurements_nor_their_noise(monkeypatch):
    measured, denoised = [], release._denoised
    monkeypatch.setattr(release, "_denoised", lambda noisy, *rest: measured.append(noisy) or denoised(noisy, *rest))
    for rules in ([], RULES):
        fitted(loaded(shuffled(people(300)), rules), 1.0)
    assert len(measured) == 2 * (7 + 6)
    assert all(np.array_equal(a, b) for a, b in zip(measured[:13], measured[13:], strict=True))


@pytest.mark.slow
@pytest.mark.parametrize("rules", [[], RULES], ids=["plain", "rules"])
def test_with_the_release_fixed_other_private_rows_change_no_bit(rules):
    first, received = loaded(people(301), rules), Source(loaded(people(100, seed=9), rules).batch, 0.7)
    state = fitted(first, 1.0).state()
    tables = [people(301), people(301, seed=3).assign(age=20), shuffled(people(301, seed=4)).assign(end=1e9)]
    tables += [people(301).assign(income=np.where(np.arange(301) < k, np.nan, 5.0)) for k in (0, 1, 17, 100, 301)]
    results = []
    for frame in tables:
        model, rng = (
            TreeModel(first.batch.space, label="status", privacy=Privacy(1.0, seed=1)),
            np.random.default_rng(7),
        )
        model.load({"chain": None, "privacy": state["privacy"]})
        model.learn([*sources(loaded(frame, rules), 0.3), received], rng)
        message = model.generate(200, rng)
        results.append((message.digest(), model.log_density(message).tobytes(), rng.random()))
    assert len(set(results)) == 1
    assert fitted(loaded(tables[1], rules), 1.0).state()["privacy"]["released"][0].tobytes() != (
        state["privacy"]["released"][0].tobytes()
    )


def test_too_few_rows_for_the_budget_give_valid_rows():
    data = loaded(people(5))
    model = fitted(data, 0.1)
    assert model.rows_needed > 5
    assert data.table(model.generate(100, np.random.default_rng(0))).age.between(0, 99).all()


def test_values_outside_the_schema_are_reported_and_count_as_the_nearest_declared_ones():
    frame = people(300)
    outside, inside = (frame.copy() for _ in range(2))
    outside.loc[0, ["age", "status"]], inside.loc[0, ["age", "status"]] = (500, "widow"), (99, "child")
    data = loaded(outside)
    assert "cells of age: 1 outside its bounds, clipped" in data.notes
    assert "cells of status: 1 empty or outside the schema, replaced by 'child'" in data.notes
    first, second = (fitted(one, 1.0).generate(100, np.random.default_rng(0)) for one in (data, loaded(inside)))
    assert first == second
