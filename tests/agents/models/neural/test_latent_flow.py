"""The flow with the option `latent`: the protocol, classes and pixels, refusals, and a game with mixtures."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest

from nashgossip.agents import LowRankMixtureModel, Source, check_model
from nashgossip.agents.models.neural import FlowModel, LatentFlowModel
from nashgossip.games import Batch, Privacy, Space, SpaceError, Variable
from nashgossip.games.data import load_digits
from nashgossip.games.privacy import PrivacyError
from nashgossip.runners import build_game, load_experiment, play
from nashgossip.runners.experiments.sections.model.black_boxes import black_box

from ....trees import through_a_file

CLASS = Variable("c", "categorical", categories=3)
GREY = Space((CLASS, Variable("x", "real", (6, 6))))
COLOUR = Space((CLASS, Variable("x", "real", (3, 5, 5), low=0.1, high=0.7)))
UNLABELLED = Space((Variable("x", "real", (5, 5, 3)),))

MIXED_GAME = """
name: mixed
topology: {generator: complete, arguments: {n: 2}}
alpha: {self_weight: 0.5}
data: {source: digits, split: {kind: label, options: {assignment: [[0, 1], [2, 3]]}}}
model:
  kind: low-rank-mixture
  players:
    0: {kind: flow, options: {latent: 4, width: 32, batch: 32, warmup: 150, steps: 150, rate: 0.01}}
gossip: {balanced: true, encoding: compact-8}
play: {runner: rounds, moves: 1, samples: 200}
"""


def small(space: Space = GREY, **options: Any) -> LatentFlowModel:
    settings = {"latent": 2, "width": 16, "batch": 32, "warmup": 20, "steps": 5, "rate": 0.02}
    return LatentFlowModel(space, **{**settings, **options})


def shades(classes: list[int], white: float = 1.0) -> Batch:
    """Returns noisy images whose pixels lie in the lowest, middle or highest third of [0, white], by class."""
    noise = np.random.default_rng(0).random((len(classes), 6, 6))
    return GREY.batch({"c": classes, "x": white * (np.reshape(classes, (-1, 1, 1)) + noise) / 3})


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("space", [GREY, COLOUR, UNLABELLED], ids=["grey", "bounded colour", "unlabelled"])
def test_the_model_keeps_the_protocol(space: Space) -> None:
    assert {"learns", "weights", "resumes"} <= set(check_model(lambda: small(space), rows=100))


def test_class_shares_are_those_of_the_newest_weighted_sources() -> None:
    model, rng, n = small(), np.random.default_rng(0), 2000
    model.learn([Source(shades([1] * 5), 1.0)], rng)
    model.learn([Source(shades([0] * 90), 0.2), Source(shades([0, 2, 2, 2]), 0.8)], rng)
    np.testing.assert_allclose(model.class_shares(), [0.4, 0.0, 0.6], rtol=1e-6)
    counts = np.bincount(model.generate(n, rng)["c"], minlength=3)
    assert counts[1] == 0
    assert abs(counts[0] / n - 0.4) < 4 * np.sqrt(0.4 * 0.6 / n)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("white", [1.0, 255.0])
def test_images_have_their_class_and_stay_in_the_range_of_the_rows(white: float) -> None:
    model, rng, rows = small(warmup=100), np.random.default_rng(0), shades([0, 2] * 20, white)
    model.learn([Source(rows, 1.0)], rng)
    made = model.generate_classes(Space((CLASS,)).batch({"c": [0] * 50 + [2] * 50}), rng)
    assert made["c"].tolist() == [0] * 50 + [2] * 50
    assert made["x"][:50].mean() < white / 3 < 2 * white / 3 < made["x"][50:].mean()
    assert np.float32(rows["x"].min()) <= made["x"].min() < made["x"].max() <= np.float32(rows["x"].max())


def test_constant_images_stay_constant() -> None:
    model, rng = small(), np.random.default_rng(0)
    model.learn([Source(GREY.batch({"c": [1, 1], "x": np.full((2, 6, 6), 0.5)}), 1.0)], rng)
    assert (model.generate(5, rng)["x"] == 0.5).all()


def test_training_continues_exactly_from_a_checkpoint(tmp_path: Path) -> None:
    model, other = small(), small(seed=5)
    model.learn([Source(shades([0, 1] * 5), 1.0)], np.random.default_rng(0))
    other.load(through_a_file(model.state(), tmp_path))
    for each in (model, other):
        each.learn([Source(shades([1, 2] * 5), 1.0)], np.random.default_rng(1))
    assert model.generate(9, np.random.default_rng(2)) == other.generate(9, np.random.default_rng(2))


@pytest.mark.parametrize(
    "variables",
    [(CLASS, Variable("x", "binary", (6, 6))), (*GREY, Variable("y", "real", (6, 6))), (*GREY, Variable("n", "count"))],
    ids=["binary", "two images", "another variable"],
)
def test_other_spaces_are_refused(variables: tuple[Variable, ...]) -> None:
    with pytest.raises(SpaceError, match="expected one real-valued array and at most one class; select them"):
        small(Space(variables))


def test_invalid_options_are_refused() -> None:
    with pytest.raises(ValueError, match="latent is 0"):
        small(latent=0)
    with pytest.raises(PrivacyError, match="a flow with `latent` cannot learn with a privacy budget"):
        black_box(
            "flow", {"latent": 4}, load_digits(), 0, private={"privacy": Privacy(epsilon=1.0, seed=0), "plan": None}
        )()


def test_invalid_calls_are_refused() -> None:
    model, rng, wanted = small(), np.random.default_rng(0), Space((CLASS,)).batch({"c": [0, 1]})
    with pytest.raises(ValueError, match="this flow has not learned yet"):
        model.generate(1, rng)
    with pytest.raises(SpaceError, match="got rows without x, which this model cannot complete"):
        model.learn([Source(wanted, 1.0)], rng)
    model.learn([Source(shades([0, 2]), 1.0)], rng)
    with pytest.raises(ValueError, match="cannot generate rows of class 1, expected a class of the newest training"):
        model.generate_classes(wanted, rng)
    with pytest.raises(SpaceError, match="this flow has no class variable"):
        small(UNLABELLED).generate_classes(wanted, rng)


def test_only_the_option_latent_selects_the_model() -> None:
    plain, latent = (black_box("flow", options, load_digits(), 0)() for options in ({}, {"latent": 4}))
    assert (type(plain), plain.space.names) == (FlowModel, ("x",))
    assert (type(latent), latent.space.names) == (LatentFlowModel, ("label", "x"))


@pytest.mark.slow
def test_a_flow_and_a_mixture_learn_each_others_digits(tmp_path: Path) -> None:
    (path := tmp_path / "mixed.yaml").write_text(MIXED_GAME)
    outcome = play(build_game(load_experiment(path)), "rounds", seed=0, moves=1, measure=400)
    space, loaded = outcome.after[0].space, load_digits().batch
    digits, judge = space.batch({name: loaded[name] for name in space.names}), LowRankMixtureModel(space)
    judge.learn([Source(digits.select(np.flatnonzero(digits["label"] < 4)), 1.0)], np.random.default_rng(0))
    for player in (0, 1):
        made = outcome.after[player]
        recognised = judge.class_probabilities(made.restrict(Space((made.space["x"],)))).argmax(axis=1)
        for digit in range(4):
            assert np.bincount(recognised[made["label"] == digit]).argmax() == digit
