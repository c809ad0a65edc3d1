"""Prints the CPU time of default games with and without functions on messages that return their rows, as CSV.

    python benchmarks/idle_functions.py

Eight sites on a ring own 4,000 letters, the digits of scikit-learn, or the texts of eight languages. The two games of
a seed are played in turn. `equal` says whether their curves are identical. Data is read from NASHGOSSIP_DATA.
"""

import os
import tempfile
import time
from pathlib import Path
from typing import Any

import pandas as pd
from sklearn.datasets import load_digits

import nashgossip as ng

SITES = 8
CURVES = ["error_rms", "pooled_mean", "bytes"]


def unchanged(context: ng.games.MessageContext) -> ng.games.Rows:
    """Returns the rows of the message."""
    return context.rows


def games() -> dict[str, dict[str, Any]]:
    """Returns the arguments of `run_data` for each kind of data."""
    folder = Path(os.environ["NASHGOSSIP_DATA"])
    letters = pd.read_csv(folder / "tables/letters.csv.gz").sample(4000, random_state=0)
    letters["site"] = pd.factorize(letters["letter"])[0] % SITES
    digits = load_digits()
    texts = pd.read_csv(folder / "sib200/sib200.csv").rename(columns={"language": "site"})
    texts = texts[texts["site"].isin(texts["site"].unique()[:SITES])]
    return {
        "letters": {"data": letters, "label": "letter"},
        "digits": {"data": {"x": digits.images, "y": digits.target, "site": digits.target % SITES}, "label": "y"},
        "texts": {"data": texts[["text", "site"]]},
    }


def play(arguments: dict[str, Any], settings: dict[str, Any]) -> tuple[float, pd.DataFrame]:
    """Returns the CPU seconds and the curves of one game in this process."""
    settings = {"play.runner": "rounds", "after_play": [], **settings}
    with tempfile.TemporaryDirectory() as folder:
        start = time.process_time()
        run = ng.run_data(**arguments, player="site", graph="ring", settings=settings, out=f"{folder}/run")
        return time.process_time() - start, run.frame()[CURVES]


def main() -> None:
    """Plays all games."""
    print("data,seed,plain_seconds,function_seconds,equal")
    for name, arguments in games().items():
        play(arguments, {"play.moves": 1, "play.samples": 100})  # The first game pays for the imports.
        for seed in range(3):
            plain, expected = play(arguments, {"seed": seed})
            seconds, found = play(arguments, {"seed": seed, "gossip.send": unchanged, "gossip.receive": unchanged})
            print(f"{name},{seed},{plain:.2f},{seconds:.2f},{found.equals(expected)}", flush=True)


if __name__ == "__main__":
    main()
