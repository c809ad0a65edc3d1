"""Compares the GPUs that actors request with the devices of their models, and with the GPUs of the cluster."""

from collections.abc import Hashable

from ....games import Game
from ....games.model_traits import ModelFactory, is_accelerator
from .deployment import Deployment
from .errors import named


def require_requested_gpus(game: Game, deployment: Deployment) -> None:
    """Raises `ValueError` if a model needs CUDA but its actor requests no GPU, since that actor would see none."""
    devices = _devices(game)
    if lacking := [
        p for p, device in devices.items() if device.startswith("cuda") and not deployment.request_of(p).gpus
    ]:
        raise ValueError(
            f"the device of {named(lacking)} is {devices[lacking[0]]}, but an actor that requests no GPU sees none; "
            "set cluster.gpus, for example to 1 or 0.25, or set model.options.device=cpu"
        )


def gpu_notes(game: Game, deployment: Deployment, gpus: float) -> list[str]:
    """Returns a list with a note for the user if the `gpus` GPUs of the cluster would stay idle."""
    if not gpus:
        return []
    devices = _devices(game)
    reserving = [player for player in game.players if deployment.request_of(player).gpus]
    if devices and not reserving:
        return ["no actor requests a GPU of the cluster; for the neural models, set cluster.gpus"]
    families = {player: "cpu" for player, spec in game.specs.items() if spec.model is None}
    devices = families | devices
    if on_cpu := [player for player in reserving if devices.get(player) == "cpu"]:
        return [
            f"the GPUs that are reserved for {named(on_cpu)} stay idle, because their models use the CPU; set "
            "cluster.gpus=0, or model.options.device=cuda for neural models"
        ]
    return []


def _devices(game: Game) -> dict[Hashable, str]:
    """Returns the model option `device` of each player. Players whose model has no known device are left out."""
    models = {player: spec.model for player, spec in game.specs.items() if not spec.commons}
    devices = {p: model.device for p, model in models.items() if isinstance(model, ModelFactory) and model.device}
    personal = {p: spec.personal.device for p, spec in game.specs.items() if spec.personal is not None}
    return devices | {p: device for p, device in personal.items() if device and is_accelerator(device)}
