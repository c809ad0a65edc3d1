"""`TreeModel` with declared rules, after each kind of release."""

from functools import partial

import numpy as np
import pandas as pd
import pytest

from nashgossip.agents import Source, TreeModel
from nashgossip.agents.releases.tables import marginals
from nashgossip.games import Dataset, Privacy, Space
from nashgossip.games.privacy import noise_multiplier

from ...single_player import respond, trained_player
from .test_trees import parts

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


def fitted(data, epsilon=np.inf):
    model = partial(TreeModel, data.batch.space, label="status")
    release = "public" if len(data) < 5 else None
    return trained_player(model, parts(data), release=release, privacy=Privacy(epsilon, seed=1)).model


def shuffled(frame):
    rng = np.random.default_rng(1)
    return frame.apply(lambda column: rng.permutation(column.to_numpy()))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(("rows", "epsilon"), [(1, np.inf), (30, np.inf), (200, 1.0), (1000, 1.0)])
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
        marginals._histogram_noise(7, noise_multiplier(1.0, 1e-5)) * np.sqrt(15) / 2000, np.sqrt(0.2 * 0.8 / 4000)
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
    own = tuple(part.restrict(Space(tuple(v for v in part.space if v.name != "age"))) for part in parts(data))
    player = trained_player(partial(TreeModel, data.batch.space), own)
    rows = data.table(player.model.generate(500, rng))
    assert (broken(rows), set(rows.status)) == (0, {"child", "single", "married"})
    respond(player, [Source(loaded(shuffled(people(500))).batch, 0.9)])
    assert broken(data.table(player.model.generate(500, rng))) == 0


def test_rules_that_no_row_can_keep_raise_an_error():
    data = loaded(people(50), ["start < middle and middle < end and end < start"])
    with pytest.raises(ValueError, match="the model finds no row that keeps 'start < middle"):
        fitted(data).generate(5, np.random.default_rng(0))
