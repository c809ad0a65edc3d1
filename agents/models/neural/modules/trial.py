"""The trial of a module before play."""

from collections.abc import Callable
from functools import partial

import numpy as np

from . import contract
from .contract import ContractError
from .instance import Instance
from .jobs import Sampling

_ROWS = 5
"""The rows of the trial sample. The number is unlikely to equal the length of another axis."""


def try_module(new: Callable[[], Instance]) -> None:
    """Raises `ContractError` if a module does not fit the data, or if two of its instances share what they learn.

    `new` creates an instance. The instances are trained on noise.
    """
    first = new()
    second = new()
    name = first.design.name
    theirs = set(second.network.parameters())
    if shared := [key for key, one in first.network.named_parameters() if one.requires_grad and one in theirs]:
        raise _sharing_error(name, f"the parameter {shared[0]}")
    if not first.try_step(first.seed):
        return
    sample = partial(first.sample, Sampling(first.trial_classes(_ROWS), first.seed))
    call = f"{name}.sample(n{', y' if first.design.is_conditional else ''})"
    samples = []
    if not contract.tried(lambda: samples.append(sample()), call, "sample runs in evaluation mode without gradients"):
        return
    is_repeatable = np.array_equal(samples[0], sample())
    if is_repeatable and second.try_step(first.seed + 1) and not np.array_equal(samples[0], sample()):
        raise _sharing_error(name, "state, since training one changes the samples of another")


def _sharing_error(name: str, what: str) -> ContractError:
    return ContractError(
        f"all instances of {name} share {what}, so the players would learn from each other without messages; create "
        "it in the constructor, and not as a global variable, a class attribute or a default argument"
    )
