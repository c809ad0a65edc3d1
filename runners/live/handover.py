"""Converts the snapshot of a game to the one from which a branch with other settings continues."""

from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, cast

import numpy as np

from ...agents import Message, State
from ...agents.mailbox import Received
from ...games import Batch, BatchError, Game, PlayerSpec
from ...games.embedding.choice import feature_map_of, needs_embedding
from ...games.families.base import Array
from ...games.game import specs_of
from ...games.messages.balanced import ClassWeights
from ...topology._support.values.mappings import by_position, without
from ..convergence.origin import Origin
from ..engines.clocks import Clock
from ..engines.local.forking import Stage, forked_state, senders_in, with_new_parts
from ..engines.local.transfers import with_payloads
from ..engines.outages import outages_of
from ..engines.pause import Timing
from ..experiments.experiment import ExperimentError
from ..experiments.files.overrides import overlap
from ..experiments.prepare import Prepared
from ..runs.recording.message_log import logged_moves, used_messages
from ..runs.recording.snapshot import Lineage, Snapshot
from .branching import Branch

_KEYS_OF_PARTS = {
    "guard": ("alpha.rule", "defence"),
    "send": ("gossip.send",),
    "receive": ("gossip.receive",),
    "sampler": ("gossip.order",),
}
"""The keys that replace each part of a player that has a state of its own."""


def handed_over(snapshot: Snapshot, before: Prepared, branch: Branch) -> Snapshot:
    """Returns the snapshot from which a branch continues.

    Raises:
        ExperimentError: the branch cannot continue from this moment.
    """
    after = branch.ready
    old = stage_of(before, snapshot.lineage.origin)
    timing = cast("Timing", after.engine.traits.timing)
    changes_play = branch.changes_play or timing.timed != old.timing.timed
    _require_continuation(snapshot, old, after, changes_play=changes_play)
    if changes_play:
        snapshot = _with_new_play(snapshot.before_observation(), before, branch)
    state = snapshot.checkpoint["play"]
    players = list(state["players"])
    for k, (player, spec) in enumerate(cast("Game", after.game).specs.items()):
        if parts := _new_parts(old.game.specs[player], spec, branch.changes):
            players[k] = with_new_parts(players[k], parts)
    return replace(snapshot, checkpoint={**snapshot.checkpoint, "play": {**state, "players": players}})


def stage_of(ready: Prepared, origin: Origin | None) -> Stage:
    """Returns the game and the timing of a run that can pause, given the last fork that changed its play."""
    engine = ready.engine if origin is None else origin.engine(ready.engine)
    return Stage(cast("Game", ready.game), cast("Timing", engine.traits.timing))


def held_messages(stage: Stage, seed: int, graph_at: float, player: Hashable, saved: State) -> dict[Hashable, Batch]:
    """Returns the rows that a player's state holds from each sender, newest first."""
    rows = {}
    senders = senders_in(stage, seed, graph_at)[player]
    for (sender, space), held in zip(senders.items(), saved["mailbox"]["received"], strict=True):
        batches = [Received.from_state(one, space).batch for one in held]
        rows[sender] = Batch.concatenate(batches) if batches else space.empty()
    return rows


def _require_continuation(snapshot: Snapshot, old: Stage, after: Prepared, *, changes_play: bool) -> None:
    checkpoint = snapshot.checkpoint
    play = after.experiment.play
    timing = cast("Timing", after.engine.traits.timing)
    clock = Clock.of(after.engine)
    limits: dict[str, tuple[float, float]] = {"play.moves": (play.moves, checkpoint["time"])}
    if (time_limit := after.engine.traits.time_limit) is not None:
        now = checkpoint["simulated_time"]
        limits["play.time_limit"] = (
            time_limit,
            checkpoint["time"] * timing.network.compute.average if now is None else now,
        )
    is_observed = checkpoint["play"].get("observed", checkpoint["time"]) == checkpoint["time"]
    for key, (end, now) in limits.items():
        if end < now or (end == now and (changes_play or is_observed)):
            raise ExperimentError(
                f"the game has been played for {clock.count(round(checkpoint['time'], 2))}, which leaves no move to "
                f"the branch; set {key} above {now:g} in its settings"
            )
    if old.timing.timed and not timing.timed:
        raise ExperimentError("the game is in simulated time, so its branches must be too; keep play.runner=virtual")
    units = {one.network.compute.average for one in (old.timing, timing)}
    if (old.timing.graphs or timing.graphs) and (len(units) > 1 or old.timing.mode != timing.mode):
        raise ExperimentError(
            "with graphs that change during play, a fork keeps play.mode and the mean of network.compute, which set "
            "the times of these changes"
        )
    if changes_play and old.game.exchange is not None:
        raise ExperimentError(
            "only a game that exchanges generated rows can change its play at a fork; with this play.exchange, a fork "
            "can change the length, the engine and the metrics"
        )


def _with_new_play(snapshot: Snapshot, before: Prepared, branch: Branch) -> Snapshot:
    """Returns a snapshot on the graph and the network of the branch, from which theory predicts anew."""
    checkpoint = snapshot.checkpoint
    lineage = snapshot.lineage
    state = checkpoint["play"]
    seed = before.experiment.seed
    old = stage_of(before, lineage.origin)
    origin = _origin(state, old, seed, cast("Game", branch.ready.game))

    since = lineage.forks[-1]["simulated_time"] or 0.0 if lineage.forks else 0.0
    fork = {
        "time": checkpoint["time"],
        "simulated_time": checkpoint["simulated_time"],
        "changes": dict(branch.changes),
        "outages": outages_of(before.engine, since, checkpoint["simulated_time"] or 0.0),
    }
    logs = logged_moves(snapshot.history.tables.get("moves"), len(old.game.players), state["heard"])
    used = used_messages(logs, old.game.graph, old.timing.graphs, before.experiment.gossip, lineage)

    state = forked_state(state, seed, old, stage_of(branch.ready, origin))
    evaluation = without(checkpoint["evaluation"], "late_means", "trace")
    return replace(
        snapshot,
        checkpoint={**checkpoint, "play": state, "evaluation": evaluation},
        lineage=Lineage([*lineage.forks, fork], origin, used),
    )


def _origin(state: Mapping[str, Any], old: Stage, seed: int, game: Game) -> Origin:
    """Returns the means of the players and of their messages, in the form in which `game` is compared with theory."""
    players = state["players"]
    specs = specs_of(game)
    features = feature_map_of(game) if needs_embedding(game) else None
    if features is not None:
        means = [saved.get("embedding", {}).get("newest") for saved in players]
    else:
        means = [
            saved["model"].get("mean") if spec.family else None for saved, spec in zip(players, specs, strict=True)
        ]

    messages: dict[tuple[int, int], Array] = {}
    for key, rows, weights in _messages(state, old, seed):
        if key in messages or not rows:
            continue
        family = specs[key[0]].family
        if features is not None:
            messages[key] = features.of_message(rows, weights)[0]
        elif family is not None and rows.space == family.space:
            parts = [(rows, 1.0)] if weights is None else weights.split(rows)
            messages[key] = np.sum([share * family.mean_statistics(part) for part, share in parts], axis=0)
    return Origin(state["progress"], [saved["moves"] for saved in players], means, messages)


def _messages(
    state: Mapping[str, Any], stage: Stage, seed: int
) -> Iterator[tuple[tuple[int, int], Batch, ClassWeights | None]]:
    """Yields each valid message that is stored or in transit, with its sender's position and its sequence number."""
    senders = senders_in(stage, seed, state["graph_at"])
    names = stage.game.players
    position = by_position(names)
    for name, saved in zip(names, state["players"], strict=True):
        for (sender, space), held in zip(senders[name].items(), saved["mailbox"]["received"], strict=True):
            for one in (Received.from_state(content, space) for content in held):
                yield (position[sender], one.sequence), one.batch, one.weights

    in_transit = []

    def collect(sender: int, receiver: int, content: Sequence[Any]) -> Sequence[Any]:
        in_transit.append((sender, receiver, content))
        return content

    with_payloads(state, collect)
    for sender, receiver, content in in_transit:
        message = Message.from_state(names[sender], content)
        with suppress(KeyError, BatchError):  # The receiver will reject it too.
            rows = message.checked(senders[names[receiver]][names[sender]], np.iinfo(np.int32).max)
            yield (sender, message.sequence), rows, message.weights


def _new_parts(old: PlayerSpec, new: PlayerSpec, changes: Collection[str]) -> list[str]:
    """Returns the parts of a player that the changed keys replace, so that they cannot load their states."""
    keys = {f"metrics.{name}": (f"play.metrics.{name}",) for name in new.metrics} | _KEYS_OF_PARTS
    parts = [part for part, own in keys.items() if any(overlap(key, one) for key in changes for one in own)]
    for name in ("send", "receive"):
        if any(key.startswith("model.players.") and name in key.split(".")[3:] for key in changes):
            functions = [getattr(spec.gossip, name) for spec in (old, new)]
            parts += [name] * (functions[0] != functions[1])
    return parts
