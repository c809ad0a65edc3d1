"""Every exchange of parameters learns with each of its options, on networks as people write them."""

from dataclasses import fields
from functools import partial
from inspect import signature

import numpy as np
import pytest

from nashgossip.agents import LowRankMixtureModel
from nashgossip.agents.models.neural.flow import FlowModel
from nashgossip.agents.personal.building import build_personal
from nashgossip.games import Exchange, ExchangeContext, Game, Personal, PlayerSpec, Space, Variable
from nashgossip.games.exchange.aggregation import aggregate
from nashgossip.games.exchange.methods import METHODS
from nashgossip.games.exchange.relay_sgd import RelaySGD
from nashgossip.runners import rounds
from nashgossip.topology import attach_alpha, generate_graph

from . import networks

SPACE = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (4, 4))))

PATTERNS = np.random.default_rng(0).normal([[[-1.0]], [[0.0]], [[1.0]]], 1.0, (3, 4, 4))

TRAINING = {
    "rate": 0.4,
    "horizon": 10,
    "steps": 1,
    "epochs": 1,
    "batch": 4,
    "momentum": 0.0,
    "weight_decay": 0.01,
    "proximal": 0.1,
    "fine_tune": 1.0,
    "bits": 8,
}
OF_METHODS = {"outer_momentum": 0.9, "aggregation": "geometric-median", "fraction": 0.5}


def settings():
    """Yields each method that merges parameters, without options and with each option that it takes."""
    for method, make in METHODS.items():
        if Exchange(method).forwards:
            continue
        yield method, {}
        for name in signature(make).parameters:
            yield method, {name: OF_METHODS[name]}
        for name in (one.name for one in fields(Exchange) if one.kw_only):
            if name != "bits" or not getattr(make, "needs_full_precision", False):  # Otherwise it is refused.
                yield method, {name: TRAINING[name]}


def cases():
    """The cases that found faults come first."""
    first = [("relay-sgd", {"outer_momentum": 0.9}), ("fedavg", {"bits": 8})]
    ordered = [*first, *(one for one in settings() if one not in first)]
    for kind in dict.fromkeys([networks.MixedUnits, *networks.EXACT, *networks.ROUNDED]):
        for method, options in ordered:
            yield pytest.param(kind, method, options, id=f"{kind.__name__}-{method}-{''.join(options)}")


def images(n):
    """A linear classifier tells all classes apart, and chance is a third."""
    rng = np.random.default_rng(n)
    classes = np.arange(n) % 3
    return SPACE.batch({"c": classes, "x": rng.normal(PATTERNS[classes], 0.3)})


def game_of(kind, exchange):
    player = partial(PlayerSpec, model=partial(LowRankMixtureModel, SPACE), personal=kind, exchange=exchange)
    graph = attach_alpha(generate_graph("ring", n=3), 0.4)
    return Game(graph, {k: player(data=images(n)) for k, n in enumerate((24, 30, 36))})


@pytest.mark.slow_after(2)
@pytest.mark.exhaustive_after(8)
@pytest.mark.parametrize(("kind", "method", "options"), list(cases()))
def test_the_network_learns(kind, method, options):
    local = {"batch": 12, "rate": 0.25} | ({} if "epochs" in options else {"steps": 2})
    game = game_of(kind, Exchange.of({"kind": method, "options": local | options}))
    moves = 40 if kind is networks.Recurrent else 10  # A stacked LSTM starts slowly.
    *_, last = rounds(game, seed=0, moves=moves, every=moves, keep_states=True)

    test = images(150)
    for view, state in zip(last.players, last.states.values(), strict=True):
        assert not view.rejected
        saved = state["exchange"]["network"]
        assert all(values.min() >= 0 for name, values in saved["network"].items() if name.endswith("running_var"))
        model = build_personal(Personal(kind), SPACE, "c", 0)
        model.load(saved)
        assert np.mean(model.class_probabilities(test).argmax(axis=1) == test["c"]) > 0.6


def statistics_of(state):
    return {name: values for name, values in state["exchange"]["network"]["network"].items() if "running" in name}


@pytest.mark.parametrize("method", ["d-psgd", "fedavg"])
def test_eight_bits_leave_the_batch_statistics_exact(method):
    def after_one_merge(bits):
        game = game_of(networks.MixedUnits, Exchange(method, steps=2, bits=bits))
        *_, last = rounds(game, seed=0, moves=1, keep_states=True)
        return statistics_of(last.states[0]), last.bytes / last.messages

    rounded, size = after_one_merge(8)
    exact, _ = after_one_merge(None)
    np.testing.assert_equal(rounded, exact)
    assert size == 203 + 4 * 7 + 4 * 48  # The trainable values, the scales of their tensors, and the statistics.


def test_outer_momentum_moves_the_parameters_but_not_the_buffers():
    method, buffers = RelaySGD(0.9), np.array([False, True])
    trained = np.array([4.0, 4.0])
    for move in range(1, 4):
        start = method(ExchangeContext(0, move, trained, 1.0, {}, {}, {}, np.random.default_rng(0), buffers=buffers))
        trained = start - 1
        ((sent, _),) = method.send(trained, [1]).values()
    np.testing.assert_allclose(sent, [4 - 1 - 1.9 - 2.71, 1])


def test_large_batch_statistics_do_not_hide_an_attacker_from_the_geometric_median():
    points = [np.array([0.0, 0.0]), np.array([0.1, 2e6]), np.array([50.0, 1e6])]  # The last one is the attacker's.
    assert aggregate("geometric-median", points, [1, 1, 1], np.array([False, True])) == pytest.approx([0.1, 1e6])


def test_the_buffers_of_a_generator_are_not_rounded_either():
    space = Space((Variable("x", "real", (2,)),))
    rows = [np.random.default_rng(k).normal(0, [1e-3, 1e3], (20, 2)) for k in range(2)]
    flow = partial(FlowModel, space, transforms=1, hidden=(4,), steps=1)
    specs = {k: PlayerSpec(model=flow, data=rows[k], exchange=Exchange("d-psgd", bits=8)) for k in range(2)}
    *_, last = rounds(Game(attach_alpha(generate_graph("path", n=2), 0.5), specs), seed=0, moves=1, keep_states=True)
    expected = np.mean([part.std(axis=0) for part in rows], axis=0)
    np.testing.assert_allclose(last.states[0]["model"]["module"]["scale"], expected, rtol=1e-5)
