"""The search for the message size that meets a target error."""

from dataclasses import replace

import numpy as np
import pytest

from nashgossip.games import Bernoulli, Game, Gaussian, Gossip, PlayerSpec, StepSize, predict
from nashgossip.games.player_spec import MAX_ROWS
from nashgossip.games.theory import NoClosedFormError, Schedule
from nashgossip.games.theory.message_size import rows_for_error
from nashgossip.topology import attach_alpha, generate_graph

GAUSSIAN = Gaussian((3,))


def ring(family=GAUSSIAN, **settings):
    """Four players whose messages differ in size."""
    rng = np.random.default_rng(0)
    data = [family.sample(family.reference, 30, rng) for _ in range(4)]
    specs = {i: PlayerSpec(family, data=rows, samples=10 * (i + 1), **settings) for i, rows in enumerate(data)}
    return Game(attach_alpha(generate_graph("ring", n=4), 0.3), specs)


def floor(game, rows, sampling):
    specs = {p: replace(spec, samples=rows, gossip=Gossip(sampling=sampling)) for p, spec in game.specs.items()}
    return predict(Game(game.graph, specs)).noise_floor_rms


@pytest.mark.parametrize("sampling", ["independent", "stratified"])
@pytest.mark.parametrize("family", [GAUSSIAN, Bernoulli((20,))])
def test_the_size_meets_the_target_and_a_clearly_smaller_one_does_not(family, sampling):
    game = ring(family)
    size = rows_for_error(game, 0.01, sampling)
    assert size.meets_target
    assert size.noise_floor_rms == floor(game, size.rows, sampling) <= 0.01
    assert floor(game, int(0.8 * size.rows), sampling) > 0.01


@pytest.mark.parametrize(
    ("floor_of", "smallest"),
    [
        (lambda n: 0.0, 1),
        (lambda n: 1.0 if n < 777 else 1e-9, 777),
        (lambda n: np.sqrt(0.0099**2 + 0.01 / n), 5026),
        (lambda n: (1 + 0.3 * (n % 2)) / n, 100),
    ],
)
def test_the_search_is_short_for_floors_that_are_no_power_law(floor_of, smallest):
    asked = []

    def of_game(game):
        asked.append(game.specs[0].samples)
        return floor_of(asked[-1])

    size = rows_for_error(ring(), 0.01, "stratified", of_game)
    assert size.noise_floor_rms == floor_of(size.rows) <= 0.01
    assert smallest <= size.rows <= 1.3 * smallest
    assert len(set(asked)) == len(asked) < 20


def test_a_target_out_of_reach_gives_the_largest_message():
    size = rows_for_error(ring(), 5e-324)
    assert (size.rows, size.meets_target) == (MAX_ROWS, False)
    assert size.noise_floor_rms == floor(ring(), MAX_ROWS, "independent")


def test_a_floor_that_levels_off_above_the_target_ends_the_search_early():
    asked = []
    size = rows_for_error(ring(), 0.01, schedule=lambda game: asked.append(game) or 0.01001)
    assert not size.meets_target
    assert len(asked) <= 7


def test_a_family_that_cannot_stratify_has_no_stratified_size():
    family = Gaussian((3,))
    family.stratifies = False
    assert rows_for_error(ring(family), 0.01, "stratified") is None


def test_games_without_a_noise_floor_are_refused():
    with pytest.raises(ValueError, match="a decreasing step size averages the noise away"):
        rows_for_error(ring(step=StepSize(horizon=10)), 0.01)
    with pytest.raises(NoClosedFormError, match="because a weighting rule changes the weights"):
        rows_for_error(ring(rule="learned"), 0.01)
    with pytest.raises(NoClosedFormError, match="no noise floor is predicted for this schedule"):
        rows_for_error(ring(), 0.01, schedule=Schedule(known=False))
