"""Bounded samples of a run's real and generated table rows, rounded as in an exported table."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, Game, Space
from ...games.metadata.columns import Column, with_units
from ...games.metadata.grid import EMPTY, PRESENT, UNKNOWN, Cells, Field, Grid
from ...games.space import Groups, groups_of
from ..evaluation.copied_rows import table_columns

MOST_COLUMNS = 60
"""The maximum number of columns that are compared, since the number of pairs grows quadratically."""

_MOST_TRAINING, _MOST_HELD_OUT, _MOST_GENERATED = 8_000, 2_000, 10_000


class Sample(NamedTuple):
    """Rows of several players in random order.

    Arguments:
        cells: the rows. A cell is `UNKNOWN` if it was not observed, for example because its player lacks the column.
        owners: `[n]`, the position of each row's player in `TableRows.players`.
        groups: the groups of real rows, or None.
    """

    cells: Cells
    owners: NDArray[np.int64]
    groups: Groups | None = None

    @property
    def size(self) -> int:
        """The number of rows."""
        return len(self.owners)

    def select(self, rows: NDArray[np.bool_] | slice) -> Sample:
        """Returns the rows that a mask or a slice selects."""
        return Sample(self.cells.select(rows), self.owners[rows], None if self.groups is None else self.groups[rows])


@dataclass(frozen=True, eq=False)
class TableRows:
    """Samples of the training, held-out and generated table rows of a run, pooled over the players.

    Each player contributes to each sample in proportion to its number of real rows.

    Arguments:
        columns: the columns of the user's table that are compared. A missing-value indicator belongs to its column, and
            is not listed separately.
        fields: the same columns, in the form that `games.data.preprocessing.schemas.rules` expects.
        players: the players that have generated rows and whose real rows are in this process.
        training: rows that the players learned from.
        held_out: rows that they did not learn from.
        generated: rows that they generated.
        omitted: the number of columns that were left out because the table has more than `MOST_COLUMNS`.
    """

    columns: tuple[Column, ...]
    fields: tuple[Field, ...]
    players: tuple[Hashable, ...]
    omitted: int
    training: Sample
    held_out: Sample
    generated: Sample

    @property
    def samples(self) -> tuple[Sample, Sample, Sample]:
        """The training, the held-out and the generated rows."""
        return self.training, self.held_out, self.generated


def table_rows(game: Game, generated: Mapping[Hashable, Batch | None], label: str | None = None) -> TableRows | None:
    """Samples the training, held-out and generated table rows of a run, with a fixed seed.

    The result is None if no player has both real and generated table rows.

    Arguments:
        game: the game that was played.
        generated: the rows that each player generated.
        label: a variable that is kept even if the table has more than `MOST_COLUMNS` columns.
    """
    made = {player: rows for player, spec in game.specs.items() if spec.parts and (rows := generated.get(player))}
    modelled = {name for rows in made.values() for name in rows.space.names}
    columns = [column for column in table_columns(game) if column.variable in modelled]
    if not columns:
        return None
    kept = sorted(columns, key=lambda column: column.variable != label)[:MOST_COLUMNS]
    omitted = len(columns) - len(kept)
    columns = [column for column in columns if column in kept]

    rng, specs = np.random.default_rng(0), [game.specs[player] for player in made]
    per_real_row = min(len(rows) / spec.rows for rows, spec in zip(made.values(), specs, strict=True))
    synthetic = [
        [rows.select(slice(max(1, round(per_real_row * spec.rows))))]
        for rows, spec in zip(made.values(), specs, strict=True)
    ]
    drawn = [
        _drawn([spec.parts for spec in specs], _MOST_TRAINING, rng),
        _drawn([spec.holdout_parts for spec in specs], _MOST_HELD_OUT, rng),
        _drawn(synthetic, _MOST_GENERATED, rng),
    ]
    variables = {v.name: v for batches in drawn for _, batch in batches for v in batch.space}
    grid = Grid(Space(tuple(replace(v, units=None) for v in variables.values())))
    places = [grid.places[str(column.variable)].start for column in columns]
    fields = [
        replace(grid.fields[place], variable=with_units(grid.fields[place].variable, column))
        for place, column in zip(places, columns, strict=True)
    ]
    samples = []
    for batches in drawn:
        owners = np.repeat([owner for owner, _ in batches], [len(batch) for _, batch in batches]).astype(np.int64)
        order = rng.permutation(len(owners))
        rows_of_all = [batch for _, batch in batches]
        cells = grid.cells(rows_of_all).select(np.ix_(order, places))
        groups = groups_of(rows_of_all)
        samples.append(
            Sample(_as_written(cells, columns, fields), owners[order], None if groups is None else groups[order])
        )
    gapped = {column.name for spec in specs for column in spec.columns if column.gaps or column.public}
    for k, column in enumerate(columns):
        if column.name in gapped:
            gap = fields[k].gap
            _mark_gaps(samples[:2], k, [i for i, s in enumerate(specs) if gap is None or gap.name not in s.variables])
    return TableRows(tuple(columns), tuple(fields), tuple(made), omitted, *samples)


def _drawn(parts: Sequence[Sequence[Batch]], most: int, rng: np.random.Generator) -> list[tuple[int, Batch]]:
    """Samples at most `most` rows without replacement from the batches of all players.

    Returns a list of pairs, each with the position of a player in `parts` and a batch of that player's sampled rows.
    """
    batches = [(owner, batch) for owner, own in enumerate(parts) for batch in own]
    sizes = [len(batch) for _, batch in batches]
    if sum(sizes) <= most:
        return batches
    counts = rng.multivariate_hypergeometric(sizes, most)
    return [
        (owner, batch.select(rng.choice(len(batch), count, replace=False)))
        for (owner, batch), count in zip(batches, counts, strict=True)
        if count
    ]


def _as_written(cells: Cells, columns: Sequence[Column], fields: Sequence[Field]) -> Cells:
    """Clips and rounds numbers as in an exported table, and erases the values generated for missing cells."""
    for k, (column, field) in enumerate(zip(columns, fields, strict=True)):
        if not field.categories:
            numbers, step = column.numbers(cells.values[:, k]), field.units.step
            cells.values[:, k] = np.round(numbers / step) if step else numbers
    return Cells(np.where(cells.states == PRESENT, cells.values, 0.0), cells.states)


def _mark_gaps(real: Sequence[Sample], k: int, owners: Sequence[int]) -> None:
    """Changes the state of real cells in column k from `UNKNOWN` (not observed) to `EMPTY` (missing), in place.

    Only the rows of the players in `owners` are changed. These players have no missing-value indicator for the column.
    If a player has no value at all in the column, the player is assumed not to have that column, and its cells stay
    unknown.
    """
    holders = np.concatenate([sample.owners[sample.cells.states[:, k] == PRESENT] for sample in real])
    for sample in real:
        states = sample.cells.states[:, k]
        states[(states == UNKNOWN) & np.isin(sample.owners, np.intersect1d(holders, owners))] = EMPTY
