"""Checks whether the compute devices (CPU or GPU) requested by an experiment's models are available."""

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from importlib.util import find_spec
from typing import Any

from .....games.model_traits import is_accelerator
from ...experiment import Experiment, with_keys
from .entries import all_generators_of
from .kinds import find_kind


def devices_of(experiment: Experiment) -> set[str]:
    """Returns the set of compute devices that an experiment's models request with their option `device`.

    No model is built, and models with invalid settings are skipped.
    """
    model, devices = experiment.model, set[str | None]()
    if model.family is None:
        for kind, options in all_generators_of(experiment):
            with suppress(ValueError, TypeError, LookupError, AttributeError):  # Building the game reports the error.
                devices.add(find_kind(kind).device(options))
    for personal in (dict(model.personal), *(own.get("personal") for own in model.players.values())):
        if isinstance(personal, dict) and isinstance(given := personal.get("options"), dict):
            devices.add(given.get("device") if isinstance(given.get("device"), str) else None)
    return {device for device in devices if device is not None}


def on_present_devices(experiment: Experiment) -> tuple[Experiment, list[str]]:
    """Substitutes the CPU for each accelerator that is not available on this machine.

    Returns the changed experiment and a list of notes. The list has one note if a device was replaced, and is otherwise
    empty.
    """
    absent = absent_devices(devices_of(experiment))
    if not absent:
        return experiment, []
    note = f"the run was played on {', '.join(absent)}, which is not available here, so the models use the CPU"
    return on_cpu(experiment, absent), [note]


def on_cpu(experiment: Experiment, devices: Collection[str]) -> Experiment:
    """Returns an experiment whose models use the CPU in place of these devices."""

    def replaced(section: Any) -> Any:
        if not isinstance(section, dict):
            return section
        section = {key: replaced(value) for key, value in section.items()}
        if _device_of(section) in devices:
            return section | {"options": {**(section.get("options") or {}), "device": "cpu"}}
        return section

    model = experiment.model
    common = replaced({"kind": model.kind, "options": model.options})
    personal = model.personal.model_copy(update=replaced({"options": model.personal.options}))
    return with_keys(experiment, "model", options=common["options"], players=replaced(model.players), personal=personal)


def device_notes(experiment: Experiment, *, in_process: bool) -> list[str]:
    """Returns the notes on idle or missing accelerators that are shown before a run."""
    if in_process:
        return idle_gpu_notes(devices_of(experiment))
    if experiment.data.distil and (absent := absent_devices(devices_of(experiment))):
        return [f"the classifiers of data.distil were trained on the CPU, because the driver has no {absent[0]}"]
    return []


def idle_gpu_notes(devices: set[str]) -> list[str]:
    """Returns a list with a note if this machine has a GPU that is not among the `devices` that the models use."""
    if not devices or find_spec("torch") is None:
        return []
    from .....agents.models.neural.trainer.devices import unsupported_gpus, usable_gpus

    if unsupported_gpus():
        return ["the GPUs of this machine stay idle, because torch was built without CUDA; install a CUDA build"]
    used = {device.partition(":")[2] or "0" for device in devices if device == "auto" or device.startswith("cuda")}
    idle = [f"cuda:{k}" for k in range(usable_gpus()) if str(k) not in used]
    return [f"the GPU {idle[0]} stays idle; name it in a model's option `device`"] if idle else []


def absent_devices(devices: Iterable[str]) -> list[str]:
    """Returns the accelerators among the devices that this process cannot use."""
    named = sorted(filter(is_accelerator, devices))
    if not named or find_spec("torch") is None:
        return []
    from .....agents.models.neural.trainer.devices import is_present

    return [device for device in named if not is_present(device)]


def _device_of(section: Mapping[str, Any]) -> str | None:
    """Returns the device in the `options` of a model's section, or else the default of its `kind`."""
    options = section.get("options") or {}
    with suppress(ValueError, TypeError, LookupError, AttributeError):  # A personal model has other kinds.
        return str(options["device"]) if "device" in options else find_kind(section["kind"]).device(options)
    return None
