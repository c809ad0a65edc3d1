"""Divides the rows of each source among its players, and into training, held-out and test rows."""

import logging
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from hashlib import blake2b
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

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
from .shards import Shard, holdout, limit_training_rows, shard_of
from .splits import Rows, SplitError

_LOG = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class Part:
    """A player's share of a data set (`shard`), together with the whole data set.

    Arguments:
        source, player: the specifications of the data set and of the player.
        notes: sentences on the rows of the data set that the split gave to no player, and on imputed cells.
        pool: the rows of `dataset` that the indices of `shard` refer to, which exclude test rows that were set aside.
        missing_cells: the masks of `Dataset.missing_cells` for these rows.
        lacks_labels: whether the game has a label that the data set lacks.
        inferred: what was inferred from several rows on the way to this share.
    """

    dataset: Dataset
    shard: Shard
    source: Source
    player: PlayerData
    pool: Rows
    notes: Sequence[str] = ()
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
) -> tuple[dict[int, Part], list[Rows]]:
    """Returns the `Part` of each wanted player by position, and the indices of the test rows of each data set.

    `datasets` is keyed by the positions of their sources in the specification.
    """
    splitter = _Splitter(spec)
    parts: dict[int, Part] = {}
    test_shares = []
    # A source without labels gives no test rows, but must give up the groups that the others test on.
    labelled_first = sorted(datasets, key=lambda number: _lacks_labels(datasets[number], spec))
    set_aside = {number: splitter.set_aside(datasets[number]) for number in labelled_first}
    for (number, dataset), preprocessor in zip(datasets.items(), preprocessors, strict=True):
        source = spec.sources[number]
        kept, tests = set_aside[number]
        pool = dataset.select(kept) if len(kept) < len(dataset) else dataset
        if spec.classes and source.kind != "table":  # A table also infers the spelling and the gaps.
            pool = _with_public_classes(pool)
        shards = splitter.shards(pool, number)
        if spec.partitioning.ordered_sites and pool.owners is not None:
            shards = in_order_of_owners(shards, [spec.players[k].name for k in source.players])
        if spec.partitioning.holdout == "test":
            tests = _held_out(shards)
        test_shares.append(tests)

        notes = unowned_notes(pool, shards) if pool.owners is None else []
        notes += _imputation_notes(dataset, spec)
        common: dict[str, Any] = {
            "notes": notes,
            "lacks_labels": _lacks_labels(dataset, spec),
            "inferred": preprocessor.inferred,
            "missing_cells": cells_to_impute(pool),
        }
        for k, shard in zip(source.players, shards, strict=True):
            parts[k] = Part(dataset, shard, source, spec.players[k], kept, **common)
    return {k: _finished(parts[k], k, spec) for k in wanted}, test_shares


def without_tests(dataset: Dataset, spec: DataSpec) -> Dataset:
    """Returns the rows that remain if test rows are set aside from this data set alone."""
    return dataset.select(_Splitter(spec).set_aside(dataset)[0])


@final
class _Splitter:
    """Divides data sets in turn, and keeps a group on one side in all of them."""

    def __init__(self, spec: DataSpec) -> None:
        self._spec = spec
        self._how = spec.partitioning
        self._tested: dict[Any, bool] = {}
        self._held_out: dict[Any, bool] = {}

    def set_aside(self, dataset: Dataset) -> tuple[Rows, Rows]:
        """Returns the rows for the players, and the test rows that are taken before the split among players."""
        how = self._how
        if how.test_share == 0 or how.holdout == "test":
            return np.arange(len(dataset)), np.arange(0)
        if _lacks_labels(dataset, self._spec):
            keys = keys_of_rows(dataset, str(how.group))
            return np.flatnonzero([not self._tested.get(key) for key in keys.tolist()]), np.arange(0)
        rng = spawned_rng(self._spec.seed, Purpose.TESTS)
        groups = self._groups(replace(dataset, owners=None), self._tested, rng)  # The test rows have no owners.
        if groups is None:
            return holdout(np.arange(len(dataset)), how.test_share, rng, self._unstratified(dataset).strata)
        with _counting(groups):
            everything = np.arange(len(groups.representatives))
            return groups.divided(everything, how.test_share, rng, stratified=how.stratified)

    def shards(self, dataset: Dataset, number: int) -> list[Shard]:
        """Splits the data set of a source among its players, and holds out some rows of each."""
        spec = self._spec
        names = [spec.players[k].name for k in spec.sources[number].players]
        rng = spawned_rng(spec.seed, Purpose.SPLIT, number) if number else spawned_rng(spec.seed, Purpose.SPLIT)
        self._require_applicable(dataset)
        # A player that reads only its own file must get the same rows as a process that reads all.
        groups = self._groups(dataset, {} if spec.preprocessing.at_players else self._held_out, rng)
        how = self._how
        fraction = how.test_share if how.holdout == "test" else how.holdout
        if groups is None:
            return self._split(dataset, names, fraction, rng)

        shards = []
        with _counting(groups):
            for own in self._split(groups.representatives, names, 0.0, rng):
                train, held = groups.divided(np.asarray(own.indices), fraction, rng, stratified=how.stratified)
                shards.append(shard_of(dataset, train, held, own.owner))
        return shards

    def _split(self, dataset: Dataset, names: Sequence[str], fraction: float, rng: np.random.Generator) -> list[Shard]:
        how = self._how
        if dataset.owners is not None:
            return split_by_owner(self._unstratified(dataset), names, rng, holdout_fraction=fraction)

        kind = how.split
        options = how.split_options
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

    def _groups(self, dataset: Dataset, sides: dict[Any, bool], rng: np.random.Generator) -> Groups | None:
        group = self._how.group
        return None if group is None else Groups(dataset, dataset.row_keys.get(group), sides, rng)

    def _unstratified(self, dataset: Dataset) -> Dataset:
        """Returns the data set without its label if its splits must not be stratified."""
        return dataset if self._how.stratified else replace(dataset, label=None, target=None)


@contextmanager
def _counting(groups: Groups) -> Iterator[None]:
    """Explains the numbers in a `SplitError`, which are those of groups."""
    try:
        yield
    except SplitError as error:
        count = len(groups.representatives)
        raise SplitError(f"with data.group, each of the {count:,} groups counts as one row: {error}") from error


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
    """Limits a player's training rows, imputes their missing cells, and records their groups and the inferences."""
    if part.player.train_rows is not None:
        part = _limited(part, part.player.train_rows, spawned_rng(spec.seed, Purpose.TRAIN_ROWS, position), spec)
    imputes = bool(part.missing_cells) and spec.preprocessing.imputation == "median"
    if imputes:
        part = _with_medians(part)
    if (keys := part.dataset.row_keys.get(str(spec.partitioning.group))) is not None:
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


def _limited(part: Part, rows: int, rng: np.random.Generator, spec: DataSpec) -> Part:
    """Limits the number of a player's training rows.

    The surplus rows are held out, unless the data set defines its own held-out rows or they belong to groups.
    """
    shard = limit_training_rows(part.shard, rows, rng)
    if part.dataset.held_out is not None or spec.partitioning.group is not None:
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
