"""The training of a player whose private rows may be too few for its model."""

from ...deferred_calls import call_model, flush
from ...mailbox import Mailbox
from ...models.protocol import ModelError, Request, TooFewRowsError, kind_of

SKIPPED_FITS = "skipped_fits"
"""The count of a player's fits that had too few rows. Like all counts, it reaches checkpoints and the driver."""

LATER_FITS = "later_fits"
"""The count of a player's successful fits after a skipped one."""


def train_if_enough_rows(request: Request, mailbox: Mailbox) -> bool:
    """Calls `learn`, and returns whether the model is trained by it.

    If the first fit of a player has too few rows, this fit and any later one with too few rows are skipped. These calls
    are not deferred, because their result decides whether the player sends a message.

    Raises:
        ModelError: the model failed for another reason.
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
