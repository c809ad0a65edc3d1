"""The counters and mean parameters of a player, which are read at every observation."""

from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from ..games.model_traits import Tabulated
from ..games.privacy import PrivacySpent
from ..topology.old_names import compatible
from .models.exponential_family import PartialFamily
from .models.protocol import (
    ModelError,
    State,
    accountant_of,
)
from .player import Player


@compatible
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
        heard: a log of its moves since the last observation with what they learned from, see `take_moves`;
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


def mean_parameters(player: Player) -> NDArray[np.float64] | None:
    """Mean parameters of the player's model, `[size]`; None where no prediction is compared with them.

    That is so for a model that has none, and for families whose rows may lack variables, except joint tables.

    Raises:
        ModelError: the model failed.
    """
    partial_family = isinstance(getattr(player.model, "family", None), PartialFamily)
    if partial_family and not isinstance(player.model, Tabulated):
        return None
    try:  # not `model_failures`, which takes longer than the rest
        mean: NDArray[np.float64] | None = getattr(player.model, "mean_parameters", None)
    except Exception as error:
        raise ModelError.of(player.name, player.moves, "mean_parameters", error) from error
    return mean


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


def shares(player: Player) -> Mapping[Hashable, float] | None:
    """Each neighbour's share of what the last move learned from; None for a player without a defence.

    The rest was the share of the private rows.
    """
    return None if player.weighting is None else dict(player.weighting.shares)


def privacy_spent(player: Player) -> PrivacySpent | None:
    """What the player has spent of its budget of privacy; None for one without a budget."""
    accountant = accountant_of(player.model)
    return None if accountant is None else accountant.spent()


def spending(player: Player) -> State:
    """Plain values that change with every look at private rows; empty for a player without a budget of privacy."""
    accountant = accountant_of(player.model)
    return {} if accountant is None else accountant.state()


def take_moves(player: Player) -> NDArray[np.int32]:
    """What the player learned from since it was last asked, `[moves, 3 + heard]`; see `games.theory.replay.MoveLog`."""
    count, rows = len(player.log), player.logged
    for _ in range(count):  # a move may add another one at this moment
        player.log.popleft()
    return rows[:count]
