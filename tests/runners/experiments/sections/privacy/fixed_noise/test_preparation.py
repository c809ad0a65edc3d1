"""How a privacy budget changes the preparation of a user's data: bounds, splits and declared variables."""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from nashgossip.games.privacy import PrivacyWarning
from nashgossip.runners import generate, load_experiment
from nashgossip.runners.experiments.conditions import ignored_in
from nashgossip.runners.experiments.prepare import prepare

N = 4000
TABLE = {"source": "table", "file": "rows.csv", "label": "illness", "holdout": 0}
ARRAYS = {"source": "npz", "file": "rows.npz", "label": "y", "holdout": 0}


def prepared(data, settings=None):
    content = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": data,
        "model": {"kind": "low-rank-mixture"},
        "privacy": {"epsilon": 4.0, "secret": False},
        "play": {"runner": "rounds", "moves": 1, "samples": 500, "measure": 0},
    }
    return prepare(load_experiment(content, settings))


def generated(run):
    steps = run.playthrough(keep_states=True)
    list(steps)
    return generate(steps.outcome(), 0, rows=2000)


SCALED = {"privacy.selection": 0}  # Undeclared columns are then standardised.


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("kind", "settings", "warning"),
    [
        ("real", {}, None),
        ("log", {}, None),
        ("real", {"model.kind": "naive-bayes"}, None),
        ("real", {"model.options.bounds": {"weight": [30, 200]}}, None),
        ("real", {"model.options.bounds": {"weight": [-1, 1]}}, "no effect on weight, which the schema bounds"),
        ("real", {"privacy.clip": 200}, "privacy.clip applies only to variables without bounds"),
        (None, {"model.options.bounds": {"weight": [30, 200]}}, None),
        (None, {"model.options.bounds": {"weight": [0, 200]}, "data.options.kinds": {"weight": "log"}, **SCALED}, None),
        (None, {"model.options.bounds": {"weight": [-4, 5]}, **SCALED}, "cannot hold its values"),
    ],
)
def test_generated_patients_have_the_weight_of_real_ones_however_it_is_bounded(kind, settings, warning):
    rng = np.random.default_rng(0)
    weights = rng.normal(80, 10, N).round(1)
    pd.DataFrame({"illness": rng.choice(["cold", "flu"], N), "weight": weights}).to_csv("rows.csv", index=False)
    schema = kind and {"columns": {"weight": {"kind": kind, "bounds": [30, 200], "decimals": 1}}}
    ready = prepared({**TABLE, "schema": schema}, settings)
    found = generated(ready).table()["weight"].astype(float)  # A stored run may have the settings that are refused.
    ignored = [message for key, message in ignored_in(ready.review).items() if key != "play.baseline"]
    assert [warning in message for message in ignored] == ([] if warning is None else [True])
    error = 10 / np.sqrt(500)  # of a message, which is the smallest sample on the way
    assert abs(found.mean() - 80) < 5 * error
    assert abs(found.std() - 10) < 5 * error


def test_images_of_bytes_need_no_bounds_and_accept_those_of_bytes():
    np.savez("rows.npz", x=np.random.default_rng(0).integers(256, size=(600, 3, 3), dtype=np.uint8), y=[0, 1] * 300)
    options = [{}, {"bounds": {"x": [0, 1]}}, {"bounds": {"x": [0, 255]}}]
    results = [generated(prepared(ARRAYS, {"model.options": one})) for one in options]
    assert len({batch.digest() for result in results for batch in result.batches.values()}) == 1


def test_a_private_player_waits_for_labels_only_if_their_absence_is_public():
    x = np.random.default_rng(0).random((400, 2)) > 0.5
    np.savez("rows.npz", x=x, y=np.r_[[np.nan] * 200, [0, 1] * 100], site=np.arange(400) // 200)
    np.savez("unlabelled.npz", x=x)
    by_site = {**ARRAYS, "player": "site"}
    with pytest.warns(PrivacyWarning, match=r"no training row has y at player 0, .* in data\.observed"):
        assert prepared(by_site).game.specs[0].awaits == ()
    assert prepared({**by_site, "observed": {"0": ["x"]}}).game.specs[0].awaits == ("y",)
    assert prepared(by_site, {"privacy": {"players": {"1": {"epsilon": 1}}, "secret": False}}).game.specs[0].awaits == (
        "y",
    )
    np.savez("rows.npz", x=x, y=[0, 1] * 200)
    assert prepared({**ARRAYS, "players": {"0": {"file": "unlabelled.npz"}}}).game.specs[0].awaits == ("y",)


def test_the_key_blind_chooses_the_split_with_and_without_a_budget():
    rng = np.random.default_rng(0)
    np.savez("rows.npz", x=rng.random((400, 8)) > 0.5, y=rng.integers(2, size=400))
    data = {**ARRAYS, "test_share": 0.2, "holdout": 0.2}

    def rows(data, **settings):
        return prepared(data, settings).game.specs[0].parts[0].digest()

    assert rows({**data, "blind": False}) == rows(data, privacy={})
    assert rows(data) == rows({**data, "blind": True}, privacy={}) != rows(data, privacy={})


@pytest.mark.parametrize(("line", "position", "rows"), [("Total,1", 299, 300), (",", 250, 300), ("", 250, 299)])
def test_a_line_with_cells_is_a_row_whatever_they_hold(line, position, rows):
    lines = ["Partial,0"] * 300
    lines[position] = line
    Path("rows.csv").write_text("\n".join(["illness,smoker", *lines]))
    columns = {"illness": {"kind": "categorical", "categories": ["Partial", "Total"]}, "smoker": {"kind": "binary"}}
    for blind, expected in ((None, rows), (False, 299)):
        game = prepared({**TABLE, "schema": {"columns": columns}, "blind": blind}).game
        assert sum(spec.rows for spec in game.specs.values()) == expected


def test_empty_labels_that_a_schema_would_fill_are_refused():
    pd.DataFrame({"illness": ["flu", None] * 100, "smoker": 1}).to_csv("rows.csv", index=False)
    columns = {"illness": {"kind": "categorical", "categories": ["cold", "flu"]}, "smoker": {"kind": "binary"}}
    with pytest.raises(ValueError, match="the label 'illness' has empty cells, .* `gaps: true`"):
        prepared({**TABLE, "schema": {"columns": columns}})
