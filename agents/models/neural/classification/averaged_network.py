"""Trains a network without knowing when its training ends."""

from collections.abc import Sequence
from typing import final

import numpy as np
import torch
from torch import Tensor

from ...protocol import Source, State
from .predictor import TorchPredictor, copied_arrays

_WARM_UP = 100
"""The number of first steps over which the learning rate rises."""

_POWER = 6
"""The steps up to s have the weight (s / t) ** _POWER in the average after t steps."""

_INTERVAL = 10
"""The number of steps between two updates of the average. Consecutive weights hardly differ."""


@final
class AveragedNetwork:
    """Trains a network at a constant learning rate, and keeps a running average of its weights.

    The average removes the noise of minibatches and of single messages, as a falling learning rate would. Its window
    is a fixed fraction of all steps so far (polynomial-decay averaging), so it is a good predictor at any time.

    Attributes:
        learner: the predictor that takes the gradient steps.
        steps: the number of steps so far.
    """

    def __init__(self, learner: TorchPredictor) -> None:
        self.learner = learner
        self.steps = 0
        self._optimizer = learner.new_optimizer()
        self._average: dict[str, Tensor] = {}
        self._averaged_steps = 0

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Continues the training on these rows; see `TorchPredictor.take_steps`."""
        self.learner.take_steps(sources, rng, self._update)

    def copy_to(self, predictor: TorchPredictor) -> None:
        """Gives the averaged weights to a new predictor of the same kind."""
        predictor.load(self.learner.state())
        predictor.set_parameters(predictor.get_parameters() | copied_arrays(self._average))
        predictor.inputs.load(self.learner.inputs.state())  # As a parameter, the scaling has only single precision.

    def state(self) -> State:
        """Returns the network, its average and the state of the optimiser."""
        return {
            "learner": self.learner.state(),
            "average": copied_arrays(self._average),
            "optimizer": self._optimizer.moments(),
            "steps": self.steps,
        }

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        self.learner.load(state["learner"])
        self.steps = self._averaged_steps = int(state["steps"])
        device = self._optimizer.parameters[0].device
        self._average = {name: torch.tensor(values, device=device) for name, values in state["average"].items()}
        self._optimizer.load_moments(state["optimizer"])

    def _update(self, step: int) -> None:
        self.steps += 1
        self._optimizer.step(self.learner.rate * min(self.steps / _WARM_UP, 1.0))
        steps_left = self.learner.steps - 1 - step
        if steps_left % _INTERVAL == 0:
            self._update_average()

    def _update_average(self) -> None:
        share = 1 - (self._averaged_steps / self.steps) ** _POWER
        self._averaged_steps = self.steps
        for name, values in self.learner.trained_tensors().items():
            if name in self._average:
                self._average[name].lerp_(values, share)
            else:
                self._average[name] = values.clone(memory_format=torch.contiguous_format)
