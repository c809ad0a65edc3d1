"""Blueprints, from which the players of a game are built in the processes where they run."""

from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass, field, replace
from functools import cache

from ..games import Game, GameError, Gossip, PlayerSpec, Space
from ..games.embedding.choice import feature_map_of
from ..games.embedding.features import FeatureMap
from ..games.exchange.spanning_tree import spanning_tree
from ..games.game import ROWS_OF
from ..games.gossip import heard_by
from ..games.specs.lean import with_release, without_rows
from ..topology._support.machine_limits import usable_cpus
from ..topology._support.reprs import short_repr
from ..topology._support.values.mappings import by_position, only
from .edges import Neighbour
from .exchange.embedder import Embedder
from .exchange.plan import ExchangePlan, plan_of
from .parts import model_of
from .player import Player
from .releases.secret import kept_release, releases_of

Reader = Callable[[], PlayerSpec]

_cores = cache(usable_cpus)
"""Returns the number of usable cores. It is cached because the look-up is slower than building a small player."""


@dataclass(frozen=True, eq=False)
class Blueprint:
    """Everything that is needed to build one player.

    Arguments:
        name: the player, which is a node of the graph.
        index: its position in the graph's order.
        seed: the seed of the run.
        spec: the specification of the player. It has no rows if there is a `source`.
        self_weight: the weight of the private rows. It is α_ii, unless the player also trains on its own messages (an
            echo).
        neighbours: the players from which this player receives messages, in the graph's order. A player with an echo is
            its own neighbour.
        listeners: maps each receiver of the player's messages to the variables that are sent to that receiver.
        source: a function that loads the specification with its rows. It is called in the process where the player is
            built. The function is sent with the blueprint, so it must be picklable. It is None if `spec` already has
            the rows.
        players: the number of players that share the cores of the machine; see `Player.threads`.
        plan: the exchange of parameters, or None if the players exchange rows.
        features: the features by which the player's distance to the equilibrium is measured, or None if it needs none.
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
    plan: ExchangePlan | None = None
    features: FeatureMap | None = None
    _sites: Mapping[Hashable, str] = field(default_factory=dict, repr=False)
    """The sites whose names differ from those of their players, if a function on messages may ask for them."""

    __repr__ = short_repr

    def build(self, graph: int = 0) -> Player:
        """Builds the player with a new model.

        If the player has a privacy budget, its noisy statistics are computed (released) during this call. With secret
        noise, the player gets the release of `spec` instead, however often it is built.

        Arguments:
            graph: the index of the blueprint's graph, if the graph changes during the run.

        Raises:
            GameError: the rows are not available, `source` reads a different number of rows than `spec` states, or the
                model's variables differ from `PlayerSpec.space`.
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
                "was made for; start a new run, or restore the original data"
            )
        if (spec.kept_release is None) != (self.spec.kept_release is None):
            raise GameError(
                f"the game and the source of player {self.name} differ in privacy.secret; give both the same budget"
            )
        if self.source is not None and spec.kept_release is not None:
            spec = with_release(spec, kept_release(self.spec))
        model = model_of(spec, (self.seed, self.index))
        if spec.space is not None and model.space != spec.space:
            raise GameError(
                f"player {self.name} has a model over {', '.join(model.space.names)}, but `PlayerSpec.space` has "
                f"{', '.join(spec.space.names)} (or their kinds or shapes differ); make them the same, or leave it out"
            )
        player = Player(self.name, model, spec, seed=self.seed, index=self.index, plan=self.plan)
        player.threads = max(1, _cores() // self.players)
        if self.features is not None:
            player.embedder = Embedder(self.features, model, spec)
        self.place(player, graph)
        return player

    def place(self, player: Player, graph: int = 0) -> None:
        """Gives a player the self-weight, the neighbours and the receivers that this blueprint specifies.

        `graph` is the index of the blueprint's graph, if the graph changes during the run.
        """
        player.connect(self.self_weight, self.neighbours, self.listeners, graph)
        player.sites = self._sites


def blueprints(
    game: Game, seed: int, source: Callable[[Hashable], Reader] | None = None, *, sharing: int | None = None
) -> list[Blueprint]:
    """Returns the blueprints of a game, in the order of its players.

    If the players exchange parameters with a server, they are connected only to it, and its blueprint comes last.

    Arguments:
        seed: the seed of the run, from which random streams are spawned by (player, purpose).
        source: a function that returns the loader of a given player's rows (`Blueprint.source`). The blueprints then
            hold no rows. Pass None if the game contains the rows.
        sharing: the number of players that share the cores of a process; by default all of them.
    """
    releases_of(game)  # They are drawn here, so that all copies of a blueprint have the same release.
    graph = game.graph
    plan = plan_of(game)
    if plan is not None:
        plan = plan.with_statistics({player: game.specs[player] for player in graph})
    edges = _SharedEdges(game)
    features = feature_map_of(game)
    owners = {player: graph.nodes[player].get(ROWS_OF) for player in graph}
    sites = {player: site for player, site in owners.items() if site and site != str(player)}
    result = []
    for index, player in enumerate(graph):
        spec = game.specs[player]
        self_weight, weights = heard_by(graph, player, Gossip() if plan else spec.gossip)
        reader = None if source is None else source(player)
        blueprint = Blueprint(
            name=player,
            index=index,
            seed=seed,
            spec=spec if reader is None else without_rows(spec),
            self_weight=float(self_weight),
            neighbours=edges.incoming(player, weights),
            listeners=edges.outgoing(player),
            source=reader,
            players=sharing or len(graph),
            plan=plan,
            features=features,
            _sites=sites if spec.gossip.send or spec.gossip.receive else {},
        )
        result.append(blueprint)
    if plan is not None and plan.server is not None:
        return _around_server(result, plan.server, plan.rows)
    if plan is not None and plan.settings.needs_tree:
        tree = spanning_tree(graph)
        return [
            replace(one, neighbours=only(one.neighbours, tree[one.name]), listeners=only(one.listeners, tree[one.name]))
            for one in result
        ]
    return result


class _SharedEdges:
    """Creates the edges of a game's players, in the order of the graph.

    Equal edges share one object, which saves memory. Edges with equal variables share one `Space`, so that one message
    can serve all their receivers.
    """

    def __init__(self, game: Game) -> None:
        self._game = game
        self._position = by_position(game.graph)
        self._variables = {player: spec.variables for player, spec in game.specs.items()}
        self._spaces: dict[Space, Space] = {}
        self._between: dict[tuple[int, int], Space] = {}  # The keys are the identities of the variables at both ends.
        self._edges: dict[tuple[float, int], Neighbour] = {}

    def incoming(self, player: Hashable, weights: Mapping[Hashable, float]) -> dict[Hashable, Neighbour]:
        """Returns the edges from the senders in `weights`. A player with an echo receives all its own variables."""
        neighbours = {}
        for sender in sorted(weights, key=self._position.__getitem__):
            space = self._variables[player] if sender == player else self._sent(sender, player)
            alpha = float(weights[sender])
            key = alpha, id(space)
            if key not in self._edges:
                self._edges[key] = Neighbour(alpha, space)
            neighbours[sender] = self._edges[key]
        return neighbours

    def outgoing(self, player: Hashable) -> dict[Hashable, Space]:
        """Returns the variables that each receiver of the player is sent."""
        successors = self._game.graph.succ[player]
        return {
            listener: self._sent(player, listener)
            for listener in sorted(successors, key=self._position.__getitem__)
            if listener != player and successors[listener]["alpha"] > 0
        }

    def _sent(self, sender: Hashable, listener: Hashable) -> Space:
        ends = id(self._variables[sender]), id(self._variables[listener])
        if ends not in self._between:
            space = self._game.edge_space(sender, listener)
            self._between[ends] = self._spaces.setdefault(space, space)
        return self._between[ends]


def _around_server(clients: list[Blueprint], name: str, rows: Mapping[Hashable, int]) -> list[Blueprint]:
    """Connects every player to a server instead of its neighbours. The server weights each by its entry in `rows`."""
    first = clients[0]
    space = first.spec.variables
    empty = PlayerSpec(first.spec.family, first.spec.model, space=first.spec.space, exchange=first.spec.exchange)
    senders = {one.name: Neighbour(float(rows[one.name]), space) for one in clients}
    server = Blueprint(
        name, len(clients), first.seed, empty, 0.0, senders, dict.fromkeys(senders, space), plan=first.plan
    )
    edges: dict[Hashable, Neighbour] = {name: Neighbour(1.0, space)}
    return [*(replace(one, self_weight=0.0, neighbours=edges, listeners={name: space}) for one in clients), server]
