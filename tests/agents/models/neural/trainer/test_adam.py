"""The optimiser of plain modules takes the steps of torch's Adam."""

import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents.models.neural.trainer.adam import Adam

from .....stored_states import through_store


def new_parameters(dtype):
    return [
        nn.Parameter(torch.arange(6).reshape(2, 3).to(dtype)),
        nn.Parameter(torch.ones(2)),
        nn.Parameter(torch.ones(1)),
    ]


def set_gradients(parameters):
    """The second parameter gets no gradient."""
    loss = (parameters[0] - 2.5).abs().square().sum() + parameters[2].exp().sum()
    parameters[0].grad, parameters[2].grad = torch.autograd.grad(loss, parameters[::2])


@pytest.mark.parametrize("dtype", [torch.float32, torch.float64, torch.bfloat16, torch.complex64])
def test_steps_equal_those_of_torch_across_checkpoints(dtype, tmp_path):
    ours, theirs = new_parameters(dtype), new_parameters(dtype)
    reference = torch.optim.Adam(theirs, 0.1, betas=(0.9, 0.99), fused=not dtype.is_complex)
    saved = Adam(ours).packed()
    for _ in range(4):
        optimiser = Adam(ours, (0.9, 0.99))
        optimiser.load_packed(through_store(saved, tmp_path))
        set_gradients(ours)
        optimiser.step(0.1)
        saved = optimiser.packed()
        set_gradients(theirs)
        reference.step()
    assert saved["used"] == [0, 2]
    assert all(torch.equal(one, other) for one, other in zip(ours, theirs, strict=True))


def test_a_packed_state_of_other_parameters_is_refused():
    with pytest.raises(ValueError, match="expected 13"):
        Adam(new_parameters(torch.float32)).load_packed({"used": [0], "values": np.zeros(5)})


@pytest.mark.parametrize("layout", [torch.contiguous_format, torch.channels_last])
def test_weight_decay_is_that_of_adamw_in_either_memory_layout(layout):
    values = torch.linspace(-1, 1, 48).view(2, 2, 3, 4).contiguous(memory_format=layout)
    ours, theirs = (nn.Parameter(values.clone()) for _ in range(2))
    reference = torch.optim.AdamW([theirs], 0.1, weight_decay=0.3, foreach=False)
    moments = [None]
    for _ in range(4):
        optimiser = Adam([ours], weight_decay=0.3)
        optimiser.load_moments(moments)
        for one in (ours, theirs):
            one.grad = None
            one.sin().sum().backward()
        optimiser.step(0.1)
        reference.step()
        moments = optimiser.moments()
    torch.testing.assert_close(ours, theirs)
