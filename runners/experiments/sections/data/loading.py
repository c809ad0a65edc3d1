"""Loads the data sets of an experiment, and splits them into the players' rows and test rows.

In the functions of this module, `players` lists all nodes of the graph in its order. `wanted` lists the positions of
the players whose rows are needed, in ascending order; the data sets of other players are not opened.
"""

import hashlib
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from enum import IntEnum, unique
from pathlib import Path
from typing import Any, TypeVar

import numpy as np

from .....games import Dataset, Space, load_dataset, split_dataset
from .....games.data.dataset import coded_like, with_same_kinds, with_same_words
from .....games.data.images import load_images
from .....games.data.npz import load_npz
from .....games.data.parquet_images import load_parquet_images
from .....games.data.sets.words import Lexicon
from .....games.data.splits import Shard, holdout, limit_training_rows, split_by_owner, unowned_notes
from .....games.data.tables.table import TABLE_SUFFIXES, load_table, load_tables
from .....games.data.texts import load_texts
from .....games.space import is_text
from .....topology import require_name
from ...experiment import Experiment, ExperimentError, inputs_of
from ..player_names import by_player
from ..section import given, require_unused
from .keys import NO_DATA_SET, SizeRange

T = TypeVar("T")

LOADERS: Mapping[str, tuple[Callable[..., Dataset], str]] = {
    "npz": (load_npz, "file label player classes binarize part channels_first rules_version"),
    "table": (
        load_table,
        "file label player kinds columns drop decimal day_first header encoding sheet schema rules_version",
    ),
    "images": (load_images, "file size binarize colour"),
    "images in Parquet": (load_parquet_images, "file label player column classes size binarize colour"),
    "text": (load_texts, "file label player hub column by length long encoding"),
}
"""Maps each `data.source` that reads a user's file to its loader and the names of the loader's options.

The source `images` has a second entry for Parquet files.
"""

_ARRAYS = ("npz", "images")
"""The sources whose files are read one by one, so that their classes are aligned afterwards."""

_OF_NUMBERS = ("conditional-gaussian", "flow", "gaussian-mixture", "kernel-density")
"""The model kinds that reject categorical variables.

For these kinds and for exponential families, a table column of numeric codes is read as numbers, not as categories.
"""

_OVERLAPPING_PARTS = [
    pair for piece in ("fit", "validation") for pair in (("train", piece), (piece, "train"), (piece, "all"))
]
"""The pairs of the players' part and the test part that share rows, because `fit` and `validation` divide `train`."""

BLIND_SPLITS = ("iid", "quantity")
"""The kinds of data split that assign each row to at most one player, independently of the row's values."""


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

    `notes` reports the rows of the data set that the split gave to no player.
    """

    dataset: Dataset
    shard: Shard
    notes: Sequence[str] = ()


def parts_of(experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int]) -> dict[int, Part]:
    """Loads the data of the players at the positions `wanted`, and returns each player's `Part`, keyed by position.

    If players have the same data options, one data set is split among them.
    """
    section = experiment.data
    groups = groups_of(experiment, players)
    if len(groups) > 1 and is_table(experiment, groups[0][0]) and section.where == "players":
        raise ExperimentError(
            "the tables of several players are read together, so that they have the same categories and scales, but "
            "with data.where=players no process reads them all; set data.where=driver, or give each player an .npz "
            "file"
        )
    needed = {number: options for number, (options, members) in enumerate(groups) if set(members).intersection(wanted)}
    parts: dict[int, Part] = {}
    for number, dataset in zip(needed, load_groups(experiment, list(needed.values())), strict=True):
        _, members = groups[number]
        private, _ = _split_off_tests(experiment, dataset)
        rng = spawned_rng(experiment, Purpose.SPLIT, number) if number else spawned_rng(experiment, Purpose.SPLIT)
        labelled, notes = private, list[str]()
        if private.owners is not None or section.split.kind in BLIND_SPLITS:
            private = _unstratified(experiment, private)
        # With a schema the number of training rows must not depend on which rows have gaps.
        with_gaps = section.holdout_gaps or _has_schema(experiment)
        held: dict[str, Any] = {"holdout_fraction": section.holdout, "holdout_gaps": with_gaps}
        if private.held_out is not None and section.holdout > 0 and "holdout" in given(section):
            raise ExperimentError(
                f"data.holdout is {section.holdout:g}, but data set {dataset.name!r} was loaded with its published "
                "held-out rows; set data.holdout=0, or load it without them"
            )
        if private.owners is not None:
            require_unused("data.player", section, ("split",))
            shards = split_by_owner(private, [str(players[k]) for k in members], rng, **held)
        else:
            kind, more = section.split.kind, section.split.options
            if kind == "indices":
                more = {"names": [str(players[k]) for k in members], **more}
            with naming_options("data.split.options"):
                shards = split_dataset(private, len(members), rng, kind=kind, **held, **more)
            notes = unowned_notes(labelled, shards)
        parts |= {k: Part(dataset, shard, notes) for k, shard in zip(members, shards, strict=True)}
    if section.train_rows is not None:
        limits = _training_limits(experiment, section.train_rows, len(players))
        for k in wanted:
            parts[k] = _limited(parts[k], limits[k], spawned_rng(experiment, Purpose.TRAIN_ROWS, k))
    return {k: parts[k] for k in wanted}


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
    if len(groups) < 2 or not all(is_table(experiment, options) for options in groups):
        datasets = [load_data(experiment, **options) for options in groups]
        source = experiment.data.source
        numbered = source == "images" and len({tuple(c.words for c in one.columns) for one in datasets}) == 1
        if not _has_schema(experiment) and not numbered:  # declared words keep their order, and so do numbered classes
            datasets = with_same_words(datasets)
        return with_same_kinds(datasets) if source in _ARRAYS and experiment.data.rules_version > 2 else datasets
    with naming_options("data.players"):
        datasets = load_tables([_file_options(experiment, options)[1] for options in groups])
    return [_noisy(experiment, dataset, options) for dataset, options in zip(datasets, groups, strict=True)]


def load_data(experiment: Experiment, **options: Any) -> Dataset:
    """Loads the data set of an experiment, and adds Gaussian noise to it if `data.noise` is set.

    `options` override `data.options`.
    """
    section = experiment.data
    if section.source == "synthetic":
        raise ExperimentError(NO_DATA_SET)
    with naming_options("data.options"):
        if section.source in LOADERS:
            source, arguments = _file_options(experiment, options)
            return _noisy(experiment, LOADERS[source][0](**arguments), options)
        try:
            dataset = load_dataset(section.source, **{**section.options, **options})
        except OSError as error:
            raise ExperimentError(
                f"the files of data set {section.source!r} cannot be read ({error!s:.200}); check their disk, and "
                "`file` and `root` in data.options"
            ) from error
    return _noisy(experiment, dataset, options)


def is_table(experiment: Experiment, options: Mapping[str, Any]) -> bool:
    """Returns whether the data file is a table, after a group's `options` have overridden `data.options`."""
    section = experiment.data
    file = str({"file": section.file, **section.options, **options}["file"]).lower().removesuffix(".gz")
    return section.source == "table" or (section.source == "npz" and file.endswith(TABLE_SUFFIXES))


def _has_schema(experiment: Experiment) -> bool:
    section = experiment.data
    return section.schema is not None or any(own.get("schema") for own in (section.options, *section.players.values()))


def _unstratified(experiment: Experiment, dataset: Dataset) -> Dataset:
    """If the experiment has a schema, returns the data set without its label, so that the holdout is not stratified.

    The class of one row then cannot affect which other rows are held out.
    """
    return replace(dataset, label=None) if _has_schema(experiment) else dataset


def _file_options(experiment: Experiment, options: Mapping[str, Any]) -> tuple[str, dict[str, Any]]:
    """Returns the name of the source that reads a user's file, and the arguments of its loader."""
    section = experiment.data
    source = "table" if is_table(experiment, options) else section.source
    keys = {key: getattr(section, key) for key in ("file", "label", "player", "columns", "drop", "schema")}
    arguments = {**{key: value for key, value in keys.items() if value}, **section.options, **options}
    if source == "images" and str(arguments.get("file")).lower().endswith(".parquet"):
        source = "images in Parquet"
    for option in arguments:
        require_name(f"option of data.source {source},", option, LOADERS[source][1].split())
    if "file" not in arguments and "hub" not in arguments:
        raise ExperimentError(f"data.source is {source}: give data.file, the path of the file")
    kinds = [experiment.model.kind, *(own.get("kind") for own in experiment.model.players.values())]
    if source == "table" and "trees" in kinds:
        arguments["model_gaps"] = True
    if source == "table" and (experiment.model.family is not None or any(kind in _OF_NUMBERS for kind in kinds)):
        arguments["simple_kinds"] = "rules_version" not in arguments
    if source in ("table", "text", "npz"):
        arguments.setdefault("rules_version", section.rules_version)
    if source == "npz":
        arguments.setdefault("channels_first", arguments["rules_version"] == 3)
    return source, arguments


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


def load_tests(experiment: Experiment, players: Sequence[Hashable]) -> list[Dataset] | None:
    """Returns the test set of each player, or None if the experiment has no test rows.

    If players use the same data set, they share one test set object. The test rows depend only on the data settings and
    the seed, so all methods are evaluated on the same rows.
    """
    section = experiment.data
    if section.test is None and section.test_share == 0:
        return None
    groups = groups_of(experiment, players)
    for own, _ in groups:
        _require_other_rows(experiment, own)
    test_sets: dict[int, Dataset] = {}
    if section.source in _ARRAYS and section.test is not None:
        loaded = _tests_in_files(experiment, [own for own, _ in groups], section.test)
    else:
        loaded = load_groups(experiment, [{**own, **(section.test or {})} for own, _ in groups])
    for dataset, (_, members) in zip(loaded, groups, strict=True):
        if dataset.label is None and not any(map(is_text, dataset.batch.space)):
            key = "data.test" if section.test is not None else "data.test_share"
            raise ExperimentError(f"{key} needs labels, but data set {dataset.name!r} has none")
        tests = dataset if section.test is not None else _split_off_tests(experiment, dataset)[1]
        if tests.gaps is not None:
            tests = tests.select(np.flatnonzero(tests.classed))
        test_sets |= dict.fromkeys(members, tests)
    return [test_sets[k] for k in range(len(players))]


def _tests_in_files(experiment: Experiment, groups: Sequence[dict[str, Any]], test: dict[str, Any]) -> list[Dataset]:
    """Loads the test rows of each group from a user's files, with the categories of the group's private rows."""
    if len(groups) == 1 and "file" not in test:  # the parts of one file have the same space
        return load_groups(experiment, [{**groups[0], **test}])
    no_rows = np.arange(0)
    private = [dataset.select(no_rows) for dataset in load_groups(experiment, groups)]
    tests: dict[str, Dataset] = {}
    keys = []
    for own, like in zip(groups, private, strict=True):
        options = {**own, **({"player": None} if "file" in test and like.owners is not None else {}), **test}
        keys.append(repr((sorted(options.items()), like.batch.space)))
        if keys[-1] not in tests:
            tests[keys[-1]] = coded_like(load_data(experiment, **options), like)
    return [tests[key] for key in keys]


def _split_off_tests(experiment: Experiment, dataset: Dataset) -> tuple[Dataset, Dataset]:
    """Splits a data set, and returns the rows for the players and the test rows.

    The test rows are the fraction `data.test_share` of each class.
    """
    share = experiment.data.test_share
    if share == 0:
        return dataset, dataset
    strata = _unstratified(experiment, dataset).strata
    kept, tests = holdout(np.arange(len(dataset)), share, spawned_rng(experiment, Purpose.TESTS), strata)
    return dataset.select(kept), dataset.select(tests)


def _require_other_rows(experiment: Experiment, own: dict[str, Any]) -> None:
    """Raises `ExperimentError` if `data.test` selects rows that also belong to the players with the options `own`."""
    section, test = experiment.data, experiment.data.test
    if test is None:
        return
    private, overlapping = {**section.options, **own}, _OVERLAPPING_PARTS
    if section.source in _ARRAYS:
        if is_table(experiment, own):
            raise ExperimentError("data.test means nothing with a table; use data.test_share")
        private, overlapping = {"file": section.file, "part": "train", **private}, []
        if "file" in test and Path(str(test["file"])).resolve() != Path(str(private["file"])).resolve():
            return
        test = {key: value for key, value in test.items() if key != "file"}
    elif ":" in section.source:
        overlapping = []
    part = private.get("part", "all")
    if "part" in test and (part in ("all", test["part"]) or (part, test["part"]) in overlapping):
        raise ExperimentError(
            f"data.test is part {test['part']!r}, which is among the private rows (part {part!r}); "
            "set data.options.part"
        )
    selectors = ("part", "file", "root", "seed")
    compared = test if ":" in section.source else selectors  # any option of a user's loader may select rows
    if all(test.get(key, private.get(key)) == private.get(key) for key in compared):
        raise ExperimentError(
            f"data.test chooses the same rows as data.options; change one of {', '.join(selectors)}, or use test_share"
        )
