"""Loads the test rows on which the players are evaluated."""

import logging
from collections.abc import Hashable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from .....games import Dataset
from .....games.data.matching import coded_like
from .....games.space import is_text
from ...experiment import Experiment, ExperimentError
from .agreement import custom_tests_like, tests_like
from .class_numbers import classes_in, warn_of_untrained_classes
from .imputation import OWN_MEDIAN, ROW_MEAN, cells_to_impute, imputation_notes, uses_medians
from .keys import OWN_FILES
from .loading import ARRAY_SOURCES, groups_of, load_data, load_groups, read_group, reads_separately
from .parts import parts_of, split_off_tests
from .pixel_scales import scaled_like
from .sources import is_table, options_of, source_of

_LOG = logging.getLogger(__name__)

_OVERLAPPING_PARTS = [
    pair for piece in ("fit", "validation") for pair in (("train", piece), (piece, "train"), (piece, "all"))
]
"""The pairs of the players' part and the test part that share rows, because `fit` and `validation` divide `train`."""


def load_tests(experiment: Experiment, players: Sequence[Hashable]) -> Sequence[Dataset | None] | None:
    """Returns the test set of each player, or None if the experiment has no test rows.

    The entry of a player is None if only other players have test rows.

    If players use the same data set, they share one test set object. The test rows depend only on the data settings and
    the seed, so all methods are evaluated on the same rows. If these have missing cells, each player imputes a copy.
    """
    section = experiment.data
    if not section.tested:
        return None
    groups = groups_of(experiment, players)
    entries = [own for own, _ in groups]
    if reads_separately(experiment) or (section.test is not None and _some_lack_labels(experiment, entries)):
        found = _separate_tests(experiment, entries)
    else:
        datasets = _datasets_with_tests(experiment, entries)
        found = [_tests_in(experiment, dataset, optional=len(groups) > 1) for dataset in datasets]
    by_position: dict[int, Dataset | None] = {}
    for tests, (_, members) in zip(found, groups, strict=True):
        by_position |= dict.fromkeys(members, tests)
    return _imputed(experiment, players, [by_position[k] for k in range(len(players))])


def _imputed(experiment: Experiment, players: Sequence[Hashable], tests: list[Dataset | None]) -> list[Dataset | None]:
    """Imputes the missing cells of each player's test rows from its training rows, if the driver may use these."""
    incomplete = {k: own for k, own in enumerate(tests) if own is not None and own.missing_cells}
    by_medians = uses_medians(experiment) and experiment.data.where == "driver"
    method = OWN_MEDIAN if by_medians else ROW_MEAN
    notes = [note for own in incomplete.values() for note in imputation_notes(experiment, own, method)]
    for note in dict.fromkeys(notes):
        _LOG.warning("test rows: %s", note)
    if not notes or not by_medians:
        return tests
    imputed = list(tests)
    parts = parts_of(experiment, players, range(len(players)))
    for k, own in incomplete.items():
        imputed[k] = replace(own, batch=parts[k].medians().fill(own.batch, cells_to_impute(experiment, own)))
    return imputed


def _datasets_with_tests(experiment: Experiment, groups: Sequence[dict[str, Any]]) -> list[Dataset]:
    """Loads the data set that contains each group's test rows. Without `data.test`, it has the private rows too."""
    section = experiment.data
    if section.test is None:
        return load_groups(experiment, groups)
    for own in groups:
        _require_other_rows(experiment, own, section.test)
    if section.source in ARRAY_SOURCES:
        return _tests_in_files(experiment, groups, section.test)
    if ":" in section.source:
        return _tests_of_loader(experiment, groups, section.test)
    return load_groups(experiment, [{**own, **section.test} for own in groups])


def _tests_in(experiment: Experiment, dataset: Dataset, *, optional: bool) -> Dataset | None:
    """Returns the test rows of a data set, except those whose label is missing.

    If none remain and test rows are `optional`, because other groups may have some, the result is None.
    """
    is_test_set = experiment.data.test is not None
    if dataset.label is None and not any(map(is_text, dataset.batch.space)):
        key = "data.test" if is_test_set else "data.test_share"
        raise ExperimentError(f"{key} needs labels, but data set {dataset.name!r} has none")
    if optional and _misses_all_labels(dataset):
        return None
    tests = dataset
    if not is_test_set:
        _, tests = split_off_tests(experiment, dataset)
    if tests.gaps is not None:
        tests = tests.select(np.flatnonzero(tests.classed))
    if optional and not len(tests):
        return None
    return tests


def _misses_all_labels(dataset: Dataset) -> bool:
    return dataset.label is not None and not dataset.classed.any()


def _some_lack_labels(experiment: Experiment, groups: Sequence[dict[str, Any]]) -> bool:
    """Returns whether the file of some group has no labels, although the game has a label."""
    if len(groups) < 2 or experiment.data.source not in ARRAY_SOURCES:
        return False
    return any(map(_misses_all_labels, load_groups(experiment, groups)))


def _separate_tests(experiment: Experiment, groups: Sequence[dict[str, Any]]) -> list[Dataset | None]:
    """Returns the labelled test rows of each group whose data is read on its own, or None if it has none."""
    section = experiment.data
    private = load_groups(experiment, groups) if section.where == "driver" else [None] * len(groups)
    found: list[Dataset | None] = []
    for own, like in zip(groups, private, strict=True):
        if (test := own.get("test", section.test)) is not None:
            tests = read_group(experiment, _test_options(experiment, own, test))
            tests = tests_like(experiment, tests, None if like is None else like.select(np.arange(0)))
        elif like is not None and section.test_share and like.classed.any():
            tests = split_off_tests(experiment, like)[1]
            if not tests.classed.any():  # An unstratified split can miss a few labelled rows.
                found.append(None)
                continue
        else:
            found.append(None)
            continue
        found.append(tests.select(np.flatnonzero(tests.classed)))
    if section.test_share and all(tests is None for tests in found):
        raise ExperimentError("data.test_share needs labels, but no player's rows have any")
    return found


def _test_options(experiment: Experiment, own: dict[str, Any], test: Any) -> dict[str, Any]:
    """Returns the entry that loads a group's test rows, after checking that they are not its private rows."""
    if not isinstance(test, dict):
        raise ExperimentError(f"`test` in data.players is {test!r}, expected options such as {{file: test.npz}}")
    source = source_of(experiment, own)
    if test.get("source", source) != source:
        kept = ("encoders", "variable") if test["source"] not in ("table", "npz") else ("encoders",)
        pixels = ("size", "binarize", "colour") if {source, test["source"]} == {"images", "table"} else ()
        return {**{key: own[key] for key in (*kept, *pixels) if key in own}, **test}
    private = {"file": experiment.data.file, **options_of(experiment, own)}
    other_file = "file" in test and Path(str(test["file"])).resolve() != Path(str(private["file"])).resolve()
    if source in OWN_FILES and not other_file and experiment.data.where == "players":
        raise ExperimentError(
            "the driver reads the test rows, so with data.where=players they need a `file` of their own"
        )
    if not other_file:
        _require_other_rows(experiment, own, test)
    options = {key: value for key, value in own.items() if key != "test" and (key != "label" or value is not None)}
    has_owners = other_file and (experiment.data.player or private.get("player")) and source not in ("audio", "images")
    return {**options, **({"player": None} if has_owners else {}), **test}


def _tests_in_files(experiment: Experiment, groups: Sequence[dict[str, Any]], test: dict[str, Any]) -> list[Dataset]:
    """Loads the test rows of each group from a user's files, with the categories of the group's private rows."""
    no_rows = np.arange(0)
    private = load_groups(experiment, groups)
    known = set[int]().union(*map(classes_in, private))
    private = [dataset.select(no_rows) for dataset in private]
    tests: dict[str, Dataset] = {}
    keys = []
    for own, like in zip(groups, private, strict=True):
        options = {**own, **({"player": None} if "file" in test and like.owners is not None else {}), **test}
        keys.append(repr((sorted(options.items()), like.batch.space)))
        if keys[-1] not in tests:
            tests[keys[-1]] = coded_like(scaled_like(experiment, load_data(experiment, **options), like), like)
            warn_of_untrained_classes(tests[keys[-1]], known)
    return [tests[key] for key in keys]


def _tests_of_loader(experiment: Experiment, groups: Sequence[dict[str, Any]], test: dict[str, Any]) -> list[Dataset]:
    """Loads the test rows of each group with a user's loader, and matches them to the group's private rows."""
    private = [dataset.select(np.arange(0)) for dataset in load_groups(experiment, groups)]
    tests = load_groups(experiment, [{**own, **test} for own in groups])
    return [custom_tests_like(experiment, rows, like) for rows, like in zip(tests, private, strict=True)]


def _require_other_rows(experiment: Experiment, own: dict[str, Any], test: dict[str, Any]) -> None:
    """Raises `ExperimentError` if `test` selects rows that also belong to the players with the options `own`."""
    section = experiment.data
    source = own.get("source", section.source)
    private = options_of(experiment, own)
    overlapping = _OVERLAPPING_PARTS
    if source in OWN_FILES:
        if is_table(experiment, own) and not reads_separately(experiment):
            raise ExperimentError("data.test means nothing with a table; use data.test_share")
        private = {"file": section.file, "part": "train", **private}
        overlapping = []
        if "file" in test and Path(str(test["file"])).resolve() != Path(str(private["file"])).resolve():
            return
        test = {key: value for key, value in test.items() if key != "file"}
    elif ":" in source or source == "sib200":  # their validation rows are not among the training rows
        overlapping = []
    part = private.get("part", "train" if source in ("fsdd", "sib200") else "all")
    if "part" in test and (part in ("all", test["part"]) or (part, test["part"]) in overlapping):
        raise ExperimentError(
            f"data.test is part {test['part']!r}, which is among the private rows (part {part!r}); "
            "set data.options.part"
        )
    selectors = ("part", "file", "root", "seed")
    compared = test if ":" in source else selectors  # any option of a user's loader may select rows
    if all(test.get(key, private.get(key)) == private.get(key) for key in compared):
        raise ExperimentError(
            f"data.test chooses the same rows as data.options; change one of {', '.join(selectors)}, or use test_share"
        )
