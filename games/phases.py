"""The phases of a game in which players join and leave. Each phase has its own set of players and predictions."""

from bisect import bisect_right
from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from functools import cache
from itertools import compress
from typing import Any, final

import networkx as nx
import numpy as np

from ..topology import GraphSequence
from ..topology._support.values.arrays import Array
from ..topology.graph import DiGraph, isolated_players
from ..topology.schemes import keep_company
from .game import Game, game_on
from .gossip import gossip_degrees
from .theory.equilibrium import ClosedForm, root_mean_square
from .theory.joint_tables import TableClosedForm, closed_form_or_none
from .theory.prediction import Prediction, predict
from .theory.schedule import Schedule

_FADED = float(np.log(20.0))
"""The number of time constants after which an exponentially decaying error has decayed to 5 %."""


@dataclass(frozen=True)
class Change:
    """A change of the set of present players, which starts a new phase.

    Arguments:
        time: the time of the change, in moves per player.
        joined: the players that join.
        left: the players that leave.
        players: the number of players present after the change.
        rule: the rule by which α was renormalised; None if the graph sequence has no such rule.
        spectral_radius: the spectral radius ρ(W) of the weight matrix of the present players.
        noise_floor_rms: the predicted noise floor of the present players; None if it is unknown.
        shift: the largest equilibrium shift among the players that stay. The shift is measured as a root mean square
            over the statistics. It is None if the equilibrium has no closed form.
        shifted: the player whose equilibrium changes the most.
        error_rms: the present players' root mean square error during the last quarter of the new phase; None if it is
            unknown.
    """

    time: float
    joined: tuple[Hashable, ...]
    left: tuple[Hashable, ...]
    players: int
    rule: str | None
    spectral_radius: float
    noise_floor_rms: float | None
    shift: float | None
    shifted: Hashable | None
    error_rms: float | None = None

    def figures(self) -> dict[str, Any]:
        """Returns the change as a dictionary that can be stored as JSON.

        The list `changes` in `summary.json` holds one such dictionary for each phase after the first. The keys `time`,
        `joined`, `left`, `players` and `rule` describe the change. The keys `spectral_radius`, `noise_floor_rms` and
        `error_rms` describe the phase that the change starts. Each of these keys holds the field with the same name.

        The key `shift` holds a dictionary, in which `max` is the largest equilibrium shift among the players that stay,
        and `player` names the player with that shift.
        """
        return {
            "time": self.time,
            "joined": [str(p) for p in self.joined],
            "left": [str(p) for p in self.left],
            "players": self.players,
            "rule": self.rule,
            "spectral_radius": self.spectral_radius,
            "noise_floor_rms": self.noise_floor_rms,
            "shift": {"max": self.shift, "player": None if self.shifted is None else str(self.shifted)},
            "error_rms": self.error_rms,
        }

    @property
    def sentence(self) -> str:
        """A one-line description of which players joined and left, and of how far the equilibrium shifted."""
        both = ((self.joined, "joined"), (self.left, "left"))
        moves = [f"{', '.join(map(str, who))} {verb}" for who, verb in both if who]
        text = f"time {self.time:g}: {' and '.join(moves)} ({self.players} players now)"
        return text if self.shift is None else f"{text}; equilibria shift by up to {self.shift:.3g}"


@final
class Phases:
    """The phases of a run in which players join and leave, with one phase for each graph of a sequence.

    Each phase has its own game, which contains only the players that are present.

    Arguments:
        game: the game of all players that ever take part.
        graphs: the graph sequence, with the absent players of each graph.
        unit: the length of one time unit of the run's records, measured in the time units of `graphs`.
        schedules: a function that returns the schedule, or its name, for the game of the present players.

    Raises:
        GameError: the present players do not form a valid game. `Game` lists the other errors.
        ValueError: the graphs have other players than the game.
    """

    def __init__(
        self, game: Game, graphs: GraphSequence, unit: float, schedules: Callable[[Game], Schedule | str]
    ) -> None:
        if graphs.players != game.players:
            raise ValueError("the graph sequence has other players than the game; give it the same ones, in one order")
        self.players = graphs.players
        self.starts = [time / unit for time in graphs.times]
        self.present = np.array([[p not in away for p in self.players] for away in graphs.absent])
        self.games = [present_game(game, graph, away) for graph, away in zip(graphs.graphs, graphs.absent, strict=True)]
        self._rule, self._schedules = graphs.rule, schedules
        self.closed_form = cache(lambda number: closed_form_or_none(self.games[number]))
        self.prediction = cache(self._prediction)

    def __len__(self) -> int:
        return len(self.starts)

    def at(self, time: float) -> int:
        """Returns the index of the phase that contains `time`, which is measured in moves per player.

        A phase includes its start time.
        """
        return bisect_right(self.starts, time) - 1

    def change(self, number: int, error_rms: float | None = None) -> Change:
        """Returns the `Change` at the start of a phase. In phase 0, which starts the run, no player joins or leaves."""
        here = self.present[number]
        before = self.present[max(number - 1, 0)]
        prediction = self.prediction(number)
        shift, shifted = self._shift(number) if number else (None, None)
        return Change(
            time=self.starts[number],
            joined=tuple(compress(self.players, here & ~before)),
            left=tuple(compress(self.players, before & ~here)),
            players=int(here.sum()),
            rule=self._rule,
            spectral_radius=prediction.spectral_radius,
            noise_floor_rms=prediction.noise_floor_rms,
            shift=shift,
            shifted=shifted,
            error_rms=error_rms,
        )

    def planned(self) -> list[Change]:
        """Returns one `Change` for each phase, including the first, that says who joins and leaves at its start."""
        return [self.change(number) for number in range(len(self))]

    def all_floors(self, number: int) -> Array | None:
        """Returns each player's predicted noise floor in a phase, `[N]`, or None if the floors are unknown.

        The floor of an absent player is NaN.
        """
        floors = self.prediction(number).floors
        return None if floors is None else self.spread(floors, number)

    def spread(self, values: Array, number: int) -> Array:
        """Expands values of the present players, `[n, …]`, to all players, `[N, …]`, with NaN for absent ones."""
        spread = np.full((len(self.players), *values.shape[1:]), np.nan, values.dtype)
        spread[self.present[number]] = values
        return spread

    def _prediction(self, number: int) -> Prediction:
        """Returns the prediction for one phase, assuming that each player starts it at its previous equilibrium.

        At the start of a phase, no player has messages from the new players. The error therefore decays at the rate of
        the slowest mode only after all players have moved once. This waiting time is included in `mode.after`, which
        counts from the beginning of the phase.
        """
        game, closed_form = self.games[number], self.closed_form(number)
        schedule = self._schedules(game)
        if number == 0 or closed_form is None:
            return predict(game, schedule, closed_form=closed_form)
        if isinstance(closed_form, TableClosedForm):  # its mode is valid only from the start of the game
            return replace(predict(game, schedule, closed_form=closed_form), mode=None)
        start, here = closed_form.start.copy(), self.present[number]
        for earlier, there in enumerate(self.present[:number]):  # all phases, as a player may come back after a pause
            if isinstance(before := self.closed_form(earlier), ClosedForm):
                both = here & there  # new players stay at the start
                start[both[here]] = before.equilibrium[both[there]]
        prediction = predict(game, schedule, closed_form=replace(closed_form, start=start))
        if prediction.mode is None:
            return prediction
        moved = 1.0 if prediction.schedule.clock == "rounds" else _FADED  # 95 % have moved by then
        filled = moved + max(prediction.schedule.delay, prediction.schedule.lag)
        return replace(prediction, mode=replace(prediction.mode, after=prediction.mode.after + filled))

    def _shift(self, number: int) -> tuple[float | None, Hashable | None]:
        """Returns the largest distance by which a player's equilibrium moves at the start of a phase, and that player.

        A player is considered only if it is present both before and after the change.
        """
        here, before = self.present[number], self.present[number - 1]
        new, old, stayed = self.closed_form(number), self.closed_form(number - 1), here & before
        if new is None or old is None or not stayed.any():
            return None, None
        pairs = zip(compress(new.equilibrium, stayed[here]), compress(old.equilibrium, stayed[before]), strict=True)
        shifts = [root_mean_square(a - b) for a, b in pairs]
        most = int(np.argmax(shifts))
        return shifts[most], self.players[np.flatnonzero(stayed)[most]]


def present_game(game: Game, graph: DiGraph, absent: frozenset[Hashable]) -> Game:
    """Returns the game among the players that are present: the `absent` players and their edges are removed.

    The game is played on what remains of `graph`. If a player's fan-out (the number of peers per exchange) exceeds its
    remaining number of peers, the fan-out is reduced to that number. If all neighbours of a player are absent, the
    player gets an edge of weight α = 0, so that the graph stays valid.
    """
    if not absent:
        return game_on(game, graph)
    rest: DiGraph = nx.DiGraph(graph)
    rest.remove_nodes_from(absent)
    if len(rest) > 1:
        keep_company(rest, isolated_players(rest))
    specs = {player: game.specs[player] for player in rest}
    for player, spec in specs.items():
        degree = min(gossip_degrees(rest, player, spec.gossip).values())
        if spec.gossip.fan_out is not None and spec.gossip.fan_out > degree:
            specs[player] = replace(spec, gossip=replace(spec.gossip, fan_out=degree or None))
    return replace(game, graph=rest, specs=specs)
