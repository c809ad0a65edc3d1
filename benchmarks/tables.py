"""Quality and cost of synthetic tables from `TreeModel`, beside sequential CART and SDV's Gaussian copula.

Modes:
  quality  the default model and the baselines, on three splits of Adult, heart disease and the census table
  privacy  the same scores at ε = 1 and 10, with a declared schema
  rules    the census table at ε = 1 and 4 with the schema of its code book, without and with the declared rules
  game     8 owners of 200 rows of Adult on a complete graph, after 1 and after 20 rounds
  gain     the gain over training alone of 3 IID owners of 300 rows, after 20 rounds with messages of 500 rows
  copies   how often generated rows equal real rows, on Adult without the nearly unique column `fnlwgt`
  scale    CPU time and peak memory with ten times the rows, and ten times the columns

Files in $NASHGOSSIP_DATA, and their labels:
  adult/                          read by the loader `adult`, which removes repeated rows; the label is `income`
  heart-disease/processed.*.data  the four hospitals; the label is whether there is any disease
  census/national2019.csv         the label is `SEX`

A split has 8,000 training and 8,000 held-out rows, or 460 of each for heart disease. The model was developed on other
rows of the census table. Some of the rows of Adult and of the heart-disease table were used in its development.

Each method writes as many rows as it was trained on, and these are scored:
  shapes, trends  SDMetrics' Column Shapes and Column Pair Trends against the training rows, over all pairs
  detector        AUC of gradient boosting at separating synthetic from held-out rows, trained on 60 % of them; it has
                  more rows and larger trees than the detector of a run
  TSTR            AUC on the held-out rows of gradient boosting that is trained on the synthetic rows
  impossible      fraction of rows with a contradiction, as defined in the functions `adult` and `census`
  broken          fraction of rows that break a rule of the code book (mode `rules`)
  log-density     mean log-density of the held-out rows, in nats (mode `rules`)
  out of range    fraction of rows with a number outside the range of the training rows
  nearer          fraction of 1,000 synthetic rows that are nearer to a training row than to a held-out row
  copies          fraction of synthetic rows that equal a training row, minus the fraction that equal a held-out row

The copula, shapes and trends need SDV, which has its own licence (BUSL). Install `sdv==2.0.0` in an environment of its
own, and pass that environment's interpreter as `--sdv`. This script then runs its SDV steps there.
"""

import argparse
import json
import os
import resource
import subprocess
import sys
import tempfile
import time
import warnings
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

os.environ.setdefault("OMP_NUM_THREADS", "1")
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import numpy as np
import pandas as pd

ROWS, OWNERS, OWNED, MESSAGE, DELTA = 8_000, 8, 200, 330, 1e-6
FORMATS = {"shapes": ".3f", "trends": ".3f", "detector": ".3f", "TSTR": ".3f", "impossible": ".2%"}
FORMATS |= {"out of range": ".2%", "nearer": ".3f", "copies": ".2%", "CPU s": ".2f"}
FORMATS |= {"broken": ".2%", "log-density": ".2f", "children": ".1%"}
FORMATS |= {"in training": ".2%", "in held-out": ".2%", "gain": "+.2f", "worst gain": "+.2f"}


@dataclass(frozen=True)
class Table:
    """A public table. Its categories are strings, and `impossible` marks the rows that cannot describe a person."""

    name: str
    rows: pd.DataFrame
    label: str
    numeric: list[str]
    impossible: Callable[[pd.DataFrame], Any] | None = None

    def split(self, seed: int, most: int = ROWS) -> tuple[pd.DataFrame, pd.DataFrame]:
        """Returns at most `most` training rows, and at most 8,000 held-out rows."""
        rows, half = self.rows.sample(frac=1, random_state=seed), len(self.rows) // 2
        return rows[: min(most, half)].reset_index(drop=True), rows[-min(ROWS, half) :].reset_index(drop=True)


def read(file: Path, numeric: Sequence[str], **options: Any) -> pd.DataFrame:
    """Reads a CSV file in which only empty cells are gaps. A text in a numeric column becomes a gap too."""
    rows = pd.read_csv(file, dtype=object, keep_default_na=False, na_values=[""], **options)
    return rows.assign(**{name: pd.to_numeric(rows[name], errors="coerce").astype(float) for name in numeric})


def adult(data: Path) -> Table:
    """Returns 17,000 random rows of Adult, which are all distinct."""
    from nashgossip.games.data.sets.adult import load_adult

    numeric = ["age", "fnlwgt", "education_num", "capital_gain", "capital_loss", "hours_per_week"]
    loaded = load_adult(root=data)
    whole = loaded.table(loaded.batch)
    whole = whole.astype({name: float if name in numeric else object for name in whole})

    def impossible(rows: pd.DataFrame) -> Any:
        spouse = (rows.relationship + rows.sex).isin(["HusbandFemale", "WifeMale"])
        both = (rows.capital_gain > 0) & (rows.capital_loss > 0)
        return spouse | both | ~among(rows, whole, ["education", "education_num"])

    return Table("Adult", whole.sample(frac=1, random_state=0)[:17_000], "income", numeric, impossible)


def heart(data: Path) -> Table:
    """Returns the 920 patients of the four hospitals, with their gaps and a binary diagnosis."""
    names = ["age", "sex", "cp", "trestbps", "chol", "fbs", "restecg"]
    names += ["thalach", "exang", "oldpeak", "slope", "ca", "thal", "num"]
    numeric = ["age", "trestbps", "chol", "thalach", "oldpeak"]
    files = [data / f"heart-disease/processed.{site}.data" for site in ("cleveland", "hungarian", "switzerland", "va")]
    rows = pd.concat([read(file, names, names=names) for file in files], ignore_index=True)
    rows["num"] = rows.num.clip(upper=1)
    codes = {name: rows[name].map("{:.0f}".format, na_action="ignore") for name in names if name not in numeric}
    return Table("heart disease", rows.assign(**codes), "num", numeric)


def census(data: Path) -> Table:
    """Returns 17,000 random rows of the census table. The model was developed on the others."""
    numeric = ["AGEP", "NOC", "NPF", "DENSITY", "PINCP", "POVPIP", "PWGTP", "WGTP"]
    whole = read(data / "census/national2019.csv", numeric)

    def impossible(rows: pd.DataFrame) -> Any:
        child = (rows.AGEP < 15) & ((rows.MSP != "N") | rows.PINCP.notna())
        housing = ~among(rows, whole, ["HOUSING_TYPE", "OWN_RENT"])
        return child | housing | ~among(rows, whole, ["PUMA", "DENSITY"]) | ~among(rows, whole, ["INDP", "INDP_CAT"])

    return Table("census", whole.sample(frac=1, random_state=0)[:17_000], "SEX", numeric, impossible)


TABLES = {"adult": adult, "heart": heart, "census": census}


# --- the methods: each reads train.csv in a folder, writes a file, and returns the CPU seconds of its fit -------------


def trees(table: Table, out: Path, seed: int, epsilon: float | None = None, **options: Any) -> float:
    """Fits `TreeModel` with its default settings or `options`, or with a privacy budget and a declared schema."""
    import sklearn.tree  # noqa: F401  the import is no part of the fit

    from nashgossip.agents import Source, TreeModel
    from nashgossip.games import Privacy
    from nashgossip.games.data.tables.table import load_table
    from nashgossip.runners.experiments.sections.data.private_rows import by_variables

    declared = {} if epsilon is None else {"schema": schema(table)}
    data = load_table(out.with_name("train.csv"), table.label, model_gaps=True, **declared)
    parts = (data.batch,) if data.gaps is None else by_variables(data.batch, ~data.gaps)
    privacy = None if epsilon is None else Privacy(epsilon, DELTA, seed=seed)
    model = TreeModel(data.batch.space, label=data.label, privacy=privacy, **options)
    rng = np.random.default_rng(seed)
    start = time.process_time()
    model.learn([Source(part, len(part) / len(data), own=True) for part in parts], rng)
    seconds = time.process_time() - start
    data.table(model.generate(len(data), rng)).convert_dtypes().to_csv(out, index=False)
    return seconds


def schema(table: Table) -> dict[str, Any]:
    """Declares the categories and ranges of the whole public table, in place of its codebook."""
    columns: dict[str, Any] = {}
    for name, cells in table.rows.items():
        known = cells.dropna()
        if name in table.numeric:
            bounds, decimals = [float(known.min()), float(known.max())], int((known % 1 != 0).any())
            columns[name] = {"kind": "real", "bounds": bounds, "decimals": decimals}
        else:
            columns[name] = {"kind": "categorical", "categories": sorted(set(known))}
        columns[name]["gaps"] = len(known) < len(cells)
    return {"columns": columns}


def cart(table: Table, out: Path, seed: int) -> float:
    """Sequential CART (Reiter, 2005): each cell is copied from a training row in its leaf, which has at least five."""
    from sklearn.tree import DecisionTreeClassifier, DecisionTreeRegressor

    train, rng = read(out.with_name("train.csv"), table.numeric), np.random.default_rng(seed)
    real, made, columns, seconds = np.zeros((len(train), 1), np.float32), np.zeros((len(train), 1), np.float32), {}, 0.0
    for name, cells in train.items():
        if name in table.numeric:
            inputs = cells.fillna(cells.min() - 1).to_numpy()[:, None]
            kind, target = DecisionTreeRegressor, np.c_[cells.fillna(cells.mean()), 3 * cells.std() * cells.isna()]
        else:
            kind, target = DecisionTreeClassifier, pd.factorize(cells, use_na_sentinel=False)[0]
            inputs = target[:, None] == np.arange(target.max() + 1)
        start = time.process_time()
        tree = kind(min_samples_leaf=5, random_state=seed).fit(real, target)
        seconds += time.process_time() - start
        leaves, reached = tree.apply(real), tree.apply(made)
        order = np.argsort(leaves, kind="stable")
        donors = order[rng.integers(*(np.searchsorted(leaves[order], reached, side) for side in ("left", "right")))]
        columns[name] = cells.to_numpy()[donors]
        real, made = np.hstack([real, inputs], dtype=np.float32), np.hstack([made, inputs[donors]], dtype=np.float32)
    pd.DataFrame(columns).to_csv(out, index=False)
    return seconds


def copula(folder: str, numeric: list[str], out: str) -> float:
    """Fits SDV's Gaussian copula with its default settings. It runs in the environment of SDV."""
    from sdv.metadata import Metadata
    from sdv.single_table import GaussianCopulaSynthesizer

    train = read(Path(folder, "train.csv"), numeric)
    synthesizer = GaussianCopulaSynthesizer(Metadata.load_from_dict({"tables": {"table": _sdtypes(train, numeric)}}))
    start = time.process_time()
    synthesizer.fit({"table": train})
    seconds = time.process_time() - start
    synthesizer.sample(len(train))["table"].to_csv(out, index=False)
    return seconds


# --- the scores -------------------------------------------------------------------------------------------------------


def sdmetrics(folder: str, numeric: list[str], out: str) -> dict[str, float]:
    """Returns SDMetrics' mean scores of all columns and all pairs. It runs in the environment of SDV."""
    from sdmetrics.reports import QualityReport

    train, report = read(Path(folder, "train.csv"), numeric), QualityReport()
    report.real_correlation_threshold = report.real_association_threshold = 0
    metadata = {"tables": {"table": _sdtypes(train, numeric)}}
    report.generate({"table": train}, {"table": read(Path(out), numeric)}, metadata, verbose=False)
    scores = report.get_properties().set_index("Property")["Score"]
    return {"shapes": float(scores["Column Shapes"]), "trends": float(scores["Column Pair Trends"])}


def _sdtypes(rows: pd.DataFrame, numeric: Sequence[str]) -> dict[str, Any]:
    return {"columns": {name: {"sdtype": "numerical" if name in numeric else "categorical"} for name in rows}}


def scores(table: Table, train: pd.DataFrame, test: pd.DataFrame, made: pd.DataFrame) -> dict[str, float]:
    """Returns all scores that need no SDV. They share no code with the quality report of a run."""
    from sklearn.ensemble import HistGradientBoostingClassifier
    from sklearn.metrics import roc_auc_score

    def auc(X: Any, y: Any, test_X: Any, test_y: Any, kept: Any, steps: int) -> float:
        kept = kept & ~np.isnan(X).all(axis=0)  # scikit-learn refuses a column without values
        model = HistGradientBoostingClassifier(
            max_iter=steps, categorical_features=categorical[kept], early_stopping=False, random_state=0
        )
        return float(roc_auc_score(test_y, model.fit(X[:, kept], y).predict_proba(test_X[:, kept])[:, 1]))

    categorical = ~train.columns.isin(table.numeric)
    R, T, S = (matrix(table, rows) for rows in (train, test, made))
    limited = np.where(categorical, 250, np.inf)  # gradient boosting takes at most 255 categories
    X, y = np.minimum(np.r_[S, T], limited), np.repeat([1, 0], [len(S), len(T)])
    fit, label = np.random.default_rng(0).random(len(X)) < 0.6, train.columns.get_loc(table.label)
    others, made_X, test_X = train.columns != table.label, X[: len(S)], X[len(S) :]
    to_train, to_test = (closest(S[:1000], rows, categorical, T) for rows in (R, T[: len(R)]))
    numbers, names = train[table.numeric], list(train)
    results = {
        "detector": auc(X[fit], y[fit], X[~fit], y[~fit], True, 100),
        "TSTR": auc(made_X, S[:, label], test_X, T[:, label], others, 60),
        "out of range": (made[table.numeric].lt(numbers.min()) | made[table.numeric].gt(numbers.max())).any(axis=1),
        "nearer": (to_train < to_test) + (to_train == to_test) / 2,
        "copies": among(made, train, names).mean() - among(made, test[: len(R)], names).mean(),
    }
    results |= {} if table.impossible is None else {"impossible": table.impossible(made)}
    return {name: float(np.mean(value)) for name, value in results.items()}


def matrix(table: Table, rows: pd.DataFrame) -> Any:
    """Returns rows as numbers, with categories numbered by their frequency and NaN for gaps."""
    columns = []
    for name, cells in table.rows.items():
        codes = {} if name in table.numeric else {word: k for k, word in enumerate(cells.value_counts().index)}
        columns.append((rows[name].map(codes) if codes else rows[name]).to_numpy(float))
    return np.stack(columns, axis=1)


def closest(rows: Any, real: Any, categorical: Any, scale: Any) -> Any:
    """Returns Gower's distance from each row to its closest real row."""
    spans = np.where(categorical, 1, np.nanmax(scale, axis=0) - np.nanmin(scale, axis=0))
    rows, real = (np.nan_to_num(x / spans, nan=-1e3).astype(np.float32) for x in (rows, real))
    return sum(np.minimum(np.abs(rows[:, [k]] - real[:, k]), 1) for k in range(len(spans))).min(axis=1)


def among(rows: pd.DataFrame, real: pd.DataFrame, names: list[str]) -> Any:
    """Returns which rows equal a real row in some columns."""
    keys = [pd.util.hash_pandas_object(frame[names].astype(str).fillna(""), index=False) for frame in (rows, real)]
    return keys[0].isin(keys[1]).to_numpy()


# --- the modes --------------------------------------------------------------------------------------------------------

Result = tuple[str, dict[str, float]]


class Sdv:
    """A process in the environment of SDV, which runs `copula` and `sdmetrics`."""

    def __init__(self, python: str) -> None:
        self.process = subprocess.Popen([python, __file__, "serve"], stdin=-1, stdout=-1, text=True)

    def call(self, function: str, table: Table, out: Path) -> Any:
        """Calls a function on the file `out` and on train.csv beside it."""
        request = [function, str(out.parent), table.numeric, str(out)]
        print(json.dumps(request), file=self.process.stdin, flush=True)
        if not (answer := self.process.stdout.readline()):
            sys.exit(f"{function} failed in the environment of SDV; see its error above")
        return json.loads(answer)


def serve() -> None:
    """Answers the calls of `Sdv` until its input ends."""
    warnings.simplefilter("ignore")
    answers, sys.stdout = sys.stdout, sys.stderr
    for line in sys.stdin:
        function, *arguments = json.loads(line)
        print(json.dumps({"copula": copula, "sdmetrics": sdmetrics}[function](*arguments)), file=answers, flush=True)


def score_file(table: Table, train: Any, test: Any, out: Path, sdv: Sdv | None) -> dict[str, float]:
    """Returns all scores of a written table."""
    made = read(out, table.numeric)
    if empty := [name for name in made if made[name].isna().all()]:
        print(f"{table.name}: no values in {', '.join(empty)}, which shapes and trends may ignore", file=sys.stderr)
    results = scores(table, train, test, made)
    return results | ({} if sdv is None else sdv.call("sdmetrics", table, out))


def compare(table: Table, methods: Sequence[str], seed: int, folder: Path, sdv: Sdv | None) -> Iterator[Result]:
    """Yields the scores of each method on one split."""
    (train, test), out = table.split(seed), folder / "out.csv"
    train.to_csv(folder / "train.csv", index=False, float_format="%.10g")
    fits = {"trees": trees, "cart": cart, "ε=1": partial(trees, epsilon=1.0), "ε=10": partial(trees, epsilon=10.0)}
    for method in methods:
        if method == "real":  # each score has its own best case: other real rows, or the same ones
            test.to_csv(out, index=False)
            results = scores(table, train, test, train)
            results = {name: results[name] for name in ("detector", "TSTR", "impossible") if name in results}
            yield method, results | ({} if sdv is None else sdv.call("sdmetrics", table, out))
        elif method != "copula" or sdv is not None:
            seconds = sdv.call("copula", table, out) if method == "copula" else fits[method](table, out, seed)
            yield method, score_file(table, train, test, out, sdv) | {"CPU s": seconds}


def rules(table: Table, seed: int, folder: Path) -> Iterator[Result]:
    """Yields the scores of the census table without rules, with those of the code book, and with the districts' too.

    The code book does not give the population density of each district, which is public as well. All three have the
    same noise. `children` is the fraction of people under 15.
    """
    from nashgossip.agents import Source, TreeModel
    from nashgossip.games import Dataset, Privacy
    from nashgossip.games.data.sets.census_schema import census_schema
    from nashgossip.games.data.tables.declared_rules import breaks_rules
    from nashgossip.runners.experiments.sections.data.private_rows import by_variables

    book, out = census_schema(list(table.rows)), folder / "out.csv"
    densities = table.rows.groupby("PUMA").DENSITY.first()
    columns = {**book["columns"], "PUMA": {"kind": "categorical", "categories": list(densities.index)}}
    districts = [f"if PUMA is {name} then DENSITY is {density}" for name, density in densities.items()]
    choices = {"no rules": [], "code book": book["rules"], "and districts": book["rules"] + districts}
    train, test = table.split(seed)

    def loaded(rows: pd.DataFrame, declared: list[str]) -> Any:
        rows = rows.astype({"NOC": object, "NPF": object}).fillna({"NOC": "N", "NPF": "N"})
        return Dataset.of(rows, table.label, schema={"columns": columns, "rules": declared}, model_gaps=True)

    def parts(data: Any) -> Any:
        return by_variables(data.batch, ~data.gaps)

    yield (
        "real rows",
        {"broken": breaks_rules(loaded(train, book["rules"]).batch).mean(), "children": (train.AGEP < 15).mean()},
    )
    for epsilon in (1.0, 4.0):
        for name, declared in choices.items():
            data, rng = loaded(train, declared), np.random.default_rng(seed)
            model = TreeModel(data.batch.space, label=data.label, privacy=Privacy(epsilon, 1e-5, seed=seed))
            start = time.process_time()
            model.learn([Source(part, len(part) / len(data), own=True) for part in parts(data)], rng)
            data.table(model.generate(len(data), rng)).to_csv(out, index=False)
            seconds, made = time.process_time() - start, read(out, table.numeric)
            densities = np.concatenate([model.log_density(part) for part in parts(loaded(test, declared))])
            results = {"broken": breaks_rules(loaded(made, book["rules"]).batch).mean(), "CPU s": seconds}
            results |= {"log-density": densities.mean(), "children": (made.AGEP < 15).mean()}
            scored = scores(table, train, test, made)
            yield f"ε={epsilon:g}, {name}", results | {key: scored[key] for key in ("detector", "TSTR", "impossible")}


def game(table: Table, seed: int, folder: Path, sdv: Sdv | None) -> Iterator[Result]:
    """Yields the scores of one player's rows and of all players' rows, with the CPU seconds of a move."""
    import sklearn.tree  # noqa: F401  the import is no part of a move

    from nashgossip.runners import generate, run_experiment

    (train, test), out = table.split(seed, OWNERS * OWNED), folder / "out.csv"
    train.to_csv(folder / "train.csv", index=False, float_format="%.10g")
    plan = {
        "seed": seed,
        "topology": {"generator": "complete", "arguments": {"n": OWNERS}},
        "data": {"source": "table", "file": str(folder / "train.csv"), "label": table.label, "holdout": 0.0},
    }
    for rounds in (1, 20):
        start, play = time.process_time(), {"runner": "rounds", "moves": rounds, "samples": MESSAGE, "measure": 0}
        run = run_experiment({**plan, "play": play}, out=str(folder / f"run-{rounds}"), progress=False)
        move = {"CPU s": (time.process_time() - start) / (rounds * OWNERS)} if rounds > 1 else {}
        for whose, player, rows in (("all players", None, ROWS // OWNERS), ("player 0", 0, ROWS)):
            generate(run.path, player, rows=rows, seed=seed).table()[list(train)].convert_dtypes().to_csv(
                out, index=False
            )
            yield f"{whose}, round {rounds}", score_file(table, train, test, out, sdv) | move


def gain(table: Table, seed: int, folder: Path) -> Iterator[Result]:
    """Yields the mean gain of three players in nats per row, each on 1,000 held-out rows of its own."""
    from nashgossip.runners import run_experiment

    file = folder / "train.csv"
    table.split(seed, 3 * 1_300)[0].to_csv(file, index=False, float_format="%.10g")
    plan = {
        "seed": seed,
        "topology": {"generator": "complete", "arguments": {"n": 3}},
        "data": {"source": "table", "file": str(file), "label": table.label, "holdout": 0.0, "train_rows": 300},
        "play": {"runner": "rounds", "moves": 20, "samples": 500, "measure": 0},
    }
    run_experiment(plan, out=str(folder / "run"), progress=False)
    gains = json.loads((folder / "run/summary.json").read_text())["gain"]
    yield "trees", {"gain": gains["mean"], "worst gain": gains["worst"]}


def copies(table: Table, seed: int, folder: Path) -> Iterator[Result]:
    """Yields the fractions of rows that equal a training row and a held-out row, if `fnlwgt` is left out."""
    numeric = [name for name in table.numeric if name != "fnlwgt"]
    table = replace(table, rows=table.rows.drop(columns="fnlwgt"), numeric=numeric)
    (train, test), out = table.split(seed), folder / "out.csv"
    train.to_csv(folder / "train.csv", index=False, float_format="%.10g")
    yield "held-out rows", {"in training": among(test, train, list(train)).mean()}
    for method, fit in {"trees": trees, "trees, leaf=100": partial(trees, leaf=100), "cart": cart}.items():
        fit(table, out, seed)
        made = read(out, numeric)
        found = {"in training": among(made, train, list(train)), "in held-out": among(made, test, list(train))}
        yield method, scores(table, train, test, made) | {name: rows.mean() for name, rows in found.items()}


def cost(table: Table, rows: int, copies: int) -> None:
    """Prints the cost of Adult resampled to a number of rows, and with copies of its columns from other rows."""
    rng = np.random.default_rng(0)
    blocks = [table.rows.sample(rows, replace=rows > len(table.rows), random_state=k) for k in range(copies)]
    blocks = [block.assign(fnlwgt=block.fnlwgt + rng.integers(100, size=rows)) for block in blocks]
    named = [block.reset_index(drop=True).add_suffix(f"_{k}" if k else "") for k, block in enumerate(blocks)]
    with tempfile.TemporaryDirectory() as folder:
        pd.concat(named, axis=1).to_csv(Path(folder, "train.csv"), index=False, float_format="%.10g")
        start = time.process_time()
        fit = trees(table, Path(folder, "out.csv"), 0)
        total = time.process_time() - start
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / (2**20 if sys.platform == "darwin" else 2**10)
    print(f"| {rows:,} | {copies * table.rows.shape[1]} | {fit:.2f} | {total:.1f} | {peak:.0f} |", flush=True)


def print_table(results: dict[tuple[str, str], list[dict[str, float]]]) -> None:
    """Prints a Markdown table with the mean of each score over the splits, and the ranges of detector and gain."""
    keys = [key for key in FORMATS if any(key in splits[0] for splits in results.values())]
    print(f"| {' | '.join(['table', 'method', *keys])} |\n" + "|---" * (len(keys) + 2) + "|")
    for names, splits in results.items():
        frame = pd.DataFrame(splits)
        cells = {key: format(frame[key].mean(), FORMATS[key]) if key in frame else "" for key in keys}
        for key in {"detector", "gain"}.intersection(frame):
            cells[key] += f" ({frame[key].min():.2f} to {frame[key].max():.2f})"
        print(f"| {' | '.join([*names, *cells.values()])} |")


def main() -> None:
    """Runs one mode and prints its results."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    modes = ["quality", "privacy", "rules", "game", "gain", "copies", "scale", "serve"]
    parser.add_argument("mode", nargs="?", default="quality", choices=modes)
    parser.add_argument("--sdv", metavar="PYTHON", help="the interpreter of an environment with SDV 2")
    parser.add_argument("--tables", nargs="+", default=list(TABLES), choices=list(TABLES))
    parser.add_argument("--methods", nargs="+", choices=["real", "trees", "cart", "copula", "ε=1", "ε=10"])
    parser.add_argument("--splits", type=int, default=3)
    parser.add_argument("--size", type=int, nargs=2, metavar=("ROWS", "COPIES"), help="measures one size of `scale`")
    arguments = parser.parse_args()
    if arguments.mode == "serve":
        return serve()
    if "NASHGOSSIP_DATA" not in os.environ:
        parser.error("NASHGOSSIP_DATA is not set, expected the folder of the tables; see --help")
    data = Path(os.environ["NASHGOSSIP_DATA"])
    if arguments.size:
        return cost(adult(data), *arguments.size)
    if arguments.mode == "scale":
        print("| rows | columns | fit, CPU s | import, read, fit and write, CPU s | peak MiB |\n" + "|---" * 5 + "|")
        for size in ((ROWS, 1), (10 * ROWS, 1), (ROWS, 10)):  # each in a new process, which has its own peak
            sys.stdout.flush()
            subprocess.run([sys.executable, __file__, "scale", "--size", *map(str, size)], check=True)
        return None
    sdv = None if arguments.sdv is None else Sdv(arguments.sdv)
    methods = arguments.methods or (
        ["ε=1", "ε=10"] if arguments.mode == "privacy" else ["real", "trees", "cart", "copula"]
    )
    measures = {"game": partial(game, sdv=sdv), "rules": rules, "gain": gain, "copies": copies}
    measure = measures.get(arguments.mode, partial(compare, methods=methods, sdv=sdv))
    names = ["adult"] if arguments.mode in ("game", "copies") else arguments.tables
    names = ["census"] if arguments.mode == "rules" else names
    if arguments.mode == "gain":  # the heart-disease table is too small
        names = [name for name in names if name != "heart"]
    results: dict[tuple[str, str], list[dict[str, float]]] = {}
    for name in names:
        table = TABLES[name](data)
        for seed in range(arguments.splits):
            with tempfile.TemporaryDirectory() as folder:
                for method, result in measure(table, seed=seed, folder=Path(folder)):
                    results.setdefault((table.name, method), []).append(result)
    print_table(results)
    if sdv is not None:
        sdv.process.communicate()
    return None


if __name__ == "__main__":
    main()
