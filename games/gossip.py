"""The gossip policy of a player."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from ..topology.old_names import compatible, forward_moved_names
from ..topology.plugins import check_reference
from .peer_sampling import ORDERS
from .space import require_count


@dataclass(frozen=True)
class Memory:
    """What a listener keeps of each neighbour: its newest messages, or rows of everything that it has said.

    All rows that are kept of a neighbour count alike. Without a window and a budget nothing is forgotten, and the
    memory grows with time.

    Arguments:
        window: messages kept, the newest ones.
        budget: rows kept, drawn evenly from everything heard (Vitter, *Random sampling with a reservoir*, 1985).

    Raises:
        ValueError: a number below 1, or a window and a budget.
    """

    window: int | None = None
    budget: int | None = None

    def __post_init__(self) -> None:
        if self.window is not None and self.budget is not None:
            raise ValueError("a memory has a window and a budget, expected one of them")
        for name, value in vars(self).items():
            if value is not None:
                require_count(f"{name} of a memory is", value)

    @staticmethod
    def of(given: "Memory | int | str") -> "Memory":
        """The memory that a setting stands for.

        >>> Memory.of("replace"), Memory.of("accumulate"), Memory.of(10)
        (Memory(window=1, budget=None), Memory(window=None, budget=None), Memory(window=10, budget=None))
        """
        if isinstance(given, Memory):
            return given
        if given in ("replace", "accumulate"):
            return Memory(window=1 if given == "replace" else None)
        if type(given) is not int:
            raise ValueError(
                f"gossip memory is {given!r}, expected replace, accumulate, {{window: messages}} or {{budget: rows}}"
            )
        return Memory(window=given)


@compatible
@dataclass(frozen=True)
class Gossip:
    """A player's gossip policy.

    Arguments:
        style: `push`: tell listeners after a move; `pull`: ask neighbours after a move, which send a fresh batch;
            `push-pull`: both.
        fan_out: listeners told, and neighbours asked, each time; None for all of them.
        order: the peer sampler that chooses them: `random` (without replacement), `round-robin`, or your own function
            or object, which gets a `PeerContext`. Your own sampler is also called if there is no fan-out.
        every: tells and asks after every `every`-th move only; None for once, before the first move.
        fresh: whether every listener gets a batch of its own instead of one batch for all.
        memory: what is kept of each neighbour: `replace` (its newest message alone), `accumulate` (everything), a
            number of messages, or a `Memory`; None for `replace`, and for `accumulate` at a commons.
        echo: share of its own last message in what it learns from, as of a single model that is trained on its own
            output. The rest goes by α.
        weights: `alpha`, or `rows`: every row that it has counts alike, private ones too, and α only selects senders.

    Raises:
        ValueError: a number below 1, a share outside [0, 1], or an unknown style or weights.
        UnknownNameError: an unknown order.

    Source: Demers et al., *Epidemic algorithms for replicated database maintenance*, 1987.
    """

    style: Literal["push", "pull", "push-pull"] = "push"
    fan_out: int | None = None
    order: str | Mapping[str, Any] | Callable[..., Any] = field(default="random", hash=False)
    every: int | None = 1
    fresh: bool = False
    memory: Memory | int | str | None = None
    echo: float = 0.0
    weights: Literal["alpha", "rows"] = "alpha"

    def __post_init__(self) -> None:
        if self.weights not in ("alpha", "rows"):
            raise ValueError(f"gossip weights are {self.weights!r}, expected alpha or rows")
        if isinstance(self.echo, bool) or not 0 <= self.echo <= 1:
            raise ValueError(f"gossip echo is {self.echo!r}, expected a share from 0 to 1")
        if self.style not in ("push", "pull", "push-pull"):
            raise ValueError(f"gossip style is {self.style!r}, expected push, pull or push-pull")
        check_reference("gossip order", self.order, ORDERS)
        for name, value in {"fan_out": self.fan_out, "every": self.every}.items():
            if value is not None:
                require_count(f"gossip {name} is", value)
        if self.memory is not None:
            object.__setattr__(self, "memory", Memory.of(self.memory))

    @property
    def keeps(self) -> Memory:
        """What is kept of each neighbour."""
        return Memory.of("replace" if self.memory is None else self.memory)

    @property
    def pushes(self) -> bool:
        """Whether listeners are told."""
        return self.style != "pull"

    @property
    def pulls(self) -> bool:
        """Whether neighbours are asked."""
        return self.style != "push"


forward_moved_names(__name__)
