"""Builds the object that chooses a player's training weights from the player's specification."""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
from functools import singledispatch
from typing import Any, cast

from ...games import Batch, Defence, GameError, PlayerSpec
from ...games.learned_weights import NOT_PRIVATE, LearnedWeights
from ..models.protocol import GenerativeModel, accountant_of
from ..plugins import Plugin
from .guard import Guard
from .learned.rule import CrossValidation
from .rules import RuleWeighting, Weighting


@dataclass(frozen=True, eq=False)
class Owner:
    """The player for which a weighting is built.

    Arguments:
        name: its name.
        spec: its specification.
        data: its private training rows.
        model: its model.
        key: the seed of the run, and the position of the player in the graph.
        moves: a function that returns the number of moves that it has made.
        use_sampler: a function that replaces its peer sampler.
    """

    name: Hashable
    spec: PlayerSpec
    data: Sequence[Batch]
    model: GenerativeModel
    key: tuple[int, int]
    moves: Callable[[], int]
    use_sampler: Callable[[Any], None]


def weighting_of(owner: Owner, given: Any = None) -> Weighting | None:
    """Returns `given` as a weighting or, if it is None, the one that the player's `rule` or `defence` describes."""
    if given is not None:
        return _as_weighting(given, owner)
    return None if owner.spec.weighting is None else _build(owner.spec.weighting, owner)


@singledispatch
def _build(settings: Any, owner: Owner) -> Weighting:
    """Builds the weighting of a user's rule or defence. Each built-in rule registers the class of its settings."""
    if owner.spec.rule is not None:
        return _applied(settings, owner, shared=True)
    seed, index = owner.key
    return _as_weighting(settings(owner.data, seed=seed, index=index), owner)


@_build.register
def _guard(settings: Defence, owner: Owner) -> Weighting:
    seed, index = owner.key
    return _applied(Guard(settings, owner.data, seed=seed, index=index), owner)


@_build.register
def _learned(settings: LearnedWeights, owner: Owner) -> Weighting:
    if owner.data and accountant_of(owner.model) is not None:
        raise GameError(f"player {owner.name}: {NOT_PRIVATE}")
    rule = CrossValidation(settings, owner.spec, owner.model)
    if owner.spec.neighbour_limit:  # the lambda hides the state, which is saved with the weighting
        owner.use_sampler(lambda context: rule.choose(context))
    return _applied(rule, owner)


def _as_weighting(made: Any, owner: Owner) -> Weighting:
    """Returns an object that the user made for one player, which is a `Weighting` or a built-in rule."""
    return _applied(made, owner) if isinstance(made, Guard | CrossValidation) else cast("Weighting", made)


def _applied(rule: Any, owner: Owner, *, shared: bool = False) -> Weighting:
    plugin = Plugin("weighting rule", rule, shared=shared)
    return RuleWeighting(plugin, owner.name, owner.moves, owner.data, owner.model, owner.key)
