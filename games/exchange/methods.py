"""The names of the built-in methods of decentralised and federated learning."""

from collections.abc import Callable, Mapping
from typing import Any

from .dpsgd import DPSGD
from .fedavg import FedAvg
from .gossip_learning import GossipLearning
from .push_sum import PushSum

METHODS: Mapping[str, Callable[..., Any]] = {
    "d-psgd": DPSGD,
    "fedavg": FedAvg,
    "gossip-learning": GossipLearning,
    "parameters": DPSGD,
    "push-sum": PushSum,
}
"""The built-in methods by name. `parameters` is D-PSGD with a constant step; see `Exchange.is_plain`."""
