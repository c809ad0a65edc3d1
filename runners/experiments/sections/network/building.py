"""Builds the simulated network of an experiment."""

from collections.abc import Hashable, Sequence
from dataclasses import fields, replace
from typing import Any

import numpy as np

from .....games.exchange.settings import SERVER
from .....topology._support.roles import Roles
from .....topology._support.units import bandwidth_text, time_text
from .....topology._support.values.mappings import only, without
from ....engines.base import BaseEngine
from ....engines.cluster.engine import Cluster
from ....engines.local.engine import Virtual
from ....network.routes import Routes
from ....network.settings import Link, Network, Partition
from ...experiment import Experiment, ExperimentError
from ..player_names import by_player, players_named
from ..section import given
from ..topology.file_roles import file_roles
from .events import network_events
from .keys import SitesSection
from .timeline import Timeline, read_timeline


def build_network(experiment: Experiment, players: Sequence[Hashable], timeline: Timeline | None = None) -> Network:
    """Builds the network of an experiment, and resolves the names of its players."""
    section, timeline = experiment.network, timeline or read_timeline(experiment)
    sites = _routes(section.sites, players, file_roles(experiment, section.sites.columns, "network.sites.columns"))
    speed = by_player(section.speed, players, "network.speed")
    if experiment.play.exchange != "data" or repr(SERVER) in repr(section):
        players = _with_server(players)
    link_keys = [one.name for one in fields(Link)]
    link = Link(**{name: getattr(section, name) for name in link_keys})
    links = {}
    for edge in section.edges:
        sender, listener = players_named([edge.sender, edge.listener], players, "network.edges")
        links[sender, listener] = replace(link, **only(given(edge), link_keys))
    partitions = [
        Partition(p.start, p.end, tuple(frozenset(players_named(g, players, "network.partitions")) for g in p.groups))
        for p in section.partitions
    ]
    return Network(
        compute=section.compute,
        speed=speed,
        link=link,
        links=links,
        churn=section.churn,
        link_churn=section.link_churn,
        events=network_events(experiment, players, timeline),
        partitions=tuple(partitions),
        routes=sites,
        uplink=_of_each(section.uplink, players, "network.uplink"),
        downlink=_of_each(section.downlink, players, "network.downlink"),
        message_size=section.message_size,
        read_at=section.read_at,
        example_time=section.example_time,
        in_seconds=section.in_seconds or bool(timeline.in_seconds),
    )


def network_notes(experiment: Experiment, engine: BaseEngine) -> list[str]:
    """Returns notes that describe the simulated network to the user.

    The notes cover the network's sites. If times are in seconds, they also list the main times and bandwidths.
    """
    network = engine.network if isinstance(engine, Virtual | Cluster) else None
    if network is None:
        return []
    notes, text = list[str](), time_text if network.in_seconds else "{:.4g}".format
    if (routes := network.routes) is not None:
        sites = list(routes.sites.values())
        used, counts = np.unique(sites, return_counts=True)
        latency = routes.latency[np.ix_(used, used)][~np.diag(counts == 1)]
        notes += routes.notes
        if latency.size:
            notes[-1] += f"; the median latency is {text(float(np.median(latency)))}, the largest {text(latency.max())}"
    if network.in_seconds:
        default = "" if "compute" in given(experiment.network) else " (network.compute)"
        values = [f"a move takes {text(network.compute.average)}{default}"]
        if network.example_time is not None:
            values.append(_training_text(experiment, network.example_time))
        times = {"the latency": network.link.latency.average, "the deadline": experiment.play.deadline}
        times |= {} if network.churn is None else {"the uptime": network.churn.up, "the downtime": network.churn.down}
        rates = {
            "the bandwidth": network.link.bandwidth,
            "the uplink": network.uplink,
            "the downlink": network.downlink,
        }
        values += [f"{name} is {text(time)}" for name, time in times.items() if time]
        values += [f"{name} is {bandwidth_text(rate)}" for name, rate in rates.items() if isinstance(rate, float)]
        notes.append(f"numbers without a unit are seconds and bytes per second: {', '.join(values)}")
    return notes


def _training_text(experiment: Experiment, example_time: float) -> str:
    if experiment.model.personal.training == "continual" and experiment.privacy.has_budget:
        return "continual training takes no time under a privacy budget"
    return f"training a personal network takes {time_text(example_time)} per example"


def _with_server(players: Sequence[Hashable]) -> Sequence[Hashable]:
    """Adds the server, which a network may name whether or not the exchange method has one."""
    return players if SERVER in players else [*players, SERVER]


def _routes(section: SitesSection, players: Sequence[Hashable], roles: Roles) -> Routes | None:
    if section.file is None and not section.regions:
        return None
    options = section.model_dump(exclude={"file", "regions", "if_missing", "columns"})
    if isinstance(section.assignment, dict) and SERVER in section.assignment:
        players = _with_server(players)
    try:
        return Routes.read(section.file or section.regions, players, columns=roles, **options)
    except ValueError as error:
        raise ExperimentError(f"network.sites: {error}") from None


def _of_each(
    given: float | dict[str, float] | None, players: Sequence[Hashable], key: str
) -> float | dict[Any, float] | None:
    """Converts a mapping keyed by player name to a mapping keyed by graph node.

    The entry `default` is applied to every player that is not named. A value that is not a mapping is returned
    unchanged.
    """
    if not isinstance(given, dict):
        return given
    named = by_player(without(given, "default"), players, key)
    return dict.fromkeys(players, given["default"]) | named if "default" in given else named
