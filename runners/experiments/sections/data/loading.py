"""Loads the data sets of an experiment, and splits them into the players' rows and test rows.

In the functions of this module, `players` lists all nodes of the graph in its order. `wanted` lists the positions of
the players whose rows are needed, in ascending order; the data sets of other players are not opened.
"""

import hashlib
from collections.abc import Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from enum import IntEnum, unique
from pathlib import Path
from typing import Any, TypeVar

import numpy as np

from .....games import Dataset, Space, Variable, split_dataset
from .....games.data.dataset import coded_like, with_same_kinds, with_same_words
from .....games.data.reading_rules import DataRule
from .....games.data.sets.words import Lexicon
from .....games.data.splits import Shard, holdout, limit_training_rows, split_by_owner, unowned_notes
from .....games.data.tables.table import load_tables
from .....games.space import is_text
from .....topology import UnknownNameError
from ...experiment import Experiment, ExperimentError, inputs_of
from ..player_names import by_player
from ..section import given, require_unused
from .agreement import custom_tests_like, in_agreement, require_encoded, tests_like, with_same_coding
from .blind import BLIND_SPLITS, is_blind, lacks_labels, with_public_classes
from .class_numbers import classes_in, warn_of_untrained_classes
from .keys import NO_DATA_SET, OWN_FILES, SizeRange
from .pixel_scales import scaled_like
from .sources import (
    LOADERS,
    file_options,
    is_declared,
    is_flat_folder,
    is_table,
    load_data_set,
    options_of,
    read_source,
    source_of,
)

T = TypeVar("T")

_ARRAYS = ("npz", "images")
"""The sources whose files are read one by one, so that their classes are aligned afterwards."""

_OVERLAPPING_PARTS = [
    pair for piece in ("fit", "validation") for pair in (("train", piece), (piece, "train"), (piece, "all"))
]
"""The pairs of the players' part and the test part that share rows, because `fit` and `validation` divide `train`."""


@unique
class Purpose(IntEnum):
    """The purposes for which random numbers are drawn before play. Each purpose has its own random stream.

    The number of a purpose is the first spawn key of its stream, so changing the number changes the results.
    """

    SYNTHETIC = 1001
    SPLIT = 1002
    NOISE = 1003
    WEIGHTS = 1004
    TEACHING = 1005
    REFERENCES = 1006
    MISSING = 1007
    TESTS = 1008
    TRAIN_ROWS = 1009
    CANARIES = 1021
    PRIVACY = 1031
    PERSONAL = 1051


def spawned_rng(experiment: Experiment, purpose: Purpose, *key: int) -> np.random.Generator:
    """Returns a random generator for a purpose, derived from the experiment's seed. `key` selects a substream."""
    return np.random.default_rng(np.random.SeedSequence(experiment.seed, spawn_key=(purpose, *key)))


@contextmanager
def naming_options(where: str) -> Iterator[None]:
    """Converts generic errors inside the block into an `ExperimentError` that names the section `where`.

    Raises:
        ExperimentError: the block raised a built-in error about the type or size of a value. The package's own errors
            and system errors (`OSError`, `MemoryError`, `RuntimeError`) propagate unchanged.

    >>> with naming_options("data.options"):
    ...     [1.0] * "2"
    Traceback (most recent call last):
    nashgossip.runners.experiments.sections.section.ExperimentError: data.options has a value that cannot be used (TypeError: can't multiply sequence by non-int of type 'str'); see docs/experiment-keys.md for the valid values
    """  # noqa: E501
    try:
        yield
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        if isinstance(error, ValueError) and type(error) is not ValueError:
            raise
        raise ExperimentError(
            f"{where} has a value that cannot be used ({type(error).__name__}: {error!s:.200}); "
            "see docs/experiment-keys.md for the valid values"
        ) from error


# --- data sets, and each player's part -------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class Part:
    """A player's share of a data set (`shard`), together with the whole data set.

    Arguments:
        notes: sentences on the rows of the data set that the split gave to no player.
        entry, observed, missing: the player's entries in `data.players`, `data.observed` and `data.missing`.
    """

    dataset: Dataset
    shard: Shard
    notes: Sequence[str] = ()
    entry: Mapping[str, Any] = field(default_factory=dict)
    observed: Sequence[str] | None = None
    missing: Mapping[str, float] = field(default_factory=dict)

    def observes(self, variable: Variable) -> bool:
        """Returns whether the settings and the layout of the file allow the player's rows to have a variable."""
        name = variable.gap_of or variable.name
        if self.observed is not None and name not in self.observed:
            return False
        return self.missing.get(name) != 1 and not self.dataset.origin(name).absent


def parts_of(experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int]) -> dict[int, Part]:
    """Loads the data of the players at the positions `wanted`, and returns each player's `Part`, keyed by position.

    If players have the same data options, one data set is split among them.
    """
    section = experiment.data
    groups = groups_of(experiment, players)
    needed = {number: options for number, (options, members) in enumerate(groups) if set(members).intersection(wanted)}
    parts: dict[int, Part] = {}
    datasets = load_groups(experiment, list(needed.values()))
    if len(needed) == len(groups):
        names = [name for dataset in datasets for name in dataset.batch.space.names]
        require_encoded(experiment, [dataset.encoders for dataset in datasets], names)
    observed = entries_of("data.observed", section.observed, players)
    missing = entries_of("data.missing", section.missing, players)
    for number, dataset in zip(needed, datasets, strict=True):
        entry, members = groups[number]
        private, _ = _split_off_tests(experiment, dataset)
        if section.classes and not is_table(experiment, entry):  # A table also infers the spelling and the gaps.
            private = with_public_classes(private)
        rng = spawned_rng(experiment, Purpose.SPLIT, number) if number else spawned_rng(experiment, Purpose.SPLIT)
        shards = _shards(experiment, private, [str(players[k]) for k in members], rng)
        notes = unowned_notes(private, shards) if private.owners is None else []
        for k, shard in zip(members, shards, strict=True):
            parts[k] = Part(dataset, shard, notes, entry, observed[k][1], missing[k][1] or {})
    if section.train_rows is not None:
        limits = _training_limits(experiment, section.train_rows, len(players))
        for k in wanted:
            parts[k] = _limited(parts[k], limits[k], spawned_rng(experiment, Purpose.TRAIN_ROWS, k))
    return {k: parts[k] for k in wanted}


def _shards(experiment: Experiment, dataset: Dataset, names: Sequence[str], rng: np.random.Generator) -> list[Shard]:
    """Splits a data set among the players with these names, and holds out some rows of each."""
    section = experiment.data
    if dataset.held_out is not None and section.holdout > 0 and "holdout" in given(section):
        raise ExperimentError(
            f"data.holdout is {section.holdout:g}, but data set {dataset.name!r} was loaded with its published "
            "held-out rows; set data.holdout=0, or load it without them"
        )
    with_gaps = section.holdout_gaps or _holds_out_blindly(experiment)
    held: dict[str, Any] = {"holdout_fraction": section.holdout, "holdout_gaps": with_gaps}
    if dataset.owners is not None:
        require_unused("data.player", section, ("split",))
        return split_by_owner(_unstratified(experiment, dataset), names, rng, **held)
    kind = section.split.kind
    options = section.split.options
    if kind == "indices":
        options = {"names": names, **options}
    stays_stratified = kind == "indices" and not is_blind(experiment)  # Stored runs with a schema depend on this.
    if kind in BLIND_SPLITS and not stays_stratified:
        dataset = _unstratified(experiment, dataset)
    if len(names) == 1 and dataset.label is not None and not dataset.classed.any():
        kind = "iid"  # A split by class would leave the player without rows.
        options = {}
    with naming_options("data.split.options"):
        return split_dataset(dataset, len(names), rng, kind=kind, **held, **options)


def _limited(part: Part, rows: int, rng: np.random.Generator) -> Part:
    """Limits the number of a player's training rows.

    The surplus rows are added to its held-out rows, unless the data set defines its own held-out rows.
    """
    shard = limit_training_rows(part.shard, rows, rng)
    if part.dataset.held_out is not None:
        shard = replace(shard, holdout=part.shard.holdout, holdout_gaps=part.shard.holdout_gaps)
    return replace(part, shard=shard)


def _training_limits(experiment: Experiment, rows: int | list[int] | SizeRange, players: int) -> list[int]:
    """Returns the maximum number of training rows of each player. `rows` is the setting `data.train_rows`."""
    if isinstance(rows, SizeRange):
        sizes = np.geomspace(rows.min, rows.max, players) + 1e-6  # so that 39.999… is rounded down to 40
        return [int(size) for size in spawned_rng(experiment, Purpose.TRAIN_ROWS).permutation(sizes)]
    if isinstance(rows, list) and len(rows) != players:
        raise ExperimentError(
            f"data.train_rows has {len(rows)} numbers, expected one for each of the {players} players; give {players} "
            "numbers, one number for all, or a range such as {min: 20, max: 500}"
        )
    return rows if isinstance(rows, list) else [rows] * players


def groups_of(experiment: Experiment, players: Sequence[Hashable]) -> list[tuple[dict[str, Any], list[int]]]:
    """Groups together the players that have the same options in `data.players`.

    Returns one pair for each group: the options, and the positions of the group's players.
    """
    groups: dict[str, tuple[dict[str, Any], list[int]]] = {}
    for k, (_, own) in enumerate(entries_of("data.players", experiment.data.players, players)):
        options = {**experiment.data.options, **(own or {})}
        groups.setdefault(repr(sorted(options.items())), (own or {}, []))[1].append(k)
    return list(groups.values())


def entries_of(key: str, section: Mapping[str, T], players: Sequence[Hashable]) -> list[tuple[str, T | None]]:
    """Looks up each player in a section that is keyed by player name, and falls back to the entry `default`.

    Returns a pair for each player: the dotted key of the entry that applies, and the value of that entry.
    """
    names = [str(player) for player in players]
    own = by_player({name: value for name, value in section.items() if name != "default"}, names, key)
    default = (f"{key}.default", section.get("default"))
    return [(f"{key}.{name}", own[name]) if name in own else default for name in names]


def load_groups(experiment: Experiment, groups: Sequence[dict[str, Any]]) -> list[Dataset]:
    """Loads the data set of each group of players. All of the data sets get the same category names."""
    section = experiment.data
    if reads_separately(experiment) or (section.players and any(is_flat_folder(experiment, own) for own in groups)):
        return in_agreement(experiment, [_read(experiment, own) for own in groups])
    try:
        return _load_alike(experiment, groups)
    except UnknownNameError:
        if not section.players or section.source not in OWN_FILES or section.label is None:
            raise
    # A file may lack the label. Any other unknown name is reported again.
    return in_agreement(experiment, [_read(experiment, own) for own in groups])


def reads_separately(experiment: Experiment) -> bool:
    """Returns whether each group's data is read on its own by `read_source`, whatever the files contain."""
    section = experiment.data
    tables = [own for own in section.players.values() if is_table(experiment, own)]
    return section.separate or (section.where == "players" and bool(tables))


def _read(experiment: Experiment, own: dict[str, Any]) -> Dataset:
    with naming_options("data.players" if own else "data.options"):
        try:
            return _noisy(experiment, read_source(experiment, own), own)
        except OSError as error:
            raise ExperimentError(
                f"{error.filename or 'the data'} cannot be read: {error.strerror or error}"
            ) from error


def _load_alike(experiment: Experiment, groups: Sequence[dict[str, Any]]) -> list[Dataset]:
    """Loads data sets of one source. Tables are read as one, so that they share their categories and scales."""
    if len(groups) < 2 or not all(is_table(experiment, options) for options in groups):
        datasets = with_same_coding(experiment, [load_data(experiment, **options) for options in groups])
        source = experiment.data.source
        numbered = source == "images" and len({tuple(c.words for c in one.columns) for one in datasets}) == 1
        if not _has_schema(experiment) and not numbered:  # declared words keep their order, and so do numbered classes
            datasets = with_same_words(datasets)
        return (
            with_same_kinds(datasets)
            if source in _ARRAYS and DataRule.MATCHED_KINDS in experiment.data.rules
            else datasets
        )
    with naming_options("data.players"):
        datasets = load_tables([file_options(experiment, options)[1] for options in groups])
    return [_noisy(experiment, dataset, options) for dataset, options in zip(datasets, groups, strict=True)]


def load_data(experiment: Experiment, **options: Any) -> Dataset:
    """Loads the data set of an experiment, and adds Gaussian noise to it if `data.noise` is set.

    `options` override `data.options`.
    """
    section = experiment.data
    if section.source == "synthetic":
        raise ExperimentError(NO_DATA_SET)
    if reads_separately(experiment):
        return load_groups(experiment, [options])[0]
    with naming_options("data.options"):
        if section.source in LOADERS:
            source, arguments = file_options(experiment, options)
            return _noisy(experiment, LOADERS[source][0](**arguments), options)
        try:
            dataset = load_data_set(experiment, section.source, {**section.options, **options})
        except OSError as error:
            raise ExperimentError(
                f"the files of data set {section.source!r} cannot be read ({error!s:.200}); check their disk, and "
                "`file` and `root` in data.options"
            ) from error
    return _noisy(experiment, dataset, options)


def _has_schema(experiment: Experiment) -> bool:
    section = experiment.data
    if is_declared(experiment) and not section.sources.isdisjoint(("adult", "census")):
        return True
    return section.schema is not None or any(own.get("schema") for own in (section.options, *section.players.values()))


def _holds_out_blindly(experiment: Experiment) -> bool:
    """Returns whether the class and the gaps of one row must not affect which other rows are held out."""
    return is_blind(experiment) or _has_schema(experiment)


def _unstratified(experiment: Experiment, dataset: Dataset) -> Dataset:
    """Returns the data set without its label if its splits must not be stratified."""
    return replace(dataset, label=None) if _holds_out_blindly(experiment) else dataset


def _noisy(experiment: Experiment, dataset: Dataset, options: dict[str, Any]) -> Dataset:
    """Adds independent Gaussian noise to real-valued variables and removes their bounds, so that they have a density.

    Rows that are loaded with different `options`, such as the test rows or the rows of one player, get different noise.
    """
    sigma = experiment.data.noise
    if sigma == 0:
        return dataset
    written = {key: inputs_of(experiment).as_written(value) for key, value in options.items()}
    loading = hashlib.sha256(repr(sorted(written.items())).encode()).digest()[:4] if options else b""
    rng = spawned_rng(experiment, Purpose.NOISE, *loading)
    space = unbounded(dataset.batch.space)
    arrays = dict(dataset.batch.arrays)
    for name in (v.name for v in space if v.kind == "real"):
        arrays[name] = arrays[name] + sigma * rng.standard_normal(arrays[name].shape)
    return replace(dataset, batch=space.batch(arrays))


def unbounded(space: Space) -> Space:
    """Returns the space without the bounds of its real-valued variables.

    Black-box models use this form of the space.
    """
    return Space(tuple(replace(v, low=None, high=None) if v.kind == "real" else v for v in space))


def lexicon_of(experiment: Experiment) -> Lexicon:
    """Reads the word lists of an experiment with `data.source: words`."""
    options = experiment.data.options
    return Lexicon.read(options["languages"], **{k: v for k, v in options.items() if k in ("length", "top")})


# --- rows for tests --------------------------------------------------------------------------------------------------


def rows_to_deal(experiment: Experiment) -> Dataset:
    """Returns the rows that are split among the players. These rows are the data set without its test rows."""
    return _split_off_tests(experiment, load_data(experiment))[0]


def load_tests(experiment: Experiment, players: Sequence[Hashable]) -> Sequence[Dataset | None] | None:
    """Returns the test set of each player, or None if the experiment has no test rows.

    The entry of a player is None if only other players have test rows.

    If players use the same data set, they share one test set object. The test rows depend only on the data settings and
    the seed, so all methods are evaluated on the same rows.
    """
    section = experiment.data
    if not section.tested:
        return None
    groups = groups_of(experiment, players)
    if reads_separately(experiment) or (section.test is not None and _some_lack_labels(experiment, groups)):
        found = _separate_tests(experiment, [own for own, _ in groups])
        by_position = {k: tests for tests, (_, members) in zip(found, groups, strict=True) for k in members}
        return [by_position[k] for k in range(len(players))]
    for own, _ in groups:
        _require_other_rows(experiment, own, section.test)
    test_sets: dict[int, Dataset | None] = {}
    if section.source in _ARRAYS and section.test is not None:
        loaded = _tests_in_files(experiment, [own for own, _ in groups], section.test)
    elif ":" in section.source and section.test is not None:
        loaded = _tests_of_loader(experiment, [own for own, _ in groups], section.test)
    else:
        loaded = load_groups(experiment, [{**own, **(section.test or {})} for own, _ in groups])
    for dataset, (_, members) in zip(loaded, groups, strict=True):
        if dataset.label is None and not any(map(is_text, dataset.batch.space)):
            key = "data.test" if section.test is not None else "data.test_share"
            raise ExperimentError(f"{key} needs labels, but data set {dataset.name!r} has none")
        if len(groups) > 1 and dataset.label is not None and not dataset.classed.any():
            test_sets |= dict.fromkeys(members)
            continue
        tests = dataset if section.test is not None else _split_off_tests(experiment, dataset)[1]
        if tests.gaps is not None:
            tests = tests.select(np.flatnonzero(tests.classed))
        test_sets |= dict.fromkeys(members, tests if len(tests) or len(groups) == 1 else None)
    return [test_sets[k] for k in range(len(players))]


def _some_lack_labels(experiment: Experiment, groups: Sequence[tuple[dict[str, Any], list[int]]]) -> bool:
    """Returns whether the file of some group has no labels, although the game has a label."""
    if len(groups) < 2 or experiment.data.source not in _ARRAYS:
        return False
    datasets = load_groups(experiment, [own for own, _ in groups])
    return any(dataset.label is not None and not dataset.classed.any() for dataset in datasets)


def _separate_tests(experiment: Experiment, groups: Sequence[dict[str, Any]]) -> list[Dataset | None]:
    """Returns the labelled test rows of each group whose data is read on its own, or None if it has none."""
    section = experiment.data
    private = load_groups(experiment, groups) if section.where == "driver" else [None] * len(groups)
    found: list[Dataset | None] = []
    for own, like in zip(groups, private, strict=True):
        if (test := own.get("test", section.test)) is not None:
            tests = _read(experiment, _test_options(experiment, own, test))
            tests = tests_like(experiment, tests, None if like is None else like.select(np.arange(0)))
        elif like is not None and section.test_share and like.classed.any():
            tests = _split_off_tests(experiment, like)[1]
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


def _split_off_tests(experiment: Experiment, dataset: Dataset) -> tuple[Dataset, Dataset]:
    """Splits a data set, and returns the rows for the players and the test rows.

    The test rows are the fraction `data.test_share` of each class, or of all rows if the split is not stratified.
    """
    share = experiment.data.test_share
    if share == 0 or lacks_labels(experiment, dataset):
        return dataset, dataset
    strata = _unstratified(experiment, dataset).strata
    kept, tests = holdout(np.arange(len(dataset)), share, spawned_rng(experiment, Purpose.TESTS), strata)
    return dataset.select(kept), dataset.select(tests)


def _require_other_rows(experiment: Experiment, own: dict[str, Any], test: dict[str, Any] | None) -> None:
    """Raises `ExperimentError` if `test` selects rows that also belong to the players with the options `own`."""
    section, source = experiment.data, own.get("source", experiment.data.source)
    if test is None:
        return
    private, overlapping = options_of(experiment, own), _OVERLAPPING_PARTS
    if source in OWN_FILES:
        if is_table(experiment, own) and not reads_separately(experiment):
            raise ExperimentError("data.test means nothing with a table; use data.test_share")
        private, overlapping = {"file": section.file, "part": "train", **private}, []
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
