"""The tensors of a plain module that the baselines average."""

import torch
from torch import Tensor, nn


def exchanged_tensors(network: nn.Module) -> dict[str, Tensor]:
    """Returns each parameter and each floating-point buffer of the `state_dict` once, as real numbers.

    They share their memory with the module. Frozen parameters are included, because they may be averaged weights, or
    those of a critic.

    Raises:
        ValueError: a lazy layer has no shape yet.
    """
    stored = network.state_dict(keep_vars=True)
    buffers = {name: one for name, one in network.named_buffers() if name in stored}
    tensors: dict[str, Tensor] = {}
    for name, one in (dict(network.named_parameters()) | buffers).items():
        if nn.parameter.is_lazy(one):
            raise ValueError(f"{name} is lazy, so players cannot average it; give its layer the size of its input")
        if one.is_complex():
            tensors[name] = torch.view_as_real(one.detach())
        elif one.is_floating_point():
            tensors[name] = one.detach()
    return tensors
