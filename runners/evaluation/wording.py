"""The displayed names of outcomes, and the notes that explain technical terms in printed output."""

import re
from collections.abc import Iterable
from typing import Final

_OUTCOME_LABELS: Final = {"budget reached": "finished"}
"""The outcomes whose displayed name differs from the stored one. Elsewhere, a budget limits privacy loss or bytes."""

NAT_IN_BITS: Final = "1 nat = 1.44 bits"

REGRET_NOTE: Final = "regret is the log-likelihood that a player could still gain on its training rows"

_TERM_NOTES: Final = {
    r"\bnats\b": f"nats are the unit of log-likelihood ({NAT_IN_BITS})",
    r"\(the Nash gap\)": REGRET_NOTE,
    r"\bclass-share error\b": (
        "the class-share error (total variation) is the share of generated rows that would have to change class to "
        "match the prediction"
    ),
}
"""The note on each term, by the pattern that finds the term."""


def outcome_label(outcome: str) -> str:
    """Returns the name of an outcome for readers. Files, JSON and the Python interface keep the stored name.

    >>> outcome_label("budget reached"), outcome_label("converged")
    ('finished', 'converged')
    """
    return _OUTCOME_LABELS.get(outcome, outcome)


def term_notes(texts: Iterable[str]) -> list[str]:
    """Returns a note on each technical term that the texts use, without capitals and full stops.

    >>> term_notes(["moves", "regret (nats)"])
    ['nats are the unit of log-likelihood (1 nat = 1.44 bits)']
    """
    text = "\n".join(texts)
    return [note for pattern, note in _TERM_NOTES.items() if re.search(pattern, text)]
