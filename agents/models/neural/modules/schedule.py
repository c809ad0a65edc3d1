"""The number of gradient steps and the learning rates of a move."""

import math
from typing import final

from .....games.model_hooks import LONG_MOVE
from ...protocol import require_at_least

_EPOCHS = 8
"""The passes over the training rows in a move."""

_FEWEST_STEPS, _MOST_STEPS = 375, 2000

_RISING_STEPS = 10

_EARLY_STEPS = 32
"""The steps after the warm-up in which short moves fit their scale often, because neighbours are still new."""


@final
class Schedule:
    """The training of a module in each move. The arguments are those of `ModuleModel`.

    In a cycle, the learning rate rises, stays, and falls to 0, which removes the noise of SGD. A long move is one
    cycle. Short moves share a cycle of the default length, so that the rates hardly depend on the steps per move.

    Attributes:
        long_move: the fewest steps of a move that has a cycle of its own.
    """

    def __init__(self, batch: int, steps: int | None, warmup: int | None, rate: float) -> None:
        given = {name: count for name, count in {"steps": steps, "warmup": warmup}.items() if count is not None}
        require_at_least(1, batch=batch, **given)
        if not 0 < rate < math.inf:
            raise ValueError(f"rate is {rate}, expected a finite learning rate above 0")
        self.batch = batch
        self.long_move = LONG_MOVE
        self._steps = steps
        self._warmup = warmup or steps
        self._rate = rate

    def steps(self, rows: int, *, is_first: bool) -> int:
        """Returns the number of steps of a move on this many private and received rows."""
        given = self._warmup if is_first else self._steps
        return given or min(max(math.ceil(_EPOCHS * rows / self.batch), _FEWEST_STEPS), _MOST_STEPS)

    def fits_scale(self, rows: int, steps: int, taken: int) -> bool:
        """Returns whether a short move, which follows `taken` steps, fits the scale to all its training rows.

        At first, the intervals between fits double. Later they are as long as a default move, which grows with the
        rows, so that the cost per step does not.
        """
        before = taken - (self._warmup or 0)
        after = before + steps
        if before < _EARLY_STEPS:
            return before <= 0 or before.bit_length() < after.bit_length()
        interval = max(_EPOCHS * rows // self.batch, _FEWEST_STEPS)
        return before // interval < after // interval

    def rates(self, steps: int, taken: int) -> list[float]:
        """Returns the `rate` of each step of a move."""
        return [self.rate(k, steps, taken) for k in range(steps)]

    def rate(self, k: int, steps: int, taken: int) -> float:
        """Returns the learning rate of step k in a move of `steps` steps, which follows `taken` earlier steps."""
        position, cycle = k, steps
        if steps < self.long_move:
            if taken and self._warmup and self._warmup >= self.long_move:  # The warm-up had its own cycle.
                taken -= self._warmup
            cycle = math.ceil(_FEWEST_STEPS / steps) * steps
            position = (taken + k) % cycle
        return self._rate * min((position + 1) / _RISING_STEPS, 1.0, 2 * (1 - position / cycle))
