"""Tunes the weights of graphs for the data and the network of an experiment, and lets the forecast choose."""

import math
from collections.abc import Callable, Hashable, Sequence
from dataclasses import replace
from functools import cache
from typing import Any, NamedTuple, final

import networkx as nx
import numpy as np
from scipy.sparse import csr_array, eye_array

from ...games import FleetGame, Game, PlayerSpec
from ...games.embedding.before_play import expected_linear_game
from ...games.embedding.choice import needs_embedding
from ...games.game import specs_of
from ...games.theory.equilibrium import ClosedForm, NoClosedFormError
from ...games.theory.graph_design.candidates import SELF_WEIGHTS, SIZES, Candidate, Grid, senders_of
from ...games.theory.graph_design.goal import Goal, Score
from ...games.theory.graph_design.mixing import HELD, Mixing
from ...games.theory.graph_design.search import DEGREES
from ...games.theory.graph_design.timing import Timing
from ...topology import listening_matrix
from ...topology._support.values.mappings import by_key
from ...topology.data_graphs import MOST_PLAYERS
from ...topology.graph import DiGraph, isolated_players, names_of
from ...topology.schemes import keep_company
from ..convergence.forecast.expected_run import QUARTER, ExpectedRun
from ..convergence.forecast.simulating import NoForecastError, expected_run, mean_message_bytes
from ..engines.base import BaseEngine
from ..engines.cluster.deployment import Deployment
from ..engines.local.engine import Virtual
from ..network.settings import Network
from .experiment import Experiment, ExperimentError
from .forecasting import linear_game_of
from .sections.network.building import build_network
from .sections.section import given
from .sections.topology.timing import timing_of

_FORECAST_PLAYERS = 800
"""The number of candidates that are forecast, times the number of players, but from 1 to 12."""

_MOST_MOVES = 500_000
"""The moves of all players with which a forecast ends, even if the target is still ahead."""

_MOST_SLOWER = 2.0

_SPARE_TIME = 1.05
"""The factor by which larger messages may delay a design."""

_UNSUPPORTED: tuple[tuple[Callable[[PlayerSpec], Any], str, str], ...] = (
    (lambda spec: not spec.rows, "a player without training rows", "give it rows, or remove it from the graph"),
    (lambda spec: spec.commons, "a commons", "leave `commons` out"),
    (lambda spec: spec.conduct is not None, "an attacker", "leave `conduct` out"),
    (lambda spec: spec.weighting is not None, "a weighting rule or a defence", "leave `alpha.rule` and `defence` out"),
    (lambda spec: spec.gossip.weights == "rows", "equal weights for all rows", "set gossip.weights=alpha"),
    (lambda spec: spec.gossip.every is None, "a single exchange", "set gossip.every=1"),
)
"""The settings of a player that the search does not cover, each with its description and a remedy."""


def with_tuned_weights(experiment: Experiment, game: Game, engine: BaseEngine, deployment: Deployment | None) -> Game:
    """Returns the game with the weights of `alpha.scheme: tuned`. Its edges and its messages stay as they are.

    Raises:
        ExperimentError: the experiment has a setting that the search or a forecast does not cover.
    """
    require_tunable(experiment, "alpha.scheme=tuned")
    try:
        tuner = Tuner(experiment, game, engine, deployment, keeps_self_weight="self_weight" in given(experiment.alpha))
        grid = tuner.grid(experiment.alpha.target_pooled, keeps_samples=True)._replace(keeps_edges=True)
        candidates = grid.on_links(np.asarray(listening_matrix(game.graph) > 0))
        tuned = tuner.best(candidates, grid.goal).game.graph
    except (NoForecastError, NoClosedFormError) as error:
        raise ExperimentError(f"alpha.scheme is tuned, but {error}") from None
    graph = game.graph.copy()
    nx.set_edge_attributes(graph, nx.get_edge_attributes(tuned, "alpha"), "alpha")
    return Game(graph, game.specs, anchored=game.anchored)


def require_tunable(experiment: Experiment, subject: str) -> None:
    """Raises `ExperimentError` if no graph can be tuned for an experiment. `subject` names what was asked for."""
    if experiment.changes.kind != "none":
        raise ExperimentError(
            f"changes.kind is {experiment.changes.kind!r}, but {subject} needs a fixed graph; remove it"
        )
    if experiment.play.exchange != "data":
        raise ExperimentError(
            f"play.exchange is {experiment.play.exchange!r}, but {subject} is for generated data; set it to data"
        )
    if experiment.privacy.has_budget:
        raise ExperimentError(
            f"{subject} reveals something of the private rows, which a privacy budget would not cover; use public "
            "data for it, or leave the budget out if the graph may reveal that"
        )


class Played(NamedTuple):
    """A candidate with its game, and its forecast up to the end of the run."""

    candidate: Candidate
    game: Game
    run: ExpectedRun
    score: Score


@final
class Tuner:
    """The players and the network of an experiment, for which graphs with weights are ranked.

    The experiment's `network.edges` may name edges that its game and its engine lack.

    Raises:
        NoForecastError, NoClosedFormError: the search or a forecast does not cover the game.
    """

    def __init__(
        self,
        experiment: Experiment,
        game: Game | FleetGame,
        engine: BaseEngine,
        deployment: Deployment | None,
        *,
        keeps_self_weight: bool,
    ) -> None:
        self.game = game = _covered_game(game)
        self._experiment = experiment
        self._self_weights = [_common_self_weight(experiment)] if keeps_self_weight else SELF_WEIGHTS
        self._means = ClosedForm.of(linear_game_of(experiment, game, deployment)).anchors
        self._rows = np.array([spec.rows for spec in specs_of(game)], np.float64)
        stand_in = engine.stand_in(game)
        self._engine = stand_in.engine if stand_in is not None and isinstance(stand_in.engine, Virtual) else engine
        self._links = build_network(experiment, game.players).links if experiment.network.edges else {}

    def grid(self, target: float | None, *, keeps_samples: bool) -> Grid:
        """Returns the settings to choose from, for a distance to the pooled data and a run of any length."""
        mixing = Mixing.of(self._means, self._rows)
        if target is not None and target >= mixing.first > 0:
            raise NoForecastError(f"training alone has a distance of {mixing.first:.2g}; lower the target")
        variance_with = cache(self._variance)
        return Grid(
            mixing,
            self._rows,
            self._timing(),
            Goal(target or QUARTER * mixing.first),
            lambda shares: variance_with(int(np.clip(senders_of(shares).max(), 1, DEGREES[-1]))),
            self._self_weights,
            [self._experiment.play.samples] if keeps_samples else SIZES,
        )

    def best(self, candidates: Sequence[Candidate], goal: Goal, *, resizes: bool = False) -> Played:
        """Forecasts the most promising of some sorted candidates, and returns the best.

        `resizes` is whether the players send the rows of the candidate, and not their own number.
        """
        graphs = list(by_key((id(one.shares), one) for one in candidates).values())
        first, *others = (self._with_more_rows(of_graph, goal) for of_graph in graphs)
        # Unlike models or random clocks may need more rows than the search expects.
        larger = [one for one in graphs[0] if one.samples > first.samples]
        shortlist = [first, *others[:2], *larger[:9:3], *others[2:]]
        # A far slower candidate cannot win, and its forecast would take long.
        shortlist = [one for one in shortlist if _duration(one) <= _MOST_SLOWER * _duration(first) or one is first]
        count = min(max(_FORECAST_PLAYERS // len(self._rows), 1), 12)
        played = [self.forecast(one, goal, resizes=resizes) for one in shortlist[:count]]
        return min(played, key=lambda one: one.score[:2])  # Of equal ones, the search has put the best first.

    def forecast(self, candidate: Candidate, goal: Goal, *, resizes: bool = False) -> Played:
        """Forecasts a candidate until it has held its target for `HELD` hops, or to the given end of the run."""
        graph = graph_of(candidate.shares, candidate.self_weight, self.game.players)
        graph.add_nodes_from(self.game.graph.nodes(data=True))
        specs = self.game.specs
        if resizes:
            specs = {player: replace(spec, samples=candidate.samples) for player, spec in specs.items()}
        game = Game(graph, specs, anchored=self.game.anchored)
        linear = expected_linear_game(game, self._means)

        pace = candidate.pace
        spare = HELD * pace.usual_hop * pace.moves
        expected = goal.arrivals(candidate.distances)
        planned = max(expected, default=candidate.ticks) * pace.moves + spare
        for length in (planned, 2 * planned):
            moves = int(min(length, goal.moves, _MOST_MOVES // len(self._rows)))
            run = expected_run(
                game, linear, self._engine_on(graph), seed=self._experiment.seed, moves=moves, exact=True
            )
            run = run.until(max(int(np.searchsorted(run.times, goal.time_limit, "right")) - 1, 0))
            arrivals = goal.arrivals(run.pooled_curve)
            has_ended = len(run.times) < length
            is_as_expected = len(arrivals) >= len(expected) and min(arrivals, default=0) + spare <= length
            if has_ended or is_as_expected:
                break
        if arrivals:
            run = run.until(arrivals[-1] + spare)
        return Played(candidate, game, run, goal.score(run.pooled_curve, run.times, run.bytes))

    def _with_more_rows(self, candidates: Sequence[Candidate], goal: Goal) -> Candidate:
        """Returns the first of the sorted candidates of one graph, or a nearly as fast one with larger messages.

        Predictors learn from the newest messages, so they gain up to the size that the experiment has by default.
        """
        first = candidates[0]
        if goal.objective != "time" or not first.score.reaches:
            return first
        enough = first.score.missed, _SPARE_TIME * first.score.cost
        fast = [one for one in candidates if one.score[:2] <= enough and one.samples <= self._experiment.play.samples]
        return max([first, *fast], key=lambda one: one.samples)

    def _engine_on(self, graph: DiGraph) -> BaseEngine:
        """Returns the engine without the settings of single edges that a graph lacks."""
        engine = self._engine
        if not isinstance(engine, Virtual) or engine.network is None:
            return engine
        links = {edge: link for edge, link in self._links.items() if graph.has_edge(*edge)}
        return replace(engine, network=replace(engine.network, links=links))

    def _timing(self) -> Timing:
        engine = self._engine
        if not isinstance(engine, Virtual):
            return Timing.of_rounds(len(self._rows))
        small, large = (mean_message_bytes(self.game, rows) for rows in (SIZES[0], SIZES[-1]))
        row_bytes = (large - small) / (SIZES[-1] - SIZES[0])
        return timing_of(
            replace(engine.network or Network(), links=self._links),
            self.game.players,
            engine.mode,
            deadline=float(engine.deadline or math.inf),
            fixed_bytes=small - SIZES[0] * row_bytes,
            row_bytes=row_bytes,
        )

    def _variance(self, senders: int) -> float:
        """Returns the variance of a row in the messages of the first player, on a complete graph of its copies."""
        pooled = np.average(self._means, axis=0, weights=self._rows)
        if not needs_embedding(self.game):
            return float(np.mean(ClosedForm.of(self.game).family.variance(pooled)))
        spec = specs_of(self.game)[0]
        graph = graph_of(csr_array((1 - np.eye(senders + 1)) / senders), 0.05, range(senders + 1))
        copies = Game(graph, dict.fromkeys(graph, spec))
        linear = specs_of(expected_linear_game(copies, np.tile(pooled, (senders + 1, 1))))[0]
        assert linear.family is not None
        return float(np.mean(linear.family.variance(pooled))) * spec.samples / linear.samples


def graph_of(shares: csr_array, self_weight: float, players: Sequence[Hashable]) -> DiGraph:
    """Returns the graph with the weights α of a matrix of shares; see `Edges.of`."""
    alpha = csr_array((1 - self_weight) * shares + self_weight * eye_array(len(players))).tocoo()
    graph: DiGraph = nx.empty_graph(players, nx.DiGraph)
    edges = zip(alpha.col.tolist(), alpha.row.tolist(), alpha.data.tolist(), strict=True)
    graph.add_weighted_edges_from(((players[j], players[i], weight) for j, i, weight in edges), "alpha")
    keep_company(graph, isolated_players(graph))
    return graph


def _duration(candidate: Candidate) -> float:
    return candidate.cost_at(candidate.ticks, "time")


def _covered_game(game: Game | FleetGame) -> Game:
    if not isinstance(game, Game):
        raise NoForecastError("the players are arrays without private rows; use a generator such as complete")
    if not 2 <= len(game.players) <= MOST_PLAYERS:
        raise NoForecastError(f"the game has {len(game.players):,} players, expected 2 to {MOST_PLAYERS:,}")
    for applies, what, remedy in _UNSUPPORTED:
        if players := [spec.owner or player for player, spec in game.specs.items() if applies(spec)]:
            raise NoForecastError(f"the search does not cover {what} ({names_of(players)}); {remedy}")
    return game


def _common_self_weight(experiment: Experiment) -> float:
    self_weight = experiment.alpha.self_weight
    if isinstance(self_weight, float | int):
        return self_weight
    if self_weight.keys() != {"default"}:
        raise ExperimentError("tuning keeps only a common self-weight; set alpha.self_weight to a number")
    return self_weight["default"]
