"""Calls an `ExchangeMethod`, which may be the user's own, and validates its results."""

import copy
from collections.abc import Hashable, Mapping
from typing import Any, final

import numpy as np

from ....games import Batch, BatchError, Variable
from ....games.exchange.arrays import OpenSpace, arrays_in
from ....games.exchange.context import NUMBER, PARAMETERS, ExchangeContext, Vector, is_reciprocal, sends_any_arrays
from ....games.former_edges import IncomingWeights
from ...mailbox import Received
from ...plugins import Plugin
from ...streams import stream
from ..contents import require_accepted
from ..interface import Participant
from ..plan import ExchangePlan
from .formats import EightBits, FullPrecision
from .learners import Learner

_HUGE = 1e30
"""If a value is this large before a merge, an overflow is not the method's fault."""


@final
class Method:
    """One player's copy of an exchange method, with defaults for the optional members of `ExchangeMethod`.

    Attributes:
        plugin: the wrapper that holds the copy and saves its state.
        composes_messages: whether the method's `send` decides what each receiver gets.
        sends_any_arrays: whether it may also skip receivers, and choose the names, types and shapes of its arrays.
        reciprocal: whether each receiver is asked for a message in return.
        format: the form in which vectors are sent.
    """

    def __init__(self, player: Participant, plan: ExchangePlan, learner: Learner) -> None:
        self._learner = learner
        self._name = player.name
        self.plugin = Plugin("exchange method", plan.settings.loaded)
        self.composes_messages = plan.server is None and hasattr(self.plugin.owner, "send")
        self.sends_any_arrays = self.composes_messages and sends_any_arrays(self.plugin.owner)
        self.reciprocal = is_reciprocal(plan.settings.loaded)
        numbers = [Variable(NUMBER, "real")] if self.composes_messages else []
        self.format: FullPrecision | EightBits
        if plan.settings.bits is None:
            self.format = FullPrecision(learner, numbers, is_open=self.sends_any_arrays)
        else:
            self.format = EightBits(learner, numbers, player.key)

    def detached(self) -> Method:
        """Returns a copy whose calls leave this method unchanged."""
        other = copy.copy(self)
        other.plugin = Plugin("exchange method", self.plugin.function)
        return other

    @property
    def gain(self) -> float:
        """The current factor of the learning rate."""
        return getattr(self.plugin.owner, "gain", 1.0)

    @property
    def fraction(self) -> float:
        """The share of the clients that a server samples for a round."""
        return getattr(self.plugin.owner, "fraction", 1.0)

    @property
    def skips_offline(self) -> bool:
        """Whether nothing is sent to a player that is known to be offline."""
        return getattr(self.plugin.owner, "skips_offline", False)

    def merge(
        self, player: Participant, number: int, own: Vector, weights: IncomingWeights, new: Mapping[Hashable, Received]
    ) -> Vector:
        """Merges new messages into the parameters `own`. The result is finite unless the inputs were huge.

        Raises:
            PluginError: the method failed, or returned something else than such a vector.
        """
        own.flags.writeable = False
        vectors = {sender: message.batch for sender, message in new.items() if self._has_vector(message.batch)}
        context = ExchangeContext(
            player=self._name,
            move=number,
            own=own,
            self_weight=weights.self_weight,
            received={sender: self.format.parameters_in(content) for sender, content in vectors.items()},
            weights=weights.alpha,
            numbers={sender: _number_in(content) for sender, content in vectors.items() if self.composes_messages},
            rng=stream(*player.key, "weights", number),
            arrays={sender: arrays_in(message.batch) for sender, message in new.items() if sender not in vectors},
            buffers=self._learner.buffers,
        )
        with np.errstate(over="ignore", invalid="ignore"):  # An attacker's values may overflow.
            result = np.asarray(self.plugin.call(self._name, number, context))
            if result.shape != own.shape or result.dtype.kind not in "fiu":
                cause = f"it returned {result.dtype} of the shape {list(result.shape)}, expected {own.size} numbers"
                raise self.plugin.error(self._name, number, cause)
            merged = result.astype(own.dtype)
        if not np.isfinite(merged).all() and _has_moderate_values(context):
            raise self.plugin.error(self._name, number, "it returned NaN or an infinity, expected finite parameters")
        return merged

    def compose(self, number: int, trained: Vector, receivers: tuple[Hashable, ...]) -> dict[Hashable, Batch]:
        """Returns the content that the method sends to each receiver, without the receivers that it skips.

        Raises:
            PluginError: the method failed, or composed a message that receivers would reject.
        """
        contents = {}
        with self.plugin.reporting(self._name, number, "its method send failed:"):
            messages = self.plugin.owner.send(trained, receivers)
            for one in receivers:
                try:
                    message = messages[one]
                except KeyError:
                    if self.sends_any_arrays:
                        continue
                    raise
                contents[one] = self._content_of(number, message)
        return contents

    def admit(self, content: Batch) -> None:
        """Raises `BatchError` unless the method can merge a message."""
        if len(content) != 1:
            raise BatchError("size", f"got {len(content)} vectors of parameters, expected one")
        if self._has_vector(content):
            vector = self.format.parameters_in(content)
            # The vector of a composed message need not be a model's parameters.
            is_valid = self.composes_messages and np.isfinite(vector).all()
            if not is_valid and (fault := self._learner.fault(vector)):
                raise BatchError(fault, "got parameters that the model cannot have")
        if hasattr(self.plugin.owner, "accepts_message"):
            require_accepted(self.plugin.owner.accepts_message, content, self._learner.size)

    def _has_vector(self, content: Batch) -> bool:
        return not self.sends_any_arrays or PARAMETERS in content.space

    def _content_of(self, number: int, message: Any) -> Batch:
        space = self.format.space
        if not isinstance(message, Mapping):
            return self.format.pack(number, *message)
        if not isinstance(space, OpenSpace):
            raise ValueError("it returned named arrays, expected a vector and a number; remove `sends_vectors`")
        return space.pack(message)


def _number_in(content: Batch) -> float:
    return float(content[NUMBER][0]) if NUMBER in content.space else 0.0


def _has_moderate_values(context: ExchangeContext) -> bool:
    inputs = [context.own, *context.received.values()]
    for arrays in context.arrays.values():
        inputs += [values for values in arrays.values() if values.dtype.kind == "f"]
    return all(float(np.abs(values).max(initial=0)) < _HUGE for values in inputs)
