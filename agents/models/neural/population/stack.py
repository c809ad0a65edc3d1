"""The members of a population that move together, which `torch.func.vmap` evaluates and trains as one network."""

from collections.abc import Callable, Sequence
from contextlib import nullcontext
from operator import is_
from typing import Any, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor
from torch.func import vmap

from ....activity import note_activity
from ..tensors import as_array
from ..trainer.adam import EPS
from .layout import UnstackableError, structure_of, with_tensors
from .member import Member
from .tables import Population

type Values = list[NDArray[Any] | None]
"""Samples, or a loss followed by the gradient of each trainable parameter, which is None if it is unused."""


@final
class Stack:
    """A working copy of some rows of a population. No step takes more tensor operations for more players.

    The code of the networks runs on a temporary network that holds only stacked tensors, and values that all have in
    common. Nothing of one network can therefore reach another, and none is changed until `write` is called.

    Arguments:
        population: the population.
        members: the networks to compute, which it holds.
        trains: whether they are trained, or else sampled.
        witness: the index of the network whose first results are kept.

    Attributes:
        first_values: these results, or None before there are any.
    """

    def __init__(self, population: Population, members: Sequence[Member], *, trains: bool, witness: int) -> None:
        trainer = members[0].trainer
        self._own = members[0].layout.tensors
        with trainer.mode.training() if trains else nullcontext():
            self._network = with_tensors(trainer.network, self._own, self._own)  # It keeps the present mode.
        self._structure, _ = structure_of(self._network)
        self._betas = trainer.adam.betas
        self._witness = witness
        self.first_values: Values | None = None

        self._population = population
        rows = [member.seat.row for member in members if member.seat is not None]
        self._rows = torch.as_tensor(np.array(rows), device=population.steps.device)
        self._tables = population.take(self._rows, with_moments=trains)
        self._steps = population.steps.index_select(0, self._rows)
        self._trained = [table.shaped[0].detach().requires_grad_() for table in self._tables]

        trained = iter(self._trained)
        self._weights = [
            next(trained) if one.requires_grad else torch.stack([member.layout.tensors[k] for member in members])
            for k, one in enumerate(self._own)
        ]
        self._constants = [(one, one.clone()) for one in self._weights if not one.requires_grad]

    @torch.no_grad()
    def sample(self, draw: Callable[..., Sequence[Tensor]], *inputs: Any) -> Sequence[Tensor]:
        """Returns the results of `draw(network, *inputs)` for each network. Inputs and results are `[players, …]`."""
        drawn: Sequence[Tensor] = self._each(draw, self._weights, inputs)
        self._keep_first(drawn, self._witness)
        return drawn

    def descend(
        self, loss: Callable[..., Tensor], *inputs: Any, rates: Tensor, chosen: Sequence[int] | None = None
    ) -> Tensor:
        """Takes an Adam step on `loss(network, *inputs)` for each network, and returns the losses.

        Arguments:
            inputs: tensors `[players, …]`, or containers of them.
            rates: the learning rate of each network, in double precision.
            chosen: the ascending indices of the networks to which the inputs and the rates belong; None for all.
        """
        at = None
        weights = self._weights
        if chosen is not None and len(chosen) < len(self._rows):
            at = torch.as_tensor(chosen, device=self._rows.device)
            weights = [one.detach()[at].requires_grad_(one.requires_grad) for one in weights]
        with torch.enable_grad():
            losses: Tensor = self._each(loss, weights, inputs)
            trained = [one for one in weights if one.requires_grad]
            gradients = torch.autograd.grad(losses.sum(), trained, allow_unused=True)
        if chosen is None or self._witness in chosen:
            self._keep_first([losses, *gradients], self._witness if chosen is None else chosen.index(self._witness))
        self._update(gradients, rates, at)
        return losses.detach()

    def is_finite(self) -> bool:
        """Returns whether all trainable weights are finite. Weights whose sum overflows count as infinite."""
        return bool(torch.stack([table.memory[0].sum() for table in self._tables]).isfinite().all())

    def require_constants(self) -> None:
        """Raises `UnstackableError` if a tensor that is not trained has changed. Its version need not show that."""
        if not all(torch.equal(now, before) for now, before in self._constants):
            raise UnstackableError("their code changes a tensor")

    def write(self) -> None:
        """Gives the population the trained weights and Adam's state."""
        self._population.put(self._rows, self._tables, self._steps)

    def _each(self, function: Callable[..., Any], weights: list[Tensor], inputs: Sequence[Any]) -> Any:
        def compute_one(own_weights: list[Tensor], *own_inputs: Any) -> Any:
            network = with_tensors(self._network, self._own, own_weights)
            result = function(network, *own_inputs)
            structure, tensors = structure_of(network)
            if structure != self._structure or not all(map(is_, tensors, own_weights, strict=True)):
                raise UnstackableError("their code changes an attribute")
            return result

        note_activity()
        versions = [one._version for one in weights]
        results = vmap(compute_one)(weights, *inputs)
        if versions != [one._version for one in weights]:
            raise UnstackableError("their code changes a tensor")
        return results

    def _keep_first(self, values: Sequence[Tensor | None], position: int) -> None:
        if self.first_values is None:
            self.first_values = [None if one is None else as_array(one[position]) for one in values]

    @torch.no_grad()
    def _update(self, gradients: Sequence[Tensor | None], rates: Tensor, at: Tensor | None) -> None:
        """Takes a step of Adam. Torch's own cannot give each network its own learning rate and step counts.

        Source: Kingma & Ba, *Adam: A Method for Stochastic Optimization*, 2015, algorithm 1.
        """
        first, second = self._betas
        rows = slice(None) if at is None else at
        self._steps[rows] += self._steps.new_tensor([gradient is not None for gradient in gradients])
        steps = self._steps[rows].T.double()
        sizes = rates / (first**steps - 1)
        roots = (1 - second**steps).sqrt()
        # The bias of the second moment is corrected in the step size and in ε, which saves a pass over the weights.
        for table, gradient, size, eps in zip(self._tables, gradients, sizes * roots, EPS * roots, strict=True):
            if gradient is None:
                continue
            state = table.shaped[:, rows]
            values, mean, square = state.unbind()
            shape = (-1, *[1] * len(table.shape))
            mean.lerp_(gradient, 1 - first)
            square.mul_(second).addcmul_(gradient, gradient, value=1 - second)
            denominator = square.sqrt().add_(eps.to(values.dtype).view(shape))
            values.addcmul_(torch.div(mean, denominator, out=denominator), size.to(values.dtype).view(shape))
            if at is not None:  # The state is then a copy.
                table.shaped[:, at] = state
