"""Plain modules that start anew in each move."""

import numpy as np
import pytest

from nashgossip import generate, run_data
from nashgossip.agents.models.neural import ModuleModel

from .....plain_modules import GAN, Autoencoder, Lazy
from .....stored_states import through_store
from .test_module_model import IMAGES, images, rng


def samples(model):
    return model.generate(9, rng())["x"]


@pytest.mark.parametrize("module", [Autoencoder, Autoencoder(), GAN, Lazy])
@pytest.mark.parametrize("anew", [True, False])
def test_a_move_depends_on_earlier_ones_only_without_anew(module, anew):
    once, twice = (ModuleModel(IMAGES, module, steps=4, batch=8, anew=anew) for _ in range(2))
    twice.learn(images(1), rng(1))
    for model in (once, twice):
        model.learn(images(), rng(2))
    assert np.array_equal(samples(once), samples(twice)) == anew


def test_each_move_has_other_initial_weights_and_the_steps_of_the_first():
    model = ModuleModel(IMAGES, Autoencoder, steps=1, warmup=3, batch=8, rate=1e-9, anew=True)
    weights = []
    for move in range(2):
        model.learn(images(), rng(move))
        weights.append(next(model.network.parameters()).detach())
    assert not weights[0].allclose(weights[1], atol=1e-6)
    assert model.recorded_loss_curve()[-1][0] == 6


@pytest.mark.parametrize("module", [Autoencoder, GAN, Lazy])
def test_a_restored_model_generates_the_same_rows(module, tmp_path):
    model, restored = (ModuleModel(IMAGES, module, steps=4, batch=8, anew=True) for _ in range(2))
    model.learn(images(), rng(1))
    restored.load(through_store(model.state(), tmp_path))
    assert np.array_equal(samples(model), samples(restored))


def test_an_experiment_passes_the_option(tmp_path):
    data = {name: {"x": rng(seed).random((40, 8, 8))} for seed, name in enumerate("ab")}
    settings = {"model.kind": GAN, "model.options": {"steps": 2, "batch": 8}, "play.moves": 1}
    rows = []
    for anew in (False, True):
        run = run_data(data, settings=settings | {"model.options.anew": anew}, out=tmp_path / str(anew))
        rows.append(generate(run, rows=3).table())
    assert not rows[0].equals(rows[1])
