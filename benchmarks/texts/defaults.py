"""Measures the default model of texts through `run_data`, and prints a CSV table.

    python benchmarks/texts/defaults.py [--seeds 0 1 2] [--tasks languages languages_x10 topics fortunes] [--epsilon 4]

`languages` gives four sites one language of sib200 each, and needs NASHGOSSIP_DATA. `languages_x10` has ten times as
many texts, each of which joins the halves of two sentences. `topics` gives three sites two or three of the seven topics
of its English sentences each. `fortunes` needs Debian's package of that name, and gives six sites two of six topics
each. The baseline of both is a logistic regression on the hashed n-grams of all training texts.
"""

import argparse
import os
import sys
import tempfile
import time
import warnings
from pathlib import Path

import numpy as np
import pandas as pd
from sklearn.feature_extraction.text import HashingVectorizer
from sklearn.linear_model import LogisticRegressionCV

import nashgossip as ng
from nashgossip.games.metadata.texts import encode_texts
from nashgossip.runners.scoring.variety import PrivateTexts

LANGUAGES = ("eng_Latn", "deu_Latn", "fra_Latn", "swh_Latn")
TOPICS = ("computers", "definitions", "people", "politics", "science", "songs-poems")
TEXTS_PER_TOPIC = 560


def languages(rng):
    table = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"], "sib200", "sib200.csv"))
    return table[table.language.isin(LANGUAGES)].rename(columns={"language": "site"})[["site", "text"]]


def languages_x10(rng):
    parts = []
    for site, own in languages(rng).groupby("site"):
        pairs = rng.choice(own.text.to_numpy(), (10 * len(own), 2))
        texts = [first[: len(first) // 2] + second[len(second) // 2 :] for first, second in pairs]
        parts.append(pd.DataFrame({"site": site, "text": texts}))
    return pd.concat(parts)


def topics(rng):
    table = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"], "sib200", "sib200.csv")).query("language == 'eng_Latn'")
    sites = [f"site{number % 3}" for number in pd.factorize(table.category)[0]]
    return pd.DataFrame({"site": sites, "text": table.text, "label": table.category})


def fortunes(rng):
    parts = []
    for k, topic in enumerate(TOPICS):
        entries = Path("/usr/share/games/fortunes", topic).read_text().split("\n%\n")
        texts = sorted({" ".join(entry.split()) for entry in entries} - {""})
        sites = (k + rng.integers(2, size=TEXTS_PER_TOPIC)) % len(TOPICS)
        chosen = rng.choice(np.array(texts, object), TEXTS_PER_TOPIC, replace=False)
        parts.append(pd.DataFrame({"site": [f"site{site}" for site in sites], "text": chosen, "label": topic}))
    return pd.concat(parts)


TASKS = {task.__name__: task for task in (languages, languages_x10, topics, fortunes)}


def pooled_accuracy(train, test):
    hashed = HashingVectorizer(analyzer="char", ngram_range=(1, 5), n_features=2**16, binary=True)
    model = LogisticRegressionCV(Cs=[10, 100], cv=3, max_iter=300, tol=1e-3)
    with warnings.catch_warnings(action="ignore", category=FutureWarning):
        model.fit(hashed.transform(train.text), train.label)
    return float(np.mean(model.predict(hashed.transform(test.text)) == test.label))


def measure(task, seed, epsilon, folder):
    rng = np.random.default_rng(seed)
    table = TASKS[task](rng).reset_index(drop=True)
    is_test = rng.random(len(table)) < 0.2
    train, test = table[~is_test], table[is_test]
    has_label = "label" in table
    settings = {"seed": seed, "play.runner": "rounds"}  # Ray would hide CPU time in other processes.
    if has_label:
        settings |= {"data.test": test.drop(columns="site"), "data.holdout": 0.0}  # Both train on all rows.
    if epsilon is not None:
        settings |= {"privacy.secret": False}
    start = time.process_time()
    run = ng.run_data(
        train if has_label else table, player="site", epsilon=epsilon, settings=settings, out=folder, progress=False
    )
    row = {"task": task, "seed": seed, "cpu_seconds": time.process_time() - start, "outcome": run.summary["outcome"]}

    sites = sorted(set(table.site))
    generated = [text for site in sites for text in ng.generate(run, site, rows=500).table(typed=True).text]
    if has_label:
        private = PrivateTexts([encode_texts(train.text.tolist(), 3000)])
        guesses = [ng.predict(run, test[["text"]], player=site, typed=True).idxmax(axis=1) for site in sites]
        row["accuracy"] = np.mean([np.asarray(guess) == test.label.to_numpy() for guess in guesses])
        row["pooled_accuracy"] = pooled_accuracy(train, test)
        row["copied"] = private.copied(generated)
        row["copied_held_out"] = private.copied(test.text.tolist())
    row["broken_texts"] = sum("\ufffd" in text for text in generated)
    print(run, file=sys.stderr)
    return row


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    parser.add_argument("--tasks", nargs="+", choices=TASKS, default=list(TASKS))
    parser.add_argument("--epsilon", type=float)
    arguments = parser.parse_args()
    rows = []
    for task in arguments.tasks:
        for seed in arguments.seeds:
            with tempfile.TemporaryDirectory() as folder:
                rows.append(measure(task, seed, arguments.epsilon, Path(folder, "run")))
    pd.DataFrame(rows).round(4).to_csv(sys.stdout, index=False)


if __name__ == "__main__":
    main()
