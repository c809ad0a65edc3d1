"""The sections `conduct`, `defence` and `verifier`: the attacks of Byzantine players, and the filters against them."""

from collections.abc import Callable, Collection, Hashable, Mapping
from functools import partial
from inspect import isfunction, ismethod
from typing import Any

import numpy as np

from ....games.adversaries import ATTACKS, RULES, SCORES, Attack, ByJudge, Defence, Screen, Trust, Verifier
from ....topology import named
from ....topology._support.plugins import load_plugin
from ....topology._support.signatures import parameters_of
from ....topology._support.values.mappings import without
from .player_names import PlayerNames
from .section import REPLACED_FOR_ALL, Conflict, ExperimentError, NoEffect, NoEffectInGame, Section, key, require_unused

_GIVE_BOTH = "give both, such as share: 0.2 and behaviour: {{kind: poisoner}}, or neither"

_BUILT_IN = NoEffect(lambda s, e: s.kind is not None, "{at}kind replaces the built-in defence", "remove {at}kind")


class ConductSection(Section):
    """The section `conduct` of an experiment, which defines the Byzantine (hostile) players and their attacks."""

    players: dict[str, dict[str, Any]] = key(
        {}, "The attacks of [Byzantine players](../guides/attacks.md) by name.", label="Byzantine players"
    )
    share: float = key(
        0.0,
        "A random fraction of players with one attack.",
        Conflict(
            lambda s, e: not s.behaviour, "conduct.share is {value:g} and conduct.behaviour missing; " + _GIVE_BOTH
        ),
        NoEffectInGame(
            lambda s, e, game: round(s.share * len(game.players)) == 0,
            "a share of {s.share:g} of the players rounds to none",
            "raise it",
        ),
        label="fraction of Byzantine players",
        ge=0,
        le=1,
    )
    behaviour: dict[str, Any] = key(
        {},
        "That attack: its `kind` and options.",
        Conflict(lambda s, e: s.share == 0, "conduct.share is 0 and conduct.behaviour {value}; " + _GIVE_BOTH),
        label="attack",
    )
    seed: int = key(
        0,
        "The seed that draws these players.",
        NoEffect(
            lambda s, e: not s.share, "no attackers are drawn at random", "set conduct.share and conduct.behaviour"
        ),
        ge=0,
    )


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


class OneVerifierSection(Section):
    """A player's verifier, which scores the received rows and filters them."""

    kind: str | None = key(
        None,
        "A [filter on received rows](../results/collapse.md): `near`, `classifier`, `judge` or your own.",
        REPLACED_FOR_ALL,
    )
    options: dict[str, Any] = key({}, "Its options.", REPLACED_FOR_ALL)
    keep: float | None = key(
        None,
        "The fraction of rows to keep (0.5).",
        REPLACED_FOR_ALL,
        label="fraction of rows that the verifier keeps",
        gt=0,
        le=1,
    )
    least: float | None = key(None, "The minimum score, instead of a fraction.", REPLACED_FOR_ALL)


class VerifierSection(OneVerifierSection):
    """The verifier of all players. `players` overrides it for individual players, where `{}` means no verifier."""

    players: dict[str, OneVerifierSection] = key({}, "Overrides by player; `{}` means no verifier.")


def attacks_of(section: ConductSection, names: PlayerNames) -> dict[Hashable, Attack]:
    """Returns the attack of each Byzantine (hostile) player.

    These are the players named in `conduct.players`, and further players that are drawn at random. `conduct.share`
    gives the number of drawn players as a fraction of all players.
    """
    players = names.players
    named = {name: _attack(options, f"conduct.players.{name}") for name, options in section.players.items()}
    attacks = names.by_player(named, "conduct.players")
    if section.behaviour:
        attack = _attack(section.behaviour, "conduct.behaviour")
        others = [player for player in players if player not in attacks]
        count = min(round(section.share * len(players)), len(others))
        chosen = np.random.default_rng(section.seed).permutation(len(others))[:count]
        attacks |= {others[k]: attack for k in sorted(chosen)}
    return attacks


def defences_of(section: DefenceSection, names: PlayerNames) -> dict[Hashable, Any]:
    """Returns the defence of each player, or None for a player without one."""
    own = {name: _defence(one, f"defence.players.{name}") for name, one in section.players.items()}
    defences = dict.fromkeys(names.players, _defence(section, "defence"))
    return defences | names.by_player(own, "defence.players")


def verifiers_of(section: VerifierSection, names: PlayerNames, judge: Callable[[], ByJudge]) -> dict[Hashable, Any]:
    """Returns the verifier of each player, or None for a player without one. `judge` trains the score of that kind."""
    own = {name: _verifier(one, f"verifier.players.{name}", judge) for name, one in section.players.items()}
    verifiers = names.by_player(own, "verifier.players")
    if len(verifiers) == len(names.players):  # No player uses the common verifier, which might train a judge.
        return verifiers
    return dict.fromkeys(names.players, _verifier(section, "verifier", judge)) | verifiers


def _attack(settings: Mapping[str, Any], key: str) -> Any:
    if "kind" not in settings:
        raise ExperimentError(f"{key} has no kind; give one, such as kind: poisoner")
    options = without(settings, "kind")
    attack = _plugin(key, "attack", kind := str(settings["kind"]), ATTACKS, options)
    if kind not in ATTACKS and _is_factory(attack, options):
        try:
            attack = attack()
        except TypeError as error:
            raise ExperimentError(f"{key} has options that cannot be used: {error}") from error
    return attack


def _is_factory(plugin: Callable[..., Any], options: Collection[str]) -> bool:
    """Returns whether a plug-in is a function that returns the attack. An attack has the argument `context`."""
    is_function = isfunction(plugin) or ismethod(plugin) or isinstance(plugin, partial)
    return is_function and "context" not in parameters_of(plugin).keys() - options


def _defence(section: OneDefenceSection, key: str) -> Any:
    if section.kind is not None:
        if ":" not in section.kind:
            raise ExperimentError(f"{key}.kind is {section.kind!r}, expected a defence of your own, my_module:Name")
        # Each player calls the factory with its own rows, so a class must not be instantiated here.
        factory = partial(named("defence", section.kind, dict[str, Any]()))
        return _plugin(f"{key}.options", "defence", factory, {}, section.options)
    if section.screen is None and section.trust is None and section.clip is None:
        return None
    return Defence(
        screen=None if section.screen is None else _plugin(f"{key}.screen", "defence", Screen, RULES, section.screen),
        trust=None if section.trust is None else _plugin(f"{key}.trust", "defence", Trust, RULES, section.trust),
        clip=section.clip,
        rows=section.rows,
    )


def _verifier(section: OneVerifierSection, key: str, judge: Callable[[], ByJudge]) -> Verifier | None:
    if section.kind is None:
        require_unused(f"no {key}.kind", section, ("options", "keep", "least"))
        return None
    if section.kind == "judge":
        require_unused("a judge", section, ("options",))
        return Verifier(judge(), section.keep, section.least)
    score = _plugin(f"{key}.options", "verifier", section.kind, SCORES, section.options)
    return Verifier(score, section.keep, section.least)


def _plugin(key: str, role: str, kind: Any, known: Mapping[str, Any], options: Mapping[str, Any]) -> Any:
    """Loads a plug-in as `load_plugin` does. Errors name the experiment key `key`, under which the options stand."""
    given = {"kind": kind, "options": options} if isinstance(kind, str) else kind
    try:
        return load_plugin(role, given, known, options=options, key=key)
    except TypeError as error:
        raise ExperimentError(f"{key} has options that cannot be used: {error}") from error
