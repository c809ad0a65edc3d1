"""Brings the directory of a run that an earlier version played up to today's format, so that the run can go on."""

import contextlib
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow.parquet as pq
from numpy.typing import NDArray

from ..experiments.experiment import dump_experiment, load_experiment
from ..storage.checkpoints import CheckpointError, CheckpointStore, stores_in
from ..storage.formats import format_of, write_format
from ..storage.paths import whole_file, without_credentials, write_whole
from .records import unrecorded_moves

_PARTS = {"run": "run", "players": "players", "measurements": "looks", "shares": "shares"}
"""Table → its name in format 1."""


def upgrade_run(run: Path) -> list[str]:
    """Brings the directory of a run up to `FORMAT`; one that is there already stays as it is.

    Each file is replaced whole, and the number in `about.json` comes last: a process that is killed on the way leaves a
    run that can be read, and that the next call brings up the rest of the way. Records are not touched here:
    `GrowingTable` joins those of earlier versions once the run writes more.

    Arguments:
        run: the directory, which this process holds for writing.

    Returns:
        What was not recorded at that time, in sentences.
    """
    if format_of(run) is not None:
        return []
    # Formats 1 and 2 say no number. In 1 the experiment named every default, and measurements were called looks.
    first = re.search(r"^  looks: ", (run / "experiment.yaml").read_text("utf-8"), re.MULTILINE)
    notes = _upgrade_format_1(run) if first else []
    write_format(run)
    return notes


def _upgrade_format_1(run: Path) -> list[str]:
    """Upgrades checkpoints, moves and experiment. The experiment is written last, since it identifies the format."""
    plan, notes = load_experiment(run / "experiment.yaml", to_play=False), list[str]()
    if plan.changes.kind == "rewiring":
        notes.append("an earlier version drew the changes of the graph in another way, so that nothing can go on here")
    else:
        for store in stores_in(run / "checkpoints"):
            _upgrade_store(store, run / "records")
        if (moves := unrecorded_moves(run / "records")) is not None:
            with whole_file(run / "records" / "moves.parquet") as file:
                pq.write_table(moves, file)
            notes.append(
                "an earlier version began this run, and did not record what each move learned from: what theory "
                "expects of these very moves is not known"
            )
    write_whole(run / "experiment.yaml", without_credentials(dump_experiment(plan)).encode())
    return notes


def _upgrade_store(store: CheckpointStore, records: Path) -> None:
    """Rewrites the checkpoints of format 1; one that is damaged stays, and is passed over when it is read."""
    for number in store.numbers():
        with contextlib.suppress(CheckpointError):
            tree = store.load(number)
            if (upgraded := upgraded_checkpoint(tree, records)) is not tree:
                store.replace(upgraded, number)


def upgraded_checkpoint(tree: dict[str, Any], records: Path | None = None) -> dict[str, Any]:
    """A checkpoint of a simulation, a supervisor on Ray or an actor in today's format; `tree` itself if it has that.

    Arguments:
        records: the folder of records, from which the checkpoint's `rows` are counted; None leaves them out.
    """
    if "parts" not in tree and "wiring" not in tree.get("ensemble", {}):
        return tree
    new: dict[str, Any] = _renamed({key: value for key, value in tree.items() if key != "parts"})
    if "parts" in tree and records is not None:
        new["rows"] = _rows_in(records, tree["parts"])
    if "simulation" in new:
        new["play"] = new.pop("simulation")
        new["time"] = new["play"]["time"]
    if "ensemble" in new:
        ensemble = new["ensemble"]
        new["ensemble"] = {"graph_index": ensemble.pop("wiring"), "heard": [], **ensemble}
    return new


def _renamed(value: Any) -> Any:
    """A tree whose mailboxes and models have the state that they have in format 2; they are told by their keys."""
    if isinstance(value, list):
        return [_renamed(inner) for inner in value]
    if not isinstance(value, dict):
        return value
    state = {key: _renamed(inner) for key, inner in value.items()}
    if state.keys() == {"counts", "read_up_to", "letters"}:
        state["received"] = state.pop("letters")
    elif state.keys() == {"table", "steps"}:
        state["mean"] = state.pop("table")
    elif state.keys() == {"shares", "means", "covariances", "learned", "steps"}:
        return {"mean": _moments(state) if state["learned"] else None, "steps": state["steps"]}
    return state


def _moments(member: Mapping[str, Any]) -> NDArray[np.float64]:
    """The mean parameters of a `ConditionalGaussian`: p(c), p(c) m_c, and E x xᵀ, or E 1{c = k} x xᵀ of each class."""
    shares, means, covariances = (np.asarray(member[key]) for key in ("shares", "means", "covariances"))
    second = np.einsum("c,ca,cb->cab", shares, means, means)
    if len(covariances) == len(shares):
        second += shares[:, None, None] * covariances
    else:
        second = second.sum(axis=0) + covariances[0]
    return np.concatenate([shares, (shares[:, None] * means).ravel(), second.ravel()])


def _rows_in(records: Path, parts: Mapping[str, int]) -> dict[str, int]:
    """The rows of each table in its first parts, of which format 1 saved the number."""
    rows = {}
    for table, name in _PARTS.items():
        files = (records / f"{name}-{number:05d}.parquet" for number in range(parts.get(name, 0)))
        rows[table] = sum(pq.read_metadata(file).num_rows for file in files)
    return {**rows, "moves": rows["run"]}
