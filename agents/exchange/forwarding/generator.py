"""A player's fitted generator, as a forwarding method sees it."""

from dataclasses import dataclass
from typing import Any, cast, final

import numpy as np

from ....games import Batch, Space
from ....games.exchange.context import Vector
from ....games.exchange.forwarding import Integers, Part
from ...models.protocol import ModelError, Request
from ..interface import Participant
from .parts import parts_of

_LEAST_MASS = 0.5
"""A class with less mass than this is known only from the smoothing prior, and none of its rows are relayed."""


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
        model = player.model
        rng = player.streams["generate"]
        request = Request(player.name, self.move, model, "generate", len(labels), rng, player.threads)
        if self.label is not None:
            given = Space((model.space[self.label],)).batch({self.label: labels})
            has_shortcut = hasattr(model, "generate_classes")
            request = request._replace(method="generate_classes" if has_shortcut else "complete", what=given)
        return cast("Batch", request.answer())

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
