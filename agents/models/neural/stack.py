"""Networks of one shape as one: their weights are stacked, and each operation computes all of them."""

from collections.abc import Callable, Sequence
from typing import Any, TypeAlias, TypeVar, final

import torch
from torch import Tensor, nn
from torch.func import functional_call, stack_module_state, vmap

from .tensors import Rows, Streams

Result = TypeVar("Result")
Work: TypeAlias = Callable[[Sequence[Rows], Streams], Result]
"""What is computed for each network, from its rows and its random stream."""


@final
class Stack:
    """Networks of one shape, which learn by Adam, each with its own step size.

    Arguments:
        networks: of equal shape. They stay as they are until `write`.
        optimizers: `torch.optim.Adam` of each, whose moments and steps are continued; none where nothing is learned.
        streams: the random stream of each.
    """

    def __init__(
        self,
        networks: Sequence[nn.Module],
        optimizers: Sequence[torch.optim.Adam],
        streams: Sequence[torch.Generator],
    ) -> None:
        self._networks, self._optimizers, self._streams = networks, optimizers, streams
        self._around = Around(networks[0])
        weights, buffers = stack_module_state(list(networks))
        self._weights = {**weights, **buffers}
        self._learned = [p for p in weights.values() if p.requires_grad]
        slots = [[_adam_state(each, p) for p in each.param_groups[0]["params"]] for each in optimizers]
        self._adam = [
            {key: torch.stack([slot[key] for slot in of_one]) for key in of_one[0]}
            for of_one in zip(*slots, strict=True)
        ]

    def compute(self, work: Work[Result], rows: Sequence[Rows], chosen: Sequence[int] | None = None) -> Result:
        """What `work` gives for each network, stacked.

        Arguments:
            work: runs with the weights of each network in the first one, in which it may call everything.
            rows: tensors `[players, n, …]`, by source.
            chosen: positions of networks; all if left out.
        """
        weights, streams = self._weights, self._streams
        if chosen is not None and len(chosen) < len(streams):
            at = torch.as_tensor(chosen, device=streams[0].device)
            weights = {name: values[at] for name, values in weights.items()}
            streams = [streams[k] for k in chosen]

        def compute_one(weights: dict[str, Tensor], rows: Sequence[Rows], player: Tensor) -> Result:
            own = {f"network.{name}": values for name, values in weights.items()}
            result: Result = functional_call(self._around, own, (lambda: work(rows, Streams(streams, player)),))
            return result

        results: Result = vmap(compute_one)(weights, rows, torch.arange(len(streams), device=streams[0].device))
        return results

    @torch.no_grad()
    def step(self, rates: Sequence[float], chosen: Sequence[int]) -> None:
        """A step of Adam for some networks, by the gradients that have come together. These are then let go.

        It is that of `torch.optim.Adam`, which cannot give each network a step size and a number of steps of its own.

        Arguments:
            rates: step size of each of them.
            chosen: their positions.

        Source: Kingma & Ba, *Adam: A Method for Stochastic Optimization*, 2015, algorithm 1.
        """
        (first, second), eps = (self._optimizers[0].param_groups[0][name] for name in ("betas", "eps"))
        everyone = len(chosen) == len(self._streams)
        at: Any = slice(None) if everyone else torch.as_tensor(chosen)
        scales: list[tuple[Tensor, Tensor, Tensor]] = []  # mostly one, as most parameters have taken the same steps
        for p, slot in zip(self._learned, self._adam, strict=True):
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
        """Whether all weights are numbers."""
        return all(bool(p.isfinite().all()) for p in self._learned)

    @torch.no_grad()
    def write(self) -> None:
        """Gives each network and its optimiser what the stack has learned."""
        for k, (network, optimizer) in enumerate(zip(self._networks, self._optimizers, strict=True)):
            for name, own in [*network.named_parameters(), *network.named_buffers()]:
                own.copy_(self._weights[name][k])
            for own, slot in zip(optimizer.param_groups[0]["params"], self._adam, strict=True):
                if slot["step"][k]:
                    optimizer.state[own] = {key: values[k].clone() for key, values in slot.items()}


def _adam_state(optimizer: torch.optim.Adam, parameter: Tensor) -> dict[str, Tensor]:
    """Adam's step count and moments of a parameter; zeros before its first step."""
    zeros = torch.zeros_like(parameter)
    return optimizer.state.get(parameter) or {"step": torch.zeros(()), "exp_avg": zeros, "exp_avg_sq": zeros}


class Around(nn.Module):
    """A module around a network that calls what it is given. `functional_call` needs it, as it calls modules alone.

    The weights that it is given for `network.…` are then in force in everything that the function calls.
    """

    def __init__(self, network: nn.Module) -> None:
        super().__init__()
        self.network = network

    def forward(self, function: Callable[[], Result]) -> Result:
        return function()
