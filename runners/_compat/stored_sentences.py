"""Reads the sentences of the released versions that stored no facts beside them."""

import re
from collections.abc import Iterable


def old_status(headline: str) -> dict[str, str]:
    """Returns the status of a run of version 0.7 or earlier, which is its headline without the sentences on scores."""
    return {
        "ending": re.sub(" (Compared with training alone|The players care about|Always answering the).*", "", headline)
    }


def old_caveats_on_rows(caveats: Iterable[str]) -> list[str]:
    """Returns the caveats that concern generated rows, among those of a run of version 0.8 or earlier."""
    return [one for one in caveats if not one.startswith(("ε does not cover personal models", "the player metrics"))]
