"""Detects generated rows of a table that are copies of private rows."""

import zlib
from collections import Counter
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, FleetGame, Game, PlayerSpec
from ....games.game import title_of
from ....games.metadata.columns import Column
from ....games.player_spec import exchangeable_rows, row_spaces
from ....topology.graph import names_of
from ..diagnosis.signatures import Signature
from .table_rows import table_columns

COPIED = "copied rows"
"""The name of the `Signature` that reports copied rows."""

_LEVEL = 0.01
"""The significance level of the test for copied rows, over all players of a run.

It bounds the probability of a false warning if the generated rows do not depend on which rows were held out.
"""

_FEWEST, _ENOUGH = 5, 10
"""Two thresholds on the number of held-out rows in the test for copied rows.

The test needs at least `_FEWEST` held-out rows. With fewer than `_ENOUGH`, a leave-one-out test is added.
"""

_MOST_RELAYED = 20_000
"""The limit on how many rows from other players are searched for copies of one player's private rows.

The limit applies to the generated rows of all other players together.
"""

_Cells = NDArray[np.float64]


@dataclass(frozen=True)
class Copied:
    """The evidence that the private rows of one player are copied.

    Arguments:
        player: the owner of the rows.
        share: the share of the player's training rows that equal a generated row.
        baseline: the share of the player's held-out rows that equal a generated row. If there are too few held-out
            rows, it is the share of training rows that equal another training row.
        p: the one-sided p-value, corrected for all tests of the run, or None if the player has too few rows for a test.
        warning: a sentence for the user.
    """

    player: Hashable
    share: float
    baseline: float
    p: float | None
    warning: str


@dataclass(frozen=True)
class Copying:
    """The result of the search for copies of private rows among generated rows; see `copying_of`.

    Arguments:
        flagged: the evidence for each player whose rows are copied, taken from the player's most significant test.
        unchecked: the players that have private rows but could not be checked. A player cannot be checked if its
            private rows are not in this process or are too few, or if it generated nothing.
    """

    flagged: tuple[Copied, ...]
    unchecked: tuple[Hashable, ...]

    @property
    def warnings(self) -> tuple[str, ...]:
        """A warning for each player whose rows are copied."""
        return tuple(one.warning for one in self.flagged)

    @property
    def signatures(self) -> tuple[Signature, ...]:
        """A tuple with one `Signature` (failure mode) that lists all players whose rows are copied.

        The signature describes the strongest evidence among these players. The tuple is empty if no player is flagged.
        """
        if not self.flagged:
            return ()
        sentence, _, remedy = min(self.flagged, key=lambda one: one.p or 0.0).warning.rpartition("; ")
        players = tuple(one.player for one in self.flagged)
        more = f" (copies were found of {names_of(players)})" if len(players) > 1 else ""
        return (Signature(COPIED, sentence + more, remedy, players),)

    def as_json(self) -> dict[str, Any]:
        """Returns the result as plain values for a JSON file."""
        flagged = [{**vars(one), "player": str(one.player)} for one in self.flagged]
        return {"flagged": flagged, "unchecked": [str(player) for player in self.unchecked]}


def copying_of(
    game: Game | FleetGame,
    generated: Mapping[Hashable, Batch | None],
    first: Mapping[Hashable, Batch | None] | None = None,
) -> Copying | None:
    """Tests whether generated rows equal training rows more often than they equal held-out rows.

    Rows are compared after rounding to the decimals of each column. A row with missing values is compared on its other
    columns. Each player's private rows are searched for in three sets: the rows that the player generated at the start,
    the rows that it generated at the end, and the final rows of all other players. Other players are included because
    they may pass copies on. Each search is evaluated by Fisher's exact test, with Bonferroni's correction.

    Arguments:
        game: the game that was played.
        generated: the rows that each player generated at the end of the run.
        first: the rows that each player generated before its first move, from the model of its first message.

    Returns:
        The players whose rows are copied and the players that were not checked, or None if the data is not a table.
    """
    if isinstance(game, FleetGame) or not (columns := _columns(game)):
        return None
    last, early = ({p: _cells(columns, [rows]) for p, rows in by.items() if rows} for by in (generated, first or {}))
    owners = {player: spec for player, spec in game.specs.items() if spec.rows and not spec.commons}
    results: dict[Hashable, list[tuple[float, float, float, str]]] = {}
    for player, spec in owners.items():
        if spec.parts and (player in last or player in early):
            results[player] = list(_tests(columns, spec, _searches(player, last, early)))
    count, flagged = sum(map(len, results.values())), []
    for player, tests in results.items():
        p, share, baseline, evidence = min(tests, default=(1.0, 0.0, 0.0, ""))
        if tests and p * count < _LEVEL:
            warning = (
                f"private rows of player {title_of(game.graph, player)} are copied: {evidence}; do not share the "
                "generated rows as synthetic data, and use a model that smooths more or a privacy budget"
            )
            flagged.append(Copied(player, share, baseline, p * count, warning))
        elif not tests and (copied := _repeats_few_rows(game, player, columns, early.get(player))) is not None:
            flagged.append(copied)
    checked = {one.player for one in flagged} | {player for player, tests in results.items() if tests}
    return Copying(tuple(flagged), tuple(player for player in owners if player not in checked))


def checks_copies(game: Game | FleetGame) -> bool:
    """Returns whether `copying_of` searches the generated rows of a game."""
    return isinstance(game, Game) and any(spec.parts for spec in game.specs.values()) and bool(_columns(game))


def equal_to_any(rows: _Cells, candidates: _Cells) -> NDArray[np.bool_]:
    """Returns a mask, `[n]`, of the rows that equal at least one candidate row. A row's missing cells are ignored.

    Arguments:
        rows: `[n, d]`, with NaN for missing values. A row without any value equals nothing.
        candidates: `[m, d]`; NaN equals no value.

    >>> equal_to_any(np.array([[1.0, np.nan], [1.0, 3.0]]), np.array([[1.0, 2.0]])).tolist()
    [True, False]
    """
    found = np.zeros(len(rows), dtype=bool)
    for held, group in _patterns(rows):
        targets, remaining = rows[np.ix_(group, held)], np.arange(len(candidates))
        for k in range(min(len(held), 8)):  # discards most candidates cheaply, which matters if there are many patterns
            remaining = remaining[np.isin(candidates[remaining, held[k]], targets[:, k])]
        keys = set(_keys(candidates[np.ix_(remaining, held)]))
        found[group] = [key in keys for key in _keys(targets)]
    return found


def _columns(game: Game) -> list[Column]:
    """Returns a `Column` for each variable of the private rows, or an empty list if they are not a table of scalars."""
    described = {column.variable: column for column in table_columns(game)}
    variables = {v.name: v for spec in game.specs.values() for space in row_spaces(spec) for v in space}
    if any(v.shape for v in variables.values()) or (not described and len(variables) < 2):
        return []
    return [described.get(name) or Column(name, name, v.kind) for name, v in variables.items()]


def _searches(player: Hashable, last: Mapping[Hashable, _Cells], early: Mapping[Hashable, _Cells]) -> dict[str, _Cells]:
    """Returns the sets of generated rows in which to look for copies of a player's private rows.

    The result maps a description of each set to its rows. `early` and `last` hold the rows that each player generated
    before the first move and at the end of the run.
    """
    searches = {}
    if player in early:
        searches["that it generated before the first move"] = early[player]
    if player in last:
        searches["that it generated at the end"] = last[player]
    if others := [rows for other, rows in last.items() if other != player]:
        each = max(1, _MOST_RELAYED // len(others))
        searches["that other players generated at the end"] = np.concatenate([rows[:each] for rows in others])
    return searches


def _tests(
    columns: Sequence[Column], spec: PlayerSpec, searches: Mapping[str, _Cells]
) -> Iterator[tuple[float, float, float, str]]:
    """Tests for each set of generated rows in `searches` whether it copies a player's training rows.

    Each test yields the p-value, the share of training rows that were copied, the baseline share (see `Copied`), and a
    description of the evidence. A test is skipped if there are too few rows.
    """
    members, others = (_cells(columns, parts) for parts in exchangeable_rows(spec))
    m, n, both = len(members), len(others), np.concatenate([members, others])
    if min(m, n) < _ENOUGH:
        yield from _tests_without_holdout(_cells(columns, spec.parts), searches)
    if min(m, n) < _FEWEST:
        return
    for where, rows in searches.items():
        found = equal_to_any(both, rows)
        hits, chance = int(found[:m].sum()), int(found[m:].sum())
        evidence = (
            f"{hits / m:.1%} of its {m:,} training rows are among {len(rows):,} rows {where}, against "
            f"{chance / n:.1%} of its {n:,} held-out rows"
        )
        yield _fisher_p(hits, m, chance, n), hits / m, chance / n, evidence


def _repeats_few_rows(game: Game, player: Hashable, columns: Sequence[Column], first: _Cells | None) -> Copied | None:
    """Checks whether a player's rows are copied, if the player has too few rows for a statistical test.

    The check uses the rows that the player generated before its first move. It returns a `Copied` if more than half of
    these rows equal one of the player's training rows. Otherwise the result is None.
    """
    training = _cells(columns, game.specs[player].parts)
    if first is None or (repeated := float(equal_to_any(first, training).mean())) <= 0.5:
        return None
    warning = (
        f"private rows of player {title_of(game.graph, player)} are copied: it has only {len(training)}, and "
        f"{repeated:.0%} of the rows that it generated before the first move equal a training row; do not share the "
        "generated rows as synthetic data, and leave this player out or give it a privacy budget"
    )
    return Copied(player, float(equal_to_any(training, first).mean()), 0.0, None, warning)


def _tests_without_holdout(
    training: _Cells, searches: Mapping[str, _Cells]
) -> Iterator[tuple[float, float, float, str]]:
    """Tests for copying without held-out rows, by treating each training row in turn as held out (leave-one-out).

    Like `_tests`, it yields the p-value, the copied share, the baseline share and a description for each test.

    The baseline is the share of training rows that equal another training row. It estimates how often a new real row
    would equal a training row by chance. Only rows with the most frequent pattern of missing values are used.

    To be conservative, the test for exact copies uses no more generated rows than training rows, and counts repeated
    copies once. It also halves all counts, because duplicates come in pairs.
    """
    held, group = max(_patterns(training), key=lambda pattern: len(pattern[1]), default=(None, np.arange(0)))
    if held is None or len(group) < _ENOUGH:
        return
    counts, m = Counter(_keys(training[np.ix_(group, held)])), len(group)
    duplicates = sum(count for count in counts.values() if count > 1)
    for where, rows in searches.items():
        drawn = rows[np.linspace(0, len(rows) - 1, min(m, len(rows))).astype(np.int64)]
        hits = len(counts.keys() & _keys(drawn[:, held]))
        evidence = (
            f"{hits:,} of {m:,} training rows are among {len(drawn):,} rows {where}, while {duplicates:,} equal "
            "another training row (too few rows are held out for a comparison)"
        )
        yield (
            _fisher_p(hits // 2, len(drawn) // 2, (duplicates + 1) // 2, (m + 1) // 2),
            hits / m,
            duplicates / m,
            evidence,
        )


def _fisher_p(hits: int, m: int, chance: int, n: int) -> float:
    """Returns the one-sided p-value of Fisher's exact test that the share `hits` / m exceeds `chance` / n.

    `hits` is the number of matches among m tested rows, and `chance` is the number of matches among n control rows.
    """
    from scipy.stats import hypergeom  # not at import: only runs on tables need it

    return float(hypergeom.sf(hits - 1, m + n, hits + chance, m)) if hits else 1.0


def _cells(columns: Sequence[Column], batches: Sequence[Batch]) -> _Cells:
    """Converts batches to a numeric array, `[n, columns]`, rounded as in an exported table. Missing values are NaN."""
    cells = np.full((sum(map(len, batches)), len(columns)), np.nan)
    ends = np.cumsum([len(batch) for batch in batches], dtype=np.int64)
    for k, column in enumerate(columns):
        for batch, end in zip(batches, ends, strict=True):
            if column.variable is not None and column.variable in batch.space:
                cells[end - len(batch) : end, k] = batch[column.variable]
        if column.date is not None:  # the format decides which times are equal
            known = ~np.isnan(cells[:, k])
            cells[known, k] = [zlib.crc32(text.encode()) for text in column.cells(cells[known, k])]
        elif column.kind != "categorical":
            cells[:, k] = column.numbers(cells[:, k])
    return cells


def _patterns(rows: _Cells) -> Iterator[tuple[NDArray[np.intp], NDArray[np.intp]]]:
    """Groups the rows by their pattern of missing values. Rows without any value are skipped.

    For each group it yields the indices of the columns that have values, and the indices of the group's rows.
    """
    groups: dict[bytes, list[int]] = {}
    for number, present in enumerate(~np.isnan(rows)):
        groups.setdefault(present.tobytes(), []).append(number)
    for pattern, group in groups.items():
        if len(held := np.flatnonzero(np.frombuffer(pattern, dtype=bool))):
            yield held, np.array(group)


def _keys(rows: _Cells) -> list[bytes]:
    return [row.tobytes() for row in rows + 0.0]  # adding 0 turns -0.0 into 0.0
