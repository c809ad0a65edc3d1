"""The address at which the other nodes of a job reach its first node."""

import os
import socket

from ..engines.cluster.errors import StartError
from .queries import fields, show


def head_address() -> str:
    """Returns the address of the interface through which this node reaches another node of the job.

    Raises:
        StartError: there is no route to that node.
    """
    try:
        names = show("hostnames", os.environ["SLURM_JOB_NODELIST"]).split()
        other = next(name for name in names if name != os.environ["SLURMD_NODENAME"])
        found = socket.getaddrinfo(fields("node", other).get("NodeAddr", other), 1, type=socket.SOCK_DGRAM)
        family, kind, _, _, target = min(found, key=lambda one: one[0] != socket.AF_INET)
        with socket.socket(family, kind) as probe:
            probe.connect(target)  # This selects a route, and sends nothing.
            return str(probe.getsockname()[0])
    except OSError as error:
        raise StartError(
            f"the name of this node resolves to loopback, and no route to the other nodes was found ({error}); ask "
            "the site to correct /etc/hosts, or use --nodes 1"
        ) from None
