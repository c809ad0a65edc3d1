"""Keeps a module on the first device on which its code works."""

import re
from collections.abc import Callable, Mapping
from typing import final

import torch

from .....games.model_traits import BUILDING_ON_CPU
from .....topology._support.ignored import warn_caller
from ...protocol import State
from ..trainer.devices import Placement, choose_device, present_device
from ..trainer.errors import MemoryLimitError, first_sentence
from .design import Design
from .instance import Instance

_CPU = Placement(torch.device("cpu"))

_DEVICE_WORDS = re.compile(r"\b(cpu|gpu|device|triton)|cuda|cudnn", re.IGNORECASE)
"""Torch has no class for the errors that a device causes, but their messages name it."""


@final
class Placed:
    """Owns the instance of a module, and replaces it if it fails on its device.

    On a GPU, a module first runs as it was written. If it mixes devices, new tensors are created on the GPU by default,
    which suits code such as `torch.randn(n, 8)`. If that fails too, and the device is `auto`, it runs on the CPU. The
    driver, which only inspects modules, begins with the CPU.

    Arguments:
        device: the option `device`.

    Attributes:
        faults: the error on each placement that has failed, by the name of the placement.

    Raises:
        ValueError: the device is unknown or absent.
    """

    def __init__(self, design: Design, seed: int, device: str) -> None:
        self._design = design
        self._placements = _placements(device, begins_with_cpu=BUILDING_ON_CPU.get())
        self.faults: dict[str, str] = {}
        self._instance: Instance | None = None
        self.restart(seed)

    @property
    def instance(self) -> Instance:
        """The present module."""
        assert self._instance is not None
        return self._instance

    @property
    def why_on_cpu(self) -> str | None:
        """A sentence on why the module does not use the GPU that it was given, or None."""
        if len(self._placements) == 1 or self._remaining != ["cpu"]:
            return None
        return f"{self._design.name} plays on the CPU, because it fails on the GPU ({self.faults['by default']})"

    def restart(self, seed: int, saved: State | None = None) -> None:
        """Replaces the module by a new one, and loads a state into it if one is given."""
        while True:
            self._instance = None  # Two modules may not fit in memory.
            try:
                self._instance = Instance(self._design, seed, self._placements[self._remaining[0]])
                if saved is not None:
                    self._instance.load(saved)
            except Exception as error:
                if not self._passes_over(error):
                    raise
            else:
                return

    def load(self, seed: int, saved: State, faults: Mapping[str, str]) -> None:
        """Restores the state of a module that had this seed, and that has failed on these placements."""
        self.faults |= faults
        instance = self.instance
        is_reusable = instance.seed == seed and len(self._placements) == 1
        if is_reusable and instance.load_in_place(saved):
            return
        if is_reusable and instance.is_new:
            instance.load(saved)  # Building a module takes as long as loading it.
        else:
            del instance
            self.restart(seed, saved)

    def call[Result](self, function: Callable[[Instance], Result]) -> Result:
        """Returns the result of a function of the module. If its device makes it fail, it is called again elsewhere.

        A module that fails in its first move begins that move anew. A trained one continues from its present state.
        """
        while True:
            instance = self.instance
            untrained = instance.state() if instance.creates is None and len(self._remaining) > 1 else None
            try:
                return function(instance)
            except Exception as error:
                if not self._passes_over(error):
                    raise
            self.restart(instance.seed, untrained or instance.state())
            self.instance.member.has_played = instance.member.has_played

    def tried(self, trial: Callable[[Callable[[], Instance]], None]) -> None:
        """Runs a trial on scratch modules, which it creates with its argument, until a placement passes it."""
        seed = self.instance.seed
        self._instance = None
        while True:
            try:
                trial(lambda: Instance(self._design, seed, self._placements[self._remaining[0]]))
            except Exception as error:
                if not self._passes_over(error):
                    raise
            else:
                return self.restart(seed)

    @property
    def _remaining(self) -> list[str]:
        """The names of the placements that have not failed. The last one is never given up."""
        *earlier, last = self._placements
        return [*(name for name in earlier if name not in self.faults), last]

    def _passes_over(self, error: Exception) -> bool:
        """Gives up the placement if it has caused the error and there is another, and returns whether it has."""
        cause = error
        while isinstance(cause.__cause__, Exception):
            cause = cause.__cause__
        is_full = isinstance(error, MemoryLimitError | torch.OutOfMemoryError)
        if len(self._remaining) == 1 or is_full or not _DEVICE_WORDS.search(str(error)):
            return False
        self.faults[self._remaining[0]] = first_sentence(cause)
        if (reason := self.why_on_cpu) is not None:
            warn_caller(reason, UserWarning)
        return True


def _placements(requested: str, *, begins_with_cpu: bool) -> dict[str, Placement]:
    """Returns the placements by name, in the order in which they are tried."""
    choose_device(requested)
    device = present_device(requested)
    if device.type == "cpu":
        return {"cpu": _CPU}
    on_device = {"as written": Placement(device), "by default": Placement(device, is_default=True)}
    if begins_with_cpu:
        return {"cpu": _CPU} | on_device
    return on_device | {"cpu": _CPU} if requested == "auto" else on_device
