"""Checks what a stored run may expect of a later version: its history, its rows and noise, and an equally good result.

Other random numbers may change between versions. Results are therefore compared within standard errors, which come from
replays of the same game with other seeds.
"""

import math
from dataclasses import replace

import numpy as np
from scipy.stats import t

from nashgossip.runners.experiments.files.loading import load_stored
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.runs.record_tables.records import read_records
from nashgossip.runners.storage.checkpoints import CheckpointStore

REPLAYS = 16

FALSE_ALARM = 1e-4
"""The probability that an equally good result counts as worse, if results are normally distributed."""

ROUNDING = 1e-6
"""The relative tolerance of numbers that depend on no random number. Other processors round in other ways."""


def newest_checkpoint(run):
    """Returns the newest checkpoint of a run in one process, in the current format, or None."""
    latest = CheckpointStore(run, "checkpoints").latest()
    return latest and latest[1]


def history_of(run):
    """Returns the tables of records up to the newest checkpoint. Later moves are played again by a resumed run."""
    checkpoint = newest_checkpoint(run)
    if checkpoint is None:
        return {}
    counts = {name: checkpoint["rows"][name] for name in ("run", "players", "measurements")}
    return {name: read_records(run / "records", name)[:count] for name, count in counts.items() if count}


def require_history(run, history):
    """Asserts that the records of a run begin with exactly the values of `history_of`."""
    for name, before in history.items():
        now = read_records(run / "records", name)[: len(before)]
        for column in before.column_names:
            if before[column].null_count < len(before):  # A later version may fill a column that was not recorded.
                message = f"the history of {name}.{column} changed"
                np.testing.assert_equal(now[column].to_pylist(), before[column].to_pylist(), message)


def require_same_start(run, experiment):
    """Asserts that an experiment gives the players the rows and the privacy noise that they had in a stored run.

    Rows are not stored. But with a closed-form model, the metrics before the first move depend on nothing else.
    """
    start = next(iter(prepare(experiment).playthrough()))
    if start.record.nash_gap is None:  # The distance of black-box models depends on the rows that they generate.
        found = [scores.log_density for scores in start.measurement.scores]
        stored = read_records(run / "records", "measurements")["log_density"]
    else:
        found = start.record.errors
        stored = read_records(run / "records", "players")["error"]
    expected = stored[: len(found)].to_pylist()
    np.testing.assert_allclose(found, expected, rtol=ROUNDING, err_msg="the rows or their privacy noise changed")


def replays(experiment, moves=None):
    """Returns the outcomes of one game, with the same rows and privacy noise, for `REPLAYS` other seeds of play."""
    ready = prepare(experiment)
    ready = replace(ready, measurements=replace(ready.measurements, count=2))  # Only final scores are compared.
    outcomes = []
    for offset in range(1, REPLAYS + 1):
        steps = ready.playthrough(seed=experiment.seed + offset, moves=moves or experiment.play.moves)
        for _ in steps:
            pass
        outcomes.append(steps.outcome())
    return outcomes


def margin(losses, compared):
    """Returns how far one more of these losses may lie above the mean of `compared` others (a prediction interval)."""
    error = np.std(losses, ddof=1) * math.sqrt(1 + 1 / compared)
    return t.isf(FALSE_ALARM, len(losses) - 1) * error


def is_worse(run, found, recorded, loss_of):
    """Returns whether the loss of a run exceeds that of a release by more than chance explains.

    `loss_of` reads the loss from an outcome. The game is replayed only if the loss is higher.
    """
    excess = found - recorded
    if excess <= ROUNDING * abs(recorded):
        return False
    return not excess <= margin([loss_of(outcome) for outcome in replays(load_stored(run))], 1)
