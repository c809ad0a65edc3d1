"""Builds the evaluation of an experiment: what is measured, and on which rows."""

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace
from hashlib import blake2b
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...agents.metrics.gains import Rows
from ...agents.models.texts.text_judge import LanguageIdentifier
from ...games import Batch, Dataset, Game, Space
from ...games.data.dataset import keys_of_rows
from ...games.data.partition.private_rows import by_variables
from ...games.data.pipeline import PreparedData
from ...games.data.preprocessing.conversion import unbounded
from ...games.data.streams import Purpose, spawned_rng
from ...games.variables.variable import is_text
from ...topology import require_name
from ..engines.measurements import Measurements
from ..scoring.examiner import Examiner, References
from ..scoring.grouped_gains import design_effect
from .experiment import Experiment, ExperimentError
from .sections.data.entries import entries_of, groups_of, has_own_data
from .sections.data.loading import lexicon_of, load_data, load_tests
from .sections.data.players import names_in
from .sections.model.black_boxes import judge_of

_MOST_REFERENCES = 20_000
"""The largest number of real rows with which generated rows are compared."""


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
    tests, label = (None, "") if datasets is None else _tests_and_label(experiment, players, datasets)
    return Measurements(
        play.measure, play.measurements, play.regret_steps, tests, label, baseline, play.checked_players
    )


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


def build_examiner(experiment: Experiment, game: Game, dataset: Dataset | None = None) -> Examiner:
    """Builds the `Examiner`, which evaluates generated rows.

    With `data.judge` it gets an evaluation classifier of all rows. `dataset` saves reading these again.
    """
    if not experiment.data.judge:
        return Examiner(game, label=_ambiguous_label(experiment, game))
    if experiment.data.source == "words":
        # The language identifier is trained on a separate sample of words, not on the players' private words.
        lexicon = lexicon_of(experiment)
        drawn = lexicon.dataset(_MOST_REFERENCES, seed=Purpose.REFERENCES.value)
        return Examiner(game, LanguageIdentifier(drawn.batch, str(drawn.label)), alphabets=lexicon.alphabets)
    if dataset is None:
        dataset = load_data(experiment)
    if _has_labelled_words(dataset):
        return Examiner(game, LanguageIdentifier(dataset.batch, str(dataset.label)))
    return Examiner(game, _references(experiment, dataset), dataset.label)


def with_groups(examiner: Examiner, data: PreparedData, tests: Sequence[Dataset | None] | None) -> Examiner:
    """Returns an examiner that allows for the groups among the evaluation rows when it tests gains."""
    if all(part.group is None for part in data.parts.values()):
        return examiner
    held_out = [keys_of_rows(part.dataset, str(part.group), part.held_out_rows) for part in data.parts.values()]
    pooled = design_effect(np.concatenate(held_out).tolist())
    effects: dict[str, dict[Rows, float]] = {}
    for k, part in data.parts.items():
        own = effects[part.player.name] = {"held_out": design_effect(held_out[k].tolist()), "pooled": pooled}
        if tests is not None and (rows := tests[k]) is not None:
            own["test"] = design_effect(keys_of_rows(rows, str(part.group)).tolist())
    return replace(examiner, _design_effects=effects)


def _ambiguous_label(experiment: Experiment, game: Game) -> str | None:
    """Returns the common label of black-box players if it is one of several categorical variables, or None."""
    labels = {spec.label for spec in game.specs.values()}
    if experiment.model.family or len(labels) != 1:
        return None
    for player in game.players:
        if sum(variable.kind == "categorical" for variable in game.space(player)) > 1:
            return labels.pop()
    return None


def _has_labelled_words(dataset: Dataset) -> bool:
    """Returns whether a data set has labels and sequences of letters, but neither images nor texts."""
    space = dataset.batch.space
    has_words = any(v.kind == "categorical" and len(v.shape) == 1 for v in space)
    has_images_or_texts = any(len(v.shape) == 2 or is_text(v) for v in space)
    return has_words and dataset.labels is not None and not has_images_or_texts


def _references(experiment: Experiment, dataset: Dataset) -> References:
    """Returns the evaluation classifier of a data set, with its features of a sample of real rows."""
    judge, name = judge_of(dataset, is_private=has_own_data(experiment))
    classes = np.asarray(dataset.labels, np.int64)
    chosen = spawned_rng(experiment.seed, Purpose.REFERENCES).permutation(len(classes))[:_MOST_REFERENCES]
    features = judge.features(dataset.batch[name][chosen])
    return References(judge, name, features, classes[chosen], _class_names(dataset))


def _class_names(dataset: Dataset) -> tuple[str, ...]:
    """Returns the names of the classes, or an empty tuple if they are only numbered."""
    for column in dataset.columns:
        if column.variable == dataset.label:
            numbers = tuple(map(str, range(len(column.words))))
            return () if column.words == numbers else column.words
    return ()


def rows_in_use(data: PreparedData | None, tests: Sequence[Dataset | None] | None) -> dict[str, Any]:
    """Returns the names of the `sites`, and a pair of a count and a digest for the `training` and the `test` rows.

    A digest covers the positions of the rows in their data sets. It depends neither on their preprocessing, which may
    differ between models, nor on the player that has them. The result is empty for synthetic rows, which each player
    draws for itself.

    Arguments:
        tests: the test rows of each player. The largest of these sets is counted.
    """
    if data is None:
        return {}
    parts = data.parts.values()
    has_own_files = len(data.datasets) > 1
    training = [(part.dataset.name, part.training_rows) for part in parts]
    tested = {id(one): one for one in tests or () if one is not None}.values()  # Players share their test rows.
    set_aside = [(one.name, rows) for one, rows in zip(data.datasets, data.test_shares, strict=True) if len(rows)]
    return {
        "sites": [part.shard.owner or part.player.name for part in parts if part.shard.owner or has_own_files],
        "training": [sum(len(rows) for _, rows in training), _digest(training)],
        "test": [
            max(map(len, tested), default=0),
            _digest(set_aside or [(one.name, np.arange(len(one))) for one in tested]),
        ],
    }


def _digest(positions: Iterable[tuple[str, NDArray[np.int64]]]) -> str:
    """Returns a hash of a set of rows, which are given as pairs of a data set's name and indices."""
    by_name: dict[str, set[int]] = {}
    for name, rows in positions:
        by_name.setdefault(name, set()).update(rows.tolist())
    return blake2b(repr(sorted((name, sorted(rows)) for name, rows in by_name.items())).encode()).hexdigest()[:16]
