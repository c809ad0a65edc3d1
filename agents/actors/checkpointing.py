"""Checkpoints of the players of one process, and what happens when a model fails."""

import os
import time
from collections import ChainMap
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import replace
from typing import Any, cast, final

from ..models.protocol import ModelError
from ..player import Player
from ..plugins import PluginError
from ..views import privacy_spent
from .host import Host
from .plan import Failure, HostPlan
from .synchronous import SynchronousPlay

_LEAST_SPACING = 20.0
"""Checkpoints take at most one part in so many of the time."""

_ATTEMPTS = 5
"""Checkpoints that storage may refuse one after the other; the last refusal ends play."""

_NUMBERS = 1 << 32
"""Sequence numbers that an incarnation has for itself; no player publishes as often."""


@final
class Checkpointer:
    """Saves and restores all that an actor's play depends on. Nothing is saved if the plan has no store.

    `number` is that of the newest checkpoint. `incarnation` counts how often players have been taken back to one.
    """

    def __init__(self, plan: HostPlan, host: Host, rounds: SynchronousPlay, failures: "ModelFailures") -> None:
        self._plan, self._host, self._rounds, self._failures = plan, host, rounds, failures
        self.number = self.incarnation = 0
        self._tried, self._spacing, self._refused = time.monotonic(), plan.checkpoint_seconds, 0

    def save(self, number: int | None = None) -> None:
        """Saves a checkpoint between two moves, by default under the next number.

        Raises:
            OSError: the storage refused.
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
        self.number, self._refused = number, 0

    def reset_timer(self) -> None:
        """Counts the time to the next checkpoint from now on: actors that start to play together save together."""
        self._tried = time.monotonic()

    @property
    def due(self) -> bool:
        """Whether it is time for a checkpoint; after each refusal in a row it takes twice as long."""
        return self._plan.store is not None and time.monotonic() - self._tried > self._spacing * 2**self._refused

    def attempt(self) -> None:
        """Saves a periodic checkpoint. If storage refuses it, play goes on and it is tried again later.

        Raises:
            OSError: storage has refused for the last of several times in a row.
        """
        try:
            self.save()
        except OSError as error:
            self._refused += 1
            cause = f"{type(error).__name__}: {error}"
            self._plan.tell("checkpoint failed", level="error", cause=cause, attempt=self._refused, of=_ATTEMPTS)
            if self._refused >= _ATTEMPTS:
                raise

    def resume(self) -> bool:
        """Goes on from the newest checkpoint; False if there is none.

        In asynchronous play a new incarnation begins, whose publications are numbered above all those before.
        """
        saved = None if self._plan.store is None else self._plan.store.latest()
        if saved is None:
            return False
        self.number, tree = saved
        self._load(tree)
        self._rounds.number = self.number  # in rounds checkpoints are numbered by them
        if not self._plan.synchronous:
            if self._plan.restarted():
                self._rounds.held = []  # they may have been heard, and new ones follow soon
            self._reincarnate(list(self._host.players.values()))
        self._plan.tell("restored", checkpoint=saved[0], incarnation=self.incarnation, process=os.getpid())
        return True

    def go_back(self, number: int) -> None:
        """Takes all players back to a checkpoint, and removes later ones.

        Raises:
            CheckpointError: it cannot be read.
        """
        store = self._plan.store
        assert store is not None  # the checkpoint was saved there
        tree = store.load(number)
        store.forget_after(number)
        self._load(tree)
        self.number = number

    def restart(self, player: Hashable) -> None:
        """Takes one player back to the newest checkpoint.

        Raises:
            LookupError: there is none, or it has no such player.
        """
        saved = None if self._plan.store is None else self._plan.store.latest()
        if saved is None:
            raise LookupError("there is no checkpoint")
        self._host.restart(player, saved[1]["ensemble"])
        self._reincarnate([self._host.players[player]])
        self._plan.tell("restarted", player, checkpoint=saved[0], incarnation=self.incarnation)

    def _reincarnate(self, players: Sequence[Player]) -> None:
        """Numbers what these players publish above all that they have published, and saves that before they do."""
        self.incarnation += 1
        for player in players:
            number_from(player, self.incarnation * _NUMBERS)
        self.save()

    def _load(self, tree: Mapping[str, Any]) -> None:
        self._host.load(tree["ensemble"])
        self._rounds.held = self._host.load_envelopes(tree["held"])
        self.incarnation = tree["incarnation"]
        self._failures.load(tree)


def number_from(player: Player, sequence: int) -> None:
    """Numbers a player's publications to come from `sequence` on, or from where they are if that is higher.

    A player taken back to an earlier state has sent messages since that its neighbours would hold for newer. One with
    privacy learns with other random numbers than it did then: noise that is drawn twice could be taken away.
    """
    player.speaker.sequence = max(player.speaker.sequence, sequence)
    if privacy_spent(player) is not None:
        cast("Any", player.streams["learn"].bit_generator).advance(sequence)


@final
class ModelFailures:
    """Does what the policy of a plan says when a model fails, and remembers what happened.

    Arguments:
        plan: what the actor is made from.
        restart: takes a player back to its last checkpoint, or raises LookupError if there is none of it.

    `aside` are the players that were set aside. `silent` players send nothing: those set aside, and those taken
    back to a checkpoint while storage refused to save their new numbers. `ended` is what ended asynchronous play, or
    None. `restarted` counts how often a model was taken back.
    """

    def __init__(self, plan: HostPlan, restart: Callable[[Hashable], None]) -> None:
        self._plan, self._restart = plan, restart
        self.aside: dict[Hashable, Failure] = {}
        self._unsaved: dict[Hashable, Failure] = {}
        self.silent = ChainMap(self.aside, self._unsaved)
        self.ended: Failure | None = None
        self.restarted = 0
        self._failed_at: dict[Hashable, int] = {}

    def skip_or_raise(self, player: Hashable, error: ModelError) -> None:
        """For a model that failed while it was measured: sets its player aside if the policy is `skip`, else raises."""
        if self._plan.policy != "skip" or isinstance(error, PluginError):
            raise error
        self.handle(player, error)

    def handle(self, player: Hashable, error: ModelError) -> None:
        """Applies the policy to a player whose model failed.

        Raises:
            ModelError: the error itself, in rounds whose policy is not `skip`: the same rows would raise it again.
        """
        failure, policy = Failure.of(error), "fail" if isinstance(error, PluginError) else self._plan.policy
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
        """Takes a player back; returns what ends play if that cannot help: it failed there before, or too often."""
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
            cause = f"{type(error).__name__}: {error}"
            self._plan.tell("checkpoint failed", player, level="error", cause=cause)
            self.restarted -= 1
            self._unsaved[player] = failure
            return replace(failure, cause=f"{failure.cause}; storage refused to take it back ({cause}); look after it")
        return None

    def raise_if_ended(self) -> None:
        """Raises ModelError if a failure has ended play."""
        if self.ended is not None:
            raise self.ended.error

    def state(self) -> dict[str, Any]:
        """For a checkpoint."""
        order = self._plan.positions
        return {
            "restarted": self.restarted,
            "aside": [[order[p], f.player, f.move, f.cause, f.trace] for p, f in list(self.aside.items())],
            "failed_at": [[order[p], move] for p, move in self._failed_at.items()],
        }

    def load(self, state: Mapping[str, Any]) -> None:
        """Goes on from a `state()`."""
        names = {position: player for player, position in self._plan.positions.items()}
        self.restarted = state["restarted"]
        self.aside.clear()
        self.aside.update({names[p]: Failure(*rest) for p, *rest in state["aside"]})
        self._failed_at = {names[p]: move for p, move in state["failed_at"]}
