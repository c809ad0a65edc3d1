"""The section `conduct`, which defines the Byzantine players and their attacks."""

from collections.abc import Callable, Collection, Hashable, Mapping
from functools import partial
from inspect import isfunction, ismethod, signature
from typing import Any, cast

import numpy as np

from ....games.adversaries import ATTACKS, Attack
from ....topology._support.values.mappings import without
from .player_names import PlayerNames
from .plugins import plugin_at
from .section import Conflict, ExperimentError, NoEffect, NoEffectInGame, Section, key

_GIVE_BOTH = "give both, such as share: 0.2 and behaviour: {{kind: poisoner}}, or neither"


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


def _attack(settings: Mapping[str, Any], key: str) -> Attack:
    if "kind" not in settings:
        raise ExperimentError(f"{key} has no kind; give one, such as kind: poisoner")
    options = without(settings, "kind")
    attack = plugin_at(key, "attack", kind := str(settings["kind"]), ATTACKS, options)
    if kind not in ATTACKS and _is_factory(attack, options):
        try:
            attack = attack()
        except TypeError as error:
            raise ExperimentError(f"{key} has options that cannot be used: {error}") from error
    return cast("Attack", attack)


def _is_factory(plugin: Callable[..., Any], options: Collection[str]) -> bool:
    """Returns whether a plug-in is a function that returns the attack. An attack has the argument `context`."""
    is_function = isfunction(plugin) or ismethod(plugin) or isinstance(plugin, partial)
    return is_function and "context" not in signature(plugin).parameters.keys() - options
