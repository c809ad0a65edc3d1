"""The settings that an exchange of parameters leaves without effect."""

from collections.abc import Collection
from typing import Any

from ...games import Game, PlayerSpec
from ...games.personal import Personal
from ...games.step_size import StepSize
from ..personal.building import training_options

_OF_THE_EXCHANGE = ("steps", "batch", "rate", "weight_decay")
"""The options of a network's training that `Exchange` has under the same name."""

_AS_IN_AN_EXCHANGE = {"source_weights": "unchanged", "class_weights": "unchanged", "own_rows": "private"}
"""The settings that choose the training rows, with the values that describe what an exchange does anyway."""


def unused_in_exchange(game: Game) -> dict[str, str]:
    """Returns the reason for each setting that the exchange of a game leaves without effect, by its key."""
    assert game.exchange is not None
    reasons = {}
    if travels_one_hop(game.graph, game.specs.values()):
        reasons["model.step"] = (
            "parameters travel only one hop, however long the run is, because a step size of 1 returns each model to "
            "its private rows in every move; set play.exchange=d-psgd, or a smaller step size such as "
            "model.step.size=0.1"
        )
    for spec in game.specs.values():
        if spec.personal is not None and not game.exchange.forwards:
            for key, remedy in _remedies(spec.personal).items():
                reasons[key] = (
                    f"{key} has no effect on the model that the exchange {game.exchange.name!r} trains; set {remedy}, "
                    "or leave it out"
                )
    return reasons


def travels_one_hop(graph: Any, specs: Collection[PlayerSpec]) -> bool:
    """Returns whether each local step discards all that a player has received, and some paths have two hops.

    That is the case for an exponential family with a constant step of 1, whose step ends at its private statistics.
    """
    settings = next(iter(specs)).exchange
    if settings is None or settings.has_server or settings.horizon or settings.proximal:
        return False
    if settings.rate != 1 and not (settings.rate is None and settings.is_plain):
        return False
    if not all(map(_forgets, specs)):
        return False
    heard = {i: {j for j, edge in edges.items() if edge["alpha"] > 0} | {i} for i, edges in graph.pred.items()}
    return any(len(own) < len(heard) and not all(heard[j] <= own for j in own) for own in heard.values())


def _forgets(spec: PlayerSpec) -> bool:
    if spec.personal is not None and not spec.personal.like_generator:
        return False
    return spec.step == StepSize() if spec.traits is None else spec.traits.forgets


def _remedies(personal: Personal) -> dict[str, str]:
    remedies = {}
    for name in training_options(personal):
        if name in _OF_THE_EXCHANGE:
            remedies[f"model.personal.options.{name}"] = f"play.exchange.options.{name}"
        elif name == "label_smoothing" and personal.options[name]:
            remedies[f"model.personal.options.{name}"] = "play.exchange=data"
    for name, value in _AS_IN_AN_EXCHANGE.items():
        if getattr(personal, name) not in ("auto", value):
            remedies[f"model.personal.{name}"] = "play.exchange=data"
    return remedies
