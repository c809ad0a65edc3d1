"""Compares the strength of every pair of columns in real and generated rows, and prints a CSV table.

    python -m benchmarks.column_pairs [--rows 300 2000] [TABLE ...]

One player fits the default generator of tables, or plain trees, and sends one message. $NASHGOSSIP_DATA must hold the
tables. `error` is the mean absolute difference in strength over all pairs, and `worst` is the largest loss of a pair.
`kept` is the summed strength of the related pairs, relative to the real rows. Strengths are means over three seeds.
The strength of a pair is Spearman's ρ, the correlation ratio or Cramér's V, corrected for chance. A pair is related if
its real strength is at least 0.2.
"""

import argparse
import itertools
import os
from functools import partial
from pathlib import Path

import networkx as nx
import numpy as np
import pandas as pd
from scipy.linalg import orth
from sklearn.datasets import load_breast_cancer

from nashgossip.agents import TreeModel, blueprints
from nashgossip.games import Dataset, Game, PlayerSpec
from nashgossip.topology import attach_alpha

SEEDS = (0, 1, 2)
MESSAGE_ROWS = 4000
NUMERIC_TARGETS = ("power-plant", "concrete", "wages", "houses", "salaries", "schools")

RELATED = 0.2
"""The strength from which two real columns count as related."""


def main() -> None:
    """Prints a row for each table, number of rows and model."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*")
    parser.add_argument("--rows", type=int, nargs="+", default=[300, 2000])
    given = parser.parse_args()
    tables = public_tables(Path(os.environ["NASHGOSSIP_DATA"]))
    print("table,rows,model,error,worst,kept")
    for name, rows, model in itertools.product(given.names or tables, given.rows, ("default", "trees")):
        real, generated = mean_strengths(tables[name], rows, classes=name not in NUMERIC_TARGETS, model=model)
        losses = real - generated
        related = real >= RELATED
        kept = generated[related].sum() / real[related].sum()
        print(f"{name},{rows},{model},{losses.abs().mean():.4f},{losses.max():.4f},{kept:.4f}", flush=True)


def public_tables(folder: Path) -> dict[str, pd.DataFrame]:
    """Returns the distinct rows of each table. The last column is the target, and a site is an ordinary category."""
    files = [*sorted(folder.glob("tables/*.csv.gz")), *sorted(folder.glob("sites/*.csv.gz"))]
    files.append(folder / "adult" / "adult.csv.gz")
    tables = {"breast-cancer": load_breast_cancer(as_frame=True).frame}
    for file in files:
        table = pd.read_csv(file).drop_duplicates()
        if "site" in table:
            table["site"] = "site " + table["site"].astype(str)
        tables[file.name.removesuffix(".csv.gz")] = table
    return tables


def mean_strengths(table: pd.DataFrame, rows: int, *, classes: bool, model: str) -> tuple[pd.Series, pd.Series]:
    """Returns the strengths of all pairs in samples of a table, and in the messages that are generated from them."""
    real = []
    generated = []
    for seed in SEEDS:
        private = table.sample(min(rows, len(table)), random_state=seed)
        real.append(strengths(private))
        generated.append(strengths(first_message(private, classes=classes, model=model, seed=seed)))
    return pd.DataFrame(real).mean(), pd.DataFrame(generated).mean()


def first_message(private: pd.DataFrame, *, classes: bool, model: str = "default", seed: int = 0) -> pd.DataFrame:
    """Returns a message of `default`, `public` or plain `trees`. The last column holds `classes` or a target."""
    target = private.columns[-1]
    label = target if classes else None
    data = Dataset.of(private, label, model_gaps=True)
    is_plain = model == "trees"
    sender = PlayerSpec(
        model=partial(TreeModel, data.batch.space, label=label, clusters=not is_plain),
        data=data.batch,
        samples=MESSAGE_ROWS,
        release="protected" if model == "default" else "public",
        sender="generate" if is_plain else "pass-on",
    )
    game = Game(attach_alpha(nx.complete_graph(2), 0.5), dict.fromkeys(range(2), sender))
    (sent,) = blueprints(game, seed)[0].build().open().messages.values()
    message = data.table(sent.content).reindex(columns=private.columns)
    return message.astype(dict.fromkeys(private.select_dtypes("number"), float))


def strengths(table: pd.DataFrame) -> pd.Series:
    """Returns the strength of each pair of columns, between 0 and 1, without the part that chance explains.

    It is the root mean square of their canonical correlations. That is the absolute value of Spearman's ρ for two
    numbers, the correlation ratio of the ranks for a number and a category, and Cramér's V for two categories.
    """
    bases = {name: _basis(column) for name, column in table.items()}
    found = {}
    for (first, a), (second, b) in itertools.combinations(bases.items(), 2):
        chance = a.shape[1] * b.shape[1] / (len(table) - 1)
        excess = np.square(a.T @ b).sum() - chance
        largest = min(a.shape[1], b.shape[1]) - chance
        found[first, second] = np.sqrt(excess / largest) if excess > 1e-9 else 0.0
    return pd.Series(found)


def _basis(column: pd.Series) -> np.ndarray:
    """Returns an orthonormal basis of the centred ranks of a number, or of the centred indicators of a category."""
    if pd.api.types.is_numeric_dtype(column):
        features = column.rank().to_frame()
    else:
        features = pd.get_dummies(column, dummy_na=True)
    features = features.astype(float)
    return orth((features - features.mean()).fillna(0.0).to_numpy(), rcond=1e-9)


if __name__ == "__main__":
    main()
