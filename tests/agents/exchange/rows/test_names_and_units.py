"""A user's functions see the names and units of the user's data, or fail if they assume them."""

import numpy as np
import pandas as pd
import pytest

from nashgossip import run_data
from nashgossip.agents.exchange.rows.functions import MessageFunctionWarning
from nashgossip.topology import trust

SETTINGS = {"play.moves": 1, "play.samples": 100, "play.measure": 50, "play.baseline": False, "after_play": []}
SETTINGS |= {"play.runner": "rounds", "privacy.secret": False}


def patients():
    rng = np.random.default_rng(0)
    table = pd.DataFrame({"site": np.resize(["north", "south"], 200), "smoker": rng.choice(["no", "yes"], 200)})
    table["age"], table["grade"] = rng.integers(18, 90, 200), rng.choice([1, 2, 5], 200)
    table["fever"] = np.where(rng.random(200) < 0.2, np.nan, rng.normal(38, 1, 200).round(3))
    return table


def played(tmp_path, settings, data=None, **arguments):
    out = tmp_path / str(len(list(tmp_path.iterdir())))
    data = patients() if data is None else data
    return run_data(data, player="site", settings=SETTINGS | settings, out=out, progress=False, **arguments)


def young_smokers(context):
    more = context.model.generate(50, context.rng).restrict(context.rows.space)
    frame = pd.concat([context.rows.frame(), context.generate(50).frame(), more.frame()])
    return frame.query("smoker == 'yes' and age < 50")


def only_young_smokers(context):
    assert set(context.rows["smoker"]) == {"yes"}
    assert 10 < context.rows["age"].mean() < 50
    return context.rows


RAY = {"play.runner": "ray", "play.workers": 1, "play.mode": "synchronous"}


@pytest.mark.slow_after(3)
@pytest.mark.parametrize(
    ("settings", "epsilon"), [({}, None), ({"model.kind": "naive-bayes"}, None), ({}, 50.0), (RAY, 50.0)]
)
def test_receivers_get_what_a_filter_on_a_frame_has_kept(tmp_path, settings, epsilon):
    functions = {"gossip.send": young_smokers, "gossip.receive": only_young_smokers}
    assert played(tmp_path, settings | functions, epsilon=epsilon).summary["messages"]


def through_a_frame(context):
    return context.rows.frame()


@pytest.mark.parametrize("model", [{}, {"model.family": "product"}])
def test_the_way_through_a_frame_changes_nothing(tmp_path, model):
    data = patients().dropna() if model else patients()
    plain = played(tmp_path, model, data)
    changed = played(tmp_path, model | {"gossip.send": through_a_frame, "gossip.receive": through_a_frame}, data)
    pd.testing.assert_series_equal(changed.frame()["error_rms"], plain.frame()["error_rms"], check_exact=True)


def private_frame(context):
    own = context.private.frame()
    assert own.fever.isna().any()
    assert len(own.astype(object).merge(patients().astype(object)).drop_duplicates()) == len(own)
    return pd.concat([context.rows.frame(), own], ignore_index=True)


def test_private_rows_are_those_of_the_table_and_are_counted_in_a_frame(tmp_path):
    with pytest.warns(MessageFunctionWarning, match="put 160 of"):
        played(tmp_path, {"gossip.send": private_frame})


def rebuilt(context):
    return pd.DataFrame({name: context.private[name] for name in context.private.columns}).dropna()


def test_private_rows_that_are_built_anew_are_counted(tmp_path):
    with pytest.warns(MessageFunctionWarning, match="private rows"):
        played(tmp_path, {"gossip.send": rebuilt})


def as_batch(context):
    return context.rows.space.batch({"age": context.rows["age"]})


def test_a_batch_is_refused_because_its_units_are_unknown(tmp_path):
    with pytest.raises(RuntimeError, match="as_batch.*Batch"):
        played(tmp_path, {"gossip.send": as_batch}, patients()[["site", "age"]])


def bright(context):
    white = 255 if context.private["x"].max() > 1 else 1
    assert 0.7 * white < context.rows["x"].mean() < 0.9 * white
    assert set(context.private["x"].ravel()) == {0.6 * white, white}
    return context.rows.select(context.rows["y"] == 7)


@pytest.mark.parametrize("levels", [np.uint8([153, 255]), np.array([0.6, 1.0])])
def test_images_and_classes_keep_their_scale_and_numbers(tmp_path, levels):
    rng = np.random.default_rng(0)
    data = {"x": rng.choice(levels, (200, 4, 4)), "y": rng.choice([3, 7], 200), "site": np.arange(200) % 2}
    SEEN.clear()
    played(tmp_path, {"gossip.send": bright, "gossip.receive": noting}, data, label="y")
    assert [(levels.max(), {7})] * 2 == SEEN


SEEN = []


def noting(context):
    SEEN.append((context.private["x"].max(), set(context.rows["y"])))
    return context.rows


def compared(batch, name, value):
    """Compares by names, which must work, and then by the values of the batch."""
    assert (batch.named()["smoker"] == "yes").tolist() == (batch["smoker"] == 1).tolist()
    return batch[name] == value


def metric(context, **options):
    return compared(context.model.generate(9, context.rng), **options).mean()


def rule(context, **options):
    return compared(context.data[0], **options).mean(), context.alpha


def attack(context, name, value):
    compared(context.rows(9), name, value)


def score(rows, model, **options):
    return compared(rows, **options)


def hook(key, options):
    kinds = {name: {"kind": f"{__name__}:{name}", "options": options} for name in ("metric", "rule", "score")}
    return {
        "metric": {"play.metrics": {"own": kinds["metric"]}},
        "rule": {"alpha.rule": kinds["rule"]},
        "attack": {"conduct.players.north": {"kind": f"{__name__}:attack", **options}},
        "score": {"verifier": kinds["score"]},
    }[key]


@pytest.mark.parametrize(
    ("key", "name", "value"),
    [("metric", "smoker", "yes"), ("rule", "age", 60), ("attack", "grade", 2), ("score", "smoker", "yes")],
)
def test_functions_on_batches_cannot_compare_them_with_values_of_the_table(tmp_path, key, name, value):
    trust(__name__)
    with pytest.raises(RuntimeError, match=rf"named\(\)\['{name}'\]"):
        played(tmp_path, hook(key, {"name": name, "value": value}))
