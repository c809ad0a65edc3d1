"""One rule distinguishes texts from categories and identifiers."""

import uuid

import numpy as np
import pandas as pd
import pytest

from nashgossip.games.data.free_texts import TEXT_RULE, dialogue_text, holds_phrases, is_texts, unused_texts
from nashgossip.topology._support.notes import has_kind

RNG = np.random.default_rng(0)


def drawn(parts, count, separator=" "):
    return [separator.join(RNG.choice(parts, count)) for _ in range(60)]


SENTENCES = drawn(["the", "tide", "gull", "sail", "rope", "salt"], 6)
NAMES = ["Anna", "Bert", "Chen", "Dana", "Émile", "Farid", "Gus", "Hana", "Ivo", "Jo"]

PHRASES = {
    "sentences": SENTENCES,
    "with blank lines": [line for text in SENTENCES for line in (text, "", " ")],
    "repeated": SENTENCES * 5,
    "capitals": [text.upper() for text in SENTENCES],
    "headlines": [text.title() for text in SENTENCES],
    "Chinese": drawn(["今天", "公园", "散步", "朋友"], 5, ""),
    "with links": [f"{text} https://example.org" for text in SENTENCES],
}
WORDS = {
    "molecules": drawn(["C", "CC", "C(=O)", "N", "c1ccccc1"], 7, ""),
    "genes": drawn(list("ACGT"), 30, ""),
    "Chinese names": drawn(list("王李张伟芳娜"), 3, ""),
}
OTHERS = {
    "few": SENTENCES[:10],
    "frequent phrases": SENTENCES[:12] * 30,
    "repeated words": WORDS["genes"] * 3,
    "names": drawn(NAMES, 2),
    "names with titles": [f"Smith, Mr. {name}" for name in drawn(NAMES, 2)],
    "addresses": [f"{k} North Main Street, Apt. 5, Springfield, IL 62704" for k in range(60)],
    "French addresses": [f"{k} rue de la Paix, 75002 Paris" for k in range(60)],
    "e-mail": [f"{name}@example.org" for name in drawn(NAMES, 2, ".")],
    "links": [f"https://example.org/{text.replace(' ', '-')}" for text in SENTENCES],
    "hashes": [str(uuid.UUID(bytes=RNG.bytes(16))) for _ in range(60)],
    "times": [f"2024-03-05 08:32:{k:02} UTC" for k in range(60)],
    "numbers": [" ".join(map(str, row)) for row in RNG.integers(99, size=(60, 20))],
}


@pytest.mark.parametrize("container", [list, np.array, pd.Series])
@pytest.mark.parametrize("name", [*PHRASES, *WORDS, *OTHERS])
def test_the_rule_is_the_same_for_every_container(name, container):
    assert is_texts(container({**PHRASES, **WORDS, **OTHERS}[name])) == (name not in OTHERS)


@pytest.mark.parametrize("name", [*PHRASES, *WORDS])
def test_only_phrases_are_missed_beside_other_features(name):
    strings = {**PHRASES, **WORDS}[name]
    assert holds_phrases(strings) == has_kind(unused_texts("note", strings), "discarded") == (name in PHRASES)


def test_the_finding_names_the_rule_and_the_settings():
    finding = unused_texts("note", SENTENCES)
    assert all(part in finding for part in (TEXT_RULE, "data.columns", "data.encoders", "--drop note"))


@pytest.mark.parametrize("container", [list, np.array])
def test_chat_messages_become_one_text(container):
    messages = container([{"content": "Hello", "role": "user"}, {"content": "Yes?", "role": "assistant"}])
    assert dialogue_text(messages) == "user: Hello\nassistant: Yes?"
    assert dialogue_text([1, 2]) == [1, 2]
