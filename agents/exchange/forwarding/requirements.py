"""What a game needs for a forwarding method, which is checked before play."""

from collections.abc import Hashable
from typing import Any, cast

from ....games import ExponentialFamily, Game, PlayerSpec
from ....games.adversaries import SignFlipper
from ....games.exchange.settings import Exchange, ExchangeError
from ....games.model_traits import building_on_cpu, class_variable_of
from ...models.exponential_family import ExponentialFamilyModel
from .parts import part_format


def require_forwarding(game: Game, settings: Exchange) -> None:
    """Raises `ExchangeError` unless some player learns from what is forwarded, and all players can read it."""
    if all(spec.personal is None for spec in game.specs.values()):
        raise ExchangeError(
            f"with the exchange {settings.name!r} only personal models learn from other players, but there is none; "
            "set model.personal.kind=same, or a classifier such as mlp"
        )
    first = game.players[0]
    expected = _message_settings(first, game.specs[first], settings)
    for player, spec in game.specs.items():
        _require_forwardable(player, spec, settings)
        for name, value in _message_settings(player, spec, settings).items():
            if value != expected[name]:
                raise ExchangeError(
                    f"players {first} and {player} differ in their {name}, but the exchange {settings.name!r} forwards "
                    "messages to all players; make them the same, or set play.exchange=data"
                )


def _require_forwardable(player: Hashable, spec: PlayerSpec, settings: Exchange) -> None:
    withheld = [v.name for v in spec.variables if not v.publish or (v.name in spec.awaits and spec.rows)]
    if withheld:
        raise ExchangeError(
            f"player {player} lacks or does not publish {withheld[0]!r}, but the exchange {settings.name!r} forwards "
            "all variables of a generator; leave the variable out, or set play.exchange=data"
        )
    if isinstance(spec.conduct, SignFlipper):
        raise ExchangeError(
            f"player {player} is set to flip signs, which would only make its messages invalid in the exchange "
            f"{settings.name!r}; choose the attack poisoner"
        )


def _message_settings(player: Hashable, spec: PlayerSpec, settings: Exchange) -> dict[str, Any]:
    """Returns what determines how a player reads messages."""
    with building_on_cpu():
        model = spec.model() if spec.model else ExponentialFamilyModel(cast("ExponentialFamily", spec.family))
    if settings.forwards == "rows":
        return {"variables": model.space, "class variable": class_variable_of(model), "encoding": spec.gossip.encoding}
    if part_format(model) is None:
        raise ExchangeError(
            f"the generator of player {player} is a {type(model).__name__}, whose state may hold private rows and is "
            "not sent; flood the default model of arrays, an exponential family or a model with the tag `parts`, or "
            "set play.exchange=relay"
        )
    return {"variables": model.space, "kind of generator": part_format(model)}
