"""The judge of texts, and how varied texts are."""

import math

import numpy as np
import pytest

from nashgossip.agents.models.texts.text_judge import TextJudge, distinct_ngrams, self_similarity
from nashgossip.games import Dataset
from nashgossip.games.data.sets.python_texts import load_python_texts
from nashgossip.games.metadata.texts import encode_texts


@pytest.fixture(scope="module")
def known() -> Dataset:
    return load_python_texts(part="players", length=120, rows=600)


@pytest.fixture(scope="module")
def judge(known: Dataset) -> TextJudge:
    assert known.labels is not None
    return TextJudge(known.batch["text"], known.labels, classes=3, seed=0)


@pytest.mark.slow
def test_it_tells_the_kinds_of_texts_that_it_has_not_seen(judge: TextJudge) -> None:
    others = load_python_texts(part="base", length=120, rows=600)
    assert others.labels is not None
    assert judge.accuracy > 0.95
    assert (judge.classes(others.batch["text"]) == others.labels).mean() > 0.95
    shares = judge.shares(others.batch["text"])
    assert np.abs(shares - np.bincount(others.labels) / len(others)).max() < 0.03
    assert judge.features(others.batch["text"][:5]).shape == (5, 64)
    assert judge.shares(others.batch["text"][:0]).tolist() == [0, 0, 0]


@pytest.mark.slow
def test_texts_of_strangers_are_of_none_of_the_kinds(known: Dataset, judge: TextJudge) -> None:
    assert judge.known(known.batch["text"]).mean() > 0.9
    rng, words = np.random.default_rng(0), ["football", "minister", "prices", "goals", "summer", "recipe", "butter"]
    strange = encode_texts([" ".join(rng.choice(words, 15)) for _ in range(50)], 120)
    assert judge.known(strange).mean() < 0.1
    assert not judge.shares(strange[~judge.known(strange)]).any()
    assert 0 < judge.share_errors(judge.shares(known.batch["text"][:100]), 100).max() < 0.1


@pytest.mark.slow
def test_it_needs_texts_of_two_kinds() -> None:
    with pytest.raises(ValueError, match="got 12 texts of 1 classes, expected at least 10 texts of at least 2 classes"):
        TextJudge(encode_texts(["a"] * 12, 2), np.zeros(12, int), classes=2, seed=0)


@pytest.mark.slow
def test_texts_that_repeat_are_less_varied() -> None:
    assert distinct_ngrams(["a b c", "d e f"]) == 1.0
    assert distinct_ngrams(["a b", "a b", "a b", "a b"]) == 0.25
    assert math.isnan(distinct_ngrams(["a", ""]))
    assert self_similarity(["a b", "a b"]) == pytest.approx(1.0)
    assert self_similarity(["a b", "c d"]) == pytest.approx(0.0)
    assert math.isnan(self_similarity(["a", ""]))
