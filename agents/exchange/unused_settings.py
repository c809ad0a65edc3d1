"""The settings of a personal model that an exchange of parameters does not use."""

from ...games import Game
from ...games.personal import Personal
from ..personal.building import training_options

_OF_THE_EXCHANGE = ("steps", "batch", "rate", "weight_decay")
"""The options of a network's training that `Exchange` has under the same name."""

_AS_IN_AN_EXCHANGE = {"source_weights": "unchanged", "class_weights": "unchanged", "own_rows": "private"}
"""The settings that choose the training rows, with the values that describe what an exchange does anyway."""


def review_personal_settings(game: Game) -> dict[str, str | None]:
    """Returns a reason for each key of `model.personal` that is set, but that an exchange of parameters ignores.

    If the players exchange rows, these keys are mapped to None, so that a study may play both kinds of method.
    """
    remedies: dict[str, str] = {}
    for spec in game.specs.values():
        if spec.personal is not None:
            remedies |= _remedies(spec.personal)
    if game.exchange is None or game.exchange.forwards:
        return dict.fromkeys(remedies)
    return {
        key: f"{key} has no effect on the model that the exchange {game.exchange.name!r} trains; {remedy}"
        for key, remedy in remedies.items()
    }


def _remedies(personal: Personal) -> dict[str, str]:
    remedies = {}
    for name in training_options(personal):
        if name in _OF_THE_EXCHANGE:
            remedies[f"model.personal.options.{name}"] = f"set play.exchange.options.{name}, or leave it out"
        elif name == "label_smoothing" and personal.options[name]:
            remedies[f"model.personal.options.{name}"] = "set play.exchange=data, or leave it out"
    for name, value in _AS_IN_AN_EXCHANGE.items():
        if getattr(personal, name) not in ("auto", value):
            remedies[f"model.personal.{name}"] = "set play.exchange=data, or leave it out"
    return remedies
