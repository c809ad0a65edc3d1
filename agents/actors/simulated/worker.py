"""Computes the steps of the players of one process."""

import time
from collections import deque
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from ....topology._support.values.mappings import by_key
from ...activity import WaitingFor
from ...deferred_calls import DeferredCalls
from ...exchange.embedder import embed_together
from ...forecast import Outline
from ...messages import Message
from ...metrics.view_table import ViewTable
from ...metrics.views import PlayerView, current_mean, view_player
from ...models.protocol import kind_of
from ...player import Player
from ..host import Host
from ..plan import HostPlan
from ..transport import LARGE
from .step_queue import QueuedStep, StepQueue
from .steps import (
    AnswerStep,
    ConnectStep,
    Key,
    MoveStep,
    Order,
    ReceiveStep,
    Reply,
    ViewStep,
    needs_outline,
)
from .waiting_moves import WaitingMoves

_TOGETHER = 128
"""The largest number of light moves that are computed in one batch."""

_SLICE_S = 0.005
"""The seconds after which `Worker.work` returns at the next opportunity, so that other processes get their messages."""


class KeyedMessage(NamedTuple):
    """A message with the keys of its deliveries in one process. `content` is its saved form, or a reference to that."""

    sender: Hashable
    keys: list[Key]
    content: Any


@dataclass(eq=False)
class Output:
    """The messages for each other actor, and the replies to the finished orders by their numbers."""

    messages: dict[int, list[KeyedMessage]] = field(default_factory=dict)
    replies: dict[int, Reply] = field(default_factory=dict)


class _Sent(NamedTuple):
    order: int
    step: MoveStep | AnswerStep
    messages: Sequence[tuple[Hashable, Message]]
    requests: tuple[Hashable, ...]


@final
class Worker:
    """Lets players move, answer and receive, as orders and messages come in.

    Light moves, those of exponential families, are batched as they come, which changes no bit of their results. Other
    moves wait until no light step is left, so that `WaitingMoves` can batch as many as possible. Which networks share a
    batch depends on the timing of the processes, so the rounding of stacked networks does too.

    Attributes:
        inbox: the orders, in their sequence, and the messages of other actors. Another thread may append to it.
    """

    def __init__(self, plan: HostPlan, host: Host) -> None:
        self._plan = plan
        self._host = host
        self._queue = StepQueue()
        self._waiting_moves = WaitingMoves()
        self._waiting_views: list[QueuedStep] = []
        self._replies: dict[int, Reply] = {}
        self._steps_left: dict[int, int] = {}  # by order
        self._views: dict[int, dict[Hashable, PlayerView]] = {}  # by order and player
        self.inbox: deque[Order | KeyedMessage] = deque()

    @property
    def has_work(self) -> bool:
        """Whether `work` would do anything."""
        return bool(self.inbox) or self._has_steps

    @property
    def _has_steps(self) -> bool:
        return bool(self._queue or self._waiting_views or self._waiting_moves)

    def work(self) -> Output:
        """Computes steps for a moment, or until none is ready.

        Raises:
            ModelError: a model failed.
        """
        output = Output()
        until = time.monotonic() + _SLICE_S
        self._read_inbox()
        while self._has_steps:
            for sent in self._compute_batch():
                self._report(sent)
                self._post(sent, output)
            if time.monotonic() > until:
                break
        for order in [order for order, left in self._steps_left.items() if not left]:
            output.replies[order] = self._finish(order)
        return output

    def state(self) -> dict[str, Any]:
        """Returns the players and the messages in transit to them. No step may be left."""
        self._read_inbox()
        positions = self._plan.positions
        players = self._host.players.values()
        messages = _by_message(self._queue.in_transit()).items()
        return {
            "players": [[positions[one.name], one._state(unused_streams=False), one.logged] for one in players],
            "messages": [[positions[one.sender], list(map(list, keys)), self._saved(one)] for one, keys in messages],
        }

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores those players of any worker's `state()` that are now in this process, and their messages."""
        names = {position: name for name, position in self._plan.positions.items()}
        here = {self._plan.positions[name]: player for name, player in self._host.players.items()}
        for position, saved, log in state["players"]:
            if (player := here.get(position)) is not None:
                player.load(saved)
                player.logged = log
        for sender, keys, content in state["messages"]:
            if own := [(serial, k, receiver) for serial, k, receiver in keys if receiver in here]:
                self._open(KeyedMessage(names[sender], own, content))

    def _read_inbox(self) -> None:
        while self.inbox:
            item = self.inbox.popleft()
            if isinstance(item, KeyedMessage):
                self._open(item)
            else:
                self._queue.add(item)
                self._replies[item.number] = Reply()
                self._steps_left[item.number] = len(item.steps)

    def _finish(self, order: int) -> Reply:
        del self._steps_left[order]
        reply = self._replies.pop(order)
        if views := self._views.pop(order, None):
            reply.views = ViewTable.of([views[name] for name in self._host.players if name in views])
        return reply

    def _open(self, keyed: KeyedMessage) -> None:
        message = Message.from_state(keyed.sender, keyed.content)  # Each receiver validates it.
        for key in keyed.keys:
            self._queue.put(key, message)

    def _compute_batch(self) -> list[_Sent]:
        """Computes some steps, and returns what they have sent."""
        if self._queue:
            return self._compute_light_steps()
        if self._waiting_views:
            self._take_views()
            return []
        with self._waiting_moves.next_batch() as steps, DeferredCalls():
            results = list(map(self._compute, steps))
        return [sent for sent in results if sent is not None]

    def _compute_light_steps(self) -> list[_Sent]:
        """Computes the steps that take almost no time, and lets views and other moves wait for more of their kind."""
        batch: list[_Sent] = []
        with DeferredCalls():
            while self._queue and len(batch) < _TOGETHER:
                queued = self._queue.pop()
                player = self._host.players[queued.step.player]
                if isinstance(queued.step, ViewStep):
                    self._waiting_views.append(queued)
                elif isinstance(queued.step, MoveStep | AnswerStep) and not _is_light(player):
                    self._waiting_moves.add(queued, None if player.trains_network else kind_of(player.model_as_is))
                elif (sent := self._compute(queued)) is not None:
                    batch.append(sent)
        return batch

    def _take_views(self) -> None:
        steps = self._waiting_views
        self._waiting_views = []
        embed_together(self._host.players[queued.step.player].embedder for queued in steps)
        for queued in steps:
            self._compute(queued)

    def _compute(self, queued: QueuedStep) -> _Sent | None:
        """Computes a step, and makes the steps ready that have waited for it in this process."""
        with WaitingFor(partial(list, [queued.step.player])):
            sent = self._apply(queued)
        self._steps_left[queued.order] -= 1
        self._queue.done(queued.step)
        if sent is not None:
            for key, own in self._addressed(sent).get(self._plan.index, ()):
                self._queue.put(key, own)
        return sent

    def _apply(self, queued: QueuedStep) -> _Sent | None:
        order = queued.order
        step = queued.step
        player = self._host.players[step.player]
        if isinstance(step, ReceiveStep):
            message = queued.message
            assert message is not None  # The queue holds the step back until then.
            player.receive(message, step.in_transit)
            self._host.record_delivery(player.name, message)
        elif isinstance(step, MoveStep):
            return self._move(order, step, player)
        elif isinstance(step, AnswerStep):
            answer = player.answer(step.asker)
            return _Sent(order, step, [] if answer is None else [(step.asker, answer)], ())
        elif isinstance(step, ViewStep):
            self._views.setdefault(order, {})[player.name] = view_player(player, _copied_mean, moving=step.has_read)
        elif isinstance(step, ConnectStep):
            step.connection.apply(player, step.graph)
        else:
            self._replies[order].forecasts[player.name] = player.forecast()
        return None

    def _move(self, order: int, step: MoveStep, player: Player) -> _Sent:
        player.offline = step.offline
        player.learn(step.number)
        move = player.publish(step.number)
        for observer, rows in move.revealed:
            self._host.record(player.name, observer, rows)
        return _Sent(order, step, (*move.messages.items(), *move.more), move.requests)

    def _report(self, sent: _Sent) -> None:
        """Checks what was sent against its forecast, and adds to the reply what the scheduler lacks."""
        step = sent.step
        receivers = tuple(receiver for receiver, _ in sent.messages)
        outline = Outline(receivers, tuple(message.nbytes for _, message in sent.messages), sent.requests)
        if step.expected is not None and not outline.fits(step.expected):
            raise RuntimeError(
                f"player {step.player} sent {outline}, expected the forecast {step.expected}; please report this "
                "fault, and use the runner 'virtual' meanwhile"
            )
        if needs_outline(step):
            self._replies[sent.order].outlines[step.serial] = outline

    def _addressed(self, sent: _Sent) -> dict[int, list[tuple[Key, Message]]]:
        """Returns the messages with their keys, by the actor of their receiver."""
        by_home: dict[int, list[tuple[Key, Message]]] = {}
        for k, (receiver, message) in enumerate(sent.messages):
            key = sent.step.serial, k, self._plan.positions[receiver]
            by_home.setdefault(self._plan.homes[receiver], []).append((key, message))
        return by_home

    def _post(self, sent: _Sent, output: Output) -> None:
        """Adds the messages for other actors to the output. One copy of a large message serves all of them."""
        contents: dict[Message, Any] = {}
        for home, addressed in self._addressed(sent).items():
            if home == self._plan.index:
                continue
            for message, keys in _by_message(addressed).items():
                if message not in contents:
                    saved = self._saved(message)
                    contents[message] = saved if message.nbytes < LARGE else self._plan.put(saved)
                output.messages.setdefault(home, []).append(KeyedMessage(message.sender, keys, contents[message]))

    def _saved(self, message: Message) -> list[Any]:
        """Returns a form of the message that `Message.from_state` reads."""
        if self._plan.archive is not None:  # An audit needs the rows even if the receiver never unpacks them.
            return message.state()
        return list(message.wire()[1:])


def _copied_mean(player: Player) -> NDArray[np.float64] | None:
    """Returns a copy of the mean parameters, because the player may move again before its view is sent."""
    mean = current_mean(player)
    return None if mean is None else mean.copy()


def _is_light(player: Player) -> bool:
    return player.spec.model is None and not player.trains_network


def _by_message(addressed: Iterable[tuple[Key, Message]]) -> dict[Message, list[Key]]:
    return by_key((message, key) for key, message in addressed)
