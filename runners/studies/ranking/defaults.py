"""The warnings about settings that the user left out, and whose defaults differ between the compared methods."""

import json
from collections.abc import Collection, Mapping, Sequence
from operator import attrgetter
from typing import Any, NamedTuple

from ....games.exchange.settings import Exchange, merges_parameters
from ....topology._support.values.mappings import by_key, only, without
from ...experiments.experiment import Experiment
from ...experiments.sections.play import PlaySection
from ..columns.run_columns import DERIVED_SETTINGS, GENERATOR, derived_values
from ..columns.trial_results import Result
from ..definition.study_file import StudyFile
from .objective import setting_text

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
    values = {key: attrgetter(key)(experiment) for key in sorted(left_out) if key != "play.mode"}
    exchange = Exchange.of(experiment.play.exchange)
    if exchange is not None and exchange.forwards != "rows":
        values = without(values, *_MESSAGE_KEYS)
    elif "play.samples" not in values or experiment.play.samples == _GENERAL_ROWS:
        values = without(values, "gossip.balanced", "gossip.encoding")  # These are derived only with the size.
    return {
        "values": values,
        "merges": merges_parameters(experiment.play.exchange),
        "options": [*experiment.model.options, *experiment.model.personal.options],
    }


def default_notes(study: StudyFile, results: Sequence[Result]) -> list[str]:
    """Returns the warnings about defaults, each with its remedy.

    A budget replaces equal moves and message sizes, so these cause no warning in a study that has one.
    """
    trials = _trials_of(results)
    unequal = _unequal_keys(trials)
    if study.budget:
        unequal = without(unequal, "play.moves", *_MESSAGE_KEYS)
    if not unequal:
        return []
    remedy = ", ".join(f"{key}={value}" for key, value in _equal_settings(unequal, trials).items())
    return [f"{_differences(unequal, list(study.vary))}. To make them equal, set {remedy}"]


class _Trial(NamedTuple):
    """The row of a trial, the values of the keys that it left out, as texts, and its `defaults_record`."""

    row: Mapping[str, Any]
    values: Mapping[str, str]
    record: Mapping[str, Any]

    def value(self, key: str) -> str:
        return self.values.get(key, "the model's own default")


def _trials_of(results: Sequence[Result]) -> list[_Trial]:
    trials = [_trial_of(result["row"], result[DEFAULTS]) for result in results if DEFAULTS in result]
    return sorted(trials, key=lambda trial: trial.row["point"])


def _trial_of(row: Mapping[str, Any], record: Mapping[str, Any]) -> _Trial:
    values = {key: _written(value) for key, value in record["values"].items()}
    values |= derived_values(row.get(DERIVED_SETTINGS))
    if row.get("bytes") == 0:  # The format of messages then has no effect.
        values = without(values, *_MESSAGE_KEYS)
    return _Trial(row, values, record)


def _unequal_keys(trials: Sequence[_Trial]) -> dict[str, list[_Trial]]:
    """Returns each key whose default differs between settings, with the trials that leave it out."""
    unequal = {}
    for key in dict.fromkeys(key for trial in trials for key in trial.values):
        found = _leaving_out(key, trials)
        by_point = by_key((trial.row["point"], trial.value(key)) for trial in found)
        # A derived value may depend on the seed, and an unfinished setting has only some of its values.
        if found and not set.intersection(*map(set, by_point.values())):
            unequal[key] = found
    return unequal


def _leaving_out(key: str, trials: Sequence[_Trial]) -> list[_Trial]:
    """Returns the trials that leave out a key. An option or the sender concerns all trials with the same generator."""
    found = [trial for trial in trials if key in trial.values]
    if key == "model.sender":
        generators = {trial.row[GENERATOR] for trial in found if trial.values[key] == "pass-on"}
        return [trial for trial in found if trial.row[GENERATOR] in generators]
    if option := key.partition(".options.")[2]:
        generators = {trial.row[GENERATOR] for trial in found}
        lacking = [trial for trial in trials if option not in trial.record.get("options", [option])]
        found += [trial for trial in lacking if trial.row[GENERATOR] in generators]
    return found


def _differences(unequal: Mapping[str, Sequence[_Trial]], varied: Sequence[str]) -> str:
    """Names the values of each key, each with the first setting that has it."""
    phrases = []
    for key, trials in unequal.items():
        rows = by_key((trial.value(key), trial.row) for trial in trials)
        texts = [f"{value} ({setting_text(varied, first)})" for value, (first, *_) in rows.items()]
        if len(texts) > _MOST_NAMED:
            texts[_MOST_NAMED:] = ["others"]
        phrases.append(f"{key} is {' against '.join(texts)}")
    return f"derived settings differ between the compared settings: {'; '.join(phrases)}"


def _equal_settings(unequal: Mapping[str, Sequence[_Trial]], trials: Sequence[_Trial]) -> dict[str, str]:
    """Returns values of the unequal keys with which all trials can be played."""
    settings = {}
    for key, found in unequal.items():  # Every model can send rows, but not every model has parameters to merge.
        settings[key] = max(found, key=lambda trial: (key in trial.values, trial.record["merges"])).values[key]
    senders = [trial.values for trial in trials if "play.samples" in trial.values]
    if senders and unequal.keys() & {"model.kind", *_MESSAGE_KEYS}:  # Another model would change the default size.
        derived = [values for values in senders if int(values["play.samples"]) != _GENERAL_ROWS]
        # The smallest derived size fits the inboxes of the densest graph.
        settings |= only(min(derived or senders, key=lambda values: int(values["play.samples"])), _MESSAGE_KEYS)
    if "play.moves" in unequal:
        settings["play.moves"] = max((trial.values["play.moves"] for trial in unequal["play.moves"]), key=int)
    return settings


def _written(value: Any) -> str:
    """Formats a value in the syntax of `--set`."""
    return value if isinstance(value, str) else json.dumps(value)
