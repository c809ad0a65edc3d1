"""The optimiser of one local training in federated learning."""

from collections.abc import Sequence
from functools import partial
from typing import final

import torch
from torch import Tensor
from torch.optim.sgd import sgd


@final
class LocalSGD:
    """SGD with momentum, and with FedProx's pull towards the initial parameters; see `games.Exchange` for the options.

    It calls the function behind `torch.optim.SGD`. For a small network, the hooks of that class take longer than the
    update itself.
    """

    def __init__(
        self, parameters: Sequence[Tensor], *, rate: float, momentum: float, weight_decay: float, proximal: float
    ) -> None:
        self._parameters = parameters
        self._proximal = proximal
        self._anchors = [parameter.detach().clone() for parameter in parameters if proximal]
        # They are created now, because the fused update fails if a parameter gets its first gradient in a later step.
        self._velocities = [torch.zeros_like(parameter) for parameter in parameters if momentum]
        self._update = partial(
            sgd,
            fused=parameters[0].device.type in ("cpu", "cuda"),
            lr=rate,
            momentum=momentum,
            weight_decay=weight_decay,
            dampening=0.0,
            nesterov=False,
            maximize=False,
        )

    @torch.no_grad()
    def step(self) -> None:
        """Updates the parameters that have a gradient, and clears the gradients."""
        if self._proximal:
            self._add_proximal_gradients()
        gradients = {k: one.grad for k, one in enumerate(self._parameters) if one.grad is not None}
        velocities = [self._velocities[k] if self._velocities else None for k in gradients]
        self._update([self._parameters[k] for k in gradients], list(gradients.values()), velocities)
        for parameter in self._parameters:
            parameter.grad = None

    def _add_proximal_gradients(self) -> None:
        for parameter, anchor in zip(self._parameters, self._anchors, strict=True):
            if parameter.grad is None:
                parameter.grad = torch.zeros_like(parameter)
            parameter.grad.add_(parameter - anchor, alpha=self._proximal)
