"""Properties of an experiment's physical network, for the graph generators that design an overlay for it."""

import math
from collections.abc import Hashable
from functools import cached_property
from typing import Any, final

import networkx as nx
import numpy as np

from .....games import Game
from .....games.families.base import Array
from .....games.theory.equilibrium import ClosedForm, NoClosedFormError
from .....games.theory.graph_design.links import Degrees
from .....games.theory.prediction import predict
from ...experiment import Experiment, ExperimentError
from ..network.building import build_network
from .graph import NETWORK_INPUTS, bare_graph, data_inputs, weighted_graph, with_site_names
from .graph_inputs import Specs
from .timing import timing_of

_MOST_ROUNDS = 2_000


def designed_graph(experiment: Experiment, specs: Specs) -> Any:
    """Builds the graph of an experiment, without aggregation weights α.

    If the graph generator needs properties of the players' data or of the physical network, they are computed here.
    """
    needed = [name for name in data_inputs(experiment.topology) if name in NETWORK_INPUTS]
    inputs = _Inputs(experiment, specs) if needed else None
    graph = bare_graph(experiment.topology, specs, {name: getattr(inputs, name) for name in needed})
    return with_site_names(experiment, graph)


@final
class _Inputs:
    """The properties of the physical network that a graph generator can request as arguments.

    Each name in `NETWORK_INPUTS` is an attribute. The values are computed from mean times, and ignore failures.
    """

    def __init__(self, experiment: Experiment, specs: Specs) -> None:
        self._experiment = experiment
        self._specs = specs
        self._players = list[Hashable](with_site_names(experiment, nx.empty_graph(len(specs))))
        network = build_network(experiment, self._players)
        name = experiment.topology.generator
        if network.routes is None:
            raise ExperimentError(f"generator {name!r} needs a physical network; set network.sites.file")
        if network.has_bandwidth and network.message_size is None:
            raise ExperimentError(
                f"generator {name!r} needs the time of a transfer, because the bandwidth is limited; set "
                "network.message_size, such as 5 MB"
            )
        self._timing = timing_of(network, self._players, "neighbours")

    @cached_property
    def delays(self) -> Array:
        """The time to deliver a message between each pair of players, `[N, N]`, if the links are otherwise idle."""
        players = np.arange(len(self._players))
        return self._timing.delays(players, players[:, None], samples=0, degrees=Degrees.equal(len(players), 1))

    def time_to_error(self, graph: Any, error: float) -> tuple[float, float]:
        """Predicts how long the game on `graph` takes to reach `error`, if players wait for their neighbours.

        Returns the predicted time and the predicted noise floor.

        The squared error after a round is modelled as the squared error of noiseless play plus the squared noise floor.
        Player i ends round r at the time t_i(r) = c_i + max(t_i(r − 1), max_j t_j(r − 1) + d_ji), where c_i is its
        compute time and d_ji is the delivery time from player j. This is a recursion in max-plus algebra.
        """
        experiment, sizes = self._experiment, {player: spec.rows for player, spec in self._specs.items()}
        graph = with_site_names(experiment, graph)
        game = Game(weighted_graph(experiment, graph, sizes), self._specs, anchored=experiment.alpha.anchored)
        try:
            closed_form = ClosedForm.of(game)
        except NoClosedFormError as reason:
            raise ExperimentError(f"no time to an error can be predicted: {reason}; use overlay_tree") from None
        floor = predict(game, closed_form=closed_form).noise_floor_rms
        if floor is None:
            raise ExperimentError("no noise floor can be predicted for this game; use overlay_tree")
        senders, receivers = np.nonzero(nx.to_numpy_array(graph, self._players))
        delays = np.full((len(graph), len(graph)), -np.inf)
        delays[senders, receivers] = self._timing.delays(receivers, senders, samples=0)
        np.fill_diagonal(delays, 0.0)
        compute = self._timing.compute.mean(axis=0)
        steps, means, times = [game.specs[p].step for p in game.players], closed_form.start, np.zeros(len(compute))
        for move in range(_MOST_ROUNDS if floor < error else 0):
            if np.mean(closed_form.errors(means) ** 2) + floor**2 <= error**2:
                return float(times.max()), floor
            shares = np.array([step.at(move) for step in steps])[:, None]
            means = means + shares * (closed_form.best_response(means) - means)
            times = compute + (times[:, None] + delays).max(axis=0)
        return math.inf, floor
