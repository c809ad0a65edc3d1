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
from ..storage.checkpoints import CheckpointError, CheckpointStore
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
    notes = _from_first(run) if first else []
    write_format(run)
    return notes


def _from_first(run: Path) -> list[str]:
    """Upgrades format 1. The experiment is written last, since it identifies the format."""
    plan, notes = load_experiment(run / "experiment.yaml", to_play=False), list[str]()
    if plan.changes.kind == "rewiring":
        notes.append("an earlier version drew the changes of the graph in another way, so that nothing can go on here")
    else:
        checkpoints = run / "checkpoints"
        for folder in (checkpoints, *(path for path in checkpoints.glob("*") if path.is_dir())):
            _renew_checkpoints(run, CheckpointStore(folder.parent, folder.name))
        notes += _fill_moves(run / "records")
    write_whole(run / "experiment.yaml", without_credentials(dump_experiment(plan)).encode())
    return notes


def _renew_checkpoints(run: Path, store: CheckpointStore) -> None:
    """Checkpoints of format 1 as those of today; one that is damaged stays, and is passed over when it is read."""
    for number in store.numbers():
        with contextlib.suppress(CheckpointError):
            tree = store.load(number)
            if "parts" in tree or "wiring" in tree.get("ensemble", {}):
                rows = _rows_in(run / "records", tree["parts"]) if "parts" in tree else None
                store.replace(whole_tree(tree, rows), number)


def whole_tree(tree: Mapping[str, Any], rows: Mapping[str, int] | None) -> dict[str, Any]:
    """The checkpoint of a simulation, of the supervisor of players on Ray, or of one of their actors.

    Arguments:
        tree: of format 1.
        rows: of each table of records at that moment; None for an actor.
    """
    found: dict[str, Any] = _renamed({key: value for key, value in tree.items() if key != "parts"})
    if rows is not None:
        found["rows"] = dict(rows)
    if "simulation" in found:
        found["play"] = found.pop("simulation")
        found["time"] = found["play"]["time"]
    if "ensemble" in found:
        ensemble = found["ensemble"]
        found["ensemble"] = {"graph_index": ensemble.pop("wiring"), "heard": [], **ensemble}
    return found


def _renamed(value: Any) -> Any:
    """A tree whose mailboxes and models have the state that they have in format 2; they are told by their keys."""
    if isinstance(value, list):
        return [_renamed(inner) for inner in value]
    if not isinstance(value, dict):
        return value
    found = {key: _renamed(inner) for key, inner in value.items()}
    if found.keys() == {"counts", "read_up_to", "letters"}:
        found["received"] = found.pop("letters")
    elif found.keys() == {"table", "steps"}:
        found["mean"] = found.pop("table")
    elif found.keys() == {"shares", "means", "covariances", "learned", "steps"}:
        return {"mean": _moments(found) if found["learned"] else None, "steps": found["steps"]}
    return found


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
    rows = {
        table: sum(
            pq.read_metadata(records / f"{name}-{number:05d}.parquet").num_rows for number in range(parts.get(name, 0))
        )
        for table, name in _PARTS.items()
    }
    return {**rows, "moves": rows["run"]}


def _fill_moves(records: Path) -> list[str]:
    """Writes what is known of the moves that format 1 did not record; a sentence on it, if there were any."""
    moves = unrecorded_moves(records)
    if moves is None:
        return []
    with whole_file(records / "moves.parquet") as file:
        pq.write_table(moves, file)
    return [
        "an earlier version began this run, and did not record what each move learned from: what theory expects of "
        "these very moves is not known"
    ]
