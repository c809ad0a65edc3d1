"""Draws the one release of a player with secret privacy noise, and gives it to each copy of that player."""

from collections.abc import Hashable
from typing import Any

import numpy as np

from ...games import Game, PlayerSpec
from ...games.model_traits import ModelTraits, building_on_cpu
from ...games.privacy import PrivacyError
from ..models.protocol import GenerativeModel, accountant_of, own_sources
from .stage import measured_by


def releases_of(game: Game) -> dict[Hashable, Any]:
    """Returns the release of each player with secret noise; see `kept_release`."""
    return {player: named_release(player, spec) for player, spec in game.specs.items() if spec.kept_release is not None}


def draws_secret_noise_in_play(game: object) -> bool:
    """Returns whether a player has secret noise but no release, as with DP-SGD. A repeated move then spends ε again."""
    specs = game.specs.values() if isinstance(game, Game) else ()
    return any(spec.private is not None and spec.private.secret and spec.kept_release is None for spec in specs)


def named_release(player: Hashable, spec: PlayerSpec) -> Any:
    """Calls `kept_release`, and names the player in its error."""
    try:
        return kept_release(spec)
    except PrivacyError as error:
        raise PrivacyError(f"player {player}: {error}") from None


def kept_release(spec: PlayerSpec) -> Any:
    """Returns the release of a player, or None if it keeps none. Only the first call draws noise.

    A user's model with an accountant of its own makes its release when it first learns from its private rows. An extra
    model is therefore trained on them, and only its release is kept.

    Raises:
        PrivacyError: the release is not drawn and the rows are elsewhere, or the model has not made one.
    """
    if spec.kept_release is None:
        return None
    if spec.kept_release.value is not None:
        return spec.kept_release.value
    if not spec.parts:
        raise PrivacyError("secret noise needs the release of the private rows, but only their summary is here")
    if spec.model is None:
        spec.mean_statistics()
        return spec.kept_release.value
    if spec.is_measured:
        from .choice import mechanism_of

        spec.kept_release.value = measured_by(mechanism_of(spec), spec.parts)
        return spec.kept_release.value
    with building_on_cpu():
        model = spec.model()
    model.learn(own_sources(spec.parts, 1.0), np.random.default_rng(0))  # the noise does not come from this generator
    spec.kept_release.value = model.state().get("privacy", {}).get("released")
    if spec.kept_release.value is None:
        raise PrivacyError(
            f"{type(model).__name__} has learned from its private rows, but state()['privacy']['released'] is None; "
            "keep its one release there"
        )
    return spec.kept_release.value


def with_own_release(model: GenerativeModel, spec: PlayerSpec) -> GenerativeModel:
    """Loads a player's release into a new model with an accountant, which then draws none, and returns the model.

    Raises:
        PrivacyError: the model has secret noise, but the player does not, so each of its models would draw a release.
    """
    if spec.kept_release is not None and not spec.is_measured:
        state = model.state()
        model.load({**state, "privacy": {**state.get("privacy", {}), "released": kept_release(spec)}})
    elif spec.rows and accountant_of(model) is not None and ModelTraits.of(model).keeps_release:
        raise PrivacyError(
            f"the model {type(model).__name__} has a budget with secret noise, but its player does not; give "
            "`PlayerSpec.privacy` the same budget"
        )
    return model
