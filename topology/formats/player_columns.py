"""Finds the two columns of a table that name the ends of an edge."""

import re
from collections.abc import Sequence
from itertools import pairwise
from typing import TypeAlias

from .._support.roles import PLAYER_WORDS, Roles, column_text, joined, name_words

_Pair: TypeAlias = tuple[int, int]

_FROM = re.compile(
    "from|source|sender|src|tail|start|speaker|origin|orig|giver|supplier|exporter|von|quelle|absender|ursprung|"
    "herkunft|ausgang|de|depuis|origine|emetteur|expediteur|desde|origen|fuente|emisor|da|sorgente|mittente|origem|van|"
    "bron|fra|kilde|od|zrodlo|who|wer|qui|quien|chi|ego"
)
_TO = re.compile(
    "to|target|listener|receiver|recipient|dst|dest|destination|head|end|taker|importer|nach|zu|ziel|empfaenger|"
    "empfanger|a|vers|cible|recepteur|destinataire|hasta|hacia|destino|objetivo|receptor|verso|destinazione|"
    "destinatario|para|naar|doel|til|mal|do|cel|whom|wen|wem|alter"
)
"""Common names of the sender column (`_FROM`) and the receiver column (`_TO`), without accents."""
_PAIRS = (("1", "2"), ("a", "b"), ("x", "y"), ("i", "j"), ("u", "v"), ("0", "1"), ("one", "two"))
"""The pairs of suffixes that mark two player columns without giving a direction.

Examples are the columns node1 and node2, or hospital_a and hospital_b.
"""
_IDENTIFIERS = PLAYER_WORDS | {"id", "name", "person", "vertex"}


def header_ends(words: Sequence[str]) -> tuple[int, int] | None:
    """Returns the positions of the sender and receiver columns, or None if the names do not identify them."""
    parts = [name_words(word) for word in words]
    speakers = [k for k, name in enumerate(parts) if any(map(_FROM.fullmatch, name))]
    listeners = [k for k, name in enumerate(parts) if any(map(_TO.fullmatch, name)) and k not in speakers[:1]]
    if speakers and listeners:
        return speakers[0], listeners[0]
    for k, (one, other) in enumerate(pairwise(parts)):
        if one[:-1] and one[:-1] == other[:-1] and (one[-1], other[-1]) in _PAIRS:
            return k, k + 1
    return None


def named_ends(header: Sequence[str], places: Sequence[int]) -> tuple[int, int] | None:
    """Returns the positions of the two columns whose names mark them as players, such as i and j.

    Only the columns in `places` are considered. The result is None if there is no such pair.
    """
    if ends := header_ends([header[k] for k in places]):
        return places[ends[0]], places[ends[1]]
    return next(((j, i) for j, i in pairwise(places) if (header[j].casefold(), header[i].casefold()) in _PAIRS), None)


def names_direction(sender: str, receiver: str) -> bool:
    """Returns whether two column names state a direction, as `from` and `to` do, and `x1` and `x2` do not."""
    return any(map(_FROM.fullmatch, name_words(sender))) and any(map(_TO.fullmatch, name_words(receiver)))


def checked_ends(
    where: str, header: Sequence[str], rows: Sequence[Sequence[str]], free: Sequence[int], first: _Pair, roles: Roles
) -> _Pair:
    """Compares the pair of columns `first` with the other pairs among the columns `free`, and returns the players.

    A table may describe both ends of an edge by several pairs, such as id1, id2 and age1, age2. The players are the
    pair that is named like players, or else the pair whose values determine those of all other pairs. If there is
    no such pair, `first` is kept if it precedes the others and has few self-loops.

    Raises:
        RoleError: neither the names nor the values identify one pair.
    """
    stems = _pairs(header, free)
    paired = {k for pair in stems for k in pair}
    if paired.isdisjoint(first):
        stems[first] = () if first == header_ends(header) else None
    if paired.isdisjoint(free[:2]) and overlap(*(joined(rows, [k]) for k in free[:2])) >= 1 / 3:
        stems.setdefault((free[0], free[1]), None)
    named = [pair for pair, stem in stems.items() if stem is not None and set(stem) <= _IDENTIFIERS]
    if first in named or list(stems) == [first]:
        return first
    cells = {pair: joined(rows, pair[:1]) + joined(rows, pair[1:]) for pair in stems}
    keys = [pair for pair in stems if all(determines(cells[pair], other) for other in cells.values())]
    if first in keys:
        return first
    keys = [pair for pair in keys if len(set(cells[pair])) <= len(rows)]  # Unique values determine anything.
    directed = [pair for pair in stems if any(map(_FROM.fullmatch, name_words(header[pair[0]])))]
    plausible = first == min(directed or stems) and rarely_equal(*(joined(rows, [k]) for k in first))
    if found := [pair for pair in named if pair in keys]:
        return found[0]
    if plausible and not keys and (directed or not named):
        return first
    if len(named) == 1 or (keys and not plausible):
        return (named if len(named) == 1 else keys)[0]
    pairs = sorted(stems)
    senders, receivers = (column_text(places, header) for places in zip(*pairs[:2], strict=True))
    raise roles.unclear(
        f"{where} may have the players in the columns {' or '.join(column_text(pair, header) for pair in pairs)}, "
        "or in several of them together",
        f"from: {senders}, to: {receivers}",
    )


def overlap(one: Sequence[str], other: Sequence[str]) -> float:
    """Returns the Jaccard index of the values of two columns."""
    return len(set(one) & set(other)) / len({*one, *other})


def determines(one: Sequence[str], other: Sequence[str]) -> bool:
    """Returns whether rows that agree in the first column always agree in the second."""
    return len(set(zip(one, other, strict=True))) == len(set(one))


def rarely_equal(one: Sequence[str], other: Sequence[str]) -> bool:
    """Returns whether two columns agree in at most 5 % of the rows, as the ends of edges do."""
    return 20 * sum(map(str.__eq__, one, other)) <= len(one)


def _pairs(header: Sequence[str], free: Sequence[int]) -> dict[_Pair, tuple[str, ...] | None]:
    """Returns the pairs of columns whose names differ only in the mark of an end, each with their common words."""
    words = {k: tuple(name_words(header[k])) for k in free}
    places = {name: k for k, name in words.items()}
    receivers = {
        tuple(word for word in name if not _TO.fullmatch(word)): k
        for k, name in reversed(words.items())
        if any(map(_TO.fullmatch, name))
    }
    pairs: dict[_Pair, tuple[str, ...] | None] = {}
    for k, name in words.items():
        stem = tuple(word for word in name if not _FROM.fullmatch(word))
        if stem != name and stem in receivers:
            pairs[k, receivers[stem]] = stem
        elif name not in ((), ("x",)) and (other := (*name[:-1], dict(_PAIRS).get(name[-1], ""))) in places:
            pairs[k, places[other]] = name[:-1]
    return pairs
