"""Checks whether a player generates its own training mixture, as every player does at an equilibrium."""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial

import numpy as np

from ....games import Batch
from ....games.specs.task import numeric_target
from ....games.variables.variable import is_text
from ....topology._support.phrases import error_text, first_names
from ...models.protocol import Request, Source
from ...player import Player
from ..procedures import Procedure
from ..results import Difference, NashCheck
from ..views import mean_parameters
from .coverage import coverage_differences
from .distributions import distribution_differences
from .rows import FEWEST_ROWS, ROWS, compared_rows, is_compared
from .texts import text_differences
from .utility import utility_differences

_MOST_REPORTED = 2

_ORDER = ("n-grams", "coverage", "distribution", "variance", "utility")

_MOST_BATCHES = 16
"""The largest number of batches that are generated to decide whether a rare value is missing."""

_SUSPECT = 4
"""The factor by which that decision may exceed the usual budget of generated rows."""

_CONFIRMATIONS = 2
"""The further samples in which a loss of utility must recur. Its standard error omits the noise of the learners."""

_LOOSEST = 0.5
"""A comparison with a larger limit would let gross faults pass, so passing it counts for nothing."""

_TOO_FEW_ROWS = "there are too few rows"


def prepare_check(player: Player) -> Procedure[NashCheck] | NashCheck | None:
    """Reads the mixture on which a player's next move would train, to compare it with rows like those of its messages.

    The result is the procedure of that comparison, or the reason for which there is none.
    It is None for an attacker, for a shared pool, and for an exponential family, whose best response is exact.
    """
    spec = player.spec
    sender = player.passing_on
    model = player.model_as_is if sender is None or sender.pool is None else sender
    if not player.ready or spec.conduct is not None or spec.commons or mean_parameters(player) is not None:
        return None
    label = spec.label or numeric_target(spec)
    left_out = [v.name for v in model.space if v.gap_of is None and not is_compared(v) and not is_text(v)]
    omission = f"arrays of categories are not compared ({first_names(left_out, _MOST_REPORTED)})" if left_out else None
    affordable = spec.samples * max(player.moves // 2, 1)  # Sampling must not take longer than it did in play.
    count = min(ROWS, affordable)
    if left_out and not any(v.gap_of is None and v.name not in (label, *left_out) for v in model.space):
        return NashCheck(omission=omission)
    if spec.private is not None and not spec.is_measured:
        return NashCheck(omission="a privacy budget protects the rows")
    if count < FEWEST_ROWS:
        return NashCheck(omission=_TOO_FEW_ROWS)

    rng = player.stream_at_move("inspect")
    try:
        sources = player.mixture() if spec.private is None else player.release.applied(player.mixture())
    except Exception as error:
        return _failed(error)
    request = partial(Request, player.name, player.moves, model, "generate", count, rng)
    batches = min(_SUSPECT * affordable // count, _MOST_BATCHES)
    further = [request(threads=1) for _ in range(batches - 1)]
    return _check(sources, request(), label, further, omission)


def compare(
    sources: Sequence[Source],
    generated: Batch,
    label: str | None,
    rng: np.random.Generator,
    further: Iterable[Request] = (),
) -> Procedure[tuple[Difference, ...]]:
    """Returns `NashCheck.differences` for generated rows and the sources of a mixture.

    A variable with wrong values also spoils the predictions of others, so distributions come first. The
    `further` requests are made only to confirm a suspicion.
    """
    found = yield from _differences_of_values(sources, generated, label, rng, iter(further))
    found += text_differences(sources, generated, rng)
    failed = sorted((one for one in found if one.value > one.limit), key=lambda one: -one.value)
    if not failed:
        decisive = [one for one in found if one.limit <= _LOOSEST]
        return (max(decisive, key=lambda one: one.value / one.limit),) if decisive else ()
    worst: dict[str, dict[str, Difference]] = {measure: {} for measure in _ORDER}
    for one in failed:
        worst[one.measure].setdefault(one.variable, one)
    return tuple(one for by_name in worst.values() for one in list(by_name.values())[:_MOST_REPORTED])


def _check(
    sources: Sequence[Source], first: Request, label: str | None, further: Sequence[Request], omission: str | None
) -> Procedure[NashCheck]:
    try:
        generated = yield first
        differences = yield from compare(sources, generated, label, first.rng, further)
    except Exception as error:
        return _failed(error)
    return NashCheck(differences, omission if differences else _TOO_FEW_ROWS)


def _failed(error: Exception) -> NashCheck:
    """Returns the result after an error. The run has finished, and its other results must not be lost."""
    return NashCheck(omission=f"the comparison failed ({error_text(error)})")


def _differences_of_values(
    sources: Sequence[Source], generated: Batch, label: str | None, rng: np.random.Generator, further: Iterator[Request]
) -> Procedure[list[Difference]]:
    """Returns all differences in numbers and single categories."""
    rows = compared_rows(sources, generated, rng)
    if rows is None:
        return []
    found = list(distribution_differences(rows, rng))
    losses = list(utility_differences(rows, label, rng))
    for _ in range(_CONFIRMATIONS):
        if not any(one.value > one.limit for one in losses):
            break
        other = generated
        if (request := next(further, None)) is not None:
            other = yield request
        other_rows = compared_rows(sources, other, rng) or rows
        repeated = {one.variable for one in utility_differences(other_rows, label, rng) if one.value > one.limit}
        losses = [one for one in losses if one.value <= one.limit or one.variable in repeated]
    found += losses
    found += yield from coverage_differences(sources, generated, further, rng)
    return found
