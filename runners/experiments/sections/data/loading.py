"""Loads the data set of each group of players that have the same data options."""

import hashlib
from collections.abc import Hashable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, TypeVar

from .....games import Dataset, Space
from .....games.data.errors import EmptyLabel
from .....games.data.preprocessing.matching import with_same_kinds, with_same_words
from .....games.data.readers.tables.table import load_tables
from .....games.data.reading_rules import DataRule
from .....games.data.sets.words import Lexicon
from .....games.space import holds_integers
from .....topology import UnknownNameError
from ...experiment import Experiment, ExperimentError, inputs_of
from ..player_names import by_player
from .agreement import in_agreement, with_same_coding
from .evaluation_entries import entry_of_tests
from .imputation import with_row_means
from .integers import with_real_integers
from .keys import NO_DATA_SET, OWN_FILES
from .label_values import as_integers, has_integer_labels, with_label_values
from .sources import (
    LOADERS,
    file_options,
    is_declared,
    is_flat_folder,
    is_table,
    load_data_set,
    read_source,
)
from .streams import Purpose, spawned_rng

T = TypeVar("T")

ARRAY_SOURCES = ("npz", "images")
"""The sources whose files are read one by one, so that their classes are aligned afterwards."""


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
    if reads_separately(experiment) or any(is_flat_folder(experiment, own) for own in groups):
        return _load_separately(experiment, groups)
    try:
        return _load_alike(experiment, groups)
    except (UnknownNameError, EmptyLabel):
        if section.source not in OWN_FILES:
            raise
        some_may_lack_label = bool(section.players) and section.label is not None
        has_default_label = section.source == "images" and not (section.label or section.options.get("label"))
        if not (some_may_lack_label or has_default_label):
            raise
    # A file may lack the label. Any other unknown name is reported again.
    return _load_separately(experiment, groups)


def reads_separately(experiment: Experiment) -> bool:
    """Returns whether each group's data is read on its own by `read_source`, whatever the files contain."""
    section = experiment.data
    tables = [own for own in section.players.values() if is_table(experiment, own)]
    return section.separate or (section.where == "players" and bool(tables))


def read_group(experiment: Experiment, own: dict[str, Any]) -> Dataset:
    """Reads the data of the group with the entry `own` without regard to other groups, and adds `data.noise`."""
    with naming_options("data.players" if own else "data.options"):
        try:
            return _for_models(experiment, read_source(experiment, own), own)
        except OSError as error:
            raise ExperimentError(
                f"{error.filename or 'the data'} cannot be read: {error.strerror or error}"
            ) from error


def load_data(experiment: Experiment, **options: Any) -> Dataset:
    """Loads the data set of an experiment, and adds Gaussian noise to it if `data.noise` is set.

    `options` override `data.options`.
    """
    if experiment.data.source == "synthetic":
        raise ExperimentError(NO_DATA_SET)
    are_arrays = experiment.data.source in ARRAY_SOURCES and not is_table(experiment, options)
    if are_arrays or reads_separately(experiment):
        return load_groups(experiment, [options])[0]
    return load_unmatched(experiment, options)


def load_unmatched(experiment: Experiment, options: dict[str, Any]) -> Dataset:
    """Loads `data.source` with further options, and leaves its classes as the loader made them."""
    section = experiment.data
    if section.source == "synthetic":
        raise ExperimentError(NO_DATA_SET)
    with naming_options("data.options"):
        if section.source in LOADERS:
            source, arguments = file_options(experiment, options)
            dataset = LOADERS[source][0](**arguments)
            return _for_models(experiment, with_row_means(experiment, dataset), options)
        try:
            dataset = load_data_set(experiment, section.source, {**section.source_options, **options})
        except OSError as error:
            raise ExperimentError(
                f"the files of data set {section.source!r} cannot be read ({error!s:.200}); check their disk, and "
                "`file` and `root` in data.options"
            ) from error
    return _for_models(experiment, with_row_means(experiment, dataset), options)


def has_schema(experiment: Experiment) -> bool:
    """Returns whether any table of the experiment is read with a declared schema."""
    section = experiment.data
    if is_declared(experiment) and not section.sources.isdisjoint(("adult", "census")):
        return True
    return section.schema is not None or any(own.get("schema") for own in (section.options, *section.players.values()))


def unbounded(space: Space) -> Space:
    """Returns the space without the bounds of its real-valued variables.

    Black-box models use this form of the space.
    """
    return Space(tuple(replace(v, low=None, high=None) if v.kind == "real" else v for v in space))


def lexicon_of(experiment: Experiment) -> Lexicon:
    """Reads the word lists of an experiment with `data.source: words`."""
    options = experiment.data.options
    return Lexicon.read(options["languages"], **{k: v for k, v in options.items() if k in ("length", "top")})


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


def _load_separately(experiment: Experiment, groups: Sequence[dict[str, Any]]) -> list[Dataset]:
    datasets = [read_group(experiment, own) for own in groups]
    agreed = in_agreement(experiment, with_label_values(experiment, datasets, _test_files(experiment, groups)))
    if experiment.data.classes and has_integer_labels(experiment, datasets):
        return [as_integers(dataset) for dataset in agreed]
    return agreed


def _test_files(experiment: Experiment, groups: Sequence[dict[str, Any]]) -> Iterator[Dataset]:
    """Yields each distinct test set that the groups name, as its loader reads it."""
    entries = {}
    for own in groups:
        if (test := own.get("test", experiment.data.test)) is not None:
            entry = entry_of_tests(experiment, own, test)
            entries[repr(entry)] = entry
    for entry in entries.values():
        yield read_group(experiment, entry)


def _load_alike(experiment: Experiment, groups: Sequence[dict[str, Any]]) -> list[Dataset]:
    """Loads data sets of one source. Tables are read as one, so that they share their categories and scales."""
    if len(groups) < 2 or not all(is_table(experiment, options) for options in groups):
        datasets = with_same_coding(experiment, [load_unmatched(experiment, options) for options in groups])
        source = experiment.data.source
        numbered = source == "images" and len({tuple(c.words for c in one.columns) for one in datasets}) == 1
        if not has_schema(experiment) and not numbered:  # declared words keep their order, and so do numbered classes
            datasets = with_same_words(datasets)
        datasets = with_label_values(experiment, datasets, _test_files(experiment, groups))
        if source in ARRAY_SOURCES and DataRule.MATCHED_KINDS in experiment.data.rules:
            return with_same_kinds(datasets)
        return datasets
    with naming_options("data.players"):
        datasets = load_tables([file_options(experiment, options)[1] for options in groups])
    return [with_noise(experiment, dataset, options) for dataset, options in zip(datasets, groups, strict=True)]


def _for_models(experiment: Experiment, dataset: Dataset, options: dict[str, Any]) -> Dataset:
    """Applies the steps between a loader and the split, each of which treats a row on its own."""
    dataset = with_real_integers(experiment, dataset)
    return with_noise(experiment, dataset, options)


def with_noise(experiment: Experiment, dataset: Dataset, options: dict[str, Any]) -> Dataset:
    """Adds independent Gaussian noise to real-valued variables and removes their bounds, so that they have a density.

    Rows that are loaded with different `options`, such as the test rows or the rows of one player, get different noise.
    """
    sigma = experiment.data.noise
    if sigma == 0:
        return dataset
    written = {key: inputs_of(experiment).as_written(value) for key, value in options.items()}
    loading = hashlib.sha256(repr(sorted(written.items())).encode()).digest()[:4] if options else b""
    rng = spawned_rng(experiment, Purpose.NOISE, *loading)
    space = Space(tuple(replace(v, units=None) if holds_integers(v) else v for v in unbounded(dataset.batch.space)))
    arrays = dict(dataset.batch.arrays)
    for name in (v.name for v in space if v.kind == "real"):
        arrays[name] = arrays[name] + sigma * rng.standard_normal(arrays[name].shape)
    return replace(dataset, batch=space.batch(arrays))
