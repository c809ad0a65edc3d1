"""The training mixture of a player, which consists of its private rows and the received rows, with their weights."""

from collections.abc import Hashable, Mapping, Sequence
from operator import itemgetter

from ....games import Batch
from ....games.player_spec import Stream
from ...mailbox import Received
from ...models.protocol import Source, own_sources
from ...streams import stream
from ...weighting.rules import Weights
from ..edge_weights import move_weights
from ..interface import Exchanger, Participant, ReceivedRows
from .move_log import log_move

type _Weighted = Mapping[Hashable, tuple[float, Sequence[Received]]]
"""The weight and the stored messages of each sender."""

_new_tuple = tuple.__new__
"""Creates a named tuple from all its fields, in half the time of its constructor. It is used once per message."""

_weight_of = itemgetter(1)


def training_mixture(player: Participant, exchanger: Exchanger, *, commit: bool) -> list[Source]:
    """Returns the sources on which the player's next move trains; see `Player.mixture`."""
    received = exchanger.received_rows(player, player.mailbox, commit)
    if commit:
        log_move(player, received, exchanger.speaker.sequence)
    own, weighted = mixture_weights(player, received, commit=commit)
    return mixture_sources(player, own, weighted, commit=commit)


def mixture_weights(player: Participant, received: ReceivedRows, *, commit: bool) -> tuple[float, _Weighted]:
    """Returns the weight of the private rows and of each sender. They need not sum to 1."""
    by_rows = player.spec.gossip.weights == "rows"
    if by_rows and player.weighting is None:
        return _weights_by_rows(player, received)
    senders = player.senders
    own = player.self_weight
    weighted: _Weighted = {sender: (senders[sender].alpha, messages) for sender, messages in received.items()}
    graph_has_changed = player.former or player.previous_weights
    if graph_has_changed and not by_rows:
        own, alpha = move_weights(player, received)
        weighted = {sender: (alpha[sender], messages) for sender, messages in received.items()}
    if player.weighting is None:
        return own, weighted
    with player.spec.codebook.applied():
        chosen = player.weighting.weigh(Weights(own, weighted), commit=commit)
    if commit and chosen.refused:
        player.rejected["screened"] += chosen.refused
    return chosen.own, chosen.heard


def mixture_sources(player: Participant, own: float, weighted: _Weighted, *, commit: bool) -> list[Source]:
    """Returns the private rows and the given messages as training sources, with weights that sum to 1."""
    if commit and player.spec.stream is not None:
        private = own_sources(new_rows(player.data, player.spec.stream, *player.key, player.moves + 1), own)
    else:
        private = player.private_sources(own)
    received = _received_sources(weighted)
    sources = [*private, *received]
    if private and player.spec.privacy is not None:
        # The last bits of a sum over the private sources would show how missing values divide the private rows.
        total = sum(map(_weight_of, received), own)
    else:
        total = sum(map(_weight_of, sources))
    if not total > 0:
        return []
    return [_new_tuple(Source, (batch, weight / total, is_own)) for batch, weight, is_own in sources]


def new_rows(parts: Sequence[Batch], drawn: Stream, seed: int, index: int, move: int) -> list[Batch]:
    """Samples, with replacement, the private rows on which a player trains in one move.

    Arguments:
        parts: all private rows.
        drawn: the sampling settings, which give the number of rows and whether all players use the same random numbers.
        seed: the seed of the run.
        index: the position of the player in the graph's order.
        move: the number of the move.
    """
    rng = stream(seed, 0 if drawn.shared else index + 1, "rows", move)
    chosen = rng.integers(sum(map(len, parts)), size=drawn.rows)
    batches = []
    for part in parts:
        batches.append(part.select(chosen[(chosen >= 0) & (chosen < len(part))]))
        chosen = chosen - len(part)  # positions now count from the start of the next part
    return [batch for batch in batches if batch]


def _weights_by_rows(player: Participant, received: ReceivedRows) -> tuple[float, _Weighted]:
    """Weights each source by its number of rows. A self-weight of 0 still excludes the private rows."""
    spec = player.spec
    own = 0.0
    if player.self_weight > 0:
        own = float(spec.rows if spec.stream is None else spec.stream.rows)
    return own, {sender: (float(_rows_in(messages)), messages) for sender, messages in received.items()}


def _received_sources(weighted: _Weighted) -> list[tuple[Batch, float, bool]]:
    """Returns the fields of a `Source` for each message. A sender's messages share its weight by their sizes."""
    sources = []
    for alpha_ij, messages in weighted.values():
        if len(messages) == 1 and messages[0].weights is None:  # This is the usual case, which needs no count of rows.
            sources.append((messages[0].batch, alpha_ij, False))
            continue
        rows = _rows_in(messages)
        for message in messages:
            weight = alpha_ij * (len(message.batch) / rows)
            sources += [(part, weight * share, False) for part, share in message.parts()]
    return sources


def _rows_in(messages: Sequence[Received]) -> int:
    return sum([len(message.batch) for message in messages])
