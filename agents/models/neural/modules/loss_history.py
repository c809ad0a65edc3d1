"""A history of the training loss whose size does not grow with the length of a run."""

from collections.abc import Mapping
from typing import final

import numpy as np

from ...protocol import State

_MOST_POINTS = 100


@final
class LossHistory:
    """The mean loss in intervals of equally many steps. The intervals double when there are too many.

    Attributes:
        steps: the number of steps so far.

    >>> history = LossHistory()
    >>> history.add({number: float(number) for number in range(1, 201)}, 200)
    >>> history.points()[:2]
    [(2, 1.5), (4, 3.5)]
    """

    def __init__(self) -> None:
        self.steps = 0
        self._width = 1
        self._sums: dict[int, tuple[float, int]] = {}  # The sum and the number of losses, by the end of the interval.

    def add(self, losses: Mapping[int, float], steps: int) -> None:
        """Records the steps of a move, and their known losses by the number of the step."""
        self.steps += steps
        width = self._width
        while self.steps > _MOST_POINTS * self._width:
            self._width *= 2
        entries = [(number, (loss, 1)) for number, loss in losses.items()]
        if self._width > width:
            entries = [*self._sums.items(), *entries]
            self._sums = {}
        for number, (total, count) in entries:
            end = number + -number % self._width
            earlier_total, earlier_count = self._sums.get(end, (0.0, 0))
            self._sums[end] = earlier_total + total, earlier_count + count

    def points(self) -> list[tuple[int, float]]:
        """Returns the last step and the mean loss of each interval."""
        return [(min(end, self.steps), total / count) for end, (total, count) in self._sums.items()]

    def state(self) -> State:
        """Returns the history. Its intervals are one array, which is stored much faster than as many lists."""
        sums = np.array([(end, *one) for end, one in self._sums.items()], np.float64).reshape(-1, 3)
        return {"steps": self.steps, "width": self._width, "sums": sums}

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        self.steps, self._width = int(state["steps"]), int(state["width"])
        self._sums = {int(end): (float(total), int(count)) for end, total, count in np.array(state["sums"]).tolist()}
