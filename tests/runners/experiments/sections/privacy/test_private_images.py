"""Experiments in which the models of arrays have a privacy budget."""

import numpy as np
import pytest

from nashgossip.games.privacy import PrivacyWarning
from nashgossip.runners import generate, load_experiment, run_experiment
from nashgossip.runners.experiments.prepare import prepare

DIGITS = [
    "data={source: digits, test_share: 0.2, holdout: 0.0, split: {kind: label, options: {classes_per_player: 1}}}",
    "model.personal.options={steps: 150}",
    "play.samples=300",
]


@pytest.mark.slow
def test_a_cnn_learns_the_digits_of_others_from_private_images_on_a_ring(tmp_path):
    pytest.importorskip("torch")
    five = ["topology.arguments.n=5", "data.split.options.classes_per_player=2", "play.moves=4"]
    experiment = load_experiment(
        "private-images", [*DIGITS, *five, "budget=loose", "privacy.secret=false", "graph=ring"]
    )
    run = run_experiment(experiment, out=tmp_path / "run")
    assert (run.summary["privacy"]["epsilon_max"], run.summary["privacy"]["exhausted_networks"]) == (10.0, 0)
    assert run.summary["accuracy"]["mean"] > 0.5  # The players have six of the ten digits, and each has two.
    assert set(generate(tmp_path / "run", 0, rows=500).batches["0"]["label"]) == set(range(6))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("secret", [False, True])
@pytest.mark.parametrize("kind", ["low-rank-mixture", "naive-bayes"])
def test_own_arrays_play_with_bounds_with_a_clip_or_with_neither(kind, secret, tmp_path):
    rng = np.random.default_rng(0)
    y = rng.integers(2, size=1000)
    np.savez(tmp_path / "own.npz", x=rng.normal(size=(1000, 3)) + 4 * y[:, None] - 2, y=y)
    content = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "npz", "file": tmp_path / "own.npz", "label": "y", "test_share": 0.2},
        "model": {"kind": kind},
        "privacy": {"epsilon": 8.0, "secret": secret},
        "play": {"runner": "rounds", "moves": 1, "samples": 200, "measure": 0},
    }
    bounded = content | {"model": {"kind": kind, "options": {"bounds": {"x": [-8, 8]}}}}
    for k, declared in enumerate(
        (content, bounded, content | {"privacy": {**content["privacy"], "clip": 12.0, "secret": False}})
    ):
        assert run_experiment(declared, out=tmp_path / f"run-{k}").summary["accuracy"]["mean"] > 0.9


@pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")
def test_a_personal_model_trains_on_generated_rows_if_the_release_leaves_a_class_out(tmp_path):
    y = np.r_[np.arange(1000) % 2, [2] * 6]
    np.savez(tmp_path / "own.npz", x=np.random.default_rng(0).normal(size=(len(y), 3)) + 4 * y[:, None] - 2, y=y)
    content = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "npz", "file": tmp_path / "own.npz", "label": "y", "test_share": 0.2},
        "model": {"personal": {"kind": "naive-bayes", "own_rows": "generated"}},
        "privacy": {"epsilon": 2.0, "clip": 15.0, "secret": False},
        "play": {"runner": "rounds", "moves": 1, "samples": 200, "measure": 0},
    }
    assert run_experiment(content, out=tmp_path / "run").summary["accuracy"]["min"] > 0.9


def test_the_owner_is_warned_before_play_if_images_are_too_few():
    ready = prepare(
        load_experiment(
            "private-images", [DIGITS[0], "model.personal={}", "privacy.epsilon=0.1", "privacy.secret=false"]
        )
    )
    with pytest.warns(PrivacyWarning, match="privacy noise exceeds the signal of 10 players with fewer than"):
        ready.playthrough()
