"""Estimates the memory use of language models on the CPU, and rejects those that do not fit."""

import gc
import math
import os
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any
from weakref import WeakKeyDictionary

import torch
from torch import Tensor, nn

from .....topology._support.machine_limits import memory_limit
from ..trainer.errors import MemoryLimitError

PROCESS_BYTES = 450_000_000
"""The memory in bytes of a process that has imported torch and transformers, and has loaded a tokenizer."""

_FLOAT = 4

_KEPT = 4
"""The number of floats stored per trainable parameter: the parameter, its gradient and Adam's two moments."""

_DURING_STEP = 4
"""The number of additional floats per trainable parameter during a move.

They hold a backup of the parameter, a backup of Adam's two moments, and the denominator of Adam's update.
"""

_SAVED = 3
"""The number of floats per trainable parameter in a checkpoint: the parameter and Adam's two moments."""

_LOGITS_LEARNING, _LOGITS_DRAWING = 3, 5
"""The numbers of logit-sized tensors that exist at once during a backward pass and during sampling."""

_LIVE: WeakKeyDictionary[Any, MemoryEstimate] = WeakKeyDictionary()
"""The memory estimates of this process's models. A model is included once it has started training."""


@dataclass(frozen=True)
class MemoryEstimate:
    """The estimated memory use of a language model, in bytes.

    Arguments:
        kept: the memory that is always in use, for the weights, the gradients and Adam's moments.
        step: the memory for the temporary copies that a move makes of the weights and of Adam's moments.
        activations: the activations and logits of one backward pass.
        generation: the key-value cache and the logits during generation.
    """

    kept: int
    step: int
    activations: int = 0
    generation: int = 0

    @property
    def peak(self) -> int:
        """The peak memory in bytes of a process that has only this model.

        It is the sum of all parts of the estimate, because the allocator keeps memory that has been freed.
        """
        return PROCESS_BYTES + self.kept + self.step + self.activations + self.generation


def of_parameters(trainable: int, frozen_bytes: int) -> MemoryEstimate:
    """Returns the memory for parameters and optimiser state, which is known before a model is loaded."""
    return MemoryEstimate(frozen_bytes + _KEPT * _FLOAT * trainable, _DURING_STEP * _FLOAT * trainable)


def estimate_memory(
    network: nn.Module, forward: Callable[[int], Tensor], *, tokens: int, learned: int, drawn: int
) -> MemoryEstimate:
    """Returns the full memory estimate. Activations are measured in two tiny forward passes, for any architecture.

    Arguments:
        network: a transformers model, with or without adapters.
        forward: a function that returns the logits for a given number of short texts, `[texts, tokens, vocabulary]`.
        tokens: the number of tokens in the longest text.
        learned: the number of texts in one backward pass.
        drawn: the number of texts that are generated at a time.
    """
    parameters = list(network.parameters())
    frozen = sum(p.numel() * p.element_size() for p in parameters if not p.requires_grad)
    weights = of_parameters(sum(p.numel() for p in parameters if p.requires_grad), frozen)
    (few, logits), (more, _) = _saved_bytes(forward, 2), _saved_bytes(forward, 3)
    _, length, vocabulary = logits
    of_token = (more - few) // length + _LOGITS_LEARNING * _FLOAT * vocabulary
    config: Any = network.config
    heads = getattr(config, "num_attention_heads", None) or 1
    width = getattr(config, "hidden_size", 0) * (getattr(config, "num_key_value_heads", None) or heads) // heads
    cache = 2 * getattr(config, "num_hidden_layers", 0) * width * tokens
    generation = drawn * _FLOAT * (cache + _LOGITS_DRAWING * vocabulary)
    return MemoryEstimate(weights.kept, weights.step, learned * tokens * of_token, generation)


def _peak_with_others(estimate: MemoryEstimate, model: object | None) -> int:
    """Returns the peak memory in bytes of this process while a model trains, and its other models are also loaded.

    The models train one at a time, but a checkpoint copies the states of all of them at once.
    """
    others = [one for other, one in list(_LIVE.items()) if other is not model]
    checkpoint = sum(one.step for one in (estimate, *others)) * _SAVED // _DURING_STEP
    return estimate.peak + sum(one.kept for one in others) + max(0, checkpoint - estimate.step)


def require_room(estimate: MemoryEstimate, parameters: int, remedy: str, model: object | None = None) -> None:
    """Checks that a model fits into memory together with the other language models of this process.

    Without this check, the process could be killed later for lack of memory.

    Arguments:
        estimate: the memory of the model.
        parameters: the number of parameters of the model, for the error message.
        remedy: advice on how to make the model fit into memory, for the error message.
        model: the model, or None if it has not been built yet. If a model is given, later checks of other models
            include its memory.

    Raises:
        MemoryLimitError: the estimate exceeds the memory of the machine, or the limit of the container or the job.
    """
    limit = _usable_memory()
    if _peak_with_others(estimate, model) > limit:
        gc.collect()  # The models of an earlier run may linger in reference cycles.
    if (needed := _peak_with_others(estimate, model)) > limit:
        raise MemoryLimitError(
            f"a model of {parameters / 1e6:,.0f} million parameters takes at least {needed / 1e9:,.1f} GB to train, "
            f"including any other language models in its process, and this machine or job has {limit / 1e9:,.1f} GB; "
            f"{remedy}"
        )
    if model is not None:
        _LIVE[model] = estimate


def _saved_bytes(forward: Callable[[int], Tensor], texts: int) -> tuple[int, torch.Size]:
    """Runs a forward pass on `texts` texts, and measures the memory that it keeps for the backward pass.

    Returns the number of bytes kept, and the shape of the logits. The number of bytes includes the weights.
    """
    saved: dict[int, Tensor] = {}

    def pack(tensor: Tensor) -> Tensor:
        saved[tensor.untyped_storage().data_ptr()] = detached = tensor.detach()
        return detached

    with torch.enable_grad(), torch.autograd.graph.saved_tensors_hooks(pack, lambda tensor: tensor):
        shape = forward(texts).shape
    return sum(tensor.untyped_storage().nbytes() for tensor in saved.values()), shape


def _usable_memory() -> float:
    """Returns the memory in bytes that this process may use. It is infinite if the system does not report it."""
    physical = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") if hasattr(os, "sysconf") else math.inf
    return min(physical, memory_limit() or math.inf)
