"""The step size with which a player approaches its best response."""

from dataclasses import dataclass

from ..topology._support.values.counts import require_number
from .errors import GameError


@dataclass(frozen=True)
class StepSize:
    """The step size η_t of the update μ ← (1 − η_t) μ + η_t m, where m is the best response.

    The index t = 0, 1, 2, … counts the player's moves. A constant step has η_t = size. A decreasing step has η_t = size
    · horizon / (horizon + t), which decays like 1/t and drives the noise floor to 0 (Robbins & Monro, *A Stochastic
    Approximation Method*, 1951).

    Arguments:
        size: the initial step size, in (0, 1].
        horizon: the number of moves after which a decreasing step has halved; None for a constant step.

    >>> StepSize(horizon=10.0).at(10)
    0.5
    """

    size: float = 1.0
    horizon: float | None = None

    def __post_init__(self) -> None:
        require_number("step size is", self.size, above=0, most=1, error=GameError)
        if self.horizon is not None:
            require_number("horizon of the step is", self.horizon, above=0, error=GameError)

    def at(self, move: int) -> float:
        """Returns the step size η for the move with the given index, counted from 0."""
        return self.size if self.horizon is None else self.size * self.horizon / (self.horizon + move)
