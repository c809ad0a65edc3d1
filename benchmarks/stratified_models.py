"""Accuracy, bias and cost of stratified messages for each built-in model that stratifies, and their effect in a game.

Modes:
  messages  trains each model once, and compares many independent messages with as many stratified ones
  game      held-out log-likelihood of 8 owners of 200 rows of Adult, by the number of rows of a message

In `messages`, a gain is the variance of a message's mean statistics with independent rows, divided by that with
stratified rows. Each statistic is standardised, and the variances are summed before they are divided. `columns` are the
values and the indicators of categories, without those that are constant in 99 % of the rows. `pairs` are the 200
products of two columns with the largest correlations, and `class × column` are the products with the indicators of the
class. `bias` is the root mean square of the differences between the two means of all these statistics, in standard
errors; it is about 1 without bias. `time` is the median time to draw a stratified message, divided by that of an
independent one.

Adult is read from $NASHGOSSIP_DATA, as in tables.py.
"""

import argparse
import os
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

os.environ.setdefault("OMP_NUM_THREADS", "1")
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import numpy as np
from tables import OWNED, OWNERS, adult

from nashgossip.agents import Source
from nashgossip.games import Batch, Dataset, Space
from nashgossip.games.data import load_digits, load_random_tables, load_words
from nashgossip.games.data.tables.table import load_table
from nashgossip.games.messages.stratified import Stratified
from nashgossip.runners import Experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.model.black_boxes import black_box

PAIRS, RAREST, LATENTS = 200, 0.01, {"z0": 10, "z1": 30}
SMALL_UNET = {
    "block_out_channels": [16, 16],
    "down_block_types": ["DownBlock2D"] * 2,
    "up_block_types": ["UpBlock2D"] * 2,
}
MODELS: dict[str, tuple[str, dict[str, Any]]] = {
    "trees": ("adult", {}),
    "naive-bayes": ("adult", {}),
    "table": ("random table", {"smoothing": 1.0}),
    "conditional-gaussian": ("digits", {"smoothing": 1.0}),
    "ppca": ("digits", {}),
    "ngram": ("words", {}),
    "hvae": ("binary digits", {"latents": LATENTS, "label": True, "steps": 400}),
    "flow": ("digits", {}),
    "dependency-network": ("binary digits", {"steps": 150}),
    "diffusion": ("digits", {"label": True, "model": SMALL_UNET, "steps": 150, "batch": 32, "inference_steps": 4}),
}


def adult_file(folder: Path, rows: int, seed: int = 0) -> Path:
    """Writes `rows` random rows of Adult without missing values, and returns the file."""
    table = adult(Path(os.environ["NASHGOSSIP_DATA"])).rows.dropna().sample(rows, random_state=seed)
    table.to_csv(folder / "adult.csv", index=False, float_format="%.10g")
    return folder / "adult.csv"


def data_sets(folder: Path) -> dict[str, Callable[[], Dataset]]:
    """Returns the loader of each data set."""
    return {
        "adult": lambda: load_table(adult_file(folder, 2000), "income", model_gaps=True),
        "random table": lambda: load_random_tables(tables=1, rows=2000, sizes={"a": 2, "b": 3, "c": 2, "d": 2, "e": 3}),
        "digits": load_digits,
        "binary digits": lambda: load_digits(binarize=0.5),
        "words": lambda: load_words(languages=["en"], rows=2000),
    }


def columns_of(batch: Batch, names: list[str]) -> tuple[np.ndarray, np.ndarray]:
    """Returns values and indicators of categories, `[n, columns]`, and the number of the value behind each column."""
    blocks = []
    for name in names:
        x, categories = batch[name].reshape(len(batch), -1, 1), batch.space[name].categories
        blocks += list((x if categories is None else x == np.arange(categories)).swapaxes(0, 1))
    return np.hstack(blocks, dtype=np.float64), np.repeat(np.arange(len(blocks)), [b.shape[1] for b in blocks])


def compare(model: Any, label: str | None, n: int, messages: int) -> dict[str, float]:
    """Draws messages of both kinds in turn, and returns the gains, the bias and the ratio of times."""
    streams = np.random.default_rng(1), Stratified(np.random.default_rng(2))
    drawn, seconds = [[], []], np.empty((2, messages))
    for m in range(messages):
        for k, rng in enumerate(streams):
            start = time.process_time()
            drawn[k].append(model.generate(n, rng))
            seconds[k, m] = time.process_time() - start
    batch = Batch.concatenate(drawn[0] + drawn[1])
    x, origin = columns_of(batch, [name for name in batch.space.names if name != label and name not in LATENTS])
    varies = (x != np.median(x, axis=0)).mean(axis=0) > RAREST
    x, origin = (x[:, varies] - x[:, varies].mean(axis=0)) / x[:, varies].std(axis=0), origin[varies]
    strength = np.abs(x.T @ x) * (origin[:, None] < origin)
    i, j = np.unravel_index(np.argsort(-strength, axis=None)[: min(PAIRS, np.count_nonzero(strength))], strength.shape)
    statistics = {"columns": [x], "pairs": [x[:, i] * x[:, j]]}
    if label is not None:
        statistics["class × column"] = (x * (batch[label] == c)[:, None] for c in np.unique(batch[label]))
    result, errors = {}, []
    for name, parts in statistics.items():
        means = np.concatenate([(s / s.std(axis=0)).reshape(2, messages, n, -1).mean(axis=2) for s in parts], axis=2)
        variances = means.var(axis=1, ddof=1)
        result[name] = variances[0].sum() / variances[1].sum()
        errors.append(np.diff(means.mean(axis=1), axis=0)[0] / np.sqrt(variances.sum(axis=0) / messages))
    medians = np.median(seconds, axis=1)
    return result | {"bias": np.sqrt(np.mean(np.concatenate(errors) ** 2)), "time": medians[1] / medians[0]}


def messages(folder: Path, kinds: list[str], sizes: list[int], count: int) -> None:
    """Prints a row of a Markdown table for each model and size of a message."""
    headings = ["columns", "pairs", "class × column", "bias", "time"]
    print("| model | data | rows | " + " | ".join(headings) + " |\n" + "|---" * 8 + "|")
    for kind in kinds:
        name, options = MODELS[kind]
        data = data_sets(folder)[name]()
        model = black_box(kind, options, data, seed=0)()
        rows = {v.name: data.batch[v.name] for v in model.space if v.name in data.batch.space}
        space = Space(tuple(model.space[name] for name in rows))
        model.learn([Source(space.batch(rows), 1.0, own=True)], np.random.default_rng(0))
        label = data.label if data.label in model.space and (data.classes or 0) > 1 else None
        for n in sizes:
            found = compare(model, label, n, count)
            cells = [f"{found[key]:.{1 if k < 3 else 2}f}" if key in found else "" for k, key in enumerate(headings)]
            print(f"| `{kind}` | {name} | {n} | " + " | ".join(cells) + " |", flush=True)


def held_out(file: Path, kind: str, rows: int, sampling: str, rounds: int, seed: int) -> float:
    """Plays on a complete graph, and returns the players' mean log-likelihood of their held-out rows."""
    plan = {
        "name": "adult",
        "seed": seed,
        "topology": {"generator": "complete", "arguments": {"n": OWNERS}},
        "alpha": {"self_weight": 0.3},
        "data": {"source": "table", "file": str(file), "label": "income", "holdout": 0.8},
        "model": {"kind": kind},
        "gossip": {"sampling": sampling},
        "play": {"runner": "rounds", "moves": rounds, "samples": rows, "measure": 0, "baseline": False},
    }
    steps = prepare(Experiment.model_validate(plan)).playthrough()
    for _ in steps:
        pass
    return float(np.mean([player.held_out for player in steps.outcome().players]))


def game(folder: Path, kinds: list[str], sizes: list[int], rounds: int, seeds: int) -> None:
    """Prints the held-out log-likelihood in nats per row, and its paired difference with the standard error."""
    print("| model | rows | independent | stratified | difference |\n" + "|---" * 5 + "|")
    for kind in kinds:
        for n in sizes:
            found = np.empty((seeds, 2))
            for seed in range(seeds):
                file = adult_file(folder, 5 * OWNERS * OWNED, seed)
                found[seed] = [held_out(file, kind, n, one, rounds, seed) for one in ("independent", "stratified")]
            gain, (plain, stratified) = np.diff(found)[:, 0], found.mean(axis=0)
            difference = f"{gain.mean():+.3f} ± {gain.std(ddof=1) / np.sqrt(seeds):.3f}"
            print(f"| `{kind}` | {n} | {plain:.3f} | {stratified:.3f} | {difference} |", flush=True)


def main() -> None:
    """Runs the mode that the command line names."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("mode", choices=["messages", "game"])
    parser.add_argument("--models", nargs="+", choices=list(MODELS))
    parser.add_argument("--rows", nargs="+", type=int, help="sizes of a message")
    parser.add_argument("--messages", type=int, default=40, help="number of messages of each kind")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seeds", type=int, default=4)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        if options.mode == "messages":
            messages(Path(folder), options.models or list(MODELS), options.rows or [200], options.messages)
        else:
            kinds, sizes = options.models or ["naive-bayes", "trees"], options.rows or [25, 50, 100, 200]
            game(Path(folder), kinds, sizes, options.rounds, options.seeds)


if __name__ == "__main__":
    main()
