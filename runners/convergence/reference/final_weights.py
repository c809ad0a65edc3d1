"""Compares a run that learned its aggregation weights with the equilibrium of the final weights."""

from dataclasses import replace
from itertools import islice

from ....games import Game, GameError, LearnedWeights, predict
from ....games.theory.equilibrium import ClosedForm, NoClosedFormError
from ....topology.graph import DiGraph, isolated_players
from ...engines.observation import PlayerArrays
from ..monitor import Monitor
from .base import Reference


def final_graph(game: Game, monitor: Monitor) -> DiGraph | None:
    """Returns the graph with the last recorded aggregation weights as its α.

    Edges of weight 0 are removed, but a player keeps one edge if it would otherwise become isolated. The result is None
    if the graph changes during the run, or if `learned` is not the only weighting rule in the game.
    """
    rules = [spec.weighting for spec in game.specs.values() if spec.weighting is not None]
    if monitor.reference.changing or not rules or not all(isinstance(rule, LearnedWeights) for rule in rules):
        return None
    graph, last = game.graph.copy(), monitor.shares.last()
    if not last:
        return None
    for player, shares in last.items():
        if not game.specs[player].rows and not any(shares.values()):
            continue  # it has not trained yet, and cannot have a self-weight
        graph.remove_edges_from([(sender, player) for sender in game.graph.pred[player] if not shares.get(sender)])
        graph.add_weighted_edges_from([(j, player, share) for j, share in shares.items() if share > 0], weight="alpha")
        graph.add_edge(player, player, alpha=max(1.0 - sum(shares.values()), 0.0) if game.specs[player].rows else 0.0)
    for player in isolated_players(graph):  # a valid graph gives each player an edge, if only one of weight 0
        edges = (edge for edge in (*game.graph.in_edges(player), *game.graph.out_edges(player)) if edge[0] != edge[1])
        graph.add_edges_from(islice(edges, 1), alpha=0.0)
    return graph


def with_final_weights(game: Game, monitor: Monitor, graph: DiGraph) -> Monitor | None:
    """Returns a new monitor with the records of the run, compared with the equilibrium for the weights of `graph`.

    No convergence rate is predicted, because the early moves had other weights. The result is None if that game has no
    equilibrium in closed form, as for black-box models.
    """
    if any(spec.family is None or spec.model is not None or spec.commons for spec in game.specs.values()):
        return None
    specs = {p: replace(spec, rule=None, gossip=replace(spec.gossip, fan_out=None)) for p, spec in game.specs.items()}
    try:
        final = Game(graph, specs, anchored=False)
        closed_form = ClosedForm.of(final)
        closed_form._require_equilibrium()
    except GameError, NoClosedFormError:  # an attack may need an edge that has been dropped
        return None
    prediction = predict(final, monitor.reference.prediction.schedule, closed_form=closed_form)
    prediction = replace(prediction, rate=None, mode=None, samples_factor=None)
    # The predicted noise floor assumes that every edge is used at every move, which a fan-out prevents.
    if any(spec.gossip.fan_out is not None for spec in game.specs.values()):
        prediction = replace(prediction, floors=None, noise_floor_rms=None)
    reference = Reference("equilibrium", final, prediction, [closed_form], final_weights=True)
    compared = Monitor(reference, mean_outage=monitor.mean_outage)
    compared.shares, compared.measurements = monitor.shares, monitor.measurements
    for record in monitor.trace:
        if (means := PlayerArrays.of(record.players).mean) is None:
            return None
        errors, regrets = closed_form.errors(means), closed_form.regrets(means)
        compared.remember(replace(record, errors=errors, regrets=regrets, totals=None))
    if monitor.last is not None and compared.last is not None and monitor.last.time > compared.last.time:
        compared.last = monitor.last  # thinning has left it out of the trace
    compared.origin, compared.began, compared.newest = monitor.origin, monitor.began, compared.last
    if monitor.origin is not None:
        compared.newest = monitor.newest
    return compared
