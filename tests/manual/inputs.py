"""Writes the tables that the README and the guides expect their reader to have, into the working directory."""

from pathlib import Path

import numpy as np
import pandas as pd

from .pages import ROOT


def copy_clinics(*only):
    """Copies examples/clinics. Naming a few connected clinics makes a game quick."""
    folder = Path("examples/clinics")
    folder.mkdir(parents=True)
    for name, columns in (("patients.csv", ["clinic"]), ("links.csv", ["from", "to"])):
        table = pd.read_csv(ROOT / folder / name)
        kept = table[table[columns].isin(only).all(axis=1)] if only else table
        kept.to_csv(folder / name, index=False)


def write_patients():
    rng = np.random.default_rng(0)
    ill = np.arange(160) % 2
    columns = {
        "clinic": np.repeat(["north", "south"], 80),
        "age": rng.normal(50, 10, 160).round(1),
        "pulse": rng.normal(60 + 40 * ill, 5).round(1),
        "diagnosis": np.where(ill, "ill", "well"),
    }
    pd.DataFrame(columns).to_csv("patients.csv", index=False)


def write_houses():
    rng = np.random.default_rng(0)
    houses = pd.DataFrame({"area": rng.uniform(40, 200, 150).round(1), "district": ["east", "west"] * 75})
    houses.head(5).to_csv("new-houses.csv", index=False)
    houses.assign(price=1000 * houses["area"] + rng.normal(0, 5000, 150)).round(1).to_csv("houses.csv", index=False)
