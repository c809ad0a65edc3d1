"""Proposes a graph, its weights and a message size for an experiment, and lets the forecast choose among them."""

import math
from collections.abc import Mapping
from dataclasses import dataclass, replace
from numbers import Integral
from typing import Any, NamedTuple, get_args

import networkx as nx
import numpy as np

from ...agents.garbage import allocating_in_bulk
from ...games import Game
from ...games.families.base import Array
from ...games.game import ROWS_OF, specs_of
from ...games.theory.equilibrium import NoClosedFormError
from ...games.theory.graph_design.candidates import Candidate, Grid, senders_of, shares_of
from ...games.theory.graph_design.goal import Goal, Objective
from ...games.theory.graph_design.links import Links, random_links
from ...games.theory.graph_design.search import Search
from ...topology import listening_matrix
from ...topology.graph import DiGraph, first_names, isolated_players
from ..convergence.forecast.expected_run import Target
from ..convergence.forecast.simulating import NoForecastError
from ..experiments.building import remote_deployment
from ..experiments.experiment import Experiment, ExperimentError, has_auto_moves, with_keys
from ..experiments.prepare import Prepared, prepare_for_forecast, reading
from ..experiments.sections.data.players import names_in
from ..experiments.sections.section import given as given_in
from ..experiments.sections.topology.keys import DEFAULT_SELF_WEIGHT
from ..experiments.tuned_weights import Played, Tuner, require_tunable
from .forecasting import setting_forecast
from .result import Forecast

_MOST_NAMED = 5


@dataclass(frozen=True, eq=False)
class Design:
    """A proposed game. `run_data(data, …, graph=design.graph, settings=design.settings)` plays it.

    Arguments:
        graph: a directed graph of the sites, whose edges and self-loops have the weights `alpha`.
        settings: the given settings, with the size of messages and the length of the run.
        forecast: the forecast of this game.
        summary: sentences on what has been chosen, and on how much its edges and its weights gain.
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
        keeps_self_weight, keeps_samples, keeps_moves: whether the user has given `alpha.self_weight`, `play.samples`
            and `play.moves`.
    """

    objective: Objective = "time"
    max_neighbours: int | None = None
    target_pooled: float | None = None
    is_restricted: bool = False
    keeps_self_weight: bool = False
    keeps_samples: bool = False
    keeps_moves: bool = False


@allocating_in_bulk()
def design_experiment(experiment: Experiment, wish: Wish) -> Design:
    """Returns the design for the players of an experiment. Its settings are only those that it has chosen.

    Raises:
        ExperimentError: the experiment has a setting that a design or a forecast does not cover.
    """
    _require_valid(wish)
    require_tunable(experiment, "a design")
    try:
        with reading(experiment) as reader:
            # The experiment's graph need not have the edges that the network describes.
            ready = prepare_for_forecast(with_keys(experiment, "network", edges=[]), reader)
            ready = replace(ready, experiment=with_keys(ready.experiment, "network", edges=experiment.network.edges))
            deployment = remote_deployment(experiment)
            tuner = Tuner(
                ready.experiment, ready.game, ready.engine, deployment, keeps_self_weight=wish.keeps_self_weight
            )
        grid = tuner.grid(wish.target_pooled, keeps_samples=wish.keeps_samples)
        grid = grid._replace(goal=_goal(ready, wish, grid.goal.target))
        allowed = _allowed_links(tuner.game, wish)
        search = Search(grid, allowed, wish.max_neighbours, _class_shares(tuner.game))
        best = tuner.best(search.candidates(), grid.goal, resizes=True)
        lead = _lead(tuner, grid, allowed, best)
    except (NoForecastError, NoClosedFormError) as error:
        raise ExperimentError(f"no graph can be designed, because {error}") from None

    graph = nx.relabel_nodes(
        best.game.graph, {player: spec.owner or player for player, spec in best.game.specs.items()}
    )
    for _, attributes in graph.nodes(data=True):
        attributes.pop(ROWS_OF, None)
    graph.remove_edges_from([(j, i) for j, i, alpha in graph.edges(data="alpha") if j != i and not alpha])
    settings = {f"gossip.{key}": value for key, value in ready.derived.within("gossip").items()}
    if isolated_players(graph):
        settings["topology.isolated"] = "alone"
    if experiment.network.edges:
        settings["network.edges"] = _edge_settings(ready.experiment, best)
    settings |= {"play.samples": best.candidate.samples, "play.moves": max(len(best.run.times) - 1, 1)}
    if math.isfinite(grid.goal.time_limit) and best.run.record_at(Target(grid.goal.target)) is None:
        settings["play.moves"] += 1  # The time limit ends the run.
    summary = " ".join(filter(None, [_summary(best, graph, wish), lead]))
    unlimited = with_keys(ready.experiment, "play", time_limit=None)  # Unlike other forecasts, this one ends there.
    forecast = setting_forecast(
        replace(ready, experiment=unlimited, game=best.game), best.run, Target(grid.goal.target), {}
    )
    return Design(graph, settings, Forecast((), [replace(forecast, rows=best.candidate.samples)]), summary)


def _require_valid(wish: Wish) -> None:
    limit = wish.max_neighbours
    if wish.objective not in get_args(Objective):
        raise ExperimentError(f"the objective is {wish.objective!r}, expected 'time' or 'bytes'")
    if limit is not None and (isinstance(limit, bool) or not isinstance(limit, Integral) or limit < 1):
        raise ExperimentError(
            f"the largest number of neighbours is {limit!r}, expected a whole number of at least 1; leave it out for "
            "no limit"
        )
    Target.of(None, wish.target_pooled)


def _goal(ready: Prepared, wish: Wish, target: float) -> Goal:
    has_length = wish.keeps_moves and not has_auto_moves(ready.experiment)
    moves = ready.experiment.play.moves if has_length else math.inf
    return Goal(target, wish.objective, moves, ready.engine.traits.time_limit or math.inf)


def _allowed_links(game: Game, wish: Wish) -> Links:
    """Returns the edges that may be used. If possible, each carries more than the label."""
    specs = specs_of(game)
    allowed = np.asarray(listening_matrix(game.graph) > 0) if wish.is_restricted else ~np.eye(len(specs), dtype=bool)
    if not allowed.any():
        raise NoForecastError("the given graph has no edge to choose from")
    names = {name for spec in specs for name in spec.variables.names} - {spec.label for spec in specs}
    has = np.array([[name in spec.variables for name in names] for spec in specs], np.float32)
    useful = allowed & (has @ has.T > 0)
    return np.asarray(useful if useful.any() else allowed)


def _class_shares(game: Game) -> Array:
    """Returns the class shares of each player, which are 0 without labels, `[N, K]`."""
    shares = [spec.class_shares for spec in specs_of(game)]
    counts = {len(own) for own in shares if own is not None}
    if len(counts) != 1:
        return np.zeros((len(shares), 0))
    return np.array([np.zeros(max(counts)) if own is None else own for own in shares])


def _edge_settings(experiment: Experiment, best: Played) -> list[dict[str, Any]]:
    """Returns the entries of `network.edges` that the designed graph still has."""
    edges = experiment.network.edges
    names = names_in(experiment, best.game.players)
    ends = names.of_edges([name for edge in edges for name in (edge.sender, edge.listener)], "network.edges")
    graph = best.game.graph
    kept = [edge for edge in edges if graph.get_edge_data(ends[edge.sender], ends[edge.listener], {}).get("alpha")]
    return [edge.model_dump(mode="json", include={"sender", "listener", *given_in(edge)}) for edge in kept]


def _summary(best: Played, graph: DiGraph, wish: Wish) -> str:
    candidate = best.candidate
    own = candidate.self_weight + (1 - candidate.self_weight) * candidate.shares.diagonal()
    weights = " to ".join(dict.fromkeys(f"{value:.2f}" for value in (own.min(), own.max())))
    text = (
        f"Each site receives from at most {senders_of(candidate.shares).max()} of the others, with a self-weight of "
        f"{weights} and {candidate.samples:,} rows in a message."
    )
    if silent := [site for site in graph if not set(graph.succ[site]) - {site}]:
        text += f" No site receives the rows of {first_names(list(map(str, silent)), _MOST_NAMED)}."
    if (parts := nx.number_weakly_connected_components(graph)) > 1:
        text += f" The graph has {parts} separate parts, which do not learn from each other."
    elif wish.max_neighbours is None and not wish.is_restricted and len(graph) > 2:
        text += " Without a limit on neighbours, a dense graph with small messages is hard to beat."
    return text


def _lead(tuner: Tuner, grid: Grid, allowed: Links, best: Played) -> str:
    """Returns sentences that divide the lead of a design over a plain graph between its weights and its edges."""
    if not best.score.reaches:
        return ""
    links = random_links(int(senders_of(best.candidate.shares).max()), allowed)
    self_weight = grid.self_weights[0] if len(grid.self_weights) == 1 else DEFAULT_SELF_WEIGHT
    untuned = grid._replace(self_weights=[self_weight]).candidates(shares_of(links, np.ones(len(links))))
    equal = _relative_cost(tuner, grid, untuned[0], best)
    tuned: float | None = 1.0
    if not np.array_equal(links, best.candidate.links):
        tuned = _relative_cost(tuner, grid, grid.on_links(links)[0], best)
    tuned = min(filter(None, (tuned, equal)), default=None)

    def needs(cost: float | None) -> str:
        return "misses the target" if cost is None else f"needs {cost:.1f} times the {grid.goal.objective}"

    text = (
        f"A graph of this degree that ignores the data and the network {needs(equal)} with equal weights and a "
        f"self-weight of {self_weight:g}, and {needs(tuned)} with tuned weights."
    )
    if tuned is None:
        return text
    saving = f"{100 * (1 - 1 / tuned):.0f} %" if tuned > 1 else "nothing"
    return f"{text} The chosen edges thus save {saving}."


def _relative_cost(tuner: Tuner, grid: Grid, candidate: Candidate, best: Played) -> float | None:
    """Returns the cost of a candidate over that of the best one, or None if it misses the target."""
    goal = grid.goal
    if not candidate.score.reaches:
        return None
    if not grid.is_thorough:  # A forecast would take longer than the search.
        own, least = (one.cost_at(one.ticks, goal.objective) for one in (candidate, best.candidate))
        return own / least
    costs = []
    for run in (tuner.forecast(candidate, goal, resizes=True).run, best.run):
        if not (arrivals := goal.arrivals(run.pooled_curve)):
            return None
        costs.append(float((run.times if goal.objective == "time" else run.bytes)[arrivals[0]]))
    return costs[0] / costs[1] if costs[1] else 1.0


def follows_graph(key: str) -> bool:
    """Returns whether a setting of a design depends on its edges, so that it replaces the user's value."""
    return key.startswith("topology.") or key == "network.edges"


def wish_of(given: Mapping[str, Any], **arguments: Any) -> Wish:
    """Returns the `Wish` with these arguments, given the nested keys that the user's settings name."""
    if unused := {"scheme", "edges", "target_pooled"} & given.get("alpha", {}).keys():
        raise ExperimentError(f"a design chooses the weights of the edges; leave alpha.{min(unused)} out")
    play = given.get("play", {})
    return Wish(
        keeps_self_weight="self_weight" in given.get("alpha", {}),
        keeps_samples="samples" in play,
        keeps_moves="moves" in play,
        **arguments,
    )
