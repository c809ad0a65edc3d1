"""The event log of the driver."""

import logging
from typing import Any, final

from .....agents.actors.plan import tell
from ....storage.journal import Journal
from ....storage.paths import RunPath


@final
class DriverJournal:
    """Writes `logs/laboratory.jsonl` if the run has storage. `Supervisor` lists the events."""

    def __init__(self, storage: RunPath | None) -> None:
        self._log = None if storage is None else Journal(storage / "logs" / "laboratory.jsonl")

    def tell(self, event: str, **fields: Any) -> None:
        """Adds an event."""
        tell(self._log, "laboratory", event, **fields)

    def warned(self, warning: str) -> None:
        """Adds a warning from Ray. Without storage, the warning goes to Python's `logging`."""
        if self._log is None:
            logging.getLogger(__name__).info("Ray: %s", warning)
        self.tell("ray", level="warning", cause=warning)
