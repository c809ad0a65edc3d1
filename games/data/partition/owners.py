"""Gives each player its rows in a data set that names the owner of each row."""

from collections.abc import Collection, Iterator, Sequence
from statistics import mode

import numpy as np

from ....topology._support.notes import Note
from ....topology._support.phrases import Detail
from ....topology._support.values.mappings import without
from ....topology.graph import name_some
from ..dataset import Dataset, rows_by_owner
from ..errors import abridged
from ..preprocessing.columns.columns import key_of
from ..spec import DataSpec, Source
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
    A new run accepts that only for numbered players; see `site_findings`.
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
    exact = set(owners)
    alike = {key_of(owner): owner for owner in owners}
    matches = [player if player in exact else alike.get(key_of(player)) for player in players]
    lacking = [player for player, owner in zip(players, matches, strict=True) if owner is None]
    others = sorted(without(dict.fromkeys(owners), *matches), key=natural_key)
    takes_others = not any(matches) or _are_numbered(players)
    if lacking and not (takes_others and len(others) == len(lacking)):
        hint = f" and its rows of {name_some(others)} belong to no player;" if others else ""
        raise SplitError(
            f"data set {dataset.name!r} has no rows of {name_some(lacking)},{hint} spell the names alike in graph and "
            f"table, or give the graph as many players as there are sites, as with topology.arguments.n={len(owners)}"
        )
    remaining = iter(others)
    found = [next(remaining) if owner is None else owner for owner in matches]
    if len(set(found)) < len(found):
        raise SplitError(f"several players are called {mode(found)!r}, ignoring letter case; rename them")
    return found


def in_order_of_owners(shards: list[Shard], players: Sequence[str]) -> list[Shard]:
    """Gives the players 0, 1, … the rows of the first, the second, … owner, as the rows of a matrix are meant.

    Other players keep their rows. The rows are divided before, so an owner holds out the same ones on any graph.
    """
    if not _are_numbered(players):
        return shards
    by_owner = {str(shard.owner): shard for shard in shards}
    owners = sorted_sites(by_owner)
    return [by_owner[owners[int(player)]] for player in players]


def sorted_sites(sites: Collection[str]) -> list[str]:
    """Returns sites in the order in which they get the nodes 0, 1, …."""
    try:
        return sorted(sites, key=float)  # Natural order knows neither signs nor decimals.
    except ValueError:
        return sorted(sites, key=natural_key)


def site_findings(
    spec: DataSpec, sources: Sequence[Source], datasets: Sequence[Dataset], dropped: Collection[str]
) -> Iterator[Note]:
    """Finds named players that match no site, and sites of a user's data that no player gets.

    `dropped` names the nodes that the user has removed from the graph, together with their sites.
    """
    names = [player.name for player in spec.players]
    playing = set(map(key_of, (*names, *dropped)))
    sites: set[str] = set()
    for source, dataset in zip(sources, datasets, strict=True):
        if dataset.owners is None:
            continue
        players = [names[k] for k in source.players]
        owners = owners_of(dataset, players)
        playing.update(map(key_of, owners))
        if not source.is_public:
            sites.update(dataset.owners.tolist())
        are_named = len(players) > 1 and not all(map(str.isdecimal, players))
        if are_named and key_of(players[0]) != key_of(owners[0]):
            yield Note(
                f"the graph has the players {name_some(players)}, but {dataset.name} has the sites "
                f"{name_some(owners)}; name the nodes after the sites, as with networkx.relabel_nodes"
            )
    if lost := sorted((site for site in sites if key_of(site) not in playing), key=natural_key):
        yield Note(
            f"the sites {name_some(lost)} are not in the graph, so no player has their rows; add a node for each, "
            "or remove their rows from the data"
        )


def owner_notes(dataset: Dataset, players: Sequence[str], owners: Sequence[str]) -> list[str]:
    """Returns a note on the site of each player, if the players are not named after the `owners` of their rows."""
    if dataset.owners is None or list(map(key_of, players)) == list(map(key_of, owners)):
        return []
    pairs = abridged([f"site {owner} is node {player}" for player, owner in zip(players, owners, strict=True)], 6)
    note = f"the sites in {dataset.name} get the graph's node numbers: {pairs}"
    is_plain = _are_numbered(players) and set(players).isdisjoint(owners)  # Otherwise, a number may be ambiguous.
    return [Detail(note) if is_plain else note]


def _are_numbered(players: Collection[str]) -> bool:
    return set(players) == set(map(str, range(len(players))))
