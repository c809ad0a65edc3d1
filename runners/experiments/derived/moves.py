"""The derived length of a run, and the interval between its records."""

import math
from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, replace
from statistics import median_low
from typing import Any

import networkx as nx
import numpy as np
from numpy.typing import NDArray
from scipy.sparse.csgraph import dijkstra

from ....agents.models.describing.description import class_shares_of
from ....games import Game, PlayerSpec
from ....games.embedding.choice import uncompared_variables
from ....games.model_traits import ModelTags
from ....games.peer_sampling import SAMPLERS
from ....games.specs.task import has_timed_training
from ....topology.graph import used_edges
from ..capabilities import simulates_time
from ..experiment import Experiment, has_auto_moves
from ..sections.section import given

SPARE_MOVES = 1
"""The moves that follow the arrival of the most distant player's classes."""

ASYNCHRONOUS_SLOWDOWN = 2
"""The factor by which a hop may take longer without rounds, because a message can just miss its receiver's move."""

ASYNCHRONOUS_SPARE_MOVES = 4
"""Further moves without rounds, for the players whose clocks are late."""

SPARE_DEVIATIONS = 4
"""The margin for a fan-out and for message loss, in standard deviations of the number of exchanges."""

ENOUGH_PLAYERS, ENOUGH_ROWS = 20, 50
"""The players, and the private rows of each class, beyond which distant players add little."""

FEWEST_SHORTENED = 3
"""The number of moves below which no run is shortened for that reason."""

_PREDICTABLE = frozenset(
    {"compute", "example_time", "latency", "loss", "duplication", "ordered", "read_at", "in_seconds", "message_size"}
)
"""The keys of `network` that have no effect on the number of moves, or whose effect is estimated here."""

_DELAYS = frozenset({"speed", "bandwidth", "uplink", "downlink", "sites"})
"""The keys of `network` that only make a round longer."""


_MOST_SOURCES = 200
"""In a graph with more players than this, distances are measured only from an evenly spaced sample of them."""

_STEPS_PER_RECORD = 50
"""The gradient steps between two records. A record costs about as much as one step of a small network."""

_FEWEST_RECORDS = 50
"""The records that remain for the curves and the verdict of a run."""


@dataclass(frozen=True)
class Reach:
    """How far and how widely messages travel along the edges with a positive weight.

    Arguments:
        hops: the longest finite distance between two players, which is the diameter of a connected graph.
        senders: the largest number of players from which one player receives.
        receivers: the largest number of players to which one player sends.
        usual_senders: the median number of players from which a receiver receives.
    """

    hops: int
    senders: int
    receivers: int
    usual_senders: int

    @staticmethod
    def of(graph: Any) -> Reach:
        """Measures a graph with weights α."""
        used = nx.DiGraph(used_edges(graph))
        if not used:
            return Reach(hops=0, senders=0, receivers=0, usual_senders=0)
        sources = np.array(_sampled(range(len(used))))
        distances = dijkstra(nx.to_scipy_sparse_array(used, format="lil"), indices=sources)
        return Reach(
            hops=int(distances[np.isfinite(distances)].max()),
            senders=max(map(len, used.pred.values())),
            receivers=max(map(len, used.succ.values())),
            usual_senders=median_low(len(senders) for senders in used.pred.values() if senders),
        )


def moves_needed(experiment: Experiment, reach: Reach, players: Sequence[PlayerSpec]) -> int | None:
    """Returns the length of the run, or None to keep the default."""
    crossing = crossing_moves(experiment, reach, players)
    if crossing is None:
        return None
    moves = max(crossing + SPARE_MOVES, moves_for_records(experiment))
    limit = max(experiment.play.moves, reach.hops + SPARE_MOVES)
    return min(moves, limit)


def fewest_automatic_moves(experiment: Experiment, game: Game) -> int | None:
    """Returns the moves in which black-box players receive the classes and variables that they lack.

    If the timing is unpredictable, this is a rough estimate for the classes, and None if the distance leaves out a
    variable, because nothing else then shows how long that takes.
    """
    reach = Reach.of(game.graph)
    lacks_variables = bool(uncompared_variables(game))
    if not lacks_variables:
        reach = paying_reach(experiment, reach, game.graph, game.specs)
    crossing = crossing_moves(experiment, reach, list(game.specs.values()))
    if crossing is not None:
        return crossing + SPARE_MOVES
    if lacks_variables or experiment.network.loss >= 1:
        return None
    return math.ceil(_crossing_time(experiment, reach)) + SPARE_MOVES


def paying_reach(experiment: Experiment, reach: Reach, graph: Any, specs: Mapping[Hashable, PlayerSpec]) -> Reach:
    """Returns the reach without the hops that do not pay for a generator that is refitted in each move.

    Distant players have little weight, so they matter only for classes that nearer ones lack.
    """
    if len(specs) <= ENOUGH_PLAYERS or experiment.privacy.has_budget or len({s.label for s in specs.values()}) > 1:
        return reach
    holdings = {}
    for player, spec in specs.items():
        if (shares := class_shares_of(spec)) is None:
            return reach
        holdings[player] = np.r_[1, np.rint(spec.rows * shares)]
    if len({len(one) for one in holdings.values()}) > 1:
        return reach
    wanted = np.sum(list(holdings.values()), axis=0).clip(max=ENOUGH_ROWS)
    wanted[0] = ENOUGH_PLAYERS
    moves = _hops_to_collect(graph, holdings, wanted)
    if moves is None:
        return reach
    return replace(reach, hops=min(reach.hops, max(moves, FEWEST_SHORTENED) - SPARE_MOVES))


def crossing_moves(experiment: Experiment, reach: Reach, players: Sequence[PlayerSpec]) -> int | None:
    """Returns the moves in which every player's classes cross the graph, or None if later moves may matter as much."""
    if _has_timetable(experiment) or not _has_predictable_delivery(experiment):
        return None
    if not experiment.alpha.anchored or any(map(_evolves, players)):
        return None
    has_longer_moves = experiment.network.example_time is not None and any(map(has_timed_training, players))
    if has_longer_moves and not waits_for_messages(experiment):  # The length of a move then depends on the network.
        return None
    return math.ceil(_crossing_time(experiment, reach))


def moves_for_records(experiment: Experiment) -> int:
    """Returns the fewest moves that leave room for the experiment's measurements and for one record."""
    return max(experiment.play.measurements - 1, math.ceil(experiment.play.every or 1))


def plans_steps(experiment: Experiment, tags: ModelTags) -> bool:
    """Returns whether a model was built to spend a privacy budget on the steps of a run of the general length."""
    return tags.privacy == "steps" and experiment.privacy.has_budget


def record_interval(experiment: Experiment, players: Sequence[PlayerSpec], moves: int) -> int | None:
    """Returns a longer `play.every` if all models take few gradient steps in a move, and otherwise None.

    `moves` is the length of the run, which must not be automatic or have a time limit.
    """
    play = experiment.play
    steps = [spec.traits.steps_per_move or 0 for spec in players if spec.traits is not None]
    if not all(steps) or has_auto_moves(experiment) or play.time_limit is not None or counts_seconds(experiment):
        return None
    records = max(_FEWEST_RECORDS, play.measurements)  # Measurements are taken at records.
    every = min(math.ceil(_STEPS_PER_RECORD / max(steps)), moves // records)
    return every if every > 1 else None


def counts_seconds(experiment: Experiment) -> bool:
    """Returns whether `play.every` counts seconds, as it does in asynchronous play in real time."""
    play = experiment.play
    return play.runner == "ray" and play.mode == "asynchronous" and not simulates_time(experiment)


def waits_for_messages(experiment: Experiment) -> bool:
    """Returns whether the players move in rounds that wait for all messages."""
    play = experiment.play
    has_rounds = play.runner == "rounds" or play.mode != "asynchronous"
    return has_rounds and play.deadline is None


def _crossing_time(experiment: Experiment, reach: Reach) -> float:
    """Returns the number of moves in which rows travel along the longest path, with a margin for chance."""
    gossip = experiment.gossip
    network = experiment.network
    hops = min(reach.hops, 1) if gossip.every is None else reach.hops
    trips = 1 if gossip.pushes else 2  # A pull needs a request and a reply.
    delivery = (1 - network.loss) ** trips
    if gossip.fan_out is not None:
        delivery *= gossip.fan_out / max(reach.senders, reach.receivers, gossip.fan_out)
    # The number of exchanges until `hops` of them have succeeded has a negative binomial distribution.
    exchanges = (hops + SPARE_DEVIATIONS * math.sqrt(hops * (1 - delivery))) / delivery
    moves = trips * exchanges * (gossip.every or 1)
    if waits_for_messages(experiment):
        return moves
    delay = network.latency.mean / network.compute.mean
    if _has_regular_clocks(experiment):
        return moves + trips * hops * math.ceil(delay)
    if _has_overlapping_moves(experiment):  # A message waits for the end of one move, and is used by the next.
        moves += hops
    return ASYNCHRONOUS_SLOWDOWN * (moves + trips * hops * delay) + ASYNCHRONOUS_SPARE_MOVES


def _has_overlapping_moves(experiment: Experiment) -> bool:
    """Returns whether asynchronous moves of random length read their messages at their start."""
    network = experiment.network
    is_asynchronous = simulates_time(experiment) and experiment.play.mode == "asynchronous"
    return is_asynchronous and network.read_at == "start" and network.compute.kind != "constant"


def _has_regular_clocks(experiment: Experiment) -> bool:
    """Returns whether all players move at the same times, and all messages take the same time."""
    network = experiment.network
    if not simulates_time(experiment) or network.example_time is not None:
        return False
    return network.compute.kind == network.latency.kind == "constant"


def _has_timetable(experiment: Experiment) -> bool:
    return experiment.changes.kind != "none" or experiment.play.time_limit is not None


def _has_predictable_delivery(experiment: Experiment) -> bool:
    network = experiment.network
    has_own_sampler = experiment.gossip.order not in list(SAMPLERS)
    if has_own_sampler or experiment.play.deadline is not None or not 0 <= network.loss < 1:
        return False
    if waits_for_messages(experiment):
        return given(network).keys() <= _PREDICTABLE | _DELAYS
    has_light_tails = {network.compute.kind, network.latency.kind} <= {"constant", "exponential"}
    return given(network).keys() <= _PREDICTABLE and has_light_tails and network.compute.mean > 0


def _evolves(spec: PlayerSpec) -> bool:
    """Returns whether a player's training rows can keep changing after all classes have arrived."""
    return spec.stream is not None or spec.conduct is not None or spec.gossip.echo > 0 or spec.gossip.keeps.window != 1


def _hops_to_collect(graph: Any, holdings: Mapping[Hashable, NDArray[Any]], wanted: NDArray[Any]) -> int | None:
    """Returns the distance within which the senders of every receiver together hold the `wanted` amounts, or None.

    A receiver counts among its own senders. `holdings` has the amounts of each player, `[k]`.
    """
    towards_senders = nx.DiGraph(used_edges(graph)).reverse(copy=False)
    most = 0
    for player in _sampled(towards_senders):
        collected = np.zeros(len(wanted))
        for hops, layer in enumerate(nx.bfs_layers(towards_senders, [player])):
            collected += np.sum([holdings[one] for one in layer], axis=0)
            if (collected >= wanted).all():
                most = max(most, hops)
                break
        else:
            return None
    return most


def _sampled(players: Collection[Any]) -> list[Any]:
    return list(players)[:: max(math.ceil(len(players) / _MOST_SOURCES), 1)]
