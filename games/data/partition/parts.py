"""Divides the rows of each source among its players, and into training, held-out and test rows."""

import logging
import math
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cached_property
from hashlib import blake2b
from pathlib import Path
from typing import Any, final

import numpy as np

from ....topology._support.notes import Note
from ....topology._support.values.mappings import by_key
from ...metadata.inferences import Inference
from ...space import Batch, with_groups
from ...variables.variable import Variable
from ..dataset import Dataset, keys_of_rows, values_by_name, with_values
from ..errors import DataSpecError, abridged
from ..preprocessing.classes import row_classes
from ..preprocessing.imputation import imputation_notes, require_medians, with_medians
from ..preprocessing.preprocessor import Preprocessor
from ..sources.options import naming_options
from ..spec import OWN_FILES, DataSpec, PlayerData, Source
from ..streams import Purpose, spawned_rng
from ..values import Values
from .dividing import split_dataset
from .groups import Groups
from .owners import in_order_of_owners, owners_of, sorted_sites, split_by_owner
from .repeats import (
    PLAIN_SPLIT,
    Selection,
    coarsest_keys,
    large_groups,
    new_rows,
    noun_of,
    repeated_persons,
    with_linking_keys,
    with_single_rows,
)
from .shards import Rows, Shard, SplitError, holdout, shard_of
from .splits import counts_rows

BLIND_SPLITS = ("iid", "indices", "quantity")
"""The kinds of split that assign each row to at most one player, independently of the row's values."""

type _Division = tuple[dict[int, Part], dict[int, Rows]]
"""The part of each player by position, and the test rows of each data set."""


@dataclass(frozen=True, eq=False)
class Part:
    """A player's share of a data set.

    Arguments:
        dataset, preprocessor: all rows of the player's source, and what has made them.
        position: the position of the player.
        training_rows, held_out_rows: the indices of the player's rows in `dataset`.
        owner: the name of the player's site in the data, or None.
        group: the row key whose groups the splits have kept together, or None.
        notes: sentences on rows that no player has or that are not scored, and on imputed cells.
        kept_share: the fraction of its training rows that `data.train_rows` has left.
    """

    dataset: Dataset
    preprocessor: Preprocessor
    position: int
    training_rows: Rows
    held_out_rows: Rows
    owner: str | None
    group: str | None
    notes: Sequence[str]
    kept_share: float = 1.0

    @property
    def source(self) -> Source:
        """The source of the data set."""
        return self.preprocessor.source

    @property
    def player(self) -> PlayerData:
        """The limits on the player's rows."""
        return self.preprocessor.spec.players[self.position]

    @cached_property
    def shard(self) -> Shard:
        """The player's rows, with their groups, and with its medians in missing cells."""
        shard = shard_of(self.dataset, self.training_rows, self.held_out_rows, self.owner)
        if self.preprocessor.spec.classes and self.source.kind != "table":  # A table also infers spellings and gaps.
            columns = (replace(c, public=c.public or c.variable == self.dataset.label) for c in shard.columns)
            shard = replace(shard, columns=tuple(columns))
        if self.preprocessor.spec.preprocessing.imputation == "median":
            require_medians(self.dataset, self.training_rows, f"player {self.player.name}")
        train = self._finished(shard.train, self.training_rows)
        return replace(shard, train=train, holdout=self._finished(shard.holdout, self.held_out_rows))

    @property
    def pixels(self) -> tuple[str, ...]:
        """The names of the user's images that were scaled to [0, 1]. Built-in images have that scale by definition."""
        dataset = self.dataset
        own = [name for name in dataset.coding.pixels if self.source.kind in OWN_FILES or dataset.origin(name).bounds]
        return tuple(name for name in own if name not in dataset.encoders)

    @cached_property
    def inferred(self) -> tuple[Inference, ...]:
        """What was inferred from several rows on the way to this share. The rows of built-in data sets are public."""
        return () if self.source.is_public else (*self.preprocessor.inferred, *_inferences_of_split(self))

    def imputed(self, rows: Dataset) -> Dataset:
        """Fills the missing cells of arrays with the medians of the player's training rows, if the settings allow."""
        if rows.missing_cells and self.preprocessor.spec.preprocessing.imputation == "median":
            return with_medians(rows, self.dataset.select(self.training_rows), f"player {self.player.name}")
        return rows

    def observes(self, variable: Variable) -> bool:
        """Returns whether the settings and the layout of the file allow the player's rows to have a variable."""
        name = variable.gap_of or variable.name
        if self.player.observed is not None and name not in self.player.observed:
            return False
        return self.player.missing.get(name) != 1 and not self.dataset.origin(name).absent

    def _finished(self, batch: Batch, rows: Rows) -> Batch:
        """Imputes some rows, and gives each group the same number at all players. An empty key is no group."""
        if self.dataset.missing_cells:
            batch = self.imputed(self.dataset.select(rows)).batch
        if (keys := self.dataset.row_keys.get(str(self.group))) is None:
            return batch
        names = (str(keys[row]) or f"{self.position}/{row}" for row in rows)
        numbers = b"".join(blake2b(name.encode(), digest_size=8).digest() for name in names)
        return with_groups(batch, np.frombuffer(numbers, np.int64))


def partition(
    datasets: Mapping[int, Dataset], preprocessors: Sequence[Preprocessor], spec: DataSpec, wanted: Collection[int]
) -> tuple[list[Dataset], dict[int, Part], list[Rows]]:
    """Returns the data sets, the `Part` of each wanted player by position, and the indices of each set's test rows.

    `datasets` is keyed by the positions of their sources in the specification. They are returned with the row keys that
    link their rows. If the split is blind, they keep one row of each group.
    """
    by_number = dict(zip(datasets, preprocessors, strict=True))
    # A player that reads only its own file must get the same rows as a process that reads all.
    together = [{k: one} for k, one in datasets.items()] if spec.preprocessing.at_players else [datasets]
    keyed: list[Dataset] = []
    parts: dict[int, Part] = {}
    tests: list[Rows] = []
    for some in together:
        splitter = _Splitter(some, spec)
        own_parts, own_tests = splitter.divide(by_number)
        keyed += splitter.datasets.values()
        parts |= own_parts
        tests += own_tests.values()
    return keyed, {k: parts[k] for k in wanted}, tests


def without_tests(dataset: Dataset, spec: DataSpec) -> Dataset:
    """Returns the rows that remain if test rows are set aside from the only source alone."""
    splitter = _Splitter({0: dataset}, spec)
    return splitter.datasets[0].select(splitter.set_aside(0)[0])


def training_rows(parts: Iterable[Part]) -> list[Selection]:
    """Returns the rows of each data set on which any of these players trains."""
    return [
        Selection(own[0].dataset, np.unique(np.concatenate([part.training_rows for part in own])))
        for own in by_key((id(part.dataset), part) for part in parts).values()
    ]


def lacks_labels(dataset: Dataset, spec: DataSpec) -> bool:
    """Returns whether the game has a label that a data set lacks. If the split is blind, only its layout counts."""
    if dataset.predicted is None:
        return False
    return dataset.origin(dataset.predicted).absent if spec.preprocessing.blind else not dataset.labelled.any()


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
        if own and how.group is None and not spec.preprocessing.blind:
            for number, name in zip(own, coarsest_keys(keyed), strict=True):
                if name and own[number].held_out is None and not counts_rows(how.split, how.split_options):
                    self._group[number] = name

        self._tested: dict[Any, bool] = {}
        for number, one in self._searched.items():
            if (keys := one.row_keys.get(str(self._group[number]))) is not None:
                self._tested |= dict.fromkeys(large_groups(keys, players[number]), False)
        self._held_out = dict(self._tested)

    def divide(self, preprocessors: Mapping[int, Preprocessor]) -> _Division:
        """Divides all data sets among their players."""
        spec = self._spec
        parts: dict[int, Part] = {}
        tests: dict[int, Rows] = {}
        # A source without labels gives no test rows, but must give up the groups that the others test on.
        labelled_first = sorted(self.datasets, key=lambda number: lacks_labels(self.datasets[number], spec))
        set_aside = {number: self.set_aside(number) for number in labelled_first}
        for number, dataset in self.datasets.items():
            pool, tests[number] = set_aside[number]
            names = [spec.players[k].name for k in spec.sources[number].players]
            shards = self._shards_by_player(_labels_alone(dataset).select(pool), number, names)
            if self._how.ordered_sites and dataset.owners is not None:
                shards = in_order_of_owners(shards, names)
            if self._how.holdout == "test":
                tests[number] = np.sort(np.concatenate([shard.holdout_indices for shard in shards]))
            notes = _unowned_notes(dataset, pool, shards)
            notes += imputation_notes(dataset, spec.preprocessing.imputation)
            for note in notes if spec.preprocessing.at_players and not spec.preprocessing.private else ():
                logging.getLogger(__name__).warning(note)  # The driver gets no notes from the players.
            for k, shard in zip(spec.sources[number].players, shards, strict=True):
                rows = pool[shard.train_indices], pool[shard.holdout_indices]
                parts[k] = _limited(
                    Part(dataset, preprocessors[number], k, *rows, shard.owner, self._group[number], notes)
                )
        return self._without_repeats(parts, tests) if self._searched else (parts, tests)

    def set_aside(self, number: int) -> tuple[Rows, Rows]:
        """Returns the rows for the players, and the test rows that are taken before the split among players."""
        how = self._how
        dataset = self.datasets[number]
        group = self._group[number]
        if how.test_share == 0 or how.holdout == "test":
            return np.arange(len(dataset)), np.arange(0)
        if lacks_labels(dataset, self._spec):
            is_untested = [not self._tested.get(key) for key in keys_of_rows(dataset, str(group))]
            return np.flatnonzero(is_untested), np.arange(0)
        rng = spawned_rng(self._spec.seed, Purpose.TESTS)
        if group is None:
            return holdout(np.arange(len(dataset)), how.test_share, rng, dataset.strata if how.stratified else None)
        # The test rows have no owners.
        groups = Groups(replace(_labels_alone(dataset), owners=None), group, self._tested, rng)
        with self._counting(groups, group):
            everything = np.arange(len(groups.representatives))
            return groups.divided(everything, how.test_share, rng, stratified=how.stratified)

    def _shards_by_player(self, dataset: Dataset, number: int, names: Sequence[str]) -> list[Shard]:
        """Returns the `_shards`. A user's sites hold out their rows in sorted order, whichever nodes they have."""
        if dataset.owners is None or not self._how.sorts_owners or self._spec.sources[number].is_public:
            return self._shards(dataset, number, names)
        owners = owners_of(dataset, names)
        by_owner = {shard.owner: shard for shard in self._shards(dataset, number, sorted_sites(owners))}
        return [by_owner[owner] for owner in owners]

    def _shards(self, dataset: Dataset, number: int, names: Sequence[str]) -> list[Shard]:
        """Splits the data set of a source among its players, and holds out some rows of each."""
        how = self._how
        if dataset.held_out is not None and (how.group is not None or (how.holdout and "holdout" in how.given)):
            raise DataSpecError(
                f"data set {dataset.name!r} was loaded with its published held-out rows, which data.holdout and "
                "data.group cannot change; leave these out, or load it without them"
            )
        if dataset.owners is not None and "split" in how.given:
            raise DataSpecError("option 'split' means nothing with data.player; leave it out")
        stream = [number] if number else []
        rng = spawned_rng(self._spec.seed, Purpose.SPLIT, *stream)
        fraction = how.test_share if how.holdout == "test" else how.holdout
        options = dict(how.split_options)
        if (group := self._group[number]) is None:
            return self._split(dataset, names, fraction, rng, options)

        groups = Groups(dataset, group, self._held_out, rng)
        if how.group is None and isinstance(rows := options.get("minimum"), int):  # It was meant to count rows.
            options["minimum"] = max(min(rows, 2), math.ceil(rows * len(groups.representatives) / len(dataset)))
        shards = []
        with self._counting(groups, group):
            for own in self._split(groups.representatives, names, 0.0, rng, options):
                train, held = groups.divided(own.indices, fraction, rng, stratified=how.stratified)
                shards.append(shard_of(dataset, train, held, own.owner))
        return shards

    def _split(
        self, dataset: Dataset, names: Sequence[str], fraction: float, rng: np.random.Generator, options: dict[str, Any]
    ) -> list[Shard]:
        kind = self._how.split
        stays_stratified = self._how.stratified or (kind == "indices" and not self._spec.preprocessing.blind)
        if not stays_stratified and (dataset.owners is not None or kind in BLIND_SPLITS):
            dataset = replace(dataset, label=None, target=None)
        if dataset.owners is not None:
            return split_by_owner(dataset, names, rng, holdout_fraction=fraction)
        if kind == "indices":
            options = {"names": names, **options}
        if len(names) == 1 and dataset.predicted is not None and not dataset.labelled.any():
            kind = "iid"  # A split by class would leave the player without rows.
            options = {}
        if kind == "dirichlet":  # Other splits by class choose the classes of each player.
            options = {"keeps_unlabelled": self._spec.preprocessing.repairs, **options}
        with naming_options("data.split.options"):
            return split_dataset(
                dataset, len(names), rng, kind=kind, holdout_fraction=fraction, holdout_gaps=True, **options
            )

    def _without_repeats(self, parts: dict[int, Part], tests: dict[int, Rows]) -> _Division:
        """Leaves out the test rows and held-out rows that repeat training rows. No training row changes."""
        searched = [part for part in parts.values() if self._spec.finds_repeats(part.source)]
        training = training_rows(searched)
        scored = [Selection(dataset, tests[number]) for number, dataset in self._searched.items()]
        new_tests, notes = new_rows(training, scored, "test rows", self._how.group)
        held_out = [part.held_out_rows for part in searched]
        if self._how.split != "whole":  # Its players train on each other's held-out rows by design.
            scored = [Selection(part.dataset, part.held_out_rows) for part in searched]
            held_out, of_held_out = new_rows(training, scored, "held-out rows", self._how.group)
            notes = notes or of_held_out
        for part, rows in zip(searched, held_out, strict=True):
            parts[part.position] = replace(part, held_out_rows=rows, notes=[*part.notes, *notes])
        return parts, tests | dict(zip(self._searched, new_tests, strict=True))

    @contextmanager
    def _counting(self, groups: Groups, name: str) -> Iterator[None]:
        """Explains the numbers in a `SplitError`, which are those of groups."""
        try:
            yield
        except SplitError as error:
            counted = f"with data.group={name}, each of the {len(groups.representatives):,} groups counts as one row"
            raise SplitError(Note(f"{counted}: {error}", "" if self._how.group else Note("; ", PLAIN_SPLIT))) from error


def _labels_alone(dataset: Dataset) -> Dataset:
    """Returns a data set without features, so that a split does not copy them."""
    nothing = np.zeros(len(dataset), bool)
    part = values_by_name(dataset).get(str(dataset.predicted)) or Values(Variable("row", "binary"), nothing, nothing)
    return with_values(dataset, [part], missing_cells={})


def _limited(part: Part) -> Part:
    """Applies `data.train_rows`. The surplus rows are held out, unless those are published or they belong to groups."""
    if (most := part.player.train_rows) is None:
        return part
    rows = part.training_rows
    order = spawned_rng(part.preprocessor.spec.seed, Purpose.TRAIN_ROWS, part.position).permutation(len(rows))
    kept = rows[np.sort(order[:most])]
    held_out = part.held_out_rows
    if part.dataset.held_out is None and part.group is None:
        held_out = np.concatenate([held_out, rows[np.sort(order[most:])]])
    return replace(part, training_rows=kept, held_out_rows=held_out, kept_share=len(kept) / len(rows))


def _unowned_notes(dataset: Dataset, pool: Rows, shards: Sequence[Shard]) -> list[str]:
    """Returns a note on the rows of the `pool` that a split gave to no player, if there are any."""
    lost = np.delete(pool, np.concatenate([shard.indices for shard in shards]))
    if not len(lost) or dataset.owners is not None:
        return []
    note = f"the split gives {len(lost):,} of {len(pool):,} rows ({100 * len(lost) / len(pool):.3g} %) to no player"
    classes = row_classes(dataset)
    if unowned := sorted(set(classes[lost]) - {"", *classes[np.setdiff1d(pool, lost)]}):
        note += f"; no player owns the class{'es' * (len(unowned) > 1)} {abridged(unowned, 8)}"
    if dataset.predicted is not None and (unlabelled := np.sum(~dataset.labelled[lost])):
        note += f"; {unlabelled:,} of the omitted rows have no {dataset.predicted}"
    return [note]


def _inferences_of_split(part: Part) -> Iterator[Inference]:
    """Yields the ways in which one row can move other rows when they are divided, or is linked to them."""
    spec = part.preprocessor.spec
    how = spec.partitioning
    if not spec.preprocessing.blind:
        yield Inference(
            "data.blind=false, with which one row can change the rows that players train on and the variables that "
            "they send",
            "leave it out in a new run",
        )
    if part.owner is None and how.split not in BLIND_SPLITS:
        yield Inference(
            f"the split {how.split!r}, in which one row can affect several players",
            "set data.split.kind=iid, or name the owner of each row in data.player",
        )
    if how.group is not None and how.plain_split:
        yield Inference("the group of a row, which decides where other rows go", "leave data.plain_split out")
    for noun in map(noun_of, repeated_persons(part.dataset)):
        yield Inference(
            f"a person or other group with several rows: rows share their {noun}, but ε holds for one row, and is at "
            "least m times as large for m rows",
            f"keep one row for each {noun}",
        )
    if Path(str(part.source.options.get("file"))).is_dir() and len(part.training_rows) < len(part.dataset):
        yield Inference(
            "the paths of the files, and so their class folders, because the order of the paths determines the split",
            "list the files in a table, or give each player its own folder, with data.holdout=0 and without "
            "data.test_share",
        )
    if part.dataset.missing_cells and spec.preprocessing.imputation == "median":
        yield Inference("the medians that replace missing cells", "set data.blind=true")
