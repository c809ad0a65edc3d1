"""Running statistics of the messages of each neighbour, and the objective that is computed from them."""

from collections.abc import Hashable, Iterable, Mapping, Sequence
from operator import is_
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games.families.base import Array
from ....topology._support.values.mappings import by_position
from ...mailbox import Received
from ...models.protocol import State
from .objective import Objective
from .statistics import Statistics

_RECENCY = 2
"""The constant r in the step size of a running average. The t-th update has the step size r / (t + r − 1).

With this step size the average converges, but gives little weight to its earliest values.
"""

_RIDGE = 0.5
"""The ridge penalty, in units of the sampling variance.

A neighbour's messages partly reflect the receiver's own data, so they leak information about the rows that
cross-validation leaves out. The penalty assumes that this leak grows with the neighbour's weight.
"""

_NOISE = 3.0
"""The factor by which the variance of messages is inflated in the objective.

The sampling noise of messages circulates in the graph, and therefore accumulates.
"""

_CHANCE = 4.0
"""The strength of a penalty on each sender's squared error.

With d statistics, the penalty is the fraction `_CHANCE` / d of that error.

The penalty prevents the weights from relying on a chance cancellation between two senders' errors.
"""

_SURPRISE = 10.0
"""The threshold above which a message is penalised as an outlier.

It applies to the squared distance between the message and its sender's running average. This distance is measured in
units of the sender's variance. The penalty is the amount by which the distance exceeds the threshold.
"""

_ALARM = 5.0
"""The threshold above which the weights are refitted immediately.

The weighted sum of the current messages is compared with the weighted sum of their running averages. The threshold
applies to the squared distance between these two sums, in units of the variance.
"""

_OVERLAP = 2 / 3
"""The overlap that a message must have with the private rows to count as fully useful.

If the overlap is smaller, as for a message with other classes, the benefit of the message is scaled down.
"""

_FAR = 1e4
"""The threshold above which a message is ignored.

It applies to the squared distance between the message and the private rows. This distance is measured in units of the
sampling variance.
"""


@final
class History:
    """Tracks the message statistics of each neighbour, as a running mean and a running variance.

    Arguments:
        statistics: defines the statistics that are tracked, and holds their mean over the private rows.
        rows: the number of private rows, in which a group counts once.
    """

    def __init__(self, statistics: Statistics, rows: int) -> None:
        self.statistics, self._rows, self._centre = statistics, rows, statistics.own
        self._place: dict[Hashable, int] = {}
        self._table = self._new_table(0)
        self._latest: dict[Hashable, tuple[Sequence[Received], Array]] = {}  # a cache, which is not part of the state

    def update(
        self, messages: Mapping[Hashable, Sequence[Received]], weights: Mapping[Hashable, float]
    ) -> tuple[list[Hashable], Objective]:
        """Updates the running averages with the new messages, and builds the objective for fitting the weights.

        Arguments:
            messages: the stored messages of each sender. There must be at least one sender.
            weights: the current weights of the neighbours. The distance between statistics depends on these weights.

        Returns:
            A pair. The first element lists the senders whose messages are close enough to the private rows to be
            useful. The second element is the objective. Its arguments are the weights of the private rows and of these
            senders.
        """
        statistics, table, count = self.statistics, self._table, len(messages)
        own, target = statistics.own, statistics.target
        latest = np.array([self._mean(sender, held) for sender, held in messages.items()])
        mixture = own + np.array([*weights.values()]) @ (table["average"][self._places(weights)] - own)
        self._centre = centre = statistics.centre(mixture, (own + latest.sum(axis=0)) / (count + 1))
        replaced, slope = statistics.variances([held[0].batch.space for held in messages.values()], centre)
        latest -= target
        latest_duals = statistics.duals(latest, centre)
        near = np.abs(_inner(latest, latest_duals)) < _FAR * replaced
        senders = [sender for sender, kept in zip(messages, near, strict=True) if kept]
        places, replaced = self._places(senders), replaced[near]

        sources = np.vstack([own, table["average"][places]]) - target
        duals = statistics.duals(sources, centre)
        change, dual_change = latest[near] - sources[1:], latest_duals[near] - duals[1:]
        squares = np.abs(_inner(change, dual_change))
        sequences = np.array([messages[sender][0].sequence for sender in senders], np.int64)
        new = sequences != table["sequence"][places]
        updates = table["updates"][places] + new
        rate = new * _RECENCY / (updates + _RECENCY - 1)
        sources[1:] += rate[:, None] * change
        duals[1:] += rate[:, None] * dual_change
        variance = (1 - rate) * (table["variance"][places] + rate * squares)
        table["average"][places], table["variance"][places] = sources[1:] + target, variance
        table["updates"][places], table["sequence"][places] = updates, sequences

        gram = sources @ duals.T
        gram = (gram + gram.T) / 2
        surprise = np.maximum((1 - rate) ** 2 * squares - _SURPRISE * variance, 0.0)
        penalty = _NOISE * variance + surprise + _RIDGE * replaced + _CHANCE / len(target) * gram.diagonal()[1:]
        gram.flat[len(gram) + 1 :: len(gram) + 1] += penalty
        # Rows of other classes do not improve a player's own classes. For categories this weights the variance of each
        # by its frequency in the message divided by that at the centre.
        overlapping = replaced - (sources[1:] + (target - centre)) @ slope
        replaced = np.clip(overlapping / _OVERLAP, 0.0, replaced)
        return senders, Objective(gram, np.concatenate([[0.0], replaced]), self._rows)

    def explains(self, messages: Mapping[Hashable, Sequence[Received]], weights: Mapping[Hashable, float]) -> bool:
        """Returns whether the current messages are still consistent with the running averages of their senders.

        The weighted sum of the messages' statistics is compared with the weighted sum of the running averages. They are
        consistent if sampling noise can explain the difference. This check costs much less than `update`, and it limits
        the damage that a sender can do between two updates.
        """
        if not weights.keys() <= messages.keys():
            return False
        if not weights:
            return True
        places, shares = self._places(weights), np.array([*weights.values()])
        latest = np.array([self._mean(sender, messages[sender]) for sender in weights])
        change = shares @ latest - shares @ self._table["average"][places]
        distance = abs(float(change @ self.statistics.duals(change[None], self._centre)[0]))
        return bool(distance <= _ALARM * shares**2 @ self._table["variance"][places])

    def resize(self, neighbours: Iterable[Hashable]) -> None:
        """Replaces the set of neighbours. The running statistics of the neighbours that remain are kept."""
        before, old = self._place, self._table
        self._place = by_position(neighbours)
        self._table, self._latest = self._new_table(len(self._place)), {}
        remaining = [sender for sender in self._place if sender in before]
        for name, column in self._table.items():
            column[self._places(remaining)] = old[name][[before[sender] for sender in remaining]]

    def state(self) -> State:
        """Returns the state for a checkpoint. Neighbours are identified by their position, not by name."""
        return {"centre": self._centre.copy(), **{name: column.copy() for name, column in self._table.items()}}

    def load(self, state: State) -> None:
        """Restores the running statistics from a result of `state()`."""
        self._table = {name: np.array(state[name], old.dtype).reshape(old.shape) for name, old in self._table.items()}
        self._centre, self._latest = np.array(state["centre"], np.float64), {}

    def _new_table(self, count: int) -> dict[str, NDArray[Any]]:
        """Returns the initial running statistics of `count` neighbours, as arrays with one row per neighbour."""
        return {
            "average": np.tile(self.statistics.target, (count, 1)),
            "variance": np.zeros(count),
            "updates": np.zeros(count, np.int64),
            "sequence": np.full(count, -1, np.int64),
        }

    def _places(self, senders: Iterable[Hashable]) -> NDArray[np.int64]:
        return np.array([self._place[sender] for sender in senders], np.int64)

    def _mean(self, sender: Hashable, held: Sequence[Received]) -> Array:
        """Returns the mean statistics over all stored rows from one sender. The model trains on the same rows."""
        before = self._latest.get(sender)
        if before is None or len(before[0]) != len(held) or not all(map(is_, before[0], held, strict=True)):
            means = [np.sum([share * self.statistics.mean(rows) for rows, share in one.parts()], 0) for one in held]
            mean = means[0] if len(held) == 1 else np.average(means, axis=0, weights=[len(m.batch) for m in held])
            before = self._latest[sender] = held, mean
        return before[1]


def _inner(vectors: Array, duals: Array) -> Array:
    return np.asarray(np.einsum("kd,kd->k", vectors, duals))
