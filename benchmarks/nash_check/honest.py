"""Plays fifty long games of the default models, and counts the accused players.

    python -m benchmarks.nash_check.honest [--first-seed 0] [--moves 20] [--only TITLE ...]

Thirty games divide at most 2,000 rows among four players on a ring, with the default label skew. Ten have several
modalities. In ten more, eight players have 100 simulated rows each, with rare binary columns.
`ratio` is the largest difference of any player, divided by its limit.
Data is read from NASHGOSSIP_DATA.
"""

import argparse
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import networkx as nx
import numpy as np
import pandas as pd

import nashgossip as ng
from nashgossip.games import load_dataset

ROWS = 2000
TABLES = (
    "adult/adult",
    *(f"tables/{name}" for name in ("letters", "power-plant", "wine", "crashes", "phonemes", "wages")),
)
IMAGES = ("digits", "mnist", "fashion-mnist")
SETTINGS = {
    "play.runner": "rounds",
    "play.measure": 0,
    "play.baseline": False,
    "model.personal.kind": None,
    "after_play": [],
}


def table(name: str, seed: int) -> pd.DataFrame:
    """Returns rows of a table whose last column is the label."""
    frame = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"], f"{name}.csv.gz")).sample(ROWS, random_state=seed)
    return frame.rename(columns={frame.columns[-1]: "label"})


def arrays(name: str, seed: int) -> dict[str, np.ndarray]:
    """Returns rows of a built-in data set."""
    data = load_dataset(name)
    return dict(data.batch.select(np.random.default_rng(seed).permutation(len(data))[:ROWS]).arrays)


def divided(parts: dict[str, Any], holdings: list[str], seed: int) -> dict[str, Any]:
    """Divides rows among sites with label skew, and gives each site the parts that `holdings` lists for it."""
    labels = np.unique(parts["label"], return_inverse=True)[1]
    rng = np.random.default_rng(seed)
    site = np.where(rng.random(len(labels)) < 0.3, labels, rng.integers(60, size=len(labels))) % len(holdings)
    return {f"s{k}": {name: parts[name][site == k] for name in names.split()} for k, names in enumerate(holdings)}


def modalities(seed: int) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yields the sites of each game on a path."""
    views = arrays("mfeat", seed)
    shape = pd.DataFrame(views["shape"]).add_prefix("shape ")
    loops = np.unique(shape.pop("shape 0"), return_inverse=True)[1]
    people = table("adult/adult", seed)
    parts = {**views, "table": shape.assign(loops=np.take(["none", "one", "two"], loops))}
    columns = {"private": people.iloc[:, :5], "work": people.iloc[:, 5:-1], "label": people["label"]}
    yield "contours", divided(parts, ["image label", "image contour", "contour"], seed)
    yield "labelled views", divided(parts, ["pixels label", "pixels moments label", "moments label"], seed)
    yield "images and a table", divided(parts, ["pixels label", "pixels table", "table"], seed)
    yield "labelled images and a table", divided(parts, ["pixels label", "pixels table label", "table label"], seed)
    yield "columns of Adult", divided(columns, ["private label", "private work label", "work label"], seed)


def rare_flags(seed: int) -> pd.DataFrame:
    """Returns eight sites of 125 rows, with twenty flags that 1 to 10 % of the rows have, and that occur together."""
    rng = np.random.default_rng(seed)
    site = np.arange(1000) % 8
    frailty = rng.normal(0.3 * rng.normal(size=8)[site])
    risks = 0.7 * frailty[:, None] + 0.7 * rng.normal(size=(1000, 20))
    flags = risks > np.quantile(risks, 1 - rng.choice([0.01, 0.02, 0.05, 0.1], 20))
    frame = pd.DataFrame(flags).add_prefix("flag ")
    is_ill = frailty + flags[:, 0] + rng.normal(size=1000) > 1
    return frame.assign(age=rng.normal(60 + 5 * frailty, 10).round(), label=is_ill, site=site)


def games(first: int) -> Iterator[tuple[str, int, Any, dict[str, Any]]]:
    """Yields the title, the seed, the data and the settings of each game."""
    ring = {"topology": {"generator": "ring", "arguments": {"n": 4}}}
    for seed in range(first, first + 3):
        yield from ((Path(name).name, seed, table(name, seed), ring) for name in TABLES)
        yield from ((name, seed, arrays(name, seed), ring) for name in IMAGES)
    for seed in range(first, first + 2):
        for title, sites in modalities(seed):
            yield title, seed, sites, {"topology": nx.path_graph(list(sites))}
    for seed in range(first, first + 10):
        yield "rare flags", seed, rare_flags(seed), {"topology": nx.cycle_graph(8), "data.player": "site"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--moves", type=int, default=20)
    parser.add_argument("--only", nargs="+", metavar="TITLE", help="play only the games with these titles")
    arguments = parser.parse_args()
    print("data,seed,accused,ratio,variable")
    for title, seed, data, graph in games(arguments.first_seed):
        if arguments.only and title not in arguments.only:
            continue
        settings = {**SETTINGS, **graph, "play.moves": arguments.moves, "play.samples": 1000, "seed": seed}
        with tempfile.TemporaryDirectory() as folder:
            run = ng.run_data(data, label="label", settings=settings, out=f"{folder}/run", progress=False)
            checks = [one["nash_check"] for one in run.players]
        worst = max(checks, key=lambda one: one["value"] / one["limit"])
        accused = sum(one["result"] == "failed" for one in checks)
        print(f"{title},{seed},{accused},{worst['value'] / worst['limit']:.2f},{worst['variable']}", flush=True)


if __name__ == "__main__":
    main()
