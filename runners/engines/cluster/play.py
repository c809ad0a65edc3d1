"""The driver of the Ray engine.

In asynchronous play, a supervisor observes the actors while they gossip. In synchronous play, the supervisor calls the
actors for each phase of a round. In simulated time, the scheduler of `virtual` directs them; see `simulated`.

Ray starts only after the data is prepared, because the data decides the engine and the number of processes, and because
OpenBLAS can hang if its process forks during a computation. An actor uses one BLAS thread for each whole CPU that it
requests, and at least one. Secret privacy releases that take more than a few seconds are drawn in Ray tasks.

Each player is finished in its own process, and the driver gets numbers and generated rows. With a run directory and
more than 200 players, it gets all generated rows of the first 20 players, and about 20,000 of the others.

If a process cannot keep up in real time, newer messages replace waiting ones. A run without a replay then gets no
predicted rate if it made less than half of the requested moves.
"""

import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from functools import partial
from typing import Literal

import ray

from ....agents.parts import require_parts
from ....agents.releases.secret import draws_secret_noise_in_play
from ....games import Game
from ....topology import GraphSequence, require_name
from ...network.settings import Network, edges_of
from ..local.loop import Timetable, require_times
from ..local.simulation import Simulation
from ..local.waiting import Mode, require_mode
from ..measurements import Measurements
from ..observation import Observation, require_whole
from ..pause import Pause
from ..usage import checked, is_simulated
from .capacity import estimate_start, require_room
from .deployment import Deployment, as_saved, packed
from .driver.actors import ActorPool
from .driver.layout import Layout
from .driver.rounds import SynchronousPlay
from .driver.supervisor import Supervisor
from .gpus.gpu_use import gpu_devices, gpu_notes, provide_gpu, require_numbered_gpus, with_needed_gpus, with_shared_gpus
from .idle import IdleActors, end_idle_actors
from .nodes import SHARED_GPU, Node, Request, StartEstimate
from .placement import find_shortage
from .provisioning import provide
from .ray_internals import warnings_of_ray
from .session import RAY_START_S, nodes_to_start, ray_session
from .simulated.run import SimulatedRun, require_resumable

_INTERVAL_S, _INTERVAL_PER_PLAYER_S = 0.1, 5e-4
"""The minimum and the per-player value of the default interval between observations, in seconds.

In asynchronous play, the interval is the per-player value times the number of players, but at least the minimum.
"""

_INTERVAL_MOVES, _LONGEST_PER_PLAYER_S = 0.1, 5e-3
"""If moves are slow, the default interval grows to this share of a move, but not beyond these seconds per player."""


@checked("ray")
def cluster(
    game: Game,
    *,
    seed: int,
    moves: int,
    every: float | None = None,
    measurements: Measurements | None = None,
    keep_states: bool = False,
    mode: Mode = "asynchronous",
    graphs: GraphSequence | None = None,
    deployment: Deployment | None = None,
    network: Network | None = None,
    deadline: float | None = None,
    time_limit: float | None = None,
    clock: Literal["auto", "simulated", "real"] = "auto",
) -> Iterator[Observation | Pause]:
    """Plays a game in Ray actors, in real or in simulated time.

    In simulated time, `seed`, `moves`, `every`, `mode` and `graphs` have the same meaning as for `virtual`, and give
    its observations. The following descriptions of these arguments apply to real time.

    Arguments:
        seed: the seed of all random streams. Synchronous play gives exactly the same states as the engine `rounds`.
            Asynchronous play also depends on the timing of the machine.
        moves: the number of rounds, or of each player's moves. A player makes none for the time of its absence.
        every: the interval between observations. In synchronous play it is in rounds, and the default is 1. In
            asynchronous play it is in seconds, and the default is the larger of 0.1 s and 0.5 ms per player. It
            grows up to 5 ms per player while that is less than a tenth of a move.
        measurements: the metrics to compute for the players, and when to compute them.
        keep_states: whether the last observation holds the players' states.
        mode: `asynchronous` gossip or `synchronous` rounds.
        graphs: a sequence of graphs in which players may join and leave, with times in moves.
        deployment: the placement of the actors, the players per actor, their move rate, and the failure policy. By
            default the actors use the open Ray session or start a session on this machine, and a failure ends the run.
        network, deadline, time_limit: as for `virtual`.
        clock: `simulated`, `real`, or `auto` for real time unless another argument needs simulated time.

    Yields:
        An observation before the first move, one at each interval of `every`, and one at the end.

    Raises:
        ModelError: a model failed; the other players are stopped.
        StartError: the actors did not start.
        PlayerLostError: a player's process died.
        StallError: a player did not move within the timeout `patience`.
        StoreError: an actor could not save a checkpoint, or could not read the one to roll back to.
        TooLargeError: the cluster cannot provide the requested resources, or has no room for so many processes.
        ValueError: `moves` is not a whole number of at least 1. In synchronous play, the same is required of `every`.
    """
    require_parts(game)
    deployment = deployment or Deployment()
    simulated = is_simulated(clock, mode, network, deadline, time_limit)
    if draws_secret_noise_in_play(game) and (simulated or mode == "synchronous"):
        deployment = replace(deployment, restarts=0)  # A rollback would repeat moves without charging them.
    measurements = measurements or Measurements()
    if simulated or deployment.persistence._wanted is not None:  # Rounds that can pause need the scheduler too.
        timetable = Timetable(moves, 1.0 if every is None else every, measurements, keep_states, time_limit)
        require_times(moves, timetable.every, time_limit, mode)
        require_mode(mode, deadline, changing=graphs is not None)
        network = network or Network()
        mode = mode if simulated else "asynchronous"  # As in `rounds`, all clocks tick together.
        simulation = partial(Simulation, game, seed, network, graphs, timed=simulated, mode=mode, deadline=deadline)
        yield from _in_simulated_time(game, seed, deployment, graphs, simulation, timetable)
        return

    require_name("mode", mode, ("asynchronous", "synchronous"))
    synchronous = mode == "synchronous"
    require_whole(moves=moves, every=(every or 1) if synchronous else 1)
    with (
        _provided(game, deployment, moves, graphs) as deployment,
        ActorPool(Layout(game, seed, deployment, graphs, synchronous=synchronous, moves=moves)) as pool,
    ):
        supervisor = Supervisor(pool, measurements, moves, keep_states=keep_states)
        with warnings_of_ray(supervisor.journal.warned):
            supervisor.start()
            if synchronous:
                yield from SynchronousPlay(supervisor, deployment, moves, int(every or 1))
            else:
                yield from _asynchronously(supervisor, deployment, moves, every)


def _in_simulated_time(
    game: Game,
    seed: int,
    deployment: Deployment,
    graphs: GraphSequence | None,
    new_simulation: Callable[..., Simulation],
    timetable: Timetable,
) -> Iterator[Observation | Pause]:
    resume = deployment.persistence.resume
    if resume is not None:
        require_resumable(resume, timetable.moves)
    # The actors are placed as for a new run, because each can load its players from any checkpoint.
    deployment = replace(deployment, rate=None, persistence=replace(deployment.persistence, resume=None))
    edges = () if graphs is None else edges_of(game, graphs)
    while True:
        with ExitStack() as stack:
            fitted = stack.enter_context(_provided(game, deployment, timetable.moves))
            pool = stack.enter_context(ActorPool(Layout(game, seed, fitted, simulated=True, edges=edges)))
            for stop in stack.enter_context(closing(iter(SimulatedRun(pool, new_simulation, timetable, resume)))):
                if isinstance(stop, Observation):
                    yield stop
                    continue
                idle = IdleActors(stop, game.players, stack.close)
                with idle.waiting() as pause:
                    yield pause
                if idle.state is not None:
                    resume = {"simulation": idle.state}
                    break
            else:
                return


@contextmanager
def _provided(
    game: Game, deployment: Deployment, moves: int, graphs: GraphSequence | None = None
) -> Iterator[Deployment]:
    """Opens a Ray session with room for the actors, and yields the deployment that is fitted to its nodes."""
    end_idle_actors()
    if deployment.on_failure == "restart" and deployment.storage is None and deployment.persistence._wanted is None:
        raise ValueError(
            "on_failure is restart, but there is no storage for checkpoints; set the deployment's storage, or use fail"
        )
    deployment = replace(deployment, run=deployment.run or f"run-{uuid.uuid4().hex[:12]}")
    devices = gpu_devices(game)
    deployment = with_needed_gpus(as_saved(deployment), devices)
    needs_shared_gpu = bool(deployment._gpu_sharers)
    absent = frozenset() if graphs is None else graphs.absent_at((deployment.persistence.resume or {}).get("time", 0))
    needed = deployment.needed(game.players, absent)
    local = nodes_to_start(deployment)
    # The CPUs of this machine are known without Ray. If they suffice, the start cost is reported before Ray starts.
    early = bool(local) and find_shortage(needed, local) is None
    if early:
        deployment = with_shared_gpus(deployment, devices, game.players, local)
        deployment, estimate = _announced(deployment, game, moves, local, RAY_START_S)
    with ray_session(_with_needed_workers(deployment, estimate.processes, local[0]) if early else deployment):
        if needs_shared_gpu:
            provide_gpu(deployment, Request(gpus=SHARED_GPU), private=bool(local))
        there = provide(needed, deployment.wanted(game.players), deployment, private=bool(local))
        deployment = with_shared_gpus(deployment, devices, game.players, there)
        require_numbered_gpus(deployment, devices, there)
        if not early:
            deployment, estimate = _announced(deployment, game, moves, there)
        if not deployment.oversubscribe:
            require_room(estimate, ray.cluster_resources())
        for note in gpu_notes(game, deployment, there):
            deployment.persistence.say(note)
        yield deployment


def _with_needed_workers(deployment: Deployment, processes: int, machine: Node) -> Deployment:
    """Gives a local Ray no more CPUs than the actors use, because it starts a worker process for each CPU."""
    if deployment.workers is not None or deployment.cpus is not None or deployment.players:
        return deployment
    return replace(deployment, workers=min(processes, int(machine.cpus)))


def _announced(
    deployment: Deployment, game: Game, moves: int, there: Sequence[Node], more_seconds: float = 0.0
) -> tuple[Deployment, StartEstimate]:
    """Chooses `players_per_actor` to fit the nodes in `there`, and returns the deployment with that value.

    It also reports and returns the estimated memory and time that are needed to start the actors.
    """
    deployment = packed(deployment, game, there)
    estimate = estimate_start(game, deployment, max(1.0, sum(node.cpus for node in there)), moves)
    estimate = replace(estimate, seconds=estimate.seconds + more_seconds)
    deployment.persistence.say(f"starting {estimate}")
    return deployment, estimate


def _asynchronously(
    supervisor: Supervisor, deployment: Deployment, moves: int, every: float | None
) -> Iterator[Observation]:
    """Plays asynchronously, and yields an observation every `every` seconds or at the default interval."""
    on_observation = deployment.persistence.on_observation
    players = len(supervisor.counts.moves)
    pause = every or _default_interval(players, 0.0)

    def wait() -> None:
        until = time.monotonic() + pause
        while (left := until - time.monotonic()) > 0 and not deployment.persistence.stop_requested():
            time.sleep(min(left, _INTERVAL_S))

    if deployment.persistence.resume is None:
        supervisor.poll()
        yield supervisor.observe(first=True)
        supervisor.introduce()
    else:
        supervisor.introduce()
        while not supervisor.has_caught_up():
            wait()
            on_observation(supervisor.save_and_stop)
        supervisor.follow(thorough=True)
        if supervisor.counts.time < moves:
            yield supervisor.observe()
    while True:
        before = supervisor.counts.time
        wait()
        supervisor.follow(thorough=False)
        if supervisor.counts.time >= moves and supervisor.has_finished:
            break
        if not every and supervisor.counts.time > before:
            # The interval at most doubles, because a checkpoint or a restart slows the players only briefly.
            pause = min(2 * pause, _default_interval(players, pause / (supervisor.counts.time - before)))
        if supervisor.counts.time < moves:  # Otherwise a player is repeating moves after a rollback.
            yield supervisor.observe()
        on_observation(supervisor.save_and_stop)
    supervisor.call("stop")
    supervisor.save(last=True)  # the run may be resumed
    supervisor.poll()
    yield supervisor.observe(last=True)


def _default_interval(players: int, move_seconds: float) -> float:
    """Returns the seconds between observations, given those in which each player moves once.

    >>> _default_interval(10, 60.0), _default_interval(1000, 1.0), _default_interval(1000, 20.0)
    (0.1, 0.5, 2.0)
    """
    of_moves = min(_INTERVAL_MOVES * move_seconds, _LONGEST_PER_PLAYER_S * players)
    return max(_INTERVAL_S, _INTERVAL_PER_PLAYER_S * players, of_moves)
