"""Divides the rows of each source among its players, and into training, held-out and test rows."""

import logging
import math
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from hashlib import blake2b
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....topology._support.notes import Note
from ...metadata.inferences import Inference
from ...space import Batch, with_groups
from ...variables.variable import Variable
from ..dataset import Dataset, keys_of_rows
from ..errors import DataSpecError
from ..preprocessing.imputation import OWN_MEDIAN, ROW_MEAN, Masks, Medians, cells_to_impute, imputation_notes
from ..preprocessing.preprocessor import Preprocessor
from ..readers.options import naming_options
from ..spec import OWN_FILES, DataSpec, PlayerData, Source
from ..streams import Purpose, spawned_rng
from .dividing import split_dataset, unowned_notes
from .groups import Groups
from .inferences import BLIND_SPLITS, split_inferences
from .owners import in_order_of_owners, split_by_owner
from .repeats import (
    PLAIN_SPLIT,
    Selection,
    coarsest_keys,
    large_groups,
    new_rows,
    with_linking_keys,
    with_single_rows,
)
from .shards import Shard, holdout, limit_training_rows, shard_of, with_fewer_held_out
from .splits import Rows, SplitError, counts_rows

_LOG = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class Part:
    """A player's share of a data set (`shard`), together with the whole data set.

    Arguments:
        source, player: the specifications of the data set and of the player.
        notes: sentences on the rows of the data set that the split gave to no player, and on imputed cells.
        pool: the rows of `dataset` that the indices of `shard` refer to, which exclude test rows that were set aside.
        missing_cells: the masks of `Dataset.missing_cells` for these rows.
        group: the row key whose groups the splits have kept together, or None.
        lacks_labels: whether the game has a label that the data set lacks.
        inferred: what was inferred from several rows on the way to this share.
    """

    dataset: Dataset
    shard: Shard
    source: Source
    player: PlayerData
    pool: Rows
    notes: Sequence[str] = ()
    group: str | None = None
    lacks_labels: bool = False
    inferred: tuple[Inference, ...] = ()
    missing_cells: Masks = field(default_factory=dict)

    @property
    def training_rows(self) -> Rows:
        """The indices of the player's training rows in `dataset`."""
        return self.pool.take(np.asarray(self.shard.train_indices, np.int64))

    @property
    def held_out_rows(self) -> Rows:
        """The indices of the player's held-out rows in `dataset`."""
        return self.pool.take(np.asarray(self.shard.holdout_indices, np.int64))

    @property
    def pixels(self) -> tuple[str, ...]:
        """The names of the user's images that were scaled to [0, 1]. Built-in images have that scale by definition."""
        dataset = self.dataset
        scaled = [name for name, scale in dataset.coding.scales.items() if scale.intensities]
        own = [name for name in scaled if self.source.kind in OWN_FILES or dataset.origin(name).bounds]
        return tuple(name for name in own if name not in dataset.encoders)

    def medians(self) -> Medians:
        """Returns the medians of the observed cells in the player's training rows."""
        shard = self.shard
        masks = {name: mask[shard.train_indices] for name, mask in self.missing_cells.items()}
        return Medians.of(Dataset(self.dataset.name, shard.train, gaps=shard.gaps, missing_cells=masks))

    def observes(self, variable: Variable) -> bool:
        """Returns whether the settings and the layout of the file allow the player's rows to have a variable."""
        name = variable.gap_of or variable.name
        if self.player.observed is not None and name not in self.player.observed:
            return False
        return self.player.missing.get(name) != 1 and not self.dataset.origin(name).absent


def partition(
    datasets: Mapping[int, Dataset], preprocessors: Sequence[Preprocessor], spec: DataSpec, wanted: Collection[int]
) -> tuple[list[Dataset], dict[int, Part], list[Rows]]:
    """Returns the data sets, the `Part` of each wanted player by position, and the indices of each set's test rows.

    `datasets` is keyed by the positions of their sources in the specification. They are returned with the row keys that
    link their rows. If the split is blind, they keep one row of each group.
    """
    by_number = dict(zip(datasets, preprocessors, strict=True))
    # A player that reads only its own file must get the same rows as a process that reads all.
    together = [[number] for number in datasets] if spec.preprocessing.at_players else [list(datasets)]
    keyed: dict[int, Dataset] = {}
    parts: dict[int, Part] = {}
    test_shares: dict[int, Rows] = {}
    for numbers in together:
        splitter = _Splitter({number: datasets[number] for number in numbers}, spec)
        own_parts, own_tests = splitter.divide(by_number)
        keyed |= splitter.datasets
        parts |= own_parts
        test_shares |= own_tests
    finished = {k: _finished(parts[k], k, spec) for k in wanted}
    return [keyed[number] for number in datasets], finished, [test_shares[number] for number in datasets]


def without_tests(dataset: Dataset, spec: DataSpec) -> Dataset:
    """Returns the rows that remain if test rows are set aside from the only source alone."""
    splitter = _Splitter({0: dataset}, spec)
    return splitter.datasets[0].select(splitter.set_aside(0)[0])


def training_rows(parts: Iterable[Part]) -> list[Selection]:
    """Returns the rows of each data set on which any of these players trains."""
    by_dataset: dict[int, list[Part]] = defaultdict(list)
    for part in parts:
        by_dataset[id(part.dataset)].append(part)
    return [
        Selection(own[0].dataset, np.unique(np.concatenate([part.training_rows for part in own])))
        for own in by_dataset.values()
    ]


@final
class _Splitter:
    """Divides data sets in turn, and keeps a group on one side in all of them.

    Attributes:
        datasets: the data sets by the positions of their sources, as `partition` returns them.
    """

    def __init__(self, datasets: Mapping[int, Dataset], spec: DataSpec) -> None:
        self._spec = spec
        self._how = how = spec.partitioning
        own = {number: one for number, one in datasets.items() if spec.finds_repeats(spec.sources[number])}
        if spec.preprocessing.blind:
            own = {number: with_single_rows(one, how.group) for number, one in own.items()}
        players = {number: len(spec.sources[number].players) or 1 for number in own}
        keyed = with_linking_keys(list(own.values()), sum(players.values()), spec)
        self._searched = dict(zip(own, keyed, strict=True))
        self.datasets = {**datasets, **self._searched}

        self._group: dict[int, str | None] = dict.fromkeys(datasets, how.group)
        if own and how.group is None and not spec.preprocessing.blind and not counts_rows(how.split, how.split_options):
            for (number, one), name in zip(own.items(), coarsest_keys(keyed), strict=True):
                self._group[number] = name if one.held_out is None else None

        self._tested: dict[Any, bool] = {}
        for number, one in self._searched.items():
            if (keys := one.row_keys.get(str(self._group[number]))) is not None:
                self._tested |= dict.fromkeys(large_groups(keys, players[number]), False)
        self._held_out = dict(self._tested)

    def divide(self, preprocessors: Mapping[int, Preprocessor]) -> tuple[dict[int, Part], dict[int, Rows]]:
        """Returns the part of each player by position, and the test rows of each data set."""
        spec = self._spec
        parts: dict[int, Part] = {}
        tests: dict[int, Rows] = {}
        # A source without labels gives no test rows, but must give up the groups that the others test on.
        labelled_first = sorted(self.datasets, key=lambda number: _lacks_labels(self.datasets[number], spec))
        set_aside = {number: self.set_aside(number) for number in labelled_first}
        for number, dataset in self.datasets.items():
            source = spec.sources[number]
            kept, tests[number] = set_aside[number]
            pool = dataset.select(kept) if len(kept) < len(dataset) else dataset
            if spec.classes and source.kind != "table":  # A table also infers the spelling and the gaps.
                pool = _with_public_classes(pool)
            shards = self._shards(pool, number)
            if self._how.ordered_sites and pool.owners is not None:
                shards = in_order_of_owners(shards, [spec.players[k].name for k in source.players])
            if self._how.holdout == "test":
                tests[number] = _held_out(shards)

            notes = unowned_notes(pool, shards) if pool.owners is None else []
            notes += _imputation_notes(dataset, spec)
            common: dict[str, Any] = {
                "notes": notes,
                "group": self._group[number],
                "lacks_labels": _lacks_labels(dataset, spec),
                "inferred": preprocessors[number].inferred,
                "missing_cells": cells_to_impute(pool),
            }
            for k, shard in zip(source.players, shards, strict=True):
                parts[k] = _limited(Part(dataset, shard, source, spec.players[k], kept, **common), k, spec)
        return self._without_repeats(parts, tests) if self._searched else (parts, tests)

    def set_aside(self, number: int) -> tuple[Rows, Rows]:
        """Returns the rows for the players, and the test rows that are taken before the split among players."""
        how = self._how
        dataset = self.datasets[number]
        group = self._group[number]
        if how.test_share == 0 or how.holdout == "test":
            return np.arange(len(dataset)), np.arange(0)
        if _lacks_labels(dataset, self._spec):
            keys = keys_of_rows(dataset, str(group))
            return np.flatnonzero([not self._tested.get(key) for key in keys.tolist()]), np.arange(0)
        rng = spawned_rng(self._spec.seed, Purpose.TESTS)
        if group is None:
            return holdout(np.arange(len(dataset)), how.test_share, rng, self._unstratified(dataset).strata)
        # The test rows have no owners.
        groups = Groups(replace(dataset, owners=None), dataset.row_keys.get(group), self._tested, rng)
        with self._counting(groups, group):
            everything = np.arange(len(groups.representatives))
            return groups.divided(everything, how.test_share, rng, stratified=how.stratified)

    def _shards(self, dataset: Dataset, number: int) -> list[Shard]:
        """Splits the data set of a source among its players, and holds out some rows of each."""
        spec = self._spec
        how = self._how
        group = self._group[number]
        names = [spec.players[k].name for k in spec.sources[number].players]
        rng = spawned_rng(spec.seed, Purpose.SPLIT, number) if number else spawned_rng(spec.seed, Purpose.SPLIT)
        self._require_applicable(dataset)
        fraction = how.test_share if how.holdout == "test" else how.holdout
        options = dict(how.split_options)
        if group is None:
            return self._split(dataset, names, fraction, rng, options)

        groups = Groups(dataset, dataset.row_keys.get(group), self._held_out, rng)
        if how.group is None and isinstance(rows := options.get("minimum"), int):  # It was meant to count rows.
            options["minimum"] = max(min(rows, 2), math.ceil(rows * len(groups.representatives) / len(dataset)))
        shards = []
        with self._counting(groups, group):
            for own in self._split(groups.representatives, names, 0.0, rng, options):
                train, held = groups.divided(np.asarray(own.indices), fraction, rng, stratified=how.stratified)
                shards.append(shard_of(dataset, train, held, own.owner))
        return shards

    def _split(
        self, dataset: Dataset, names: Sequence[str], fraction: float, rng: np.random.Generator, options: dict[str, Any]
    ) -> list[Shard]:
        if dataset.owners is not None:
            return split_by_owner(self._unstratified(dataset), names, rng, holdout_fraction=fraction)

        kind = self._how.split
        if kind == "indices":
            options = {"names": names, **options}
        stays_stratified = kind == "indices" and not self._spec.preprocessing.blind
        if kind in BLIND_SPLITS and not stays_stratified:
            dataset = self._unstratified(dataset)
        if len(names) == 1 and dataset.predicted is not None and not dataset.labelled.any():
            kind = "iid"  # A split by class would leave the player without rows.
            options = {}
        with naming_options("data.split.options"):
            return split_dataset(
                dataset, len(names), rng, kind=kind, holdout_fraction=fraction, holdout_gaps=True, **options
            )

    def _without_repeats(
        self, parts: dict[int, Part], tests: dict[int, Rows]
    ) -> tuple[dict[int, Part], dict[int, Rows]]:
        """Leaves out the test rows and held-out rows that repeat training rows. No training row changes."""
        searched = {k: part for k, part in parts.items() if self._spec.finds_repeats(part.source)}
        training = training_rows(searched.values())
        scored = [Selection(dataset, tests[number]) for number, dataset in self._searched.items()]
        new_tests, notes = new_rows(training, scored, "test rows", self._how.group)
        held_out = [part.held_out_rows for part in searched.values()]
        if self._how.split != "whole":  # Its players train on each other's held-out rows by design.
            scored = [Selection(part.dataset, part.held_out_rows) for part in searched.values()]
            held_out, of_held_out = new_rows(training, scored, "held-out rows", self._how.group)
            notes = notes or of_held_out
        for (k, part), rows in zip(searched.items(), held_out, strict=True):
            shard = with_fewer_held_out(part.shard, np.isin(part.held_out_rows, rows))
            searched[k] = replace(part, shard=shard, notes=[*part.notes, *notes])
        return parts | searched, tests | dict(zip(self._searched, new_tests, strict=True))

    def _require_applicable(self, dataset: Dataset) -> None:
        how = self._how
        if dataset.held_out is not None and how.holdout != 0 and "holdout" in how.given:
            raise DataSpecError(
                f"data.holdout is {how.holdout}, but data set {dataset.name!r} was loaded with its published "
                "held-out rows; set data.holdout=0, or load it without them"
            )
        if dataset.held_out is not None and how.group is not None:
            raise DataSpecError(
                f"data set {dataset.name!r} was loaded with its published held-out rows, which data.group cannot "
                "move; leave it out"
            )
        if dataset.owners is not None and "split" in how.given:
            raise DataSpecError("option 'split' means nothing with data.player; leave it out")

    def _unstratified(self, dataset: Dataset) -> Dataset:
        """Returns the data set without its label if its splits must not be stratified."""
        return dataset if self._how.stratified else replace(dataset, label=None, target=None)

    @contextmanager
    def _counting(self, groups: Groups, name: str) -> Iterator[None]:
        """Explains the numbers in a `SplitError`, which are those of groups."""
        try:
            yield
        except SplitError as error:
            counted = f"with data.group={name}, each of the {len(groups.representatives):,} groups counts as one row"
            raise SplitError(Note(f"{counted}: {error}", "" if self._how.group else Note("; ", PLAIN_SPLIT))) from error


def _held_out(shards: Sequence[Shard]) -> Rows:
    return np.sort(np.concatenate([np.asarray(shard.holdout_indices) for shard in shards]))


def _lacks_labels(dataset: Dataset, spec: DataSpec) -> bool:
    """Returns whether the game has a label that a data set lacks. If the split is blind, only its layout counts."""
    if dataset.predicted is None:
        return False
    if spec.preprocessing.blind:
        return dataset.origin(dataset.predicted).absent
    return not dataset.labelled.any()


def _with_public_classes(dataset: Dataset) -> Dataset:
    """Returns a data set whose class names count as declared, and not as taken from its rows."""
    columns = [replace(one, public=True) if one.variable == dataset.label else one for one in dataset.columns]
    return replace(dataset, columns=tuple(columns))


def _finished(part: Part, position: int, spec: DataSpec) -> Part:
    """Imputes the missing cells of a player's rows, and records their groups and the inferences."""
    imputes = bool(part.missing_cells) and spec.preprocessing.imputation == "median"
    if imputes:
        part = _with_medians(part)
    if (keys := part.dataset.row_keys.get(str(part.group))) is not None:
        train = _grouped(part.shard.train, part.training_rows, keys, position)
        held_out = _grouped(part.shard.holdout, part.held_out_rows, keys, position)
        part = replace(part, shard=replace(part.shard, train=train, holdout=held_out))
    of_split = split_inferences(part.dataset, part.shard, part.source, spec, medians=imputes)
    return replace(part, inferred=(*part.inferred, *of_split))


def _grouped(batch: Batch, rows: Rows, keys: NDArray[Any], position: int) -> Batch:
    """Gives each group the same number at all players. A row with an empty key is a group of its own."""
    names = (str(keys[row]) or f"{position}/{row}" for row in rows)
    numbers = b"".join(blake2b(name.encode(), digest_size=8).digest() for name in names)
    return with_groups(batch, np.frombuffer(numbers, np.int64))


def _limited(part: Part, position: int, spec: DataSpec) -> Part:
    """Limits the number of a player's training rows.

    The surplus rows are held out, unless the data set defines its own held-out rows or they belong to groups.
    """
    if part.player.train_rows is None:
        return part
    rng = spawned_rng(spec.seed, Purpose.TRAIN_ROWS, position)
    shard = limit_training_rows(part.shard, part.player.train_rows, rng)
    if part.dataset.held_out is not None or part.group is not None:
        shard = replace(part.shard, train=shard.train, gaps=shard.gaps, train_indices=shard.train_indices)
    return replace(part, shard=shard)


def _with_medians(part: Part) -> Part:
    """Imputes the missing cells of a player's training and held-out rows from its training rows."""
    medians = part.medians()
    if medians.empty_columns:
        name = part.player.name
        _LOG.warning("player %s has no value in %d of its columns, and trains on 0 there", name, medians.empty_columns)
    shard = part.shard
    masks = part.missing_cells.items()
    train = medians.fill(shard.train, {name: mask[shard.train_indices] for name, mask in masks})
    held_out = medians.fill(shard.holdout, {name: mask[shard.holdout_indices] for name, mask in masks})
    return replace(part, shard=replace(shard, train=train, holdout=held_out))


def _imputation_notes(dataset: Dataset, spec: DataSpec) -> list[str]:
    how = spec.preprocessing
    notes = imputation_notes(dataset, OWN_MEDIAN if how.imputation == "median" else ROW_MEAN)
    if how.at_players and how.imputation == "median":  # The driver gets no notes from the players.
        for note in notes:
            _LOG.warning(note)
    return notes
