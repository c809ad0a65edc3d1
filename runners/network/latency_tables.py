"""Reads a table of latencies: a matrix with or without the names of its sites, or a list of pairs."""

import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...topology._support.input_files import InputFile
from ...topology._support.roles import Roles, RoleTable
from ...topology._support.tables import read_table, without_margins
from ...topology.formats.assembly import usual_spellings
from ...topology.formats.matrix_tables import matrix_in
from .time_column import parse_durations

MOST_SITES = 5_000
"""The limit on the number of sites in a list or a map, from which a dense matrix is built."""

_ROLES = ("from", "to", "latency")


class LatencyTable(NamedTuple):
    """The content of a latency matrix or list.

    Arguments:
        names: the names of the sites, or None.
        values: `[sites, sites]`, the latency from each site to each site, or NaN if it was not measured.
        in_seconds: whether the latencies are in seconds.
        notes: remarks on how the file was read.
    """

    names: Sequence[str] | None
    values: NDArray[np.float64]
    in_seconds: bool
    notes: tuple[str, ...] = ()


def read_latencies(file: InputFile, roles: Roles, unit: str | None = None) -> LatencyTable:
    """Reads a matrix of latencies, or a list with two sites and a latency in each line.

    An empty cell is a latency that was not measured. `unit` applies to numbers that have none.

    Raises:
        ValueError: the file cannot be read or is too large, its layout is unclear, or a latency is invalid.
    """
    cells = without_margins(read_table(file, header=False, comments="#", ragged=True))
    if cells.frame.empty:
        raise ValueError(f"{file} holds no latencies, expected a square matrix or a list of pairs")
    matrix = None if roles.columns else matrix_in(str(file), cells)
    if matrix is None:
        return _of_list(str(file), RoleTable(cells, roles, _ROLES), roles.long_form("latency").get("unit", unit))
    times = parse_durations(matrix.entries._replace(title=f"{cells.title} {cells.texts(1)[0][0]}"), unit)
    for k in np.flatnonzero((times.values < 0) | np.isinf(times.values)).tolist():
        raise matrix.entries.error(k, "a finite time of at least 0; leave the cell empty if none was measured")
    return LatencyTable(matrix.names, times.values.reshape(math.isqrt(len(times.values)), -1), times.kind != "plain")


def _of_list(source: str, table: RoleTable, unit: str | None) -> LatencyTable:
    """Builds the matrix of a list. A pair that was measured several times gets the median.

    An empty or negative latency is a failed measurement. Numbered sites are sorted, and others keep their order.
    """
    import pandas as pd

    if not table.header and len(table.free) + len(table.places) == len(_ROLES):
        table.assign(_ROLES, table.free)
    table.require(*_ROLES)
    column = table["latency"]
    times = parse_durations(column._replace(name=column.name.lower().removesuffix("min")), unit)  # It is a minimum.
    pairs = pd.DataFrame({"from": table["from"].cells, "to": table["to"].cells, "latency": times.values})
    spelling = usual_spellings([*pairs["from"], *pairs["to"]])
    pairs[["from", "to"]] = pairs[["from", "to"]].map(spelling.get)
    for k in np.flatnonzero((pairs["from"] == "") | (pairs["to"] == "") | np.isinf(times.values)).tolist():
        raise ValueError(f"{table.place(k)} is incomplete, expected two sites and a finite latency")
    pairs = pairs[times.values >= 0]
    sites = list(dict.fromkeys(pairs[["from", "to"]].to_numpy().ravel()))
    if not 0 < len(sites) <= MOST_SITES:
        raise ValueError(f"{source} has latencies of {len(sites):,} sites, expected 1 to {MOST_SITES:,}")
    if all(map(str.isdecimal, sites)):
        sites.sort(key=int)
    medians = pairs.pivot_table("latency", "from", "to", aggfunc="median").reindex(index=sites, columns=sites)
    note = f"{source} lists {len(pairs):,} measurements between {len(sites):,} sites, {table.note}"
    return LatencyTable(sites, np.array(medians, np.float64), times.kind != "plain", (note,))
