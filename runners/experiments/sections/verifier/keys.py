"""The keys of the section `verifier`."""

from typing import Any

from pydantic import (
    Field,
)

from ..section import Section


class OneVerifierSection(Section):
    """A player's verifier, which scores the received rows and filters them.

    It keeps either the fraction `keep` of the rows with the best scores, or the rows that score at least `least`.

    `kind` names the scoring function: one of `games.adversaries.SCORES`, `judge` (an evaluation classifier) or
    `my_module:Name`. `options` are passed to the scoring function.
    """

    kind: str | None = None
    options: dict[str, Any] = {}
    keep: float | None = Field(None, gt=0, le=1)
    least: float | None = None


class VerifierSection(OneVerifierSection):
    """The verifier of all players. `players` overrides it for individual players, where `{}` means no verifier."""

    players: dict[str, OneVerifierSection] = {}
