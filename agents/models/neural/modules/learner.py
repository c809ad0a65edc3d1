"""The steps of one player's calls of its module, which stacks and threads take for many players."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import final

import numpy as np

from .....games import Batch
from ...protocol import Source, contributing
from ...seeding import draw_seed
from ..trainer.errors import LossError
from .jobs import Jobs, Order, Sampling, Training, decoded
from .loss_history import LossHistory
from .placing import Placed


@final
@dataclass(frozen=True, eq=False, slots=True)
class Learner:
    """The module of a player, the source of its jobs and the history of its losses.

    Arguments:
        anew: whether each move trains a new module.
    """

    placed: Placed
    jobs: Jobs
    history: LossHistory
    anew: bool

    def order(self, sources: Sequence[Source], rng: np.random.Generator) -> Order | None:
        """Returns the order of a move, or None if there are no rows."""
        sources = contributing(sources)
        if not sources:
            return None
        if self.anew:
            self.placed.restart(draw_seed(rng))
        taken = self.history.steps
        return self.jobs.order(sources, rng, taken, is_first=self.anew or not taken)

    def train(self, job: Training) -> None:
        """Trains the module alone."""
        self.record(job, self.placed.call(lambda instance: instance.train(job)))
        if not job.taken:  # What cannot be stored must not surface only at the end of a run.
            self.placed.instance.state()

    def record(self, job: Training, losses: Mapping[int, float]) -> None:
        """Records a finished move, with its losses by the number of their step."""
        self.placed.instance.member.has_played = True
        self.history.add(losses, job.size)

    def sample(self, job: Sampling, *, is_alone: bool = True) -> Batch:
        """Samples the module outside a stack; see `Instance.sample`."""
        if not job.size:
            return self.jobs.space.empty()
        drawn = self.placed.call(lambda instance: instance.sample(job, is_alone=is_alone))
        if not np.isfinite(drawn).all():
            raise LossError(f"the samples are not finite after step {self.history.steps}; reduce the learning rate")
        return decoded([self.jobs], [job], drawn[None])[0]
