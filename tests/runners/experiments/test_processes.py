"""The choice between one process and Ray, without playing."""

from pathlib import Path

import numpy as np
import pytest
from threadpoolctl import threadpool_info, threadpool_limits

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.conditions import ignored_in
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.processes import (
    Machine,
    threads_as_in_actors,
    with_chosen_engine,
)

FORTY = ["topology={generator: regular, arguments: {n: 40, d: 4}}", "data.split={kind: iid}", "play.moves=3"]
CURVE = ["model.personal={kind: ensemble, curve: true}", "play.measurements=3"]
TWO_CORES = Machine(2, 16 * 10**9)
MANY_CORES = Machine(64, 256 * 10**9)


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("RAY_ADDRESS", raising=False)
    rng = np.random.default_rng(0)
    y = np.arange(400) % 2
    header = ",".join([*(f"x{k}" for k in range(16)), "y"])
    np.savetxt("table.csv", np.c_[rng.normal(size=(400, 16)), y], "%.4g", ",", header=header, comments="")
    np.savez("images.npz", x=rng.integers(256, size=(400, 28, 28), dtype=np.uint8), y=y)


def drafted(file, *settings):
    draft = draft_experiment(Path(file), ["data.label=y", *settings])
    return draft, prepare(draft.experiment(), examined=False)


@pytest.mark.parametrize("file", ["table.csv", "images.npz"])
@pytest.mark.slow_after(1)
def test_forty_players_get_one_local_process_per_core(file):
    draft, ready = drafted(file, *FORTY)
    chosen, keys = with_chosen_engine(ready, TWO_CORES)
    patience = {"patience": 900.0} if file == "images.npz" else {}  # The predictors of images take long.
    assert keys == {
        "play": {"runner": "ray", "mode": "synchronous", **patience},
        "cluster": {"address": "local", "players_per_actor": 20},
    }
    assert chosen.timing_notes[-1].startswith("engine: 2 Ray processes")

    written = draft.with_keys(keys).save(Path())
    replayed = prepare(load_experiment(written), examined=False)
    assert replayed.engine == chosen.engine
    assert dump_experiment(replayed.experiment) == dump_experiment(chosen.experiment)
    in_one_process = prepare(load_experiment(written, ["play.runner=rounds"]), examined=False)
    assert in_one_process.engine == ready.engine
    assert not ignored_in(in_one_process.review)


@pytest.mark.slow
def test_cores_and_memory_limit_the_processes():
    _, ready = drafted("images.npz", *FORTY)

    def processes(machine):
        return with_chosen_engine(ready, machine)[0].timing_notes[-1].split()[1]

    assert processes(Machine(1, None)) == processes(Machine(64, 10**9)) == "one"
    assert processes(Machine(8, None)) == "8"
    assert 2 <= int(processes(Machine(64, 6 * 10**9))) < int(processes(MANY_CORES)) <= 40


@pytest.mark.parametrize("sites", [4, 10])
@pytest.mark.slow
def test_a_table_of_few_sites_stays_in_one_process(sites):
    _, ready = drafted("table.csv", f"topology.arguments.n={sites}", "data.split={kind: iid}")
    chosen, keys = with_chosen_engine(ready, MANY_CORES)
    assert (chosen.engine, keys) == (ready.engine, {})
    assert chosen.timing_notes[-1].startswith("engine: one process")


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        (["model.kind=ppca"], "default models"),
        (["privacy={epsilon: 4, recipe: true}", *CURVE], "does not support"),
    ],
)
@pytest.mark.slow
def test_other_models_and_unsupported_settings_stay_in_one_process(settings, reason):
    chosen, keys = with_chosen_engine(drafted("table.csv", *FORTY, *settings)[1], MANY_CORES)
    assert keys == {}
    assert reason in chosen.timing_notes[-1]


@pytest.mark.slow
def test_a_cluster_in_the_environment_gets_no_rows(monkeypatch):
    monkeypatch.setenv("RAY_ADDRESS", "auto")
    chosen, keys = with_chosen_engine(drafted("table.csv", *FORTY)[1], TWO_CORES)
    assert keys == {}
    assert "--runner ray" in chosen.timing_notes[-1]


@pytest.mark.slow
def test_a_long_game_gets_a_longer_time_limit_for_moves():
    _, ready = drafted("table.csv", *FORTY, "play.moves=200")
    assert with_chosen_engine(ready, TWO_CORES)[0].engine.deployment.patience > ready.experiment.play.patience


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("setting", "is_open"),
    [("moves=2", True), ("runner=rounds", False), ("play.workers=2", False), ("cluster.restarts=2", False)],
)
@pytest.mark.filterwarnings("ignore:.*has no effect")
def test_settings_of_the_user_decide_the_engine(setting, is_open):
    assert draft_experiment(Path("table.csv"), ["data.label=y", setting]).leaves_engine_open == is_open


def test_only_the_default_models_are_limited_to_one_thread():
    def threads():
        return {pool["num_threads"] for pool in threadpool_info()}

    _, ready = drafted("table.csv")
    with threads_as_in_actors(ready.experiment):  # It loads the libraries.
        pass
    with threadpool_limits(2):
        with threads_as_in_actors(ready.experiment):
            assert threads() == {1}
        with threads_as_in_actors(load_experiment("ring")):
            assert threads() == {2}
