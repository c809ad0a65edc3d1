"""One player outside a game, whose rows go through its release, its generator and its sender."""

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from nashgossip.agents import Message, Player, Source
from nashgossip.agents.edges import Neighbour
from nashgossip.agents.exchange.rows.stages import unsent_rows
from nashgossip.agents.parts import model_of
from nashgossip.games import Batch, PlayerSpec

type Rows = Batch | tuple[Batch, ...]


def new_player(model: Callable[[], Any], data: Rows, *, seed: int = 0, **settings: Any) -> Player:
    """Returns a player that has not moved. The `settings` are further fields of its `PlayerSpec`."""
    spec = PlayerSpec(model=model, data=data, **settings)
    return Player("player", model_of(spec), spec, seed=seed, index=0)


def trained_player(model: Callable[[], Any], data: Rows, received: Sequence[Source] = (), **settings: Any) -> Player:
    """Returns a `new_player` after one `respond`."""
    player = new_player(model, data, **settings)
    respond(player, received)
    return player


def respond(player: Player, received: Sequence[Source] = ()) -> None:
    """Makes a move with one neighbour for each source. The private rows have the weight that these leave of 1."""
    listen(player, received)
    for sender, source in enumerate(received):
        assert player.receive(Message.of(source.batch, sender=sender, sequence=player.moves)) is None
    player.move()


def listen(player: Player, received: Sequence[Source]) -> None:
    """Gives a player the edges of `respond`, which it also needs to load the state of such a player."""
    neighbours = {sender: Neighbour(source.weight, source.batch.space) for sender, source in enumerate(received)}
    player.connect(1 - sum(source.weight for source in received), neighbours, {})


def stand_ins(player: Player) -> list[Source]:
    """Returns what the release gives the generator in place of the private rows."""
    return player.release.applied(player.private_sources(1.0))


def message(player: Player, n: int, seed: int = 1) -> Batch:
    """Returns n rows of a message before copies are withheld, so that the sender cannot hide a leak of the release."""
    return unsent_rows(player, np.random.default_rng(seed), n, balanced=False)[0]
