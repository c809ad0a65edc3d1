"""Builds the measurement settings of an experiment, with the test rows of its players."""

from collections.abc import Hashable, Sequence

import numpy as np

from ...games import Batch, Dataset, Space
from ...games.data.partition.private_rows import by_variables
from ...games.data.preprocessing.conversion import unbounded
from ...games.data.streams import Purpose, spawned_rng
from ...topology import require_name
from ..engines.measurements import Measurements
from .experiment import Experiment, ExperimentError
from .sections.data.entries import entries_of, groups_of
from .sections.data.loading import load_tests
from .sections.data.players import names_in

_MOST_TESTS = 10_000
"""The largest number of test rows of each data set."""


def build_measurements(experiment: Experiment, players: Sequence[Hashable]) -> Measurements:
    """Builds the measurement settings of an experiment, with each player's test rows."""
    return measurements_with(experiment, players, load_tests(experiment, players))


def measurements_with(
    experiment: Experiment, players: Sequence[Hashable], datasets: Sequence[Dataset | None] | None
) -> Measurements:
    """Builds the measurement settings, given the result of `load_tests`."""
    play = experiment.play
    # With `pool` and `distil` a player's rows include those of others, so training on them is not training alone.
    mixed = experiment.data.pool or experiment.data.distil
    baseline = False if mixed or others_train_on_held_out_rows(experiment, players) else play.baseline
    if datasets is None:
        return Measurements(play.measure, play.measurements, play.regret_steps, baseline=baseline)
    tests, label = _tests_and_label(experiment, players, datasets)
    return Measurements(play.measure, play.measurements, play.regret_steps, tests, label, baseline)


def _tests_and_label(
    experiment: Experiment, players: Sequence[Hashable], datasets: Sequence[Dataset | None]
) -> tuple[dict[Hashable, Batch | tuple[Batch, ...]], str]:
    """Returns the test rows of each player that has a test set, and the name of their common label."""
    distinct = {id(dataset): dataset for dataset in datasets if dataset is not None}
    rows = {key: _test_rows(experiment, dataset) for key, dataset in distinct.items()}
    labels = {dataset.predicted or "" for dataset in distinct.values()}
    if len(labels) > 1:
        raise ExperimentError(f"players are tested on labels {', '.join(sorted(labels))}, expected one name for all")
    tests = {player: rows[id(own)] for player, own in zip(players, datasets, strict=True) if own is not None}
    if experiment.data.pool:  # The pool has variables that a player lacks.
        observed = entries_of("data.observed", experiment.data.observed, names_in(experiment, players))
        for player, (_, names) in zip(players, observed, strict=True):
            if names is not None and player in tests:
                tests[player] = _restricted(tests[player], {*names, *labels})
    return tests, labels.pop()


def _restricted(rows: Batch | tuple[Batch, ...], names: set[str]) -> tuple[Batch, ...]:
    """Returns test rows with only the named variables."""
    parts = (rows,) if isinstance(rows, Batch) else rows
    return tuple(part.restrict(Space(tuple(v for v in part.space if (v.gap_of or v.name) in names))) for part in parts)


def others_train_on_held_out_rows(experiment: Experiment, players: Sequence[Hashable]) -> bool:
    """Returns whether several players receive the whole data set and hold out different rows of it."""
    data = experiment.data
    if data.split.kind != "whole" or not (data.holdout or data.train_rows is not None):
        return False
    return any(len(members) > 1 for _, members in groups_of(experiment, players))


def _test_rows(experiment: Experiment, dataset: Dataset) -> Batch | tuple[Batch, ...]:
    """Samples the test rows from a data set.

    If `data.test_groups` names a variable, the result has one batch for each value of that variable, and the variable
    itself is removed from the rows.
    """
    if not len(dataset):
        raise ExperimentError(f"no test row of {dataset.name!r} has a {dataset.predicted}; use a larger test set")
    chosen = np.sort(spawned_rng(experiment.seed, Purpose.REFERENCES).permutation(len(dataset))[:_MOST_TESTS])
    rows = unbounded(dataset.batch.space).batch(dataset.batch.select(chosen).arrays)
    name = experiment.data.test_groups
    if name is None:
        return rows if dataset.gaps is None else by_variables(rows, ~dataset.gaps[chosen])
    require_name("data.test_groups:", name, [v.name for v in rows.space if v.kind == "categorical" and not v.shape])
    if dataset.gaps is not None and dataset.gaps[chosen].any():
        raise ExperimentError(
            f"data.test_groups needs complete test rows, but {dataset.gaps[chosen].any(axis=1).sum()} have missing "
            "values; leave it out, or name the incomplete columns in data.drop"
        )
    others = rows.space._without(name)
    return tuple(rows.select(np.flatnonzero(rows[name] == value)).restrict(others) for value in np.unique(rows[name]))
