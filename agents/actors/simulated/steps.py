"""What the scheduler and an actor send each other. None of it holds rows or parameters."""

from collections.abc import Hashable
from dataclasses import dataclass, field
from typing import NamedTuple

from ...forecast import Forecast, Outline
from ...metrics.view_table import ViewTable
from ...placement import Connection

Key = tuple[int, int, int]
"""Identifies a message by the `serial` of its step, its index in the step's outline, and its receiver's position."""


class MoveStep(NamedTuple):
    """A player makes the move `number`.

    Arguments:
        serial: a number that no other step of the run has.
        expected: the outline with which the scheduler has gone on, or None if it waits for the outline.
        offline: the offline players, as far as the move can depend on them.
    """

    player: Hashable
    serial: int
    expected: Outline | None
    number: int
    offline: tuple[Hashable, ...]


class AnswerStep(NamedTuple):
    """A player answers a pull request. `MoveStep` describes the fields."""

    player: Hashable
    serial: int
    expected: Outline | None
    asker: Hashable


class ReceiveStep(NamedTuple):
    """A player receives a message; see `Player.receive`."""

    player: Hashable
    key: Key
    in_transit: int


class ConnectStep(NamedTuple):
    """A player gets its edges in the graph with the index `graph`."""

    player: Hashable
    connection: Connection
    graph: int


class ForecastStep(NamedTuple):
    """A player reports its `Forecast`."""

    player: Hashable


class ViewStep(NamedTuple):
    """A player is observed. `has_read` is whether it is in the middle of a move that has read its mailbox."""

    player: Hashable
    has_read: bool


Step = MoveStep | AnswerStep | ReceiveStep | ConnectStep | ForecastStep | ViewStep


def needs_outline(step: MoveStep | AnswerStep) -> bool:
    """Returns whether the actor reports the outline of a step, because the scheduler lacks some or all of it."""
    return step.expected is None or None in step.expected.sizes


@dataclass(eq=False)
class Order:
    """The steps that the scheduler sends to an actor in one call.

    Arguments:
        number: the position among the orders of this actor, from 0.
        steps: the steps, in simulated order.
        discarded: the messages that no later order delivers.
        unanswered: the number of the oldest order whose reply the scheduler lacks.
        settles: whether the reply waits until the actor's messages have reached the other actors.
    """

    number: int
    steps: list[Step] = field(default_factory=list)
    discarded: list[Key] = field(default_factory=list)
    unanswered: int = 0
    settles: bool = False


class Warned(NamedTuple):
    """A warning in an actor, which the driver repeats."""

    message: str
    category: type[Warning]


@dataclass(eq=False)
class Reply:
    """The results of an order.

    Arguments:
        outlines: the needed outlines, by their `serial`.
        forecasts: the requested forecasts, by player.
        views: the views of the observed players, in the graph's order. An order holds at most one observation.
        warnings: the warnings of the process since its last reply.
    """

    outlines: dict[int, Outline] = field(default_factory=dict)
    forecasts: dict[Hashable, Forecast] = field(default_factory=dict)
    views: ViewTable | None = None
    warnings: list[Warned] = field(default_factory=list)
