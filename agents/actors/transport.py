"""The transport of messages between the processes of a run: addressed in an `Envelope`, and packed in a `Packet`."""

import asyncio
from collections.abc import Awaitable, Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple, final

from ..messages import Message


@dataclass(eq=False, slots=True)
class Envelope:
    """A message or a pull request, together with its sender and its receiver.

    It is never modified, but a frozen class would be slow to create.

    Arguments:
        sender: the sending player.
        listener: the receiving player.
        message: the message, or None for a request.
        shared: a dictionary that all envelopes of one message share. `pack` caches the reference to a large payload in
            this dictionary.
    """

    sender: Hashable
    listener: Hashable
    message: Message | None
    shared: dict[str, Any] = field(default_factory=dict)


class Packet(NamedTuple):
    """The envelopes for one other process, in the form in which they are sent.

    Arguments:
        messages: tuples (sender, sequence number, receivers, content). The content is a dictionary of arrays, or an
            index into `large`.
        requests: pull requests, as pairs (requester, neighbour).
        large: references to the large payloads, or these payloads once they have been fetched.
    """

    messages: list[tuple[Hashable, int, list[Hashable], Any]]
    requests: list[tuple[Hashable, Hashable]]
    large: Sequence[Any] = ()


LARGE = 100 * 1024
"""The size in bytes from which a payload is sent separately from its packet.

One copy of such a payload serves all receivers.

Ray itself keeps arguments of this size in its object store.
"""


def pack(envelopes: Iterable[Envelope], put: Callable[[Any], Any]) -> Packet:
    """Packs the envelopes that are addressed to one other process.

    A message with several receivers is included only once.

    Arguments:
        envelopes: the messages and requests to send.
        put: stores a large payload, and returns a reference to it.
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
                if "content" not in envelope.shared:  # other processes may receive it too
                    envelope.shared["content"] = put(message.wire()[2])
                large.append(envelope.shared["content"])
            messages[id(message)] = (message.sender, message.sequence, [], content)
        messages[id(message)][2].append(envelope.listener)
    return Packet(list(messages.values()), requests, large)


type _Key = tuple[Hashable, Hashable, bool]
"""The key of a queued envelope: its sender, its receiver, and whether it is a pull request."""

_BATCH_BYTES = 32_000_000


@final
class Outbox:
    """Sends envelopes to other processes without blocking the caller.

    At most one batch is in flight to each process. Envelopes that are posted in the meantime are queued, and a newer
    message replaces an older message if both have the same sender and the same receiver. The queue therefore never has
    more messages than there are edges. A batch holds at most 32 MB, or a single message.

    Arguments:
        send: a function that sends a batch to the process with the given index and waits for its arrival. The function
            returns False if that process is unreachable.
        home: a function that returns the index of the process that hosts a given receiver.

    The attribute `superseded` counts the queued envelopes that were replaced by newer envelopes. `unreachable` counts
    the envelopes whose destination process was unreachable. `failure` is the exception that `send` raised, or None.
    After such an exception nothing more is sent.
    """

    def __init__(self, send: Callable[[int, list[Envelope]], Awaitable[bool]], home: Callable[[Hashable], int]) -> None:
        self._send_batch = send
        self._home = home
        self._waiting: dict[int, dict[_Key, Envelope]] = {}
        self._sending: dict[int, asyncio.Task[None]] = {}
        self.superseded = self.unreachable = 0
        self.failure: Exception | None = None

    def post(self, envelopes: Iterable[Envelope]) -> None:
        """Queues envelopes and starts to send them."""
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
        """Drops the queued messages and requests. Those that are already being sent are still delivered."""
        self._waiting.clear()

    async def sent(self) -> None:
        """Waits until no envelope is queued or in flight.

        Raises:
            Exception: the exception that `send` raised.
        """
        await asyncio.gather(*self._sending.values())
        if self.failure is not None:
            raise self.failure

    async def _send(self, home: int) -> None:
        while (waiting := self._waiting.get(home)) and self.failure is None:
            batch = list[Envelope]()
            size = 0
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
