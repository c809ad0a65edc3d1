"""The section `cluster`, which places the players on Ray."""

from typing import Literal

from ...engines.cluster.deployment import Resources
from .section import NoEffect, Section, key


class ClusterSection(Section):
    """The placement of actors and the handling of their failures on the `ray` engine; see `runners.Deployment`."""

    address: str | None = key(None, "The address of the Ray cluster.")
    namespace: str = key("nashgossip", "The Ray namespace of the actors.", pattern=r"^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$")
    players_per_actor: int | None = key(
        None, "The number of players that share an actor.", label="players per actor", ge=1
    )
    cpus: float | None = key(None, "The CPUs of each actor.", label="CPUs per actor", ge=0, allow_inf_nan=False)
    gpus: float | None = key(
        None, "The GPUs that each actor reserves.", label="GPUs per actor", ge=0, allow_inf_nan=False
    )
    placement: Literal["default", "spread"] = key("default", "`spread` distributes the actors over the nodes.")
    labels: dict[str, str] = key({}, "The node labels that all actors require.")
    nodes: dict[str, dict[str, str]] = key({}, "Node labels by player.")
    players: dict[str, Resources] = key({}, "Resources by player, such as `{big: {gpus: 1, memory: 20e9}}`.")
    on_failure: Literal["fail", "skip", "restart"] = key("restart", "What happens if a player fails.")
    restarts: int = key(
        10,
        "The largest number of restarts.",
        NoEffect(
            lambda s, e: s.on_failure != "restart",
            "cluster.on_failure is {s.on_failure!r}",
            "set cluster.on_failure=restart",
        ),
        ge=0,
    )
    oversubscribe: bool = key(False, "Whether to start even if resources seem insufficient.")
    start_timeout: float | None = key(None, "The time limit for starting the actors.", gt=0)
    metrics: bool = key(True, "Whether to publish metrics to Ray.")
