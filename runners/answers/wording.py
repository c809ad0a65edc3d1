"""How printed output writes outcomes, numbers and technical terms."""

from collections.abc import Iterable
from typing import Final

import numpy as np

_OUTCOME_LABELS: Final = {"budget reached": "finished"}
"""The outcomes whose displayed name differs from the stored one. Elsewhere, a budget limits privacy loss or bytes."""

NAT_IN_BITS: Final = "1 nat = 1.44 bits"

REGRET_NOTE: Final = "regret is the log-likelihood that a player could still gain on its training rows"

NATS_NOTE: Final = f"nats are the unit of log-likelihood ({NAT_IN_BITS})"

CLASS_SHARE_NOTE: Final = (
    "the class-share error (total variation) is the share of generated rows that would have to change class to "
    "match the prediction"
)


def outcome_label(outcome: str) -> str:
    """Returns the name of an outcome for readers. Files, JSON and the Python interface keep the stored name.

    >>> outcome_label("budget reached"), outcome_label("converged")
    ('finished', 'converged')
    """
    return _OUTCOME_LABELS.get(outcome, outcome)


def unit_notes(units: Iterable[str]) -> list[str]:
    """Returns the notes that explain these units of metrics, without capitals and full stops.

    >>> unit_notes(["moves", "nats"])
    ['nats are the unit of log-likelihood (1 nat = 1.44 bits)']
    """
    return [NATS_NOTE] if {"nats", "nats per row"}.intersection(units) else []


def amount_text(value: float, spec: str = ".4g") -> str:
    """Formats a number with `spec`, but as a whole number where that would give an exponent from 1 to 8.

    >>> amount_text(50_310.4), amount_text(1372.2, "+.3g"), amount_text(0.38217), amount_text(3e12)
    ('50310', '+1372', '0.3822', '3e+12')
    """
    text = format(value, spec)
    if "e+" not in text or abs(value) >= 1e9:
        return text
    return format(value, "+.0f" if spec.startswith("+") else ".0f")


def shrinkage(rate: float | None) -> str:
    """Formats a convergence rate (the slope of the log-distance) as the percentage reduction per move."""
    return "–" if rate is None else f"{100 * (1 - np.exp(rate)):.3g} %"


def number(value: float | None, spec: str = ".3g") -> str:
    """Formats a number, or a missing one as a dash."""
    return "–" if value is None else format(value, spec)
