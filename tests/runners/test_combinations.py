"""Supported combinations of honest settings learn, and options that only measure change nothing else.

Four players own one of four well separated classes each. A player that trains alone cannot tell the other three apart,
so it classifies at most about half of the test rows. An accuracy above three quarters requires all four classes.
"""

import itertools
import random
from collections import deque
from dataclasses import replace
from importlib import import_module

import numpy as np
import pytest

from nashgossip.games.game_features import FEATURES, first_users
from nashgossip.runners.experiments.conditions import require_effect
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology._support import names

from ..trees import differences

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")  # Some settings have no effect beside others.

UNEVEN = ["network.compute={kind: lognormal, sigma: 0.4}", "network.latency=0.2"]

FACTORS = {
    "generator": {"mixture": ["model={kind: low-rank-mixture}"]},
    "engine": {
        "rounds": ["play.runner=rounds"],
        "asynchronous": ["play.mode=asynchronous", *UNEVEN],
        "neighbours": ["play.mode=neighbours", *UNEVEN],
        "deadline": ["play.deadline=1.4", *UNEVEN],
    },
    "changes": {
        "one peer": ["changes.kind=one-peer-exponential"],
        "matching": ["changes.kind=random-matching"],
        "rewiring": ["changes={kind: rewiring, every: 2, fraction: 0.5}"],
        "failing edges": ["changes={kind: failing-edges, failure_rate: 0.5, repair_rate: 0.5}"],
        "membership": ["changes={kind: membership, events: [[2, '0', leave], [4, '0', join]]}"],
    },
    "network": {
        "loss": ["network.loss=0.2"],
        "latency": ["network.latency=1.5"],
        "churn": ["network.churn={up: 8, down: 1}"],
        "uplink": ["network.uplink=20000"],
    },
    "style": {"pull": ["gossip.style=pull"], "push-pull": ["gossip.style=push-pull"]},
    "peers": {"fan-out": ["gossip.fan_out=1"], "round robin": ["gossip.fan_out=1", "gossip.order=round-robin"]},
    "every": {"every": ["gossip.every=3"]},
    "fresh": {"fresh": ["gossip.fresh=true"]},
    "memory": {"window": ["gossip.memory=3"], "row budget": ["gossip.memory={budget: 150}"]},
    "echo": {"echo": ["gossip.echo=0.2"]},
    "weights": {
        "by rows": ["gossip.weights=rows"],
        "clip": ["defence.clip=0.3"],
        "rule": [f"alpha.rule={__name__}:equal_weights"],
    },
    "functions": {"functions": [f"gossip.{key}={__name__}:most_rows" for key in ("send", "receive")]},
    "sampling": {"stratified": ["gossip.sampling=stratified"]},
    "encoding": {"rounding": ["gossip.encoding=compact-16"]},
    "balanced": {"balanced": ["gossip.balanced=true"]},
    "stream": {"stream": ["data.stream={rows: 30}", "model={kind: low-rank-mixture}"]},
    "privacy": {"privacy": ["privacy={epsilon: 20, secret: false, clip: 8}"]},
    "exchange": {
        **{name: [f"play.exchange={name}"] for name in ("fedavg", "d-psgd", "gossip-learning", "push-sum")},
        "parameters": ["play.exchange=parameters", "model.step.size=0.5"],  # With a full step they travel one hop.
    },
}
"""The settings of each level of each factor. Levels of the same factor exclude each other."""

COSTLY = {
    "random out": ["changes={kind: random-out, degree: 1}"],
    "verifier": ["verifier={kind: near, keep: 0.9, options: {point: 0}}"],
}
"""Levels whose prediction takes seconds. They occur in only a few pairs."""

LEVELS = COSTLY | {name: settings for levels in FACTORS.values() for name, settings in levels.items()}
PAIRS = [pair for factors in itertools.combinations(FACTORS.values(), 2) for pair in itertools.product(*factors)]

CONFLICTS = [
    {"asynchronous", "fedavg"},
    {"row budget", "balanced"},
    {"stratified", "balanced"},
    {"stream", "privacy"},
    {"mixture", "parameters"},
    {"stream", "parameters"},
]
"""The pairs that are refused for another reason than a declared capability."""

CLASSIFIER = "model.personal={kind: naive-bayes}"
LEARNED = 0.75

SELECTIVE = {"learned": ["alpha.rule=learned"], "trust": ["defence.trust={}"], "screen": ["defence.screen={}"]}
"""Settings that reject rows unlike the private ones. They are not meant to learn the classes of others."""

MEASURING = {
    "generated rows": ["play.measure=20"],
    "regret": ["play.regret_steps=1"],
    "baseline": ["play.baseline=true"],
    "metric": [f"play.metrics={{one: '{__name__}:one'}}"],
    "curve": ["model.personal={kind: same, curve: true}", "play.measurements=4"],
}


def equal_weights(context):
    return 1.0, dict.fromkeys(context.alpha, 1.0)


def most_rows(context):
    return context.rows.select(context.rng.random(len(context.rows)) < 0.9)


def one(context):
    return 1.0


@pytest.fixture
def task(tmp_path, monkeypatch):
    monkeypatch.setattr(names, "_TRUSTED", [__name__])
    # With the verifier, the search for the equilibrium does not converge, and would take a minute to give up.
    monkeypatch.setattr(import_module("nashgossip.games.theory.equilibrium"), "_MOST_RESPONSES", 3)
    y = np.arange(480) % 4
    np.savez(tmp_path / "rows.npz", x=np.random.default_rng(0).normal(size=(480, 4)) + 6 * np.eye(4)[y], y=y)
    split = {"kind": "label", "options": {"classes_per_player": 1}}
    return {
        "name": "easy",
        "topology": {"generator": "ring", "arguments": {"n": 4}},
        "data": {"source": "npz", "file": str(tmp_path / "rows.npz"), "label": "y", "test_share": 0.25, "split": split},
        "model": {"family": "class-conditional-gaussian", "smoothing": 0.01},
        "play": {
            "runner": "virtual",
            "mode": "synchronous",
            "moves": 16,
            "samples": 100,
            "measure": 0,
            "baseline": False,
        },
    }


def settings_of(levels):
    return [setting for name in levels for setting in (LEVELS | SELECTIVE)[name]]


def played(task, settings):
    """Returns the outcome of an experiment and its delivered messages."""
    sent = []
    ready = prepare(experiment_of(task, settings=settings))
    engine = ready.engine.with_options(on_delivery=lambda *delivery: sent.append(delivery))
    steps = replace(ready, engine=engine).playthrough(keep_states=True)
    deque(steps, 0)
    return steps.outcome(), [[sender, receiver, message.state()] for sender, receiver, message in sent]


def course_of(task, settings):
    """Returns what no measurement may change."""
    outcome, messages = played(task, settings)
    return {
        "messages": messages,
        "models": [state["model"] for state in outcome.states.values()],
        "traffic": [outcome.last.messages, outcome.last.bytes, outcome.last.simulated_time],
        "outcome": outcome.outcome,
        "distance": dict(outcome.equilibrium_error),
        "regret": dict(outcome.nash_gap),
        "floor": outcome.prediction.noise_floor_rms,
        "privacy": dict(outcome.privacy),
    }


def accuracy_of(task, settings):
    return played(task, settings)[0].summary()["accuracy"]["mean"]


def in_tiers(combinations, *, quick, slow):
    """Returns test parameters. Those in `quick` are quick, those in `slow` are slow, and all others are exhaustive."""
    marks = dict.fromkeys(combinations, pytest.mark.exhaustive)
    marks |= dict.fromkeys(slow, pytest.mark.slow)
    marks |= dict.fromkeys(quick, ())
    return [pytest.param(levels, marks=mark, id=" + ".join(levels)) for levels, mark in marks.items()]


def supported_settings(task, levels):
    """Returns the settings of a combination, or skips the test if the declared capabilities exclude it."""
    settings = settings_of(levels)
    if {*levels} in CONFLICTS:
        pytest.skip("these settings exclude each other")
    try:
        prepare(experiment_of(task, settings=settings), examined=False)
    except ValueError as refusal:
        if "does not support" not in str(refusal):
            raise
        pytest.skip(str(refusal))
    return settings


def test_every_feature_of_an_honest_player_occurs(task):
    used = set()
    for settings in (*LEVELS.values(), *MEASURING.values(), LEVELS["privacy"] + MEASURING["curve"]):
        used |= first_users(
            prepare(experiment_of(task, settings=settings), examined=False).game, FEATURES.values()
        ).keys()
    assert FEATURES.keys() - used == {"conduct", "commons"}


def test_training_alone_does_not_solve_the_task(task):
    for personal in ([], [CLASSIFIER]):
        assert accuracy_of(task, ["alpha.self_weight=1", *personal]) < LEARNED


@pytest.mark.slow_after(1)
@pytest.mark.exhaustive_after(5)
@pytest.mark.parametrize(
    "levels",
    in_tiers(
        [*zip(LEVELS), *PAIRS, ("membership", "verifier"), ("asynchronous", "random out")],
        quick=[("one peer",), ("failing edges",), ("mixture", "one peer"), ("failing edges", "row budget")],
        slow=[("verifier",), ("mixture", "one peer", "verifier"), *random.Random(0).sample(PAIRS, 12)],
    ),
)
def test_a_supported_combination_learns_all_classes(task, levels):
    settings = supported_settings(task, levels)
    if FACTORS["exchange"].keys().isdisjoint(levels):
        settings.append(CLASSIFIER)  # On a ring, it learns the fourth class only if the generators pass it on.
    assert accuracy_of(task, settings) > LEARNED


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "levels",
    in_tiers(
        [*zip(LEVELS), *zip(SELECTIVE), *PAIRS[::9]],
        quick=[("privacy",), ("one peer",), ("fedavg",)],
        slow=[("random out",), ("asynchronous",), ("matching", "learned"), ("one peer", "trust")],
    ),
)
def test_options_that_only_measure_change_neither_messages_nor_the_outcome(task, levels):
    settings = supported_settings(task, levels)
    measuring = itertools.chain(*MEASURING.values())
    assert differences(course_of(task, settings), course_of(task, [*settings, *measuring])) == []


def test_a_personal_model_does_not_hide_that_parameters_travel_one_hop(task):
    settings = ["play.exchange=parameters", "model.step.size=1", *MEASURING["curve"]]
    with pytest.raises(ValueError, match="parameters travel only one hop"):
        require_effect(prepare(experiment_of(task, settings=settings)).review)


def test_regret_is_not_estimated_without_the_rows_of_new_neighbours(task):
    fixed, _ = played(task, MEASURING["regret"])
    changing, _ = played(task, MEASURING["regret"] + LEVELS["one peer"])
    assert all(player.regret_estimate is not None for player in fixed.players)
    assert all(player.regret_estimate is None for player in changing.players)
