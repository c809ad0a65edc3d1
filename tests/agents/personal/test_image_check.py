"""`own_rows="auto"` replaces private images only by generated ones from which a classifier learns."""

from dataclasses import replace
from functools import partial

import numpy as np
import pytest
from scipy.ndimage import gaussian_filter
from sklearn.datasets import load_digits

from nashgossip import Game, PlayerSpec, attach_alpha, generate_graph, play
from nashgossip.agents import LowRankMixtureModel
from nashgossip.games import ModelTags, Personal, Space, Variable
from nashgossip.runners import Measurements

SPACE = Space((Variable("c", "categorical", categories=10), Variable("x", "real", (8, 8))))
DIGITS = SPACE.batch({"c": load_digits().target, "x": load_digits().images / 16})
TRAIN, TEST = DIGITS.select(slice(0, None, 3)), DIGITS.select(slice(1, None, 3))

FAULTS = {
    "noise": lambda x, rng: rng.random(x.shape),
    "shuffled labels": lambda x, rng: rng.permutation(x),
    "collapse": lambda x, rng: np.broadcast_to(x[0], x.shape),
    "blur": lambda x, rng: gaussian_filter(x, (0, 3, 3)),
}

FINAL = Personal("ensemble")
CONTINUAL = Personal("mlp", {"steps": 150, "rate": 0.03}, training="continual")


class Faulty:
    """Resamples its private rows, and spoils their images. They count as public, so that no copy is withheld."""

    model_tags = ModelTags(release="public")
    space = SPACE

    def __init__(self, fault):
        self.fault = FAULTS[fault]

    def learn(self, sources, rng):
        self.rows = next(source.batch for source in sources if source.own)

    def generate(self, n, rng):
        rows = self.rows.select(rng.integers(len(self.rows), size=n))
        return SPACE.batch({"c": rows["c"], "x": self.fault(rows["x"], rng)})

    def state(self):
        return dict(self.rows.arrays)

    def load(self, state):
        self.rows = SPACE.batch(state)


GOOD = partial(LowRankMixtureModel, SPACE)


def played(personal, own, other):
    """Player 0 has the even digits and the personal model, and player 1 has the odd digits."""
    specs = {
        k: PlayerSpec(model=model, data=TRAIN.select(TRAIN["c"] % 2 == k), samples=300, personal=(personal, None)[k])
        for k, model in enumerate((own, other))
    }
    game = Game(attach_alpha(generate_graph("complete", n=2), 0.5), specs)
    measurements = Measurements(count=2, test=TEST, label="c", baseline=True)
    return play(game, "rounds", seed=0, moves=1, measurements=measurements)


def warned_players(outcome):
    return [
        player for one in outcome.diagnosis.signatures if one.name == "private images kept" for player in one.players
    ]


@pytest.mark.slow
@pytest.mark.parametrize("everywhere", [True, False], ids=["at all sites", "at one site"])
@pytest.mark.parametrize(
    ("personal", "fault"), [*((FINAL, fault) for fault in FAULTS), (CONTINUAL, "noise"), (CONTINUAL, "shuffled labels")]
)
def test_weak_generator_does_not_cost_a_player_its_images(personal, fault, everywhere):
    weak = partial(Faulty, fault)
    outcome = played(personal, weak, weak if everywhere else GOOD)
    gain = outcome.players[0].gains.get("accuracy")
    assert gain.value > -3 * gain.error
    assert warned_players(outcome) == [0]


@pytest.mark.slow
@pytest.mark.parametrize("personal", [FINAL, CONTINUAL], ids=["final", "continual"])
def test_good_generator_replaces_the_images(personal):
    auto = played(personal, GOOD, GOOD)
    assert auto.players[0].gains.get("accuracy").verdict == "gained"
    assert not warned_players(auto)
    if personal is FINAL:  # A continual network starts on the private images, before any message shows label skew.
        generated = played(replace(personal, own_rows="generated"), GOOD, GOOD)
        assert auto.players[0].scores.accuracy > generated.players[0].scores.accuracy - 0.03


@pytest.mark.slow
def test_generated_rows_that_were_asked_for_are_used_however_weak():
    weak = partial(Faulty, "noise")
    outcome = played(replace(FINAL, own_rows="generated"), weak, weak)
    assert outcome.players[0].gains.get("accuracy").verdict == "lost"
    assert not warned_players(outcome)
