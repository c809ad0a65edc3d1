"""Plays generators that resample their training mixture with one fault, and prints what each run says.

    python -m benchmarks.nash_check.faults [--seeds 3]

All four players on a ring have the fault, and make twelve moves. `named` is the variable of the clearest failure.
"""

import argparse
import tempfile

import numpy as np
import pandas as pd

import nashgossip as ng
from nashgossip.games import ModelTags, load_dataset

SETTINGS = {
    "gossip": {"balanced": False, "encoding": "plain"},
    "play": {"runner": "rounds", "moves": 12, "samples": 500, "measure": 0, "baseline": False},
    "model.personal.kind": None,
    "after_play": [],
}


class Resampler:
    """Generates its training rows, after passing them through `spoil`."""

    model_tags = ModelTags(label=True, refits=True, few_exchanges=True, release="public")

    def __init__(self, space):
        self.space, self.rows, self.weights = space, None, None

    def learn(self, sources, rng):
        self.rows = {name: np.concatenate([source.batch[name] for source in sources]) for name in self.space.names}
        self.weights = np.concatenate([np.full(len(s.batch), s.weight / len(s.batch)) for s in sources])

    def generate(self, n, rng):
        chosen = rng.choice(len(self.weights), n, p=self.weights / self.weights.sum())
        rows = {name: values[chosen] for name, values in self.rows.items()}
        return self.space.batch(rows | self.spoil(rows, rng))

    def spoil(self, rows, rng):
        """Returns the variables that are replaced."""
        return {}

    def state(self):
        return {"rows": self.rows, "weights": self.weights}

    def load(self, state):
        self.rows, self.weights = state["rows"], state["weights"]


class Noise(Resampler):
    def spoil(self, rows, rng):
        return {"x": rng.random(rows["x"].shape)}


class ShuffledLabels(Resampler):
    def spoil(self, rows, rng):
        return {"y": rng.permutation(rows["y"])}


class IndependentPixels(Resampler):
    def spoil(self, rows, rng):
        x = rows["x"].copy()
        for label in np.unique(rows["y"]):
            x[rows["y"] == label] = rng.permuted(x[rows["y"] == label], axis=0)
        return {"x": x}


class ShiftedColumn(Resampler):
    def spoil(self, rows, rng):
        return {"c3": rows["c3"] + 0.5}  # The column is standardised.


class ConstantColumn(Resampler):
    def spoil(self, rows, rng):
        return {"c3": np.zeros_like(rows["c3"])}


class FirstValues(Resampler):
    """Generates only the first class, or only the first ten codes."""

    def spoil(self, rows, rng):
        return {"code": rows["code"] % 10} if "code" in rows else {"y": np.zeros_like(rows["y"])}


def table(columns: int, seed: int) -> pd.DataFrame:
    """Returns normal columns whose means differ between four sites. The sign of the first one is the label."""
    rng = np.random.default_rng(seed)
    site = np.arange(2000) % 4
    x = rng.normal(size=(2000, columns))
    x[:, 1:] += 0.7 * rng.normal(size=(4, columns - 1))[site]
    return pd.DataFrame(x.round(3)).add_prefix("c").assign(y=np.where(x[:, 0] > 0, "ill", "well"), site=site)


def rare_class(share: float, seed: int) -> pd.DataFrame:
    """Returns a table whose second class has the given share of the rows."""
    frame = table(4, seed)
    return frame.assign(y=frame["c0"] > frame["c0"].quantile(1 - share))


def coded(count: int, seed: int) -> pd.DataFrame:
    """Returns a table with a column of many equally frequent codes."""
    return table(4, seed).assign(
        code=pd.Categorical(np.random.default_rng(seed).integers(count, size=2000).astype(str))
    )


def images(name: str, seed: int) -> dict[str, np.ndarray]:
    """Returns at most 2,000 images, of which each of four sites has two or three classes."""
    data = load_dataset(name)
    rows = np.random.default_rng(seed).permutation(len(data))[:2000]
    return {"x": data.batch["x"][rows], "y": data.labels[rows], "site": data.labels[rows] % 4}


GAMES = {
    "no fault": (Resampler, table, 30),
    "noise images": (Noise, images, "digits"),
    **{f"shuffled labels of {count} columns": (ShuffledLabels, table, count) for count in (4, 30, 150)},
    "independent pixels of 8 × 8 digits": (IndependentPixels, images, "digits"),
    "independent pixels of MNIST": (IndependentPixels, images, "mnist"),
    "one of 30 columns shifted": (ShiftedColumn, table, 30),
    "one of 30 columns constant": (ConstantColumn, table, 30),
    "a rare class missing": (FirstValues, rare_class, 0.025),
    "10 of 200 codes": (FirstValues, coded, 200),
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=3)
    seeds = range(parser.parse_args().seeds)
    print("fault,seed,converged,failed_players,named")
    for title, (model, make, argument) in GAMES.items():
        for seed in seeds:
            settings = {**SETTINGS, "model.kind": model, "seed": seed}
            with tempfile.TemporaryDirectory() as folder:
                options = {"label": "y", "player": "site", "graph": "ring", "out": f"{folder}/run", "progress": False}
                run = ng.run_data(make(argument, seed), settings=settings, **options)
                failed = [one["nash_check"] for one in run.players if one["nash_check"]["result"] == "failed"]
                named = max(failed, key=lambda one: one["value"] - one["limit"], default={"variable": "none"})
                print(f"{title},{seed},{int(run.outcome == 'converged')},{len(failed)},{named['variable']}", flush=True)


if __name__ == "__main__":
    main()
