"""Counts delivered messages and their bytes."""

import math
from collections import deque
from collections.abc import Sequence
from typing import final

from .transfers import Payload
from .world import Delivery


@final
class Traffic:
    """Counts messages without making models generate their deferred rows.

    Arguments:
        message_size: the number of bytes that is charged for each message, or None for its true size.
    """

    def __init__(self, message_size: float | None) -> None:
        self._message_size = message_size
        self._messages = 0
        self._bytes = 0
        self._unsized: deque[Payload] = deque()  # Their sizes are known once their rows are generated.

    def add(self, deliveries: Sequence[Delivery]) -> None:
        """Counts the messages that have arrived at one moment."""
        self._messages += len(deliveries)
        if self._message_size is not None:
            self._bytes += len(deliveries) * math.ceil(self._message_size)
            return
        last = None
        size = 0
        for _, _, message, _ in deliveries:
            if message is not last:  # The receivers of a message often follow each other.
                if message.size_is_pending:
                    self._unsized.append(message)
                    continue
                last = message
                size = message.nbytes
            self._bytes += size
        while self._unsized and not self._unsized[0].size_is_pending:
            self._bytes += self._unsized.popleft().nbytes

    def counts(self) -> dict[str, int]:
        """Returns the totals `delivered` and `bytes`. Call it after the deferred rows have been generated."""
        return {"delivered": self._messages, "bytes": self._bytes + sum(one.nbytes for one in self._unsized)}
