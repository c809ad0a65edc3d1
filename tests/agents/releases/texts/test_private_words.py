"""The release of texts under a privacy budget."""

import numpy as np
import pytest
from scipy.stats import norm

from nashgossip.agents.releases.stage import Measurement
from nashgossip.agents.releases.task import Task
from nashgossip.agents.releases.texts.mechanism import NoisyTexts
from nashgossip.agents.releases.texts.words import words_of
from nashgossip.games import Privacy, Space, Variable
from nashgossip.games.metadata.texts import encode_texts, text_variable
from nashgossip.games.privacy import PrivacySpent, noise_multiplier
from nashgossip.games.releases.queries import Queries, gaussian_mechanism

LENGTH = 80
TEXTS = Space((text_variable(LENGTH),))
LABELLED = Space((Variable("label", "categorical", categories=3), *TEXTS))
WORDS = (["tide", "gull", "sail", "rope"], ["今天", "公园", "散步", "朋友"])
BUDGET = Privacy(4.0, seed=0)
LARGE = Privacy(1000.0, seed=0)


def batch(texts, labels):
    return LABELLED.batch({"label": labels, "text": encode_texts(texts, LENGTH)})


def sentences(k, n):
    rng = np.random.default_rng(k)
    return [" ".join(rng.choice(WORDS[k], 6)) for _ in range(n)]


ROWS = batch(sentences(0, 900) + sentences(1, 300), [0] * 900 + [1] * 300)


def mechanism(budget=BUDGET, space=LABELLED):
    return NoisyTexts(Task(space, "label" if "label" in space else None, None, len(ROWS), 100), budget)


def stand_ins(private, budget=BUDGET, space=LABELLED):
    chosen = mechanism(budget, space)
    return chosen.stand_ins(chosen.measure(private), np.random.default_rng(0))


def texts_of(sources):
    return [text for source in sources for text in source.batch.texts()]


FURTHER = {
    "usual": batch(["sail rope tide"], [0]),
    "repetitive and cut": batch(["z" * 200], [0]),
    "new bytes": batch(["Жуковский tide ё4093718265"], [0]),
    "of another class": batch(["ｘ 今天"], [1]),
    "of a new class": batch(["tide"], [2]),
    "without a label": batch(["tide"], [0]).restrict(TEXTS),
    "without a text": batch(["tide"], [0]).restrict(Space((LABELLED["label"],))),
    "empty": batch([""], [0]),
}


@pytest.mark.parametrize("further", FURTHER.values(), ids=FURTHER)
@pytest.mark.parametrize("place", [0, 1])
def test_one_text_changes_the_queries_by_at_most_their_sensitivity_and_nothing_else(further, place):
    """Its new words come last in the alphabet, and are taken not to pass the threshold."""
    sigma = noise_multiplier(BUDGET.epsilon, BUDGET.delta)
    add_noise = gaussian_mechanism(np.random.default_rng(0))
    recorded = []
    losses = []

    def record(exact, deviation):
        recorded.append((exact, deviation, add_noise(exact, deviation)))
        return recorded[-1][-1]

    def replay(exact, deviation):
        before, same_deviation, answer = recorded[len(losses)]
        assert deviation == same_deviation
        new_words = (0, len(exact) - len(before))
        change = np.linalg.norm(exact - np.pad(before, new_words))
        assert change <= 1 + 1e-9
        losses.append((change / deviation) ** 2)
        return np.pad(answer, new_words, constant_values=-np.inf)

    queries = Queries(sigma, record)
    measured = mechanism().statistics([ROWS], queries)
    neighbour = [ROWS]
    neighbour.insert(place, further)
    np.testing.assert_equal(mechanism().statistics(neighbour, Queries(sigma, replay)), measured)
    assert len(losses) == len(recorded)
    assert queries.spent == pytest.approx(1)
    assert sum(losses) * sigma**2 <= 1 + 1e-9
    if further is FURTHER["usual"]:
        assert sum(losses) * sigma**2 == pytest.approx(0.75)  # The rest is for rare words, and it has none.


def test_the_noise_and_the_threshold_of_words_together_keep_delta(monkeypatch):
    queries = []

    def noisy(self, exact, sensitivity, deviation):
        queries.append((self.sigma, deviation))
        return exact + shift * deviation

    monkeypatch.setattr(Queries, "noisy", noisy)
    for factor, is_released in ((0.999, False), (1.001, True)):
        shift = factor * norm.isf(BUDGET.delta / 5 / LENGTH)  # A text has at most one word for each byte.
        measured = mechanism().measure([batch(["secret"], [0])])
        assert any("secret" in one["words"] for one in measured) == is_released
    assert queries[0][0] == noise_multiplier(BUDGET.epsilon, 0.8 * BUDGET.delta)


def test_the_release_does_not_depend_on_the_order_of_the_texts():
    def statistics(rows):
        return mechanism().statistics([rows], Queries(1.0, gaussian_mechanism(np.random.default_rng(0))))

    for first, second in zip(statistics(ROWS), statistics(ROWS.select(slice(None, None, -1))), strict=True):
        assert first["words"] == second["words"]
        np.testing.assert_allclose(first["word_counts"], second["word_counts"])


@pytest.mark.parametrize("budget", [BUDGET, LARGE])
def test_a_canary_is_generated_only_if_many_texts_have_it(budget):
    def canaries(count):
        private = [ROWS, batch(["QZ7X " * 16] * count, [0] * count)]
        return [text for text in texts_of(stand_ins(private, budget)) if "QZ" in text]

    assert not canaries(1)
    assert canaries(200)


def test_a_large_budget_keeps_the_classes_with_their_sizes_words_and_lengths():
    sources = stand_ins([ROWS], LARGE)
    assert [set(source.batch["label"]) for source in sources] == [{0}, {1}]
    deviation = noise_multiplier(LARGE.epsilon, LARGE.delta) / np.sqrt(0.05)
    np.testing.assert_allclose([source.weight for source in sources], [900, 300], atol=4 * deviation)
    for source, words, size in zip(sources, WORDS, (29, 41), strict=True):
        texts = source.batch.texts()
        assert np.isin(words_of(" ".join(texts)), words_of(" ".join(words))).mean() > 0.9
        assert size / 1.5 < np.mean([len(text.encode()) for text in texts]) < size * 1.5


def test_stand_ins_are_valid_texts_under_much_noise():
    texts = texts_of(stand_ins([ROWS], Privacy(0.5, seed=0)))
    assert all(texts)
    assert not "".join(texts).isascii()
    assert "\ufffd" not in "".join(texts)


def test_texts_without_a_label_get_stand_ins_without_one():
    unlabelled = ROWS.restrict(TEXTS)
    assert [source.batch.space for source in stand_ins([unlabelled], space=TEXTS)] == [TEXTS]
    assert [source.batch.space for source in stand_ins([ROWS, unlabelled])] == [LABELLED, LABELLED, TEXTS]


@pytest.mark.parametrize("name", ["usual", "without a text", "empty"])
def test_too_few_texts_give_no_stand_ins_and_no_error(name):
    assert stand_ins([FURTHER[name]]) == []


def test_noise_is_repeated_only_for_the_same_seed_rows_and_query():
    def size(private, budget=BUDGET, space=LABELLED):
        return mechanism(budget, space).measure(private)[0]["size"]

    assert size([ROWS]) == size([ROWS])
    assert size([ROWS]) != size([ROWS], Privacy(4.0, seed=1))
    assert size([ROWS]) != size([ROWS, FURTHER["of another class"]])
    first_class = ROWS.select(np.arange(900))
    assert size([first_class]) != size([first_class], space=TEXTS)
    assert size([ROWS], Privacy(4.0)) != size([ROWS], Privacy(4.0))


def test_the_first_use_spends_the_budget_and_a_restored_release_draws_no_noise():
    secret = Privacy(4.0)
    first, restored = (Measurement(mechanism(secret), secret, [ROWS], lambda: np.random.default_rng(0)) for _ in "ab")
    assert first.accountant.spent() == PrivacySpent(0.0, 0.0)
    texts = texts_of(first([ROWS]))
    restored.load(first.state())
    assert texts_of(restored([ROWS])) == texts
    assert first.accountant.spent() == restored.accountant.spent() == PrivacySpent(4.0, 1e-5, exhausted=True)
