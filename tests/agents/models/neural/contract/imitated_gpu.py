"""An imitation of a GPU, whose tensors are on the CPU, but claim to be on `cuda` and do not mix with others."""

import warnings
from contextlib import contextmanager

import pytest
import torch
from torch import Tensor
from torch.overrides import TorchFunctionMode
from torch.utils import _device
from torch.utils._pytree import tree_leaves

from nashgossip.agents.models.neural.modules import placing

GPU = torch.device("cuda")

_ANSWERS = {Tensor.device.__get__: GPU, Tensor.is_cuda.__get__: True, Tensor.is_cpu.__get__: False}

_ACROSS_DEVICES = {Tensor.copy_, Tensor.view_as, Tensor.data.__set__, torch._has_compatible_shallow_copy_type}


@contextmanager
def imitated_gpu():
    """Lets `auto` and `cuda` select the imitation for plain modules."""
    with pytest.MonkeyPatch.context() as patch, _Imitation(), warnings.catch_warnings():
        warnings.filterwarnings("ignore", ".*CUDA is not available")
        patch.setattr(placing, "present_device", lambda name: torch.device("cpu") if name == "cpu" else GPU)
        yield


class _Imitation(TorchFunctionMode):
    """Marks the memory of each tensor that would be on the GPU."""

    def __torch_function__(self, func, types, args=(), kwargs=None):
        options = dict(kwargs or {})
        if func in _ANSWERS and _is_on_gpu(args[0]):
            return _ANSWERS[func]
        if func is Tensor.numpy and _is_on_gpu(args[0]):
            raise TypeError("can't convert cuda:0 device type tensor to numpy")
        if func is Tensor.cpu:
            return _moved(args[0], to_gpu=False)
        if func is Tensor.to:
            return _to(*args, **options)
        if func in _ACROSS_DEVICES or func is torch._C._nn._parse_to:
            return func(*args, **options)

        tensors = [one for one in tree_leaves((args, options)) if isinstance(one, Tensor)]
        on_gpu = any(map(_is_on_gpu, tensors))
        on_cpu = [one for one in tensors if not _is_on_gpu(one) and not torch.nn.parameter.is_lazy(one) and one.dim()]
        is_index = func is Tensor.__getitem__ and _is_on_gpu(args[0])
        if on_gpu and on_cpu and not is_index:
            raise RuntimeError("Expected all tensors to be on the same device, but found cuda:0 and cpu")
        device = options.get("device")
        if device is None and func in _device._device_constructors():
            device = _device.CURRENT_DEVICE
        if device is not None:
            on_gpu = torch.device(device).type == "cuda"
            options["device"] = "cpu"
        if on_gpu and options.get("generator") is not None:
            raise RuntimeError("Expected a 'cuda' device type for generator but found 'cpu'")
        result = func(*args, **options)
        for one in tree_leaves(result) if on_gpu else ():
            if isinstance(one, Tensor):
                _memory(one).is_on_gpu = True
        return result


def _to(tensor, *arguments, copy=False, **options):
    if arguments and isinstance(arguments[0], Tensor):
        return _moved(tensor.to(arguments[0].dtype), to_gpu=_is_on_gpu(arguments[0]))
    device, dtype, *_ = torch._C._nn._parse_to(*arguments, **options)
    to_gpu = _is_on_gpu(tensor) if device is None else device.type == "cuda"
    converted = tensor.to(dtype or tensor.dtype, copy=copy)
    _memory(converted).is_on_gpu = _is_on_gpu(tensor)
    return _moved(converted, to_gpu=to_gpu)


def _moved(tensor, *, to_gpu):
    if _is_on_gpu(tensor) == to_gpu:
        return tensor
    with torch._C.DisableTorchFunction():  # A lazy parameter refuses this method.
        moved = tensor.clone()
    _memory(moved).is_on_gpu = to_gpu
    return moved


def _is_on_gpu(tensor):
    return getattr(_memory(tensor), "is_on_gpu", False)


def _memory(tensor):
    with torch._C.DisableTorchFunction():
        return tensor.untyped_storage()
