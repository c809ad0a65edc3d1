"""Writes the files of the study tables.yaml into runs/defaults.

    python -m benchmarks.studies.defaults.prepare_tables

Each table has 2,000 rows, and its classes keep their natural frequencies.
$NASHGOSSIP_DATA must hold the files that are named here and in ../tables/public.py.
"""

import os
from collections.abc import Callable
from pathlib import Path
from typing import TypeAlias

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from ..tables import public

Indices: TypeAlias = NDArray[np.int64]
Owners: TypeAlias = Callable[[Indices, np.random.Generator], Indices]

PLAYERS = 6
ROWS = 2000


def main() -> None:
    """Writes one file for each table."""
    folder = Path("runs/defaults")
    folder.mkdir(parents=True, exist_ok=True)
    for name, (load, owners) in TABLES.items():
        rng = np.random.default_rng(2026)
        rows = load().sample(ROWS, random_state=rng)
        _, classes = np.unique(rows["label"], return_inverse=True)
        rows.assign(owner=owners(classes, rng)).to_csv(folder / f"{name}.csv", index=False)


def _neighbours(classes: Indices, rng: np.random.Generator) -> Indices:
    """Gives each class to two neighbours on the ring, or to three if there are only two classes."""
    count = int(classes.max()) + 1
    first_owner = classes * PLAYERS // count
    return (first_owner + rng.integers(max(2, PLAYERS // count), size=len(classes))) % PLAYERS


def _dirichlet(classes: Indices, rng: np.random.Generator) -> Indices:
    """Divides each class among all players, in proportions drawn from Dirichlet(0.5)."""
    shares = rng.dirichlet(np.full(PLAYERS, 0.5), size=classes.max() + 1)
    return np.array([rng.choice(PLAYERS, p=shares[c]) for c in classes])


def _adult() -> pd.DataFrame:
    """Returns six columns and the income, which is high in a quarter of the rows."""
    columns = ["age", "education_num", "occupation", "relationship", "capital_gain", "hours_per_week"]
    rows = public.adult().rows
    return rows[columns].assign(label=rows["income"])


def _census() -> pd.DataFrame:
    """Returns six columns and the marital status, which has seven classes of very unequal size."""
    columns = ["AGEP", "SEX", "NOC", "NPF", "OWN_RENT", "PINCP"]
    rows = public.census().rows
    return rows[columns].assign(label="status " + rows["MSP"])


def _digits() -> pd.DataFrame:
    """Returns the first six Karhunen–Loève coefficients of handwritten digits."""
    with np.load(Path(os.environ["NASHGOSSIP_DATA"]) / "mfeat/mfeat.npz") as views:
        return pd.DataFrame(views["kar"][:, :6]).add_prefix("x").assign(label=views["label"])


TABLES: dict[str, tuple[Callable[[], pd.DataFrame], Owners]] = {
    "adult": (_adult, _neighbours),
    "census": (_census, _dirichlet),
    "digits": (_digits, _neighbours),
}

if __name__ == "__main__":
    main()
