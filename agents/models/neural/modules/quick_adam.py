"""A step of fused Adam without the overhead of `Optimizer.step`, which exceeds the arithmetic of a small network."""

import torch
from torch.optim.adam import adam


def adam_step(optimizer: torch.optim.Adam) -> None:
    """Does what `optimizer.step()` does, for one group of parameters without weight decay."""
    (group,) = optimizer.param_groups
    parameters = [p for p in group["params"] if p.grad is not None]
    states = [optimizer.state.get(p, {}) for p in parameters]
    if not group["fused"] or not all(states):  # The optimiser creates a parameter's state at its first gradient.
        optimizer.step()
        return
    with torch.no_grad():
        adam(
            parameters,
            grads=[p.grad for p in parameters],
            exp_avgs=[state["exp_avg"] for state in states],
            exp_avg_sqs=[state["exp_avg_sq"] for state in states],
            max_exp_avg_sqs=[],
            state_steps=[state["step"] for state in states],
            fused=True,
            amsgrad=False,
            beta1=group["betas"][0],
            beta2=group["betas"][1],
            lr=group["lr"],
            weight_decay=0.0,
            eps=group["eps"],
            maximize=False,
        )
