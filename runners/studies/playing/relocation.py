"""Moves a trial to another node if its own node may lack one of its files or modules."""

from collections import defaultdict
from typing import Any, final

from ..columns.trial_results import Result
from ..log import warn
from ..planning.trials import Trial
from .resources import Needs


@final
class Relocation:
    """The nodes on which trials have failed. A trial tries each node at most once.

    Attributes:
        targets: the ID of the node for the next attempt of each moved trial, by the trial's number.
    """

    def __init__(self) -> None:
        self.targets: dict[int, str] = {}
        self._failed = defaultdict[str, set[int]](set)

    def move(self, trial: Trial, result: Result, node_id: str, needs: Needs) -> bool:
        """Chooses an untried node with the fewest failures for a failed trial, and returns whether there is one.

        In a cluster of several nodes, the trial's error gets the name of the node on which it occurred.
        """
        import ray

        nodes: dict[str, Any] = {node["NodeID"]: node for node in ray.nodes()}  # type: ignore[no-untyped-call]
        row = result["row"]
        if len(nodes) > 1:
            row["error"] += " (on node {NodeManagerHostname}, {NodeManagerAddress})".format_map(nodes[node_id])
        self._failed[node_id].add(trial.number)
        failures = {
            key: len(self._failed[key])
            for key, node in nodes.items()
            if trial.number not in self._failed[key] and _fits(node, needs)
        }
        if not failures:
            return False
        best = [key for key, count in failures.items() if count == min(failures.values())]
        self.targets[trial.number] = best[trial.number % len(best)]
        warn(f"retry on another node for {trial}: {row['error']}")
        return True


def _fits(node: dict[str, Any], needs: Needs) -> bool:
    resources = node["Resources"]
    return bool(node["Alive"] and resources.get("CPU", 0) >= needs.cpus and resources.get("GPU", 0) >= needs.gpus)
