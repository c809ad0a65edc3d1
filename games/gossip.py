"""The gossip policy of a player, and its memory of received messages."""

from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal

import numpy as np

from ..topology._support.names import require_name
from ..topology._support.plugins import check_reference
from ..topology._support.values.counts import require_count, require_number
from .messages.encoding import Encoding, require_encoding
from .peer_sampling import SAMPLERS

if TYPE_CHECKING:
    import networkx as nx


@dataclass(frozen=True)
class Memory:
    """The data that a receiver keeps from each neighbour: the newest messages, or a sample of all received rows.

    All rows that are kept from a neighbour have equal weight. Without a window or a budget everything is kept, and the
    memory grows over time.

    Arguments:
        window: the number of newest messages to keep.
        budget: the number of rows to keep, sampled uniformly from all received rows (Vitter, *Random sampling with a
            reservoir*, 1985).

    Raises:
        ValueError: a number is below 1, or both a window and a budget are given.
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
    def of(given: Memory | int | str) -> Memory:
        """Converts a value of the gossip setting `memory`, such as `replace` or a number of messages, into a `Memory`.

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


_REPLACE = Memory(window=1)
"""The default memory, which all players share."""


def _key(description: str, label: str | None = None, unit: str = "") -> dict[str, Any]:
    """Returns the metadata of a field: its description in the table of keys, and its label and unit in figures."""
    return {"key": {"description": description, "label": label, "unit": unit}}


@dataclass(frozen=True)
class Gossip:
    """A player's gossip policy: push or pull, fan-out, peer sampling, interval and memory.

    Arguments:
        style: with `push` the player sends to its receivers after a move. With `pull` it asks its neighbours, which
            reply with a new batch. `push-pull` does both.
        fan_out: the number of peers that the player sends to (push) or asks (pull) in each exchange; None for all
            peers.
        order: the peer sampler that chooses these peers: `random` (without replacement), `round-robin`, or your own
            function or object, which gets a `PeerContext`. Your own sampler is also called if there is no fan-out.
        every: the number of moves between two exchanges of messages; None for a single exchange before the first move.
        fresh: whether a separate batch is generated for each receiver, instead of one batch for all.
        memory: what is kept from each neighbour: `replace` (only the newest message), `accumulate` (everything), a
            number of messages, or a `Memory`. None means `replace`, or `accumulate` for a commons.
        echo: the weight that the player's own last message has in its training mixture, as for a model that is trained
            on its own output. The remaining weight is divided according to α.
        weights: `alpha` to weight the sources by α, or `rows` to give all rows equal weight, including the private
            ones. With `rows`, α only selects the senders.
        sampling: `independent` rows, or `stratified` ones (Latin hypercube sampling). Each stratified row has the
            model's distribution too, but the message as a whole represents the model far more accurately. A model
            without the attribute `stratifies` generates independent rows, and a warning is issued.
        encoding: `plain` sends the arrays of a batch. `compact` loses nothing: it packs bits, and sends categories and
            counts in the smallest integer type. `compact-32` and `compact-16` also round continuous values
            stochastically to 32 or 16 bits. The rounding adds noise but keeps the means unbiased. `compact-8` rounds
            them to one byte, and sends pixels on the grid k/255 exactly.
        balanced: whether a message has equally many rows of each class that the sender knows, and one importance
            weight for each class. Rare classes then arrive with many rows, and the equilibrium is unchanged. The model
            must be a class-conditional family, or have the methods `class_shares()`, which returns the shares p(c), and
            `complete(batch, rng)`, which gets rows that have only the class. A model that cannot complete other
            variables names the second method `generate_classes`. If it has several categorical variables, its attribute
            `label` names the class. Receivers can have any model, and give each class the weight α p(c).
        send: a function from a `MessageContext` to the rows that the player sends in place of the generated ones.
        receive: such a function for the rows that the player keeps of a message. It is called once for each message,
            before the first move that uses it, and after any verifier.

    Raises:
        ValueError: a number is below 1, the echo is outside [0, 1], or the style, the weights, the sampling or the
            encoding is unknown, or balanced messages are stratified.
        UnknownNameError: the order is unknown.

    Source: Demers et al., *Epidemic algorithms for replicated database maintenance*, 1987.
    """

    style: Literal["push", "pull", "push-pull"] = field(default="push", metadata=_key("`push`, `pull` or `push-pull`."))
    fan_out: int | None = field(
        default=None, metadata=_key("The number of peers of an exchange (all).", "fan-out", "peers per exchange")
    )
    order: str | Mapping[str, Any] | Callable[..., Any] = field(
        default="random",
        hash=False,
        metadata=_key(
            "Peer sampling: `random`, `round-robin` or [your own sampler](methods.md#extensions).", "peer sampling"
        ),
    )
    every: int | None = field(
        default=1, metadata=_key("Moves between exchanges; null exchanges only once.", "exchange interval", "moves")
    )
    fresh: bool = field(
        default=False,
        metadata=_key("Generates a separate message for each receiver.", "separate rows for each receiver"),
    )
    memory: Memory | int | str | None = field(
        default=None,
        metadata=_key(
            "[What is kept](../results/collapse.md) from each neighbour (`replace`: the newest message).",
            "message memory",
        ),
    )
    echo: float = field(
        default=0.0, metadata=_key("The weight of the player's own last message.", "weight of the own last message")
    )
    weights: Literal["alpha", "rows"] = field(
        default="alpha",
        metadata=_key(
            "`alpha` weights rows by the aggregation weights, and `rows` gives every row the same weight.",
            "weighting of rows",
        ),
    )
    sampling: Literal["independent", "stratified"] = field(
        default="independent",
        metadata=_key(
            "`independent` or `stratified`, which is [more accurate](networks.md#messages) and reveals more of the "
            "model.",
            "sampling of messages",
        ),
    )
    encoding: Encoding = field(
        default="plain",
        metadata=_key(
            "`plain`, lossless `compact`, or `compact-32`, `compact-16` and `compact-8`, which round real values.",
            "message encoding",
        ),
    )
    balanced: bool = field(
        default=False,
        metadata=_key(
            "Sends [equally many rows of each class](networks.md#class-balanced-messages), with importance weights.",
            "class-balanced messages",
        ),
    )
    send: str | Mapping[str, Any] | Callable[..., Any] | None = field(
        default=None,
        hash=False,
        metadata=_key("[Your function](../guides/algorithms.md) that makes the rows of a message.", "sending function"),
    )
    receive: str | Mapping[str, Any] | Callable[..., Any] | None = field(
        default=None,
        hash=False,
        metadata=_key("Your function that makes the rows that are kept of a message.", "receiving function"),
    )

    def __post_init__(self) -> None:
        require_encoding(self.encoding)
        require_name("gossip style", self.style, ("push", "pull", "push-pull"))
        require_name("gossip sampling", self.sampling, ("independent", "stratified"))
        require_name("gossip weights", self.weights, ("alpha", "rows"))
        require_number("gossip echo is", self.echo, least=0, most=1)
        if not isinstance(self.balanced, bool):
            raise ValueError(f"gossip balanced is {self.balanced!r}, expected true or false")
        if self.balanced and self.sampling == "stratified":
            raise ValueError("gossip is balanced and stratified, but classes are sampled independently; leave one out")
        check_reference("gossip order", self.order, SAMPLERS)
        for name, function in self._functions.items():
            check_reference(f"gossip.{name}", function)
        for name, value in {"fan_out": self.fan_out, "every": self.every}.items():
            if value is not None:
                require_count(f"gossip {name} is", value)
        if self.memory is not None:
            object.__setattr__(self, "memory", Memory.of(self.memory))

    @property
    def keeps(self) -> Memory:
        """The `Memory` setting that determines which messages or rows the player keeps from each neighbour."""
        return _REPLACE if self.memory is None else Memory.of(self.memory)

    @property
    def _functions(self) -> dict[str, Any]:
        """The functions `send` and `receive` that are given, by name."""
        functions = {"send": self.send, "receive": self.receive}
        return {name: function for name, function in functions.items() if function is not None}

    @property
    def pushes(self) -> bool:
        """Whether the player sends to its receivers without being asked."""
        return self.style != "pull"

    @property
    def pulls(self) -> bool:
        """Whether the player requests messages from its neighbours."""
        return self.style != "push"


def gossip_degrees(graph: "nx.DiGraph[Any]", player: Hashable, gossip: Gossip) -> dict[str, int]:
    """Returns a dictionary with the numbers of peers among which a player can choose.

    If the player pushes, the key `listeners` gives the number of its receivers. If it pulls, the key `neighbours` gives
    the number of its senders.
    """
    sides = {"listeners": (gossip.pushes, graph.succ), "neighbours": (gossip.pulls, graph.pred)}
    return {name: len(side[player].keys() - {player}) for name, (used, side) in sides.items() if used}


def heard_by(graph: "nx.DiGraph[Any]", player: Hashable, gossip: Gossip) -> tuple[float, dict[Hashable, float]]:
    """Returns the weight of a player's private rows, and the weight of each player that it receives from.

    If a player trains on its own last message (see `Gossip.echo`), it is listed among its own senders.

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha
    >>> heard_by(attach_alpha(nx.path_graph(2), 0.5), 0, Gossip(echo=0.5))
    (0.25, {1: 0.25, 0: 0.5})
    """
    own, heard = 0.0, dict[Hashable, float]()
    for sender, edge in graph.pred[player].items():
        weight = (1 - gossip.echo) * edge["alpha"]
        if sender == player:
            own = weight
        elif weight > 0:
            heard[sender] = weight
    if gossip.echo:
        heard[player] = gossip.echo
    return own, heard


def rows_held(memory: Memory, messages: float, rows: Any) -> Any:
    """Returns the number of rows that a memory keeps from a sender after `messages` messages of `rows` rows each."""
    if memory.window is not None:
        return min(memory.window, messages) * rows
    return messages * rows if memory.budget is None else np.minimum(memory.budget, messages * rows)
