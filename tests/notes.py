"""Reads the values of a note, so that a test need not match its wording."""

from nashgossip.topology._support.notes import Remedy, as_note


def remedies(message):
    """Returns the settings that a note, an error or a warning recommends."""
    if isinstance(message, BaseException):
        return remedies(message.args[0])
    if isinstance(message, Remedy):
        return [message]
    parts = as_note(message).parts
    return [remedy for part in parts if part is not message for remedy in remedies(part)]
