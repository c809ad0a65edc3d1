"""Games of stub players, which reproduce the timing of a run without training its models."""

from collections.abc import Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....agents import Source
from ....games import Batch, Bernoulli, Game, Gossip, PlayerSpec
from ....games.families.base import ExponentialFamily
from ....games.theory.equilibrium import NoClosedFormError
from ...engines.base import StandIn

_BIT = Bernoulli((1,))


def stub_game(game: Game, stand_in: StandIn, *, real_messages: bool = False) -> Game:
    """Returns a game whose players send, request and keep messages when those of `game` do, to play on `stand_in`.

    Arguments:
        real_messages: whether messages have the variables of the sender's family, and their real size if it affects
            their arrival. Attacks work on these variables, so only then do attackers and commons keep their roles.
            Otherwise every player is honest and sends one bit, which is faster and also covers black-box models. If the
            bandwidth is limited, the network then needs a `message_size`.

    Raises:
        NoClosedFormError: real messages are requested, but a player has no family.
    """
    has_real_sizes = real_messages and stand_in.sizes_matter
    small_messages = {} if has_real_sizes else {"encoding": "plain", "balanced": False}
    overrides: dict[str, Any] = {
        "sampling": "independent",
        "send": None,
        "receive": None,
        **small_messages,
        **stand_in.gossip,
    }

    @cache  # Equal players share a specification, which saves time in large games.
    def bit_player(gossip: Gossip, has_rows: bool, waits: bool) -> PlayerSpec:
        data = np.array([[0], [1]]) if has_rows else None
        awaits = _BIT.space.names if waits else ()
        return PlayerSpec(_BIT, data=data, samples=1, gossip=replace(gossip, **overrides), awaits=awaits)

    specs = {}
    for name, spec in game.specs.items():
        # A black-box model without rows has nothing to send before its first move.
        specs[name] = bit_player(spec.gossip, spec.rows > 0, spec.family is None and not spec.rows)
        if real_messages:
            specs[name] = _with_real_messages(specs[name], spec, spec.samples if has_real_sizes else 1)
    return Game(game.graph, specs, anchored=game.anchored)


def _with_real_messages(stub: PlayerSpec, spec: PlayerSpec, samples: int) -> PlayerSpec:
    """Returns a stub player that has the role of `spec`, and sends `samples` rows of its family."""
    family = spec.family
    if family is None:
        raise NoClosedFormError("a player is not an exponential family: the equilibrium has no closed form")
    rows = family.sample(family.reference, samples, np.random.default_rng(0))
    return PlayerSpec(
        family,  # Without it, the engine would compute embeddings of the model.
        model=partial(_StubModel, family, rows),
        data=rows if spec.rows else None,
        release="public",  # The messages are the rows, which would otherwise be withheld as copies.
        smoothing=1.0,  # Few rows alone may lie on the boundary of the family.
        start=spec.start,
        samples=samples,
        gossip=stub.gossip,
        conduct=spec.conduct,
        commons=spec.commons,
    )


class _StubModel:
    """A model that never trains, and always generates the same rows of a family. It is never saved."""

    def __init__(self, family: ExponentialFamily, rows: Batch) -> None:
        self.space = family.space
        self.label = getattr(family, "label", None)
        self._rows = rows

    def class_shares(self) -> NDArray[np.float64]:
        """Returns equal shares, so that class-balanced messages have their real size."""
        classes = self.space[str(self.label)].categories or 1
        return np.full(classes, 1 / classes)

    def generate_classes(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Returns the fixed rows with the given classes."""
        return self.space.batch({**self._rows.arrays, **batch.arrays})

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Does nothing."""

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Returns the fixed rows."""
        return self._rows
