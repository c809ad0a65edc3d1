"""Places players on the sites of a physical network."""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import Any, Literal

import numpy as np

from ...topology._support.values.mappings import by_position
from ...topology.formats.assembly import plain_name
from ...topology.graph import name_some
from .sites import Sites

Assignment = Literal["auto", "name", "order", "sample", "even"] | Mapping[Any, Any]
"""How players are placed on sites: the name of a rule, or an explicit mapping; see `Routes.read`."""


def assign_sites(
    sites: Sites, players: Sequence[Hashable], assignment: Assignment, seed: int
) -> tuple[dict[Hashable, int], str]:
    """Returns the index of each player's site, and a sentence that describes the assignment.

    Raises:
        ValueError: a player or a site is unknown, a player has no site, or there are too few or too many sites.
    """
    n = len(players)
    count = len(sites.latency)
    names = [plain_name(str(player)) for player in players]
    own = [plain_name(name) for name in sites.names or ()]
    spellings = {name.casefold(): name for name in own} | {name: name for name in own}
    matches = {name: spellings.get(name) or spellings.get(name.casefold(), name) for name in names}
    if assignment == "name" or (assignment == "auto" and not set(own).isdisjoint(matches.values())):
        assignment = matches
    if isinstance(assignment, Mapping):
        indices = _mapped(sites, names, assignment)
        how = "by name"
    elif assignment == "even":
        indices = [k * count // n for k in range(n)]
        how = "evenly, in order"
    elif assignment == "sample" and n <= count:
        indices = np.random.default_rng(seed).permutation(count)[:n].tolist()
        how = f"at random (seed {seed})"
    elif (assignment == "order" and n <= count) or (assignment == "auto" and n == count):
        indices = list(range(n))
        how = "in order"
    else:
        raise ValueError(
            f"{sites.source} has {count} sites for {n} players, and the assignment is {assignment!r}; set it to even "
            "so that players share sites, to sample or order to use some sites, or to a mapping from players to sites"
        )
    note = f"{n} players are placed on {len(set(indices))} of the {count} sites of {sites.source}, {how}"
    return dict(zip(players, indices, strict=True)), note


def assigned_pairs(assignment: Mapping[Any, Any]) -> Iterator[tuple[str, str]]:
    """Yields each player with its site, from a mapping that has sites by player or lists of players by site."""
    for key, value in assignment.items():
        if isinstance(value, list | tuple):
            yield from ((str(player), str(key)) for player in value)
        else:
            yield str(key), str(value)


def _mapped(sites: Sites, players: Sequence[str], assignment: Mapping[Any, Any]) -> list[int]:
    """Returns the position of each player's site. Sites without names are numbered from 0."""
    index = by_position(plain_name(str(name)) for name in sites.names or range(len(sites.latency)))
    known = {*players, "default"}
    positions: dict[str, int] = {}
    for given, site in assigned_pairs(assignment):
        player = plain_name(given)
        position = index.get(plain_name(site))
        if position is None:
            raise ValueError(f"{sites.source} has no site {site!r}; its sites are {name_some(index)}")
        if player not in known or positions.setdefault(player, position) != position:
            raise ValueError(f"the assignment names player {player!r}, expected one site each for {name_some(players)}")
    if "default" not in positions and (lacking := [name for name in players if name not in positions]):
        raise ValueError(f"the assignment has no site for players {name_some(lacking)}; add them, or a `default`")
    return [positions[name if name in positions else "default"] for name in players]
