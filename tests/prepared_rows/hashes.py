"""Hashes the rows that experiments prepare, and records them in hashes.json.

    python -m tests.prepared_rows.hashes

Run it only after a correction that the changelog names, and check that no other line of the file has changed.
"""

import contextlib
import hashlib
import json
import os
import tempfile
import warnings
from pathlib import Path

import numpy as np

from nashgossip.games import Batch, Space
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.building import build_game
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.evaluation import build_measurements
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.experiments.remote_rows import spec_here
from nashgossip.topology import trust

from .cases import DRAFTS, EXPERIMENTS, FIXED_SPLIT, ITEMS
from .sample_files import write_samples

RECORD = Path(__file__).with_name("hashes.json")

_PLAYERS = {"topology": {"generator": "complete", "arguments": {"n": 3}}, "seed": 7}
_OF_COLUMNS = ("name", "variable", "kind", "words", "mean", "deviation", "unit", "decimals", "date", "constant")


def main():
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        os.environ["XDG_CACHE_HOME"] = str(Path(folder, "cache"))
        write_samples(Path(folder))
        trust(ITEMS.partition(":")[0])
        record = {name: of_case(name) for name in EXPERIMENTS}
        record |= {f"draft: {path}": of_draft(path) for path in DRAFTS}
    RECORD.write_text(json.dumps(record, indent=0) + "\n")


def of_case(name):
    """Returns the hashes of an experiment, with the sample files in the working directory."""
    return _hashes(lambda: load_experiment({**_PLAYERS, **EXPERIMENTS[name]}))


def of_draft(path):
    """Returns the hashes of the experiment that `nashgossip run PATH` writes with `FIXED_SPLIT`."""
    return _hashes(lambda: draft_experiment(Path(path), [*DRAFTS[path], *FIXED_SPLIT]).experiment())


def _hashes(load):
    """Returns one hash each for the variables and for the training, held-out and test rows of all players."""
    with warnings.catch_warnings(action="ignore"):
        try:
            specs, tests = _prepared(load())
        except ValueError as error:
            return f"refused: {type(error).__name__}"
    variables = [[spec.variables, spec.label, spec.owner, _columns(spec)] for spec in specs]
    held_out = [[spec.holdout, spec.holdout_with_gaps] for spec in specs]
    parts = {"variables": variables, "training": [spec.parts for spec in specs], "held-out": held_out, "test": tests}
    return " ".join(f"{name}={_digest(part)}" for name, part in parts.items())


def _prepared(experiment):
    if experiment.data.where == "players":
        return [spec_here(dump_experiment(experiment), player) for player in range(3)], []
    game = build_game(experiment)
    tests = build_measurements(experiment, game.players).test or {}
    return [game.specs[player] for player in game.players], [tests.get(player) for player in game.players]


def _columns(spec):
    return [[getattr(column, name) for name in _OF_COLUMNS] for column in spec.columns]


def _digest(value):
    return hashlib.sha256(json.dumps(_plain(value)).encode()).hexdigest()[:10]


def _plain(value):
    """Converts to JSON. Floats are rounded, because their last bits may differ between machines."""
    if isinstance(value, Batch):
        return [[variable.name, _plain(value[variable.name].tolist())] for variable in value.space]
    if isinstance(value, Space):
        return [[v.name, v.kind, v.shape, v.categories, _plain([v.low, v.high, v.gap_of, v.units])] for v in value]
    if isinstance(value, list | tuple):
        return [_plain(item) for item in value]
    if isinstance(value, float | np.floating):
        return round(float(value), 4) + 0.0
    return value


if __name__ == "__main__":
    main()
