"""Studies whose trials have actors, and the share of the cluster that each takes."""

from collections import Counter

import pytest

from nashgossip.runners import study
from nashgossip.runners.engines.cluster.deployment import Deployment, Resources
from nashgossip.runners.engines.cluster.errors import TooLargeError
from nashgossip.runners.engines.cluster.nodes import Node
from nashgossip.runners.engines.cluster.placement import find_shortage
from nashgossip.runners.engines.cluster.sharing import within_share

from ....ray_runs import free_cpus, ray_session, wait_until

NODES = [Node(8.0), Node(8.0), Node(1.0, gpus=1.0, labels={"site": "north"})]
SMALL = {"topology.arguments.n": 4, "play.moves": 6, "play.samples": 20, "play.mode": "synchronous"}


@pytest.mark.parametrize(
    ("deployment", "players", "share", "expected"),
    [
        (Deployment(), 10, 2.0, (1, 0.2)),
        (Deployment(), 10, 3.0, (1, 0.25)),
        (Deployment(), 10, 16.0, (1, 1.0)),
        (Deployment(), 10, 0.5, (10, 0.5)),
        (Deployment(players_per_actor=5), 100, 2.0, (5, 0.1)),
        (Deployment(cpus=1.0), 10, 2.0, (1, 1.0)),
        (Deployment(players={"0": Resources(cpus=1.0)}), 5, 2.0, (1, 0.25)),
        (Deployment(gpus=0.5), 10, 8.0, (10, 1.0)),
        (Deployment(nodes={str(k): {"site": "north"} for k in range(4)}), 4, 4.0, (1, 0.25)),
    ],
)
def test_share_decides_packing_and_cpus_and_fits_the_nodes(deployment, players, share, expected):
    chosen = within_share(deployment, range(players), NODES, share)
    assert (chosen.players_per_actor, chosen.cpus) == expected
    assert find_shortage(Counter(chosen.requests(range(players)).values()), NODES) is None


def test_trial_that_can_never_fit_is_refused_before_play(tmp_path):
    source = {"experiment": "ring", "set": {**SMALL, "play.runner": "ray"}, "vary": {"cluster.gpus": [0, 1]}}
    with ray_session(), pytest.raises(TooLargeError, match="a total of 0 GPUs"):
        study(source, out=tmp_path)
    assert not list(tmp_path.glob("trials/*"))


@pytest.mark.slow
def test_trials_with_actors_equal_those_in_rounds_and_resume(tmp_path):
    # The second point needs both CPUs, so that its trial must wait for the others.
    sizes = {"small": {}, "whole": {"cluster": {"cpus": 1, "players_per_actor": 2}}}
    source = {
        "experiment": "ring",
        "set": SMALL,
        "variants": {"size": sizes},
        "vary": {"play.runner": ["ray", "rounds"], "size": list(sizes)},
        "seeds": [3],
    }
    with ray_session():
        first = study(source, out=tmp_path, jobs=4).frame()
        (tmp_path / "trials/000000.json").unlink()
        replayed = []
        second = study(tmp_path, on_trial=replayed.append).frame()
        assert wait_until(lambda: free_cpus() == 2)
    assert "error" not in first
    assert [row["trial"] for row in replayed] == [0]
    assert len({*first["equilibrium_error_rms"], *second["equilibrium_error_rms"]}) == 1
