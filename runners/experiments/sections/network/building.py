"""Builds the simulated network of an experiment."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import fields, replace
from typing import Any

from .....games.exchange.settings import SERVER
from .....topology._support.roles import Roles
from .....topology._support.units import time_text
from .....topology._support.values.mappings import by_key, only, without
from .....topology.formats.assembly import plain_name
from ....engines.base import BaseEngine
from ....engines.cluster.engine import Cluster
from ....engines.local.engine import Virtual
from ....network.assignment import Assignment, assigned_pairs
from ....network.routes import Routes
from ....network.settings import Link, Network, Partition
from ....network.sites import SiteOptions, Sites, read_sites
from ...experiment import Experiment, ExperimentError
from ..data.players import names_in
from ..player_names import PlayerNames
from ..section import given
from .events import network_events
from .keys import SitesSection
from .timeline import Timeline, read_timeline


def build_network(experiment: Experiment, players: Sequence[Hashable], timeline: Timeline | None = None) -> Network:
    """Builds the network of an experiment, and resolves the names of its players."""
    section, timeline = experiment.network, timeline or read_timeline(experiment)
    names = names_in(experiment, players)
    sites = _routes(section.sites, names)
    speed = names.by_player(section.speed, "network.speed")
    if experiment.play.exchange != "data" or repr(SERVER) in repr(section):
        names = _with_server(names)
    link_keys = [one.name for one in fields(Link)]
    link = Link(**{name: getattr(section, name) for name in link_keys})
    links = {}
    ends = names.of_edges([name for edge in section.edges for name in (edge.sender, edge.listener)], "network.edges")
    for edge in section.edges:
        links[ends[edge.sender], ends[edge.listener]] = replace(link, **only(given(edge), link_keys))
    partitions = []
    for partition in section.partitions:
        members = [name for group in partition.groups for name in group]
        nodes = dict(zip(members, names.nodes(members, "network.partitions"), strict=True))
        groups = tuple(frozenset(nodes[name] for name in group) for group in partition.groups)
        partitions.append(Partition(partition.start, partition.end, groups))
    return Network(
        compute=section.compute,
        speed=speed,
        link=link,
        links=links,
        churn=section.churn,
        link_churn=section.link_churn,
        events=network_events(experiment, names, timeline),
        partitions=tuple(partitions),
        routes=sites,
        uplink=_of_each(section.uplink, names, "network.uplink"),
        downlink=_of_each(section.downlink, names, "network.downlink"),
        message_size=section.message_size,
        read_at=section.read_at,
        example_time=section.example_time,
        in_seconds=section.in_seconds or bool(timeline.in_seconds),
    )


def network_notes(experiment: Experiment, engine: BaseEngine) -> list[str]:
    """Returns notes on the sites of the simulated network, and on the meaning of numbers without a unit."""
    network = engine.network if isinstance(engine, Virtual | Cluster) else None
    if network is None:
        return []
    notes = [] if network.routes is None else list(network.routes.notes)
    if network.in_seconds:
        notes.append(
            "numbers without a unit are seconds and bytes per second, and a move takes "
            f"{time_text(network.compute.average)} (network.compute)"
        )
    if network.example_time and experiment.model.personal.training == "continual" and experiment.privacy.has_budget:
        notes.append("continual training takes no time under a privacy budget")
    return notes


def _with_server(names: PlayerNames) -> PlayerNames:
    """Adds the server, which a network may name whether or not the exchange method has one."""
    return names if SERVER in names.players else replace(names, players=[*names.players, SERVER])


def _routes(section: SitesSection, names: PlayerNames) -> Routes | None:
    if section.file is None and not section.regions:
        return None
    options = section.model_dump(exclude={"file", "regions", "if_missing", "columns", "assignment", "seed"})
    if isinstance(section.assignment, dict) and SERVER in section.assignment:
        names = _with_server(names)
    roles = Roles(section.columns, "network.sites.columns")
    try:
        found = read_sites(section.file or section.regions, SiteOptions(**options, roles=roles))
        return Routes._placed(found, names.players, _assignment(section.assignment, names, found), section.seed)
    except ValueError as error:
        raise ExperimentError(f"network.sites: {error}") from None


def _assignment(given: Assignment, names: PlayerNames, found: Sites) -> Assignment:
    """Returns the assignment of players to the locations of a network, with their nodes in place of their sites."""
    if isinstance(given, Mapping):
        pairs = list(assigned_pairs(given))
        players = [player for player, _ in pairs if player != "default"]
        nodes = dict(zip(players, names.nodes(players, "the assignment"), strict=True))
        return by_key((location, str(nodes.get(player, player))) for player, location in pairs)
    if given in ("auto", "name") and found.names and len(names.sites) == len(names.players):
        locations = set(map(plain_name, found.names))
        if locations.issuperset(map(plain_name, names.sites)):
            return {str(player): site for site, player in names.sites.items()}
    return given


def _of_each(given: float | dict[str, float] | None, names: PlayerNames, key: str) -> float | dict[Any, float] | None:
    """Converts a mapping keyed by player name to a mapping keyed by graph node.

    The entry `default` is applied to every player that is not named. A value that is not a mapping is returned
    unchanged.
    """
    if not isinstance(given, dict):
        return given
    named = names.by_player(without(given, "default"), key)
    return dict.fromkeys(names.players, given["default"]) | named if "default" in given else named
