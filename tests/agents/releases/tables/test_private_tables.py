"""The release of a table with a declared schema under a budget: its noise, its one reading, and bad input."""

from functools import partial

import numpy as np
import pytest

from nashgossip.agents import Source, TreeModel
from nashgossip.agents.releases.choice import mechanism_of
from nashgossip.agents.releases.tables import marginals
from nashgossip.games import Dataset, Privacy
from nashgossip.games.privacy import noise_multiplier

from ....trees import frozen
from ...models.trees.test_tree_rules import RULES, loaded, people, shuffled
from ...models.trees.test_trees import parts, patients
from ...single_player import message, new_player, respond, stand_ins

SCHEMA = {
    "columns": {
        "age": {"kind": "real", "bounds": [0, 110], "decimals": 0},
        "city": {"kind": "categorical", "categories": ["Oslo", "Bergen", "Rome", "Milan"]},
        "country": {"kind": "categorical", "categories": ["NO", "IT"]},
    }
}


def clinic(frame):
    return Dataset.of(frame[["age", "city", "country"]], schema=SCHEMA, model_gaps=True)


def player_of(data, epsilon=1.0):
    model = partial(TreeModel, data.batch.space, label=data.label)
    return new_player(model, parts(data), privacy=Privacy(epsilon, 1e-5, seed=1))


def generated(data, n, epsilon=1.0):
    player = player_of(data, epsilon)
    player.open()
    return message(player, n)


def test_a_large_budget_keeps_the_means_and_the_dependence():
    frame = patients(3000)
    data = clinic(frame)
    rows = data.table(generated(data, 2000, 5.0))
    assert (rows.city.isin(["Oslo", "Bergen"]) == (rows.country == "NO")).mean() > 0.95
    assert rows.age.mean() == pytest.approx(frame.age.mean(), abs=2)


def test_the_private_rows_are_read_once():
    player = player_of(clinic(patients(300)))
    first = frozen(stand_ins(player))
    others = clinic(patients(300).assign(age=20))
    assert frozen(player.release.applied([Source(others.batch, 1.0, own=True)])) == first


def test_the_noise_of_all_releases_adds_up_to_the_budget(monkeypatch):
    """A row changes each released table by at most 1, so the values of 1/σ² must sum to that of the budget."""
    scales = []

    def recording(exact, deviation):
        scales.append(deviation)
        return exact

    monkeypatch.setattr("nashgossip.games.privacy.gaussian_mechanism", lambda rng: recording)
    player_of(clinic(patients(500))).open()
    assert len(scales) == 3 + 3 + 2
    assert sum(scale**-2 for scale in scales) == pytest.approx(noise_multiplier(1.0, 1e-5) ** -2)


def test_rules_change_neither_the_measurements_nor_their_noise(monkeypatch):
    measured, denoised = [], marginals._denoised
    monkeypatch.setattr(marginals, "_denoised", lambda noisy, *rest: measured.append(noisy) or denoised(noisy, *rest))
    for rules in ([], RULES):
        stand_ins(player_of(loaded(shuffled(people(300)), rules)))
    assert len(measured) == 2 * (7 + 6)
    assert all(np.array_equal(a, b) for a, b in zip(measured[:13], measured[13:], strict=True))


def measured(data):
    player = player_of(data)
    stand_ins(player)
    return player.state()["release"]


@pytest.mark.slow
@pytest.mark.parametrize("rules", [[], RULES], ids=["plain", "rules"])
def test_with_the_release_fixed_other_private_rows_change_no_bit(rules):
    release = measured(loaded(people(301), rules))
    received = Source(loaded(people(100, seed=9), rules).batch, 0.7)
    tables = [people(301), people(301, seed=3).assign(age=20), shuffled(people(301, seed=4)).assign(end=1e9)]
    tables += [people(301).assign(income=np.where(np.arange(301) < k, np.nan, 5.0)) for k in (0, 1, 17, 100, 301)]
    results = []
    for frame in tables:
        player = player_of(loaded(frame, rules))
        player.load({**player.state(), "release": release})
        respond(player, [received])
        sent = message(player, 200)
        results.append((sent.digest(), player.model.log_density(sent).tobytes(), player.streams["learn"].random()))
    assert len(set(results)) == 1
    assert measured(loaded(tables[1], rules))["released"][0].tobytes() != release["released"][0].tobytes()


def test_too_few_rows_for_the_budget_are_not_released_and_the_fewest_give_valid_rows():
    small = player_of(loaded(people(5)), 0.1)
    needed = mechanism_of(small.spec).rows_needed
    assert needed > 5
    assert small.release.applied(small.private_sources(1.0)) == []
    data = loaded(people(needed))
    assert data.table(generated(data, 100, 0.1)).age.between(0, 99).all()


def test_values_outside_the_schema_are_reported_and_count_as_the_nearest_declared_ones():
    frame = people(300)
    outside, inside = (frame.copy() for _ in range(2))
    outside.loc[0, ["age", "status"]], inside.loc[0, ["age", "status"]] = (500, "widow"), (99, "child")
    data = loaded(outside)
    assert "cells of age: 1 outside its bounds, clipped" in data.notes
    assert "cells of status: 1 empty or outside the schema, replaced by 'child'" in data.notes
    first, second = (generated(one, 100) for one in (data, loaded(inside)))
    assert first == second
