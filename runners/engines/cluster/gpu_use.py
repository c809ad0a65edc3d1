"""Compares the GPUs that actors request with the devices of their models, and with the GPUs of the cluster."""

import math
from collections.abc import Hashable

from ....games import Game
from ....games.model_traits import ModelFactory, is_accelerator
from .deployment import Deployment
from .errors import named


def require_requested_gpus(game: Game, deployment: Deployment) -> None:
    """Raises `ValueError` if a model needs CUDA but its actor requests no GPU, since that actor would see none."""
    devices = _devices(game)
    if lacking := [p for p, device in devices.items() if device.startswith("cuda") and not _requested(deployment, p)]:
        raise ValueError(
            f"the device of {named(lacking)} is {devices[lacking[0]]}, but an actor that requests no GPU sees none; "
            "set cluster.gpus, for example to 1 or 0.25, or set model.options.device=cpu"
        )


def gpu_notes(game: Game, deployment: Deployment, gpus: float) -> list[str]:
    """Returns notes for the user that explain why GPUs of the cluster would stay idle.

    `gpus` is the number of GPUs in the cluster. There is one note for each reason.
    """
    devices, notes = _devices(game), []
    reserving = [player for player in game.players if _requested(deployment, player)]
    if on_cpu := [player for player in reserving if devices.get(player) == "cpu"]:
        notes.append(
            f"the GPUs that are reserved for {named(on_cpu)} stay idle, because the device is cpu; set "
            "model.options.device=cuda, or cluster.gpus=0"
        )
    if families := [player for player in reserving if game.specs[player].model is None]:
        notes.append(
            f"the GPUs that are reserved for {named(families)} stay idle, because exponential families use the CPU; "
            "set cluster.gpus=0"
        )
    if not devices or not gpus:
        return notes
    homes = deployment.homes(game.players)
    requests = {home: _requested(deployment, player) for player, home in homes.items()}
    idle = math.floor(gpus - sum(requests.values()) + 1e-9)
    share = math.floor(100 / math.ceil(len(requests) / gpus)) / 100 or 0.01
    if idle > 0 and (sharing := [player for player in devices if _requested(deployment, player) < share]):
        device = " and model.options.device=cuda" * any(devices[player] == "cpu" for player in sharing)
        own = [player for player in sharing if _has_own_request(deployment, player)]
        key = f"cluster.players.{own[0]}.gpus" if own == sharing else "cluster.gpus"
        what = "the GPU" if gpus == 1 else f"{idle} of the {gpus:g} GPUs"
        notes.append(f"no actor requests {what} of the cluster; for the neural models, set {key}={share:g}{device}")
    return notes


def _devices(game: Game) -> dict[Hashable, str]:
    """Returns the model option `device` of each player. Players whose model has no known device are left out."""
    models = {player: spec.model for player, spec in game.specs.items() if not spec.commons}
    devices = {p: model.device for p, model in models.items() if isinstance(model, ModelFactory) and model.device}
    personal = {p: spec.personal.device for p, spec in game.specs.items() if spec.personal is not None}
    return devices | {p: device for p, device in personal.items() if device and is_accelerator(device)}


def _has_own_request(deployment: Deployment, player: Hashable) -> bool:
    return getattr(deployment.players.get(str(player)), "gpus", None) is not None


def _requested(deployment: Deployment, player: Hashable) -> float:
    """Returns the number of GPUs that the actor of a player requests."""
    return deployment.players[str(player)].gpus or 0.0 if _has_own_request(deployment, player) else deployment.gpus
