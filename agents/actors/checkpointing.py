"""Checkpoints of the players of one process, and recovery from model failures."""

import os
import time
from collections import ChainMap
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, cast, final

from ...topology._support.phrases import error_text
from ..exchange.rows.move_log import INCARNATION, log_restoration
from ..garbage import allocating_in_bulk, release_freed_memory
from ..metrics.views import privacy_spent
from ..models.protocol import ModelError
from ..packing.saved_rows import sharing_rows
from ..player import Player
from ..plugins import PluginError
from .host import Host
from .plan import Failure, HostPlan
from .synchronous import SynchronousPlay

_LEAST_SPACING = 20.0
"""The minimum interval between checkpoints, as a multiple of the time spent on saving the last checkpoint."""

_ATTEMPTS = 5
"""The limit on consecutive failed checkpoints. The run ends when this limit is reached."""


@final
class Checkpointer:
    """Saves and restores the state of an actor. Nothing is saved if the plan has no store.

    The attribute `number` is the number of the newest checkpoint. The attribute `incarnation` counts how often the
    actor or one of its players has been restored from a checkpoint in asynchronous play.
    """

    def __init__(self, plan: HostPlan, host: Host, rounds: SynchronousPlay, failures: ModelFailures) -> None:
        self._plan = plan
        self._host = host
        self._rounds = rounds
        self._failures = failures
        self.number = self.incarnation = 0
        self._tried = time.monotonic()
        self._spacing = plan.checkpoint_seconds
        self._refused = 0

    @sharing_rows()
    @allocating_in_bulk()
    def save(self, number: int | None = None) -> None:
        """Saves a checkpoint with the given number. Call it only between two moves.

        The default number is one more than the number of the newest checkpoint.

        Raises:
            OSError: the checkpoint could not be written.
        """
        store = self._plan.store
        if store is None:
            return
        number = self.number + 1 if number is None else number
        tree = {
            "incarnation": self.incarnation,
            "ensemble": self._host.state(),
            "held": self._host.envelope_state(self._rounds.held),
            **self._failures.state(),
        }
        began = time.monotonic()
        try:
            store.save(tree, number)
        finally:
            self._tried = time.monotonic()
            self._spacing = max(self._plan.checkpoint_seconds, _LEAST_SPACING * (self._tried - began))
        self.number = number
        self._refused = 0
        del tree
        release_freed_memory()

    def reset_timer(self) -> None:
        """Restarts the timer for the next periodic checkpoint.

        This method is called when play starts, so that actors that start together also save their checkpoints together.
        """
        self._tried = time.monotonic()

    @property
    def due(self) -> bool:
        """Whether a periodic checkpoint is due. The interval doubles each time that saving fails again."""
        return self._plan.store is not None and time.monotonic() - self._tried > self._spacing * 2**self._refused

    def attempt(self) -> None:
        """Saves a periodic checkpoint. If writing fails, play continues and the checkpoint is retried later.

        Raises:
            OSError: writing has failed `_ATTEMPTS` times in a row.
        """
        try:
            self.save()
        except OSError as error:
            self._refused += 1
            cause = error_text(error)
            self._plan.tell("checkpoint failed", level="error", cause=cause, attempt=self._refused, of=_ATTEMPTS)
            if self._refused >= _ATTEMPTS:
                raise

    @allocating_in_bulk()
    def resume(self) -> bool:
        """Restores the newest checkpoint. Returns False if there is none.

        In asynchronous play, the players then continue with sequence numbers above all that they used before (a new
        incarnation).
        """
        saved = None if self._plan.store is None else self._plan.store.latest()
        if saved is None:
            return False
        self.number, tree = saved
        self._load(tree)
        self._rounds.number = self.number  # in synchronous play, checkpoints are numbered by round
        if not self._plan.synchronous:
            if self._plan.restarted():
                self._rounds.held = []  # they may have been delivered, and new ones follow soon
            self._reincarnate(list(self._host.players.values()))
        self._plan.tell("restored", checkpoint=saved[0], incarnation=self.incarnation, process=os.getpid())
        return True

    @allocating_in_bulk()
    def go_back(self, number: int) -> None:
        """Rolls all players back to a checkpoint, and removes the later checkpoints.

        Raises:
            CheckpointError: the checkpoint cannot be read.
        """
        store = self._plan.store
        assert store is not None  # the checkpoint was saved there
        tree = store.load(number)
        store.forget_after(number)
        self._load(tree)
        self.number = number

    def restart(self, player: Hashable) -> None:
        """Rolls one player back to the newest checkpoint.

        Raises:
            LookupError: there is no checkpoint, or the checkpoint does not contain this player.
        """
        saved = None if self._plan.store is None else self._plan.store.latest()
        if saved is None:
            raise LookupError("there is no checkpoint")
        self._host.restart(player, saved[1]["ensemble"])
        self._reincarnate([self._host.players[player]])
        self._plan.tell("restarted", player, checkpoint=saved[0], incarnation=self.incarnation)

    def _reincarnate(self, players: Sequence[Player]) -> None:
        """Increments `incarnation` after a restore, and gives the players higher sequence numbers than ever before.

        A checkpoint with the new sequence numbers is saved before any message is sent with them.
        """
        self.incarnation += 1
        for player in players:
            number_from(player, self.incarnation * INCARNATION)
            log_restoration(player, player.speaker.sequence)
        self.save()

    def _load(self, tree: Mapping[str, Any]) -> None:
        self._host.load(tree["ensemble"] | {"players": _drained(tree["ensemble"]["players"])})
        self._rounds.held = self._host.load_envelopes(tree["held"])
        self.incarnation = tree["incarnation"]
        self._failures.load(tree)
        release_freed_memory()


def _drained(states: list[Any]) -> Iterator[Any]:
    """Yields the states and removes them from the list, so that each is freed once it has been loaded."""
    states.reverse()
    while states:
        yield states.pop()


def number_from(player: Player, sequence: int) -> None:
    """Increases the sequence number of a player's next message to `sequence`, unless it is already that high.

    This is needed after a rollback. Otherwise the neighbours would treat the messages from before the rollback as newer
    than the player's new messages. If the player has a privacy budget, its random stream for training is also advanced.
    The player would otherwise use the same privacy noise twice, and an attacker could cancel the noise by subtraction.
    """
    player.speaker.sequence = max(player.speaker.sequence, sequence)
    if privacy_spent(player) is not None:
        cast("Any", player.streams["learn"].bit_generator).advance(sequence)


@final
class ModelFailures:
    """Applies the failure policy of a plan when a model fails, and records the outcome.

    Arguments:
        plan: the plan of the actor.
        restart: a function that rolls a player back to its last checkpoint, or raises `LookupError` if the player has
            no checkpoint.

    The attribute `aside` holds the players that were set aside, which means that they were taken out of play after a
    failure. `silent` holds the players that must not send messages. These are the players in `aside`, and any
    rolled-back player whose new sequence numbers could not be saved. `ended` is the failure that ended play, or None.
    `restarted` counts the rollbacks.
    """

    def __init__(self, plan: HostPlan, restart: Callable[[Hashable], None]) -> None:
        self._plan = plan
        self._restart = restart
        self.aside: dict[Hashable, Failure] = {}
        self._unsaved: dict[Hashable, Failure] = {}
        self.silent = ChainMap(self.aside, self._unsaved)
        self.ended: Failure | None = None
        self.restarted = 0
        self._failed_at: dict[Hashable, int] = {}

    def skip_or_raise(self, player: Hashable, error: ModelError) -> None:
        """Handles a model failure that occurred during a measurement.

        The player is taken out of play if the failure policy is `skip` and the error does not come from a plug-in. In
        all other cases the error is raised.
        """
        if self._plan.policy != "skip" or isinstance(error, PluginError):
            raise error
        self.handle(player, error)

    def handle(self, player: Hashable, error: ModelError) -> None:
        """Applies the failure policy to a player whose model failed. The failure of a plug-in always ends play.

        Raises:
            ModelError: the given error is raised again in synchronous play, unless the policy is `skip`. A restart
                would not help in synchronous play, because the same rows would cause the error again.
        """
        failure = Failure.of(error)
        policy = "fail" if isinstance(error, PluginError) else self._plan.policy
        self._plan.tell(
            "failed", player, level="error", move=error.move, cause=error.cause, trace=failure.trace, policy=policy
        )
        if policy == "skip":
            self.aside[player] = failure
        elif self._plan.synchronous:
            self.ended = failure
            raise error
        elif policy == "fail":
            self.ended = failure
        else:
            self.ended = self._take_back(player, failure)

    def _take_back(self, player: Hashable, failure: Failure) -> Failure | None:
        """Tries to roll a player back to its last checkpoint after its model has failed.

        Returns None if the rollback succeeds, and otherwise the failure that ends play. Play ends if the player has not
        got past the move of its previous failure, if no restarts are left, or if the rollback fails.
        """
        move = failure.move
        if move <= self._failed_at.get(player, -1) or self.restarted >= self._plan.restarts:
            return failure
        self._failed_at[player] = move
        try:
            self.restarted += 1  # first, because the restart saves a checkpoint with this count
            self._restart(player)
        except LookupError:  # it failed before it was saved for the first time
            self.restarted -= 1
            return failure
        except OSError as error:
            cause = error_text(error)
            self._plan.tell("checkpoint failed", player, level="error", cause=cause)
            self.restarted -= 1
            self._unsaved[player] = failure
            return replace(failure, cause=f"{failure.cause}; saving its rollback failed ({cause}); check the disk")
        return None

    def raise_if_ended(self) -> None:
        """Raises ModelError if a failure has ended play."""
        if self.ended is not None:
            raise self.ended.error

    def state(self) -> dict[str, Any]:
        """Returns the record of failures and restarts, for a checkpoint."""
        order = self._plan.positions
        return {
            "restarted": self.restarted,
            "aside": [[order[p], f.player, f.move, f.cause, f.trace] for p, f in list(self.aside.items())],
            "failed_at": [[order[p], move] for p, move in self._failed_at.items()],
        }

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores the record of failures and restarts from a result of `state()`."""
        names = {position: player for player, position in self._plan.positions.items()}
        self.restarted = state["restarted"]
        self.aside.clear()
        self.aside.update({names[p]: Failure(*rest) for p, *rest in state["aside"]})
        self._failed_at = {names[p]: move for p, move in state["failed_at"]}
