"""Reads latencies from a table with one line for each measurement between two sites."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...games.data.preprocessing.columns.columns import Table
from ...games.data.preprocessing.columns.number_cells import is_gap
from ...topology._support.roles import Places, Roles, column_text, joined, name_words
from ...topology._support.time_cells import is_time
from ...topology.formats.assembly import is_number
from ...topology.formats.player_columns import checked_ends, named_ends, overlap
from .time_column import cell_text, parse_durations

MOST_SITES = 5_000
"""The limit on the number of sites in a list or an incomplete matrix, from which a dense matrix is built."""

_WIDEST = 10
"""A wider table in which no column is named like a site is a damaged matrix rather than a list."""

_SAMPLE = 1_000
_LATENCY_WORDS = frozenset(("latency", "latencies", "delay", "rtt", "ping", "latenz", "ms"))
_CENTRE_WORDS = frozenset(("avg", "average", "mean", "median", "50"))
_SPREAD_WORDS = frozenset(("min", "max", "std", "stddev", "mdev", "jitter", "count", "loss"))


class LatencyTable(NamedTuple):
    """The content of a latency matrix or list.

    Arguments:
        names: the names of the sites, or None.
        values: the latencies, `[sites, sites]`. Entry (i, j) is the latency from site i to site j, and is NaN if a file
            has no measurement for it.
        timed: a boolean matrix, `[sites, sites]`, that marks the cells that were written with a unit. The values of
            these cells are in seconds.
        notes: remarks on what was skipped or guessed while reading.
    """

    names: tuple[str, ...] | None
    values: NDArray[np.float64]
    timed: NDArray[np.bool_]
    notes: tuple[str, ...] = ()


def list_columns(source: str, table: Table, header: Sequence[str], roles: Roles) -> Places | None:
    """Returns the columns `from`, `to` and `latency` of a list, or None if no two columns name sites.

    Raises:
        RoleError: a named column does not exist, or the column of latencies is ambiguous.
    """
    length, width = table.frame.shape
    sample = table.frame.iloc[np.linspace(0, length - 1, min(length, _SAMPLE)).astype(int)]
    rows = [[cell_text(cell) for cell in row] for row in sample.astype(object).fillna("").to_numpy().tolist()]
    places = roles.find(source, header, width)
    free = sorted(set(range(width)).difference(*places.values()))
    if "from" not in places:
        if width < 3 or len(free) < 2:
            return None
        ends = named_ends(header, free) if header else None
        if ends is not None:
            ends = checked_ends(source, header, rows, free, ends, roles)
        j, i = ends or free[:2]
        senders, receivers = joined(rows, [j]), joined(rows, [i])
        measured = any(is_number(cell) and not cell.isdecimal() for cell in senders + receivers)
        unnamed = ends is None and (
            overlap(senders, receivers) < 1 / 3 or (length <= width + 1 and is_number(rows[0][i]))
        )
        if measured or unnamed or (ends is None and len(free) > _WIDEST):
            return None
        places, free = {"from": (j,), "to": (i,)} | places, [k for k in free if k not in (j, i)]
    if "latency" not in places:
        numeric = [k for k in free if any(map(is_time, joined(rows, [k])))]
        found = _latency_columns(header, numeric) if header else numeric
        if len(found) != 1:
            raise roles.unclear(
                f"{source} lists pairs of sites, but it is unclear which column holds their latencies",
                f"latency: {column_text((found or numeric or [2])[:1], header)}",
            )
        places["latency"] = (found[0],)
    return places


def read_list(source: str, table: Table, header: Sequence[str], places: Places, roles: Roles) -> LatencyTable:
    """Builds the latency matrix of a list. A pair that was measured several times gets the median.

    An empty or negative latency is a failed measurement. Numbered sites are sorted, and others keep their order.
    """
    import pandas as pd

    senders, receivers, cells = (_texts(table, places[role]) for role in ("from", "to", "latency"))
    for row in np.flatnonzero((senders == "") | (receivers == ""))[:1].tolist():
        raise ValueError(f"{table.place(row)} lacks a site, expected two sites and a latency")
    codes, distinct = pd.factorize(cells)
    filled = [k for k, cell in enumerate(distinct) if not is_gap(cell)]
    name = " ".join(word for word in name_words(column_text(places["latency"], header)) if word != "min")  # not minutes
    parsed = parse_durations(
        distinct[filled].tolist(),
        lambda k: table.place(int(np.argmax(codes == filled[k]))),
        name=name,
        unit=roles.unit("latency"),
        alike=True,
    )
    times = np.full(len(distinct), np.nan)
    times[filled] = parsed.values
    if not (valid := times[codes] >= 0).any():
        raise ValueError(f"{source} holds no latencies, expected one of at least 0 for each pair of sites")
    ends, sites = pd.factorize(np.column_stack([senders[valid], receivers[valid]]).ravel())
    if (n := len(sites)) > MOST_SITES:
        raise ValueError(f"{source} has {n:,} sites, expected at most {MOST_SITES:,}; use a part of it")
    medians = pd.Series(times[codes[valid]]).groupby(ends[::2] * n + ends[1::2]).median()
    values = np.where(np.eye(n, dtype=np.bool_), 0.0, np.nan)
    values.flat[medians.index.to_numpy()] = medians.to_numpy()
    order = np.argsort(list(map(float, sites)), kind="stable") if all(map(str.isdecimal, sites)) else np.arange(n)
    note = f"{source} lists {len(medians):,} pairs of {n:,} sites, {roles.note(places, header)}"
    note += "; repeated measurements are replaced by their median" * (len(medians) < int(valid.sum()))
    note += f"; {(~valid).sum():,} empty or negative latencies are skipped" * (not valid.all())
    timed = np.full((n, n), parsed.kind != "plain")
    return LatencyTable(tuple(sites[order]), values[np.ix_(order, order)], timed, (*table.notes, note))


def _latency_columns(header: Sequence[str], numeric: Sequence[int]) -> list[int]:
    """Returns the columns that are named like a typical latency. An average is preferred to other latencies."""
    words = {k: set(name_words(header[k])) for k in numeric}
    called = [k for k in numeric if words[k] & _LATENCY_WORDS or words[k] <= _CENTRE_WORDS | {"p"}]
    return [k for k in called if words[k] & _CENTRE_WORDS] or [k for k in called if not words[k] & _SPREAD_WORDS]


def _texts(table: Table, places: Sequence[int]) -> NDArray[Any]:
    """Returns the cells of a role as text. Equal cells share one string, as a list may have millions of lines."""
    import pandas as pd

    parts = []
    for k in places:
        codes, distinct = pd.factorize(table.frame.iloc[:, k])
        parts.append(np.array([*map(cell_text, distinct.tolist()), ""], object)[codes])
    return parts[0] if len(parts) == 1 else np.array(joined(list(zip(*parts, strict=True)), range(len(parts))), object)
