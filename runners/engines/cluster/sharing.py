"""The division of a cluster among several concurrent runs."""

import math
from collections import Counter
from collections.abc import Hashable, Sequence
from dataclasses import replace

from .deployment import Deployment, Resources
from .nodes import RESOLUTION, Node, rounded
from .placement import find_shortage


def within_share(deployment: Deployment, players: Sequence[Hashable], nodes: Sequence[Node], cpus: float) -> Deployment:
    """Returns a copy of the deployment that is fitted to a share of the cluster, namely `cpus` CPUs.

    The fields `players_per_actor` and `cpus` are chosen as if the cluster had only that many CPUs. Explicit CPU
    requests are kept, even if they exceed the share. A process without an explicit request takes 1/k of a CPU, where k
    is a whole number, so that processes fill nodes of any size without a remainder.

    >>> chosen = within_share(Deployment(), range(100), [Node(16.0)], cpus=2.0)
    >>> chosen.players_per_actor, chosen.cpus
    (50, 1.0)
    """
    on_all = deployment.fitted(players, nodes)
    if deployment.cpus is not None:
        return on_all
    alone = {name: Resources(deployment.players.get(name, Resources()).cpus) for name in deployment.nodes}
    alone |= {name: Resources(own.cpus) for name, own in deployment.players.items()}
    on_share = Deployment(players_per_actor=deployment.players_per_actor, players=alone).fitted(players, [Node(cpus)])
    packed = replace(deployment, players_per_actor=max(on_all.players_per_actor or 1, on_share.players_per_actor or 1))
    requests = list(packed.requests(players).values())
    sharing = sum(request.cpus == RESOLUTION for request in requests)
    left = cpus - sum(request.explicit.cpus for request in requests)
    parts = max(1, math.ceil(sharing / (left if left > RESOLUTION else cpus) - 1e-9))
    while True:  # Labels and GPUs may confine processes to nodes that have fewer CPUs than the share.
        chosen = replace(packed, cpus=max(rounded(1 / parts), RESOLUTION))
        shortage = find_shortage(Counter(chosen.requests(players).values()), nodes)
        if shortage is None or chosen.cpus == RESOLUTION:
            return chosen
        parts *= 2
