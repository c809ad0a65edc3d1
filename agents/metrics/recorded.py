"""The metrics of a player that every record holds. They are read from a `PlayerView`."""

from dataclasses import KW_ONLY, dataclass
from typing import Any, Final, final

from .declaration import FRACTION, NON_NEGATIVE, Count, Declaration, Limits


@final
@dataclass(frozen=True)
class CounterDeclaration(Declaration):
    """A count that starts at 0 and never decreases. Code increases it with `player.mailbox.count(name)`.

    Checkpoints and engines carry all counts in `PlayerView.received`, whatever their names. The engine `fleet` has no
    player objects, so a counter is null there unless its simulation keeps the count too.

    Arguments:
        in_results: whether the final value also appears in `players.json`, the terminal, reports and studies.
    """

    _: KW_ONLY
    kind: Any = Count
    limits: Limits = NON_NEGATIVE
    in_results: bool = True


COUNTERS: Final = (
    CounterDeclaration("accepted", "accepted messages", in_results=False),
    CounterDeclaration("duplicate", "duplicate messages", in_results=False),
    CounterDeclaration("outdated", "outdated messages", in_results=False),
    CounterDeclaration("replaced", "messages replaced before use", in_results=False),
)
"""The counters of a player, in the order of their columns."""

SINCE_SENT: Final = Declaration(
    "staleness_since_sent",
    "staleness since sending",
    unit="moves",
    limits=NON_NEGATIVE,
    heading="staleness since sending",
)

STALENESS: Final = (Declaration("staleness", "staleness", unit="moves", limits=NON_NEGATIVE), SINCE_SENT)
"""The ages of a player's messages. Each is an attribute of `PlayerView`, `PlayerArrays` and `PlayerOutcome`."""

PRIVACY: Final = (
    Declaration("epsilon", "ε spent", limits=NON_NEGATIVE, terminal=("epsilon", "differential privacy budget spent")),
    Declaration("delta", "δ spent", limits=FRACTION),
)
"""The privacy budget that a player has spent. Each is an attribute of `PrivacySpent`."""
