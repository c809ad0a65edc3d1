"""Each membership inference attack finds the leak that it is made for, and none in messages of other rows."""

import numpy as np
import pytest
from scipy.stats import norm

from nashgossip.games import Space, Variable
from nashgossip.games.metadata.texts import encode_texts, text_variable
from nashgossip.runners.audits.findings import pooled_attacks
from nashgossip.runners.audits.gaps import MaskedRows
from nashgossip.runners.audits.membership import moments
from nashgossip.runners.audits.membership.attacks import attack_player, exact_values
from nashgossip.runners.audits.row_encoder import RowEncoder

ROWS, PLAYERS = 100, 6


def attacked(leak, *, from_members=True):
    """`leak` returns real rows and a generator. Their first third are members, and their second are non-members."""
    rng, players = np.random.default_rng(0), []
    for _ in range(PLAYERS):
        x, generate = leak(rng)
        space = Space((Variable("x", "real", x.shape[1:]),))
        members, others, unrelated = np.split(x, 3)
        sent = space.batch({"x": generate(members if from_members else unrelated)})
        sides = (MaskedRows.of([space.batch({"x": rows})]) for rows in (members, others))
        players.append(attack_player(*sides, sent, None, rng))
    return {name: result for name, result in pooled_attacks(players).items() if result is not None}


def centred(n, d, rng):
    noise = rng.normal(size=(n, d))
    return noise - noise.mean(axis=0)


def blurred_rows(rng):
    """Rows differ much in how typical they are."""
    x = rng.normal(size=(3 * ROWS, 4)) * rng.lognormal(0, 0.5, (3 * ROWS, 1))
    return x, lambda rows: rows.repeat(5, axis=0) + 0.1 * rng.normal(size=(5 * len(rows), 4))


def shuffled_columns(rng):
    return rng.normal(size=(3 * ROWS, 5)), lambda rows: rng.permuted(rows.repeat(3, axis=0), axis=0)


def exact_mean(rng):
    return rng.normal(size=(3 * ROWS, 200)), lambda rows: rows.mean(axis=0) + centred(100, 200, rng)


def noisy_mean_in_a_subspace(rng):
    """As for the low frequencies of images. The other directions have a wrong mean."""
    basis = np.linalg.qr(rng.normal(size=(300, 100)))[0].T

    def generate(rows):
        mean = rows.mean(axis=0) @ basis.T + rng.normal(0, 0.7 * np.sqrt(100) / len(rows), 100)
        return (mean + centred(200, 100, rng)) @ basis

    return 3 + rng.normal(size=(90, 300)), generate


def means_of_two_clusters(rng):
    """The errors of the two means cancel in the mean of all sent rows."""
    offset = np.full(100, 3.0)

    def generate(rows):
        upper = rows @ offset > 0
        half = (rows[upper].mean(axis=0) - rows[~upper].mean(axis=0)) / 2
        return np.vstack([half, -half]).repeat(100, axis=0) + centred(200, 100, rng)

    return rng.normal(size=(3 * ROWS, 100)) + rng.choice([-1, 1], (3 * ROWS, 1)) * offset / 6, generate


def covariance_without_the_mean(rng):
    def generate(rows):
        return centred(2000, len(rows), rng) @ (rows - rows.mean(axis=0)) / np.sqrt(len(rows))

    return rng.normal(size=(3 * ROWS, 20)), generate


LEAKS = {
    "nearest": blurred_rows,
    "exact-values": shuffled_columns,
    "least-squares": exact_mean,
    "projected-least-squares": noisy_mean_in_a_subspace,
    "cluster-means": means_of_two_clusters,
    "second-moments": covariance_without_the_mean,
}


@pytest.mark.parametrize("attack", LEAKS)
def test_each_attack_is_the_strongest_on_its_own_leak(attack):
    found = attacked(LEAKS[attack])
    assert max(found, key=lambda name: found[name].auc) == attack
    assert found[attack].auc_interval[0] > 0.6


@pytest.mark.parametrize("leak", LEAKS.values())
def test_all_attacks_are_at_chance_on_messages_of_other_rows(leak):
    for result in attacked(leak, from_members=False).values():
        assert abs(result.auc - 0.5) < 4 * np.sqrt(1 / (6 * result.members))


def test_a_noisy_mean_reveals_no_more_than_to_the_best_attacker():
    """That attacker knows all other members and the subspace."""
    found = attacked(noisy_mean_in_a_subspace)["projected-least-squares"]
    assert found.auc_interval[0] < norm.cdf(1 / (0.7 * np.sqrt(2)))


def test_second_moments_are_found_across_blocks(monkeypatch):
    monkeypatch.setattr(moments, "_BLOCK", ROWS)
    assert attacked(covariance_without_the_mean)["second-moments"].auc_interval[0] > 0.6


def test_missing_values_are_no_evidence():
    candidates, sent = np.array([[1.0], [2.0], [1.0]]), np.array([[1.0]])
    scores = exact_values(candidates, sent, np.array([[True], [True], [False]]))
    assert scores[0] > scores[2] == 0 > scores[1]


@pytest.mark.parametrize("sent_rows", [1, 2, 50])
@pytest.mark.parametrize("real_rows", ["equal", "distinct"])
def test_scores_are_finite_for_equal_rows_and_rare_classes(sent_rows, real_rows):
    space = Space((Variable("x", "real", (3,)), Variable("y", "categorical", categories=3)))
    rng = np.random.default_rng(0)
    x = rng.normal(size=(8, 3)) if real_rows == "distinct" else np.full((8, 3), 0.1)
    rows = MaskedRows.of([space.batch({"x": x, "y": [0, 0, 0, 0, 0, 1, 2, 2]})])
    sent = space.batch({"x": np.full((sent_rows, 3), 0.1), "y": np.arange(sent_rows) % 2})
    for scores in attack_player(rows.select(slice(4)), rows.select(slice(4, None)), sent, "y", rng).values():
        assert np.isfinite([*scores.members, *scores.others]).all()


def test_texts_are_compared_by_their_trigrams_at_any_position():
    space = Space((text_variable(2000),))
    texts = ["a patient with a cough", "one patient with a cough", "broken leg"]
    rows = space.batch({"text": encode_texts(texts, 2000)})
    first, shifted, other = RowEncoder(rows).encode(rows)
    assert len(first) < 2000
    assert np.linalg.norm(first - shifted) < np.linalg.norm(first - other) / 1.5


def attacked_texts(from_members):
    """A message has the words of its sender's texts, in random order."""
    space = Space((text_variable(60),))
    rng = np.random.default_rng(0)
    vocabulary = ["".join(letters) for letters in rng.choice(list("abcdefgh"), (500, 4))]
    players = []
    for _ in range(3):
        members, others, unrelated = rng.choice(vocabulary, (3, ROWS, 10))
        shuffled = rng.choice((members if from_members else unrelated).ravel(), (3 * ROWS, 10))
        *sides, sent = (space.empty().replace(text=list(map(" ".join, one))) for one in (members, others, shuffled))
        players.append(attack_player(*(MaskedRows.of([side]) for side in sides), sent, None, rng))
    return pooled_attacks(players)


def test_the_frequencies_of_ngrams_and_words_reveal_the_members_and_no_others():
    leaking, unrelated = attacked_texts(True), attacked_texts(False)
    for name in ("n-grams", "words"):
        assert leaking[name].auc_interval[0] > leaking["nearest"].auc_interval[1]
        assert abs(unrelated[name].auc - 0.5) < 4 * np.sqrt(1 / (6 * unrelated[name].members))


@pytest.mark.parametrize("texts", [[""] * 4, ["same"] * 4, ["", "a", "a b", " "]])
@pytest.mark.parametrize("sent", ["", "same", "other"])
def test_scores_are_finite_for_empty_and_equal_texts(texts, sent):
    empty = Space((text_variable(8),)).empty()
    rows = MaskedRows.of([empty.replace(text=texts)])
    sides = rows.select(slice(2)), rows.select(slice(2, None))
    for scores in attack_player(*sides, empty.replace(text=[sent]), None, np.random.default_rng(0)).values():
        assert np.isfinite([*scores.members, *scores.others]).all()
