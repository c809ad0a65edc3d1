"""The default generator of texts, and the predictor on hashed n-grams."""

import numpy as np
import pytest

from nashgossip.agents import Source, check_model
from nashgossip.agents.models.texts.clusters import cluster_texts
from nashgossip.agents.models.texts.text_classifier import TextClassifier
from nashgossip.agents.models.texts.text_model import TextNgramModel
from nashgossip.games import Space, SpaceError, Variable
from nashgossip.games.metadata.texts import decode_texts, encode_texts, text_variable

LENGTH = 60
TEXTS = Space((text_variable(LENGTH),))
LABELLED = Space((Variable("label", "categorical", categories=3), *TEXTS))
WORDS = (["tide ", "gull ", "sail ", "rope "], ["今天", "公园", "😀", "สวัสดี"])


def rows(classes, words=3, seed=0):
    rng = np.random.default_rng(seed)
    texts = ["".join(rng.choice(WORDS[k], words)) + "." for k in classes]
    return LABELLED.batch({"label": classes, "text": encode_texts(texts, LENGTH)})


def trained(*sources, space=LABELLED, **options):
    model = TextNgramModel(space, label="label" if "label" in space else None, **options)
    model.learn(sources, np.random.default_rng(0))
    return model


def test_the_model_keeps_the_contract():
    check_model(lambda: TextNgramModel(TEXTS))


def test_each_class_gets_its_weight_and_its_texts_without_broken_characters():
    model = trained(Source(rows([0] * 50), 0.25, own=True), Source(rows([1] * 10), 0.75, own=False), order=2)
    np.testing.assert_allclose(model.class_shares(), [0.25, 0.75, 0])
    generated = model.generate(300, np.random.default_rng(1))
    for label, text in zip(generated["label"], decode_texts(generated["text"]), strict=True):
        assert "\ufffd" not in text
        assert text.isascii() if label == 0 else set(text).isdisjoint("tide")


def test_a_text_that_was_cut_before_a_character_has_not_ended():
    cut = TEXTS.batch({"text": encode_texts(["a" + "天" * 40], LENGTH)})
    assert cut["text"][0, -1] == 0
    generated = trained(Source(cut, 1.0), space=TEXTS).generate(50, np.random.default_rng(1))
    assert set(decode_texts(generated["text"])) == set(decode_texts(cut["text"]))


def test_the_order_is_low_for_random_letters_even_if_they_are_repeated_and_higher_for_words():
    rng = np.random.default_rng(0)
    letters = ["".join(rng.choice(list("abcdef"), 30)) for _ in range(100)]
    repeated = TEXTS.batch({"text": encode_texts(letters * 5, LENGTH)})
    assert trained(Source(repeated, 1.0, own=True), space=TEXTS).state()["orders"].tolist() == [3]
    assert trained(Source(rows([1] * 200), 1.0, own=True)).state()["orders"][1] > 3


def test_texts_without_a_label_count_for_their_likeliest_class():
    unlabelled = Source(rows([1] * 20, seed=1).restrict(TEXTS), 0.5, own=True)
    model = trained(unlabelled, Source(rows([0, 1] * 20), 0.5, own=False))
    np.testing.assert_allclose(model.class_shares(), [0.25, 0.75, 0])


def test_texts_of_another_class_lower_the_likelihood_of_a_class_by_exactly_their_share():
    own, unseen = rows([0] * 20), rows([0] * 10, words=4, seed=1)
    alone = trained(Source(own, 1.0, own=True), order=5)
    mixed = trained(Source(own, 0.25, own=True), Source(rows([1] * 20), 0.75, own=False), order=5)
    np.testing.assert_allclose(mixed.log_density(unseen), alone.log_density(unseen) + np.log(0.25))


def test_other_variables_are_refused():
    with pytest.raises(SpaceError, match="price"):
        TextNgramModel(Space((Variable("price", "real"), *TEXTS)))


@pytest.mark.parametrize("seen", [[1], [0, 1]])
def test_the_predictor_finds_the_classes_that_it_has_seen_and_is_restored(seen):
    model, restored = TextClassifier(LABELLED, "label"), TextClassifier(LABELLED, "label")
    model.learn([Source(rows(seen * 20), 1.0, own=True)], np.random.default_rng(0))
    restored.load(model.state())
    test = rows(seen * 5, seed=1)
    probabilities = restored.class_probabilities(test)
    assert probabilities.argmax(axis=1).tolist() == test["label"].tolist()
    assert not probabilities[:, 2].any()


def test_a_text_keeps_to_one_language_and_each_language_keeps_its_weight():
    languages = (["tide", "gull", "sail", "rope", "and", "in"], ["Ebbe", "Mast", "Boot", "Kahn", "und", "in"])
    rng = np.random.default_rng(0)
    batches = [
        TEXTS.batch({"text": encode_texts([" ".join(rng.choice(words, 8)) for _ in range(100)], LENGTH)})
        for words in languages
    ]
    model = trained(Source(batches[0], 0.7, own=True), Source(batches[1], 0.3, own=False), space=TEXTS, order=3)
    generated = model.generate(1000, rng)
    found = np.array(
        [[not set(text.split()).isdisjoint(words[:4]) for words in languages] for text in generated.texts()]
    )
    assert not found.all(axis=1).any()
    share = found[:, 0].sum() / found.sum()
    assert abs(share - 0.7) < 4 * np.sqrt(0.7 * 0.3 / found.sum())

    copy = TextNgramModel(TEXTS)
    copy.load(model.state())
    np.testing.assert_allclose(copy.log_density(generated), np.nansum(model.byte_log_density(generated), axis=1))


def test_texts_of_one_language_form_one_cluster():
    assert not cluster_texts(rows([0] * 300, words=8)["text"], np.random.default_rng(0)).any()
