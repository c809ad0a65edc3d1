"""The upgrade of run directories and checkpoints from earlier formats."""

import contextlib
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow.parquet as pq
from numpy.typing import NDArray

from ...topology._support.json_text import load_json
from ...topology._support.values.mappings import without
from ..experiments.drafting.file_kinds import names_data
from ..experiments.files.loading import dump_experiment, load_experiment
from ..runs.record_tables.records import unrecorded_moves
from ..runs.requests import Request, requests_in
from ..storage.atomic import whole_file, write_whole
from ..storage.checkpoints import CheckpointError, CheckpointStore, stores_in
from ..storage.credentials import without_credentials
from ..storage.directory import FORMAT, format_of, write_format, write_requests

_PARTS = {"run": "run", "players": "players", "measurements": "looks", "shares": "shares"}
"""A mapping from the current name of each record table to its name in format 1."""


def upgrade_run(run: Path) -> list[str]:
    """Upgrades a run directory to `FORMAT`. A directory that has this format is left unchanged.

    Each file is replaced atomically, and the format number in `about.json` is written last. If the process is killed,
    the run remains readable and the next call completes the upgrade. Records are not changed here, because
    `GrowingTable` merges the record files of earlier versions when the run writes further records.

    Arguments:
        run: the run directory. This process must have locked it for writing.

    Returns:
        Sentences that describe what the earlier version did not record.
    """
    if (stored := format_of(run)) is not None:
        if stored == 6:
            _upgrade_requests(run)
        if stored < FORMAT:
            write_format(run)
        return []
    # Formats 1 and 2 store no number. Format 1 wrote out every default, and called measurements `looks`.
    first = re.search(r"^  looks: ", (run / "experiment.yaml").read_text("utf-8"), re.MULTILINE)
    notes = _upgrade_format_1(run) if first else []
    write_format(run)
    return notes


def _upgrade_requests(run: Path) -> None:
    """Recovers the requests of a run in format 6 from the command that began it."""
    about = load_json(run / "about.json", dict)
    command = [str(argument) for argument in about.get("command", ())]
    if command[:2] not in (["nashgossip", "run"], ["runners", "run"]):
        return
    requests = {Request.PLOTS, *requests_in(about)}
    requests.update(request for request in (Request.POOLED, Request.DETAILS) if f"--{request}" in command)
    if any(map(names_data, command[2:3])):
        requests.add(Request.REPORT)
    write_requests(run, requests)


def _upgrade_format_1(run: Path) -> list[str]:
    """Upgrades the checkpoints, the table `moves` and the experiment file of a run in format 1.

    The experiment file is written last, because the old format is recognised from that file.
    """
    plan, notes = load_experiment(run / "experiment.yaml", to_play=False), list[str]()
    if plan.changes.kind == "rewiring":
        notes.append(
            "an earlier version drew the changes of the graph in another way, so this run cannot continue from its "
            "checkpoints"
        )
    else:
        for store in stores_in(run / "checkpoints"):
            _upgrade_store(store, run / "records")
        if (moves := unrecorded_moves(run / "records")) is not None:
            with whole_file(run / "records" / "moves.parquet") as file:
                pq.write_table(moves, file)
            notes.append(
                "an earlier version began this run, and did not record which messages each move used, so there is no "
                "theoretical expectation for these moves"
            )
    write_whole(run / "experiment.yaml", without_credentials(dump_experiment(plan)).encode())
    return notes


def _upgrade_store(store: CheckpointStore, records: Path) -> None:
    """Rewrites the checkpoints of a store from format 1 to the current format.

    A damaged checkpoint is left unchanged, and is skipped later when checkpoints are read.
    """
    for number in store.numbers():
        with contextlib.suppress(CheckpointError):
            tree = store.load(number)
            if (upgraded := upgraded_checkpoint(tree, records)) is not tree:
                store.replace(upgraded, number)


def upgraded_checkpoint(tree: dict[str, Any], records: Path | None = None) -> dict[str, Any]:
    """Converts a checkpoint of a simulation, a supervisor or an actor to the current format, and returns it.

    A checkpoint that already has this format is returned unchanged. An upgraded checkpoint gets an entry `rows` with
    the number of rows that each of the run's tables had at the checkpoint. The rows are counted in the folder
    `records`. The entry is omitted if `records` is None.
    """
    if "parts" not in tree and "wiring" not in tree.get("ensemble", {}):
        return tree
    new: dict[str, Any] = _upgraded_states(without(tree, "parts"))
    if "parts" in tree and records is not None:
        new["rows"] = _rows_in(records, tree["parts"])
    if "simulation" in new:
        new["play"] = new.pop("simulation")
        new["time"] = new["play"]["time"]
    if "ensemble" in new:
        ensemble = new["ensemble"]
        new["ensemble"] = {"graph_index": ensemble.pop("wiring"), "heard": [], **ensemble}
    return new


def _upgraded_states(value: Any) -> Any:
    """Converts the states of mailboxes and models in a nested checkpoint to format 2.

    Each kind of state is recognised by the keys of its dictionary.
    """
    if isinstance(value, list):
        return [_upgraded_states(inner) for inner in value]
    if not isinstance(value, dict):
        return value
    state = {key: _upgraded_states(inner) for key, inner in value.items()}
    if state.keys() == {"counts", "read_up_to", "letters"}:
        state["received"] = state.pop("letters")
    elif state.keys() == {"table", "steps"}:
        state["mean"] = state.pop("table")
    elif state.keys() == {"shares", "means", "covariances", "learned", "steps"}:
        return {"mean": _gaussian_mean(state) if state["learned"] else None, "steps": state["steps"]}
    return state


def _gaussian_mean(member: Mapping[str, Any]) -> NDArray[np.float64]:
    """Computes the mean parameters of a `ConditionalGaussian` from its class shares, means and covariances.

    The result concatenates the shares p(c), the weighted means p(c) m_c, and the second moments. The second moments are
    E x xᵀ if the classes share a covariance, and otherwise E 1{c = k} x xᵀ for each class k.
    """
    shares, means, covariances = (np.asarray(member[key]) for key in ("shares", "means", "covariances"))
    second = np.einsum("c,ca,cb->cab", shares, means, means)
    if len(covariances) == len(shares):
        second += shares[:, None, None] * covariances
    else:
        second = second.sum(axis=0) + covariances[0]
    return np.concatenate([shares, (shares[:, None] * means).ravel(), second.ravel()])


def _rows_in(records: Path, parts: Mapping[str, int]) -> dict[str, int]:
    """Returns the number of rows of each table at the time of a checkpoint in format 1.

    That format stored only `parts`, the number of part files of each table, so the rows in these files are counted.
    """
    rows = {}
    for table, name in _PARTS.items():
        files = (records / f"{name}-{number:05d}.parquet" for number in range(parts.get(name, 0)))
        rows[table] = sum(pq.read_metadata(file).num_rows for file in files)
    return {**rows, "moves": rows["run"]}
