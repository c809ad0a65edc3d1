"""Networks stratify the class, and their noise within the class, alone and in stacks."""

import numpy as np
import torch

from nashgossip.agents.models.neural import HVAE, DependencyNetwork, stacked_models
from nashgossip.agents.models.neural.hvae_networks import Fast
from nashgossip.agents.models.neural.tensors import draw_classes, stratify_by, torch_stream, uniform
from nashgossip.games import Space, Variable
from nashgossip.games.messages.stratified import Stratified

IMAGE, LABEL = Variable("x", "binary", (6, 6)), Variable("c", "categorical", categories=4)
CPU = torch.device("cpu")


def stratified(seed):
    return Stratified(np.random.default_rng(seed))


def hvae(seed):
    return HVAE(IMAGE, {"z": 3}, label=LABEL, architecture=Fast(width=8), class_prior="uniform", seed=seed, chunk=40)


def test_a_stream_stratifies_within_groups_and_a_plain_one_is_unchanged():
    groups = torch.arange(12) % 2
    numbers = uniform((12,), stratify_by(torch_stream(stratified(0), CPU), groups))
    assert [sorted((6 * numbers[groups == k]).long().tolist()) for k in (0, 1)] == [[*range(6)]] * 2
    plain = torch_stream(np.random.default_rng(0), CPU)
    assert stratify_by(plain, groups) is plain


def test_each_entry_of_a_categorical_vector_is_stratified_by_itself():
    drawn = draw_classes(torch.full((20, 3, 4), 0.25), torch_stream(stratified(0), CPU))
    assert [torch.bincount(column).tolist() for column in drawn.T] == [[5] * 4] * 3


def test_an_hvae_generates_exact_class_shares_in_every_chunk():
    classes = hvae(0).generate(80, stratified(1))["c"]
    assert [np.bincount(chunk).tolist() for chunk in classes.reshape(2, 40)] == [[10] * 4] * 2


def test_a_dependency_network_stratifies_within_the_class():
    """The bits depend on the class alone, so their number in a class is within 1 of its expectation."""
    model = DependencyNetwork(Space((LABEL, Variable("b", "binary", (8,)))), sweeps=1)
    batch = model.generate(200, stratified(0))
    network, seen = model.network.network("b"), {name: torch.ones(200, dtype=torch.bool) for name in "cb"}
    with torch.no_grad():
        p = network.logits({"c": torch.tensor(batch["c"]).long(), "b": torch.zeros(200, 8)}, seen).sigmoid().numpy()
    assert np.abs(np.eye(4)[batch["c"]].T @ (batch["b"] - p)).max() <= 1


def test_a_stack_of_stratified_and_plain_players_generates_what_each_does_alone(monkeypatch):
    monkeypatch.setattr(stacked_models, "FEWEST", 2)
    models = [hvae(k) for k in range(3)]
    alone, stacked = ([np.random.default_rng(0), stratified(1), stratified(2)] for _ in range(2))
    found = models[0].at_once("generate", models, [(60, rng) for rng in stacked])
    for model, (batch,), one, other in zip(models, found, alone, stacked, strict=True):
        assert batch == model.generate(60, one)
        assert one.bit_generator.state == other.bit_generator.state
