"""From a game to its players: a blueprint holds everything that one player is made of, and builds it where it runs."""

from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass
from functools import cache
from typing import TypeAlias

import joblib

from ..games import Game, GameError, PlayerSpec, Space
from ..games.game import heard_by
from ..games.player_spec import without_rows
from .models.estimators import Commons
from .models.exponential_family import ExponentialFamilyModel
from .models.protocol import GenerativeModel
from .player import Neighbour, Player

Reader: TypeAlias = Callable[[], PlayerSpec]


@dataclass(frozen=True, eq=False)
class Blueprint:
    """What `build` makes a player from.

    Arguments:
        name: the player, a node of the graph.
        index: its position in the graph's order.
        seed: seed of the run.
        spec: what the player brings; with a `source` without its rows.
        self_weight: weight of the private rows, α_ii but for an echo.
        neighbours: players listened to, in the graph's order; with an echo the player itself is among them.
        listeners: players that listen → variables that travel to them.
        source: reads what the player brings, rows and all, in the process where the player is built; it travels with
            the blueprint, so it is a function that can be pickled. None where `spec` holds the rows.
        players: how many players share the cores of the machine; see `Player.threads`.
    """

    name: Hashable
    index: int
    seed: int
    spec: PlayerSpec
    self_weight: float
    neighbours: Mapping[Hashable, Neighbour]
    listeners: Mapping[Hashable, Space]
    source: Reader | None = None
    players: int = 1

    def build(self, graph: int = 0) -> Player:
        """The player, with a model of its own; one with privacy releases its statistics here.

        Arguments:
            graph: number of the graph that the blueprint is from, where graphs take over from each other.

        Raises:
            GameError: the rows are not here, or those that the source reads are not those of the summary.
        """
        spec = self.spec if self.source is None else self.source()
        if spec.summary is not None:
            raise GameError(
                f"player {self.name} has a summary of its rows and no rows, expected rows where it is built; give its "
                "blueprint a source that reads them"
            )
        if spec.rows != self.spec.rows:
            raise GameError(
                f"the source of player {self.name} read {spec.rows} rows, expected the {self.spec.rows} that the game "
                "was made for; start anew, or give back the data that were there"
            )
        model = model_of(spec)
        if spec.space is not None and model.space != spec.space:
            raise GameError(
                f"player {self.name} has a model over {', '.join(model.space.names)}, but `PlayerSpec.space` has "
                f"{', '.join(spec.space.names)} (or their kinds or shapes differ); make them the same, or leave it out"
            )
        player = Player(self.name, model, spec, seed=self.seed, index=self.index)
        player.threads = max(1, _cores() // self.players)
        self.place(player, graph)
        return player

    def place(self, player: Player, graph: int = 0) -> None:
        """Gives a player the place of this blueprint, in the graph of a number."""
        player.connect(self.self_weight, self.neighbours, self.listeners, graph)


@cache
def _cores() -> int:
    """The cores that this process may use, looked up once: that takes longer than it takes to build a small player."""
    return int(joblib.cpu_count())


def model_of(spec: PlayerSpec) -> GenerativeModel:
    """A new model of the kind that a player brings."""
    if spec.commons:
        return Commons(spec.variables, spec.family)
    if spec.model is not None:
        model: GenerativeModel = spec.model()
        return model
    assert spec.family is not None  # PlayerSpec has one of the two
    return ExponentialFamilyModel(
        spec.family,
        smoothing=spec.smoothing,
        step=spec.step,
        mean=spec.initial_mean(),
        own=None if spec.private is None else spec.private_mean(),
        privacy=spec.private,
    )


def blueprints(game: Game, seed: int, source: Callable[[Hashable], Reader] | None = None) -> list[Blueprint]:
    """The blueprints of a game, in the order of players.

    Arguments:
        seed: seed of the run; random streams are spawned from it by (player, purpose).
        source: player → the `source` of its blueprint, none of which then holds rows; None where the game has the rows.
    """
    graph = game.graph
    position = {player: index for index, player in enumerate(graph)}
    result = []
    spaces: dict[Space, Space] = {}

    def travels(sender: Hashable, listener: Hashable) -> Space:
        """The variables on an edge, one object for all that are equal, so that one message serves all listeners."""
        space = game.edge_space(sender, listener)
        return spaces.setdefault(space, space)

    for index, player in enumerate(graph):
        weight, heard = heard_by(graph, player, game.specs[player].gossip)
        neighbours = {  # a player with an echo hears itself, all that it says
            sender: Neighbour(float(heard[sender]), game.space(player) if sender == player else travels(sender, player))
            for sender in sorted(heard, key=position.__getitem__)
        }
        listeners = {
            listener: travels(player, listener)
            for listener in sorted(graph.succ[player], key=position.__getitem__)
            if listener != player and graph.edges[player, listener]["alpha"] > 0
        }
        spec, reader = game.specs[player], None if source is None else source(player)
        if reader is not None:
            spec = without_rows(spec)
        result.append(Blueprint(player, index, seed, spec, float(weight), neighbours, listeners, reader, len(graph)))
    return result
