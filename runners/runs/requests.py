"""The steps that follow the play of a run: those of the experiment's `after_play`, and those of the command's options.

Requests are stored before play, so that a resumed run fulfils them too.
"""

from collections.abc import Mapping
from enum import StrEnum, auto
from typing import Any

from ..storage.directory import REQUESTS


class Request(StrEnum):
    """A step that follows play."""

    POOLED = auto()
    """Training one model on the rows of all players."""
    LEAK = auto()
    """Attacking the first messages, which the run keeps for this step and for an audit."""
    PLOTS = auto()
    """Writing the plots."""
    REPORT = auto()
    """Writing the report."""
    DETAILS = auto()
    """Printing the results in full."""


def requests_in(about: Mapping[str, Any]) -> frozenset[Request]:
    """Returns the requests in the `about.json` of a run."""
    return frozenset(request for request in Request if request in about.get(REQUESTS, ()))
