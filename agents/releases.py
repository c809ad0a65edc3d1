"""Draws the one release of a player with secret privacy noise, and gives it to each model of that player."""

from collections.abc import Hashable
from typing import Any

import numpy as np

from ..games import Game, PlayerSpec
from ..games.model_hooks import DelegatesRelease, implements
from ..games.model_traits import ModelTraits, building_on_cpu
from ..games.privacy import PrivacyError
from .models.protocol import GenerativeModel, accountant_of, own_sources


def releases_of(game: Game) -> dict[Hashable, Any]:
    """Returns the release of each player with secret noise; see `release_of`."""
    return {player: named_release(player, spec) for player, spec in game.specs.items() if spec.release is not None}


def draws_secret_noise_in_play(game: object) -> bool:
    """Returns whether a player has secret noise but no release, as with DP-SGD. A repeated move then spends ε again."""
    specs = game.specs.values() if isinstance(game, Game) else ()
    return any(spec.private is not None and spec.private.secret and spec.release is None for spec in specs)


def named_release(player: Hashable, spec: PlayerSpec) -> Any:
    """Calls `release_of`, and names the player in its error."""
    try:
        return release_of(spec)
    except PrivacyError as error:
        raise PrivacyError(f"player {player}: {error}") from None


def release_of(spec: PlayerSpec) -> Any:
    """Returns the release of a player, or None if it keeps none. Only the first call draws noise.

    A black-box model makes its release when it first learns from its private rows. An extra model is therefore trained
    on them, and only its release is kept.

    Raises:
        PrivacyError: the release is not drawn and the rows are elsewhere, or the model has not made one.
    """
    if spec.release is None:
        return None
    if spec.release.value is not None:
        return spec.release.value
    if not spec.parts:
        raise PrivacyError("secret noise needs the release of the private rows, but only their summary is here")
    if spec.model is None:
        spec.mean_statistics()
        return spec.release.value
    with building_on_cpu():
        built = spec.model()
    model = built._delegated_releaser if implements(built, DelegatesRelease) else built
    model.learn(own_sources(spec.parts, 1.0), np.random.default_rng(0))  # the noise does not come from this generator
    spec.release.value = model.state().get("privacy", {}).get("released")
    if spec.release.value is None:
        raise PrivacyError(
            f"{type(model).__name__} has learned from its private rows, but state()['privacy']['released'] is None; "
            "keep its one release there"
        )
    return spec.release.value


def with_own_release(model: GenerativeModel, spec: PlayerSpec) -> GenerativeModel:
    """Loads a player's release into its new black-box model, which then draws none, and returns the model.

    Raises:
        PrivacyError: the model has secret noise, but the player does not, so each of its models would draw a release.
    """
    if spec.release is not None:
        state = model.state()
        model.load({**state, "privacy": {**state.get("privacy", {}), "released": release_of(spec)}})
    elif spec.rows and accountant_of(model) is not None and ModelTraits.of(model).keeps_release:
        raise PrivacyError(
            f"the model {type(model).__name__} has a budget with secret noise, but its player does not; give "
            "`PlayerSpec.privacy` the same budget"
        )
    return model
