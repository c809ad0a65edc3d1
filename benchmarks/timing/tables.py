"""CPU time to fit `TreeModel` to rows of Adult, which are drawn with replacement if there are too few."""

import argparse
import os
import time

os.environ.setdefault("OMP_NUM_THREADS", "1")
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import numpy as np

from nashgossip.agents import Source, TreeModel
from nashgossip.games import Dataset, load_dataset


def main() -> None:
    """Prints the time for each number of rows."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, nargs="+", default=[8_000, 80_000])
    parser.add_argument("--data", default="adult", help="another built-in table")
    arguments = parser.parse_args()
    data = load_dataset(arguments.data)
    _seconds(data, 100)  # The first fit imports scikit-learn.
    for rows in arguments.rows:
        print(f"{rows:,} rows: {_seconds(data, rows):.2f} CPU seconds")


def _seconds(data: Dataset, rows: int) -> float:
    rng = np.random.default_rng(0)
    batch = data.batch.select(rng.choice(len(data), rows, replace=rows > len(data)))
    model, start = TreeModel(batch.space, label=data.label), time.process_time()
    model.learn([Source(batch, 1.0, own=True)], rng)
    return time.process_time() - start


if __name__ == "__main__":
    main()
