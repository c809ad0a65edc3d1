"""Plays `privacy.recipe` on public arrays and tables, and prints the scores in per cent as a CSV table.

    python -m benchmarks.private_defaults arrays --epsilon 1 4 10 --leak
    python -m benchmarks.private_defaults arrays --epsilon 4 --columns scaled shifted
    python -m benchmarks.private_defaults tables --epsilon 1 4 --iid
    python -m benchmarks.private_defaults large --epsilon 4

The experiments name only a file, its classes and a ring of six players. The arrays are those of
studies/defaults/prepare.py. Tables have up to 3,000 training rows, which are divided with Dirichlet(1) shares of each
class, or of each fifth of a numeric target. `large` has 480 training images of Fashion-MNIST for each class and owner.
Each seed has its own split and noise. $NASHGOSSIP_DATA must hold the data.

To save time, generators are not scored, and only two opposite players train their personal models. Successive seeds
take different pairs. A score is the accuracy, the AUC if one of two classes is rare, or R². `alone` is the same
predictor on a player's own rows, and `leak` is the AUC of the audit's strongest attack on the first messages.
"""

import argparse
import itertools
import os
import tempfile
import warnings
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from sklearn.metrics import r2_score, roc_auc_score

from nashgossip.agents import Player
from nashgossip.agents.blueprint import blueprints
from nashgossip.agents.personal.training import train_personal
from nashgossip.games import Batch, load_dataset
from nashgossip.games.privacy import PrivacyWarning
from nashgossip.runners import load_experiment
from nashgossip.runners.audits.audit import quick_membership
from nashgossip.runners.engines.published import PublishedBatch
from nashgossip.runners.experiments.prepare import Prepared, prepare

from .studies.defaults.prepare import PLAYERS, SETS, linear_accuracy, skewed_split
from .studies.defaults.prepare_tables import FILES, ROWS
from .studies.defaults.references import RARE

SEEDS = (0, 1, 2)
NUMERIC_TARGETS = ("power-plant", "concrete", "wages")
NAMES = {"arrays": list(SETS), "tables": [name for name in FILES if name != "heart"], "large": ["fashion"]}
VECTORS = ("mixed-units", "one-hot", "office-features")


def main() -> None:
    """Plays each combination of the arguments with three seeds."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kind", choices=NAMES)
    parser.add_argument("--epsilon", type=float, nargs="+", required=True)
    parser.add_argument("--iid", action="store_true", help="divide the rows at random")
    parser.add_argument("--leak", action="store_true", help="attack the first messages")
    parser.add_argument(
        "--columns",
        nargs="+",
        default=["unchanged"],
        choices=["unchanged", "scaled", "shifted"],
        help="multiply each column of the vectors by 1,000 or 0.001, or add 1,000 standard deviations to it",
    )
    given = parser.parse_args()
    warnings.simplefilter("ignore", PrivacyWarning)
    names = NAMES[given.kind] if given.columns == ["unchanged"] else VECTORS
    rows = []
    for name, columns, epsilon, seed in itertools.product(names, given.columns, given.epsilon, SEEDS):
        rng = np.random.default_rng(seed)
        with tempfile.TemporaryDirectory() as folder:
            if given.kind == "tables":
                data, references = _table(Path(folder), name, given.iid, rng), {}
            else:
                data, references = _arrays(Path(folder), name, given.kind == "large", given.iid, columns, rng)
            content = {"seed": seed, "topology": {"generator": "ring", "arguments": {"n": PLAYERS}}, "data": data}
            ready = prepare(
                load_experiment({**content, "privacy": {"epsilon": epsilon, "recipe": True, "secret": False}})
            )
            point = {"data": name, "columns": columns, "epsilon": f"ε={epsilon:g}", "seed": seed}
            rows.append(point | _results(ready, leak=given.leak) | references)
    print(pd.DataFrame(rows).to_csv(index=False, float_format="%.4g"), end="")


def _results(ready: Prepared, *, leak: bool) -> dict[str, float]:
    """Plays synchronous rounds, and returns the mean scores of two players."""
    players = {
        one.name: one for one in (experiment.build() for experiment in blueprints(ready.game, ready.experiment.seed))
    }
    moves = {name: player.open() for name, player in players.items()}
    first = [PublishedBatch(name, 0, tuple(move.messages), _rows_of(move)) for name, move in moves.items()]
    for _ in range(ready.experiment.play.moves):
        for move in moves.values():
            for receiver, message in move.messages.items():
                players[receiver].receive(message)
        moves = {name: player.move() for name, player in players.items()}
    scored = list(players.values())[ready.experiment.seed :: PLAYERS // 2]
    results = {
        key: np.mean([_score(player, ready.measurements.test_of(player.name), alone) for player in scored])
        for key, alone in {"game": False, "alone": True}.items()
    }
    return results | ({"leak": quick_membership(ready.experiment, ready.game, first)[0]} if leak else {})


def _rows_of(move: Any) -> Batch:
    return next(iter(move.messages.values())).content


def _score(player: Player, test: Batch | Sequence[Batch], alone: bool) -> float:
    parts = [test] if isinstance(test, Batch) else test  # Rows with an unknown category lack that variable.
    model = train_personal(player, alone=alone)
    y = np.concatenate([part[player.spec.personal.label] for part in parts])
    if hasattr(model, "predict_values"):
        return 100 * r2_score(y, np.concatenate([model.predict_values(part) for part in parts]))
    probabilities = np.concatenate([model.class_probabilities(part) for part in parts])
    if probabilities.shape[1] == 2 and min(y.mean(), 1 - y.mean()) < RARE:
        return 100 * roc_auc_score(y, probabilities[:, 1])
    return 100 * np.mean(probabilities.argmax(axis=1) == y)


@cache
def _loaded(name: str) -> Any:
    return SETS[name]()


def _arrays(
    folder: Path, name: str, large: bool, iid: bool, columns: str, rng: np.random.Generator
) -> tuple[dict[str, Any], dict[str, float]]:
    """Writes a file. Returns the section `data`, and for `large` the accuracy of a linear model on the pooled rows."""
    if large:  # A quarter of the rows is for the test. None is held out, so the pooled model has the players' rows.
        rows = load_dataset("fashion-mnist", part="train").batch
        arrays = skewed_split(np.rint(255 * rows["x"]).astype(np.uint8), rows["label"], rng, most_rows=12_800)
    else:
        arrays = skewed_split(*_loaded(name), rng)
    if iid:
        arrays["owner_train"] = rng.permutation(arrays["owner_train"])
    deviations = arrays["x_train"].std(axis=0, dtype=np.float64)
    factors = 1000.0 ** np.random.default_rng(0).choice([-1, 1], deviations.shape)
    for part in ("x_train", "x_test") if columns != "unchanged" else ():
        arrays[part] = arrays[part] * factors if columns == "scaled" else arrays[part] + 1000 * deviations
    np.savez(file := folder / "rows.npz", **arrays)
    classes = int(arrays["y_train"].max()) + 1
    data = {"source": "npz", "file": str(file), "label": "y", "player": "owner", "test": {"part": "test"}}
    if large:
        return data | {"classes": classes, "holdout": 0}, {"pooled": 100 * linear_accuracy(arrays)}
    return data | {"classes": classes}, {}


def _table(folder: Path, name: str, iid: bool, rng: np.random.Generator) -> dict[str, Any]:
    """Writes the training rows and the test rows, and returns the section `data`."""
    rows = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"]) / FILES[name]).drop_duplicates()
    rows = rows.rename(columns={rows.columns[-1]: "target"}).sample(frac=1, random_state=rng).head(ROWS)
    test, train = rows.iloc[: len(rows) // 4], rows.iloc[len(rows) // 4 :].copy()
    is_numeric = name in NUMERIC_TARGETS
    groups = pd.qcut(train["target"], 5, labels=False, duplicates="drop") if is_numeric else train["target"]
    train["owner"] = 0
    for group in groups.unique():
        shares = None if iid else rng.dirichlet(np.ones(PLAYERS))
        train.loc[groups == group, "owner"] = rng.choice(PLAYERS, (groups == group).sum(), p=shares)
    train.to_csv(folder / "train.csv", index=False)
    (test if is_numeric else test[test["target"].isin(train["target"])]).to_csv(folder / "test.csv", index=False)
    data = {"source": "table", "file": str(folder / "train.csv"), "label": "target", "player": "owner", "holdout": 0}
    kinds = {"target": "real" if is_numeric else "categorical"}
    return data | {"test": {"file": str(folder / "test.csv")}, "options": {"kinds": kinds}}


if __name__ == "__main__":
    main()
