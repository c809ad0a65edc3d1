"""The resources of the nodes of a Ray cluster, and what a start needs of them."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from rich.filesize import decimal

from ....topology.old_names import compatible


@dataclass(frozen=True)
class Node:
    """A machine of the cluster: its CPUs and GPUs by Ray's count, and its labels."""

    cpus: float
    gpus: float = 0.0
    labels: Mapping[str, str] = field(default_factory=dict)

    def fits(self, selectors: Mapping[str, str]) -> bool:
        """Whether processes that ask for these labels can live here. Selectors are Ray's: `a`, `!a`, `in(a, b)`."""
        for name, selector in selectors.items():
            wanted = selector.removeprefix("!").strip()
            choices = wanted[3:-1].split(",") if wanted.startswith("in(") else [wanted]
            listed = self.labels.get(name) in [choice.strip() for choice in choices]
            if listed == selector.startswith("!"):
                return False
        return True

    def room(self, cpus: float, gpus: float) -> int:
        """How many processes fit that take so many CPUs and GPUs each."""
        most = self.cpus / cpus if gpus == 0 else min(self.cpus / cpus, self.gpus / gpus)
        return int(most + 1e-9)  # 0.3 / 0.1 is less than 3


MIB = 2**20


@compatible
@dataclass(frozen=True)
class StartEstimate:
    """What it takes to start the actors of a run: `memory` in bytes, and `seconds` if nothing else needs the CPUs."""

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
