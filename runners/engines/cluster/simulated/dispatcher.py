"""Sends steps to the actors in batches, and bounds how far the scheduler runs ahead of them."""

from collections import deque
from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import Any, final

from .....agents.actors.simulated.play import SimulatedPlay
from .....agents.actors.simulated.steps import AnswerStep, Key, MoveStep, Order, Reply, Step, needs_outline
from .....agents.forecast import Forecast, Outline
from .....agents.metrics.view_table import ViewTable
from .....topology._support.ignored import warn_caller
from ..driver.actors import Lost, Rollback
from .attempt import Attempt

_MOVES_PER_ORDER = 512
"""The mean number of moves and answers in an order. With fewer players per actor, it is one for each player.

An actor finds the more moves to batch, the more of each player's future it knows.
"""

_ORDERS_AHEAD = 4
"""The largest number of unanswered orders per actor."""


@dataclass(eq=False, slots=True)
class Sending:
    """A move or an answer that was submitted. `outline` is its forecast, until the actor reports a better one."""

    player: Hashable
    serial: int
    outline: Outline | None


@final
class Dispatcher:
    """Collects one order for each actor, and sends them when they are full or when a result is needed.

    Attributes:
        forecasts: the forecasts that the actors have reported, by player.
        discarded: the messages that no further step will deliver.
    """

    def __init__(self, attempt: Attempt) -> None:
        self._attempt = attempt
        self._pool = attempt.pool
        layout = attempt.pool.layout
        self._homes = layout.homes
        self._home_at = list(layout.homes.values())
        self._moves_per_flush = min(len(layout.homes), _MOVES_PER_ORDER * len(layout.indices))

        self._orders = {index: Order(0) for index in layout.indices}
        self._unsent_moves = 0
        self._calls: dict[Any, tuple[int, Order]] = {}
        self._unanswered: dict[int, set[int]] = {index: set() for index in layout.indices}
        self._awaited: dict[int, Sending] = {}
        self._tables: dict[Order, dict[int, ViewTable]] = {}  # Where the views in the reply to an order go.
        self.forecasts: dict[Hashable, Forecast] = {}
        self.discarded: deque[Key] = deque()

    def add(self, step: Step) -> None:
        """Adds a step to the next order of its player's actor."""
        self._orders[self._homes[step.player]].steps.append(step)

    def submit(self, step: MoveStep | AnswerStep) -> Sending:
        """Adds a step that sends messages. The call waits if the actors are too far behind."""
        if self._unsent_moves >= self._moves_per_flush:
            self._flush()
        self.add(step)
        self._unsent_moves += 1
        sending = Sending(step.player, step.serial, step.expected)
        if needs_outline(step):
            self._awaited[step.serial] = sending
        return sending

    def send_views(self) -> dict[int, ViewTable]:
        """Sends orders that end with view steps. Returns a dictionary that gets each actor's views as they arrive."""
        tables: dict[int, ViewTable] = {}
        self._tables |= dict.fromkeys(self._orders.values(), tables)
        self._flush()
        return tables

    def wait_until(self, is_known: Callable[[], bool]) -> None:
        """Sends the collected steps and reads replies, until a result is known."""
        if not is_known():
            self._flush()
            self._read_until(is_known)

    def drain(self, *, settle: bool = False) -> None:
        """Waits for all steps. With `settle`, every message is then in its receiver's process."""
        self._flush()
        self._read_until(lambda: not self._calls)
        if settle:
            for order in self._orders.values():
                order.settles = True
            self.drain()

    def _flush(self) -> None:
        """Sends the orders of all actors, because a step may need a message of any earlier step."""
        while self.discarded:
            key = self.discarded.popleft()
            self._orders[self._home_at[key[2]]].discarded.append(key)
        for index, order in self._orders.items():
            if order.steps or order.settles or len(order.discarded) > _MOVES_PER_ORDER:
                self._send(index, order)
                self._orders[index] = Order(order.number + 1)
        self._unsent_moves = 0
        self._read_until(lambda: max(map(len, self._unanswered.values())) < _ORDERS_AHEAD)

    def _send(self, index: int, order: Order) -> None:
        self._unanswered[index].add(order.number)
        order.unanswered = min(self._unanswered[index])
        call = self._pool.handles[index].simulate.remote(self._attempt.number, SimulatedPlay.run, order)
        self._calls[call] = index, order

    def _read_until(self, condition: Callable[[], bool]) -> None:
        while not condition():
            for call in self._attempt.wait({call: index for call, (index, _) in self._calls.items()}):
                self._read(call)

    def _read(self, call: Any) -> None:
        index, order = self._calls.pop(call)
        try:
            reply: Reply | None = self._pool.result(index, call)
        except Lost as error:
            self._attempt.allow_retry(error)
            self._send(index, order)
            return
        if reply is None:
            self._attempt.ask(SimulatedPlay.check, on=[index])
            raise Rollback
        self._unanswered[index].remove(order.number)
        self.forecasts.update(reply.forecasts)
        for serial, outline in reply.outlines.items():
            self._awaited.pop(serial).outline = outline
        if reply.views is not None:
            self._tables.pop(order)[index] = reply.views
        for message, category in reply.warnings:
            warn_caller(message, category)
