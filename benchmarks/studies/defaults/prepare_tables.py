"""Writes the files of the studies tables.yaml and real-sites.yaml into runs/defaults.

    python -m benchmarks.studies.defaults.prepare_tables

Each table has up to 4,000 distinct rows. Of a table with real sites, the eight largest are kept, with up to 360 rows
each. $NASHGOSSIP_DATA must hold the files that are named here.
"""

import os
from pathlib import Path

import pandas as pd

ROWS = 4000
NAMES = ("letters", "spam", "phonemes", "wine", "crashes", "power-plant", "concrete", "wages")
FILES = {name: f"tables/{name}.csv.gz" for name in NAMES} | {
    "adult": "adult/adult.csv.gz",
    "heart": "heart-disease/fed-heart-disease.csv",
}
SITES = ("churn", "heart", "jobs", "houses", "salaries", "schools")


def main() -> None:
    """Writes one file for each table, and names its last column `target`."""
    folder = Path("runs/defaults")
    folder.mkdir(parents=True, exist_ok=True)
    for name, file in FILES.items():
        rows = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"]) / file).drop(columns="part", errors="ignore")
        rows = rows.drop_duplicates().sample(frac=1, random_state=2026).head(ROWS)
        rows.rename(columns={rows.columns[-1]: "target"}).to_csv(folder / f"{name}.csv", index=False)
    for name in SITES:
        rows = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"]) / f"sites/{name}.csv.gz")
        rows = rows.drop_duplicates().sample(frac=1, random_state=2026)
        rows = rows[rows["site"].isin(rows["site"].value_counts().index[:8])].groupby("site").head(360)
        rows.rename(columns={rows.columns[-1]: "target"}).to_csv(folder / f"sites-{name}.csv", index=False)


if __name__ == "__main__":
    main()
