"""The keys of the section `privacy`."""

from typing import Any

from pydantic import field_serializer

from ..section import NoEffect, NoEffectInGame, Section, key


def _lacks_budget(section: Any, experiment: Any) -> bool:
    if isinstance(section, PrivacySection):
        return not section.has_budget
    return bool(experiment.privacy.with_entry(section).epsilon == float("inf"))


def _replaced_for_all(name: str) -> NoEffectInGame:
    def holds(section: Any, experiment: Any, game: Any) -> bool:
        entries = getattr(section, "players", {}).values()
        return sum(name in one.model_fields_set for one in entries) == len(game.players)

    return NoEffectInGame(holds, "{at}players replaces it for every player", "set it there")


_NEEDS_BUDGET = NoEffect(_lacks_budget, "{at}epsilon is not finite, so there is no privacy", "set {at}epsilon")


class OnePrivacySection(Section):
    """A player's differential privacy budget; see `games.Privacy`. An infinite ε means no privacy."""

    epsilon: float = key(
        float("inf"),
        "The budget ε; infinity means no privacy.",
        _replaced_for_all("epsilon"),
        label="privacy budget ε",
        gt=0,
    )
    delta: float = key(
        1e-5, "The parameter δ.", _NEEDS_BUDGET, _replaced_for_all("delta"), label="privacy parameter δ", gt=0, lt=1
    )
    clip: float | None = key(
        None,
        "The clipping bound.",
        _NEEDS_BUDGET,
        _replaced_for_all("clip"),
        label="clipping bound C",
        gt=0,
        allow_inf_nan=False,
    )
    noise: float | None = key(
        None,
        "The noise multiplier.",
        _NEEDS_BUDGET,
        _replaced_for_all("noise"),
        label="noise multiplier σ",
        gt=0,
        allow_inf_nan=False,
    )


class PrivacySection(OnePrivacySection):
    """The privacy budget of all players. `players` overrides it for individual players."""

    players: dict[str, OnePrivacySection] = key({}, "Budgets by player, which inherit the keys that they omit.")
    secret: bool = key(
        True,
        "Whether the noise comes from the operating system. Otherwise it follows `seed`, and no guarantee holds.",
    )
    recipe: bool = key(
        False,
        "Whether a budget comes with [the recipe](../guides/privacy.md#settings): scales are estimated within the "
        "budget, and "
        "each player gets a personal model. `--epsilon` sets it. It does nothing without a budget.",
    )

    selection: float | None = key(
        None,
        "The share of the budget for [undeclared categories](../explanation/privacy.md#undeclared-categories). "
        "By default it depends on the size of the data. With 0, ε does not cover them.",
        ge=0,
        le=0.5,
    )
    categories: dict[str, list[str]] = key({}, "The chosen categories, as recorded by a run.")

    @field_serializer("players")
    def _given_keys(self, players: dict[str, OnePrivacySection]) -> dict[str, Any]:
        """Writes only the keys that an entry has, so that it still inherits the others when it is read."""
        return {name: one.model_dump(exclude_unset=True) for name, one in players.items()}

    def with_entry(self, entry: OnePrivacySection | None) -> PrivacySection:
        """Returns the settings of a player that has this entry in `players`."""
        return self if entry is None else self.model_copy(update=entry.model_dump(exclude_unset=True))

    @property
    def has_secret_noise(self) -> bool:
        """Whether a player has a budget, and its noise cannot be drawn again."""
        return self.secret and self.has_budget

    @property
    def has_budget(self) -> bool:
        """Whether the common ε or that of any player is finite."""
        return any(one.epsilon < float("inf") for one in (self, *self.players.values()))

    @property
    def uses_recipe(self) -> bool:
        """Whether `recipe` is set, and a player has a budget."""
        return self.recipe and self.has_budget
