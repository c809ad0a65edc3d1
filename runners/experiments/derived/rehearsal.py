"""The bytes and the simulated time that a run will use, from a rehearsal in which no model is trained."""

import math
from collections.abc import Hashable, Mapping
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple, final

import numpy as np

from ....agents.models.describing.description import class_count
from ....games import Game
from ....games.checks.balancing import balanced_classes
from ....games.exchange.settings import Exchange
from ....games.exchange.tagged_rows import most_tag_bytes
from ....games.messages.encoding import message_bytes
from ....topology.graph import used_edges
from ...convergence.reference.stubs import stub_game
from ...engines.base import BaseEngine, StandIn
from ...engines.cluster.engine import Cluster
from ...engines.local.engine import Virtual
from ...engines.measurements import Measurements
from ...network.settings import Network
from ..experiment import Experiment
from ..sections.model.entries import own_message_sizes

_REAL_TIME_MARGIN = 1.25
"""The factor on the bytes of asynchronous play in real time, whose moves a rehearsal only imitates."""

_COUNT_MARGIN = 2
"""The factor by which a generated count may exceed the largest private one."""

_ANY_COUNT = 2**32 - 1
"""The largest count that is assumed if the private rows must not be read."""


class _Measured(NamedTuple):
    moves: float
    messages: int
    seconds: float


@final
class Rehearsal:
    """Plays the schedule of a run with trivial players, whose messages are charged the size of the real ones.

    The graph, the gossip policy, the network and the seed are those of the run, and so are the messages that arrive and
    their times. Every message is assumed to be as large as the largest.

    Arguments:
        examples: the examples on which a player's personal network trains in each move, for those that have one.
        horizon: the number of moves after which the next measurement ends the rehearsal.
    """

    def __init__(
        self, experiment: Experiment, game: Game, engine: BaseEngine, examples: Mapping[Hashable, int], horizon: int
    ) -> None:
        self._experiment = experiment
        self._game = game
        self._examples = examples
        self._horizon = horizon
        self._time_limit = engine.traits.time_limit
        self._trivial_game = stub_game(game, StandIn(engine))
        stand_in = engine.stand_in(self._trivial_game)
        assert stand_in is not None  # Settings are derived only on the engines that have one.
        self._stand_in = stand_in
        is_imitated = isinstance(engine, Cluster) and not engine.traits.simulated and engine.mode == "asynchronous"
        self._margin = _REAL_TIME_MARGIN if is_imitated else 1.0
        self._played: dict[tuple[int, float], list[_Measured]] = {}

    def use(self, moves: int, rows: int, after: int) -> tuple[float, float]:
        """Returns the bytes that a run of this length and message size has delivered, and its simulated time.

        Both are taken at its first measurement from move `after` on.
        """
        size = math.ceil(self._experiment.network.message_size or self._message_bytes(rows))
        key = (moves, size if self._stand_in.sizes_matter else 0)
        if key not in self._played:
            self._played[key] = self._play(moves, size)
        measurements = self._played[key]
        found = next((one for one in measurements if one.moves >= after), measurements[-1])
        return found.messages * size * self._margin, found.seconds

    def _play(self, moves: int, size: int) -> list[_Measured]:
        play = self._experiment.play
        engine = self._stand_in.engine
        if self._margin == 1:  # In real time, `every` counts seconds.
            engine = engine.with_options(every=play.every or 1)
        if isinstance(engine, Virtual):
            engine = replace(engine, network=self._network(engine.network, size), time_limit=self._time_limit)
        measurements = Measurements(count=play.measurements, baseline=False)
        found = []
        for observed in engine(self._trivial_game, seed=self._experiment.seed, moves=moves, measurements=measurements):
            if observed.has_measurement:
                found.append(_Measured(observed.time, observed.messages, observed.simulated_time or 0.0))
                if observed.time >= self._horizon:
                    break
        return found

    def _network(self, network: Network | None, size: int) -> Network:
        """Returns the network with messages of this size, and with slower players in place of personal training."""
        network = network or Network()
        speed = dict(network.speed)
        for player, examples in self._examples.items():
            work = 1 + examples * (network.example_time or 0.0) / network.compute.average
            speed[player] = speed.get(player, 1.0) / work
        return replace(network, speed=speed, example_time=None, message_size=network.message_size or size)

    def _message_bytes(self, rows: int) -> int:
        rows = max([rows, *own_message_sizes(self._experiment.model)])
        specs = self._game.specs.values()
        encoding = self._experiment.gossip.encoding
        edges = used_edges(self._game.graph)
        spaces = {self._game.edge_space(j, i) for j, i in edges} or {spec.variables for spec in specs}
        size = max(message_bytes(space, rows, encoding, largest_count=self._largest_count) for space in spaces)
        if Exchange.of(self._experiment.play.exchange) is None:
            return size + np.dtype(np.float64).itemsize * max(map(balanced_classes, specs))
        classes = max(map(class_count, specs))
        return size + max(most_tag_bytes(space, rows, encoding, len(specs), classes) for space in spaces)

    @cached_property
    def _largest_count(self) -> int:
        if self._experiment.privacy.has_budget:
            return _ANY_COUNT
        parts = [part for spec in self._game.specs.values() for part in spec.parts]
        counts = [part[v.name] for part in parts for v in part.space if v.kind == "count"]
        return _COUNT_MARGIN * max((int(values.max(initial=0)) for values in counts), default=0)
