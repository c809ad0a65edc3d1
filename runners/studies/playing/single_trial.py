"""Plays one trial of a study, and computes its row and its curve."""

import contextlib
import gc
import os
import time
import warnings
from collections import deque
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np
from numpy.typing import NDArray
from threadpoolctl import threadpool_limits

from ....agents.exchange.rows.functions import MessageFunctionWarning
from ....agents.personal.trial_fit import require_fit
from ....games import FleetGame, Game
from ....topology._support.ignored import IgnoredSettingWarning
from ....topology._support.notes import has_kind, is_caused_by
from ....topology._support.phrases import error_text
from ....topology._support.values.mappings import by_position
from ...answers.columns import REGRESSION_COLUMNS, examined_players
from ...convergence.mmd.source_shares import SourceShares
from ...convergence.trace import Record, aggregates_of
from ...engines.cluster.errors import PlayerLostError, StartError
from ...engines.observation import PlayerArrays
from ...engines.published import PublishedBatches
from ...experiments.conditions import Review
from ...experiments.derived.training_time import training_times, untrained_personal
from ...experiments.prepare import Prepared
from ...plain_values import finite
from ...scoring.honest_scores import honest_measurements
from ...storage.credentials import without_credentials
from ..columns.column_checks import CONTEXT_COLUMNS, measure_columns
from ..columns.curves import (
    MIXED,
    PREDICTED_CURVES,
    RECORDED_CURVES,
    STALENESS_CURVES,
    TRAINING_TIME,
    Columns,
    curve_of,
    player_curves_of,
)
from ..columns.measures.leak import KEPT_MESSAGES
from ..columns.measures.played import Played
from ..columns.measures.section import built_in_measures, declared_columns, measured, measures_at, user_metrics
from ..columns.metrics import StudyMetricError, metric_columns
from ..columns.trial_results import FAILED, PLAYER_CURVES, UNSCORED, Result
from ..directory import REVIEW
from ..planning.trials import Trial
from ..planning.within_budgets import prepare_trial
from ..ranking.defaults import DEFAULTS, defaults_record
from ..ranking.fairness import SECRET_NOISE
from ..ranking.unlike import ROWS

_LARGE = 1.0
"""After a trial of more seconds than this, its memory is freed at once.

Reference cycles keep the rows of its players, and the garbage collector counts objects, not bytes. Short trials hold
little memory, and a collection after each would slow them down.
"""

STOP = "stop"
"""The key under which a trial returns the exception of a failed study metric.

The exception is returned instead of raised, because Ray would log a raised exception.
"""

LOST = "lost"
"""The key that marks the result of a trial whose processes died or did not start. A retry may succeed."""

FAULTY_NODE = "faulty_node"
"""The key under which a failed trial returns the ID of its Ray node, if another node may succeed.

This holds for any error before play, when files are read and modules are imported, and for later errors of that kind.
"""

_REPLACEABLE = {
    "spectral_gap",
    "pooled_mean",
    "pooled_worst",
    *CONTEXT_COLUMNS,
    *(form.format(name) for name in REGRESSION_COLUMNS for form in ("{}", "mean_{}", "{}_mean", "{}_min", "{}_max")),
}
"""The columns that a user's metric may replace."""

_AT_MEASUREMENTS = ("bytes", "simulated_time", "consensus_distance")
"""The values of a record that a curve has at every measurement."""

_LATE = 0.75
"""Once this fraction of a run has passed, mean parameters are kept for the built-in measures."""

_MOST_LATE, _MOST_NUMBERS = 50, 5_000_000
"""The limits on the mean parameters that a trial keeps from the last quarter of its run.

`_MOST_LATE` is the maximum number of records. `_MOST_NUMBERS` is the maximum number of values in all of these records
together.
"""


def play_trial(
    base: Mapping[str, Any],
    trial: Trial,
    measures: Mapping[str, Any],
    *,
    curves: bool = True,
    folder: str = ".",
    node_id: str | None = None,
) -> Result:
    """Plays a trial and computes its metrics.

    An exception during play is not raised, but is recorded in the column `error` of the trial's row.

    Arguments:
        base: the experiment of the study.
        trial: the settings and the seed.
        measures: the entries of `StudyFile.measure`, or Python objects in their place.
        curves: whether to return a curve.
        folder: the folder against which relative paths are resolved, if it exists on this machine. It is needed because
            a worker process may have another working directory.
        node_id: the ID of this node, if the trial is a Ray task.
    """
    begun, row, curve = time.perf_counter(), trial.row(), None
    review: Review = {}
    optional: dict[str, Any] = {}
    try:
        here = contextlib.chdir(folder) if os.path.isdir(folder) else contextlib.nullcontext()
        quiet = warnings.catch_warnings(action="ignore", category=IgnoredSettingWarning)  # the study warns, once
        with here, quiet, threadpool_limits(1):  # one thread keeps the results bitwise reproducible
            applied = measures_at(measures, trial.values)
            ready = prepare_trial(base, trial)
            optional[ROWS] = ready._rows
            review |= ready.review
            with _keeping_function_warnings(review):
                played = _play(ready, dict(built_in_measures(applied)))
            del ready
            metrics = measured(played, applied)
            for column in declared_columns(measures):  # A measure may apply only to other settings.
                metrics.setdefault(column, None)
            for name, entry in user_metrics(measures).items():
                taken = {*row, "seconds", *measure_columns(measures), *metrics} - _REPLACEABLE
                metrics |= metric_columns(name, entry, played.outcome, taken, str(trial))
        row |= metrics | dict(trial.values)
        review |= {
            f"vary.{key}": f"vary.{key} hides the metric {key!r} in the table; use the full key, or rename the variant"
            for key, value in trial.values.items()
            if metrics.get(key, value) != value
        }
        if played.experiment.privacy.has_budget:
            optional[SECRET_NOISE] = played.experiment.privacy.secret
        optional |= _unscored(played)
        optional[DEFAULTS] = defaults_record(played.experiment, played.derived.left_out)
        if curves:
            curve, optional[PLAYER_CURVES] = _curves(played)
        elif row["personal_models"]:
            optional[TRAINING_TIME] = list(_training_times(played).values())
        del played
    except StudyMetricError as error:
        return trial.failure(str(error)) | {STOP: error, FAULTY_NODE: node_id if _lacks_file(error) else None}
    except Exception as error:
        row |= {"outcome": FAILED, "error": error_text(error)}
        if isinstance(error, PlayerLostError | StartError) or type(error).__module__ == "ray.exceptions":
            optional[LOST] = True
        elif ROWS not in optional or _lacks_file(error):  # Only a prepared trial has its rows.
            optional[FAULTY_NODE] = node_id
    row["seconds"] = round(time.perf_counter() - begun, 4)
    if row["seconds"] > _LARGE:
        gc.collect()
    result: Result = without_credentials(finite({"row": row, "curve": curve, **optional}))
    return result | ({REVIEW: review} if review else {})


@contextlib.contextmanager
def _keeping_function_warnings(review: Review) -> Iterator[None]:
    """Adds the warnings about functions on messages to a review, because nobody reads the output of a worker."""
    show_other = warnings.showwarning

    def show(message: Warning | str, category: type[Warning], *place: Any, **options: Any) -> None:
        if issubclass(category, MessageFunctionWarning):
            review[str(message)] = str(message)
        else:
            show_other(message, category, *place, **options)

    with warnings.catch_warnings(action="always", category=MessageFunctionWarning):
        warnings.showwarning = show
        yield


def _lacks_file(error: BaseException) -> bool:
    """Returns whether an exception goes back to a file or a module that could not be loaded."""
    return is_caused_by(error, OSError, ImportError)


def _play(ready: Prepared, measures: Collection[str] = ()) -> Played:
    """Plays a trial, and returns its game and outcome as a `Played`.

    The result also holds the players' mean parameters over the last quarter of the run, if these have the same shape
    for all players.
    """
    if isinstance(ready.game, Game):
        require_fit(ready.game)
    if ready.measurements.baseline == "auto" and not ready.experiment.data.tested:  # Test scores need their reference.
        ready = replace(ready, measurements=replace(ready.measurements, baseline="cheap"))
    experiment = ready.experiment
    published = _archive_for(measures, ready.game, experiment.seed)
    if published is not None:
        ready = replace(ready, engine=ready.engine.with_outputs(published))
    steps, late = ready.playthrough(), deque[NDArray[np.float64]](maxlen=_MOST_LATE)
    used = {}  # A long trace is thinned, and may lack the records of measurements.
    for step in steps:
        if step.measurement is not None:
            used[step.measurement.time] = {name: getattr(step.record, name) for name in _AT_MEASUREMENTS}
        if step.record.time >= _LATE * experiment.play.moves and isinstance(ready.game, Game):
            means = [view.mean for view in step.record.players if view.mean is not None]
            if len(means) == len(step.record.players) and len({mean.shape for mean in means}) == 1:
                late.append(np.stack(means))
                while len(late) > 1 and len(late) * late[0].size > _MOST_NUMBERS:
                    late.popleft()
    messages = () if published is None else published.batches
    return Played(
        experiment, ready.game, steps.outcome(), np.stack(late) if late else None, messages, used, ready.derived
    )


def _archive_for(measures: Collection[str], game: Game | FleetGame, seed: int) -> PublishedBatches | None:
    """Returns an archive for the messages that the named measures attack, or None if they attack none."""
    if not isinstance(game, Game):
        return None
    if "membership" in measures:
        return PublishedBatches.of(game, KEPT_MESSAGES, keep_first=True)
    if "observer" in measures:
        from ...audits.observer import observer_of  # It is slow to import.

        return PublishedBatches.of(game, KEPT_MESSAGES, keep_first=True, receivers=[observer_of(game, seed)])
    return None


def _unscored(played: Played) -> dict[str, str]:
    """Returns the entry `UNSCORED` of a trial's result, or nothing if all its personal models were scored."""
    for one in examined_players(played.outcome):
        if one.gains is None or not one.gains.note:
            continue
        has_failed = one.generator_scored and has_kind(one.gains.note, "failed")
        if has_failed or (one.personal and one.scores is None and not one.gains.measured):
            return {UNSCORED: f"player {one.title}: {one.gains.note}"}
    return {}


def _curves(played: Played) -> tuple[Columns, Columns | None]:
    """Returns the curve of a trial and those of its players."""
    outcome = played.outcome
    records, replay = aggregates_of(outcome.trace), outcome.prediction.replay
    columns = {name: [getattr(record, name) for record in records] for name in RECORDED_CURVES}
    if replay is not None:
        columns |= {name: values.tolist() for name, values in zip(PREDICTED_CURVES, replay.band(), strict=True)}
    if isinstance(shares := outcome._sources, SourceShares):
        progress = np.array([shares.progress(one[None]) for one in shares.measured], float)
        columns[MIXED] = np.interp(columns["time"], shares.times, progress).tolist()
    known = {at: dict(used) for at, used in played.used.items()}
    for at, duration in _training_times(played).items():
        known[at][TRAINING_TIME] = duration
    of_players = partial(_player_values, outcome.trace, by_position(columns["time"]))
    curve = curve_of(columns, honest_measurements(outcome), known, of_players)
    titles = {str(one.player): one.title for one in outcome.players}
    return curve, player_curves_of(columns["time"], outcome.measurements, of_players, titles)


def _player_values(trace: Sequence[Record], places: Mapping[float, int], time: float) -> Columns:
    """Implements `PlayerValues` for a trace. `places` has the index of each record by its time."""
    if time not in places or not (record := trace[places[time]]).players:
        return {}
    players = PlayerArrays.of(record.players)
    arrays = {name: getattr(players, name) for name in ("moves", *STALENESS_CURVES)}
    arrays |= {"error": record.errors, "regret": record.regrets}
    return {name: values.tolist() for name, values in arrays.items() if values is not None}


def _training_times(played: Played) -> dict[float, float]:
    def model_of(player: Hashable) -> Any:
        return untrained_personal(played.require_players().specs[player])

    return training_times(played.experiment, played.outcome.measurements, model_of)
