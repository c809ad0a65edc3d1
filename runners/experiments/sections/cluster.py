"""The section `cluster`, which places the players on Ray."""

from typing import Literal

from pydantic import (
    Field,
)

from ...engines.cluster.deployment import Resources
from .section import Section


class ClusterSection(Section):
    """The placement of actors and the handling of their failures on the `ray` engine; see `runners.Deployment`.

    `nodes` gives individual players their own node labels, and `players` gives them their own resources, for example
    `{big: {gpus: 1, memory: 20e9}}`. `lease` no longer has any effect.
    """

    address: str | None = None
    namespace: str = Field("nashgossip", pattern=r"^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$")
    players_per_actor: int | None = Field(None, ge=1)
    cpus: float | None = Field(None, ge=0, allow_inf_nan=False)
    gpus: float = Field(0.0, ge=0, allow_inf_nan=False)
    placement: Literal["default", "spread"] = "default"
    labels: dict[str, str] = {}
    nodes: dict[str, dict[str, str]] = {}
    players: dict[str, Resources] = {}
    on_failure: Literal["fail", "skip", "restart"] = "restart"
    restarts: int = Field(10, ge=0)
    lease: float = Field(600.0, gt=0)
    oversubscribe: bool = False
    start_timeout: float | None = Field(None, gt=0)
    metrics: bool = True
