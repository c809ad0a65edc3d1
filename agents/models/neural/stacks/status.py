"""What a model knows about its own stacking."""

from collections.abc import Callable
from typing import Literal, final

import torch

from .....games.model_hooks import Computation
from ..trainer.errors import first_sentence
from .layout import Layout, UnstackableError

type Task = Literal["training", "sampling"]

TURNED_OFF = "the option stacked is false"


@final
class StackStatus:
    """Records whether a model was stacked, and what keeps it from being stacked.

    Arguments:
        fewest: the number of models from which they are stacked.
        obstacle: the reason for which the model always plays alone, or None.

    Attributes:
        samples_alone: the reason for which it samples alone, although it may be trained in a stack, or None.
        has_played: whether it has been trained since it was built or loaded.
        was_stacked: whether it has been trained in a stack.
        checks: the number of stacks for which it was also computed alone, by task.
        has_disagreed: whether that comparison failed in its last stack, by task.
    """

    __slots__ = (
        *("_fewest", "_layout", "checks", "has_disagreed"),
        *("has_played", "obstacle", "samples_alone", "was_stacked"),
    )

    def __init__(self, fewest: int, obstacle: str | None) -> None:
        self._fewest = fewest
        self._layout: Layout | None = None
        self.obstacle = obstacle
        self.samples_alone: str | None = None
        self.has_played = False
        self.was_stacked = False
        self.checks = {"training": 0, "sampling": 0}
        self.has_disagreed = {"training": False, "sampling": False}

    def layout_for(self, task: Task, read: Callable[[], Layout]) -> Layout | None:
        """Returns the layout of the network, or None if the model does this task alone.

        `read` returns the present layout, or raises `UnstackableError`.
        """
        if self.obstacle is not None or (task == "sampling" and self.samples_alone is not None):
            return None
        if self._layout is None:
            try:
                self._layout = read()
            except UnstackableError as error:
                self.obstacle = str(error)
        return self._layout

    def forget_layout(self) -> None:
        """Declares that code outside a stack may change the network."""
        self._layout = None

    def exclude(self, task: Task, error: Exception) -> None:
        """Lets the model do a task alone from now on. A model that trains alone also samples alone."""
        reason = str(error)
        if isinstance(error, Warning):
            reason = f"vmap cannot batch one of their operations ({first_sentence(error).rpartition(' ')[2]})"
        elif not isinstance(error, UnstackableError):
            reason = f"their code fails under vmap ({first_sentence(error)})"
        if task == "training":
            self.obstacle = reason
        else:
            self.samples_alone = reason

    def computation(self, device: torch.device) -> Computation | None:
        """Returns how the model was computed, or None if it has not been trained here."""
        if not self.has_played:
            return None
        why_alone = self.obstacle
        if why_alone is None and not self.was_stacked:
            why_alone = f"fewer than {self._fewest} equal networks moved together in one process"
        return Computation(device.type, why_alone, None if why_alone else self.samples_alone)
