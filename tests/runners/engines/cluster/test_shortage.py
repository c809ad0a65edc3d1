"""Whether processes fit on nodes, and how the state of an autoscaler is read. Ray is not started."""

import itertools
import json
from collections import Counter

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from ray.core.generated.autoscaler_pb2 import GetClusterStatusReply

from nashgossip.runners.engines.cluster.cluster_state import Autoscaler, read_autoscaler
from nashgossip.runners.engines.cluster.nodes import Node, Request
from nashgossip.runners.engines.cluster.placement import find_shortage

NORTH = (("site", "north"),)
TWO_GPUS = [Node(8.0, gpus=2.0)]
SITES = [Node(1.0, labels=dict(NORTH), memory=8e9), Node(4.0, memory=8e9)]


@pytest.mark.parametrize(
    ("demand", "nodes"),
    [
        ({Request(gpus=0.4): 4}, TWO_GPUS),
        ({Request(gpus=0.6): 2, Request(gpus=0.4): 2}, TWO_GPUS),
        ({Request(gpus=0.6): 2}, [Node(8.0, gpus=1.2)]),  # the free parts of two devices
        ({Request(0.1): 3}, [Node(0.3)]),
        ({Request(2 / 3): 3}, [Node(1.9998)]),  # Ray rounds a request down to four decimals.
        ({Request(0.0): 1000}, [Node(0.0)]),
        ({Request(1.0, labels=NORTH): 1, Request(1.0): 4}, SITES),
    ],
)
def test_a_demand_that_fits_has_no_shortage(demand: dict[Request, int], nodes: list[Node]) -> None:
    assert find_shortage(demand, nodes) is None


@pytest.mark.parametrize(
    ("demand", "nodes", "reason"),
    [
        (
            {Request(gpus=0.4): 5},
            TWO_GPUS,
            "there is no room for 5 processes with 0.4 GPUs each on 1 node with a total of 2 GPUs and 8 CPUs",
        ),
        ({Request(gpus=0.6): 2, Request(gpus=0.7): 1}, TWO_GPUS, "1 process with 0.7 GPUs on 1 node"),
        ({Request(gpus=2.0): 1}, [Node(1.0, 1.0)] * 2, "2 GPUs on 2 nodes with a total of 2 GPUs"),
        ({Request(4.0, 1.0): 1}, [Node(1.0, 1.0), Node(4.0)], "2 nodes with a total of 1 GPU and 5 CPUs"),
        ({Request(4.0): 1, Request(0.5): 3}, SITES, "with 0.5 CPUs each on 2 nodes with a total of 5 CPUs"),
        ({Request(): 1}, [Node(0.0)], "1 process on 1 node with a total of 0 CPUs"),
        ({Request(memory=1e10): 1}, SITES, "a total of 16.0 GB of memory"),
        ({Request(2.0, memory=1e10): 1}, [Node(1.0)], "a total of 1 CPU"),  # The memory of this node is unknown.
        ({Request(1.0, labels=NORTH): 2}, SITES, "{'site': 'north'} on 1 node with a total of 1 CPU"),
        ({Request(labels=NORTH): 1}, TWO_GPUS, "no node has the labels {'site': 'north'}"),
    ],
)
def test_a_shortage_names_the_requests_and_the_supply(
    demand: dict[Request, int], nodes: list[Node], reason: str
) -> None:
    assert reason in str(find_shortage(demand, nodes))


@settings(max_examples=60, deadline=None, derandomize=True)
@given(
    st.lists(st.tuples(st.sampled_from([5, 10, 20]), st.sampled_from([0, 3, 4, 6, 10])), min_size=1, max_size=4),
    st.lists(st.tuples(st.sampled_from([10, 20, 40]), st.integers(0, 2)), min_size=1, max_size=2),
)
def test_shortages_agree_with_exhaustive_search(tenths: list[tuple[int, int]], sizes: list[tuple[int, int]]) -> None:
    """No demand that fits is refused, and the answer is exact for equal requests."""
    places = [(k, device) for k, (_, devices) in enumerate(sizes) for device in (None, *range(devices))]

    def valid(chosen: tuple[tuple[int, int | None], ...]) -> bool:
        cpus, gpus = Counter[int](), Counter[tuple[int, int | None]]()
        for (cpu, gpu), place in zip(tenths, chosen, strict=True):
            cpus[place[0]] += cpu
            gpus[place] += gpu
        devices_hold = all(used <= (0 if device is None else 10) for (_, device), used in gpus.items())
        return devices_hold and all(used <= sizes[k][0] for k, used in cpus.items())

    fits = any(map(valid, itertools.product(places, repeat=len(tenths))))
    demand = Counter(Request(cpu / 10, gpu / 10) for cpu, gpu in tenths)
    shortage = find_shortage(demand, [Node(cpus / 10, gpus) for cpus, gpus in sizes])
    if fits or len(demand) == 1:
        assert (shortage is None) == fits


def test_version_1_is_distinguished_from_the_monitor_of_a_manual_cluster() -> None:
    def read(**summary: object) -> Autoscaler | None:
        return read_autoscaler(GetClusterStatusReply(), json.dumps({"autoscaler_report": summary}).encode())

    assert read_autoscaler(GetClusterStatusReply(), None) is None
    assert read(active_nodes={f"node_{'a1' * 28}": 1}) is None
    found = read(active_nodes={"head": 1}, pending_nodes=[["ip", "gpu", "setting-up"]], pending_launches={"gpu": 2})
    assert found == Autoscaler(1, {"gpu": 3})


def test_version_2_reports_launches_failures_and_declined_groups() -> None:
    status = GetClusterStatusReply()
    head = status.cluster_resource_state.node_states.add()
    assert read_autoscaler(status, None) is None
    head.instance_id = "i-1"
    decided = status.autoscaling_state
    decided.pending_instances.add(ray_node_type_name="gpu")
    decided.pending_instance_requests.add(ray_node_type_name="gpu", count=2)
    decided.failed_instance_requests.add(ray_node_type_name="big", reason="quota exceeded")
    decided.infeasible_gang_resource_requests.add(details="ab12:PACK|PENDING")
    found = read_autoscaler(status, None)
    assert found is not None
    assert found.declined == {"ab12"}
    assert str(found) == "the autoscaler is starting 3 × gpu (last failure: big: quota exceeded)"
