"""The protected release of texts hides rare strings, and who wrote a text."""

from functools import partial
from pydoc_data.topics import topics

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.agents.models.texts.text_model import TextNgramModel
from nashgossip.agents.releases.stage import Release
from nashgossip.agents.releases.task import Task
from nashgossip.agents.releases.texts.measuring import Thresholds, noisy_statistics, texts_in
from nashgossip.agents.releases.texts.protected import protected_texts
from nashgossip.games import Space, Variable
from nashgossip.games.metadata.texts import text_variable
from nashgossip.games.releases.queries import Queries
from nashgossip.games.space import with_groups
from nashgossip.runners.audits.auc import strongest_attack
from nashgossip.runners.audits.gaps import MaskedRows
from nashgossip.runners.audits.membership.attacks import attack_player
from nashgossip.runners.audits.membership.combination import with_combination

TEXTS = Space((text_variable(150),))
LABELLED = Space((Variable("label", "categorical", categories=2), *TEXTS))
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
    "few texts": [*ONCE, *LINES[5:30]],
}


@pytest.mark.parametrize("texts", PRIVATE.values(), ids=PRIVATE)
def test_rare_strings_are_generated_only_from_the_real_texts(texts):
    private = Source(batch(texts), 1.0, own=True)
    assert not leaked(generated(private))
    model = TextNgramModel(TEXTS)
    rng = np.random.default_rng(0)
    model.learn([private], rng)
    assert leaked(model.generate(500, rng))


def test_a_word_of_many_texts_is_generated_unless_they_belong_to_four_people():
    texts = [f"{line} {SECRETS[0]}" for line in LINES[:40]] + LINES[40:100]
    groups = np.repeat([1, 2, 3, 4, 0], [10, 10, 10, 10, 60])
    assert leaked(generated(Source(batch(texts), 1.0, own=True)))
    assert not leaked(generated(Source(with_groups(batch(texts), groups), 1.0, own=True)))


def test_a_person_changes_the_statistics_of_all_classes_together_by_at_most_the_sensitivity():
    def answers(labels, texts, people):
        exact = []

        def record(values, deviation):
            exact.append(values / deviation)
            return values

        rows = LABELLED.batch({"label": labels, "text": batch(texts)["text"]})
        task = Task(LABELLED, "label", None, len(rows), 500)
        noisy_statistics(task, texts_in(task, [rows]), np.array(people), Queries(1.0, record), Thresholds(0, 0, 2))
        return np.concatenate(exact)

    labels, texts, people = [0, 1] * 50, ["tide gull", "tide barn"] * 50, list(range(100))
    with_person = answers(labels + [0, 1] * 5, texts + ["gull gull", "barn"] * 5, people + [100] * 10)
    assert 0.5 < np.linalg.norm(with_person - answers(labels, texts, people)) <= 1


def test_received_texts_give_no_support_to_private_ones():
    private = batch(PRIVATE["in four texts"])
    assert not leaked(generated(Source(private, 0.5, own=True), Source(generated(Source(private, 1.0, own=True)), 0.5)))


def test_the_stand_ins_depend_on_all_rows_and_on_nothing_else():
    first, again, other = (protected(Source(batch(LINES[:n]), 1.0, own=True))[0].batch.texts() for n in (90, 90, 91))
    assert first == again
    assert first[:10] != other[:10]
    assert 40 / 1.5 < np.mean(list(map(len, first))) < 40 * 1.5  # The bins of lengths are that wide.


def test_a_rare_class_gets_no_stand_ins():
    private = LABELLED.batch({"label": [1] * 4 + [0] * 96, "text": batch(LINES[:100])["text"]})
    (source,) = protected(Source(private, 1.0, own=True), space=LABELLED, label="label")
    assert not source.batch["label"].any()


def test_strings_without_words_keep_their_letters():
    strings = ["".join(letters) for letters in np.random.default_rng(0).choice(list("ACGT"), (100, 40))]
    (source,) = protected(Source(batch(strings), 1.0, own=True))
    assert set("".join(source.batch.texts())) - {" "} == set("ACGT")


def test_real_lines_are_hidden_from_the_attacks_that_find_them_without_protection():
    rng = np.random.default_rng(0)
    lines = sorted({" ".join(line.split()) for text in topics.values() for line in text.splitlines() if len(line) > 60})
    real, hidden = [], []
    for members, others in rng.permutation(lines)[:1800].reshape(3, 2, 300).tolist():
        sides = [MaskedRows.of([batch(texts)]) for texts in (members, others)]
        (stand_ins,) = protected(Source(batch(members), 1.0, own=True))
        real.append(attack_player(*sides, batch(members), None, rng))
        hidden.append(attack_player(*sides, stand_ins.batch, None, rng))
    assert strongest_attack(with_combination(hidden))[0] <= 0.7 < strongest_attack(real)[0]


def test_four_texts_are_too_few_and_are_left_out():
    private = Source(batch(ONCE[:4]), 0.5, own=True)
    assert protected(private) == []
    assert set(generated(private, Source(batch(["received"]), 0.5)).texts()) == {"received"}


def test_the_model_does_not_grow_with_the_received_texts():
    received = [Source(batch([f"{k} {n}" for n in range(1000)]), 0.2) for k in range(5)]
    assert sum(len(one["rows"]) for one in trained(*received).state()["models"]) == 1500
