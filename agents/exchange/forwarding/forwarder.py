"""The move of a player that fits its generator once, and then forwards rows or generators."""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, cast, final

import numpy as np

from ....games import Batch, BatchError, Variable
from ....games.exchange.arrays import OpenSpace, arrays_in
from ....games.exchange.context import NUMBER, Vector
from ....games.exchange.forwarding import Conventions, ForwardingContext, ForwardingMethod, Integers, Part, identifier
from ....games.model_traits import class_variable_of
from ....games.player_spec import MAX_ROWS
from ...balancing import generate_classes
from ...deferred_calls import flush
from ...mailbox import Received
from ...messages import Message
from ...models.protocol import ModelError, Request, Source, State, own_sources
from ...plugins import Plugin
from ...sender import Move
from ...streams import stream
from ...weighting.rules import Weights
from ..contents import array_speaker, require_accepted, supplying
from ..interface import Exchanger, Participant
from ..plan import ExchangePlan
from ..poisoning import training_rows
from ..rows.mixture import mixture_sources
from ..rows.stages import train
from .parts import parts_of, read_part

_SPARE_BYTES = 2**26
"""A message may be this much larger than the largest message of the game."""


_LEAST_MASS = 0.5
"""A class with less mass than this is known only from the smoothing prior, and none of its rows are relayed."""


@final
class Forwarder(Exchanger):
    """Runs a `ForwardingMethod`, and provides what it has collected to the personal model."""

    forwards = True
    space: OpenSpace

    def __init__(self, player: Participant, plan: ExchangePlan) -> None:
        spec = player.spec
        model = player.model
        self._plugin = Plugin("exchange method", plan.settings.loaded)
        self._method = cast("ForwardingMethod", self._plugin.owner)
        self._conventions = Conventions(
            model.space, class_variable_of(model), spec.samples, spec.gossip.encoding, partial(read_part, model)
        )
        self.space = OpenSpace((Variable(NUMBER, "real"),), MAX_ROWS * model.space.row_bytes + _SPARE_BYTES)
        self._has_generator = False
        self.speaker = array_speaker(player, self.space)

    def learn(self, player: Participant, number: int, alone: bool) -> bool:
        """Fits the generator in move 0, and stores the new messages.

        A player with too few private rows fits its generator to the first rows that it collects, because measurements
        need one. Nothing of that generator is sent.
        """
        if number == 0:
            self._has_generator = _fit(player, number, own_sources(training_rows(player), 1.0))
        context = self._context(player, number, player.mailbox.take_unread(), "memory")
        self._plugin.call(player.name, number, context)
        if self._has_generator or player.ready or not context.arrays:
            return self._has_generator
        return _fit(player, number, mixture_sources(player, 0.0, self.collected_rows(player).heard, commit=False))

    def publish(self, player: Participant, number: int) -> Move:
        """Sends the method's messages to the receivers that the gossip policy chooses."""
        try:
            messages = self._method.send(self._context(player, number, {}, "rounding"), self.speaker.receivers(number))
            audiences = [((one,), supplying(self.space.pack(arrays))) for one, arrays in messages.items()]
        except BatchError as error:  # The encoding cannot represent a generated value.
            raise ModelError(str(player.name), number, str(error)) from error
        return self.speaker.send(number, audiences)

    def admit(self, content: Batch) -> None:
        """Rejects a message that the method cannot use."""
        require_accepted(self._method.accepts_message, content, self._conventions)

    def collected_rows(self, player: Participant) -> Weights:
        """Returns the rows of each origin. They share the weight 1 − α_ii in proportion to their masses."""
        collected = self._method.collected(self._context(player, player.moves, player.mailbox.unread(), "rows"))
        own = player.self_weight
        if not player.neighbours:  # A change of the graph has isolated the player, which keeps what it has collected.
            own = min((edge.self_weight for edge in player.former.values()), default=own)
        total = sum(one.mass for one in collected)
        heard: dict[Hashable, tuple[float, list[Received]]] = {}
        for k, (rows, mass, weights) in enumerate(collected):
            heard["origin", k] = (1 - own) * mass / total, [Received(0, rows, player.moves, weights=weights)]
        return Weights(own, heard)

    def disclosed(self, player: Participant, message: Message) -> Message | None:
        """Returns the rows that a valid message holds, or that its generators generate."""
        try:
            content = message.checked(self.space, 1)
            self.admit(content)
        except BatchError:
            return None
        rng = stream(player.key[0], identifier(message.sender), "inspect", message.sequence)
        rows = self._method.rows_in(arrays_in(content), self._conventions, rng)
        return None if rows is None else Message.of(rows, sender=message.sender, sequence=message.sequence)

    def state(self, player: Participant) -> State:
        """Returns the state of the method and of the sender."""
        exchange = {"method": self._plugin.state(player.name, player.moves), "has_generator": self._has_generator}
        return {"exchange": exchange, **self.speaker.state()}

    def load(self, player: Participant, state: State) -> None:
        """Restores the entries of `state`."""
        self._plugin.load(state["exchange"]["method"], player.name, player.moves)
        self._has_generator = bool(state["exchange"]["has_generator"])
        self.speaker.load(state)

    def _context(
        self, player: Participant, number: int, new: Mapping[Hashable, Received], purpose: str
    ) -> ForwardingContext:
        return ForwardingContext(
            player=player.name,
            move=number,
            conventions=self._conventions,
            inbox_rows=player.spec.samples * max(len(player.senders), 1),
            arrays={sender: arrays_in(message.batch) for sender, message in new.items()},
            generator=OwnGenerator(player, number, self._conventions.label) if self._has_generator else None,
            rng=stream(*player.key, purpose, number),
        )


def _fit(player: Participant, number: int, sources: list[Source]) -> bool:
    """Fits the generator, and returns whether there were enough rows."""
    if not sources:
        return False
    is_fitted = train(player, number, sources)
    flush(player.model)
    return is_fitted


@final
@dataclass(frozen=True)
class OwnGenerator:
    """The `LocalGenerator` of a player in one move. `label` is its class variable, if it generates given classes."""

    player: Participant
    move: int
    label: str | None

    def masses(self) -> Vector:
        """Returns the mass of each class."""
        if self.label is None:
            return np.array([self._mass])
        masses = self._mass * np.asarray(cast("Any", self.player.model).class_shares(), np.float64)
        return np.where(masses >= min(_LEAST_MASS, masses.max()), masses, 0.0)

    def generate(self, labels: Integers) -> Batch:
        """Returns one new row for each label."""
        player = self.player
        rng = player.streams["generate"]
        request = Request(player.name, self.move, player.model, "generate", len(labels), rng, player.threads)
        if player.withholding is not None:
            request.screen = partial(player.withholding.in_place, label=self.label)
        if self.label is None:
            return cast("Batch", request.answer())
        return generate_classes(request, self.label, labels)

    def parts(self, max_bytes: int) -> list[Part]:
        """Returns the generator in parts. It raises `ModelError` if one of them cannot be made small enough."""
        parts = parts_of(self.player.model, self._mass, max_bytes)
        largest = max(len(part.data) for part in parts)
        if largest > max_bytes:
            cause = (
                f"a part of its generator has {largest:,} bytes, but a message has room for {max(max_bytes, 0):,}; "
                "raise play.samples, or play.exchange.options.message_bytes"
            )
            raise ModelError(str(self.player.name), self.move, cause)
        return parts

    @property
    def _mass(self) -> float:
        """The number of private rows. A privacy budget does not cover it, so a constant then takes its place."""
        spec = self.player.spec
        return float(spec.rows if spec.private is None else spec.samples)
