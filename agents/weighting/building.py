"""Builds the object that chooses a player's training weights from the player's specification."""

from functools import partial, singledispatch
from typing import Any, cast

from ...games import Defence, GameError
from ...games.learned_weights import NOT_PRIVATE, LearnedWeights
from ..exchange.interface import Participant
from ..models.protocol import accountant_of
from ..plugins import Plugin
from .guard import Guard
from .learned.rule import CrossValidation
from .rules import RuleWeighting, Weighting


def weighting_of(owner: Participant, given: Any = None) -> Weighting:
    """Returns `given` as a weighting or, if it is None, the one that the player's `rule` or `defence` describes."""
    if given is not None:
        return _as_weighting(given, owner)
    return _build(owner.spec.weighting, owner)


@singledispatch
def _build(settings: Any, owner: Participant) -> Weighting:
    """Builds the weighting of a user's rule or defence. Each built-in rule registers the class of its settings."""
    if owner.spec.rule is not None:
        return _applied(settings, owner, shared=True)
    seed, index = owner.key
    return _as_weighting(settings(owner.data, seed=seed, index=index), owner)


@_build.register
def _guard(settings: Defence, owner: Participant) -> Weighting:
    seed, index = owner.key
    return _applied(Guard(settings, owner.data, seed=seed, index=index), owner)


@_build.register
def _learned(settings: LearnedWeights, owner: Participant) -> Weighting:
    if owner.data and accountant_of(owner.model) is not None:
        raise GameError(f"player {owner.name}: {NOT_PRIVATE}")
    rule = CrossValidation(settings, owner.spec, owner.model)
    if owner.spec.neighbour_limit:  # the lambda hides the state, which is saved with the weighting
        owner.exchanger.speaker.use_sampler(lambda context: rule.choose(context))
    return _applied(rule, owner)


def _as_weighting(made: Any, owner: Participant) -> Weighting:
    """Returns an object that the user made for one player, which is a `Weighting` or a built-in rule."""
    return _applied(made, owner) if isinstance(made, Guard | CrossValidation) else cast("Weighting", made)


def _applied(rule: Any, owner: Participant, *, shared: bool = False) -> Weighting:
    plugin = Plugin("weighting rule", rule, shared=shared)
    return RuleWeighting(plugin, owner.name, partial(getattr, owner, "moves"), owner.data, owner.model, owner.key)
