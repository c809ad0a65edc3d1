"""The warnings about settings that the user left out, and whose defaults differ between the compared methods."""

import json
from collections.abc import Collection, Mapping, Sequence
from typing import Any, NamedTuple

from ....games.exchange.settings import Exchange, merges_parameters
from ....topology._support.values.mappings import only
from ...experiments.derived.messages import USUAL_ROWS
from ...experiments.experiment import Experiment
from ...experiments.sections.play import PlaySection
from ..columns.declarations import DECLARED
from ..columns.method_columns import GENERATOR, MESSAGES, METHOD_KEYS, MOVES, PREDICTOR
from ..columns.trial_results import Result
from ..definition.study_file import StudyFile
from .objective import setting_text, trials_text

DEFAULTS = "defaults"
"""The optional key under which a trial's result holds its `defaults_record`."""

_GENERAL_ROWS = PlaySection().samples

_MESSAGE_KEYS = ("play.samples", "gossip.balanced", "gossip.encoding")

_MOST_NAMED = 4


def defaults_record(experiment: Experiment, left_out: Collection[str]) -> dict[str, Any]:
    """Returns what `default_notes` needs to know about a played experiment, as plain values.

    Arguments:
        experiment: the experiment with its derived settings.
        left_out: the dotted keys that the user did not give.
    """
    values: dict[str, Any] = {
        "model.kind": experiment.model.kind,
        "model.personal.kind": experiment.model.personal.kind,
        "play.moves": experiment.play.moves,
    }
    exchange = Exchange.of(experiment.play.exchange)
    if exchange is None or exchange.forwards == "rows":
        values["play.samples"] = experiment.play.samples
    if "play.samples" in values and experiment.play.samples != _GENERAL_ROWS:  # These are derived only with the size.
        values["gossip.encoding"] = experiment.gossip.encoding
        if experiment.gossip.balanced:
            values["gossip.balanced"] = True
    return {
        "values": only(values, left_out),
        "merges": merges_parameters(experiment.play.exchange),
    }


def default_notes(study: StudyFile, results: Sequence[Result]) -> list[str]:
    """Returns the warnings about defaults, each with its remedy.

    A key is compared among the trials that all leave it out. A budget replaces equal moves and message sizes, so these
    are not compared in a study that has one.
    """
    recorded = [result for result in results if DEFAULTS in result]
    trials = [_Trial(one["row"], one[DEFAULTS]["values"], one[DEFAULTS]["merges"]) for one in recorded]
    varied = list(study.vary)
    columns = [GENERATOR, PREDICTOR] if study.budget else [GENERATOR, PREDICTOR, MESSAGES, MOVES]
    unequal = {column: found for column in columns if (found := _with_unequal_default(column, trials))}
    if unequal:
        differences = "; ".join(_difference(column, found, varied) for column, found in unequal.items())
        remedy = ", ".join(f"{key}={_written(value)}" for key, value in _equal_settings(unequal, trials).items())
        return [f"defaults differ between the compared settings: {differences}. To make them equal, set {remedy}"]
    return [] if study.budget else _small_message_notes(trials, varied)


class _Trial(NamedTuple):
    """The row of a trial, and the fields of its `defaults_record`."""

    row: Mapping[str, Any]
    values: Mapping[str, Any]
    merges: bool


def _with_default(column: str, trials: Sequence[_Trial]) -> list[_Trial]:
    """Returns the trials in which a column has a default that takes effect."""
    found = [trial for trial in trials if METHOD_KEYS[column] in trial.values and trial.row[column] is not None]
    return [trial for trial in found if column != MESSAGES or trial.row["bytes"]]


def _with_unequal_default(column: str, trials: Sequence[_Trial]) -> list[_Trial]:
    """Returns the trials in which a column has a default, if that default differs between their settings."""
    found = _with_default(column, trials)
    return found if _differs(column, found) else []


def _differs(column: str, trials: Sequence[_Trial]) -> bool:
    by_point: dict[int, set[Any]] = {}
    for trial in trials:
        by_point.setdefault(trial.row["point"], set()).add(trial.row[column])
    # A derived value may depend on the seed, and an unfinished setting has only some of its values.
    return len(by_point) > 1 and not set.intersection(*by_point.values())


def _difference(column: str, trials: Sequence[_Trial], varied: Sequence[str]) -> str:
    """Names the values of a column, each with the first setting that has it."""
    settings: dict[Any, str] = {}
    for trial in trials:
        settings.setdefault(trial.row[column], setting_text(varied, trial.row))
    texts = [f"{value} ({setting})" for value, setting in settings.items()]
    if len(texts) > _MOST_NAMED:
        texts[_MOST_NAMED:] = ["others"]
    return f"{DECLARED[column].meaning}: {' against '.join(texts)}"


def _equal_settings(unequal: Mapping[str, Sequence[_Trial]], trials: Sequence[_Trial]) -> dict[str, Any]:
    """Returns values of the unequal keys with which all trials can be played."""
    settings: dict[str, Any] = {}
    for column in (GENERATOR, PREDICTOR):
        if column in unequal:  # Every model can send rows, but not every model has parameters to merge.
            key = METHOD_KEYS[column]
            settings[key] = max(unequal[column], key=lambda trial: trial.merges).values[key]
    senders = _with_default(MESSAGES, trials)
    if senders and (MESSAGES in unequal or GENERATOR in unequal):  # Another model would change the default size.
        derived = [trial for trial in senders if trial.values["play.samples"] != _GENERAL_ROWS]
        # The smallest derived size fits the inboxes of the densest graph.
        values = min(derived or senders, key=lambda trial: trial.values["play.samples"]).values
        settings |= {key: values[key] for key in _MESSAGE_KEYS if key in values}
    if MOVES in unequal:
        settings["play.moves"] = max(trial.values["play.moves"] for trial in unequal[MOVES])
    return settings


def _small_message_notes(trials: Sequence[_Trial], varied: Sequence[str]) -> list[str]:
    """Warns if messages of the general default size compete with parameters, which have no sampling noise."""
    small = [trial.row for trial in _with_default(MESSAGES, trials) if trial.values["play.samples"] == _GENERAL_ROWS]
    if not small or not any(trial.merges for trial in trials):
        return []
    return [
        f"{trials_text(varied, small)} send the default of only {_GENERAL_ROWS} rows per message, whereas others send "
        f"parameters; choose a size, such as play.samples={USUAL_ROWS}, or give a study a budget of bytes"
    ]


def _written(value: Any) -> str:
    """Formats a value in the syntax of `--set`."""
    return value if isinstance(value, str) else json.dumps(value)
