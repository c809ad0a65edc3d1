"""Logs the warnings of a study that is being played."""

import logging


def warn(*messages: str | None) -> None:
    """Logs each message as a warning. None stands for a check that has found nothing."""
    for message in filter(None, messages):
        logging.getLogger(__package__).warning(message)
