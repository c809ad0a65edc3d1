"""An empirical check of ε on two tables that differ in one row: see docs/guides/privacy.md.

In the second table one patient takes a drug that nobody else takes, and has an extreme cost. Both tables are played
with many seeds. An attacker sees the first message of that patient's clinic, or the file that `generate` writes, and
guesses the table from one statistic. Its rates of true and false positives give a lower confidence bound on ε
(Jagielski, Ullman & Oprea, *Auditing Differentially Private Machine Learning*, 2020).

`--recipe` checks the recipe of `nashgossip run --epsilon` without declared ranges, on the same tables and on two arrays
that differ in one extreme row. There the attacker sees only the first message.

Exchanging a row is two steps between neighbouring data sets, so that a budget (ε, δ) promises (2ε, (1 + e^ε) δ).
"""

import argparse
import math
import tempfile
import warnings
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from scipy.stats import beta

from nashgossip.games import Batch
from nashgossip.games.privacy import PrivacyWarning
from nashgossip.runners import generate
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare

ROWS, DELTA, CONFIDENCE = 200, 1e-5, 0.95
STATISTICS = [(seen, name) for seen in ("message", "file") for name in ("drug", "mean cost", "spread of cost")]
SCHEMA = {
    "columns": {
        "diagnosis": {"kind": "categorical", "categories": ["cold", "flu"]},
        "drug": {"kind": "categorical", "categories": ["aspirin", "none", "zidovudine"]},
        "cost": {"kind": "real", "bounds": [0, 2000], "decimals": 0},
    }
}
UNBOUNDED = {"columns": {**SCHEMA["columns"], "cost": {"kind": "real", "decimals": 0}}}


def tables(folder: Path) -> tuple[Path, Path]:
    """Writes the table without the unusual patient, and the one with that patient."""
    rng = np.random.default_rng(0)
    rows = pd.DataFrame(
        {
            "clinic": np.repeat(["A", "B"], ROWS // 2),
            "diagnosis": rng.choice(["cold", "flu"], ROWS),
            "drug": rng.choice(["aspirin", "none"], ROWS),
            "cost": rng.normal(1000, 200, ROWS).round(),
        }
    )
    rows.to_csv(folder / "usual.csv", index=False)
    rows.loc[3, ["drug", "cost"]] = "zidovudine", 1e6
    rows.to_csv(folder / "unusual.csv", index=False)
    return folder / "usual.csv", folder / "unusual.csv"


def arrays(folder: Path) -> tuple[Path, Path]:
    """Writes arrays of measurements, and the same with one extreme row."""
    rng = np.random.default_rng(0)
    x = rng.normal(1000, 200, (ROWS, 4))
    others = {"clinic": np.repeat(["A", "B"], ROWS // 2), "y": rng.integers(2, size=ROWS)}
    np.savez(folder / "usual.npz", x=x, **others)
    x[3] = 1e6
    np.savez(folder / "unusual.npz", x=x, **others)
    return folder / "usual.npz", folder / "unusual.npz"


def observe(table: Path, seed: int, *, schema: Any, epsilon: float) -> list[float]:
    """Plays a table, and returns the `STATISTICS` of what clinic A publishes."""
    data = {"source": "table", "file": table, "label": "diagnosis", "player": "clinic", "holdout": 0, "schema": schema}
    if schema is None:  # The budget is too small to choose the classes of so few rows.
        data["classes"] = ["cold", "flu"]
    content = {
        "name": "epsilon",
        "seed": seed,
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "alpha": {"self_weight": 0.9},
        "data": data,
        "model": {"family": "class-conditional-product", "smoothing": 1.0},
        "privacy": {"epsilon": epsilon, "delta": DELTA, "secret": False, "clip": 3.0},
        "play": {"moves": 1, "samples": 2000, "measure": 0},
    }
    sent = []
    steps = prepare(experiment_of(content)).playthrough(
        keep_states=True, on_delivery=lambda sender, _, message: sent.append((sender, message.content))
    )
    list(steps)
    message = next(batch for sender, batch in sent if sender == 0)
    out = generate(steps.outcome(), "A", rows=2000, seed=seed).write(table.with_name("synthetic.csv"))
    written = pd.read_csv(out)
    out.unlink()
    seen = ((message["drug"] == 2, message["cost"]), (written["drug"] == "zidovudine", written["cost"]))
    return [float(value) for drug, cost in seen for value in (drug.mean(), cost.mean(), cost.std())]


def observe_recipe(file: Path, seed: int, *, epsilon: float) -> list[float]:
    """Returns three statistics of clinic A's first message under the recipe, for a table or for arrays."""
    if file.suffix == ".csv":
        message = first_message(file, {"source": "table", "label": "diagnosis", "schema": UNBOUNDED}, epsilon, seed)
        return [float((message["drug"] == 2).mean()), float(message["cost"].mean()), float(message["cost"].std())]
    x = first_message(file, {"source": "npz", "label": "y", "options": {"classes": 2}}, epsilon, seed)["x"]
    return [float(x.max()), float(x.mean()), float(x.std())]


def first_message(file: Path, data: dict[str, Any], epsilon: float, seed: int) -> Batch:
    """Plays a file with the recipe, and stops at the first message of clinic A."""
    content = {
        "name": "epsilon",
        "seed": seed,
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "alpha": {"self_weight": 0.9},
        "data": {**data, "file": file, "player": "clinic", "holdout": 0},
        "model": {"kind": "trees" if data["source"] == "table" else "low-rank-mixture", "personal": {"kind": "same"}},
        "privacy": {"epsilon": epsilon, "delta": DELTA, "secret": False, "recipe": math.isfinite(epsilon)},
        "play": {"runner": "rounds", "moves": 1, "samples": 2000, "measure": 0},
    }

    def stop(sender: int, _: int, message: Any) -> None:
        if sender == 0:
            raise _Delivered(message.content)

    try:
        with warnings.catch_warnings(action="ignore", category=PrivacyWarning):
            list(prepare(experiment_of(content), examined=False).playthrough(on_delivery=stop))
    except _Delivered as delivered:
        return delivered.args[0]
    raise RuntimeError("clinic A sent no message")


class _Delivered(Exception):
    """Ends a game early. Its argument is the content of a message."""


def lower_bound(true: int, false: int, trials: int, delta: float, error: float) -> float:
    """The ε that so many true and false positives prove, by Clopper-Pearson bounds that each fail with `error`."""
    least_true = beta.ppf(error, true, trials - true + 1) if true else 0.0
    most_false = beta.ppf(1 - error, false + 1, trials - false) if false < trials else 1.0
    return math.log(max((least_true - delta) / most_false, 1.0))


def measured_epsilon(schema: Any, epsilon: float, seeds: int = 200) -> dict[str, float]:
    """Lower bounds on the ε of exchanging the row, from the message and from the file; together at `CONFIDENCE`."""
    observer = partial(observe, schema=schema, epsilon=epsilon)
    return _bounds(tables, observer, [seen for seen, _ in STATISTICS], epsilon, seeds)


def measured_with_recipe(files: Callable[[Path], tuple[Path, Path]], epsilon: float, seeds: int = 80) -> float:
    """A lower bound on the ε of exchanging the row of `tables` or `arrays`, from the message, at `CONFIDENCE`."""
    return _bounds(files, partial(observe_recipe, epsilon=epsilon), ["message"] * 3, epsilon, seeds)["message"]


def _bounds(
    files: Callable[[Path], tuple[Path, Path]],
    observer: Callable[[Path, int], list[float]],
    seen_in: Sequence[str],
    epsilon: float,
    seeds: int,
) -> dict[str, float]:
    """Returns the largest lower bound for each output. `seen_in` names the output of each statistic of `observer`.

    A tenth as many further seeds choose each statistic's threshold, midway between its medians on the two files.
    """
    pilots = seeds // 10
    with tempfile.TemporaryDirectory() as folder:
        runs = [
            np.array([observer(file, 2 * seed + k) for seed in range(pilots + seeds)])
            for k, file in enumerate(files(Path(folder)))
        ]
    thresholds = np.mean([np.median(one[:pilots], axis=0) for one in runs], axis=0)
    usual, unusual = ((one[pilots:] > thresholds).sum(axis=0) for one in runs)
    delta = min(1.0, (1 + math.exp(epsilon)) * DELTA) if math.isfinite(epsilon) else 0.0
    error = (1 - CONFIDENCE) / (4 * len(seen_in))  # two counts for each statistic, each bounded from both sides
    bounds = dict.fromkeys(seen_in, 0.0)
    for seen, a, b in zip(seen_in, usual.tolist(), unusual.tolist(), strict=True):
        events = ((a, b), (b, a), (seeds - a, seeds - b), (seeds - b, seeds - a))
        bounds[seen] = max(bounds[seen], *(lower_bound(true, false, seeds, delta, error) for true, false in events))
    return bounds


def main() -> None:
    """Prints a CSV table of the ε that is promised for an exchanged row, and of its measured lower bounds."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--recipe", action="store_true", help="check the recipe without declared ranges instead")
    parser.add_argument("--seeds", type=int, help="runs of each file; the default is 200, or 80 with --recipe")
    given = parser.parse_args()
    if given.recipe:
        _print_recipe(given.seeds or 80)
    else:
        _print_family(given.seeds or 200)


def _print_family(seeds: int) -> None:
    print("case,promised,from_message,from_file")
    cases = {"schema": (SCHEMA, 1.0), "no schema": (None, 1.0), "no noise": (SCHEMA, math.inf)}
    for case, (schema, epsilon) in cases.items():
        bounds = measured_epsilon(schema, epsilon, seeds)
        print(f"{case},{2 * epsilon:g},{bounds['message']:g},{bounds['file']:g}", flush=True)


def _print_recipe(seeds: int) -> None:
    print("case,promised,from_message")
    for name, files in {"table": tables, "arrays": arrays}.items():
        for case, epsilon in {name: 1.0, f"{name} without noise": math.inf}.items():
            print(f"{case},{2 * epsilon:g},{measured_with_recipe(files, epsilon, seeds):g}", flush=True)


if __name__ == "__main__":
    main()
