"""The content of the result files, which are written when a run ends."""

from collections.abc import Callable
from typing import Any

import numpy as np
import pyarrow as pa

from ..answers.columns import MOST_PLAYERS, outcome_rows
from ..answers.presentation import Presentation
from ..convergence.mmd.source_shares import SourceShares
from ..evaluation.outcome import Outcome
from ..scoring.resemblance import resemblance_of
from .directory import QUALITY, RESEMBLANCE
from .record_tables.record_schemas import BAND, DISTANCE_SCHEMA, EXPECTED_SCHEMA, SOURCE_SCHEMA
from .record_tables.records import evenly_spaced

_MOST_EXPECTED = 400_000


def _player_values(outcome: Outcome) -> list[dict[str, Any]]:
    listed = outcome.players[:MOST_PLAYERS]
    hostile = any(p.conduct is not None for p in listed)
    return [{name: v for name, v in row.items() if hostile or name != "conduct"} for row in outcome_rows(listed)]


def _resemblance_values(outcome: Outcome) -> dict[str, Any] | None:
    found = None if outcome.examiner is None else resemblance_of(outcome.examiner.game, outcome.after)
    return None if found is None else found.as_json()


def _quality_values(outcome: Outcome) -> dict[str, Any] | None:
    return None if outcome.table_quality is None else outcome.table_quality.as_json()


def _expected_table(outcome: Outcome) -> pa.Table | None:
    """Returns the table `expected`. Its times are subsampled, so that it has at most about 400,000 rows."""
    replay = outcome.prediction.replay
    if replay is None:  # as for a game of arrays, whose millions of players must not be listed
        return None
    names = ["", *(str(player.player) for player in outcome.players)]
    times = np.array([record.time for record in outcome.trace], np.float64)
    at = evenly_spaced(len(times), max(2, _MOST_EXPECTED // len(names)))
    bands = [replay.band(number) for number in (None, *range(len(outcome.players)))]
    columns = {name: np.stack([band[k][at] for band in bands], axis=1).reshape(-1) for k, name in enumerate(BAND)}
    return pa.table({"time": np.repeat(times[at], len(names)), "player": names * len(at), **columns}, EXPECTED_SCHEMA)


def distances_to_expected(outcome: Outcome) -> pa.Table | None:
    """Returns the table `surprises`, which compares each player's generated and expected class distributions.

    The table holds the total variation distance between the two distributions at each measurement. The result is None
    if the run has no expected class distributions.
    """
    rows = [
        {"time": measurement.time, "player": str(player), "total_variation": distance}
        for measurement in outcome.measurements
        if measurement.distance_to_expected
        for player, distance in zip(measurement.players, measurement.distance_to_expected, strict=True)
    ]
    return pa.Table.from_pylist(rows, DISTANCE_SCHEMA) if rows else None


def _source_table(outcome: Outcome) -> pa.Table | None:
    sources = outcome._sources
    return pa.table(sources.columns(), SOURCE_SCHEMA) if isinstance(sources, SourceShares) else None


RESULTS: dict[str, Callable[[Outcome], Any]] = {
    "summary.json": Outcome.summary,
    "diagnosis.json": lambda outcome: Presentation(outcome).diagnosis_values(),
    "players.json": _player_values,
    "expected.parquet": _expected_table,
    "surprises.parquet": distances_to_expected,
    "sources.parquet": _source_table,
    RESEMBLANCE: _resemblance_values,
    QUALITY: _quality_values,
}
"""A mapping from the name of each result file to the function that computes its content from the outcome.

The files are written in this order. If a function returns None, its file is not written.
"""
