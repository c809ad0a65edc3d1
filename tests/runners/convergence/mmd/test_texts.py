"""Games of texts have a distance, its prediction, source shares and the check at each player."""

from functools import partial

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents.models.texts.ngram import NgramModel
from nashgossip.games import Game, PlayerSpec, Space
from nashgossip.games.embedding.before_play import expected_linear_game
from nashgossip.games.embedding.choice import feature_map_of
from nashgossip.games.metadata.texts import decode_texts, encode_texts, text_variable
from nashgossip.runners import play
from nashgossip.topology import attach_alpha

LENGTH = 36
SPACE = Space((text_variable(LENGTH),))
ALPHABETS = {
    "latin": "abcdefghijklmnop",
    "cyrillic": "абвгдежзиклмнопр",
    "many characters": "".join(map(chr, range(0x4E00, 0x4E00 + 400))),
}


def rows_of(texts):
    return SPACE.batch({"text": encode_texts(texts, LENGTH)})


class Resampler:
    """Draws texts from its training mixture, and applies `change` to them."""

    space = SPACE

    def __init__(self, change=lambda texts, rng: texts):
        self.change = change

    def learn(self, sources, rng):
        self.rows = np.concatenate([source.batch["text"] for source in sources])
        self.weights = np.concatenate([np.full(len(s.batch), s.weight / len(s.batch)) for s in sources])

    def generate(self, n, rng):
        texts = decode_texts(rng.choice(self.rows, n, p=self.weights / self.weights.sum()))
        return rows_of(self.change(texts, rng))

    def state(self):
        return {"rows": self.rows, "weights": self.weights}

    def load(self, state):
        self.rows, self.weights = state["rows"], state["weights"]


def game_of(model=Resampler, alphabet="latin"):
    """Each of three sites writes with its own thirty words."""
    rng, graph = np.random.default_rng(0), attach_alpha(nx.path_graph(3), 0.3)
    specs = {}
    for site in graph:
        words = ["".join(rng.choice(list(ALPHABETS[alphabet]), 4)) for _ in range(30)]
        texts = ["".join(rng.choice(words, 12)) for _ in range(300)]
        specs[site] = PlayerSpec(model=model, data=rows_of(texts), samples=600, release="public")
    return Game(graph, specs)


def test_the_features_are_linear_in_the_counts_of_trigrams():
    features = feature_map_of(game_of())
    short, long, empty = features(rows_of(["abcabc", "abcabcabcabc", ""])).astype(np.float64)
    (middle,) = features(rows_of(["abcabcabc"]))
    np.testing.assert_allclose((short + long) / 2, middle, atol=1e-6)
    assert not empty.any()
    assert np.mean(features(game_of().specs[0].data) ** 2) == pytest.approx(1, abs=0.2)


def test_an_exact_writer_follows_its_prediction():
    outcome = play(game_of(), moves=14)
    _, low, high = outcome.prediction.replay.band(width=5)
    measured = np.array([record.error_rms for record in outcome.trace])
    assert ((low <= measured) & (measured <= high)).all()


@pytest.mark.parametrize("model", [Resampler, partial(NgramModel, SPACE, order=5)])
def test_honest_writers_converge_and_have_the_predicted_sources(model):
    outcome = play(game_of(model), moves=14)
    assert outcome.outcome == "converged"
    assert [player.nash_check["result"] for player in outcome.players] == ["passed"] * 3
    sources = outcome.frame("sources")
    assert (sources.share - sources.predicted).abs().mean() < 2 / np.sqrt(600)


def test_the_forecast_knows_the_noise_of_a_message_of_texts():
    game = game_of()
    linear = expected_linear_game(game).specs[0]
    features = feature_map_of(game)
    _, variance, _ = features.of_message(play(game, moves=5, measure=600).after[0], None)
    assert linear.family.variance(linear.private_mean()).mean() / linear.samples == pytest.approx(variance, rel=0.2)


def shuffled(texts, rng):
    return ["".join(rng.permutation(list(text))) for text in texts]


def one_sentence(texts, rng):
    return [min(texts)] * len(texts)


@pytest.mark.parametrize("alphabet", ALPHABETS)
@pytest.mark.parametrize("fault", [shuffled, one_sentence])
def test_faulty_writers_never_converge_in_any_script(fault, alphabet):
    outcome = play(game_of(partial(Resampler, fault), alphabet), moves=6)
    assert outcome.outcome != "converged"
    assert {(one.nash_check["result"], one.nash_check["measure"]) for one in outcome.players} == {("failed", "n-grams")}
