"""On Ray, an actor that is killed and restarted reuses the releases of its players."""

import os
import signal
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.prepare import prepare, reading

from ....ray_runs import process_of, ray_session

ALONE = [
    *("privacy.secret=true", "topology={generator: ring, arguments: {n: 4}}", "alpha.self_weight=1"),
    *("play={runner: ray, mode: synchronous, moves: 6, samples: 10}", "cluster.players_per_actor=2"),
]


@pytest.fixture(scope="module", autouse=True)
def session() -> Iterator[None]:
    with ray_session():
        yield


@pytest.mark.kills
@pytest.mark.slow
@pytest.mark.parametrize("where", ["players", pytest.param("driver", marks=pytest.mark.exhaustive)])
def test_an_actor_that_restarts_without_a_checkpoint_has_the_same_releases(where: str, tmp_path: Path) -> None:
    """A player that trains alone has its release as its parameters, so any other release would be an error."""
    plan = load_experiment("private", [*ALONE, f"data.where={where}"])
    killed: list[int] = []
    records: list[Any] = []
    with reading(plan) as read:
        ready = prepare(plan, read, examined=False)
        deployment = replace(ready.options["deployment"], storage=tmp_path, checkpoint_seconds=1e9, rate=50.0)
        for step in ready.playthrough(deployment=deployment):
            records.append(step.record)
            if step.record.time == 2.0 and not killed:
                killed.append(process_of(tmp_path, 0))
                os.kill(killed[0], signal.SIGKILL)
    assert process_of(tmp_path, 0) != killed[0]
    releases = [spec.private_mean() for spec in ready.game.specs.values()]
    assert records[-1].time == 6.0
    for record in records:
        np.testing.assert_array_equal([view.mean for view in record.players], releases)
