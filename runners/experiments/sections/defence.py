"""The section `defence`, which defines the robust aggregation of the players."""

from collections.abc import Callable, Hashable
from functools import partial
from typing import Any, cast

from ....games import Defence
from ....games.adversaries import RULES, Screen, Trust
from ....topology import named
from .player_names import PlayerNames
from .plugins import plugin_at
from .section import REPLACED_FOR_ALL, ExperimentError, NoEffect, Section, key

_BUILT_IN = NoEffect(lambda s, e: s.kind is not None, "{at}kind replaces the built-in defence", "remove {at}kind")


class OneDefenceSection(Section):
    """A player's defence (robust aggregation) against Byzantine neighbours; see `games.Defence`."""

    kind: str | None = key(None, "A defence of your own, `my_module:Name`.", REPLACED_FOR_ALL)
    options: dict[str, Any] = key(
        {},
        "Its options.",
        NoEffect(lambda s, e: s.kind is None, "{at}kind is not set", "set {at}kind"),
        REPLACED_FOR_ALL,
    )

    screen: dict[str, float] | None = key(
        None, "Robust aggregation by a two-sample test; `{}` enables it with its defaults.", _BUILT_IN, REPLACED_FOR_ALL
    )
    trust: dict[str, float] | None = key(
        None, "Robust aggregation by trust scores; `{}` enables it with its defaults.", _BUILT_IN, REPLACED_FOR_ALL
    )
    clip: float | None = key(
        None,
        "The largest weight of any one neighbour.",
        _BUILT_IN,
        REPLACED_FOR_ALL,
        label="largest weight share of one neighbour",
    )
    rows: int = key(
        100,
        "The largest number of rows that defences compare.",
        _BUILT_IN,
        NoEffect(
            lambda s, e: s.screen is None and s.trust is None, "no rows are compared", "set {at}screen or {at}trust"
        ),
        REPLACED_FOR_ALL,
        label="rows compared by the defence",
    )


class DefenceSection(OneDefenceSection):
    """The defence of all players. `players` overrides it for individual players, where `{}` means no defence."""

    players: dict[str, OneDefenceSection] = key({}, "Overrides by player; `{}` means no defence.")


def defences_of(section: DefenceSection, names: PlayerNames) -> dict[Hashable, Any]:
    """Returns the defence of each player, or None for a player without one."""
    own = {name: _defence(one, f"defence.players.{name}") for name, one in section.players.items()}
    defences = dict.fromkeys(names.players, _defence(section, "defence"))
    return defences | names.by_player(own, "defence.players")


def _defence(section: OneDefenceSection, key: str) -> Defence | Callable[..., Any] | None:
    if section.kind is not None:
        if ":" not in section.kind:
            raise ExperimentError(f"{key}.kind is {section.kind!r}, expected a defence of your own, my_module:Name")
        # Each player calls the factory with its own rows, so a class must not be instantiated here.
        factory = partial(named("defence", section.kind, dict[str, Any]()))
        return cast("Callable[..., Any]", plugin_at(f"{key}.options", "defence", factory, {}, section.options))
    if section.screen is None and section.trust is None and section.clip is None:
        return None
    return Defence(
        screen=None if section.screen is None else plugin_at(f"{key}.screen", "defence", Screen, RULES, section.screen),
        trust=None if section.trust is None else plugin_at(f"{key}.trust", "defence", Trust, RULES, section.trust),
        clip=section.clip,
        rows=section.rows,
    )
