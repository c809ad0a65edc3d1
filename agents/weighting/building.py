"""Builds the object that chooses a player's training weights from the player's specification."""

from functools import partial
from typing import Any, cast

from ...games import Defence, GameError
from ...games.learned_weights import NOT_PRIVATE, LearnedWeights
from ..exchange.interface import Participant
from ..plugins import Plugin
from .guard import Guard
from .learned.rule import CrossValidation
from .rules import RuleWeighting, Weighting


def weighting_of(owner: Participant, given: Any) -> Weighting:
    """Returns `given` as a weighting or, if it is None, the one that the player's `rule` or `defence` describes."""
    settings = owner.spec.weighting
    seed, index = owner.key
    if given is not None:
        made = given
    elif isinstance(settings, Defence):
        made = Guard(settings, owner.data, seed=seed, index=index)
    elif isinstance(settings, LearnedWeights):
        made = _learned(settings, owner)
    elif owner.spec.rule is not None:
        return _applied(settings, owner, shared=True)
    else:
        made = settings(owner.data, seed=seed, index=index)
    return _applied(made, owner, shared=False) if isinstance(made, Guard | CrossValidation) else cast("Weighting", made)


def _learned(settings: LearnedWeights, owner: Participant) -> CrossValidation:
    if owner.data and owner.accountant is not None:
        raise GameError(f"player {owner.name}: {NOT_PRIVATE}")
    rule = CrossValidation(settings, owner.spec, owner.model_as_is)
    if owner.spec.neighbour_limit:  # the lambda hides the state, which is saved with the weighting
        owner.exchanger.speaker.peers.use_sampler(lambda context: rule.choose(context))
    return rule


def _applied(rule: Any, owner: Participant, *, shared: bool) -> Weighting:
    plugin = Plugin("weighting rule", rule, shared=shared)
    moves, model = (partial(getattr, owner, name) for name in ("moves", "model"))
    has_budget = owner.accountant is not None
    return RuleWeighting(plugin, owner.name, moves, owner.data, model, owner.key, has_budget=has_budget)
