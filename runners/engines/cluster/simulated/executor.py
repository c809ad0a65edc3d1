"""Computes the moves of a simulation in Ray actors."""

from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import Any, final
from weakref import WeakValueDictionary

from .....agents import Player, State
from .....agents.actors.simulated.play import SimulatedPlay
from .....agents.actors.simulated.steps import (
    AnswerStep,
    ConnectStep,
    ForecastStep,
    Key,
    MoveStep,
    ReceiveStep,
    ViewStep,
)
from .....agents.forecast import Forecast, Work
from .....agents.placement import Connection
from .....topology._support.values.mappings import by_position
from ....storage.checkpoints import CheckpointError
from ...local.executor import OnDelivery, Sent
from ...local.world import Delivery
from ...measurements import Measurements
from ..driver.queries import Queries
from .attempt import Attempt
from .dispatcher import Dispatcher, Sending
from .message_handle import MessageHandle
from .pending_views import PendingViews
from .whole_state import gathered


@final
class ActorExecutor:
    """The `Executor` whose players are in Ray actors.

    If a player's `Forecast` gives the receivers of a move, the move is only queued. Otherwise the executor waits for
    it, while the other actors work through their queues.
    """

    def __init__(self, attempt: Attempt, queries: Queries) -> None:
        self.nodes: dict[Hashable, Player] = {}
        self.on_delivery: OnDelivery | None = None
        self._attempt = attempt
        self._queries = queries
        self._layout = attempt.pool.layout
        self._positions = by_position(self._layout.homes)
        self._dispatcher = Dispatcher(attempt)
        self._forecasts = self._dispatcher.forecasts  # A forecast is removed when it no longer holds.
        self._moves = dict.fromkeys(self._layout.homes, 0)
        self._outdated = set(self._moves)  # The players whose forecasts must be requested.
        self._serial = 0
        self._offline: Collection[Hashable] = ()
        self._restored = WeakValueDictionary[Key, MessageHandle]()
        self._checkpoint: dict[str, Any] = {}

    # --- events ---------------------------------------------------------------------------------------------------

    def watch(self, offline: Collection[Hashable]) -> None:
        """Keeps the collection of offline players."""
        self._offline = offline

    def moves_of(self, name: Hashable) -> int:
        """Returns the number of a player's moves, including the queued ones."""
        return self._moves[name]

    def next_work(self, name: Hashable) -> Work:
        """Returns what a player's next move will compute."""
        return self._forecast(name).work

    def batching(self) -> AbstractContextManager[None]:
        """Returns a block without effect, because steps are always collected into batches."""
        return nullcontext()

    def move(self, names: Sequence[Hashable], first: bool) -> list[Sent]:
        """Queues the moves that end at the same moment, and returns handles for their messages."""
        forecasts = [self._forecast(name) for name in names]
        sendings = [self._submit_move(name, forecast, first) for name, forecast in zip(names, forecasts, strict=True)]
        return list(map(self._sent, sendings))

    def answer(self, requests: Iterable[tuple[Hashable, Hashable]]) -> list[Sent]:
        """Queues the answers to pull requests, and returns handles for them."""
        sendings = []
        for asker, neighbour in requests:
            step = AnswerStep(neighbour, self._next_serial(), self._forecast(neighbour).answer(asker), asker)
            sendings.append(self._dispatcher.submit(step))
        return [sent for sent in map(self._sent, sendings) if sent[1]]

    def deliver(self, deliveries: Iterable[Delivery]) -> None:
        """Queues the receipt of messages."""
        for _, receiver, handle, in_transit in deliveries:
            self._dispatcher.add(ReceiveStep(receiver, handle.key, in_transit))
            if receiver in self._forecasts and not self._forecasts[receiver].lasting:
                del self._forecasts[receiver]
                self._outdated.add(receiver)

    def connect(self, name: Hashable, connection: Connection, graph: int) -> None:
        """Queues the change of a player's edges."""
        self._dispatcher.add(ConnectStep(name, connection, graph))
        if name in self._forecasts:
            self._forecasts[name] = self._forecasts[name].along(connection.edges)

    def _forecast(self, name: Hashable) -> Forecast:
        """Returns a player's forecast. If it has none, all missing forecasts are fetched together."""
        if name not in self._forecasts:
            for player in self._outdated:
                self._dispatcher.add(ForecastStep(player))
            self._outdated.clear()
            self._dispatcher.wait_until(lambda: len(self._forecasts) == len(self._moves))
        return self._forecasts[name]

    def _submit_move(self, name: Hashable, forecast: Forecast, first: bool) -> Sending:
        number = 0 if first else self._moves[name] + 1
        self._moves[name] = number
        expected = forecast.move(number, self._offline)
        offline = forecast.relevant(self._offline)
        sending = self._dispatcher.submit(MoveStep(name, self._next_serial(), expected, number, offline))
        if expected is None:  # The reply that is awaited anyway may forecast the next move.
            self._dispatcher.add(ForecastStep(name))
        elif not forecast.lasting:
            del self._forecasts[name]
            self._outdated.add(name)
        return sending

    def _next_serial(self) -> int:
        self._serial += 1
        return self._serial

    def _sent(self, sending: Sending) -> Sent:
        while (outline := sending.outline) is None:
            self._dispatcher.wait_until(lambda: sending.outline is not None)
        handles = [
            (receiver, MessageHandle((sending.serial, k, self._positions[receiver]), sending, self._dispatcher))
            for k, receiver in enumerate(outline.receivers)
        ]
        return sending.player, handles, outline.requests

    # --- observations ---------------------------------------------------------------------------------------------

    def views(self, has_read: Callable[[Hashable], bool]) -> PendingViews:
        """Queues a view of each player, so that no actor has to wait for the others."""
        for name in self._layout.game.players:
            self._dispatcher.add(ViewStep(name, has_read(name)))
        return PendingViews(self._dispatcher.send_views(), self._dispatcher, self._layout)

    def measure(
        self, measurements: Measurements, absent: Collection[Hashable], *, first: bool, last: bool
    ) -> dict[str, Any]:
        """Waits for all steps, and measures the players in their actors, which already have the test rows."""
        if first and not self._queries.measures_at_start:
            return {}
        self._dispatcher.drain()
        self._queries.collect_published(self._attempt.query)
        return self._queries.measure(self._attempt.query, absent, first=first, last=last)

    def player_state(self, name: Hashable) -> State:
        """Fetches the state of one player."""
        self._dispatcher.drain()
        home = self._layout.homes[name]
        state: State = self._attempt.ask(SimulatedPlay.player_state, lambda index: (name,), on=[home])[home]
        return state

    def final_states(self, stored: Mapping[Hashable, State]) -> dict[Hashable, State]:
        """Fetches the state of each player."""
        return self._queries.states(self._attempt.query, stored)

    # --- checkpoints ----------------------------------------------------------------------------------------------

    def catch_up(self) -> None:
        """Waits until all steps are computed, and every message is in its receiver's process."""
        self._dispatcher.drain(settle=True)

    def save(self, number: int, time: float) -> None:
        """Lets each actor save its players, after `catch_up`. `state` then refers to this checkpoint."""
        self._queries.collect_published(self._attempt.query)
        self._attempt.ask(SimulatedPlay.save, lambda index: (number, time))
        self._checkpoint = {"number": number, "time": time, "homes": list(self._layout.homes.values())}

    def whole_state(self, scheduler: Callable[[], dict[str, Any]]) -> dict[str, Any]:
        """Adds all players and messages to the state of the simulation, which `scheduler` returns."""
        self.catch_up()
        self._queries.collect_published(self._attempt.query)
        return gathered(scheduler(), self._attempt.ask(SimulatedPlay.state).values())

    def state(self) -> dict[str, Any]:
        """Returns the scheduler's counters, and where `save` has put the players."""
        return {"actors": {**self._checkpoint, "moves": list(self._moves.values()), "serial": self._serial}}

    def load(self, state: Mapping[str, Any]) -> None:
        """Lets each actor load its players, from whichever actors have saved them, or from the entry `workers`."""
        saved = state["actors"]
        self._moves = dict(zip(self._moves, saved["moves"], strict=True))
        self._serial = saved["serial"]
        self._dispatcher.drain()  # The players need the edges of the saved graph.
        if "workers" in state:
            self._attempt.ask(SimulatedPlay.take, lambda index: (state["workers"][index],))
            return
        origins: dict[int, set[int]] = {index: set() for index in self._layout.indices}
        for home, origin in zip(self._layout.homes.values(), saved["homes"], strict=True):
            origins[home].add(origin)

        def arguments(index: int) -> tuple[Any, ...]:
            return saved["number"], [self._layout.store(origin) for origin in sorted(origins[index])]

        for times in self._attempt.ask(SimulatedPlay.load, arguments).values():
            if times != {saved["time"]}:
                raise CheckpointError(f"the players were saved at the times {sorted(times)}, expected {saved['time']}")

    def restore_payload(self, sender: Hashable, state: Sequence[Any]) -> MessageHandle:
        """Restores a handle. The copies of a duplicated message share one, so that it is discarded after the last."""
        serial, k, receiver, size = state
        key = serial, k, receiver
        handle = self._restored.get(key)
        if handle is None:
            handle = self._restored[key] = MessageHandle(key, size, self._dispatcher)
        return handle
