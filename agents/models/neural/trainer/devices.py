"""The devices on which networks can compute in this process."""

import io
import os
from pathlib import Path
from typing import Any, NamedTuple

import torch

from .....games.model_traits import BUILDING_ON_CPU


class Placement(NamedTuple):
    """Where a network computes.

    Arguments:
        device: the device of its tensors and of its rows.
        is_default: whether new tensors are created there too, unless the code names a device.
    """

    device: torch.device
    is_default: bool = False


def choose_device(name: str) -> torch.device:
    """Returns the device with the given name. `auto` selects a CUDA device if there is one, and otherwise the CPU.

    Raises:
        ValueError: torch does not know the device, or it is not present.
    """
    if name == "auto":
        return torch.device("cuda" if not BUILDING_ON_CPU.get() and torch.cuda.is_available() else "cpu")
    try:
        device = torch.device(name)
        if BUILDING_ON_CPU.get():
            return torch.device("cpu")
        torch.empty(0, device=device)
    except (RuntimeError, AssertionError, ImportError) as error:
        reason = str(error).strip().splitlines()[0]
        raise ValueError(
            f"device is {name!r}, which cannot be used here ({reason}); expected auto, cpu or cuda"
        ) from None
    return device


def present_device(name: str) -> torch.device:
    """Returns the device that a player in this process would use, or the CPU if the process lacks that device."""
    if name == "auto":
        return torch.device("cuda" if torch.cuda.is_available() else "cpu")
    device = torch.device(name)
    is_absent = device.type == "cuda" and (device.index or 0) >= usable_gpus()  # Asking creates no context.
    return torch.device("cpu") if is_absent else device


def is_present(name: str) -> bool:
    """Returns whether this process can use a device."""
    try:
        choose_device(name)
    except ValueError:
        return False
    return True


def device_or_cpu(*arguments: Any) -> torch.device:
    """Returns `torch.device(*arguments)`, or the CPU if this process lacks that device."""
    device = torch.device(*arguments)
    try:
        torch.empty(0, device=device)
    except RuntimeError, AssertionError, ImportError:
        return torch.device("cpu")
    return device


def load_storage(pickled: bytes) -> Any:
    """Restores the memory of a pickled tensor on its device, or on the CPU if this process lacks that device."""

    def place(storage: Any, location: str) -> Any:
        device = str(device_or_cpu(location))
        return torch.serialization.default_restore_location(storage, device)  # type: ignore[no-untyped-call]

    return torch.load(io.BytesIO(pickled), map_location=place, weights_only=False)


def usable_gpus() -> int:
    """Returns the number of CUDA devices that torch can use in this process."""
    return torch.cuda.device_count()


def unsupported_gpus() -> int:
    """Returns the number of NVIDIA GPUs that this process cannot use because torch was built without CUDA."""
    if torch.version.cuda is not None or os.environ.get("CUDA_VISIBLE_DEVICES") in ("", "-1"):
        return 0
    return len(list(Path("/dev").glob("nvidia[0-9]*")))
