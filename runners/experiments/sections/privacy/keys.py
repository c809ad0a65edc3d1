"""The keys of the section `privacy`."""

from typing import Literal

from ..section import Section, key


class OnePrivacySection(Section):
    """A player's differential privacy budget; see `games.Privacy`. An infinite ε means no privacy."""

    epsilon: float = key(float("inf"), "The budget ε; infinity means no privacy.", label="privacy budget ε", gt=0)
    delta: float = key(1e-5, "The parameter δ.", label="privacy parameter δ", gt=0, lt=1)
    clip: float | None = key(None, "The clipping bound.", label="clipping bound C", gt=0, allow_inf_nan=False)
    noise: float | None = key(None, "The noise multiplier.", label="noise multiplier σ", gt=0, allow_inf_nan=False)


class PrivacySection(OnePrivacySection):
    """The privacy budget of all players. `players` overrides it for individual players."""

    players: dict[str, OnePrivacySection] = key({}, "Overrides by player.")
    noise_version: Literal[1, 2] = key(2, "1 for the runs that earlier versions stored; see `games.Privacy`.")
