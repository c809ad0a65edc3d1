"""The nodes of a running Ray cluster, their free resources, and the state of its autoscaler.

Ray does not publish the node types that an autoscaler may start. Version 2 of the autoscaler does report which pending
placement groups it cannot satisfy, so its limits can be found by requesting placement groups. Version 1 reports only
the nodes that it is starting.
"""

import json
import os
import re
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from . import ray_internals
from .nodes import Node

_TIMEOUT_S = 60

_MANUAL_NODE = re.compile(r"node_[0-9a-f]{56}")
"""The pattern of the node type names that Ray's monitor generates in a cluster without an autoscaler."""

_KUBERAY = ("KUBERAY_GEN_RAY_START_CMD", "RAY_USAGE_STATS_KUBERAY_IN_USE")
"""Environment variables that the KubeRay operator sets in its pods."""


@dataclass(frozen=True)
class Autoscaler:
    """The current state of a Ray autoscaler.

    Arguments:
        version: the version of the autoscaler, 1 or 2. Only version 2 reports the fields after `launching`.
        launching: the number of nodes of each type that are being started.
        failures: the reasons for which nodes could not be started.
        pending: the IDs of the placement groups that wait for resources.
        declined: the IDs of the pending placement groups that neither free resources nor new nodes can satisfy at
            present.
        clock: the serial number of this state of the cluster.
        seen: the serial number of the state on which the autoscaler based its last decision.
    """

    version: int
    launching: Mapping[str, int] = field(default_factory=dict)
    failures: tuple[str, ...] = ()
    pending: frozenset[str] = frozenset()
    declined: frozenset[str] = frozenset()
    clock: int = 0
    seen: int = 0

    def __str__(self) -> str:
        types = ", ".join(f"{count} × {name}" for name, count in sorted(self.launching.items()))
        failure = f" (last failure: {self.failures[-1]})" if self.failures else ""
        return f"the autoscaler is starting {types or 'no node'}{failure}"


@dataclass(frozen=True)
class ClusterState:
    """A snapshot of a Ray cluster.

    `nodes` holds the live nodes, and `free` holds the unused resources of each node. `autoscaler` is the state of the
    autoscaler, or None if the cluster has no autoscaler.

    `kuberay` is whether KubeRay manages the cluster. It starts workers of which Ray knows nothing until they join. In
    such a cluster of fixed size, Ray's read-only monitor looks like an autoscaler that declines every request.
    """

    nodes: tuple[Node, ...]
    free: tuple[Node, ...]
    autoscaler: Autoscaler | None = None
    kuberay: bool = False

    @property
    def idle(self) -> bool:
        """Whether no resource is in use and no node is being started."""
        return self.free == self.nodes and not (self.autoscaler and self.autoscaler.launching)


def survey() -> ClusterState:
    """Returns the state of the cluster of the open Ray session."""
    import ray
    from ray.util import client

    connection: Any = client.ray
    if connection.is_connected():  # A Ray Client (`ray://`) has no access to the control store.
        found: ClusterState = ray.get(ray.remote(survey).options(num_cpus=0).remote())
        return found
    alive = [node for node in ray.nodes() if node["Alive"]]  # type: ignore[no-untyped-call]
    available = ray_internals.free_resources()
    status = ray_internals.autoscaler_status(_TIMEOUT_S)
    report = ray_internals.autoscaler_report(_TIMEOUT_S)
    return ClusterState(
        nodes=tuple(_node(node["Resources"], node["Labels"]) for node in alive),
        free=tuple(_node(available.get(node["NodeID"], {}), node["Labels"]) for node in alive),
        autoscaler=read_autoscaler(status, report),
        kuberay=any(name in os.environ for name in _KUBERAY),
    )


def read_autoscaler(status: Any, report: bytes | None) -> Autoscaler | None:
    """Parses the state of the autoscaler from Ray's status reports.

    The result is None if the cluster has no autoscaler. Ray's read-only monitor does not count as an autoscaler.

    Arguments:
        status: Ray's `GetClusterStatusReply`, which version 2 fills in.
        report: the JSON status that version 1 writes to Ray's key-value store.
    """
    if report is not None:
        summary = json.loads(report).get("autoscaler_report") or {}
        if all(_MANUAL_NODE.fullmatch(name) for name in summary.get("active_nodes", ())):
            return None
        booting = Counter(node_type for _, node_type, _ in summary["pending_nodes"])
        return Autoscaler(1, booting + Counter(summary["pending_launches"]))
    cluster = status.cluster_resource_state
    decided = status.autoscaling_state
    if not any(node.instance_id for node in cluster.node_states):  # Only nodes of an autoscaler have such an ID.
        return None
    launching = Counter(instance.ray_node_type_name for instance in decided.pending_instances)
    for request in decided.pending_instance_requests:
        launching[request.ray_node_type_name] += request.count
    failed = sorted(decided.failed_instance_requests, key=lambda request: request.failed_ts)
    return Autoscaler(
        version=2,
        launching=launching,
        failures=tuple(f"{request.ray_node_type_name}: {request.reason or 'no reason given'}" for request in failed),
        pending=_group_ids(cluster.pending_gang_resource_requests),
        declined=_group_ids(decided.infeasible_gang_resource_requests),
        clock=cluster.cluster_resource_state_version,
        seen=decided.last_seen_cluster_resource_state_version,
    )


def _group_ids(requests: Any) -> frozenset[str]:
    return frozenset(request.details.partition(":")[0] for request in requests)  # ID:STRATEGY|STATE


def _node(resources: Mapping[str, float], labels: Mapping[str, str]) -> Node:
    return Node(resources.get("CPU", 0.0), resources.get("GPU", 0.0), labels, resources.get("memory", 0.0))
