"""Checks before play that the players of a game can exchange parameters, or forward rows."""

from collections.abc import Hashable
from typing import Any, cast

import numpy as np

from ...games import Game, PlayerSpec
from ...games.exchange.context import sends_any_arrays
from ...games.exchange.settings import Exchange, ExchangeError
from ...games.exchange.spanning_tree import spanning_tree
from ...games.model_traits import building_on_cpu
from ...games.privacy import PrivacyError
from ..models.protocol import HasParameters
from ..personal.building import build_personal
from ..plugins import Plugin
from .forwarding.requirements import require_forwarding
from .plan import SharedNetwork, plan_of

type _Shapes = dict[str, tuple[int, ...]]
"""The shape of each parameter of a model, by name."""


def require_exchange(game: Game) -> None:
    """Checks that the players of a game can exchange parameters, if they are to. It builds each distinct model once.

    Raises:
        ExchangeError: a model does not expose its parameters, their names or shapes differ between players, or a
            setting of the local training does not apply to the model.
        PrivacyError: a player with a privacy budget would send parameters that were trained without noise.
    """
    if (plan := plan_of(game)) is None:
        return
    if plan.settings.forwards:
        require_forwarding(game, plan.settings)
        return
    if plan.settings.needs_tree:
        spanning_tree(game.graph)
    _require_roundable(plan.settings)
    known: dict[Any, _Shapes] = {}
    for player in game.players:
        spec = game.specs[player]
        network = SharedNetwork.of(spec) or plan.network
        _require_consistent(player, spec, network, plan.settings)
        key: object = spec.model or spec.family
        if network is not None:
            key = id(network.personal.kind), repr(network.personal.options), network.space, network.label
        if key not in known:
            with building_on_cpu():
                known[key] = _shapes(player, spec, network, plan.settings)
        expected, shapes = next(iter(known.values())), known[key]
        if shapes != expected:
            name, _ = min(expected.items() ^ shapes.items())
            raise ExchangeError(
                f"players {game.players[0]} and {player} have models of different shapes ({name}: {expected.get(name)} "
                f"and {shapes.get(name)}), whose parameters cannot be averaged; give all players the same model, or "
                "set play.exchange=data"
            )


def _require_roundable(settings: Exchange) -> None:
    """Refuses `bits` for a method whose messages must not be rounded."""
    if settings.bits is None:
        return
    method = Plugin("exchange method", settings.loaded, shared=False).owner
    if getattr(method, "needs_full_precision", False):
        raise ExchangeError(f"the exchange {settings.name!r} needs full precision; leave bits out, or use d-psgd")
    if sends_any_arrays(method):
        raise ExchangeError(
            f"the exchange {settings.name!r} chooses the types of its arrays, so bits does not apply; leave it out, "
            "and round the arrays in the method `send`"
        )


def _require_consistent(player: Hashable, spec: PlayerSpec, network: SharedNetwork | None, settings: Exchange) -> None:
    """Refuses the settings of a player that contradict the model whose parameters it would send."""
    if network is not None and spec.personal is not None and spec.personal.like_generator:
        raise ExchangeError(
            f"player {player} has the personal model 'same', but others exchange the parameters of a personal "
            "network; give all players the same kind"
        )
    if network is not None and spec.private is not None:
        raise PrivacyError(
            f"player {player} has a privacy budget, but would send the parameters of a personal model, which is "
            "trained without noise; set model.personal.kind=same, leave out the budget, or set play.exchange=data"
        )
    has_stand_ins = spec.release_kind == "protected" or spec.is_measured
    if network is None and has_stand_ins and spec.traits and hasattr(spec.traits.model_class, "use_common_scale"):
        raise PrivacyError(
            f"player {player} learns from stand-ins, but modules that average their parameters share a scale, which is "
            "measured on the real rows; leave out model.release and the budget, or set play.exchange=data"
        )
    if settings.fine_tune == "auto" and (network or spec.model or spec.private):
        raise ExchangeError(
            f"fine_tune is auto, which player {player} cannot use, because it needs an exponential family without "
            "a privacy budget or a personal network; give a share from 0 to 1, or set model.personal.kind=same"
        )


def _shapes(player: Hashable, spec: PlayerSpec, network: SharedNetwork | None, settings: Exchange) -> _Shapes:
    """Returns the shapes of the parameters that a player exchanges, after checking that it can train them."""
    if network is not None:
        model: Any = build_personal(*network, seed=0)
        if not hasattr(model, "descend"):
            raise ExchangeError(
                f"the personal model of player {player} is {network.personal.name}, expected a torch network, whose "
                "parameters can be averaged; use a network, leave the personal model out, or set play.exchange=data"
            )
    else:
        model = None if spec.model is None else spec.model()
        _require_applicable(settings, is_family=model is None or hasattr(model, "mean_parameters"))
        if model is None:
            return {"mean": (cast("Any", spec.family).size,)}
    if not isinstance(model, HasParameters):
        raise ExchangeError(
            f"the parameters of player {player} cannot be averaged: {type(model).__name__} has no `get_parameters` and "
            "`set_parameters`; exponential families and neural models have them, or set play.exchange=data"
        )
    return {name: np.shape(values) for name, values in model.get_parameters().items()}


def _require_applicable(settings: Exchange, *, is_family: bool) -> None:
    """Refuses the settings that apply only to personal networks, for players that train their generative models."""
    of_sgd = ["steps", "epochs", "batch", "momentum", "weight_decay", *([] if is_family else ["proximal"])]
    if given := [name for name in of_sgd if getattr(settings, name) != getattr(Exchange, name)]:
        raise ExchangeError(
            f"the option {given[0]} of the exchange applies to personal networks, but the players have none; set "
            "model.personal.kind=mlp, or leave the option out"
        )
    if is_family and settings.bits is not None:
        raise ExchangeError(
            "the option bits of the exchange applies to networks, because rounding can make the parameters of an "
            "exponential family invalid; set model.personal.kind=mlp, or leave the option out"
        )
    if (settings.rate or 0) > 1:
        raise ExchangeError(
            f"rate of the exchange is {settings.rate}, expected at most 1, because without a personal network it is "
            "the share of the way towards the result of `learn`"
        )
