"""Networks of the same layout that `torch.func.vmap` evaluates and trains as one."""

from collections.abc import Callable, Sequence
from operator import is_
from typing import Any, final

import torch
from torch import Tensor, nn
from torch.func import vmap

from ..tensors import Rows, StackedStreams
from ..trainer.adam import EPS, Adam
from .layout import Layout, UnstackableError, structure_of, with_tensors

type Work[Result] = Callable[[nn.Module, Sequence[Rows], StackedStreams], Result]
"""A function that a `Stack` evaluates for each network, given that network, its rows and its random stream."""


@final
class Stack:
    """Networks of the same layout that are trained together with Adam, each with its own learning rate.

    Their code runs on a temporary copy that holds only stacked tensors, and values that all networks have in common.
    Nothing of one network can therefore reach another, and none is changed until `write` is called.

    Arguments:
        network: the first network, in the mode in which all are to run.
        layouts: the layout of each network. All have the same key.
        streams: the random generator of each network.
        optimizers: the optimiser of each network, from whose state training continues. It is empty for sampling.

    Attributes:
        weights: the stacked tensors, in the order of the layouts.
    """

    def __init__(
        self,
        network: nn.Module,
        layouts: Sequence[Layout],
        streams: Sequence[torch.Generator],
        optimizers: Sequence[Adam] = (),
    ) -> None:
        self._network = with_tensors(network, layouts[0].tensors, layouts[0].tensors)  # It keeps the present mode.
        self._structure, _ = structure_of(network)
        self._tensors = list(zip(*(layout.tensors for layout in layouts), strict=True))
        self._streams = streams
        self._optimizers = optimizers
        with torch.no_grad():
            self.weights = [torch.stack(own) for own in self._tensors]
        trained = [k for k, own in enumerate(self._tensors) if own[0].requires_grad and optimizers]
        self._adam = {k: self._stacked_state(self._tensors[k]) for k in trained}
        for k in trained:
            self.weights[k].requires_grad_()
        self._constants = [(one, one.clone()) for one in self.weights if not one.requires_grad]

    def compute[Result](self, work: Work[Result], rows: Sequence[Rows], chosen: Sequence[int] | None = None) -> Result:
        """Evaluates `work` for each network, and returns the stacked results.

        Arguments:
            work: the function to evaluate.
            rows: the input rows of each source, as tensors `[players, n, …]`.
            chosen: the indices of the networks to evaluate; None for all.

        Raises:
            UnstackableError: the function has changed an attribute or a tensor of the network.
        """
        weights = self.weights
        streams = self._streams
        if chosen is not None and len(chosen) < len(streams):
            at = torch.as_tensor(chosen, device=streams[0].device)
            weights = [values[at] for values in weights]
            streams = [streams[k] for k in chosen]

        def compute_one(weights: list[Tensor], rows: Sequence[Rows], player: Tensor) -> Result:
            network = with_tensors(self._network, [own[0] for own in self._tensors], weights)
            result = work(network, rows, StackedStreams(streams, player))
            structure, tensors = structure_of(network)
            if structure != self._structure or not all(map(is_, tensors, weights, strict=True)):
                raise UnstackableError("their code changes an attribute")
            return result

        versions = [one._version for one in weights]
        results: Result = vmap(compute_one)(weights, rows, torch.arange(len(streams), device=streams[0].device))
        if versions != [one._version for one in weights]:
            raise UnstackableError("their code changes a tensor")
        return results

    @torch.no_grad()
    def step(self, rates: Sequence[float], chosen: Sequence[int]) -> None:
        """Takes an Adam step for the chosen networks with the accumulated gradients, and then clears the gradients.

        This method reimplements `torch.optim.Adam`, which cannot give each network its own learning rate and step
        count.

        Arguments:
            rates: the learning rate of each chosen network.
            chosen: the indices of these networks.

        Source: Kingma & Ba, *Adam: A Method for Stochastic Optimization*, 2015, algorithm 1.
        """
        first, second = self._optimizers[0].betas
        everyone = len(chosen) == len(self._streams)
        at: Any = slice(None) if everyone else torch.as_tensor(chosen, device="cpu")
        scales: list[tuple[Tensor, Tensor, Tensor]] = []  # usually one, as step counts rarely differ
        for k, slot in self._adam.items():
            p = self.weights[k]
            if p.grad is None:
                continue
            slot["step"][at] += 1
            steps = slot["step"][at]
            if not scales or not torch.equal(steps, scales[-1][0]):
                sizes = steps.new_tensor(rates, dtype=torch.float64) / (1 - first ** steps.double())
                scales.append((steps, sizes.to(p), (1 - second ** steps.double()).sqrt().to(p)))
            shape, grad = (-1, *[1] * (p.dim() - 1)), p.grad[at]
            size, root = (scale.reshape(shape) for scale in scales[-1][1:])
            mean = slot["exp_avg"][at].lerp_(grad, 1 - first)
            square = slot["exp_avg_sq"][at].mul_(second).addcmul_(grad, grad, value=1 - second)
            own = p[at].addcdiv_(mean * size, square.sqrt().div_(root).add_(EPS), value=-1)
            if not everyone:  # these are copies
                slot["exp_avg"][at], slot["exp_avg_sq"][at], p[at] = mean, square, own
            p.grad = None

    def is_finite(self) -> bool:
        """Returns whether all trainable weights are finite."""
        return all(bool(self.weights[k].isfinite().all()) for k in self._adam)

    def require_constants(self) -> None:
        """Raises `UnstackableError` if a tensor that is not trained has changed. Its version need not show that."""
        if not all(torch.equal(now, before) for now, before in self._constants):
            raise UnstackableError("their code changes a tensor")

    @torch.no_grad()
    def write(self) -> None:
        """Copies the trained weights and Adam's state back to each network and its optimiser."""
        for k, stacked in self._adam.items():
            parameters = list(self._tensors[k])
            torch._foreach_copy_(parameters, self.weights[k].unbind())
            if not stacked["step"].any():  # The loss does not depend on this parameter.
                continue
            states = [optimizer.state_of(p) for optimizer, p in zip(self._optimizers, parameters, strict=True)]
            for key, values in stacked.items():
                torch._foreach_copy_([state[key] for state in states], values.to(parameters[0].device).unbind())

    def _stacked_state(self, parameters: Sequence[Tensor]) -> dict[str, Tensor]:
        """Returns Adam's step counts and moments of a parameter. The counts are on the CPU, where they are read."""
        new = Adam(()).state_of(parameters[0])
        pairs = zip(self._optimizers, parameters, strict=True)
        states = [optimizer.state.get(own, new) for optimizer, own in pairs]
        stacked = {key: torch.stack([state[key] for state in states]) for key in new}
        return stacked | {"step": stacked["step"].cpu()}
