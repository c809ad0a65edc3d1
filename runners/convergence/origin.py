"""The state of the players at a fork, from which a branch is compared with theory."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, final

from ...games import Game
from ...games.families.base import Array
from ..engines.base import BaseEngine


@final
@dataclass(frozen=True, eq=False)
class Origin:
    """What theory needs to know of a game at the time at which its settings changed.

    A branch is predicted and diagnosed like a run that begins in this state. Its `Monitor` therefore counts the time,
    the moves and the messages from the fork.

    Arguments:
        time: the `Record.time` of the fork.
        moves: the number of moves that each player had made.
        means: the mean parameters of each player, or the packed `Embedding` of a black-box model. An entry is None if
            the model has neither.
        messages: the mean statistics or features of each message that is stored or in transit, by the position of its
            sender and its sequence number.
    """

    time: float
    moves: Sequence[int]
    means: Sequence[Array | None]
    messages: Mapping[tuple[int, int], Array]

    def state(self) -> dict[str, Any]:
        """Returns the fields as plain values and arrays."""
        return vars(self) | {"messages": [[*key, values] for key, values in self.messages.items()]}

    @staticmethod
    def from_state(state: Mapping[str, Any]) -> Origin:
        """Restores a result of `state()`."""
        messages = {(sender, sequence): values for sender, sequence, values in state["messages"]}
        return Origin(state["time"], state["moves"], state["means"], messages)

    def game(self, game: Game) -> Game:
        """Returns the game in which the honest players of exponential families start from their present means."""
        specs = dict(game.specs)
        for player, mean in zip(game.players, self.means, strict=True):
            if specs[player].family is not None and specs[player].conduct is None:  # A liar repeats its first message.
                specs[player] = replace(specs[player], _initial=mean)
        return Game(game.graph, specs, anchored=game.anchored)

    def engine(self, engine: BaseEngine, *, shifted: bool = False) -> BaseEngine:
        """Returns an engine whose sequence of graphs, if it has one, begins with the graph that applies at the fork.

        If the graphs are `shifted`, their times count from the fork.
        """
        graphs = engine.traits.graphs
        if graphs is None:
            return engine
        now = self.time * engine.traits.time_unit
        first = graphs.number_at(now)
        times = (0.0, *(time - now if shifted else time for time in graphs.times[first + 1 :]))
        later = replace(graphs, times=times, graphs=graphs.graphs[first:], absent=graphs.absent[first:])
        return engine.with_options(graphs=later)
