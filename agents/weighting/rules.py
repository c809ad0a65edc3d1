"""Weighting rules, which choose the weights of a player's private rows and of its neighbours before each move.

A rule is any function that takes a `WeightContext`, and returns the weight of the private rows and the weight of each
neighbour by name. The weights must be finite and not negative, and are rescaled to sum to 1. An omitted neighbour gets
the weight 0. If all weights are 0, the model is not trained in this move.

If the rule has a method `resize(neighbours)`, it is called with the names of the neighbours whenever they change.
"""

import copy
import math
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial
from textwrap import shorten
from typing import Any, Protocol, final

import numpy as np

from ...games import Batch
from ..deferred_calls import flush
from ..mailbox import Received
from ..models.protocol import GenerativeModel, State
from ..plugins import Plugin, is_number
from ..streams import stream


@dataclass(eq=False)
class WeightContext:
    """The information that a weighting rule receives before a move.

    Arguments:
        player: the player's node in the graph; see docs/reference/networks.md#names-of-players.
        move: the number of the coming move, from 1.
        own: the self-weight α_ii in the graph.
        alpha: the weight α_ij that the graph gives to each neighbour j. A neighbour is included only if the player
            holds a message from it.
        messages: the stored messages of each neighbour in `alpha`, newest first. Each message has the attributes
            `batch`, which holds its rows, and `sequence`, which is its sequence number. The method `parts()` returns
            the rows with their weights, which differ between classes in a class-balanced message.
    """

    player: Hashable
    move: int
    own: float
    alpha: Mapping[Hashable, float]
    messages: Mapping[Hashable, Sequence[Received]]
    _data: Sequence[Batch] = field(default=(), repr=False)
    _model: Callable[[], GenerativeModel | None] = field(default=lambda: None, repr=False)
    _key: tuple[int, int] = field(default=(0, 0), repr=False)
    _has_budget: bool = field(default=False, repr=False)
    _rejected: dict[tuple[Hashable, int], bool] = field(default_factory=dict, repr=False)

    @property
    def ages(self) -> dict[Hashable, int]:
        """The age of each neighbour's newest message since it arrived, in moves of this player.

        The coming move counts too, so a message that has arrived since the last move has the age 1.
        """
        return {sender: self.move - held[0].arrived for sender, held in self.messages.items()}

    @property
    def ages_since_sent(self) -> dict[Hashable, int]:
        """Like `ages`, but with the moves that this player made while the message was in transit.

        Play in real time does not measure these moves, so the two are equal there.
        """
        return {sender: age + self.messages[sender][0].in_transit for sender, age in self.ages.items()}

    @property
    def data(self) -> Sequence[Batch]:
        """The private training rows, with one batch for each pattern of missing variables.

        Raises:
            PermissionError: the player has a privacy budget. The budget would not cover weights that depend on its
                rows.
        """
        if self._has_budget:
            raise PermissionError("the player has a privacy budget, so its weights must not depend on its private rows")
        return self._data

    @property
    def model(self) -> Any:
        """The player's model after its last move. The rule must not change it."""
        model = self._model()
        flush(model)
        return model

    @cached_property
    def rng(self) -> np.random.Generator:
        """A random generator that depends only on the seed of the run, the player and the move."""
        return stream(*self._key, "weights", self.move)

    def reject(self, sender: Hashable, message: Received, *, counted: bool = True) -> None:
        """Excludes one message from this move. The sender's weight is divided among its remaining messages.

        Arguments:
            sender: a key of `messages`.
            message: one of the messages of that sender.
            counted: whether the rejection is added to the player's count of `screened` messages.

        Raises:
            ValueError: no message of this sender is held.
        """
        if sender not in self.messages:
            raise ValueError(f"the sender is {sender!r}, expected a key of context.messages")
        self._rejected[sender, message.sequence] = counted


@dataclass(frozen=True, eq=False, slots=True)
class Weights:
    """The weights that one move gives to the player's private rows and to the messages of each neighbour.

    Arguments:
        own: the weight of the private rows.
        heard: maps each neighbour to its weight and to the messages that share this weight, newest first.
        refused: the number of new messages that were rejected.
    """

    own: float
    heard: Mapping[Hashable, tuple[float, Sequence[Received]]]
    refused: int = 0


class Weighting(Protocol):
    """The interface of objects that choose how a `Player` weights its private rows and its neighbours in training.

    `RuleWeighting` implements this interface for any weighting rule.
    """

    @property
    def shares(self) -> Mapping[Hashable, float]:
        """The weight of each neighbour in the last move. The private rows had the remainder."""
        ...

    def weigh(self, weights: Weights, *, commit: bool) -> Weights:
        """Returns the training weights of a move. They replace the weights α that the graph gives.

        Arguments:
            weights: the weights α that the graph gives to the private rows and to each neighbour with a stored message.
            commit: whether a move will train on the result. If False, the call changes no state.
        """
        ...

    def resize(self, neighbours: Iterable[Hashable]) -> None:
        """Sets the player's neighbours. Anything stored about a neighbour is kept if it remains a neighbour."""
        ...

    def state(self) -> State:
        """Returns everything that the next call of `weigh` depends on, as plain values and arrays."""
        ...

    def load(self, state: State) -> None:
        """Restores the weighting from a result of `state()`."""
        ...


@final
class RuleWeighting:
    """Applies a weighting rule for one player, validates its results, and keeps the weights of the last move.

    Arguments:
        rule: the player's instance of the rule.
        player: the name of the player.
        moves: a function that returns the number of moves that the player has made.
        data: the player's private rows.
        model: a function that returns the player's model.
        key: the seed of the run, and the position of the player in the graph.
        has_budget: whether a privacy budget protects the rows.
    """

    def __init__(
        self,
        rule: Plugin,
        player: Hashable,
        moves: Callable[[], int],
        data: Sequence[Batch],
        model: Callable[[], GenerativeModel | None] = lambda: None,
        key: tuple[int, int] = (0, 0),
        *,
        has_budget: bool = False,
    ) -> None:
        self._rule, self._player, self._moves = rule, player, moves
        self._data, self._model, self._key = data, model, key
        self._has_budget = has_budget
        self.shares: dict[Hashable, float] = {}

    def weigh(self, weights: Weights, *, commit: bool) -> Weights:
        """Applies the rule, and returns the training weights of a move. They replace the graph's weights α.

        Raises:
            PluginError: the rule raised an exception or returned invalid weights.
        """
        move = self._moves() + 1
        alpha = {sender: weight for sender, (weight, _) in weights.heard.items()}
        held = {sender: tuple(received) for sender, (_, received) in weights.heard.items()}
        context = WeightContext(
            self._player, move, weights.own, alpha, dict(held), self._data, self._model, self._key, self._has_budget
        )
        rule = self._rule if commit else copy.deepcopy(self._rule)
        own, chosen = self._validated(rule.call(self._player, move, context), move)

        own, heard = own if self._data else 0.0, {}
        for sender, received in held.items():
            kept = [message for message in received if (sender, message.sequence) not in context._rejected]
            if kept and chosen.get(sender, 0.0) > 0:
                heard[sender] = chosen[sender], kept
        total = own + sum(weight for weight, _ in heard.values())
        if not math.isfinite(total):
            raise self._rule.error(self._player, move, "the sum of its weights overflows")
        if total > 0 and not math.isclose(total, 1.0, rel_tol=1e-12):
            own, heard = own / total, {sender: (weight / total, kept) for sender, (weight, kept) in heard.items()}
        if commit:
            self.shares = {sender: heard[sender][0] if sender in heard else 0.0 for sender in self.shares}
        return Weights(own, heard, sum(context._rejected.values()))

    def resize(self, neighbours: Iterable[Hashable]) -> None:
        """Sets the neighbours, and notifies the rule if they have changed."""
        before, self.shares = tuple(self.shares), {sender: self.shares.get(sender, 0.0) for sender in neighbours}
        if tuple(self.shares) != before:
            self._rule.notify("resize", self._player, self._moves(), tuple(self.shares))

    def state(self) -> State:
        """Returns the last weights and the rule's state for a checkpoint.

        Neighbours are identified by their position, not by name.
        """
        return {"shares": list(self.shares.values()), "rule": self._rule.state(self._player, self._moves())}

    def load(self, state: State) -> None:
        """Restores the last weights and the rule's state from a result of `state()`."""
        self.shares = dict(zip(self.shares, map(float, state["shares"]), strict=True))
        self._rule.load(state["rule"], self._player, self._moves())

    def _validated(self, result: Any, move: int) -> tuple[float, dict[Hashable, float]]:
        fail = partial(self._rule.error, self._player, move)

        if not (isinstance(result, tuple | list) and len(result) == 2 and isinstance(result[1], Mapping)):
            raise fail(f"it returned {shorten(repr(result), 80)}, expected a pair (own weight, {{neighbour: weight}})")
        own, chosen = result
        for sender in chosen:
            if sender not in self.shares:
                known = ", ".join(map(repr, list(self.shares)[:10])) or "none"
                raise fail(f"it returned a weight for {sender!r}, which is not among the neighbours ({known})")
        for whose, weight in (("the private rows", own), *((f"neighbour {j}", w) for j, w in chosen.items())):
            if not (is_number(weight) and 0 <= weight < math.inf):
                raise fail(f"it returned the weight {weight!s:.40} for {whose}, expected a finite number of at least 0")
        return float(own), {sender: float(weight) for sender, weight in chosen.items()}
