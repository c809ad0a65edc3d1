"""Converts deprecated keyword arguments of the function `cluster` to fields of a `Deployment`."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, TypeVar

from ..engines.cluster.deployment import Deployment

T = TypeVar("T")

_OF_PERSISTENCE = ("resume", "kept", "on_start", "on_observation", "on_checkpoint")


def deployed(call: Callable[..., T], *arguments: Any, deployment: Deployment | None = None, **options: Any) -> T:
    """Pass `runners.cluster` a `Deployment` with these settings; `resume` and the callbacks go in its `persistence`."""
    given = {name: options.pop(name) for name in ("rate", "patience", "source") if name in options}
    workers = options.pop("workers", None)
    deployment = deployment or Deployment(workers=workers)
    kept = {name: options.pop(name) for name in _OF_PERSISTENCE if name in options}
    persistence = replace(deployment.persistence, **kept)
    return call(*arguments, **options, deployment=replace(deployment, **given, persistence=persistence))
