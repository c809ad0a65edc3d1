"""Generators classify a player's own population with its class prior."""

from functools import partial

import numpy as np
import pytest
from scipy.special import softmax

from nashgossip.agents import ExponentialFamilyModel, Source
from nashgossip.agents.metrics.scoring.comparison import compare
from nashgossip.agents.metrics.scoring.own_population import class_counts, for_own_population
from nashgossip.agents.models.mixture.model import LowRankMixtureModel
from nashgossip.agents.models.tables import JointTable, NaiveBayesModel
from nashgossip.agents.models.trees.model import TreeModel
from nashgossip.games import Space, Variable, family_for

LABEL = Variable("c", "categorical", categories=3)
INPUTS = Space((Variable("x", "real", (2,)),))
SPACE = Space((LABEL, *INPUTS))


def rows(counts, seed):
    classes = np.repeat(np.arange(3), counts)
    x = np.random.default_rng(seed).normal(0.5 * classes[:, None], size=(len(classes), 2))
    return SPACE.batch({"c": classes, "x": x})


OWN, RECEIVED, HELD_OUT = rows([90, 10, 0], 0), rows([20, 80, 200], 1), rows([270, 30, 0], 2)
NEW = HELD_OUT.restrict(INPUTS)
COUNTS = class_counts([OWN], "c")
FITTED = 0.2 * COUNTS / 100 + 0.8 * np.array([20, 80, 200]) / 300

MODELS = {
    "family": (lambda: ExponentialFamilyModel(family_for("class-conditional-gaussian", SPACE, label="c")), FITTED),
    "naive Bayes": (partial(NaiveBayesModel, SPACE, label="c", smoothing=1e-6), FITTED),
    "trees": (partial(TreeModel, SPACE, label="c"), FITTED),
    "trees with equal priors": (partial(TreeModel, SPACE, label="c", prior="equal"), np.full(3, 1 / 3)),
    "mixture": (partial(LowRankMixtureModel, SPACE, covariance="separate"), FITTED),
    "mixture under skew": (partial(LowRankMixtureModel, SPACE, covariance="shared"), np.full(3, 1 / 3)),
}


def trained(new_model):
    model = new_model()
    model.learn([Source(OWN, 0.2, own=True), Source(RECEIVED, 0.8)], np.random.default_rng(0))
    return model


@pytest.mark.parametrize(("new_model", "prior"), MODELS.values(), ids=MODELS)
def test_restored_model_replaces_the_prior_with_which_it_classifies(new_model, prior):
    model = new_model()
    model.load(trained(new_model).state())
    expected = softmax(np.log(model.class_probabilities(NEW) * (COUNTS + prior) / prior), axis=1)
    np.testing.assert_allclose(for_own_population(model, COUNTS).class_probabilities(NEW), expected, rtol=1e-5)


def test_own_prior_raises_accuracy_but_is_no_gain_by_itself():
    model = trained(MODELS["family"][0])
    overall = compare(model, model, [HELD_OUT], "held_out", "c")
    own = compare(model, model, [HELD_OUT], "held_out", "c", noisy=model, population=[OWN])
    assert own.get("accuracy").played > overall.get("accuracy").played
    assert own.get("log_likelihood").played == overall.get("log_likelihood").played
    assert all(gain.played == gain.alone == gain.alone_with_noise for gain in own.measured)


def test_model_trained_alone_keeps_its_probabilities():
    space = Space((Variable("b", "binary"), LABEL))
    private = space.batch({"b": [0, 0, 0, 1, 1], "c": [0, 0, 1, 0, 1]})
    model = JointTable(space)
    model.learn([Source(private, 1.0, own=True)], np.random.default_rng(0))
    own = for_own_population(model, class_counts([private], "c"))
    np.testing.assert_allclose(own.class_probabilities(private), model.class_probabilities(private))


def test_no_prediction_without_labels_or_without_a_stored_prior():
    model = trained(MODELS["trees"][0])
    assert for_own_population(model, class_counts([NEW], "c")) is None
    model.load({key: value for key, value in model.state().items() if key != "class_weights"})
    assert for_own_population(model, COUNTS) is None


class Constant:
    """A regressor that predicts one value for the overall population, and 1 for its own."""

    space = Space((Variable("y", "real"), *INPUTS))

    def __init__(self, value):
        self.value = value

    def predict_values(self, batch):
        return np.full(len(batch), self.value)

    def _for_own_population(self):
        return Constant(1.0)


def test_separate_predictor_is_scored_only_for_the_own_population():
    parts = [Constant.space.batch({"y": np.zeros(len(NEW)), "x": NEW["x"]})]
    models = Constant(3.0), Constant(2.0)
    assert compare(*models, parts, "test", "y").get("rmse").played == 3
    assert compare(*models, parts, "held_out", "y", population=parts).get("rmse").played == 1
