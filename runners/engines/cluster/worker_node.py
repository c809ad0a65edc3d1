"""A stand-alone script that runs `ray start` with socket names that are unique among the nodes of a Slurm job.

Ray takes the first name that is free in its temporary folder. Nodes that share this folder and start together choose
the same name. Older versions of Ray, such as 2.52, have no option that gives a worker node another folder or name.
"""

import os
from typing import Any


def main() -> None:
    """Runs Ray's command line with the arguments of this process."""
    from ray._private import node
    from ray.scripts import scripts

    node_class: Any = node.Node
    prepare = node_class._prepare_socket_file

    def prepare_unique(self: Any, socket_path: str | None, default_prefix: str) -> Any:
        return prepare(self, socket_path, f"{default_prefix[:6]}-{os.environ['SLURM_NODEID']}")  # Paths must be short.

    node_class._prepare_socket_file = prepare_unique
    scripts.main()  # type: ignore[no-untyped-call]


if __name__ == "__main__":
    main()
