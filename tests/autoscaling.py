"""A Ray cluster whose autoscaler starts raylets on this machine, through Ray's fake multi-node provider.

`ray.cluster_utils.AutoscalingCluster` is not used, because it calls `ray stop`, which ends every Ray on the machine.
"""

import contextlib
import json
import os
import shutil
import socket
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any
from unittest import mock

import ray
from ray._private import node as ray_node
from ray._private.parameter import RayParams
from ray.autoscaler._private.fake_multi_node.node_provider import FAKE_HEAD_NODE_ID, FAKE_HEAD_NODE_TYPE

from nashgossip.runners.engines.cluster.session import loopback, start_with_retries

from .raylets import provide_required_token

_STORE = 100 * 2**20


@contextlib.contextmanager
def autoscaling_cluster(
    node_types: Mapping[str, Mapping[str, Any]], *, version: int = 2, idle_seconds: float = 6.0
) -> Iterator[str]:
    """Starts a head without CPUs on loopback, connects this process to it, and yields its address.

    Arguments:
        node_types: the `resources`, `max_workers` and optional `labels` of each type of worker.
        version: the version of the autoscaler.
        idle_seconds: the time after which the autoscaler removes an idle worker.
    """
    import psutil  # Ray's own copy

    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    address = f"127.0.0.1:{port}"
    folder = Path(tempfile.mkdtemp(prefix="scaling-", dir="/tmp"))  # A socket's path has at most 107 characters.
    (folder / "config.json").write_text(json.dumps(_config(node_types, address, idle_seconds)), "utf-8")
    variables = {
        "RAY_FAKE_CLUSTER": "1",
        "RAY_USAGE_STATS_ENABLED": "0",
        "RAY_worker_niceness": "0",
        "RAY_enable_autoscaler_v2": str(version - 1),
        "RAY_raylet_start_wait_time_s": "120",  # for a busy machine
        "RAY_agent_register_timeout_ms": "120000",
        "AUTOSCALER_UPDATE_INTERVAL_S": "1",
    }
    identity = {"RAY_OVERRIDE_NODE_ID_FOR_TESTING": FAKE_HEAD_NODE_ID}
    if version == 2:
        identity |= {"RAY_CLOUD_INSTANCE_ID": FAKE_HEAD_NODE_ID, "RAY_NODE_TYPE_NAME": FAKE_HEAD_NODE_TYPE}

    def start() -> Any:
        settings = RayParams(
            num_cpus=0,
            num_gpus=0,
            object_store_memory=_STORE,
            gcs_server_port=port,
            min_worker_port=0,
            max_worker_port=0,
            dashboard_agent_listen_port=0,
            include_dashboard=False,
            include_log_monitor=False,
            temp_dir=str(folder),
            autoscaling_config=str(folder / "config.json"),
        )
        return ray_node.Node(settings, head=True, shutdown_at_exit=False, spawn_reaper=True)

    provide_required_token()
    with contextlib.ExitStack() as stack:
        stack.callback(shutil.rmtree, folder, ignore_errors=True)
        stack.enter_context(loopback())
        with mock.patch.dict(os.environ, variables | identity):
            head = start_with_retries(start)
        try:
            ray.init(address=address, log_to_driver=False, logging_level="ERROR")
            yield address
        finally:
            ray.shutdown()
            started = []  # The workers are children of the autoscaler's process.
            for infos in head.all_processes.values():
                with contextlib.suppress(psutil.NoSuchProcess):
                    started += psutil.Process(infos[0].process.pid).children(recursive=True)
            head.kill_all_processes(check_alive=False, allow_graceful=False, wait=True)
            for process in started:
                with contextlib.suppress(psutil.NoSuchProcess):
                    process.kill()


def workers() -> int:
    """Returns the number of live nodes besides the head."""
    return sum(node["Alive"] for node in ray.nodes()) - 1


def _config(node_types: Mapping[str, Mapping[str, Any]], address: str, idle_seconds: float) -> dict[str, Any]:
    types = {
        name: {**kind, "resources": {**kind["resources"], "object_store_memory": _STORE}, "node_config": {}}
        for name, kind in node_types.items()
    }
    return {
        "cluster_name": "fake",
        "max_workers": sum(kind["max_workers"] for kind in types.values()),
        "provider": {
            "type": "external",  # The type `fake_multinode` reads a file of defaults that Ray's wheel does not contain.
            "module": "ray.autoscaler._private.fake_multi_node.node_provider.FakeMultiNodeProvider",
            "gcs_address": address,
            "head_node_id": FAKE_HEAD_NODE_ID,
            "launch_multiple": True,
            "use_node_id_as_ip": True,
            "disable_node_updaters": True,
            "disable_launch_config_check": True,
        },
        "available_node_types": {**types, FAKE_HEAD_NODE_TYPE: {"resources": {}, "node_config": {}, "max_workers": 0}},
        "head_node_type": FAKE_HEAD_NODE_TYPE,
        "idle_timeout_minutes": idle_seconds / 60,
        "upscaling_speed": 1.0,
        "auth": {},
        "docker": {},
        "file_mounts": {},
        "cluster_synced_files": [],
        **{f"{step}_commands": [] for step in ("initialization", "setup", "head_setup", "worker_setup")},
        **{f"{node}_start_ray_commands": [] for node in ("head", "worker")},
    }
