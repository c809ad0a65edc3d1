"""Checks that the settings of players keep their privacy budgets."""

from collections.abc import Hashable, Mapping
from typing import Any

from ..errors import naming_player
from ..model_traits import ModelTraits
from ..player_spec import PlayerSpec
from ..privacy import Privacy, PrivacyError, row_bound


def require_private(specs: Mapping[Any, PlayerSpec]) -> None:
    """Raises `PrivacyError` if a player's settings would violate its privacy budget.

    This check runs before any statistic of the private rows is released.
    """
    seeds: dict[int, Hashable] = {}
    for player, spec in specs.items():
        privacy = spec.private
        if spec.passes_on and privacy is not None and not spec.is_measured:
            raise PrivacyError(
                f"the model of player {player} spends its budget itself, so the player has no released rows to pass "
                "on; set model.sender=generate"
            )
        if privacy is None and spec.release == "budget" and spec.rows and not spec.commons:
            raise PrivacyError(f"player {player} has the release 'budget', but no budget; give privacy.epsilon")
        if privacy is None:
            continue
        if privacy.delta * spec.rows >= 1:
            raise PrivacyError(
                f"player {player} has {spec.rows} rows and delta {privacy.delta:g}, expected below 1/{spec.rows}, "
                "because a larger delta allows a whole row to be disclosed; make delta smaller"
            )
        if spec.compares:
            raise PrivacyError(
                f"player {player} has privacy, but compares received rows with its private rows, which the budget does "
                "not cover; leave `screen` and `trust` out of its defence, or leave privacy out"
            )
        if spec.verifier is not None and spec.verifier.compares:
            raise PrivacyError(
                f"player {player} has privacy, but its verifier uses real rows, which the budget does not cover; use a "
                "verifier of kind classifier or near, or leave privacy out"
            )
        with naming_player(player, PrivacyError):
            traits = spec.traits
        if traits is not None:
            if not spec.is_measured:
                _require_accounting(player, traits, privacy)
            continue
        if privacy.noise is not None:
            raise PrivacyError(
                f"player {player} has privacy.noise {privacy.noise:g}, which does not apply to an exponential family, "
                "as its noise is computed from the budget; leave it out"
            )
        assert spec.family is not None  # a player without a model has a family
        with naming_player(player, PrivacyError):
            row_bound(spec.family, privacy)
        if privacy.seed is None:
            continue
        if privacy.seed in seeds:
            raise PrivacyError(
                f"players {seeds[privacy.seed]} and {player} release their statistics with the same noise, which "
                "others could cancel by subtraction; leave privacy.seed out, or give each its own"
            )
        seeds[privacy.seed] = player


def _require_accounting(player: Hashable, traits: ModelTraits, privacy: Privacy) -> None:
    """Raises `PrivacyError` unless a black-box model trains with its player's privacy budget.

    See `agents.models.Accountant`.
    """
    own = traits.budget
    if own is None:
        raise PrivacyError(
            f"player {player} has a privacy budget, but its model {traits.name} learns without one; make it with "
            "the budget, or leave privacy out"
        )
    if (own.epsilon, own.delta) != (privacy.epsilon, privacy.delta):
        raise PrivacyError(
            f"player {player} has a budget of epsilon {privacy.epsilon:g} and delta {privacy.delta:g}, but its model "
            f"{traits.name} was made with epsilon {own.epsilon:g} and delta {own.delta:g}; give both the same budget"
        )
    if own.secret != privacy.secret:
        raise PrivacyError(
            f"player {player} has a budget with secret={privacy.secret}, but its model {traits.name} was made with "
            f"secret={own.secret}; give both the same budget"
        )
