"""Gives each player its rows in a data set that names the owner of each row."""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence

import numpy as np

from ....topology._support.phrases import Detail
from ....topology.graph import name_some
from ..dataset import Dataset, rows_by_owner
from ..errors import abridged
from ..preprocessing.columns.columns import key_of
from .shards import Shard, random_shard
from .splits import SplitError, natural_key


def split_by_owner(
    dataset: Dataset, players: Sequence[str], rng: np.random.Generator, *, holdout_fraction: float = 0.2
) -> list[Shard]:
    """Gives each player its rows according to `Dataset.owners`, and holds out some, also with missing values.

    Raises:
        SplitError: the names of players and owners cannot be matched; see `owners_of`.
    """
    owners = owners_of(dataset, players)
    rows = rows_by_owner(dataset)
    return [random_shard(dataset, rows[owner], holdout_fraction, rng, owner) for owner in owners]


def owners_of(dataset: Dataset, players: Sequence[str]) -> list[str]:
    """Matches each player to an owner of rows in `Dataset.owners`, and returns the owners in the players' order.

    Players and owners are matched by name. The comparison ignores case, surrounding spaces and Unicode normalisation.
    If no name matches at all, the owners are assigned to the players in natural sort order (clinic 9 before clinic 10).
    If the players are numbered from 0, and there are as many owners, the same applies to those without a match. Of the
    sites 1, 2 and 3, player 0 gets site 3, so that no number means one player and another player's site.

    Raises:
        SplitError: a player is left without an owner, or several players match the same owner.

    >>> data = Dataset.of({"site": ["OSLO", "Rome", "Rome"], "level": [1.5, 2.5, 3.5]}, player="site")
    >>> owners_of(data, ["Rome", "Oslo"]), owners_of(data, ["0", "1"])
    (['Rome', 'OSLO'], ['OSLO', 'Rome'])
    """
    assert dataset.owners is not None  # checked by the caller
    owners = list(dict.fromkeys(dataset.owners.tolist()))
    names = set(owners)
    alike = {key_of(owner): owner for owner in owners}
    matches = [player if player in names else alike.get(key_of(player)) for player in players]
    if not any(matches):
        if len(owners) != len(players):
            raise SplitError(
                f"data set {dataset.name!r} has rows of {len(owners)} players ({name_some(owners)}), and the graph has "
                f"{len(players)} ({name_some(players)}); give the graph the same names, or as many players, as with "
                f"topology.arguments.n={len(owners)}"
            )
        return sorted(owners, key=natural_key)
    lacking = [player for player, owner in zip(players, matches, strict=True) if owner is None]
    if lacking:
        matched = set(matches)
        others = [owner for owner in owners if owner not in matched]
        if _are_numbered(players) and len(others) == len(lacking):
            remaining = iter(sorted(others, key=natural_key))
            return [next(remaining) if owner is None else owner for owner in matches]
        hint = f" and its rows of {name_some(others)} belong to no player;" if others else ""
        raise SplitError(
            f"data set {dataset.name!r} has no rows of {name_some(lacking)},{hint} spell the names alike in graph and "
            "table, or leave out players without rows"
        )
    twice = [owner for owner, count in Counter(matches).items() if count > 1]
    if twice:
        raise SplitError(f"several players are called {name_some(twice)}, ignoring letter case; rename them")
    return [str(owner) for owner in matches]


def in_order_of_owners(shards: list[Shard], players: Sequence[str]) -> list[Shard]:
    """Gives the players 0, 1, … the rows of the first, the second, … owner, as the rows of a matrix are meant.

    Other players keep their rows. The rows are divided before, so an owner holds out the same ones on any graph.
    """
    if not _are_numbered(players):
        return shards
    by_owner = {str(shard.owner): shard for shard in shards}
    try:
        owners = sorted(by_owner, key=float)  # Natural order knows neither signs nor decimals.
    except ValueError:
        owners = sorted(by_owner, key=natural_key)
    return [by_owner[owners[int(player)]] for player in players]


def owner_notes(dataset: Dataset, players: Sequence[str], owners: Sequence[str] | None = None) -> list[str]:
    """Returns notes that tell the user how a table's owners were matched to the players.

    One note reports owners that were assigned to players with other names. Another reports rows that belong to no
    player. `owners` are those that the players have got, by default `owners_of` them.
    """
    if dataset.owners is None:
        return []
    counts = Counter(dataset.owners.tolist())
    owners = owners or owners_of(dataset, players)
    notes = []
    if not all(key_of(player) == key_of(owner) for player, owner in zip(players, owners, strict=True)):
        notes.append(_assignment_note(dataset.name, dict(zip(players, owners, strict=True))))
    others = sorted(set(counts) - set(owners), key=natural_key)
    if others:
        rows = sum(counts[owner] for owner in others)
        notes.append(f"{rows:,} rows of {name_some(others)} are left out, as no player has that name")
    return notes


def _assignment_note(source: str, owners: Mapping[str, str]) -> str:
    """States the owner of each player. Numbers from 0, as in a generated graph, are not names that failed to match."""
    if _are_numbered(owners):
        pairs = abridged([f"site {owner} is player {player}" for player, owner in owners.items()], 6)
        note = f"the sites in {source} get the graph's player numbers: {pairs}"
        return Detail(note) if owners.keys().isdisjoint(owners.values()) else note  # A number may be ambiguous.
    pairs = name_some([f"{owner} plays as {player}" for player, owner in owners.items()])
    return f"the players' names do not occur in {source}, so owners are assigned in order: {pairs}"


def _are_numbered(players: Collection[str]) -> bool:
    return set(players) == set(map(str, range(len(players))))
