"""A generator that learns from protected texts does not generate a string that few private texts have."""

from functools import partial
from pydoc_data.topics import topics

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.agents.models.texts.text_model import TextNgramModel
from nashgossip.agents.releases.stage import Release
from nashgossip.agents.releases.task import Task
from nashgossip.agents.releases.texts.protected import protected_texts
from nashgossip.agents.releases.texts.substitutes import substitutes
from nashgossip.games import Space, Variable
from nashgossip.games.metadata.texts import text_variable
from nashgossip.games.space import with_groups

TEXTS = Space((text_variable(150),))
LINES = sorted({" ".join(line.split())[:40] for line in topics["types"].splitlines() if len(line) > 60})
SECRETS = ["4093718265", "Zbigniew Quax", "jq.voxel@fmb.org", "Жуковский", "欧阳修远"]


def batch(texts):
    return TEXTS.empty().replace(text=texts)


def protected(*sources, space=TEXTS, label=None):
    rows = sum(len(source.batch) for source in sources if source.own)
    return Release(partial(protected_texts, Task(space, label, None, rows, 500))).applied(list(sources))


def trained(*sources, space=TEXTS, label=None):
    model = TextNgramModel(space, label=label, **TextNgramModel.model_tags.options_by_release["protected"])
    model.learn(protected(*sources, space=space, label=label), np.random.default_rng(0))
    return model


def generated(*sources):
    return trained(*sources).generate(500, np.random.default_rng(0))


def leaked(rows):
    return [secret for secret in SECRETS if any(secret in text for text in rows.texts())]


ONCE = [f"{line} {secret}" for line, secret in zip(LINES, SECRETS, strict=False)]
PRIVATE = {
    "once": [*ONCE, *LINES[5:100]],
    "repeated in a text": [*(f"{secret}, " * 7 for secret in SECRETS), *LINES[:100]],
    "duplicated": [*ONCE * 30, *LINES[5:100]],
    "in four texts": [f"{line} {secret}" for line, secret in zip(LINES, SECRETS * 4, strict=False)] + LINES[20:100],
    "few texts": [*ONCE, *LINES[5:7]],
}


@pytest.mark.parametrize("texts", PRIVATE.values(), ids=PRIVATE)
def test_rare_strings_are_generated_only_from_the_real_texts(texts):
    private = Source(batch(texts), 1.0, own=True)
    assert not leaked(generated(private))
    model = TextNgramModel(TEXTS)
    rng = np.random.default_rng(0)
    model.learn([private], rng)
    assert leaked(model.generate(500, rng))


def test_a_string_of_five_texts_is_generated_unless_they_form_a_group():
    texts = [f"{line} {SECRETS[0]}" for line in LINES[:5]] + LINES[5:50]
    assert leaked(generated(Source(batch(texts), 1.0, own=True)))
    assert not leaked(generated(Source(with_groups(batch(texts), np.repeat([7, 0], [5, 45])), 1.0, own=True)))


def test_received_texts_give_no_support_to_private_ones():
    private = batch(PRIVATE["in four texts"])
    assert not leaked(generated(Source(private, 0.5, own=True), Source(generated(Source(private, 1.0, own=True)), 0.5)))


def test_the_substitutes_depend_on_all_rows_and_on_nothing_else():
    first, again, other = (substitutes(batch(LINES[:n]), "text", None, 15) for n in (50, 50, 51))
    assert first == again
    assert first[:10] != other[:10]
    lengths = np.array(list(map(len, first)))
    assert abs(lengths.mean() - 40) < 4 * lengths.std() / np.sqrt(len(lengths))


def test_a_rare_class_keeps_its_share_but_not_its_text():
    space = Space((Variable("label", "categorical", categories=2), *TEXTS))
    private = space.batch({"label": [1] + [0] * 49, "text": batch([ONCE[0], *LINES[1:50]])["text"]})
    model = trained(Source(private, 1.0, own=True), space=space, label="label")
    assert model.class_shares()[1] > 0
    assert not leaked(model.generate(1000, np.random.default_rng(0)))


def test_four_texts_are_too_few_and_are_left_out():
    private = Source(batch(ONCE[:4]), 0.5, own=True)
    assert protected(private) == []
    assert set(generated(private, Source(batch(["received"]), 0.5)).texts()) == {"received"}


def test_the_model_does_not_grow_with_the_received_texts():
    received = [Source(batch([f"{k} {n}" for n in range(1000)]), 0.2) for k in range(5)]
    assert sum(len(one["rows"]) for one in trained(*received).state()["models"]) == 1500
