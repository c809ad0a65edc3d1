"""What is recorded of a player: its counts at every observation, and the table of figures at measurements."""

from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ..games.privacy import PrivacySpent
from ..topology.old_names import old_member
from .evaluation import held_out, mean_parameters, privacy_spent, shares, take_moves
from .player import Player


@dataclass(frozen=True)
class Measure:
    """A figure that each player is asked for at measurements.

    One entry in `MEASURES` is all that a new figure needs. It then has a column in the tables `measurements` and in
    `players.json`, a panel and a column in reports, a name in trackers, and studies can ask for it.

    Arguments:
        name: of its column.
        meaning: what it is, in a few words.
        read: how a player answers; None where it does not apply. It changes nothing about how the player plays on.
        unit: of its value; empty for a plain number.
    """

    name: str
    meaning: str
    read: Callable[[Player], float | None]
    unit: str = ""

    @property
    def title(self) -> str:
        """Its meaning with the unit."""
        return f"{self.meaning} ({self.unit})" if self.unit else self.meaning


MEASURES: Final = (Measure("held_out", "held-out log-density", held_out, "nats a row"),)
"""The figures, in the order of their columns."""


def figures(player: Player) -> dict[str, float | None]:
    """The answers of one player to all of `MEASURES`, by name.

    Raises:
        ModelError: the model failed.
    """
    return {measure.name: measure.read(player) for measure in MEASURES}


@dataclass(frozen=True, eq=False)
class PlayerView:
    """The counts and mean parameters of one player at an observation.

    Arguments:
        moves: moves made.
        mean: mean parameters, `[size]`, or None; of no account while the player is absent from the graph in force.
        received: what became of messages that fitted: `accepted`, `duplicate`, `outdated`, `replaced`.
        rejected: refused messages by reason.
        staleness: mean age of the messages held, in the player's moves.
        bytes: of the messages that it has sent and that have arrived, where the engine counts them by player.
        shares: of a player with a defence, each neighbour's share of what its last move learned from.
        privacy: what it has spent of its budget of privacy; None for a player without.
        heard: a log of its moves since the last observation with what they learned from, see `evaluation.take_moves`;
            None where the engine does not tell.
        name: the player, in the report of an actor; elsewhere the position of a view says whose it is.
        sent: the number of the messages of `bytes`, in the report of an actor.
    """

    moves: int
    mean: NDArray[np.float64] | None
    received: Mapping[str, int]
    rejected: Mapping[str, int]
    staleness: float
    bytes: int | None = None
    shares: Mapping[Hashable, float] | None = None
    privacy: PrivacySpent | None = None
    heard: NDArray[np.int32] | None = None
    name: Hashable = None
    sent: int = 0
    letters = old_member("received")


def view_player(player: Player, mean: Callable[[Player], NDArray[np.float64] | None] = mean_parameters) -> PlayerView:
    """Observes a player in this process.

    Arguments:
        player: the player; its log of moves is taken.
        mean: reads the mean parameters, where a model may be at work.
    """
    return PlayerView(
        player.moves,
        mean(player),
        player.mailbox.counts.copy(),
        dict(player.rejected),
        player.mailbox.staleness(player.moves),
        shares=shares(player),
        privacy=privacy_spent(player),
        heard=take_moves(player),
    )
