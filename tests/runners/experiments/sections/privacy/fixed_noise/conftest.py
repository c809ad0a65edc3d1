"""Holds the noisy answers of all privacy mechanisms fixed, so that any other use of the private rows shows."""

import copy

import numpy as np
import pytest


class Answers:
    """Records the noisy answers of one run, and gives the same answers to later runs, whatever their rows are."""

    def __init__(self):
        self.recorded = []
        self._replayed = None

    def rewind(self):
        self._replayed = iter(self.recorded)

    def __call__(self, noisy):
        if self._replayed is None:
            self.recorded.append(copy.deepcopy(noisy))
            return noisy
        answer = next(self._replayed, None)
        if answer is None or np.shape(answer) != np.shape(noisy):  # Another query was asked, which the messages show.
            return noisy
        return copy.deepcopy(answer)


@pytest.fixture
def answers(monkeypatch):
    """The `Answers` of exponential families, trees and mixtures. Their other random numbers have a fixed seed."""
    fixed = Answers()

    def mechanism(rng):
        return lambda exact, deviation: fixed(exact + deviation * rng.standard_normal(exact.shape))

    monkeypatch.setattr("nashgossip.games.privacy.noise_generator", lambda *_: np.random.default_rng(0))
    monkeypatch.setattr("nashgossip.games.releases.selection.noise_generator", lambda *_: np.random.default_rng(0))
    monkeypatch.setattr("nashgossip.games.privacy.gaussian_mechanism", mechanism)
    return fixed


@pytest.fixture
def gradients(answers, monkeypatch):
    """The `Answers` of DP-SGD, which are the noisy gradients."""
    from opacus.optimizers import DPOptimizer

    add_noise = DPOptimizer.add_noise

    def add_fixed_noise(optimizer):
        add_noise(optimizer)
        for parameter in optimizer.params:
            parameter.grad = answers(parameter.grad)

    monkeypatch.setattr(DPOptimizer, "add_noise", add_fixed_noise)
    monkeypatch.setattr("nashgossip.agents.models.neural.steps.noise_generator", lambda *_: np.random.default_rng(0))
    return answers


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
