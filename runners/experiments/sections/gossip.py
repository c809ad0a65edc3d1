"""The keys of the section `gossip`, whose schema is the class `games.Gossip` itself."""

from ....games.peer_sampling import ByPosition, load_sampler
from .section import Key, NoEffect, NoEffectInGame

GOSSIP_KEYS = {
    "style": Key("`push`, `pull` or `push-pull`."),
    "fan_out": Key("The number of peers of an exchange (all).", label="fan-out (peers per exchange)"),
    "order": Key(
        "Peer sampling: `random`, `round-robin` or [your own sampler](extending.md#peer-sampling).",
        (
            NoEffect(
                lambda s, e: s.fan_out is None and s.order == "round-robin",
                "all neighbours are chosen",
                "set gossip.fan_out",
            ),
            NoEffectInGame(
                lambda s, e, game: s.fan_out is None and isinstance(load_sampler(s.order), ByPosition),
                "all neighbours are chosen",
                "set gossip.fan_out",
            ),
        ),
        label="peer sampling",
    ),
    "every": Key("Moves between exchanges; null exchanges only once.", label="exchange interval (moves)"),
    "fresh": Key(
        "Generates a separate message for each receiver.",
        (
            NoEffect(
                lambda s, e: s.style == "pull", "pulled batches are always fresh", "set gossip.style=push or push-pull"
            ),
        ),
        label="separate rows for each receiver",
    ),
    "memory": Key(
        "[What is kept](collapse.md) from each neighbour (`replace`: the newest message).", label="message memory"
    ),
    "memory.window": Key(label="memory (messages per neighbour)"),
    "memory.budget": Key(label="memory (rows per neighbour)"),
    "echo": Key("The weight of the player's own last message.", label="weight of the own last message"),
    "weights": Key(
        "`alpha` weights rows by the aggregation weights, and `rows` gives every row the same weight.",
        label="weighting of rows",
    ),
    "sampling": Key(
        "`independent` or `stratified`, which is [more accurate](messages.md) and reveals more of the model.",
        label="sampling of messages",
    ),
    "encoding": Key(
        "`plain`, lossless `compact`, or `compact-32` and `compact-16`, which round floating-point values.",
        label="message encoding",
    ),
}
