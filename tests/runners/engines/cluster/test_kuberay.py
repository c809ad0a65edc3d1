"""A Ray cluster of fixed size with the environment that KubeRay gives its pods."""

import subprocess
import sys

import pytest

from ....three_hosts import ADDRESSES, RAY_COMMAND, SETTINGS, ThreeHosts

PROGRAM = """
import ray
from nashgossip.runners.engines.cluster.deployment import Deployment
from nashgossip.runners.engines.cluster.nodes import Request
from nashgossip.runners.engines.cluster.provisioning import provide
ray.init()
print("CPUs:", sum(node.cpus for node in provide({Request(1.0): 1}, {Request(1.0): 2}, Deployment(start_timeout=%d))))
"""


@pytest.mark.exhaustive
def test_run_waits_for_workers_that_are_still_starting():
    head = f"{ADDRESSES[1]}:6379"
    with ThreeHosts(ray=False, settings=SETTINGS | {"RAY_USAGE_STATS_KUBERAY_IN_USE": "1"}) as hosts:

        def start(host, *options):
            pod = ["env", f"RAY_CLOUD_INSTANCE_ID=pod{host}", f"RAY_NODE_TYPE_NAME=group{host}"]
            node = [f"--node-ip-address={ADDRESSES[host]}", "--object-store-memory=100000000", "--disable-usage-stats"]
            status, output = hosts.told(host, *pod, sys.executable, "-c", RAY_COMMAND, "start", *node, *options)
            assert status == 0, output

        start(1, "--head", "--num-cpus=0", "--include-dashboard=false", f"--temp-dir={hosts.disk}")
        driver = ["env", f"RAY_ADDRESS={head}", sys.executable, "-c"]
        elsewhere = hosts.told(1, "env", "--unset=RAY_USAGE_STATS_KUBERAY_IN_USE", *driver, PROGRAM % 200)[1]
        assert "the autoscaler cannot provide" in elsewhere  # Ray's read-only monitor declines the request.
        assert "waited 15 s for room for 2 processes" in hosts.told(1, *driver, PROGRAM % 15)[1]
        run = hosts.run(1, *driver, PROGRAM % 200, stdout=subprocess.PIPE)
        start(2, f"--address={head}", "--num-cpus=1")
        assert "CPUs: 1.0" in run.communicate(timeout=300)[0]
