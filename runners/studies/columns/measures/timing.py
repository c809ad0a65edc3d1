"""Measures of the age of messages, and of the speed of a trial."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from .....agents.metrics.declaration import FRACTION, NON_NEGATIVE, Declaration
from .....agents.metrics.recorded import SINCE_SENT
from ....evaluation.outcome import Outcome
from ..curves import mean_or_none
from .declaration import fills


@fills(
    Declaration("staleness", "staleness since arrival", unit="moves", limits=NON_NEGATIVE),
    Declaration("staleness_max", "largest staleness since arrival", unit="moves", limits=NON_NEGATIVE),
    Declaration("undelivered_share", "fraction of messages not delivered", limits=FRACTION),
    replace(SINCE_SENT, short=SINCE_SENT.heading),
    needs_game=False,
)
def measure_letters(outcome: Outcome) -> Sequence[Any]:
    """Computes the final staleness of the players' messages, and the share of messages that were never delivered.

    Staleness is the age of a message, counted in the receiver's moves. `staleness` counts from the arrival of the
    message, and `staleness_since_sent` counts from when it was sent.
    """
    last = outcome.last
    ages = [view.staleness for view in last.players]
    sent = last.messages + last.undelivered
    since_sent = mean_or_none(view.staleness_since_sent for view in last.players)
    return float(np.mean(ages)), float(np.max(ages)), last.undelivered / sent if sent else None, since_sent


@fills(
    Declaration("play_seconds", "wall-clock time of play", unit="s", limits=NON_NEGATIVE),
    Declaration("moves_per_second", "throughput", unit="moves per s", limits=NON_NEGATIVE),
    needs_game=False,
)
def measure_speed(outcome: Outcome) -> Sequence[Any]:
    """Returns the wall-clock seconds of play and the number of moves per second. Both vary between identical runs."""
    seconds, moves = outcome.last.seconds, outcome.summary()["moves"]
    return seconds, moves / seconds if seconds > 0 else None
