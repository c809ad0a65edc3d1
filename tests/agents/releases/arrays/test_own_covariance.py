"""The default predictor on protected arrays, which joins received class means with the covariance of its own rows."""

import numpy as np
import pytest
from sklearn.discriminant_analysis import LinearDiscriminantAnalysis

import nashgossip as ng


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
