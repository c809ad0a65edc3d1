"""Proposes a graph, its weights and a message size for an experiment, and lets the forecast choose among them."""

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from itertools import product
from numbers import Integral
from typing import Any, Literal, NamedTuple, cast, get_args

import networkx as nx
import numpy as np
from scipy.sparse import csr_array

from ...agents.garbage import allocating_in_bulk
from ...games import Game, PlayerSpec
from ...games.embedding.before_play import expected_linear_game
from ...games.embedding.choice import needs_embedding
from ...games.families.base import Array
from ...games.game import ROWS_OF, specs_of
from ...games.theory.equilibrium import ClosedForm, NoClosedFormError
from ...games.theory.graph_design.candidates import (
    MARGIN,
    Candidate,
    Grid,
    front,
    senders_of,
    shares_of,
)
from ...games.theory.graph_design.links import Links, assigned_links, links_for_two_rounds, one_way, usual_links
from ...games.theory.graph_design.mixing import Mixing
from ...topology import listening_matrix
from ...topology.data_graphs import MOST_PLAYERS
from ...topology.graph import DiGraph, isolated_players, names_of
from ...topology.schemes import keep_company
from ..convergence.forecast.expected_run import QUARTER, ExpectedRun, Target
from ..convergence.forecast.simulating import NoForecastError, expected_run
from ..experiments.experiment import Experiment, ExperimentError
from ..experiments.forecasting import linear_game_of
from ..experiments.prepare import Prepared, prepare_for_forecast, reading, remote_deployment
from .forecasting import setting_forecast
from .result import Forecast

Objective = Literal["time", "bytes"]

_DEGREES = (1, 2, 3, 4, 6, 8, 12, 16)
"""The numbers of neighbours that are tried, up to any limit."""

_MOST_COMPLETE = 300
"""The largest number of players for which the complete graph is a candidate."""

_FORECAST_PLAYERS = 2000
"""The number of candidates that are forecast, times the number of players, but from 2 to 16."""

_UNSUPPORTED: tuple[tuple[Callable[[PlayerSpec], Any], str, str], ...] = (
    (lambda spec: not spec.rows, "a player without training rows", "give it rows, or remove it from the graph"),
    (lambda spec: spec.commons, "a commons", "leave `commons` out"),
    (lambda spec: spec.conduct is not None, "an attacker", "leave `conduct` out"),
    (lambda spec: spec.weighting is not None, "a weighting rule or a defence", "leave `alpha.rule` and `defence` out"),
    (lambda spec: spec.gossip.weights == "rows", "equal weights for all rows", "set gossip.weights=alpha"),
    (lambda spec: spec.gossip.every is None, "a single exchange", "set gossip.every=1"),
)
"""The settings of a player that a design does not cover, each with its description and a remedy."""


@dataclass(frozen=True, eq=False)
class Design:
    """A proposed game. `run_data(data, …, graph=design.graph, settings=design.settings)` plays it.

    Arguments:
        graph: a directed graph of the sites, whose edges and self-loops have the weights `alpha`.
        settings: the given settings, with the size of messages and the length of the run.
        forecast: the forecast of this game.
        summary: a sentence on what has been chosen.
    """

    graph: DiGraph
    settings: dict[str, Any]
    forecast: Forecast
    summary: str

    def __repr__(self) -> str:
        return f"{self.summary}\n{self.forecast.answer}"


class Wish(NamedTuple):
    """What a design is for; see `design`.

    Arguments:
        is_restricted: whether only the edges of the experiment's graph may be used.
        keeps_self_weight, keeps_samples: whether the user has given `alpha.self_weight`, and `play.samples`.
    """

    objective: Objective = "time"
    max_neighbours: int | None = None
    target_pooled: float | None = None
    is_restricted: bool = False
    keeps_self_weight: bool = False
    keeps_samples: bool = False


class _Played(NamedTuple):
    """A candidate with its game and its forecast."""

    candidate: Candidate
    game: Game
    run: ExpectedRun


@allocating_in_bulk()
def design_experiment(experiment: Experiment, wish: Wish) -> Design:
    """Returns the design for the players of an experiment. Its settings are only those that it has chosen.

    Raises:
        ExperimentError: the experiment has a setting that a design or a forecast does not cover.
    """
    _require_designable(experiment, wish)
    try:
        with reading(experiment) as reader:
            ready = prepare_for_forecast(experiment, reader)
            game = _designable_game(ready)
            linear = linear_game_of(ready.experiment, game, remote_deployment(experiment))
        means = ClosedForm.of(linear).anchors
        grid = _grid(ready, means, wish)
        target = QUARTER * grid.mixing.first if wish.target_pooled is None else wish.target_pooled
        if target >= grid.mixing.first > 0:
            raise NoForecastError(f"training alone has a distance of {grid.mixing.first:.2g}; lower the target")
        shortlist = _shortlist(game, grid, target, wish)
        played = [_forecast(ready, means, candidate, target) for candidate in shortlist]
    except (NoForecastError, NoClosedFormError) as error:
        raise ExperimentError(f"no graph can be designed, because {error}") from None

    best = min(played, key=lambda one: _rank(one.run, target, wish.objective))
    graph = nx.relabel_nodes(best.game.graph, {player: spec.owner or player for player, spec in game.specs.items()})
    for _, attributes in graph.nodes(data=True):
        attributes.pop(ROWS_OF, None)
    graph.remove_edges_from([(j, i) for j, i, alpha in graph.edges(data="alpha") if j != i and not alpha])
    settings = {f"gossip.{key}": value for key, value in ready.derived.within("gossip").items()}
    if isolated_players(graph):
        settings["topology.isolated"] = "alone"
    settings |= {"play.samples": best.candidate.samples, "play.moves": len(best.run.times) - 1}
    forecast = setting_forecast(replace(ready, game=best.game), best.run, Target(target), {})
    forecast = replace(forecast, rows=best.candidate.samples)
    return Design(graph, settings, Forecast((), [forecast]), _summary(best.candidate, graph, wish))


def _require_designable(experiment: Experiment, wish: Wish) -> None:
    limit = wish.max_neighbours
    if wish.objective not in get_args(Objective):
        raise ExperimentError(f"the objective is {wish.objective!r}, expected 'time' or 'bytes'")
    if limit is not None and (isinstance(limit, bool) or not isinstance(limit, Integral) or limit < 1):
        raise ExperimentError(
            f"the largest number of neighbours is {limit!r}, expected a whole number of at least 1; leave it out for "
            "no limit"
        )
    Target.of(None, wish.target_pooled)
    if experiment.changes.kind != "none":
        raise ExperimentError(f"changes.kind is {experiment.changes.kind!r}, but a design is a fixed graph; remove it")
    if experiment.play.exchange != "data":
        raise ExperimentError(
            f"play.exchange is {experiment.play.exchange!r}, but a design is for generated data; set play.exchange=data"
        )
    if experiment.privacy.has_budget:
        raise ExperimentError(
            "a designed graph reveals something of the private rows, which a privacy budget would not cover; design it "
            "on public data, or leave the budget out if the graph may reveal that"
        )


def _designable_game(ready: Prepared) -> Game:
    game = ready.game
    if not isinstance(game, Game):
        raise NoForecastError("the players are arrays without private rows; use a generator such as complete")
    if not 2 <= len(game.players) <= MOST_PLAYERS:
        raise NoForecastError(f"the game has {len(game.players):,} players, expected 2 to {MOST_PLAYERS:,}")
    for applies, what, remedy in _UNSUPPORTED:
        if players := [spec.owner or player for player, spec in game.specs.items() if applies(spec)]:
            raise NoForecastError(f"the search does not cover {what} ({names_of(players)}); {remedy}")
    return game


def _grid(ready: Prepared, means: Array, wish: Wish) -> Grid:
    """Returns the settings to choose from, with the noise that the players' models give their messages."""
    game = cast("Game", ready.game)
    rows = np.array([spec.rows for spec in specs_of(game)])
    pooled = np.average(means, axis=0, weights=rows)
    spec = specs_of(game)[0]

    @cache
    def variance_with(senders: int) -> float:
        """Asks the first player, on a complete graph of its copies."""
        if not needs_embedding(game):
            return float(np.mean(ClosedForm.of(game).family.variance(pooled)))
        graph = _graph_of(csr_array((1 - np.eye(senders + 1)) / senders), 0.05, range(senders + 1))
        copies = Game(graph, dict.fromkeys(graph, spec))
        linear = specs_of(expected_linear_game(copies, np.tile(pooled, (senders + 1, 1))))[0]
        assert linear.family is not None
        return float(np.mean(linear.family.variance(pooled))) * spec.samples / linear.samples

    grid = Grid(Mixing.of(means, rows), lambda shares: variance_with(min(int(senders_of(shares).max()), _DEGREES[-1])))
    if wish.keeps_self_weight:
        self_weight = ready.experiment.alpha.self_weight
        if not isinstance(self_weight, float | int):
            if self_weight.keys() != {"default"}:
                raise ExperimentError("a design keeps only a common self-weight; set alpha.self_weight to a number")
            self_weight = self_weight["default"]
        grid = grid._replace(self_weights=[self_weight])
    return grid._replace(sizes=[ready.experiment.play.samples]) if wish.keeps_samples else grid


def _shortlist(game: Game, grid: Grid, target: float, wish: Wish) -> list[Candidate]:
    """Returns the candidates that are worth a forecast, the most promising first."""
    rows = np.array([spec.rows for spec in specs_of(game)], np.float64)
    found = [one for links in _graphs(game, grid.mixing, rows, wish) for one in grid.on_links(links, rows, target)]
    reaching = front([one for one in found if one.distance <= target], target)
    if not reaching:
        return [min(found, key=lambda one: one.distance)]
    if wish.objective == "bytes":
        reaching.sort(key=lambda one: one.rounds * one.rows_per_round)
    # The forecast of a network, or of unlike models, may need more than these rounds predict.
    safer = []
    plain = shares_of((reaching[0].shares.toarray() > 0) & ~np.eye(len(rows), dtype=bool), rows)
    for shares, nearer in product((reaching[0].shares, plain), (MARGIN * target, MARGIN**3 * target)):
        safer += [one for one in grid.candidates(shares, nearer) if one.distance <= nearer]
    safer.sort(key=lambda one: one.rounds * one.rows_per_round if wish.objective == "bytes" else one.rounds)
    best = reaching[0]
    larger = [best._replace(samples=size) for size in grid.sizes if size > best.samples][:9:3]
    shortlist = [best, *safer[:1], *larger, *reaching[1:], *safer[1:]]
    return shortlist[: min(max(_FORECAST_PLAYERS // len(rows), 2), 16)]


def _graphs(game: Game, mixing: Mixing, rows: Array, wish: Wish) -> Iterator[Links]:
    """Yields the senders of each player, `[N, N]`, in each graph that is tried."""
    count = len(rows)
    allowed = np.asarray(listening_matrix(game.graph) > 0) if wish.is_restricted else ~np.eye(count, dtype=bool)
    is_complete = not wish.is_restricted
    if (useful := allowed & _shares_features(game)).any() and useful.sum() < allowed.sum():
        allowed, is_complete = useful, False
    if not allowed.any():
        raise NoForecastError("the given graph has no edge to choose from")
    widest = int(max(allowed.sum(axis=0).max(), allowed.sum(axis=1).max()))
    limit = min(wish.max_neighbours or widest, widest)
    if limit == widest and (not is_complete or count <= _MOST_COMPLETE):
        yield allowed
    offsets = mixing.offsets * (rows / rows.mean())[:, None]  # Players weight their senders by their rows.
    degrees = sorted({min(degree, limit) for degree in _DEGREES})
    for degree in degrees if count <= _MOST_COMPLETE else degrees[-1:]:
        yield (links := assigned_links(offsets, degree, allowed))
        if degree == 1 and not is_complete:
            yield assigned_links(offsets, degree, one_way(allowed))
        if 1 < degree < widest and links.any():
            yield links_for_two_rounds(links, offsets, allowed)
    if is_complete and count <= _MOST_COMPLETE:
        yield from usual_links(count, degrees[-1])


def _shares_features(game: Game) -> Links:
    """Returns whether each player would receive more than the label from each other one, `[N, N]`."""
    specs = specs_of(game)
    names = {name for spec in specs for name in spec.variables.names} - {spec.label for spec in specs}
    has = np.array([[name in spec.variables for name in names] for spec in specs], np.float32)
    return np.asarray(has @ has.T > 0)


def _forecast(ready: Prepared, means: Array, candidate: Candidate, target: float) -> _Played:
    given = cast("Game", ready.game)
    graph = _graph_of(candidate.shares, candidate.self_weight, given.players)
    graph.add_nodes_from(given.graph.nodes(data=True))
    sized = {player: replace(spec, samples=candidate.samples) for player, spec in given.specs.items()}
    game = Game(graph, sized, anchored=given.anchored)
    experiment = ready.experiment
    run = expected_run(
        game,
        expected_linear_game(game, means),
        ready.engine,
        seed=experiment.seed,
        moves=max(experiment.play.moves, candidate.rounds),
        enough=(candidate.rounds, target if candidate.distance <= target else candidate.distance / MARGIN),
    )
    return _Played(candidate, game, run)


def _graph_of(shares: csr_array, self_weight: float, players: Sequence[Hashable]) -> DiGraph:
    alpha = csr_array((1 - self_weight) * shares + self_weight * csr_array(np.eye(len(players)))).tocoo()
    graph: DiGraph = nx.empty_graph(players, nx.DiGraph)
    edges = zip(alpha.col.tolist(), alpha.row.tolist(), alpha.data.tolist(), strict=True)
    graph.add_weighted_edges_from(((players[j], players[i], weight) for j, i, weight in edges), "alpha")
    keep_company(graph, isolated_players(graph))
    return graph


def _rank(run: ExpectedRun, target: float, objective: Objective) -> tuple[float, ...]:
    """Returns the sort key of a forecast. Those that miss the target follow the others, the nearest first."""
    record = run.record_at(Target(target))
    if record is None:
        return np.inf, run.pooled_curve[-1]
    if objective == "bytes":
        return run.bytes[record], run.times[record]
    return run.times[record], run.pooled_curve[record] > MARGIN * target, run.bytes[record]


def _summary(candidate: Candidate, graph: DiGraph, wish: Wish) -> str:
    own = candidate.self_weight + (1 - candidate.self_weight) * candidate.shares.diagonal()
    weights = " to ".join(dict.fromkeys(f"{value:.2f}" for value in (own.min(), own.max())))
    text = (
        f"Each site receives from at most {senders_of(candidate.shares).max()} of the others, with a self-weight of "
        f"{weights} and {candidate.samples:,} rows in a message."
    )
    if (parts := nx.number_weakly_connected_components(graph)) > 1:
        text += f" The graph has {parts} separate parts; a higher limit on neighbours, or more edges, may join them."
    elif wish.max_neighbours is None and not wish.is_restricted and len(graph) > 2:
        text += " Without a limit on neighbours, a dense graph with small messages is hard to beat."
    return text


def wish_of(given: Mapping[str, Any], **arguments: Any) -> Wish:
    """Returns the `Wish` with these arguments, given the nested keys that the user's settings name."""
    if unused := {"scheme", "edges"} & given.get("alpha", {}).keys():
        raise ExperimentError(f"a design chooses the weights of the edges; leave alpha.{min(unused)} out")
    keeps_self_weight = "self_weight" in given.get("alpha", {})
    return Wish(keeps_self_weight=keeps_self_weight, keeps_samples="samples" in given.get("play", {}), **arguments)
