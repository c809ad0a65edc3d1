"""The global generators are seeded for a user's code, in any thread and on any device, and are then restored."""

import random
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import numpy as np
import pytest
import torch

from nashgossip.agents.models.protocol import Request
from nashgossip.agents.models.seeding import global_states, seeded_call, seeded_globals


def draws():
    numbers = []
    for _ in range(3):
        time.sleep(0)  # Another thread may run here.
        numbers += [random.random(), np.random.random(), float(torch.rand(()))]  # noqa: NPY002
    return numbers


def seeded_draws(seed):
    with seeded_globals(seed):
        return draws()


def test_threads_get_the_numbers_of_their_own_seeds():
    before, seeds = global_states(), [0, 1, 2**63 + 5] * 5
    expected = list(map(seeded_draws, seeds))
    with ThreadPoolExecutor(4) as pool:
        assert list(pool.map(seeded_draws, seeds)) == expected
    assert not set(expected[0]) & set(expected[1])
    assert global_states() == before


def test_the_generators_of_all_devices_are_seeded_and_restored(monkeypatch):
    states = ["first", "second"]  # Two GPUs are imitated, each with its generator's state.
    devices = SimpleNamespace(
        device_count=lambda: 2, get_rng_state=states.__getitem__, set_rng_state=lambda s, k: states.__setitem__(k, s)
    )
    devices.manual_seed = devices.manual_seed_all = lambda seed: states.__setitem__(slice(None), [seed, seed])
    monkeypatch.setattr("nashgossip.agents.models.seeding.has_accelerator", lambda: True)  # Its answer is cached.
    monkeypatch.setattr(torch.accelerator, "current_accelerator", lambda: "cuda")
    monkeypatch.setattr(torch, "get_device_module", lambda accelerator: devices)
    with seeded_globals(7):
        assert states == [7, 7]
    assert states == ["first", "second"]


class Drawing:
    def learn(self, sources, rng):
        self.drawn = draws()


def test_each_call_gets_another_seed_even_if_the_model_ignores_its_generator():
    def two_calls():
        model, rng = Drawing(), np.random.default_rng(0)
        return [(Request(0, 0, model, "learn", [], rng).answer(), model.drawn)[1] for _ in range(2)]

    first, second = two_calls()
    assert first != second
    assert two_calls() == [first, second]


def test_a_model_that_uses_its_generator_gets_the_same_numbers_as_without_seeding():
    rng, numbers = np.random.default_rng(0), []
    for _ in range(3):
        with seeded_call(Drawing(), rng):
            numbers.append(rng.random())
    assert numbers == np.random.default_rng(0).random(3).tolist()


def test_the_noise_of_a_model_with_a_budget_is_not_made_guessable():
    model, noises = Drawing(), []
    model.accountant = object()
    for _ in range(2):
        with seeded_globals(0):  # Another player's call may have seeded them.
            Request(0, 0, model, "learn", [], np.random.default_rng(0)).answer()
        noises.append(model.drawn)
    assert noises[0] != noises[1]


@pytest.mark.slow
def test_a_function_that_imports_torch_is_seeded_too():
    code = """
from nashgossip.agents.models.seeding import seeded_result
def draw():
    import torch
    return float(torch.rand(()))
print(seeded_result(3, draw))
"""
    printed = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout
    assert float(printed) == float(torch.rand((), generator=torch.Generator().manual_seed(3)))


def test_a_model_may_start_threads_that_seed_too():
    class Threaded:
        def learn(self, sources, rng):
            pool = ThreadPoolExecutor(2)
            self.drawn = list(pool.map(seeded_draws, [1, 2], timeout=60))
            pool.shutdown()

    model = Threaded()
    Request(0, 0, model, "learn", [], np.random.default_rng(0)).answer()
    assert model.drawn == [seeded_draws(1), seeded_draws(2)]
