"""However a module is written, a player sends in a group of twenty what it sends alone, on every engine."""

from collections import Counter, deque
from functools import cache, partial
from weakref import WeakKeyDictionary

import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents import Source
from nashgossip.agents.deferred_calls import call_model, run_batched
from nashgossip.agents.models.neural import ModuleModel
from nashgossip.agents.models.neural.population.corrections import CORRECTIONS
from nashgossip.agents.models.protocol import Request
from nashgossip.games import Space, Variable

from . import games
from .games import GROUP
from .ways import BETAS, SIZE, WAYS, PadsItsTokens, Plain

SPACE = Space((Variable("x", "real", (SIZE,)),))


def group(module, device="cpu", **options):
    """Returns the players of one class, or of a function of the player's number."""
    make = (lambda k: module) if isinstance(module, type) else module
    options |= {"steps": 2, "batch": 8, "rate": 0.3, "tries": False, "device": device}
    return [ModuleModel(SPACE, make(k), seed=k, **options) for k in range(GROUP)]


def move(model, k, number):
    rng = np.random.default_rng([k, number])
    rows = SPACE.batch({"x": rng.exponential(size=(12, SIZE)) @ rng.normal(size=(SIZE, SIZE))})
    call_model(Request(k, number, model, "learn", [Source(rows, 1.0, own=True)], rng))
    return call_model(Request(k, number, model, "generate", 6, rng))


def together(models, number):
    return [
        rows["x"] for rows in run_batched({k: partial(move, one, k, number) for k, one in enumerate(models)}).values()
    ]


def assert_same_messages(stacked, alone, moves=range(2)):
    for number in moves:
        expected = [move(model, k, number)["x"] for k, model in enumerate(alone)]
        np.testing.assert_allclose(together(stacked, number), expected, atol=1e-3)


def reasons(models):
    return {model._computation().why_alone for model in models}


@pytest.mark.slow_after(4)
@pytest.mark.parametrize("name", sorted(WAYS, key=lambda name: name not in ("Plain", "KeepsItsLastRows")))
def test_a_group_sends_what_each_player_sends_alone(name):
    module, stacks, _ = WAYS[name]
    models = group(module)
    assert_same_messages(models, group(module))
    assert (reasons(models) == {None}) == stacks


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        {"play.runner": "rounds"},
        {"play.runner": "virtual", "network.compute.kind": "exponential"},
        {"play.runner": "ray", "play.workers": 1, "play.mode": "synchronous", "cluster.players_per_actor": 1000},
    ],
    ids=lambda settings: settings["play.runner"],
)
def test_players_without_incoming_edges_send_what_they_send_alone(settings, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run = games.played(WAYS, settings, device="cpu")
    games.assert_sent_as_alone(run, in_rounds=settings["play.runner"] != "virtual")
    networks = run.summary["networks"]
    assert networks["stacked"] == GROUP * sum(way.stacks for way in WAYS.values())
    assert networks["stacked"] + sum(networks["alone"].values()) == GROUP * len(WAYS)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "options", "line"),
    [
        ("Plain", {}, "networks: 20 on cpu; 20 stacked\n"),
        ("Plain", {"stacked": False}, "0 stacked; 20 alone, because the option stacked is false"),
        ("ListsAParameter", {}, "20 alone, because ListsAParameter.penalised holds"),
    ],
)
def test_a_run_says_how_many_players_were_stacked_or_why_not(name, options, line, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert line in str(games.played([name], {"play.runner": "rounds"}, device="cpu", **options))


class WithCriterion(Plain):
    def __init__(self, criterion):
        super().__init__()
        self.criterion = criterion

    def loss(self, x):
        return self.criterion(self.decode(self.encoder(x)), x)


def test_objects_that_differ_in_a_function_are_not_stacked_together():
    objects = [WithCriterion(nn.functional.l1_loss if k < 3 else nn.functional.mse_loss) for k in range(GROUP)]
    models = group(objects.__getitem__)
    assert_same_messages(models, group(objects.__getitem__))
    assert reasons(models[3:]) == {None}
    assert None not in reasons(models[:3])


def test_a_module_that_changes_between_moves_leaves_its_stack():
    models, alone = (group(lambda k: WithCriterion(nn.functional.mse_loss)) for _ in range(2))
    for one, other in zip(models, alone, strict=True):
        other.load(one.state())
    assert_same_messages(models, alone, [0])
    models[0].network.criterion = alone[0].network.criterion = nn.functional.l1_loss
    assert_same_messages(models, alone, [1])


GAINS = {}


class HiddenReference(Plain):
    """No inspection of its attributes finds its gain."""

    def decode(self, z):
        return GAINS.get(self, 1.0) * self.decoder(z)


def test_each_player_in_turn_is_compared_with_the_stack():
    models, alone = group(HiddenReference), group(HiddenReference)
    assert_same_messages(models, alone)
    assert [k for k, one in enumerate(models) if one._placed.instance.member.checks["training"]] == [9, 10]
    assert reasons(models) == {None}
    GAINS.update(dict.fromkeys((one.network for one in (*models, *alone)), 2.0))
    assert_same_messages(models, alone, range(2, 4))
    (reason,) = reasons(models)
    assert "differed from those alone (earlier stacks may have too" in reason


def test_the_first_comparison_finds_a_fault_of_vmap_that_spares_the_first_player(monkeypatch):
    monkeypatch.setitem(CORRECTIONS, nn.functional.embedding, nn.functional.embedding)
    assert_same_messages(group(PadsItsTokens), group(PadsItsTokens))


COUNTS = {"strong": Counter(), "weak": WeakKeyDictionary(), "id": Counter()}


class CountsOutside(Plain):
    def __init__(self, table, delay):
        super().__init__()
        self.table, self.delay = table, delay

    def loss(self, x):
        key = id(self) if self.table == "id" else self
        steps = COUNTS[self.table][key] = COUNTS[self.table].get(key, 0) + 1
        return super().loss(x) + max(steps - self.delay, 0) * self.encoder(x).square().sum(1)


@pytest.mark.parametrize(("table", "delay"), [("strong", 2), ("weak", 2), ("id", 0)])
def test_a_module_with_a_counter_outside_itself_plays_alone(table, delay):
    models, alone = (group(CountsOutside, options={"table": table, "delay": delay}) for _ in range(2))
    assert_same_messages(models, alone)
    assert None not in reasons(models)


class SharesABank(Plain):
    """Only its loss reads the rows of other instances."""

    bank = deque(maxlen=4)  # noqa: RUF012

    def loss(self, x):
        self.bank.append(x)
        return super().loss(x - torch.cat(list(self.bank)).mean(0))


LOG, NOISE = [], np.random.default_rng(0)


class SharesOnlyALogAndConstants(Plain):
    def loss(self, x):
        loss = super().loss(x * gains() * BETAS[:SIZE].to(x)).mean() * NOISE.random()
        LOG.append(loss.detach())
        return loss


@cache
def gains():
    return torch.linspace(1, 2, SIZE)


def test_instances_may_share_a_log_a_generator_and_constants():
    assert move(ModuleModel(SPACE, SharesOnlyALogAndConstants, steps=2, device="cpu"), 0, 0)["x"].shape == (6, SIZE)


class SharesAList(Plain):
    seen = []  # noqa: RUF012

    def loss(self, x):
        self.seen.append(x)
        return super().loss(x)

    def sample(self, n):
        return self.seen[-1][:n] + super().sample(n)


class SharesATensor(Plain):
    mean = torch.zeros(SIZE)

    def loss(self, x):
        self.mean.lerp_(x.mean(0), 0.1)
        return super().loss(x)

    def sample(self, n):
        return self.mean + super().sample(n)


class SharesALayer(Plain):
    def __init__(self, activation=nn.PReLU()):  # noqa: B008
        super().__init__()
        self.decoder = nn.Sequential(activation, self.decoder)


@pytest.mark.parametrize(
    ("module", "shared"),
    [
        (SharesABank, "tensors"),
        (SharesAList, "state"),
        (SharesATensor, "state"),
        (SharesALayer, "the parameter decoder.0"),
    ],
)
def test_instances_that_share_what_they_learn_are_refused(module, shared):
    with pytest.raises(ValueError, match=f"all instances of {module.__name__} share {shared}"):
        ModuleModel(SPACE, module)
