"""What a model knows about its own stacking."""

from collections.abc import Callable
from typing import Literal, final

from .....topology._support.phrases import error_text
from .layout import Layout, UnstackableError

type Task = Literal["training", "sampling"]

_LONGEST_REASON = 160


@final
class StackStatus:
    """Records whether a model was stacked, and what keeps it from being stacked.

    Arguments:
        read_layout: returns the present layout of the model's network, or raises `UnstackableError`.
        fewest: the number of models from which they are stacked.

    Attributes:
        obstacle: the reason for which the model always plays alone, or None.
        samples_alone: the reason for which it samples alone, although it may be trained in a stack, or None.
        was_stacked: whether it has been trained or sampled in a stack.
        checks: the number of stacks for which it was also computed alone.
        has_disagreed: whether that comparison failed in the last stack of which it was a part.
    """

    def __init__(self, read_layout: Callable[[], Layout], fewest: int) -> None:
        self._read_layout = read_layout
        self._fewest = fewest
        self._layout: Layout | None = None
        self.obstacle: str | None = None
        self.samples_alone: str | None = None
        self.was_stacked = False
        self.checks = {"training": 0, "sampling": 0}
        self.has_disagreed = {"training": False, "sampling": False}

    def layout_for(self, task: Task) -> Layout | None:
        """Returns the layout of the network, or None if the model does this task alone."""
        if self.obstacle is not None or (task == "sampling" and self.samples_alone is not None):
            return None
        if self._layout is None:
            try:
                self._layout = self._read_layout()
            except UnstackableError as error:
                self.obstacle = str(error)
        return self._layout

    def forget_layout(self) -> None:
        """Declares that code outside a stack may have changed the network."""
        self._layout = None

    def exclude(self, task: Task, error: Exception) -> None:
        """Lets the model do a task alone from now on. A model that trains alone also samples alone."""
        reason = str(error)
        if not isinstance(error, UnstackableError):
            text = " ".join(error_text(error).split()).partition(". ")[0]
            reason = f"its code fails under vmap ({text:.{_LONGEST_REASON}})"
        if task == "training":
            self.obstacle = reason
        else:
            self.samples_alone = reason

    def why_alone(self) -> str | None:
        """Returns why the model plays alone, or None if it is stacked."""
        if self.obstacle is not None or self.was_stacked:
            return self.obstacle
        return f"fewer than {self._fewest} equal networks moved together in one process"
