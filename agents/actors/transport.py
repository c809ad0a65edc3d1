"""The transport of messages between the processes of a run."""

import asyncio
from collections.abc import Awaitable, Callable, Hashable, Iterable
from dataclasses import dataclass, field
from typing import Any, TypeAlias, final

from ...topology.old_names import forward_moved_names
from ..messages import Message

Packet: TypeAlias = tuple[list[tuple[Hashable, int, list[Hashable], Any]], list[tuple[Hashable, Hashable]]]
"""What travels to another process: messages as (sender, sequence number, listeners, content), and requests as (asker,
neighbour). A content is arrays by name, or the position of a large one that travels beside the packet."""


@dataclass(frozen=True, eq=False, slots=True)
class Envelope:
    """A message to one listener; without message it asks the listener to send one.

    Arguments:
        sender: the sending player.
        listener: the receiving player.
        message: what is sent, or None.
        shared: one dictionary for all envelopes of a message; `pack` keeps there where a large content lies.
    """

    sender: Hashable
    listener: Hashable
    message: Message | None
    shared: dict[str, Any] = field(default_factory=dict)


LARGE = 100 * 1024
"""Bytes from which on a content travels beside its packet, so that one copy serves all listeners. Ray itself keeps
arguments of this size in its object store."""


def pack(envelopes: Iterable[Envelope], put: Callable[[Any], Any]) -> tuple[Packet, list[Any]]:
    """A packet for one process, with each message once however many hear it, and what travels beside it.

    Arguments:
        envelopes: what is sent.
        put: stores a large content, and returns what travels in its place.
    """
    messages: dict[int, tuple[Hashable, int, list[Hashable], Any]] = {}
    requests: list[tuple[Hashable, Hashable]] = []
    large: list[Any] = []
    for envelope in envelopes:
        message = envelope.message
        if message is None:
            requests.append((envelope.sender, envelope.listener))
            continue
        if id(message) not in messages:
            content: Any = len(large)
            if message.nbytes < LARGE:
                content = message.wire()[2]
            else:
                if "content" not in envelope.shared:  # other processes may hear it too
                    envelope.shared["content"] = put(message.wire()[2])
                large.append(envelope.shared["content"])
            messages[id(message)] = (message.sender, message.sequence, [], content)
        messages[id(message)][2].append(envelope.listener)
    return (list(messages.values()), requests), large


_Key: TypeAlias = tuple[Hashable, Hashable, bool]
"""Sender, listener, and whether it is a request."""

_BATCH_BYTES = 32_000_000

_BACK_OFF_S = 0.1


@final
class Outbox:
    """Sends envelopes to other processes without blocking the caller.

    At most one batch is on its way to each process. What is posted meanwhile waits, and a newer message replaces an
    older one of the same sender to the same listener: never more waits than there are edges. A batch holds at most
    32 MB, or one message.

    Arguments:
        send: sends a batch to the process of a number, and returns once it has arrived; False if that one is away.
        home: listener → number of its process.

    `superseded` counts messages that newer ones have replaced, `unreachable` those whose process was away. `failure` is
    what `send` raised; after it nothing more is sent.
    """

    def __init__(self, send: Callable[[int, list[Envelope]], Awaitable[bool]], home: Callable[[Hashable], int]) -> None:
        self._send_batch, self._home = send, home
        self._waiting: dict[int, dict[_Key, Envelope]] = {}
        self._sending: dict[int, asyncio.Task[None]] = {}
        self.superseded = self.unreachable = 0
        self.failure: Exception | None = None

    def post(self, envelopes: Iterable[Envelope]) -> None:
        """Takes envelopes to be sent."""
        touched = set()
        for envelope in envelopes:
            home = self._home(envelope.listener)
            waiting = self._waiting.setdefault(home, {})
            key = (envelope.sender, envelope.listener, envelope.message is None)
            self.superseded += key in waiting
            waiting[key] = envelope
            touched.add(home)
        for home in touched:
            if home not in self._sending or self._sending[home].done():
                self._sending[home] = asyncio.create_task(self._send(home))

    def clear(self) -> None:
        """Drops what waits; what is on its way arrives."""
        self._waiting.clear()

    async def sent(self) -> None:
        """Waits until nothing waits and nothing is on its way.

        Raises:
            Exception: what `send` raised.
        """
        await asyncio.gather(*self._sending.values())
        if self.failure is not None:
            raise self.failure

    async def _send(self, home: int) -> None:
        while (waiting := self._waiting.get(home)) and self.failure is None:
            batch, size = list[Envelope](), 0
            for key in list(waiting):
                size += 0 if (message := waiting[key].message) is None else message.nbytes
                if batch and size > _BATCH_BYTES:
                    break
                batch.append(waiting.pop(key))
            try:
                arrived = await self._send_batch(home, batch)
            except Exception as error:
                self.failure = error
                return
            if not arrived:
                self.unreachable += len(batch)
                await asyncio.sleep(_BACK_OFF_S)


forward_moved_names(__name__)
