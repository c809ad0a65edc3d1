"""The game, which combines a weighted graph with the specifications of its players."""

import copy
from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any

import numpy as np

from .. import topology
from ..topology._support.values.arrays import Mask
from .adversaries import FreeRider, Poisoner, SignFlipper
from .checks.balancing import require_balanced_edge, require_balanced_sender
from .errors import GameError, naming_player
from .exchange.settings import Exchange
from .families.base import Array, BoundaryError, ExponentialFamily
from .gossip import gossip_degrees
from .metadata.same_encoders import require_same_encoders
from .model_traits import Tabulated
from .player_spec import PlayerSpec
from .releases.requirements import require_private
from .space import Space
from .specs.rows import row_spaces
from .variables.variable import SpaceError, Variable

if TYPE_CHECKING:
    import networkx as nx

_MOST_SHOWN, _MOST_NAMED = 20, 10
"""The maximum number of players shown in a notebook, and the maximum number of names listed in one table cell."""


@dataclass(frozen=True, eq=False)
class Game:
    """A directed graph with α on its edges, and one specification per player.

    Arguments:
        graph: a graph as `topology.attach_alpha` returns it. Its node order is the order of players everywhere. If
            its weights are tensors or in single precision, the game has a copy with floats that sum to 1.
        specs: the specification of each node.
        anchored: whether real data must reach every player. `False` allows games that drift and collapse.

    Raises:
        GameError: the parts of the game do not fit together. The nodes may differ from the keys of `specs`, a player
            with a positive self-weight may have no data, or a player's data and model may have different variables. An
            edge may carry no variable, or fewer variables than the receiver needs (see `edge_space`). A fan-out may
            exceed the player's degree, or an attack or defence may need labels or rows that are missing. A
            player may be unable to send or use class-balanced messages.
        PrivacyError: a privacy budget cannot be guaranteed. This happens if δ is so large that a whole row may be
            disclosed, if a defence or verifier reads real rows, or if a black-box model was not created with the
            player's budget. It also happens if an exponential family has unbounded statistics or an explicit noise
            level, or if two players with exponential families share a noise seed.
        BoundaryError: the private statistics of a player lie on the boundary of its family's mean parameter space. The
            message names the player, and the remedy is smoothing.
        GraphError: see `topology.validate`.
        SpaceError: one name refers to different variables at the two ends of an edge.
    """

    graph: "nx.DiGraph[Any]"
    specs: Mapping[Any, PlayerSpec]
    anchored: bool = field(default=True, kw_only=True)

    def __post_init__(self) -> None:
        from ..topology.graph import validated  # Imported late, so that actors start without networkx.

        object.__setattr__(self, "graph", validated(self.graph, anchored=self.anchored))
        if set(self.specs) != set(self.graph):
            odd = sorted(map(str, set(self.specs) ^ set(self.graph)))
            raise GameError(f"players and nodes of the graph differ: {', '.join(odd[:10])}")
        exchange = self.exchange
        if others := [player for player, spec in self.specs.items() if spec.exchange != exchange]:
            raise GameError(
                f"players {next(iter(self.specs))} and {others[0]} have different exchanges, expected the same for all"
            )
        require_private(self.specs)
        require_same_encoders(
            {f"player {p}": (list(spec.encoders), spec.encoders) for p, spec in self.specs.items() if spec.encoders}
        )
        alone = [player for player, spec in self.specs.items() if spec.gossip.echo == 1]
        if self.anchored and alone:
            raise GameError(
                f"player {alone[0]} learns from its own output alone (gossip echo 1), so that no real data reaches it; "
                "make the echo smaller, or the game anchored=False"
            )
        for player, weight in zip(self.graph, topology.self_weights(self.graph), strict=True):
            self._check_data(player, float(weight))
            self._check_gossip(player)
            self._check_role(player)
        for sender, listener, attributes in self.graph.edges(data=True):
            if sender != listener and attributes["alpha"] > 0:
                self._check_edge(sender, listener)

    @cached_property
    def _edge_spaces(self) -> dict[tuple[Hashable, Hashable], Space]:
        """A cache that maps each edge that `game_on` has checked to the variables that the edge carries.

        The cache is shared with all games that `game_on` derives from this game.
        """
        return {}

    def __repr__(self) -> str:
        rows = sum(spec.rows for spec in self.specs.values())
        return (
            f"<Game of {len(self.graph):,} players with {self._edges:,} edges between them and {rows:,} private rows>"
        )

    @property
    def _edges(self) -> int:
        return sum(i != j for i, j in self.graph.edges)

    @property
    def players(self) -> list[Hashable]:
        """The players, in the order in which all arrays list them."""
        return list(self.graph)

    @property
    def exchange(self) -> Exchange | None:
        """The exchange of parameters that all players use, or None if they play the game and exchange rows."""
        exchange: Exchange | None = next(iter(self.specs.values())).exchange
        return exchange

    def frame(self) -> Any:
        """Returns a pandas frame with the model, variables, number of rows and neighbours of each player.

        The column `own_weight` is α_ii, the weight of the private data. The column `listens_to` names the neighbours by
        decreasing weight.
        """
        import pandas as pd  # slow to import, and no run needs it

        rows = []
        for player, weight in zip(self.graph, topology.self_weights(self.graph), strict=True):
            spec = self.specs[player]
            model = spec.traits or spec.family
            variables = ", ".join(spec.variables.names[:_MOST_NAMED])
            heard = ", ".join(title_of(self.graph, j) for j in self._heard(player)[:_MOST_NAMED])
            rows.append((player, model.name if model else "", variables, spec.rows, float(weight), heard))
        frame = pd.DataFrame(rows, columns=["player", "model", "variables", "rows", "own_weight", "listens_to"])
        return with_titles(frame, titles_of(self.graph))

    def _heard(self, player: Hashable) -> list[Hashable]:
        """Returns the other players that a player receives from, by decreasing weight."""
        alpha = {j: edge["alpha"] for j, edge in self.graph.pred[player].items() if j != player}
        return sorted((j for j in alpha if alpha[j] > 0), key=lambda j: -alpha[j])

    def _repr_html_(self) -> str:
        frame = self.frame()
        more = f"<p>and {len(frame) - _MOST_SHOWN} more</p>" if len(frame) > _MOST_SHOWN else ""
        title = f"<p><b>A game of {len(frame)} players with {self._edges} edges between them</b></p>"
        return f"{title}{frame.head(_MOST_SHOWN).to_html(index=False)}{more}"

    def space(self, player: Hashable) -> Space:
        """Returns the variables of a player."""
        return self.specs[player].variables

    def edge_space(self, sender: Hashable, listener: Hashable) -> Space:
        """Returns the variables that are sent along an edge, S = V_receiver ∩ published V_sender.

        The receiver samples its remaining variables from its own conditional, x_rest ~ p_i(· | x_S), and trains on the
        completed row. If it cannot complete rows, S must contain all of its variables. If the sender keeps a variable
        private (`publish=False`), that variable is never in S, even if the receiver has one of the same name.

        Raises:
            GameError: the two players share no variable, or the receiver would lack some variables and its model has no
                method `complete`.
            SpaceError: one name refers to different variables at the two ends.

        Source: Schlesinger & Flach, *Game-theoretic distributed learning of generative models*, 2025.
        """
        if (known := self._edge_spaces.get((sender, listener))) is not None:
            return known
        theirs = self.space(sender)
        mine = self.space(listener)
        if (theirs is mine or theirs == mine) and all(variable.publish for variable in mine):
            return mine
        shared = [v for v in mine if v.name in theirs and theirs[v.name].publish]
        for variable in shared:
            if (other := replace(theirs[variable.name], publish=variable.publish)) != variable:
                raise SpaceError(
                    f"edge {sender} -> {listener}: variable {variable.name!r} is {_in_words(other)} at player {sender} "
                    f"and {_in_words(variable)} at player {listener}; rename one of them, or set data.options.classes "
                    "if a file lacks the highest class"
                )
        lacking = [v.name for v in mine if v not in shared]
        if not shared or (lacking and not self._completes(listener)):
            published = ", ".join(v.name for v in theirs if v.publish) or "nothing"
            remedy = f"give player {listener} a model with `complete`" if shared else "give them a variable in common"
            raise GameError(
                f"edge {sender} -> {listener} does not carry {', '.join(lacking)}, which the model of player "
                f"{listener} needs, because player {sender} publishes {published}; let it publish more (see "
                f"publish=False), {remedy}, or remove the edge"
            )
        return Space(tuple(shared))

    @property
    def tables(self) -> dict[Hashable, Tabulated]:
        """The untrained model of each player whose model is a joint probability table, keyed by player."""
        return {player: table for player, spec in self.specs.items() if (table := spec.table) is not None}

    def _completes(self, player: Hashable) -> bool:
        """Returns whether a player's model can impute the variables that rows lack."""
        traits = self.specs[player].traits
        return traits is not None and traits.completes and not self.specs[player].commons

    def _check_data(self, player: Hashable, weight: float) -> None:
        spec = self.specs[player]
        if not spec.rows:
            if weight > 0:
                raise GameError(
                    f"player {player} has a self-weight of {weight:.3g} but has no rows; give it data or a "
                    "self-weight of 0"
                )
            return
        space = spec.variables
        for part in row_spaces(spec):
            if part is space or part == space:
                continue
            held = ", ".join(part.names)
            mismatch = f"player {player} has data over {held}, but its model is over {', '.join(space.names)}"
            if not _is_part(part, space):
                raise GameError(f"{mismatch} (or their kinds or shapes differ)")
            if not self._completes(player):
                raise GameError(
                    f"{mismatch} and has no `complete`; give it a model with that ability, or rows with its variables "
                    "in its order"
                )
        if spec.family is not None and not spec.commons:
            with naming_player(player, BoundaryError):
                spec.family.require_interior(spec.private_mean())

    def _check_gossip(self, player: Hashable) -> None:
        spec = self.specs[player]
        gossip = spec.gossip
        if spec.balanced:
            require_balanced_sender(player, spec)
        if gossip.weights == "rows" and spec.weighting is not None:
            raise GameError(
                f"player {player} gives all rows equal weight, but its defence weights messages; leave out gossip "
                "weights or the defence"
            )
        budget = gossip.keeps.budget
        if budget is not None and budget < (
            longest := max((self.specs[j].samples for j in self._heard(player)), default=0)
        ):
            raise GameError(
                f"player {player} keeps {budget} rows of a neighbour, fewer than the {longest} of one "
                "message; give its memory a larger budget, or let players send fewer samples"
            )
        if gossip.fan_out is None:
            return
        for name, degree in gossip_degrees(self.graph, player, gossip).items():
            if gossip.fan_out > degree:
                raise GameError(
                    f"player {player} has {degree} {name}, fewer than its gossip fan-out of {gossip.fan_out}; "
                    "make the fan-out smaller, or None for all"
                )

    def _has_receiver(self, player: Hashable) -> bool:
        """Returns whether another player gives weight to the messages of this one."""
        return any(i != player and edge["alpha"] > 0 for i, edge in self.graph.succ[player].items())

    def _check_role(self, player: Hashable) -> None:
        spec = self.specs[player]
        conduct = spec.conduct
        if spec.commons and not self._has_receiver(player):
            raise GameError(f"player {player} is a commons, but has no receiver; give it an outgoing edge or a model")
        if isinstance(conduct, Poisoner) and conduct.how == "flip" and not spec.variables.labels:
            raise GameError(
                f"player {player} is set to flip labels, but {', '.join(spec.variables.names)} have no scalar "
                "categorical variable; let it shift or collapse"
            )
        if isinstance(conduct, SignFlipper) and spec.exchange is None and all(v.kind != "real" for v in spec.variables):
            raise GameError(
                f"player {player} is set to flip signs, but {', '.join(spec.variables.names)} have no real values; let "
                "the players exchange parameters, or choose the attack poisoner"
            )
        copies = isinstance(conduct, FreeRider) and conduct.how == "copy"
        if copies and not any(_is_part(spec.variables, self.edge_space(j, player)) for j in self._heard(player)):
            raise GameError(
                f"player {player} is set to copy received messages, but no neighbour sends it all of "
                f"{', '.join(spec.variables.names)}; let it be constant, or give it such a neighbour"
            )

    def _check_edge(self, sender: Hashable, listener: Hashable) -> None:
        space = self.edge_space(sender, listener)  # raises if too few variables are sent
        sending = self.specs[sender]
        spec = self.specs[listener]
        if sending.balanced:
            require_balanced_edge(sender, sending, listener, spec, space)
        if spec.neighbour_limit and sending.gossip.pushes:
            raise GameError(
                f"player {listener} limits its incoming edges, but player {sender} pushes messages to it; give that "
                "player the gossip style pull"
            )
        if sending.neighbour_limit and not spec.gossip.pulls:
            raise GameError(
                f"player {sender} chooses its neighbours and so sends only on request, but player {listener} requests "
                "no messages; give that player the gossip style pull"
            )
        if not spec.compares:
            return
        if not spec.rows:
            raise GameError(
                f"player {listener} compares received rows with its own rows, but has none; give it rows, or leave "
                "`screen` and `trust` out of its defence"
            )
        if not any(name in own for own in row_spaces(spec) for name in space.names):
            raise GameError(
                f"player {listener} compares received rows with its own rows, but what player {sender} sends "
                f"({', '.join(space.names)}) is not among them; leave `screen` and `trust` out of its defence"
            )


def specs_of(game: Game) -> list[PlayerSpec]:
    """Returns the specifications of the players, in the order of `Game.players`."""
    return [game.specs[player] for player in game.players]


def step_sizes(game: Game) -> Array:
    """Returns the initial step size η of each player, `[N]`."""
    return np.array([spec.step.size for spec in specs_of(game)])


def decreasing_steps(game: Game) -> Mask:
    """Returns whether each player's step size decreases, `[N]`."""
    return np.array([spec.step.horizon is not None for spec in specs_of(game)])


def message_rows(game: Game) -> Array:
    """Returns the number of rows in each player's messages, `[N]`."""
    return np.array([spec.samples for spec in specs_of(game)], np.float64)


def common_family(game: Game) -> ExponentialFamily | None:
    """Returns the exponential family of all players, or None if they do not have the same one."""
    first, *others = (spec.family for spec in specs_of(game))
    if first is None or not all(one is first or (one is not None and first.same_as(one)) for one in others):
        return None
    return first


def game_on(game: Game, graph: "nx.DiGraph[Any]") -> Game:
    """Returns a game with the same players on another graph. `topology.validate` must have accepted that graph.

    The result equals `Game(graph, game.specs)`, but a check is repeated only if it depends on the graph. An edge is
    checked only once, even if it occurs in several graphs.
    """
    if graph.nodes.keys() != game.specs.keys():
        return replace(game, graph=graph)  # This raises an error that names the players.
    known, other = game._edge_spaces, copy.copy(game)
    object.__setattr__(other, "graph", graph)
    for player, senders in graph.pred.items():
        spec = game.specs[player]
        if not spec.rows:
            other._check_data(player, float(senders[player]["alpha"]) if player in senders else 0.0)
        if spec.gossip.fan_out is not None or spec.gossip.keeps.budget is not None:
            other._check_gossip(player)
        other._check_role(player)
        for sender in senders:
            if (sender, player) not in known and sender != player and senders[sender]["alpha"] > 0:
                other._check_edge(sender, player)
                space = other.edge_space(sender, player)
                known[sender, player] = spec.variables if space == spec.variables else space
    return other


def with_exchange(game: Game, exchange: Any) -> Game:
    """Returns a game whose players use an exchange, given as for `PlayerSpec.exchange`. `data` changes nothing."""
    if (settings := Exchange.of(exchange)) is None or settings == game.exchange:
        return game
    return replace(game, specs={player: replace(spec, exchange=settings) for player, spec in game.specs.items()})


def unused_sampling(game: Game) -> str | None:
    """Returns why `gossip.sampling` has no effect, if players are set to send stratified rows and none of them can."""
    specs = [spec for spec in game.specs.values() if spec.gossip.sampling == "stratified"]
    if not specs or any(spec.stratified for spec in specs):
        return None
    return (
        "gossip.sampling has no effect: no player's model can stratify its rows; leave it out, or add the line "
        "`stratifies = True` to your own class (docs/reference/methods.md#extensions)"
    )


def _is_part(part: Space, whole: Space) -> bool:
    """Returns whether every variable of `part` is also a variable of `whole`."""
    return all(v.name in whole and whole[v.name] == v for v in part)


def _in_words(variable: Variable) -> str:
    """Describes a variable for an error message, such as `categorical of shape () with 10 categories`."""
    words = f"{variable.kind} of shape {variable.shape}"
    if variable.categories is not None:
        words += f" with {variable.categories} categories"
    if variable.low is not None or variable.high is not None:
        words += f" from {variable.low} to {variable.high}"
    return words


# --- titles of players ------------------------------------------------------------------------------------------------


ROWS_OF = "rows_of"
"""If a player's name in the source table differs from its name in the graph, this node attribute holds the former."""


def title_of(graph: "nx.DiGraph[Any]", player: Hashable) -> str:
    """Returns the name under which users see a player: that of its site, or else that of its node.

    >>> import networkx as nx
    >>> graph = nx.DiGraph()
    >>> graph.add_node(0, rows_of="Bristol")
    >>> graph.add_node("Leeds")
    >>> title_of(graph, 0), title_of(graph, "Leeds")
    ('Bristol', 'Leeds')
    """
    return str(site_of(graph, player))


def site_of(graph: "nx.DiGraph[Any]", player: Hashable) -> Hashable:
    """Returns the site of a player if its node has another name, and otherwise the node."""
    site: Hashable = graph.nodes[player].get(ROWS_OF, player)
    return site


def titles_of(graph: "nx.DiGraph[Any] | None") -> dict[str, str]:
    """Returns the title of each player by the name of its node. The result is empty if there is no graph."""
    return {} if graph is None else site_titles({player: title_of(graph, player) for player in graph})


def site_titles(sites: Mapping[Any, str | None]) -> dict[str, str]:
    """Returns the title of each node, given its site. If two players would share a title, all keep their nodes' names.

    >>> site_titles({0: "Bristol", 1: None}), site_titles({0: "Bristol", 1: "Bristol"})
    ({'0': 'Bristol', '1': '1'}, {'0': '0', '1': '1'})
    """
    titles = {str(node): site or str(node) for node, site in sites.items()}
    return titles if len(set(titles.values())) == len(titles) else {node: node for node in titles}


def with_titles(frame: Any, titles: Mapping[str, str], columns: Iterable[str] = ("player",)) -> Any:
    """Returns a pandas frame with titles in place of the nodes in some of its columns."""
    if list(titles) == list(titles.values()):
        return frame
    return frame.assign(**{name: frame[name].astype(str).map(titles) for name in columns})
