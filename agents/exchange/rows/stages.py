"""The way of rows through the stages of a player.

private rows → labelling → release → training mixture ← mailbox
                                            ↓
                                        generator
                                            ↓
                      sender: generate or pass on, and withhold copies
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

import numpy as np

from ....games import Batch, BatchError
from ....games.model_traits import class_variable_of
from ...balancing import generate_balanced
from ...deferred_calls import call_model, flush
from ...mailbox import Mailbox
from ...models.protocol import ModelError, Request, Source, TooFewRowsError, kind_of
from ...models.seeding import draw_seed
from ...sender import Generated
from ...sending.counts import NOT_PASSED_ON, PASSED_ON
from ..interface import Participant

SKIPPED_FITS = "skipped_fits"
"""The count of a player's fits that had too few rows. Like all counts, it reaches checkpoints and the driver."""

LATER_FITS = "later_fits"
"""The count of a player's successful fits after a skipped one."""


def train(player: Participant, number: int, mixture: list[Source], *, streamed_in: int | None = None) -> bool:
    """Lets a player respond to a mixture with its real rows, and returns whether that had enough rows.

    Raises:
        ModelError: the model failed.
    """
    mailbox = player.mailbox
    sources = player.release.applied(mixture)
    if not sources:
        mailbox.count(SKIPPED_FITS)
        return False
    rng = player.streams["learn"]
    if (sender := player.passing_on) is not None:
        if sender.take(mixture, number, streamed_in=streamed_in, seed=draw_seed(rng)):
            mailbox.count(PASSED_ON)
        if sender.is_pending:
            if SKIPPED_FITS in mailbox.counts:
                mailbox.count(LATER_FITS)
            return True
    request = Request(player.name, number, player.model_as_is, "learn", [*sources], rng, player.threads)
    is_trained = _fit_if_enough_rows(request, mailbox)
    if is_trained and sender is not None and sender.pool is None:
        mailbox.count(NOT_PASSED_ON)
    return is_trained


def message_rows(
    player: Participant, rng: np.random.Generator, rounding: Callable[[Batch], Batch] | None, n: int
) -> Generated:
    """Returns the n rows of a message, or none if all were copies. They may be lazy.

    Raises:
        ModelError: the model failed, or the rows cannot be rounded.
    """
    model = player.model_as_is
    withholding = player.withholding
    balanced = player.spec.balanced
    request = Request(player.name, player.moves, model, "generate", n, rng, player.threads, rounding)
    # Models that are computed together keep their calls deferred, so their messages must keep size and classes.
    is_deferred = withholding is None or kind_of(model) is not None
    if is_deferred and not _has_pool(player):
        if withholding is not None:
            request.screen = withholding.in_place
            if balanced:
                request.screen = partial(withholding.in_place, label=class_variable_of(model))
        return generate_balanced(request, may_defer=True) if balanced else (call_model(request), None)

    if player.passing_on is not None and _has_pool(player):
        rows, weights = player.passing_on.draw(n, rng, balanced=balanced, withholding=withholding)
    else:
        assert withholding is not None
        flush(model)
        rows, weights = withholding.applied(*_generated(replace(request, rounding=None), balanced=balanced))
    try:
        return (rounding(rows) if rounding is not None and rows else rows), weights
    except BatchError as error:
        raise ModelError(str(player.name), player.moves, str(error)) from error


def unsent_rows(player: Participant, rng: np.random.Generator, n: int, *, balanced: bool) -> Generated:
    """Returns n rows like those of a message at once, for a measurement. Copies among them are kept."""
    if player.passing_on is not None and _has_pool(player):
        return player.passing_on.draw(n, rng, balanced=balanced)
    return _generated(Request(player.name, player.moves, player.model_as_is, "generate", n, rng), balanced=balanced)


def _generated(request: Request, *, balanced: bool) -> Generated:
    return generate_balanced(request) if balanced else (request.answer(), None)


def _has_pool(player: Participant) -> bool:
    return player.passing_on is not None and player.passing_on.pool is not None


def _fit_if_enough_rows(request: Request, mailbox: Mailbox) -> bool:
    """Calls `learn`, and returns whether the model is trained by it.

    If the first fit of a player has too few rows, this fit and any later one with too few rows are skipped. These calls
    are not deferred, because their result decides whether the player sends a message.
    """
    is_small = SKIPPED_FITS in mailbox.counts
    may_be_small = request.move == 0 and kind_of(request.model) is None
    if not is_small and not may_be_small:
        call_model(request)
        return True
    flush(request.model)
    for source in request.what:
        source.batch.made()  # The failure of a sender must not be attributed to this player.
    try:
        request.answer()
    except ModelError as error:
        if not isinstance(error.__cause__, TooFewRowsError):
            raise
        mailbox.count(SKIPPED_FITS)
        return False
    if is_small:
        mailbox.count(LATER_FITS)
    return True
