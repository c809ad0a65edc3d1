"""Play on Ray: players in actors that gossip directly with each other, asynchronously or in rounds, and survive."""

import contextlib
import json
import math
import time
import uuid
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Literal

import ray

from ....games import Game
from ....topology import GraphSequence
from ....topology.old_names import takes_old
from ...storage.paths import write_whole
from ..observation import Measurements, Observation, require_whole
from .actors import ActorPool
from .deployment import PACKING, Deployment, Layout, Node, estimate_start, require_room
from .errors import PlayerLostError, Rollback
from .session import RAY_START_S, nodes, nodes_to_start, ray_session, warnings_of_ray
from .supervisor import Supervisor

_INTERVAL_S = 0.1

_INTERVAL_PER_PLAYER_S = 5e-4


@takes_old(
    "runners.released.cluster",
    *("rate", "workers", "patience", "source", "resume", "kept", "on_start", "on_observation", "on_checkpoint"),
    looks="measurements",
)
def cluster(
    game: Game,
    *,
    seed: int,
    moves: int,
    every: float | None = None,
    measurements: Measurements | None = None,
    keep_states: bool = False,
    mode: Literal["asynchronous", "synchronous"] = "asynchronous",
    graphs: GraphSequence | None = None,
    deployment: Deployment | None = None,
) -> Iterator[Observation]:
    """Plays in Ray actors. In gossip messages go from one to the other; in rounds this process beats time.

    Arguments:
        seed: of all random streams. Synchronous play gives the very states of `rounds`; asynchronous play depends on
            the timing of the machine as well.
        moves: rounds, or moves per player on average.
        every: rounds between observations (default 1), or seconds for asynchronous play (default 0.1, or half a
            millisecond a player if that is more).
        measurements: when players are looked at closely, and what they are asked.
        keep_states: whether the last observation holds the players' states.
        mode: `asynchronous` gossip or `synchronous` rounds.
        graphs: graphs that take over from each other, in moves, with players that join and leave.
        deployment: where the actors live, how many players share one, how fast their clocks go, and what happens when
            one dies. By default they live in the session that is open or on this machine, and a failure ends the run.

    Yields:
        Observations: before the first move, then as `every` says, and at the end.

    Raises:
        ModelError: a model failed; the other players are stopped.
        StartError: the actors did not start.
        PlayerLostError: a player's process died.
        StallError: a player did not move for as long as patience allows.
        StoreError: an actor could not save a checkpoint, or read the one to go back to.
        TooLargeError: there is no room for so many processes.
        ValueError: `moves`, or `every` in rounds, is not a whole number of at least 1.
    """
    synchronous = mode == "synchronous"
    require_whole(moves=moves, every=(every or 1) if synchronous else 1)
    deployment = deployment or Deployment()
    if deployment.on_failure == "restart" and deployment.storage is None:
        raise ValueError(
            "on_failure is restart, but there is no storage for checkpoints; give the deployment one, or take "
            "fail or skip"
        )
    deployment = replace(deployment, run=deployment.run or f"run-{uuid.uuid4().hex[:12]}")
    local = nodes_to_start(deployment)
    if local:  # known without Ray, so that the estimate need not wait for its start
        deployment = _announced(deployment, game, moves, local, RAY_START_S)
    with ray_session(deployment):
        if not local:
            deployment = _announced(deployment, game, moves, nodes())
        if not deployment.oversubscribe:
            resources: dict[str, float] = ray.cluster_resources()  # type: ignore[no-untyped-call]
            require_room(estimate_start(game, deployment, resources.get("CPU", 1.0), moves), resources)
        layout = Layout(game, seed, deployment, graphs, synchronous=synchronous)
        with ActorPool(layout) as pool:
            supervisor = Supervisor(pool, measurements or Measurements(), moves, keep_states=keep_states)
            with warnings_of_ray(supervisor.warned):
                supervisor.start()
                if synchronous:
                    yield from _in_rounds(supervisor, deployment, moves, int(every or 1))
                else:
                    pause = every or max(_INTERVAL_S, _INTERVAL_PER_PLAYER_S * len(game.players))
                    yield from _asynchronously(supervisor, deployment, moves, pause)


def _announced(
    deployment: Deployment, game: Game, moves: int, there: Sequence[Node], more_seconds: float = 0.0
) -> Deployment:
    """The deployment with players packed as these nodes can serve them; says what the start will take."""
    deployment = packed(deployment, game, there)
    estimate = estimate_start(game, deployment, max(1.0, sum(node.cpus for node in there)), moves)
    estimate = replace(estimate, seconds=estimate.seconds + more_seconds)
    deployment.persistence.say(f"starting {estimate}")
    if deployment.persistence.on_start is not None:
        deployment.persistence.on_start(estimate)
    return deployment


def packed(deployment: Deployment, game: Game, there: Sequence[Node]) -> Deployment:
    """The deployment with a number of players to a process, which is kept beside the checkpoints.

    A run that goes on has the processes of before, however many CPUs there are now: each has a checkpoint of its own.
    """
    storage, key = deployment.storage, "players_per_actor"
    if storage is not None and deployment.persistence.resume is not None:
        saved = None  # earlier versions had no such file, and a process for each player unless told otherwise
        with contextlib.suppress(FileNotFoundError):
            saved = json.loads((storage / PACKING).read_text("utf-8")).get(key)
        deployment = replace(deployment, players_per_actor=saved or deployment.players_per_actor or 1)
    else:
        deployment = deployment.fitted(game.players, there)
    if storage is not None:
        storage.mkdir(parents=True, exist_ok=True)
        write_whole(storage / PACKING, json.dumps({"run": deployment.run, key: deployment.players_per_actor}).encode())
    return deployment


def _asynchronously(supervisor: Supervisor, deployment: Deployment, moves: int, pause: float) -> Iterator[Observation]:
    """Gossip, observed after every pause of so many seconds."""
    on_observation = deployment.persistence.on_observation or (lambda save: None)
    if deployment.persistence.resume is None:
        yield supervisor.observe(first=True)
        supervisor.introduce()
    else:
        supervisor.introduce()
        for _ in supervisor.redo_unsaved_moves(pause):
            on_observation(supervisor.save_and_stop)
        yield supervisor.observe(thorough=True)
    while True:
        time.sleep(pause)
        observed = supervisor.observe()
        if observed.time >= moves:
            supervisor.forget(observed)
            break
        yield observed
        on_observation(supervisor.save_and_stop)
    supervisor.stop()
    yield supervisor.observe(last=True)


def _in_rounds(supervisor: Supervisor, deployment: Deployment, moves: int, every: int) -> Iterator[Observation]:
    """Rounds, with a common checkpoint now and then, to which all go back when a process dies.

    `done` rounds are played, `saved` were at the last checkpoint, and the last observation that was shown is that after
    `shown`. Rounds that are played again are the very same, so that nothing is shown twice.
    """
    persistence = deployment.persistence
    resumed = persistence.resume is not None
    done = 0 if persistence.resume is None else int(persistence.resume["checkpoint"])
    shown = done if resumed and done < moves else done - 1  # a run that is resumed at its end shows that once more
    saved, since = done, time.monotonic()
    spacing = deployment.checkpoint_seconds if deployment.storage is not None else math.inf
    taken_back = resumed

    def save() -> None:
        nonlocal saved, since
        if deployment.storage is not None:
            if done < moves:
                supervisor.save(done)
            elif not supervisor.save_last(done):
                return
            saved, since = done, time.monotonic()
            if persistence.on_checkpoint is not None:
                persistence.on_checkpoint(done, supervisor.counts.totals)

    def leave() -> None:
        save()
        supervisor.collect()

    while done < moves or shown < done:
        try:
            if taken_back:
                done, taken_back = saved, False
                supervisor.take_back(saved)
            elif shown >= 0:  # the first observation comes before any round
                supervisor.play_round(done)
                done += 1
                if done % every and done < moves:
                    continue
            observed = supervisor.observe(time=float(done), first=shown < 0, last=done == moves)
            if done > shown:
                shown = done
                yield observed
                if persistence.on_observation is not None and done < moves:  # at the end there is nothing to go on with
                    persistence.on_observation(leave)
            if done in (0, moves) or time.monotonic() - since > spacing:
                save()
        except Rollback as error:
            if deployment.on_failure != "restart":
                raise PlayerLostError("the process of a player died, and rounds were broken off") from error
            taken_back = True
