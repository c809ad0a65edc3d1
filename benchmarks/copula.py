"""Scores SDV's Gaussian copula, with its default settings, like the synthetic tables in docs/table-model.md.

SDV has its own licence (BUSL). Install `sdv==2.0.0` in a separate environment, which does not need nashgossip, and run
`python -m benchmarks.copula` with it. benchmarks/studies/tables/public.py lists the required files.
"""

import pandas as pd
from sdv.metadata import Metadata
from sdv.single_table import GaussianCopulaSynthesizer

from .studies.tables.public import Table, census, heart
from .studies.tables.scores import scores


def main() -> None:
    """Prints the mean scores over three splits of each table."""
    for load in (heart, census):
        print(load.__name__, pd.DataFrame(_scored(load(), seed) for seed in range(3)).mean().round(3).to_dict())


def _scored(table: Table, seed: int) -> dict[str, float]:
    rows, size = table.rows.sample(frac=1, random_state=seed), min(8_000, len(table.rows) // 2)
    train, test = table.typed(rows[:size]), table.typed(rows[-size:])
    columns = {name: {"sdtype": "numerical" if name in table.numeric else "categorical"} for name in rows}
    synthesizer = GaussianCopulaSynthesizer(Metadata.load_from_dict({"tables": {"table": {"columns": columns}}}))
    synthesizer.fit({"table": train})
    return scores(table, train, test, table.typed(synthesizer.sample(size)["table"]))


if __name__ == "__main__":
    main()
