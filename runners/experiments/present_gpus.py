"""Lets a stored run continue on the CPU if it names GPUs that are not available."""

from dataclasses import replace

from ...games.model_traits import is_accelerator
from ..engines.cluster.deployment import Deployment
from ..engines.cluster.gpus.gpu_use import needs_gpu
from ..engines.cluster.session import may_have_gpus, ray_session
from .engine_settings import engine_uses
from .experiment import Experiment, with_keys
from .sections.model.devices import devices_of, on_cpu, on_present_devices


def on_present_gpus(experiment: Experiment) -> tuple[Experiment, list[str]]:
    """Returns the experiment with which a stored run continues, and a note if it has to do without its GPUs.

    For a run on Ray that names GPUs, this connects to its cluster, or starts a local one.

    Raises:
        StartError: the cluster cannot be reached.
    """
    if not engine_uses(experiment, "cluster"):
        return on_present_devices(experiment)
    if not names_gpus(experiment):
        return experiment, []
    cluster = experiment.cluster
    with ray_session(Deployment(cluster.address, cluster.namespace, workers=1)):
        if may_have_gpus():
            return experiment, []
    note = "the run was played with GPUs, but the cluster has none, so the models use the CPU"
    return without_gpus(experiment), [note]


def names_gpus(experiment: Experiment) -> bool:
    """Returns whether a model has the device `cuda`, or an actor reserves a GPU."""
    cluster = experiment.cluster
    reserves = bool(cluster.gpus) or any(own.gpus for own in cluster.players.values())
    return reserves or needs_gpu(devices_of(experiment))


def without_gpus(experiment: Experiment) -> Experiment:
    """Returns an experiment whose models name no accelerator, and whose actors reserve no GPU."""
    players = {name: replace(own, gpus=None) for name, own in experiment.cluster.players.items()}
    accelerators = set(filter(is_accelerator, devices_of(experiment)))
    return with_keys(on_cpu(experiment, accelerators), "cluster", gpus=None, players=players)
