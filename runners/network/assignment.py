"""Places players on the sites of a physical network."""

from collections.abc import Hashable, Mapping, Sequence
from typing import Any, Literal, TypeAlias

import numpy as np

from ...topology._support.names import did_you_mean
from ...topology.formats.assembly import plain_name
from ...topology.graph import name_some
from .sites import Sites

Assignment: TypeAlias = Literal["auto", "name", "order", "sample", "even"] | Mapping[Any, Any]
"""How players are placed on sites: the name of a rule, or an explicit mapping; see `Routes.read`."""


def assign_sites(
    sites: Sites, players: Sequence[Hashable], assignment: Assignment, seed: int
) -> tuple[dict[Hashable, int], str]:
    """Returns the index of each player's site, and a sentence that describes the assignment.

    Raises:
        ValueError: a player or a site is unknown, a player has no site, or there are too few or too many sites.
    """
    n, count = len(players), len(sites.latency)
    if assignment == "auto":
        by_name = {plain_name(str(player)) for player in players} & set(map(plain_name, sites.names or ()))
        assignment = "name" if by_name else "auto"
    if isinstance(assignment, Mapping):
        indices, how = _mapped(sites, players, assignment), "as listed"
    elif assignment == "name":
        indices, how = _indices(sites, [str(player) for player in players]), "by name"
    elif assignment == "even":
        indices, how = [k * count // n for k in range(n)], "evenly, in order"
    elif assignment not in ("auto", "order", "sample"):
        raise ValueError(f"assignment is {assignment!r}, expected auto, name, order, sample, even or a mapping")
    elif n > count or (n < count and assignment == "auto"):
        remedy = "even, so that players share sites" if n > count else "sample or order, to use some of the sites"
        raise ValueError(
            f"{sites.source} has {count} sites, expected one for each of the {n} players; set the assignment to "
            f"{remedy}, or to a mapping from players to sites"
        )
    elif assignment == "sample":
        indices, how = np.random.default_rng(seed).permutation(count)[:n].tolist(), f"at random (seed {seed})"
    else:
        indices, how = list(range(n)), "in order"
    note = f"{n} players are placed on {len(set(indices))} of the {count} sites of {sites.source}, {how}"
    return dict(zip(players, indices, strict=True)), note


def assigned_pairs(assignment: Mapping[Any, Any]) -> list[tuple[str, str]]:
    """Returns each player with its site, from a mapping that has sites by player or lists of players by site."""
    pairs = []
    for key, value in assignment.items():
        if isinstance(value, list | tuple):
            pairs += [(str(player), str(key)) for player in value]
        else:
            pairs.append((str(key), str(value)))
    return pairs


def _mapped(sites: Sites, players: Sequence[Hashable], assignment: Mapping[Any, Any]) -> list[int]:
    site_of: dict[str, str] = {}
    for player, site in assigned_pairs(assignment):
        if site_of.setdefault(plain_name(player), site) != site:
            raise ValueError(f"the assignment puts player {player} on two sites, expected one")
    names = [plain_name(str(player)) for player in players]
    if strangers := sorted(site_of.keys() - {*names, "default"}):
        raise ValueError(f"the assignment names player {strangers[0]!r}; the players are {name_some(players)}")
    if "default" not in site_of and (lacking := [name for name in names if name not in site_of]):
        raise ValueError(f"the assignment has no site for players {name_some(lacking)}; add them, or a `default`")
    return _indices(sites, [site_of[name if name in site_of else "default"] for name in names])


def _indices(sites: Sites, wanted: Sequence[str]) -> list[int]:
    """Returns the positions of the sites with these names. Sites without names are numbered from 0."""
    names = sites.names or [str(k) for k in range(len(sites.latency))]
    index = {plain_name(name): k for k, name in enumerate(names)}
    for name in wanted:
        if plain_name(name) not in index:
            hint = did_you_mean(name, names) or "correct the name, or change the assignment"
            raise ValueError(f"{sites.source} has no site {name!r}; its sites are {name_some(names)}; {hint}")
    return [index[plain_name(name)] for name in wanted]
