"""`TreeModel` as a classifier: its class prior, and its independence of how a table is written."""

from functools import partial

import numpy as np
import pandas as pd
import pytest

from nashgossip.agents import Source, TreeModel
from nashgossip.games import Dataset, Space, Variable

from ....trees import frozen, through_a_file
from ...single_player import trained_player

SPACE = Space((Variable("x", "binary"), Variable("y", "categorical", categories=4)))
TRAINING_ROWS = 600


def uninformative(counts):
    """Returns rows whose input is independent of the class, so that the predictions equal the prior."""
    y = np.repeat(np.arange(4), counts)
    return SPACE.batch({"x": np.arange(len(y)) % 2, "y": y})


OWN = Source(uninformative([1000, 0, 0, 0]), 0.4, own=True)
RECEIVED = Source(uninformative([0, 750, 250, 0]), 0.6)


def trained(sources, **options):
    model = TreeModel(sources[0].batch.space, label="y", **options)
    model.learn(sources, np.random.default_rng(0))
    return model


@pytest.mark.parametrize(
    ("prior", "odds"), [("fitted", [40, 45, 15, 0]), ("received", [20, 75, 25, 0]), ("equal", [1, 1, 1, 0])]
)
def test_prior_survives_a_checkpoint_and_changes_no_generated_row(prior, odds, tmp_path):
    model = TreeModel(SPACE, label="y", prior=prior)
    model.load(through_a_file(trained([OWN, RECEIVED], prior=prior).state(), tmp_path))
    one_row = 1 / len(OWN.batch)
    assert model.class_probabilities(OWN.batch)[0] == pytest.approx(np.divide(odds, sum(odds)), abs=one_row)
    plain = trained([OWN, RECEIVED]).generate(50, np.random.default_rng(1))
    assert frozen(model.generate(50, np.random.default_rng(1))) == frozen(plain)


def test_training_alone_keeps_the_fitted_prior():
    alone = [RECEIVED._replace(own=True)]
    assert frozen(trained(alone, prior="equal").state()) == frozen(trained(alone).state())


@pytest.mark.parametrize(
    ("options", "message"),
    [({"prior": "flat"}, "prior is 'flat', expected 'fitted'"), ({"effect_scale": 0}, "is 0, expected a positive")],
)
def test_invalid_options_are_refused(options, message):
    with pytest.raises(ValueError, match=message):
        TreeModel(SPACE, **options)


def test_a_larger_effect_scale_mislabels_fewer_rows_of_separate_classes():
    x = np.r_[np.linspace(0, 1, 30), np.linspace(2, 3, 30)]
    rows = Dataset.of({"x": x, "y": np.where(x < 2, "a", "b")}, "y", model_gaps=True).batch

    def mislabelled(scale):
        model = trained([Source(rows, 1.0, own=True)], effect_scale=scale)
        return model.class_probabilities(rows)[np.arange(len(rows)), 1 - rows["y"]].mean()

    assert mislabelled(2.5) < mislabelled(1.0)


def people():
    rng = np.random.default_rng(0)
    y = rng.integers(3, size=2 * TRAINING_ROWS)
    columns = {
        "height": rng.normal(160 + 12 * y, 8).round(1),
        "visits": rng.poisson(40 + 15 * (y == 1)),
        "town": np.where(rng.random(len(y)) < 0.2 + 0.3 * y, "Oslo", "Rome"),
    }
    return pd.DataFrame(columns).assign(y=np.array(["a", "b", "c"])[y])


def accuracies(frame):
    """Returns the test accuracy of a protected model, and of one that learns only from the rows of the first."""
    rows = Dataset.of(frame, "y", model_gaps=True).batch
    test = rows.select(slice(TRAINING_ROWS, None))
    sender = trained_player(partial(TreeModel, rows.space, label="y"), rows.select(slice(TRAINING_ROWS))).model
    receiver = trained([Source(sender.generate(2000, np.random.default_rng(1)), 1.0)], prior="equal", effect_scale=2.5)
    return np.array([np.mean(m.class_probabilities(test).argmax(axis=1) == test["y"]) for m in (sender, receiver)])


@pytest.fixture(scope="module")
def original():
    return accuracies(people())


REWRITTEN = {
    "small numbers": lambda t: t.assign(height=t.height * 1e-9),
    "large numbers": lambda t: t.assign(height=t.height * 1e9, visits=t.visits * 1000),
    "inches with an offset": lambda t: t.assign(height=t.height / 2.54 - 1e4),
    "floats": lambda t: t.astype({"height": np.float32, "visits": np.float64}),
    "integers": lambda t: t.assign(height=(10 * t.height).round().astype(np.int16), visits=t.visits.astype(np.uint8)),
    "sorted rows": lambda t: pd.concat([t[:TRAINING_ROWS].sort_values(["y", "height"]), t[TRAINING_ROWS:]]),
    "reordered classes": lambda t: t.assign(y=t.y.replace({"a": "z"})),
}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("change", REWRITTEN)
def test_quality_does_not_depend_on_how_a_table_is_written(change, original):
    error = np.sqrt(original * (1 - original) / TRAINING_ROWS)
    assert (original > 0.75).all()
    assert (np.abs(accuracies(REWRITTEN[change](people())) - original) < error).all()
