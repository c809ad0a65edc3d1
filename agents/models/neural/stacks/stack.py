"""Networks of the same shape that `torch.func.vmap` evaluates and trains as one."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, final

import torch
from torch import Tensor, nn
from torch.func import vmap

from ..tensors import Rows, StackedStreams, call_with_weights

type Work[Result] = Callable[[Sequence[Rows], StackedStreams], Result]
"""A function that a `Stack` evaluates for each network, given its rows and its random stream."""


@final
class Stack:
    """Networks of the same shape that are trained together with Adam, each with its own learning rate.

    Arguments:
        network: the network into which the weights of each are substituted.
        tensors: the `tensors_of` each network, which are not changed until `write` is called.
        streams: the random generator of each network.
        optimizers: the optimiser of each network, from whose state training continues. It is empty for sampling.
    """

    def __init__(
        self,
        network: nn.Module,
        tensors: Sequence[Mapping[str, Tensor]],
        streams: Sequence[torch.Generator],
        optimizers: Sequence[torch.optim.Adam] = (),
    ) -> None:
        self._network = network
        self._tensors = tensors
        self._streams = streams
        self._optimizers = optimizers
        with torch.no_grad():
            self._weights = {name: torch.stack([own[name] for own in tensors]) for name in tensors[0]}
        self._learned = {
            name: one.requires_grad_() for name, one in self._weights.items() if tensors[0][name].requires_grad
        }
        self._adam = {name: self._stacked_state(name) for name in self._learned if optimizers}

    @property
    def weights(self) -> list[Tensor]:
        """The stacked parameters and buffers."""
        return list(self._weights.values())

    def compute[Result](self, work: Work[Result], rows: Sequence[Rows], chosen: Sequence[int] | None = None) -> Result:
        """Evaluates `work` for each network, and returns the stacked results.

        Arguments:
            work: the function to evaluate. For each network, the function runs with that network's weights substituted
                into the first network. It may therefore call any method of the first network.
            rows: the input rows of each source, as tensors `[players, n, …]`.
            chosen: the indices of the networks to evaluate; None for all.
        """
        weights, streams = self._weights, self._streams
        if chosen is not None and len(chosen) < len(streams):
            at = torch.as_tensor(chosen, device=streams[0].device)
            weights = {name: values[at] for name, values in weights.items()}
            streams = [streams[k] for k in chosen]

        def compute_one(weights: dict[str, Tensor], rows: Sequence[Rows], player: Tensor) -> Result:
            return call_with_weights(self._network, weights, lambda: work(rows, StackedStreams(streams, player)))

        results: Result = vmap(compute_one)(weights, rows, torch.arange(len(streams), device=streams[0].device))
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
        (first, second), eps = (self._optimizers[0].param_groups[0][name] for name in ("betas", "eps"))
        everyone = len(chosen) == len(self._streams)
        at: Any = slice(None) if everyone else torch.as_tensor(chosen)
        scales: list[tuple[Tensor, Tensor, Tensor]] = []  # usually one, as step counts rarely differ
        for p, slot in zip(self._learned.values(), self._adam.values(), strict=True):
            if p.grad is None:
                continue
            slot["step"][at] += 1
            steps = slot["step"][at]
            if not scales or not torch.equal(steps, scales[-1][0]):
                sizes = torch.tensor(rates, dtype=torch.float64) / (1 - first ** steps.double())
                scales.append((steps, sizes.to(p), (1 - second ** steps.double()).sqrt().to(p)))
            shape, grad = (-1, *[1] * (p.dim() - 1)), p.grad[at]
            size, root = (scale.reshape(shape) for scale in scales[-1][1:])
            mean = slot["exp_avg"][at].lerp_(grad, 1 - first)
            square = slot["exp_avg_sq"][at].mul_(second).addcmul_(grad, grad, value=1 - second)
            own = p[at].addcdiv_(mean * size, square.sqrt().div_(root).add_(eps), value=-1)
            if not everyone:  # these are copies
                slot["exp_avg"][at], slot["exp_avg_sq"][at], p[at] = mean, square, own
            p.grad = None

    def is_finite(self) -> bool:
        """Returns whether all trainable weights are finite."""
        return all(bool(p.isfinite().all()) for p in self._learned.values())

    @torch.no_grad()
    def write(self) -> None:
        """Copies the trained weights and Adam's state back to each network and its optimiser."""
        for name, stacked in self._adam.items():
            parameters = [own[name] for own in self._tensors]
            torch._foreach_copy_(parameters, self._weights[name].unbind())
            if not stacked["step"].any():  # The loss does not depend on this parameter.
                continue
            states = [optimizer.state[p] for optimizer, p in zip(self._optimizers, parameters, strict=True)]
            for key, values in stacked.items():
                if all(key in state for state in states):
                    torch._foreach_copy_([state[key] for state in states], values.unbind())
                else:
                    for state, own in zip(states, values.unbind(), strict=True):
                        state[key] = own.clone()

    def _stacked_state(self, name: str) -> dict[str, Tensor]:
        """Returns Adam's step counts and moments of a parameter, which are zeros before its first step."""
        zeros = torch.zeros_like(self._tensors[0][name])
        new = {"step": torch.zeros(()), "exp_avg": zeros, "exp_avg_sq": zeros}
        pairs = zip(self._optimizers, self._tensors, strict=True)
        states = [optimizer.state.get(own[name]) or new for optimizer, own in pairs]
        return {key: torch.stack([state[key] for state in states]) for key in new}


def tensors_of(network: nn.Module) -> dict[str, Tensor]:
    """Returns the parameters and buffers of a network by name."""
    return dict(network.named_parameters()) | dict(network.named_buffers())
