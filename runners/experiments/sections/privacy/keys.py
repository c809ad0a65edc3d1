"""The keys of the section `privacy`."""

from ..section import REPLACED_FOR_ALL, NoEffect, Section, key

_NEEDS_BUDGET = NoEffect(
    lambda s, e: s.epsilon == float("inf"), "{at}epsilon is not finite, so there is no privacy", "set {at}epsilon"
)
_NEEDS_ANY_BUDGET = NoEffect(lambda s, e: not s.has_budget, "there is no privacy budget", "set privacy.epsilon")


class OnePrivacySection(Section):
    """A player's differential privacy budget; see `games.Privacy`. An infinite ε means no privacy."""

    epsilon: float = key(
        float("inf"), "The budget ε; infinity means no privacy.", REPLACED_FOR_ALL, label="privacy budget ε", gt=0
    )
    delta: float = key(
        1e-5, "The parameter δ.", _NEEDS_BUDGET, REPLACED_FOR_ALL, label="privacy parameter δ", gt=0, lt=1
    )
    clip: float | None = key(
        None,
        "The clipping bound.",
        _NEEDS_BUDGET,
        REPLACED_FOR_ALL,
        label="clipping bound C",
        gt=0,
        allow_inf_nan=False,
    )
    noise: float | None = key(
        None,
        "The noise multiplier.",
        _NEEDS_BUDGET,
        REPLACED_FOR_ALL,
        label="noise multiplier σ",
        gt=0,
        allow_inf_nan=False,
    )


class PrivacySection(OnePrivacySection):
    """The privacy budget of all players. `players` overrides it for individual players."""

    players: dict[str, OnePrivacySection] = key({}, "Budgets by player; an entry without `epsilon` means no privacy.")
    secret: bool = key(
        False,
        "Whether the noise comes from the operating system instead of `seed`.",
        _NEEDS_ANY_BUDGET,
    )
    recipe: bool = key(
        False,
        "Whether a budget comes with [the recipe](../guides/privacy.md#settings): scales are estimated within the "
        "budget, and "
        "each player gets a personal model. `--epsilon` sets it. It does nothing without a budget.",
    )

    @property
    def has_budget(self) -> bool:
        """Whether the common ε or that of any player is finite."""
        return any(one.epsilon < float("inf") for one in (self, *self.players.values()))

    @property
    def uses_recipe(self) -> bool:
        """Whether `recipe` is set, and a player has a budget."""
        return self.recipe and self.has_budget
