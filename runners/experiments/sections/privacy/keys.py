"""The keys of the section `privacy`."""

from typing import Literal

from pydantic import (
    Field,
)

from ..section import Section


class OnePrivacySection(Section):
    """A player's differential privacy budget; see `games.Privacy`. An infinite ε means no privacy."""

    epsilon: float = Field(float("inf"), gt=0)
    delta: float = Field(1e-5, gt=0, lt=1)
    clip: float | None = Field(None, gt=0, allow_inf_nan=False)
    noise: float | None = Field(None, gt=0, allow_inf_nan=False)


class PrivacySection(OnePrivacySection):
    """The privacy budget of all players. `players` overrides it for individual players.

    `noise_version` 1 is set for the runs that earlier versions stored; see `games.Privacy`.
    """

    players: dict[str, OnePrivacySection] = {}
    noise_version: Literal[1, 2] = 2
