"""Divides the players of a game among Ray actors on this machine, if that is faster than one process."""

import math
from bisect import bisect_right
from dataclasses import dataclass

from ....games import Game
from ....topology._support.machine_limits import free_memory, usable_cpus
from ...engines.cluster.capacity import estimate_start
from ...engines.cluster.deployment import Deployment
from ..experiment import Experiment
from .work import player_seconds

START_SECONDS = 10.0
"""The time that Ray needs to start, with the imports of its actors. Using it must save at least as much again."""

LEAST_SECONDS = 40.0
"""The estimated work below which a game stays in one process on any machine, because the estimate is rough."""

LEAST_PROCESS_SECONDS = 2.0
"""The work that justifies a further process."""

_HEADROOM = 1.6
"""The factor on the estimated memory, which may be too low, and here lacks the messages that a run keeps for audits."""


@dataclass(frozen=True)
class Machine:
    """The number of `cpus` that a run may use, and the free `memory` in bytes, or None if that is unknown."""

    cpus: int
    memory: int | None

    @staticmethod
    def here() -> "Machine":
        """Returns this machine, within the limits of this process."""
        return Machine(usable_cpus(), free_memory())


@dataclass(frozen=True)
class Division:
    """Players in Ray actors.

    Arguments:
        processes: the number of actors.
        players_per_actor: the largest number of players in one actor.
        seconds: the estimated CPU time of all players.
    """

    processes: int
    players_per_actor: int
    seconds: float


@dataclass(frozen=True)
class OneProcess:
    """The decision against Ray. Its `reason` is a clause that can follow "because"."""

    reason: str


def divide_players(experiment: Experiment, game: Game, machine: Machine) -> Division | OneProcess:
    """Chooses at most one process per CPU for a game whose cost is known."""
    costs = player_seconds(experiment, game)
    seconds = sum(costs)
    if seconds < LEAST_SECONDS:
        return OneProcess("the game is too small to gain from more")
    if machine.cpus < 2:
        return OneProcess("only one CPU is available")
    players = len(costs)
    room = _processes_in_memory(experiment, game, machine)
    if room < min(2, players):
        return OneProcess("the free memory is too small for more")
    most = max(1, min(machine.cpus, room, int(seconds / LEAST_PROCESS_SECONDS)))
    share = math.ceil(players / most)
    busiest = max(*costs, seconds * share / players)
    if share == players or seconds - busiest < 2 * START_SECONDS:
        return OneProcess("more would save too little time")
    return Division(math.ceil(players / share), share, seconds)


def _processes_in_memory(experiment: Experiment, game: Game, machine: Machine) -> int:
    """Returns the number of actors, up to one per CPU, for which the memory suffices."""
    players = len(game.players)
    if machine.memory is None:
        return players

    def needed(processes: int) -> int:
        deployment = Deployment(players_per_actor=math.ceil(players / processes))
        return int(_HEADROOM * estimate_start(game, deployment, 1.0, experiment.play.moves).memory)

    return bisect_right(range(1, machine.cpus + 1), machine.memory, key=needed)
