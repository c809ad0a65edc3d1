"""The driver's loop in synchronous play."""

import time
from collections.abc import Iterator
from typing import final

from ...observation import Observation
from ..deployment import Deployment
from ..errors import PlayerLostError
from .actors import Rollback
from .supervisor import Supervisor

_LEAST_SPACING = 20.0
"""The minimum interval between synchronous checkpoints, as a multiple of the time that the last save took."""


@final
class SynchronousPlay:
    """Plays `moves` rounds, and yields an observation at the start, after every `every` rounds, and at the end.

    Between observations, the actors play short rounds in batches, with one call from the driver for each batch.

    The actors periodically save a common checkpoint. When a process dies, all of them roll back to it. Rounds that are
    replayed after a rollback give identical results, so their observations are not yielded again.
    """

    def __init__(self, supervisor: Supervisor, deployment: Deployment, moves: int, every: int) -> None:
        self._supervisor = supervisor
        self._deployment = deployment
        self._persistence = deployment.persistence
        self._moves = moves
        self._every = every
        self._batch_size = 1  # in rounds

        resume = deployment.persistence.resume
        self._played = 0 if resume is None else int(resume["checkpoint"])
        self._saved = self._played  # The round of the last checkpoint.
        self._yielded = self._played  # The round of the last observation that was yielded, or -1.
        if resume is None or self._finished:  # A run resumed at its end yields its last observation again.
            self._yielded -= 1
        self._must_roll_back = resume is not None
        self._next_save = time.monotonic() + deployment.checkpoint_seconds

    def __iter__(self) -> Iterator[Observation]:
        while not self._finished or self._is_new_round:
            try:
                self._advance()
                if self._finished or self._played % self._every == 0:
                    yield from self._observe()
                elif self._is_new_round:
                    self._between_observations()
            except Rollback as error:
                if self._deployment.on_failure != "restart":
                    raise PlayerLostError("the process of a player died, so the rounds were aborted") from error
                self._must_roll_back = True

    @property
    def _finished(self) -> bool:
        return self._played >= self._moves

    @property
    def _is_new_round(self) -> bool:
        """Whether the actors are beyond the last observation that was yielded."""
        return self._played > self._yielded

    @property
    def _save_is_due(self) -> bool:
        return time.monotonic() > self._next_save

    def _advance(self) -> None:
        """Plays the next rounds, or returns to the last checkpoint. Polls the actors if an observation follows."""
        if self._must_roll_back:
            self._must_roll_back = False
            self._played = self._saved
            self._supervisor.take_back(self._saved)
        elif self._yielded < 0:  # The first observation comes before any round.
            self._supervisor.poll(rounds=self._played)
        else:
            self._play_batch()

    def _play_batch(self) -> None:
        """Plays a batch of rounds, and chooses the size of the next batch from their duration."""
        done = self._played
        next_observation = min((done // self._every + 1) * self._every, self._moves)
        until = min(done + self._batch_size, next_observation)
        began = time.monotonic()
        self._played = self._supervisor.play_rounds(done, until, poll_at=next_observation)
        round_seconds = (time.monotonic() - began) / (self._played - done)

        batch_seconds = min(self._supervisor.batch_seconds, self._deployment.checkpoint_seconds)
        self._batch_size = min(2 * self._batch_size, self._every)  # It grows gradually, as early rounds may be cheap.
        if self._batch_size * round_seconds > batch_seconds:
            self._batch_size = max(1, int(batch_seconds / round_seconds))

    def _observe(self) -> Iterator[Observation]:
        observed = self._supervisor.observe(first=self._yielded < 0, last=self._played == self._moves)
        if self._is_new_round:
            self._yielded = self._played
            yield observed
            # A finished run has nothing to resume.
            if not self._finished:
                self._persistence.on_observation(self._save_and_stop)
        if self._played in (0, self._moves) or self._save_is_due:
            self._save()

    def _between_observations(self) -> None:
        """Handles a stop request or a due checkpoint, neither of which should wait for the next observation."""
        if self._persistence.stop_requested():
            self._supervisor.poll(rounds=self._played)
            self._persistence.on_observation(self._save_and_stop)
        if self._deployment.storage is not None and self._save_is_due:
            self._supervisor.poll(rounds=self._played)
            self._save()

    def _save(self) -> None:
        began = time.monotonic()
        if not self._supervisor.save(self._played, last=self._finished):
            return
        now = time.monotonic()
        self._saved = self._played
        self._next_save = now + max(self._deployment.checkpoint_seconds, _LEAST_SPACING * (now - began))
        self._persistence.on_checkpoint(self._played, self._supervisor.progress)

    def _save_and_stop(self) -> None:
        self._save()
        self._supervisor.collect()
