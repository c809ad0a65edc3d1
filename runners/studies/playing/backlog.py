"""The trials that wait to be played, including those that are retried after a failure."""

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Sequence
from typing import Any, final

from ...engines.cluster.placement import find_shortage
from ...engines.cluster.session import nodes
from ..columns.trial_results import Result
from ..log import warn
from ..planning.trials import Trial
from .resources import Allocation, Needs
from .single_trial import FAULTY_NODE, LOST

RETRIES = 3
"""How often a trial is repeated after it has lost a process."""


@final
class Backlog:
    """The `waiting` trials in the order of their start, and the `allocation` that `allocate` has given them."""

    def __init__(self, trials: Sequence[Trial], allocate: Callable[[Sequence[Trial]], Allocation]) -> None:
        self.waiting = deque(trials)
        self.allocation = allocate(trials)
        self.relocation = Relocation()
        self._allocate = allocate
        self._retries = Counter[int]()

    @property
    def next_needs(self) -> Needs:
        """The needs of the first waiting trial."""
        return self.allocation.needs_at(self.waiting[0].point)

    def fit_to_cluster(self) -> None:
        """Divides the cluster anew if it has become too small for the next trial. No trial may be running."""
        if self.allocation.needs and find_shortage(self.next_needs.demand, nodes()) is not None:
            warn("the cluster has become too small for the next trial, so its resources are divided anew")
            self.allocation = self._allocate(self.waiting)

    def retry(self, trial: Trial, result: Result) -> bool:
        """Queues a trial again if it was lost and has a retry left, or can try another node. Returns whether it did.

        The entries `LOST` and `FAULTY_NODE` are removed from the result.
        """
        node_id = result.pop(FAULTY_NODE, None)
        if node_id and self.relocation.move(trial, result, node_id, self.allocation.needs_at(trial.point)):
            self.waiting.appendleft(trial)
            return True
        if not result.pop(LOST, False) or self.is_last_attempt(trial):
            return False
        self._retries[trial.number] += 1
        warn(f"retry {self._retries[trial.number]} of {RETRIES} for {trial}: {result['row']['error']}")
        if self.is_last_attempt(trial):
            self.waiting.append(trial)  # It will run alone, and must not hold up the others.
        else:
            self.waiting.appendleft(trial)
        return True

    def is_last_attempt(self, trial: Trial) -> bool:
        """Returns whether a trial has no retry left."""
        return self._retries[trial.number] == RETRIES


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
