"""The default predictor on protected arrays, which joins received class means with the covariance of its own rows."""

import numpy as np
import pytest
from sklearn.discriminant_analysis import LinearDiscriminantAnalysis

import nashgossip as ng
from nashgossip.agents import Source
from nashgossip.agents.models.ensemble.model import EnsembleClassifier
from nashgossip.games import Space, Variable


@pytest.mark.slow
def test_sites_with_one_class_each_come_near_a_pooled_linear_discriminant(tmp_path):
    rng = np.random.default_rng(0)
    y = np.arange(3200) % 4
    x = rng.normal(size=(len(y), 64)) + 0.3 * rng.normal(size=(4, 64))[y]
    x = x * np.arange(1, 65) ** -0.6 @ np.linalg.qr(rng.normal(size=(64, 64))).Q
    settings = {"data.holdout": 0, "data.test_share": 0, "play.baseline": False, "play.runner": "rounds"}
    data = {"x": x[:1600], "y": y[:1600], "site": y[:1600]}
    run = ng.run_data(data, label="y", player="site", settings=settings, out=tmp_path / "run", progress=False)

    pooled = LinearDiscriminantAnalysis().fit(x[:1600], y[:1600]).score(x[1600:], y[1600:])
    predicted = np.asarray(ng.predict(run, {"x": x[1600:]}, player="0")).argmax(axis=1)
    assert (predicted == y[1600:]).mean() > pooled - 0.05


@pytest.mark.parametrize("prior", ["fitted", "equal"])
def test_the_discriminant_keeps_the_prior_of_its_classifier(prior):
    rng = np.random.default_rng(0)
    space = Space((Variable("x", "real", (32,)), Variable("y", "categorical", categories=2)))

    def rows(*counts):
        y = np.repeat([0, 1], counts)
        return space.batch({"x": rng.normal(size=(len(y), 32)) + 0.5 * y[:, None], "y": y})

    stand_ins = [Source(rows(300, 0), 0.8, own=True), Source(rows(0, 300), 0.2)]
    model = EnsembleClassifier(space, "y", prior=prior)
    model.learn(stand_ins, rng)
    model._use_own_covariance(stand_ins, [Source(rows(200, 0), 1.0, own=True)], rng)
    share = model.class_probabilities(rows(800, 200) if prior == "fitted" else rows(500, 500))[:, 1].mean()
    assert share == pytest.approx(0.2 if prior == "fitted" else 0.5, abs=0.05)
