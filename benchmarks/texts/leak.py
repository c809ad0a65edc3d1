"""Attacks the release of texts with membership inference, and prints a CSV table.

    python benchmarks/texts/leak.py [--seeds 0 1 2] [--designs fortunes-150 ...] [--epsilon 4]

The attacker reads the stand-ins themselves, from which all messages are derived. It has a site's texts among as many
other ones. Beside the attacks of the audit, it runs the release on random halves of these candidates (`informed`), and
combines all attacks with weights from other sites. The texts need NASHGOSSIP_DATA and Debian's package `fortunes`.
"""

import argparse
import os
import sys
from functools import cache
from pathlib import Path
from zlib import crc32

import numpy as np
import pandas as pd
from scipy.sparse import csr_array, vstack
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import roc_auc_score, roc_curve
from sklearn.model_selection import GroupKFold, cross_val_predict

from nashgossip.agents.releases.task import Task
from nashgossip.agents.releases.texts.mechanism import NoisyTexts
from nashgossip.agents.releases.texts.protected import protected_texts
from nashgossip.agents.releases.texts.words import words_of
from nashgossip.games import Batch, Privacy, Space, Variable
from nashgossip.games.metadata.texts import encode_texts, text_variable
from nashgossip.games.space import with_groups
from nashgossip.runners.audits.gaps import MaskedRows
from nashgossip.runners.audits.membership.attacks import membership_scores

TOPICS = ("computers", "definitions", "people", "politics", "science", "songs-poems")
BUCKETS = 2**18
SHADOWS = 10
MEMBERS = 600
"""Each seed attacks sites until they have about this many people together."""


@cache
def fortunes():
    parts = []
    for topic in TOPICS:
        entries = Path("/usr/share/games/fortunes", topic).read_text().split("\n%\n")
        parts.append(pd.DataFrame({"text": [" ".join(entry.split()) for entry in entries], "label": topic}))
    return pd.concat(parts).query("text != ''").drop_duplicates("text")


@cache
def sentences(language):
    table = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"], "sib200", "sib200.csv"))
    return table[table.language == language].rename(columns={"category": "label"})[["text", "label"]]


def drawn(table, n, rng, *, labelled=False):
    table = table.sample(n, random_state=rng)
    return table if labelled else table.assign(label=0)


def zipf(n, rng, size, length, topics=None):
    """Returns texts of artificial words. With `topics`, that many successive texts prefer the same ten words."""
    vocabulary = np.array(["".join(rng.choice(list("aeioubdklmnrst"), rng.integers(2, 8))) for _ in range(size)])
    shares = 1 / np.arange(3, size + 3)
    texts = rng.choice(vocabulary, (n, length), p=shares / shares.sum())
    if topics:
        favourites = rng.choice(vocabulary, (n // topics, 10)).repeat(topics, axis=0)
        texts[:, :5] = rng.permuted(favourites, axis=1)[:, :5]
    return pd.DataFrame({"text": list(map(" ".join, texts)), "label": 0})


def long_texts(n, rng):
    parts = drawn(fortunes(), 6 * n, rng).text.to_numpy().reshape(n, 6)
    return pd.DataFrame({"text": list(map(" ".join, parts)), "label": 0})


def short_texts(n, rng):
    table = fortunes().assign(text=[" ".join(text.split()[:5]) for text in fortunes().text])
    return drawn(table.drop_duplicates("text"), n, rng)


DESIGNS = {  # the people of a site, the texts of each, and the source of n texts
    "fortunes-30": (30, 1, lambda n, rng: drawn(fortunes(), n, rng)),
    "fortunes-150": (150, 1, lambda n, rng: drawn(fortunes(), n, rng)),
    "fortunes-1000": (1000, 1, lambda n, rng: drawn(fortunes(), n, rng)),
    "fortunes-classes": (600, 1, lambda n, rng: drawn(fortunes(), n, rng, labelled=True)),
    "english-30": (30, 1, lambda n, rng: drawn(sentences("eng_Latn"), n, rng)),
    "english-classes": (300, 1, lambda n, rng: drawn(sentences("eng_Latn"), n, rng, labelled=True)),
    "russian-300": (300, 1, lambda n, rng: drawn(sentences("rus_Cyrl"), n, rng)),
    "chinese-30": (30, 1, lambda n, rng: drawn(sentences("zho_Hans"), n, rng)),
    "chinese-300": (300, 1, lambda n, rng: drawn(sentences("zho_Hans"), n, rng)),
    "short": (300, 1, short_texts),
    "long": (150, 1, long_texts),
    "ten-each": (60, 10, lambda n, rng: drawn(fortunes(), n, rng, labelled=True)),
    "ten-alike": (60, 10, lambda n, rng: zipf(n, rng, 600, 18, topics=10)),
    "few-words-200": (200, 1, lambda n, rng: zipf(n, rng, 600, 18)),
    "few-words-1000": (1000, 1, lambda n, rng: zipf(n, rng, 2000, 18)),
}


def released(rows, epsilon, rng):
    """Returns all stand-ins in one batch, which may be empty."""
    task = Task(rows.space, "label", None, len(rows), 2000)
    if epsilon is None:
        sources = protected_texts(task, [rows])
    else:
        mechanism = NoisyTexts(task, Privacy(epsilon, seed=0))
        sources = mechanism.stand_ins(mechanism.measure([rows]), rng)
    return Batch.concatenate([rows.space.empty(), *(source.batch for source in sources)])


def words(rows):
    """Returns the row of each word, and a number for the word."""
    split = list(map(words_of, rows.texts()))
    numbers = [crc32(word.encode()) % BUCKETS for text in split for word in text]
    return np.repeat(np.arange(len(rows)), list(map(len, split))), np.array(numbers, int)


def letters(rows):
    """Returns the row of each byte and each pair of bytes, and a number for it."""
    owners, places = np.nonzero(rows["text"])
    values = rows["text"][owners, places]
    return np.r_[owners, owners], np.r_[values, 256 * np.roll(values, 1) + values]


def class_counts(rows, people, features):
    """Returns the counts of the features of each class, with one row for each person."""
    owners, numbers = features(rows)
    columns = rows["label"][owners].astype(int) * BUCKETS + numbers
    shape = people.max(initial=0) + 1, rows.space["label"].categories * BUCKETS
    return csr_array((np.ones(len(owners)), (people[owners], columns)), shape)


def informed(candidates, people, sent, shadows, features):
    """Regresses the sent counts on those of the people. Shadow releases give the mean and the spread of each count."""
    design = class_counts(candidates, people, features)
    columns, support = np.unique(design.indices, return_counts=True)
    columns = columns[support >= 5]
    design = design[:, columns].toarray()
    design /= np.linalg.norm(design, axis=1, keepdims=True).clip(min=1)
    totals = vstack([class_counts(rows, np.zeros(len(rows), int), features) for rows in (sent, *shadows)])
    counts = np.sqrt(totals[:, columns].toarray())
    counts /= np.linalg.norm(counts, axis=1, keepdims=True).clip(min=1)
    spread = counts.std(axis=0)  # The real release is included, since a rare word may occur in no other.
    excess = (counts[0] - counts[1:].mean(axis=0)) / (spread + 1e-9)
    variance = (design**2).sum(axis=0) / 4
    design = (design - design.mean(axis=0)) / np.sqrt(variance + 1) * np.sqrt((counts > 0).mean(axis=0))
    gram = design @ design.T
    return np.linalg.solve(gram + 3 * np.eye(len(gram)), design @ excess)


def attack_site(design, epsilon, rng):
    """Returns the scores of the members and then of as many other people, by attack."""
    n, each, source = DESIGNS[design]
    table = source(2 * n * each, rng)
    labels, names = pd.factorize(table.label)
    length = min(1000, 4 * int(np.mean([len(text.encode()) for text in table.text])))
    space = Space((Variable("label", "categorical", categories=max(len(names), 2)), text_variable(length)))
    people = np.arange(2 * n).repeat(each)
    candidates = with_groups(space.batch({"label": labels, "text": encode_texts(table.text, length)}), people + 1)
    sent = released(candidates.select(people < n), epsilon, rng)
    if not len(sent):
        return None
    by_row = membership_scores(MaskedRows.of([candidates]), sent, "label", rng)
    scores = pd.DataFrame(by_row).groupby(people).mean()
    halves = [rng.permutation(2 * n)[people] < n for _ in range(SHADOWS)]
    shadows = [released(candidates.select(half), epsilon, rng) for half in halves]
    scores["informed words"] = informed(candidates, people, sent, shadows, words)
    scores["informed letters"] = informed(candidates, people, sent, shadows, letters)
    return ((scores - scores.mean()) / (scores.std() + 1e-9)).assign(member=np.arange(2 * n) < n)


def measure(design, seeds, epsilon):
    sites = []
    for seed in seeds:
        rng = np.random.default_rng(seed)
        sites += [attack_site(design, epsilon, rng) for _ in range(int(np.clip(MEMBERS // DESIGNS[design][0], 1, 6)))]
    sending = [scores for scores in sites if scores is not None]
    row = {"design": design, "sites": len(sites), "sending": len(sending)}
    if len(sending) < 2:
        return row
    scores = pd.concat(sending, keys=range(len(sending)))
    members = scores.pop("member")
    folds = {"cv": GroupKFold(min(len(sending), 6)), "groups": scores.index.get_level_values(0)}
    scores["combined"] = cross_val_predict(LogisticRegression(), scores, members, method="decision_function", **folds)
    false, true, _ = roc_curve(members, scores["combined"])
    row["found at 1 %"] = true[false <= 0.01].max()
    return row | {name: roc_auc_score(members, scores[name]) for name in reversed(scores.columns)}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    parser.add_argument("--designs", nargs="+", choices=DESIGNS, default=list(DESIGNS))
    parser.add_argument("--epsilon", type=float)
    arguments = parser.parse_args()
    rows = []
    for design in arguments.designs:
        rows.append(measure(design, arguments.seeds, arguments.epsilon))
        print(f"{design}: combined AUC {rows[-1].get('combined', np.nan):.3f}", file=sys.stderr)
    pd.DataFrame(rows).round(3).to_csv(sys.stdout, index=False)


if __name__ == "__main__":
    main()
