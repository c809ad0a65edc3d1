"""A synthesizer receives standardised numbers unless it models counts, and its samples come back in their units."""

import networkx as nx
import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.agents import Source, SynthesizerModel, check_model
from nashgossip.games import Space, Variable
from nashgossip.games.variables.variable import COUNTS, Units
from nashgossip.runners import build_game

AGE = Variable("age", "count")
TABLE = Space((AGE, Variable("weight", "real", units=Units(0.1, 80.0, 12.0)), Variable("ill", "binary")))
N = 2000

pytestmark = pytest.mark.filterwarnings("error")


class Normal:
    def fit(self, frame):
        Normal.seen = frame
        self.mean, self.deviation = frame.mean(), frame.std(ddof=0)

    def sample(self, n):
        return np.random.normal(self.mean, self.deviation, (n, len(self.mean)))  # noqa: NPY002


class Poisson(Normal):
    def sample(self, n):
        return np.random.poisson(self.mean.clip(lower=0), (n, len(self.mean)))  # noqa: NPY002


class Clipping(Normal):
    def sample(self, n):
        return super().sample(n).clip(min=0)


class Rounding(Normal):
    def sample(self, n):
        return super().sample(n).round()


class Multinomial:
    def fit(self, frame):
        self.shares = np.bincount(frame["age"].to_numpy()) / len(frame)

    def sample(self, n):
        return pd.DataFrame({"age": np.random.choice(len(self.shares), n, p=self.shares)})  # noqa: NPY002


def patients():
    rng = np.random.default_rng(0)
    return TABLE.batch({"age": rng.poisson(54, 300), "weight": rng.normal(1, 0.5, 300), "ill": np.arange(300) % 2})


def trained(make, rows, **options):
    model = SynthesizerModel(rows.space, make=make, **options)
    model.learn([Source(rows, 1.0, own=True)], np.random.default_rng(0))
    return model


def assert_alike(made, real):
    assert made.mean() == pytest.approx(real.mean(), abs=4 * real.std() / np.sqrt(N))
    assert made.std() == pytest.approx(real.std(), abs=4 * real.std() * np.sqrt(1 / (2 * N) + 1 / (2 * len(real))))


def test_counts_are_standardised_and_other_columns_of_a_table_are_kept():
    rows = patients()
    model = trained(Normal, rows, standardise=True)
    assert (Normal.seen["age"].mean(), Normal.seen["age"].std(ddof=0)) == pytest.approx((0, 1))
    assert sorted(Normal.seen["weight"]) == sorted(rows["weight"])
    assert Normal.seen["ill"].dtype.kind == "u"
    assert_alike(model.generate(N, np.random.default_rng(1))["age"], rows["age"])


def test_a_model_that_is_built_by_hand_keeps_the_units():
    trained(Normal, patients())
    assert sorted(Normal.seen["age"]) == sorted(patients()["age"])


@pytest.mark.parametrize("make", [Poisson, Clipping, Rounding, Multinomial])
def test_a_model_of_counts_gets_counts_after_one_warning(make):
    rows = patients().restrict(Space((AGE,)))
    with pytest.warns(UserWarning, match="age"):
        model = trained(make, rows, standardise=True)
    restored = SynthesizerModel(rows.space, make=make, standardise=True)
    restored.load(model.state())
    made = model.generate(N, np.random.default_rng(1))
    assert_alike(made["age"], rows["age"])
    assert restored.generate(N, np.random.default_rng(1)) == made
    model.learn([Source(rows, 1.0)], np.random.default_rng(2))


def test_an_error_of_another_cause_is_raised_without_a_warning():
    class Broken(Normal):
        def fit(self, frame):
            raise KeyError("height")

    with pytest.raises(KeyError, match="height"):
        trained(Broken, patients(), standardise=True)


def test_a_state_of_an_earlier_version_continues_on_unscaled_counts():
    old = trained(Normal, patients())
    model = SynthesizerModel(TABLE, make=Normal, standardise=True)
    model.load({key: old.state()[key] for key in ("training", "seed")})
    assert model.generate(9, np.random.default_rng(1)) == old.generate(9, np.random.default_rng(1))
    model.learn([Source(patients(), 1.0)], np.random.default_rng(2))
    assert Normal.seen["age"].min() > 20


def test_arrays_become_columns_and_come_back():
    label, image = Variable("y", "categorical", categories=2), Variable("x", "real", (1, 2), units=COUNTS)
    x = np.random.default_rng(0).poisson([3, 500], (200, 1, 2))
    rows = Space((label, image)).batch({"y": np.arange(200) % 2, "x": x})
    model = trained(Normal, rows, standardise=True)
    assert list(Normal.seen) == ["y", "x 0", "x 1"]
    made = model.generate(N, np.random.default_rng(1))["x"]
    assert_alike(made[:, 0, 1], x[:, 0, 1])
    assert (made == made.round().clip(min=0)).all()
    completed = model.complete(rows.restrict(Space((label,))).select(slice(5)), np.random.default_rng(2))
    assert completed["y"].tolist() == [0, 1, 0, 1, 0]
    assert completed["x"][:, 0, 1].min() > 300


@pytest.mark.slow
def test_a_standardising_model_plays_by_the_protocol():
    space = Space((AGE, Variable("x", "real", (2,))))
    assert "resumes" in check_model(lambda: SynthesizerModel(space, make=Normal, rows=300, standardise=True))


@pytest.mark.slow
@pytest.mark.filterwarnings("default")
@pytest.mark.parametrize("as_arrays", [False, True])
def test_a_class_in_an_experiment_gets_standardised_ages(as_arrays, tmp_path):
    ages, ill = patients()["age"], patients()["ill"]
    data = (np.c_[ages, ages + 0.5], ill) if as_arrays else pd.DataFrame({"age": ages, "label": ill})
    settings = {"model.kind": Normal, "play.runner": "rounds", "play.moves": 1, "data.split.kind": "iid"}
    run = ng.run_data(data, label="label", graph="ring", settings=settings, out=tmp_path / "run")
    made = ng.generate(run, "0", rows=N).table().drop(columns="label").iloc[:, 0].astype(float)
    assert Normal.seen.drop(columns="label").iloc[:, 0].std(ddof=0) == pytest.approx(1)
    assert made.mean() == pytest.approx(ages.mean(), abs=ages.std())


@pytest.mark.slow
@pytest.mark.parametrize("model", [{"kind": Normal}, {"kind": "synthesizer", "options": {"make": Normal}}])
def test_an_experiment_gives_a_synthesizer_standardised_counts(model):
    data = {"source": pd.DataFrame({"age": patients()["age"], "y": patients()["ill"]}), "label": "y"}
    keys = {"data": data, "topology": nx.path_graph(2), "model": model}
    spec = build_game(ng.runners.load_experiment(keys)).specs[0]
    spec.model().learn([Source(spec.parts[0], 1.0, own=True)], np.random.default_rng(0))
    assert Normal.seen["age"].min() < 0


def test_labels_of_arrays_come_back_among_those_of_the_training_rows():
    space = Space((Variable("y", "categorical", categories=12), Variable("x", "real", (2,))))
    rows = space.batch({"y": np.tile([3, 7, 11], 20), "x": np.zeros((60, 2))})
    assert set(trained(Normal, rows).generate(N, np.random.default_rng(1))["y"]) == {3, 7, 11}
