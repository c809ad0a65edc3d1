"""A wrapped estimator gives the results of its own `fit` and `predict` on the same frame."""

import numpy as np
import pytest
from sklearn.base import clone
from sklearn.compose import make_column_transformer
from sklearn.ensemble import BaggingClassifier, RandomForestClassifier, VotingClassifier
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import FixedThresholdClassifier, GridSearchCV
from sklearn.naive_bayes import GaussianNB
from sklearn.neighbors import KNeighborsClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler
from sklearn.svm import SVC

from nashgossip.agents.models.encoding import Inputs
from nashgossip.agents.models.protocol import Source, own_sources, predicted_classes
from nashgossip.agents.models.scikit_learn.predictor import SklearnClassifier
from nashgossip.agents.models.seeding import seeded_globals
from nashgossip.games import Dataset, Space
from nashgossip.runners.storage.checkpoints import CheckpointStore

from .estimators import CASES, TRAINING_ROWS, Booster, patients, pipeline, with_first_column, with_gaps

TRAIN, TEST = slice(TRAINING_ROWS), slice(TRAINING_ROWS, None)


def read(table, **options):
    """Reads a table with variables that mark missing cells, so that one batch keeps the order of all rows."""
    return Dataset.of(table, "ill", model_gaps=True, **options)


def wrapped(estimator, data, rows=TRAIN):
    model = SklearnClassifier(estimator, data.batch.space, "ill", data.columns)
    model.learn([Source(data.batch.select(rows), 1.0)], np.random.default_rng(0))
    return model


def predictions(model, data, rows=TEST):
    """Returns the predicted labels as strings."""
    batch = data.batch.select(rows)
    words = next(column.words for column in data.columns if column.name == "ill")
    return [words[k] for k in predicted_classes(model, batch, model.class_probabilities(batch))]


def own_fit(model, estimator, x, y, **weights):
    """Fits the estimator itself, with the seed of the wrapped model."""
    own = clone(estimator)
    seed = model.state()["training"]["seed"]
    unset = [name for name, value in own.get_params().items() if name.endswith("random_state") and value is None]
    with seeded_globals(seed):
        return own.set_params(**dict.fromkeys(unset, seed)).fit(x, y, **weights)


@pytest.mark.slow_after(12)
@pytest.mark.parametrize("name", CASES)
def test_results_equal_those_of_the_estimator_also_after_loading(name, tmp_path):
    case = CASES[name]
    data = read(case.table, **case.options)
    model = wrapped(case.estimator, data)
    own = own_fit(model, case.estimator, case.features(TRAIN), case.table["ill"][TRAIN])
    expected = list(map(str, own.predict(case.features(TEST))))
    assert len(set(expected)) > 1
    assert predictions(model, data) == expected
    probabilities = model.class_probabilities(data.batch.select(TEST))
    if hasattr(own, "predict_proba"):
        assert probabilities == pytest.approx(own.predict_proba(case.features(TEST)), abs=1e-6)

    store = CheckpointStore(tmp_path, "personal")
    store.save(model.state(), 0)
    loaded = SklearnClassifier(case.estimator, data.batch.space, "ill")
    loaded.load(store.load(0))
    assert np.array_equal(loaded.class_probabilities(data.batch.select(TEST)), probabilities)


@pytest.mark.parametrize(
    "estimator",
    [
        LogisticRegression(class_weight={0: 1, 1: 6}),
        RandomForestClassifier(3),
        make_pipeline(StandardScaler(), SVC()),
        make_pipeline(SimpleImputer(), KNeighborsClassifier()),
        FixedThresholdClassifier(LogisticRegression(), threshold=0.2, pos_label=0),
    ],
    ids=["class-numbers", "forest", "scaler", "imputer", "threshold"],
)
def test_estimator_without_columns_gets_the_one_hot_matrix_and_class_numbers(estimator):
    data = read(with_gaps(patients()))
    model = wrapped(estimator, data)
    inputs = Inputs(data.batch.space, "ill")
    x, y, weights = inputs.fit([Source(data.batch.select(TRAIN), 1.0)])
    weighted = {"sample_weight": weights * len(y)} if isinstance(estimator, RandomForestClassifier) else {}
    own = own_fit(model, estimator, x, y, **weighted)
    assert predictions(model, data) == [("no", "yes")[k] for k in own.predict(inputs.encode(data.batch.select(TEST)))]
    assert model.state()["training"]["layout"] is None


def test_imputer_without_indicators_keeps_the_standardised_matrix():
    data = read(with_gaps(patients()).drop(columns="ward"))
    model = wrapped(make_pipeline(SimpleImputer(), KNeighborsClassifier()), data)
    assert predictions(model, data) == predictions(wrapped(KNeighborsClassifier(), data), data)


@pytest.mark.parametrize("labels", [(1, 2), ("no", "yes")])
def test_frozen_estimator_keeps_its_labels(labels):
    frozen = pytest.importorskip("sklearn.frozen")
    table = patients(labels)
    x, y = table.drop(columns="ill"), table["ill"]
    estimator = frozen.FrozenEstimator(pipeline().fit(x, y))
    for one in (estimator, FixedThresholdClassifier(estimator, threshold=0.2).fit(x, y)):
        assert predictions(wrapped(one, read(table)), read(table)) == list(map(str, one.predict(x[TEST])))


@pytest.mark.parametrize("classes", ["abc", "abcd"])
def test_margins_of_pairs_give_the_probabilities_of_margins_of_classes(classes):
    data = read(patients(tuple(classes)))
    pairs, single = (wrapped(SVC(decision_function_shape=shape), data) for shape in ("ovo", "ovr"))
    assert np.array_equal(pairs.class_probabilities(data.batch), single.class_probabilities(data.batch))


@pytest.mark.parametrize("kept", ["bc", "ac", "c"])
def test_player_may_lack_classes(kept):
    table = patients(("a", "b", "c"))
    data, rows = read(table), np.flatnonzero(table["ill"].isin(list(kept)))
    expected = predictions(wrapped(GaussianNB(), data, rows), data)
    assert set(expected) == set(kept)
    assert predictions(wrapped(Booster(), data, rows), data) == expected
    weighted = wrapped(LogisticRegression(class_weight={"a": 2, "b": 2}), data, rows)
    assert set(predictions(weighted, data)) == set(kept)


def test_default_positive_class_does_not_depend_on_the_order_of_a_schema():
    estimator = CASES["threshold"].estimator
    declared = read(patients(), schema={"columns": {"ill": {"kind": "categorical", "categories": ["yes", "no"]}}})
    inferred = read(patients())
    assert predictions(wrapped(estimator, declared), declared) == predictions(wrapped(estimator, inferred), inferred)


@pytest.mark.parametrize(
    "estimator",
    [VotingClassifier([("a", pipeline())], voting="soft"), BaggingClassifier(KNeighborsClassifier(), 2)],
    ids=["frame", "matrix"],
)
def test_weights_count_even_if_a_member_does_not_take_them(estimator):
    data = read(patients())
    sources = [Source(data.batch.select(np.flatnonzero(data.batch["ill"] == k)), w) for k, w in enumerate([0.95, 0.05])]
    model = SklearnClassifier(estimator, data.batch.space, "ill", data.columns)
    model.learn(sources, np.random.default_rng(0))
    assert predictions(model, data).count("yes") < predictions(wrapped(estimator, data), data).count("yes") / 2


def test_cells_that_the_estimator_refuses_become_the_typical_ones():
    table = patients()
    data, known = read(table), np.flatnonzero(table["ward"] != "south")
    model = wrapped(pipeline(), data, known)
    own = pipeline().fit(table.iloc[known], table["ill"].iloc[known])
    typical = table.replace({"south": table["ward"].iloc[known].mode()[0]})
    assert model.class_probabilities(data.batch) == pytest.approx(own.predict_proba(typical))
    lacking = data.batch.restrict(Space(tuple(v for v in data.batch.space if v.name != "age")))
    typical["age"] = table["age"].iloc[known].mean().round(1)
    assert model.class_probabilities(lacking) == pytest.approx(own.predict_proba(typical))

    model.learn(own_sources([data.batch.select(TRAIN), lacking.select(TEST)], 1.0), np.random.default_rng(0))
    filled = table.assign(age=table["age"].where(table.index < TRAINING_ROWS, table["age"][TRAIN].mean().round(1)))
    assert model.class_probabilities(data.batch) == pytest.approx(own.fit(filled, table["ill"]).predict_proba(table))


def test_positions_never_refer_to_the_one_hot_matrix():
    estimator = make_pipeline(make_column_transformer(("passthrough", [3, 8])), GaussianNB())
    with pytest.raises(ValueError, match=r"fails on a frame with the columns .*ward"):
        wrapped(estimator, read(patients()))


def test_positions_after_a_column_that_is_left_out_are_refused():
    with pytest.raises(ValueError, match=r"by position.*room"):
        wrapped(pipeline([0], [1, 3]), read(with_first_column("room", ["a", "b"]), drop=["room"]))


@pytest.mark.filterwarnings("ignore")
def test_failure_on_few_rows_does_not_lead_to_other_columns():
    table = patients()
    table.loc[0, "ward"] = "north"  # The fold without this row cannot encode it.
    search = GridSearchCV(pipeline([0], [1]), {"logisticregression__alpha": [1]}, cv=2, error_score="raise")
    with pytest.raises(ValueError, match=r"fails on a frame with the columns .*ward.*unknown categories"):
        wrapped(search, read(table))


def test_selected_column_that_is_left_out_is_refused():
    with pytest.raises(ValueError, match="selects the column id"):
        wrapped(pipeline(numbers=["id", "age"]), read(with_first_column("id", range(320))))
