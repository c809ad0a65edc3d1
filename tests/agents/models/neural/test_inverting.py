"""The networks for images that are inverted inside a mask."""

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from nashgossip.agents import Source, check_model
from nashgossip.agents.models.neural import DependencyNetwork
from nashgossip.games import Batch, Privacy, Space, SpaceError, Variable

LABEL = Variable("c", "categorical", categories=2)
MASK = Variable("s", "binary", (7, 10))
IMAGE = Variable("x", "real", (3, 7, 10))
ALL = (LABEL, MASK, IMAGE)


def model_of(*variables: Variable, **options: Any) -> DependencyNetwork:
    small = {"networks": {"width": 8, "hidden": 16}, "sweeps": 0, "class_sweeps": 1, "batch": 20, "steps": 2}
    return DependencyNetwork.from_options(Space(variables), architecture="inverting", **(small | options))


def bars(*variables: Variable, seed: int = 0, n: int = 100) -> Batch:
    """Horizontal or vertical bars on plain dark backgrounds."""
    rng = np.random.default_rng(seed)
    c = rng.integers(2, size=n)
    s = np.indices(MASK.shape)[c] == rng.integers(7, size=(n, 1, 1))
    background = rng.uniform(0.1, 0.3, (n, 3, 1, 1))
    arrays = {"c": c, "s": s, "x": np.where(s[:, None], 1 - background, background)}
    return Space(ALL).batch(arrays).restrict(Space(variables))


def test_the_mask_inverts_its_pixels_and_changes_no_others() -> None:
    model, pairs = model_of(*ALL), bars(LABEL, MASK)
    empty = pairs.space.batch({"c": pairs["c"], "s": np.zeros_like(pairs["s"])})
    image, background = (model.complete(rows, np.random.default_rng(0))["x"] for rows in (pairs, empty))
    np.testing.assert_allclose(image, np.where(pairs["s"][:, None], 1 - background, background), atol=1e-6)


@pytest.mark.slow
def test_segmentation_is_learned_although_no_row_has_both_image_and_mask() -> None:
    model, rng = model_of(*ALL, steps=150, rate=0.01, pixel_noise=False), np.random.default_rng(0)

    def overlap() -> float:
        found, true = model.complete(bars(IMAGE, seed=2), rng)["s"] > 0, bars(MASK, seed=2)["s"] > 0
        return float((found & true).sum() / (found | true).sum())

    assert overlap() < 0.5
    model.learn([Source(bars(LABEL, IMAGE), 0.5, own=True), Source(bars(LABEL, MASK, seed=1), 0.5)], rng)
    assert overlap() > 0.9


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variables", "options"),
    [
        (ALL, {"steps": 40, "rate": 0.02}),  # The rows of the check are not inverted, so they are learned slowly.
        ((LABEL, MASK), {"pixel_noise": False}),
        ((LABEL, IMAGE), {}),
    ],
    ids=["all", "no image", "no mask"],
)
def test_it_keeps_the_contract_of_models(variables: tuple[Variable, ...], options: dict[str, Any]) -> None:
    assert "resumes" in check_model(lambda: model_of(*variables, **({"rate": 0.01} | options)), rows=60)


@pytest.mark.parametrize("options", [{"latents": {"z": 2}, "sweeps": 1}, {"networks": {"code": 0, "bits_code": 0}}])
def test_it_trains_with_latent_variables_and_without_codes(options: dict[str, Any]) -> None:
    model = model_of(*ALL, **options)
    before = model.generate(5, np.random.default_rng(0))
    model.learn([Source(bars(*ALL), 1.0, own=True)], np.random.default_rng(0))
    assert model.generate(5, np.random.default_rng(0)) != before


@pytest.mark.slow
def test_it_trains_with_a_privacy_budget() -> None:
    model = model_of(*ALL, privacy=Privacy(8.0, noise=2.0, seed=0))
    model.learn([Source(bars(*ALL), 1.0, own=True)], np.random.default_rng(0))
    assert model.steps == 2


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ((MASK, IMAGE, replace(IMAGE, name="y")), "real images x, y, expected at most one"),
        ((replace(MASK, shape=IMAGE.shape), IMAGE), "has 3 channels, expected 1"),
        ((IMAGE, MASK), "put the mask first"),
    ],
)
def test_unsuitable_variables_are_refused(variables: tuple[Variable, ...], message: str) -> None:
    with pytest.raises(SpaceError, match=message):
        model_of(*variables).generate(1, np.random.default_rng(0))
