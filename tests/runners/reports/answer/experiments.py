"""Small experiments on images, on a table, on texts and in asynchronous play."""

import numpy as np
import pandas as pd

THREE = {"generator": "complete", "arguments": {"n": 3}}
SHORT = {"runner": "rounds", "moves": 1, "samples": 200, "measure": 50}
SKEW = {"kind": "label", "options": {"classes_per_player": 2}}

IMAGES = {"name": "images", "topology": THREE, "data": {"source": "digits", "split": SKEW}, "play": SHORT}
TABLE = {
    "name": "table",
    "topology": THREE,
    "data": {"source": "breast-cancer", "test_share": 0.2},
    "model": {"kind": "conditional-gaussian"},
    "play": SHORT | {"measure": 0},
}
ASYNCHRONOUS = {
    "name": "asynchronous",
    "topology": THREE,
    "data": {"source": "digits", "options": {"binarize": 0.5}, "split": SKEW},
    "model": {"family": "class-conditional-bernoulli", "smoothing": 1.0},
    "network": {"compute": "1 s", "latency": "200 ms"},
    "play": SHORT | {"runner": "virtual", "moves": 12},
}


def language(folder):
    """Writes the texts of three players into a folder, and returns their experiment."""
    rng = np.random.default_rng(0)
    for name, words in {"animals": "cat dog hen", "colours": "red blue pink", "trees": "oak elm fir"}.items():
        (folder / "texts" / name).mkdir(parents=True)
        lines = (" ".join(rng.choice(words.split(), 4)) for _ in range(60))
        (folder / "texts" / name / "lines.txt").write_text("\n".join(lines))
    options = {"by": "line", "length": 20}
    data = {"source": "text", "file": str(folder / "texts"), "player": "folder", "options": options}
    return {"name": "language", "topology": THREE, "data": data, "model": {"kind": "ngram"}, "play": SHORT}


def sites(folder, labels, test_labels, players=2):
    """Writes a table of sites and a test table, whose inputs say nothing about `y`, and returns their experiment."""
    rng = np.random.default_rng(0)

    def table(y):
        return pd.DataFrame({"u": rng.normal(size=len(y)), "v": rng.normal(size=len(y)), "y": y})

    names = [f"<b>Hospital {k % players} of the university of a distant town" for k in range(len(labels))]
    table(labels).assign(site=names).to_csv(folder / "sites.csv", index=False)
    table(test_labels).to_csv(folder / "test.csv", index=False)
    files = {"file": str(folder / "sites.csv"), "test": {"file": str(folder / "test.csv")}}
    return {
        "name": "sites",
        "topology": {"generator": "star", "arguments": {"n": players}},
        "data": {"source": "table", "label": "y", "player": "site", **files},
        "model": {"kind": "naive-bayes"},
        "play": SHORT | {"measure": 0},
    }
