"""A small version of the study benchmarks/studies/defaults: experiments that name only a file and a graph."""

import numpy as np
import pytest
from sklearn.datasets import load_digits, load_wine
from sklearn.discriminant_analysis import LinearDiscriminantAnalysis

from nashgossip.agents.models.encoding import Inputs
from nashgossip.agents.models.protocol import Source
from nashgossip.games import Space, Variable
from nashgossip.games.exchange.moments import LabelledRows
from nashgossip.runners import run_experiment

from ...cli.pictures import no_pictures as no_pictures


def accuracy(folder, x, y, **sections):
    """Plays on a path of three players with different classes. Every third row is a test row."""
    test = np.arange(len(y)) % 3 == 0
    arrays = {"x_train": x[~test], "y_train": y[~test], "owner_train": y[~test] % 3}
    np.savez(folder / "own.npz", **arrays, x_test=x[test], y_test=y[test])
    data = {"source": "npz", "file": str(folder / "own.npz"), "label": "y", "player": "owner", "test": {"part": "test"}}
    experiment = {"topology": {"generator": "path_graph", "arguments": {"n": 3}}, "data": data, **sections}
    return run_experiment(experiment, out=folder / "run").summary["accuracy"]["mean"]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("load", [load_wine, load_digits])
def test_defaults_are_as_accurate_as_a_linear_model_on_the_pooled_rows(load, tmp_path):
    x, y = load(return_X_y=True)
    test = np.arange(len(y)) % 3 == 0
    pooled = LinearDiscriminantAnalysis().fit(x[~test], y[~test]).score(x[test], y[test])
    error = np.sqrt(max(1 - pooled, 1 / test.sum()) / test.sum())
    assert accuracy(tmp_path, x, y) >= pooled - 2 * error


@pytest.mark.slow
@pytest.mark.parametrize("play", [{"samples": 200}, {"exchange": "fedavg", "moves": 5}])
def test_a_built_in_network_learns_pale_images(play, tmp_path):
    pytest.importorskip("torch")
    rng = np.random.default_rng(0)
    y = np.arange(600) // 200
    x = (230 + rng.normal(size=(600, 8, 8)) + 2 * rng.normal(size=(3, 8, 8))[y]).astype(np.uint8)
    personal = {"kind": "mlp", "options": {} if "exchange" in play else {"steps": 50}}
    assert accuracy(tmp_path, x, y, model={"personal": personal}, play=play) == 1


@pytest.mark.parametrize(("shape", "axes"), [((5,), 0), ((3, 6, 5), (0, 2, 3)), ((6, 5, 3), (0, 2, 3))])
def test_rows_and_pooled_moments_give_the_same_standardisation(shape, axes):
    rng = np.random.default_rng(0)
    space = Space((Variable("y", "categorical", categories=2), Variable("x", "real", shape)))
    rows = space.batch({"y": [0, 1] * 20, "x": rng.normal(9, 1, (40, *shape)) * rng.lognormal(size=shape)})
    found = Inputs(space, "y", standardise=True).fit([Source(rows, 1.0)]).inputs
    np.testing.assert_allclose(found.mean(axis=0), 0, atol=1e-5)
    np.testing.assert_allclose(found.std(axis=axes), 1, atol=1e-5)
    pooled = Inputs(space, "y", standardise=True)
    pooled.use_moments(LabelledRows.of([rows], list(space), "y", standardise=True).moments)
    np.testing.assert_allclose(pooled.encode(rows), found, atol=1e-5)
