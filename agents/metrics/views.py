"""Snapshots of a player's counters and mean parameters. A snapshot is taken each time a run records its progress."""

from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from ...games.model_traits import Tabulated
from ...games.privacy import PrivacySpent
from ...topology._support.reprs import short_repr
from ..models.exponential_family import PartialFamily
from ..models.protocol import (
    Array,
    ModelError,
    State,
)
from ..player import Player
from .recorded import COUNTERS

_UNCOUNTED = {counter.name: 0 for counter in COUNTERS}


@dataclass(frozen=True, eq=False)
class PlayerView:
    """A snapshot of one player's counters and mean parameters, taken when a run records its progress.

    Arguments:
        moves: the number of moves made.
        mean: the mean parameters, `[size]`, or None. They are ignored while the player is absent from the graph.
        received: the player's counters by name; see `COUNTERS`. They include the number of valid messages that were
            `accepted`, `duplicate`, `outdated` and `replaced`.
        rejected: the number of rejected messages by reason.
        staleness: the mean age of each sender's newest stored message. The age is the number of moves that the player
            has made since the message arrived.
        bytes: the total size of the player's delivered messages, if the engine counts it per player.
        shares: the weight of each neighbour in the last move, if the player has a weighting rule or a defence.
        privacy: the privacy budget that the player has spent, or None if it has no budget.
        heard: the log of the messages that each move used since the previous snapshot (see `take_moves`); None if the
            engine does not report it.
        name: the name of the player. It is set only if the player runs as an actor and reports the snapshot itself.
            Otherwise, the position of the snapshot in its list identifies the player.
        sent: the number of the player's delivered messages. It is set only if the player runs as an actor.
        staleness_since_sent: like `staleness`, but the age is counted from the time when the message was sent. It is
            None if the engine does not know that time.
        embedding: the mean random features of the rows that a black-box model generated last, in an internal layout.
    """

    moves: int
    mean: Array | None
    received: Mapping[str, int]
    rejected: Mapping[str, int]
    staleness: float
    bytes: int | None = None
    shares: Mapping[Hashable, float] | None = None
    privacy: PrivacySpent | None = None
    heard: NDArray[np.int32] | None = None
    name: Hashable = None
    sent: int = 0
    staleness_since_sent: float | None = None
    embedding: NDArray[np.float32] | None = None

    __repr__ = short_repr


def mean_parameters(player: Player) -> Array | None:
    """Returns the mean parameters of the player's model, `[size]`, or None if theory does not predict them.

    The result is None for a model without mean parameters. It is also None for an exponential family that accepts rows
    with missing variables, unless the model is a joint probability table.

    Raises:
        ModelError: the model failed.
    """
    family_class: type = type(getattr(player.model_as_is, "family", None))
    if _is_partial(family_class) and not isinstance(player.model_as_is, Tabulated):
        return None
    try:  # `model_failures` would take longer than the rest of this function
        mean: Array | None = getattr(player.model_as_is, "mean_parameters", None)
        return None if mean is None else np.asarray(mean)
    except Exception as error:
        raise ModelError.of(player.name, player.moves, "mean_parameters", error) from error


@lru_cache(maxsize=64)
def _is_partial(family: type) -> bool:
    """Returns whether a class is a `PartialFamily`. Asking an abstract class takes as long as the rest of a view."""
    return issubclass(family, PartialFamily)


def current_mean(player: Player) -> Array | None:
    """Returns the `mean_parameters`, with the messages that the exchange method counts from their arrival.

    The player must not be moving in another thread.
    """
    mean = mean_parameters(player)
    pending = None if mean is None else player.exchanger.pending_mean(player)
    return mean if pending is None else np.asarray(pending, np.float64)


def view_player(
    player: Player, mean: Callable[[Player], Array | None] = current_mean, *, moving: bool = False
) -> PlayerView:
    """Returns the counters and mean parameters of a player that runs in this process.

    Arguments:
        player: the player. Its log of moves is cleared.
        mean: the function that reads the mean parameters. Pass another function if the model may be training at the
            same time.
        moving: whether the player is in the middle of a move and has already read its mailbox. If True, that move
            counts towards the staleness.
    """
    staleness, staleness_since_sent = player.mailbox.mean_ages(player.moves + moving)
    return PlayerView(
        player.moves,
        mean(player),
        _UNCOUNTED | player.mailbox.counts,
        dict(player.rejected),
        staleness,
        shares=shares(player),
        privacy=privacy_spent(player),
        heard=take_moves(player),
        staleness_since_sent=staleness_since_sent,
        embedding=embedding_of(player),
    )


def embedding_of(player: Player) -> NDArray[np.float32] | None:
    """Returns the player's newest `Embedding` in packed form, or None if it has none."""
    return None if player.embedder is None else player.embedder.newest


def shares(player: Player) -> Mapping[Hashable, float] | None:
    """Returns each neighbour's weight in the last move, or None for a player without a weighting rule or defence.

    The private rows had the remaining weight.
    """
    return None if player.weighting is None else dict(player.weighting.shares)


def privacy_spent(player: Player) -> PrivacySpent | None:
    """Returns the privacy budget that the player has spent, or None if it has no budget."""
    accountant = player.accountant
    if accountant is None:
        return None
    spent = accountant.spent()
    budget = getattr(accountant, "budget", None)
    if budget is None or budget.whole is None:
        return spent
    return PrivacySpent(budget.whole.epsilon - (budget.epsilon - spent.epsilon), budget.whole.delta, spent.exhausted)


def spending(player: Player) -> State:
    """Returns the state of the player's privacy accountant, or an empty dictionary if it has no privacy budget.

    The state changes each time that the model uses private rows.
    """
    accountant = player.accountant
    return {} if accountant is None else accountant.state()


def take_moves(player: Player) -> NDArray[np.int32]:
    """Returns the log of the messages that each of the player's moves trained on, and clears the log.

    The result is an integer array with one row per move. A row starts with the move number, the graph index and the
    sequence number of the player's next message. The remaining columns identify the received messages by their sequence
    numbers, and are padded with -1. `games.theory.replays.move_log.MoveLog` describes the layout.
    """
    count, rows = len(player.log), player.logged
    for _ in range(count):  # a concurrent move may append a row
        player.log.popleft()
    return rows[:count]
