"""The features that a game can use, and the declaration of which features a part supports.

Engines, exchange methods and predictors each declare a `Support`. A feature that a part does not name is unsupported,
so a new feature is refused everywhere until a part declares it. Every field of `Gossip` is a feature of its own.
"""

from collections.abc import Callable, Collection, Hashable, Iterable
from dataclasses import dataclass, fields
from typing import Literal

from .game import Game
from .gossip import Gossip
from .player_spec import PlayerSpec


@dataclass(frozen=True)
class Feature:
    """Something that a run can use, and that a part may not support.

    Arguments:
        name: the name in declarations, which is usually the experiment key that turns the feature on.
        title: a short description for messages and the manual.
        used: a function that returns true if a player uses the feature; None if no single player does.
    """

    name: str
    title: str
    used: Callable[[PlayerSpec], object] | None = None


def _gossip_feature(name: str) -> Feature:
    default = getattr(Gossip(), name)
    return Feature(f"gossip.{name}", f"gossip.{name}", lambda spec: getattr(spec.gossip, name) != default)


FEATURES: dict[str, Feature] = {
    feature.name: feature
    for feature in (
        *(_gossip_feature(one.name) for one in fields(Gossip)),
        Feature("gossip.memory", "gossip.memory", lambda spec: spec.gossip.keeps.window != 1),
        Feature("rounding", "a gossip.encoding that rounds values", lambda spec: spec.rounded),
        Feature("model.kind", "a black-box model", lambda spec: spec.model is not None),
        Feature("model.personal", "a personal model", lambda spec: spec.personal is not None),
        Feature("play.exchange", "an exchange of parameters", lambda spec: spec.exchange is not None),
        Feature("data.stream", "a stream of new rows", lambda spec: spec.stream is not None),
        Feature("conduct", "an attack", lambda spec: spec.conduct is not None),
        Feature("defence", "a defence", lambda spec: spec.defence is not None),
        Feature("verifier", "a verifier", lambda spec: spec.verifier is not None),
        Feature("alpha.rule", "a weighting rule", lambda spec: spec.rule is not None),
        Feature("commons", "a shared data pool", lambda spec: spec.commons),
        Feature("privacy", "a privacy budget", lambda spec: spec.private is not None),
        Feature("play.metrics", "a custom player metric", lambda spec: spec.metrics),
    )
}
"""The features of players, by name."""


def first_users(game: Game, features: Iterable[Feature]) -> dict[str, Hashable]:
    """Returns the name of each given feature that a player uses, with the first such player."""
    found = {}
    for feature in features:
        if feature.used is None:
            continue
        for player in game.graph:
            if feature.used(game.specs[player]):
                found[feature.name] = player
                break
    return found


@dataclass(frozen=True)
class Support:
    """The features that a part supports. All other features are refused, unless they are listed as ignored.

    Arguments:
        part: the name of the part in messages, such as `the runner 'fleet'`.
        features: the names of the supported features.
        ignored: the features that have no effect, unless they are supported. A run refuses them like any other, but a
            study accepts them if another of its trials uses them.
        error: the exception that a refusal raises.

    >>> support = Support("the formula", {"gossip.fresh"}, ignored={"gossip.encoding"})
    >>> [support.status(name) for name in ("gossip.fresh", "gossip.encoding", "defence")]
    ['supported', 'ignored', 'refused']
    """

    part: str
    features: Collection[str]
    ignored: Collection[str] = ()
    error: type[ValueError] = ValueError

    def status(self, feature: str) -> Literal["supported", "ignored", "refused"]:
        """Returns how the part treats a feature."""
        if feature in self.features:
            return "supported"
        return "ignored" if feature in self.ignored else "refused"

    def lacks(self, game: Game) -> dict[str, Hashable]:
        """Returns the features of a game that the part does not support, each with the first player that uses it."""
        return first_users(game, (one for name, one in FEATURES.items() if name not in self.features))
