"""A network that may belong to a population, and what is known about its stacking."""

from collections.abc import Callable
from operator import is_
from typing import Any, Literal, NamedTuple, final

from torch import Tensor

from .....games.model_hooks import Computation
from ..trainer.errors import first_sentence
from ..trainer.trainer import Trainer
from .layout import Layout, UnstackableError

type Task = Literal["training", "sampling"]

TURNED_OFF = "the option stacked is false"


class Seat(NamedTuple):
    """The row of a network in a `Population`, with its layout's key, its addresses and its `Adam.state` in that row."""

    population: Any
    row: int
    key: bytes
    addresses: list[int]
    adam_state: object


@final
class Member:
    """Records where the weights of a network are, whether it was stacked, and what keeps it from being stacked.

    Arguments:
        trainer: the object that holds the network and its optimiser.
        read_layout: a function that returns the present layout, or raises `UnstackableError`.
        fewest: the number of networks from which they are stacked.
        obstacle: the reason for which the network is never stacked, or None.

    Attributes:
        seat: its row in a population, or None.
        is_exposed: whether other code may hold the network, and replace its tensors without `forget_layout`.
        samples_alone: the reason for which it samples alone, although it may be trained in a stack, or None.
        has_played: whether it has been trained since it was built or loaded.
        was_stacked: whether it has been trained in a stack.
        checks: the number of stacks for which it was also computed alone, by task.
        has_disagreed: whether that comparison failed in its last stack, by task.
    """

    def __init__(self, trainer: Trainer, read_layout: Callable[[], Layout], fewest: int, obstacle: str | None) -> None:
        self.trainer = trainer
        self.read_layout = read_layout
        self.obstacle = obstacle
        self._fewest = fewest
        self._layout: Layout | None = None
        self.seat: Seat | None = None
        self.is_exposed = False
        self.samples_alone: str | None = None
        self._forget_play()

    def __getstate__(self) -> dict[str, Any]:
        """Leaves the population out of a copy."""
        return vars(self) | {"seat": None, "_layout": None}

    @property
    def layout(self) -> Layout:
        """The layout that `layout_for` has returned."""
        assert self._layout is not None
        return self._layout

    def layout_for(self, task: Task) -> Layout | None:
        """Returns the layout of the network, or None if it does this task alone."""
        if self.obstacle is not None or (task == "sampling" and self.samples_alone is not None):
            return None
        if self._layout is None:
            try:
                self._layout = self.read_layout()
            except UnstackableError as error:
                self.obstacle = str(error)
            else:
                self._check_seat(self._layout)
        return self._layout

    def is_known_to_have(self, layout: Layout) -> bool:
        """Returns whether the network still holds the same tensors and plain values, without inspecting it."""
        known = self._layout
        return (
            known is not None and known.key == layout.key and all(map(is_, known.tensors, layout.tensors, strict=True))
        )

    def forget_layout(self) -> None:
        """Declares that code outside a stack may change the network."""
        self._layout = None

    def start_over(self) -> None:
        """Forgets how the network has played, after a state was loaded into the tensors of its known layout."""
        self._check_seat(self.layout)
        self._forget_play()

    def population(self) -> Any:
        """Returns the `Population` that is known to hold the present parameters and state of Adam, or None."""
        if self._layout is None:
            return None
        if self.is_exposed:
            self._check_seat(self._layout)
        return None if self.seat is None else self.seat.population

    def exclude(self, task: Task, error: Exception) -> None:
        """Lets the network do a task alone from now on. One that trains alone also samples alone."""
        reason = str(error)
        if isinstance(error, Warning):
            reason = f"vmap cannot batch one of their operations ({first_sentence(error).rpartition(' ')[2]})"
        elif not isinstance(error, UnstackableError):
            reason = f"their code fails under vmap ({first_sentence(error)})"
        if task == "training":
            self.obstacle = reason
        else:
            self.samples_alone = reason

    def computation(self) -> Computation | None:
        """Returns how the network was computed, or None if it has not been trained here."""
        if not self.has_played:
            return None
        why_alone = self.obstacle
        if why_alone is None and not self.was_stacked:
            why_alone = f"fewer than {self._fewest} equal networks moved together in one process"
        return Computation(self.trainer.placement.device.type, why_alone, None if why_alone else self.samples_alone)

    def _forget_play(self) -> None:
        self.has_played = False
        self.was_stacked = False
        self.checks = {"training": 0, "sampling": 0}
        self.has_disagreed = {"training": False, "sampling": False}

    def _check_seat(self, layout: Layout) -> None:
        """Gives up the seat if a parameter or the state of Adam has been replaced."""
        seat = self.seat
        if seat is None:
            return
        is_in_row = layout.key == seat.key and list(map(Tensor.data_ptr, layout.trained)) == seat.addresses
        if not is_in_row or self.trainer.adam.state is not seat.adam_state:
            self.seat = None
