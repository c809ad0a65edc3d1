"""The predictor of texts."""

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.agents.models.texts.text_classifier import TextClassifier
from nashgossip.games import Space, Variable
from nashgossip.games.metadata.texts import encode_texts, text_variable

SPACE = Space((Variable("label", "categorical", categories=4), text_variable(100)))
TOPICS = (["tide", "gull"], ["barn", "corn"], ["rock", "peak"])


def rows(classes, letters, rng):
    """Each text has a word of its class, among ten words of these letters."""
    labels = np.repeat(classes, 100)
    fillers = rng.choice(list(letters), (len(labels), 10, 4))
    texts = [" ".join([*map("".join, words), rng.choice(TOPICS[k])]) for k, words in zip(labels, fillers, strict=True)]
    return SPACE.batch({"label": labels, "text": encode_texts(texts, 100)})


@pytest.mark.parametrize("own_classes", [[0, 1], [0, 1, 2]])
def test_real_texts_get_a_class_that_is_known_only_from_texts_with_other_rare_words(own_classes):
    rng = np.random.default_rng(0)
    model = TextClassifier(SPACE, "label")
    model.learn([Source(rows(own_classes, "fhjmsw", rng), 0.5, own=True), Source(rows([2], "qvxyz", rng), 0.5)], rng)
    test = rows([0, 1, 2], "fhjmsw", rng)
    probabilities = model.class_probabilities(test)
    assert (probabilities.argmax(axis=1) == test["label"]).mean() > 0.9
    assert not probabilities[:, 3].any()


@pytest.mark.parametrize("classes", [[1], [0, 2]])
def test_received_texts_alone_suffice(classes):
    rng = np.random.default_rng(0)
    model = TextClassifier(SPACE, "label")
    model.learn([Source(rows(classes, "fhjmsw", rng), 1.0)], rng)
    test = rows(classes, "fhjmsw", rng)
    assert (model.class_probabilities(test).argmax(axis=1) == test["label"]).mean() > 0.9
