"""Keeps a Ray head node from contacting other hosts."""

import contextlib
from collections.abc import Iterator
from typing import Any


@contextlib.contextmanager
def without_telemetry() -> Iterator[None]:
    """Omits Ray's usage reporter from head nodes that are started in the block without a dashboard.

    Even if usage statistics are disabled, the reporter queries the metadata services of three cloud providers, and
    after `ray start` it reports that they are disabled. Ray has no setting against this. Without a dashboard, the
    reporter is the only module of Ray's API server, so that process is not started at all.
    """
    from ray._private import node

    node_class: Any = node.Node
    original = node_class.start_api_server

    def start_api_server(self: Any, *, include_dashboard: bool | None, **options: Any) -> None:
        if include_dashboard is not False:  # None is Ray's default, and starts the dashboard.
            original(self, include_dashboard=include_dashboard, **options)

    node_class.start_api_server = start_api_server
    try:
        yield
    finally:
        node_class.start_api_server = original
