"""The noise floor under delay or loss, from a replay of simulated moves."""

from collections import Counter
from itertools import chain

import numpy as np

from ...topology._support.values.arrays import Integers
from ...topology._support.values.mappings import by_position
from ..families.base import Array
from ..game import Game
from ..gossip import heard_by
from .equilibrium import ClosedForm
from .replays.move_inputs import ReplayError
from .replays.move_log import MoveLog
from .replays.replay import replay
from .schedule import Schedule

_MOST_MOVES = 10_000
"""The maximum number of moves, summed over all players, that `simulate_schedule` simulates."""

_FEWEST, _MOST = 50, 400
"""The minimum and maximum number of moves per player that `simulate_schedule` simulates."""


def simulate_schedule(game: Game, closed_form: ClosedForm, schedule: Schedule) -> Array | None:
    """Estimates each player's noise floor under any clock, delay and loss, `[N]`, to within about 2 %.

    The times of moves and messages are simulated with a fixed seed and then replayed. No model is trained, because a
    replay needs only the newest message of each neighbour at each move. The floor is the root mean square of the noise,
    taken over the second half of the simulation.

    Returns:
        The floors, or None for more than 200 players and for games that cannot be replayed, such as games with a
        defence.
    """
    players, rng = game.players, np.random.default_rng(0)
    moves = min(_MOST_MOVES // len(players), _MOST)
    if moves < _FEWEST or not schedule.known:
        return None
    times = np.tile(np.arange(1.0, moves + 1), (len(players), 1))
    if schedule.clock == "poisson":
        times = np.cumsum(rng.exponential(size=times.shape), axis=1)
    place = by_position(players)
    senders = [sorted(place[j] for j in heard_by(game.graph, i, game.specs[i].gossip)[1]) for i in players]
    # A publication is one message or, with fresh batches, one per receiver, numbered in the order of the receivers.
    batches = Counter(chain(*senders)) if schedule.fresh else dict.fromkeys(place.values(), 1)
    log, offsets, numbers = MoveLog(len(players)), [0] * len(players), np.arange(1, moves + 1)
    for i in range(len(players)):
        heard = []
        for j in senders[i]:
            # an echo is never late
            newest = numbers - 1 if i == j else _newest_heard(times[i], times[j], schedule, rng)
            heard.append(np.where(newest < 0, -1, newest * batches[j] + offsets[j]))
            if schedule.fresh:
                offsets[j] += 1
        log.add(i, np.stack([numbers, 0 * numbers, numbers * batches[i], *heard], axis=1).astype(np.int32))
    record_times = np.arange(1.0, times[:, -1].min())
    records = np.stack([np.searchsorted(own, record_times, "right") for own in times], axis=1)
    try:
        replayed = replay(game, log, records, closed_form=closed_form)
    except ReplayError:
        return None
    return np.asarray(np.sqrt(replayed.variances[len(record_times) // 2 :].mean(axis=0)), np.float64)


def _newest_heard(listening: Array, speaking: Array, schedule: Schedule, rng: np.random.Generator) -> Integers:
    """Simulates the delivery of messages along one edge, and returns the message that each move of the receiver uses.

    `listening` contains the times of the receiver's moves, and `speaking` contains the times of the sender's moves. For
    each move of the receiver, the result is the sequence number of the newest message that has arrived, or -1 if no
    message has arrived.
    """
    arrives = np.flatnonzero(rng.random(len(speaking) + 1) < schedule.delivery)
    sent = np.concatenate([[0.0], speaking])[arrives]
    if schedule.read_at == "start":  # A move begins after the deliveries of its moment.
        latest = np.searchsorted(sent + schedule.delay, np.concatenate([[0.0], listening[:-1]]), "right")
    else:  # A move ends before them.
        latest = np.searchsorted(sent + schedule.delay, listening, "left")
    return np.concatenate([[-1], arrives])[latest]
