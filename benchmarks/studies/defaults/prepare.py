"""Writes the files of arrays.yaml and asynchronous.yaml into runs/defaults, and scores a linear model on each.

    python -m benchmarks.studies.defaults.prepare

Each file has classes of equal size, at most 3,000 training rows and a third as many test rows. Two neighbours on a ring
of six own each class, or three if there are only two classes. In NAME-30.npz, the rows of each owner are divided among
five players. $NASHGOSSIP_DATA must hold the files that are named here.
"""

import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from numpy.typing import NDArray
from sklearn.discriminant_analysis import LinearDiscriminantAnalysis
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

from nashgossip.games import load_dataset
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.sections.data.loading import load_data

from ..tables.public import adult

type Labelled = tuple[NDArray[Any], NDArray[Any]]

PLAYERS = 6
PARTS = 5
MOST_ROWS = 4000


def main() -> None:
    """Writes one file for each data set, and prints the accuracies in per cent as a CSV table."""
    folder = Path("runs/defaults")
    folder.mkdir(parents=True, exist_ok=True)
    print("data,accuracy")
    for name, load in SETS.items():
        arrays = skewed_split(*load(), np.random.default_rng(2026))
        np.savez(folder / f"{name}.npz", **arrays)
        owners = arrays["owner_train"]
        divided = PARTS * owners + np.arange(len(owners)) % PARTS
        np.savez(folder / f"{name}-30.npz", **arrays | {"owner_train": divided})
        print(f"{name},{100 * linear_accuracy(arrays):g}", flush=True)


def skewed_split(
    x: NDArray[Any], labels: NDArray[Any], rng: np.random.Generator, *, most_rows: int = MOST_ROWS
) -> dict[str, Any]:
    """Returns the training rows with their owners, and the test rows."""
    _, y, sizes = np.unique(labels, return_inverse=True, return_counts=True)
    classes = len(sizes)
    per_class = min(sizes.min(), most_rows // classes)
    chosen = np.stack([rng.choice(np.flatnonzero(y == c), per_class, replace=False) for c in range(classes)])
    test = chosen[:, : per_class // 4].ravel()
    train = chosen[:, per_class // 4 :].ravel()
    first_owner = y[train] * PLAYERS // classes
    owners = (first_owner + np.arange(len(train)) % max(2, PLAYERS // classes)) % PLAYERS
    return {"x_train": x[train], "y_train": y[train], "owner_train": owners, "x_test": x[test], "y_test": y[test]}


def linear_accuracy(arrays: dict[str, Any]) -> float:
    """Returns the better test accuracy of a linear discriminant and a logistic regression on the pooled rows."""
    train = arrays["x_train"].reshape(len(arrays["y_train"]), -1)
    test = arrays["x_test"].reshape(len(arrays["y_test"]), -1)
    scores = []
    for model in (
        LinearDiscriminantAnalysis(solver="lsqr", shrinkage=0.1),
        LogisticRegression(alpha=1 / 0.05, max_iter=500),
    ):
        pipeline = make_pipeline(StandardScaler(), model).fit(train, arrays["y_train"])
        scores.append(pipeline.score(test, arrays["y_test"]))
    return float(max(scores))


def _images(name: str) -> Labelled:
    rows = load_dataset(name, part="test").batch
    return np.rint(255 * rows["x"]).astype(np.uint8), rows["label"]


def _archive(file: str, label: str, *names: str) -> Labelled:
    with np.load(Path(os.environ["NASHGOSSIP_DATA"]) / file) as arrays:
        return np.concatenate([arrays[name] for name in names], axis=1), arrays[label].ravel()


def _parquet_images(folder: str, **settings: Any) -> Labelled:
    file = Path(os.environ["NASHGOSSIP_DATA"]) / folder / "train.parquet"
    data = {"source": "images", "file": str(file), "label": "label", **settings}
    rows = load_data(
        load_experiment({"topology": {"generator": "ring", "arguments": {"n": PLAYERS}}, "data": data})
    ).batch
    return rows["x"], rows["label"]


def _one_hot_adult() -> Labelled:
    rows = adult().rows
    return pd.get_dummies(rows.drop(columns=["fnlwgt", "income"])).to_numpy(np.int32), rows["income"].to_numpy(str)


SETS: dict[str, Callable[[], Labelled]] = {
    "mnist": lambda: _images("mnist"),
    "fashion": lambda: _images("fashion-mnist"),
    "x-rays": lambda: _archive("medmnist/pneumoniamnist.npz", "train_labels", "train_images"),
    "speech": lambda: _archive("fsdd/fsdd.npz", "label", "audio"),
    "mixed-units": lambda: _archive("mfeat/mfeat.npz", "label", "fac", "kar", "mor"),
    "one-hot": _one_hot_adult,
    "blood-cells": lambda: _parquet_images("blood-cells"),
    "office-features": lambda: _parquet_images("office-caltech10", encoders={"x": "patches"}),
}

if __name__ == "__main__":
    main()
