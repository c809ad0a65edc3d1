"""Splits the data sets of an experiment among its players.

In the functions of this module, `players` lists all nodes of the graph in its order. `wanted` lists the positions of
the players whose rows are needed, in ascending order; the data sets of other players are not opened.
"""

import logging
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np

from .....games import Dataset, Variable, split_dataset
from .....games.data.class_count import require_few_classes
from .....games.data.errors import abridged
from .....games.data.partition.splits import Shard, holdout, limit_training_rows, split_by_owner, unowned_notes
from ...experiment import Experiment, ExperimentError
from ..section import given, require_unused
from .agreement import require_encoded
from .blind import BLIND_SPLITS, is_blind, lacks_labels, with_public_classes
from .imputation import OWN_MEDIAN, ROW_MEAN, Masks, Medians, cells_to_impute, imputation_notes, uses_medians
from .keys import SizeRange
from .loading import entries_of, groups_of, has_schema, load_data, load_groups, naming_options
from .sources import is_table
from .streams import Purpose, spawned_rng

_LOG = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class Part:
    """A player's share of a data set (`shard`), together with the whole data set.

    Arguments:
        notes: sentences on the rows of the data set that the split gave to no player, and on imputed cells.
        entry, observed, missing: the player's entries in `data.players`, `data.observed` and `data.missing`.
        missing_cells: the masks of `Dataset.missing_cells` for the rows that the indices of `shard` refer to.
    """

    dataset: Dataset
    shard: Shard
    notes: Sequence[str] = ()
    entry: Mapping[str, Any] = field(default_factory=dict)
    observed: Sequence[str] | None = None
    missing: Mapping[str, float] = field(default_factory=dict)
    missing_cells: Masks = field(default_factory=dict)

    def medians(self) -> Medians:
        """Returns the medians of the observed cells in the player's training rows."""
        shard = self.shard
        masks = {name: mask[shard.train_indices] for name, mask in self.missing_cells.items()}
        return Medians.of(Dataset(self.dataset.name, shard.train, gaps=shard.gaps, missing_cells=masks))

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
        _require_repeated_classes(experiment, datasets)
    observed = entries_of("data.observed", section.observed, players)
    missing = entries_of("data.missing", section.missing, players)
    for number, dataset in zip(needed, datasets, strict=True):
        entry, members = groups[number]
        private, _ = split_off_tests(experiment, dataset)
        if section.classes and not is_table(experiment, entry):  # A table also infers the spelling and the gaps.
            private = with_public_classes(private)
        rng = spawned_rng(experiment, Purpose.SPLIT, number) if number else spawned_rng(experiment, Purpose.SPLIT)
        shards = _shards(experiment, private, [str(players[k]) for k in members], rng)
        notes = unowned_notes(private, shards) if private.owners is None else []
        notes += _imputation_notes(experiment, dataset)
        masks = cells_to_impute(experiment, private)
        for k, shard in zip(members, shards, strict=True):
            parts[k] = Part(dataset, shard, notes, entry, observed[k][1], missing[k][1] or {}, masks)
    if section.train_rows is not None:
        limits = _training_limits(experiment, section.train_rows, len(players))
        for k in wanted:
            parts[k] = _limited(parts[k], limits[k], spawned_rng(experiment, Purpose.TRAIN_ROWS, k))
    return {k: _with_medians(experiment, parts[k], players[k]) for k in wanted}


def rows_to_deal(experiment: Experiment) -> Dataset:
    """Returns the rows that are split among the players. These rows are the data set without its test rows."""
    return split_off_tests(experiment, load_data(experiment))[0]


def split_off_tests(experiment: Experiment, dataset: Dataset) -> tuple[Dataset, Dataset]:
    """Splits a data set, and returns the rows for the players and the test rows.

    The test rows are the fraction `data.test_share` of each class, or of all rows if the split is not stratified.
    """
    share = experiment.data.test_share
    if share == 0 or lacks_labels(experiment, dataset):
        return dataset, dataset
    strata = _unstratified(experiment, dataset).strata
    kept, tests = holdout(np.arange(len(dataset)), share, spawned_rng(experiment, Purpose.TESTS), strata)
    return dataset.select(kept), dataset.select(tests)


def _require_repeated_classes(experiment: Experiment, datasets: Sequence[Dataset]) -> None:
    """Refuses classes of one row each if the test rows are taken from them, because no test row could be classified."""
    section = experiment.data
    labels = [one.labels[one.classed] for one in datasets if one.labels is not None]
    if labels and section.test_share and not section.classes and not _holds_out_blindly(experiment):
        place = abridged(list(dict.fromkeys(one.name for one in datasets)), 4)
        require_few_classes(place, str(datasets[0].label), np.concatenate(labels), one_row_each=20)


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
        shard = replace(part.shard, train=shard.train, gaps=shard.gaps, train_indices=shard.train_indices)
    return replace(part, shard=shard)


def _with_medians(experiment: Experiment, part: Part, player: Hashable) -> Part:
    """Imputes the missing cells of a player's training and held-out rows from its training rows, if that is allowed."""
    if not part.missing_cells or not uses_medians(experiment):
        return part
    medians = part.medians()
    if medians.empty_columns:
        _LOG.warning(
            "player %s has no value in %d of its columns, and trains on 0 there", player, medians.empty_columns
        )
    shard = part.shard
    masks = part.missing_cells.items()
    train = medians.fill(shard.train, {name: mask[shard.train_indices] for name, mask in masks})
    held_out = medians.fill(shard.holdout, {name: mask[shard.holdout_indices] for name, mask in masks})
    return replace(part, shard=replace(shard, train=train, holdout=held_out))


def _imputation_notes(experiment: Experiment, dataset: Dataset) -> list[str]:
    notes = imputation_notes(experiment, dataset, OWN_MEDIAN if uses_medians(experiment) else ROW_MEAN)
    if experiment.data.where == "players" and uses_medians(experiment):  # The driver gets no notes from the players.
        for note in notes:
            _LOG.warning(note)
    return notes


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


def _holds_out_blindly(experiment: Experiment) -> bool:
    """Returns whether the class and the gaps of one row must not affect which other rows are held out."""
    return is_blind(experiment) or has_schema(experiment)


def _unstratified(experiment: Experiment, dataset: Dataset) -> Dataset:
    """Returns the data set without its label if its splits must not be stratified."""
    return replace(dataset, label=None) if _holds_out_blindly(experiment) else dataset
