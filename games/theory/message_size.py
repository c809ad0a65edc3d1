"""The number of rows that messages must have so that the noise floor meets a target."""

import math
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Literal

from ...topology._support.values.counts import require_number
from ..checks.balancing import balanced_classes
from ..game import Game, decreasing_steps
from ..player_spec import MAX_ROWS
from .equilibrium import NoClosedFormError
from .joint_tables import closed_form_of
from .prediction import predict
from .schedule import Schedule

_EXPONENTS = {"independent": 0.5, "stratified": 1.0}
"""The exponent a with which the noise floor falls roughly as 1/n^a in the message size n, for each kind of sampling.

The search for a message size starts with this exponent, and then estimates it from its own predictions.
"""

_FLATTEST, _STEEPEST = 0.05, 2.0
"""The bounds on the estimated exponent with which the noise floor falls in the message size.

Without bounds, the estimate would be erratic between similar sizes of stratified messages.
"""

_TOLERANCE = 0.02
"""The search for a message size stops when the number of rows is known to this relative precision."""

_INTERPOLATIONS = 6
"""The number of predictions after which the search for a message size switches to bisection, so that it always ends."""


@dataclass(frozen=True)
class MessageSize:
    """A number of rows for the messages of all players, and the noise floor that is predicted with it.

    Arguments:
        rows: the number of rows in a message. If no size meets the target error, this is the largest size that players
            accept.
        noise_floor_rms: the predicted root mean square distance to the equilibrium.
        meets_target: whether the predicted noise floor is at most the target error.
    """

    rows: int
    noise_floor_rms: float
    meets_target: bool


def rows_for_error(
    game: Game,
    target_error: float,
    sampling: Literal["independent", "stratified"] = "independent",
    schedule: Schedule | str | Callable[[Game], float | None] = "rounds",
) -> MessageSize | None:
    """Returns approximately the smallest number of rows per message for which the noise floor meets a target.

    The target is met if the predicted noise floor is at most `target_error`. All players get the same size, even if
    their sizes differ in the game. The noise floor of the returned size is predicted directly, not extrapolated. For
    stratified binary and categorical variables, the floor is not exactly monotone in the number of rows. A slightly
    smaller size may therefore meet the target too, and a slightly larger size may miss it.

    Arguments:
        game: a game with a closed form and constant step sizes.
        target_error: the largest acceptable root mean square distance between the mean parameters and the equilibrium.
        sampling: the sampling method that all players use, in place of their own gossip settings.
        schedule: a schedule as for `predict`, or a function that takes a game and returns its noise floor. The function
            returns None if the floor is unknown.

    Returns:
        The message size with its predicted noise floor, or None if stratified rows are requested and the model of a
        player cannot generate them, or the player sends class-balanced messages.

    Raises:
        ValueError: the target is not a finite number above 0, the sampling is unknown, or a step size decreases.
        NoClosedFormError: no noise floor is predicted for the game or for its schedule.

    >>> import numpy as np
    >>> from nashgossip.games import Gaussian, PlayerSpec
    >>> from nashgossip.topology import attach_alpha, generate_graph
    >>> spec = PlayerSpec(Gaussian((4,)), data=np.zeros((10, 4)))
    >>> game = Game(attach_alpha(generate_graph("ring", n=5), 0.3), dict.fromkeys(range(5), spec))
    >>> rows_for_error(game, 0.01).rows, rows_for_error(game, 0.01, "stratified").rows
    (4007, 35)
    """
    require_target_error(target_error)
    if sampling == "stratified" and any(spec.gossip.balanced for spec in game.specs.values()):
        return None
    specs = {p: replace(spec, gossip=replace(spec.gossip, sampling=sampling)) for p, spec in game.specs.items()}
    _require_noise_floor(game)
    if sampling == "stratified" and not all(spec.stratified for spec in specs.values()):
        return None

    def floor(rows: int) -> float:
        sized = replace(game, specs={p: replace(spec, samples=rows) for p, spec in specs.items()})
        found = schedule(sized) if callable(schedule) else predict(sized, schedule).noise_floor_rms
        if found is None:
            raise NoClosedFormError(
                "no noise floor is predicted for this schedule or these settings, so no message size follows from a "
                "target error; play the game with several sizes and compare the measured errors"
            )
        return found

    return search_rows(game, floor, target_error, sampling)


def require_target_error(target_error: float) -> None:
    """Raises a `ValueError` unless the target is a finite number above 0."""
    require_number("the target is", target_error, above=0)


def _require_noise_floor(game: Game) -> None:
    try:
        closed_form_of(game)
    except NoClosedFormError as error:
        raise NoClosedFormError(
            f"no message size follows from a target error, because {error}; play the game with several sizes and "
            "compare the results"
        ) from None
    if decreasing_steps(game).any():
        raise ValueError(
            "a decreasing step size averages the noise away, so there is no noise floor to compare with a target "
            "error; use a constant step size, or play more moves for a smaller error"
        )


def search_rows(game: Game, floor: Callable[[int], float], target: float, sampling: str = "independent") -> MessageSize:
    """Searches for the number of rows per message at which the noise floor of a game falls to the target.

    Each evaluation of `floor` can take seconds. To keep the number of evaluations small, the search applies the secant
    method to the logarithms of the number of rows and of the floor.
    """
    least = max(max(balanced_classes(spec), 1) for spec in game.specs.values())
    rows = max(spec.samples for spec in game.specs.values())
    exponent = _EXPONENTS[sampling]
    too_few, enough = least - 1, MAX_ROWS + 1
    floors: dict[int, float] = {}
    previous, rows = None, min(rows, MAX_ROWS)
    while True:
        found = floors[rows] = floor(rows)
        too_few, enough = (too_few, rows) if found <= target else (rows, enough)
        if previous is not None and min(found, floors[previous]) > 0:
            measured = math.log(floors[previous] / found) / math.log(rows / previous)
            exponent = min(max(measured, _FLATTEST), _STEEPEST)
        change = (math.log(found) - math.log(target)) / exponent if found > 0 else -math.inf
        if too_few == MAX_ROWS:
            return MessageSize(MAX_ROWS, found, meets_target=False)
        estimate = math.ceil(rows * math.exp(min(change, math.log(MAX_ROWS))))
        if enough <= MAX_ROWS and (too_few + 1 >= (1 - _TOLERANCE) * enough or -_TOLERANCE < change <= 0):
            return MessageSize(enough, floors[enough], meets_target=True)
        if len(floors) >= _INTERPOLATIONS:
            estimate = MAX_ROWS if enough > MAX_ROWS else round(math.sqrt((too_few + 1) * enough))
        previous, rows = rows, min(max(estimate, too_few + 1), enough - 1)
