"""The resources of the nodes of a Ray cluster, and the estimated cost of a start."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from rich.filesize import decimal

from ....topology.old_names import compatible


@dataclass(frozen=True)
class Node:
    """A machine of the cluster, with the CPUs, GPUs and labels that Ray reports for it."""

    cpus: float
    gpus: float = 0.0
    labels: Mapping[str, str] = field(default_factory=dict)

    def fits(self, selectors: Mapping[str, str]) -> bool:
        """Returns whether the node matches Ray label selectors of the forms `a`, `!a` and `in(a, b)`."""
        for name, selector in selectors.items():
            wanted = selector.removeprefix("!").strip()
            choices = wanted[3:-1].split(",") if wanted.startswith("in(") else [wanted]
            listed = self.labels.get(name) in [choice.strip() for choice in choices]
            if listed == selector.startswith("!"):
                return False
        return True

    def room(self, cpus: float, gpus: float) -> int:
        """Returns the number of processes that fit if each takes this many CPUs and GPUs."""
        most = self.cpus / cpus if gpus == 0 else min(self.cpus / cpus, self.gpus / gpus)
        return int(most + 1e-9)  # In floating point, 0.3 / 0.1 is less than 3.


MIB = 2**20


@compatible
@dataclass(frozen=True)
class StartEstimate:
    """The cost of starting a run's actors, as `memory` in bytes and `seconds` on otherwise idle CPUs."""

    processes: int
    players: int
    memory: int
    seconds: float

    def __str__(self) -> str:
        players, processes = (
            f"{count} {name}{ending if count > 1 else ''}"
            for count, name, ending in ((self.players, "player", "s"), (self.processes, "process", "es"))
        )
        return f"{players} in {processes}: about {decimal(self.memory)} of memory, {self.seconds:.0f} s to start"
