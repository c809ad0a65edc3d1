"""Distinguishes an edge list from a table of data, for a caller that may have been given either."""

from collections.abc import Sequence

from .._support.roles import Places, Roles, column_text, joined
from .assembly import as_number
from .player_columns import names_direction, overlap, rarely_equal


def check_edges(where: str, header: Sequence[str], rows: Sequence[Sequence[str]], places: Places, roles: Roles) -> None:
    """Calls `Roles.if_like_data` if the columns that were taken for the players look like variables."""
    (j,), (i,) = places["from"], places["to"]
    if roles.if_like_data is None or (abs(i - j) == 1 and names_direction(header[j], header[i])):
        return
    used = {k for one in places.values() for k in one}
    others = sum(bool(name) for k, name in enumerate(header) if k not in used)
    if reason := _objection(joined(rows, [j]), joined(rows, [i]), others, timed=bool(places.get("time"))):
        doubt = roles.unclear(
            f"{where} looks like a table of data: in its columns {column_text((j, i), header)}, "
            f"{reason}. `nashgossip data {where}` describes a table. If it is an edge list, name its players",
            f"from: {column_text((j,), header)}, to: {column_text((i,), header)}",
        )
        counts = {k: len(set(joined(rows, [k]))) for k in range(len(header))}
        # An end that identifies the rows, as the children in a tree do, is a player whatever it is called.
        columns = {header[k]: count for k, count in counts.items() if k not in (j, i) or count < len(rows)}
        roles.if_like_data(str(doubt), columns)


def _objection(one: Sequence[str], other: Sequence[str], others: int, *, timed: bool) -> str | None:
    """Returns why two columns are unlikely to be the ends of edges, or None. `others` columns have no role."""
    numbers = [number for cell in {*one, *other} if (number := as_number(cell)) is not None]
    if 2 * sum(not number.is_integer() for number in numbers) > min(len(set(one)), len(set(other))):
        return "many values are fractions"
    shared = overlap(one, other)
    fewest, most = sorted((len(set(one)), len(set(other))))
    # Pairs repeat in a log of contacts, but its ends are one set of players, or it holds little beside the time.
    if len(set(zip(one, other, strict=True))) < len(one):
        is_log = (shared >= 1 / 2 and (rarely_equal(one, other) or not others)) or (timed and others < 2)
        return None if is_log else "the same pairs recur"
    if numbers and others and fewest > 1 and not timed and shared < 1 / 4:
        return "the numbers have different ranges"
    # Stars, rings and trees can have such a column too, but their ends share names, or there is only one hub.
    is_identifier = most == len(one) and fewest > 1 and shared < (2 / 3 if numbers else 1 / len(one))
    return "one column identifies the rows" if is_identifier and others else None
