"""The derived moves and message sizes of a study's trials respect its budgets."""

import numpy as np
import pytest

from nashgossip.runners import read_study, study
from nashgossip.runners.experiments.derived.messages import USUAL_ROWS
from nashgossip.runners.studies.definition.loading import parse_study
from nashgossip.runners.studies.planning.trials import plan_trials
from nashgossip.runners.studies.planning.within_budgets import prepare_trial

CLASSES = 4
EXPERIMENT = {
    "topology": {"generator": "ring", "arguments": {"n": CLASSES}},
    "data": {
        "source": "npz",
        "file": "own.npz",
        "label": "y",
        "test_share": 0.2,
        "split": {"kind": "label", "options": {"classes_per_player": 1}},
    },
    "model": {"options": {"max_clusters": 1}},
    "play": {"measure": 0},
}
HOPS = 2
EDGES = 8
ROUNDS = {"play.runner": "virtual", "play.mode": "synchronous", "network.compute": "1 s"}
SLOW_LINKS = ROUNDS | {"network.uplink": "100 kbit/s", "network.latency": "50 ms"}
IRREGULAR = {"play.runner": "virtual", "network": {"compute": "exponential", "latency": 0.5, "loss": 0.2}}
NETWORK = {"kind": "mlp", "options": {"steps": 60}}


@pytest.fixture(autouse=True)
def own_files(tmp_path, monkeypatch):
    """Writes classes so far apart that a player's accuracy is the share of the classes that have reached it."""
    monkeypatch.chdir(tmp_path)
    y = np.arange(400) % CLASSES
    x = np.random.default_rng(0).normal(size=(400, 2)) + 20 * np.stack([y // 2, y % 2], axis=1)
    np.savez("own.npz", x=x, y=y)
    np.savez("counts.npz", x=np.rint(30 * (x + 10)).astype(int), y=y)
    np.savez("validation.npz", x=x[::-1] + 0.1, y=y[::-1])
    np.savetxt("own.csv", np.column_stack([x, y]), ["%.3f", "%.3f", "class %d"], ",", header="a,b,y", comments="")


def content(budget, settings=None, **more):
    return {"name": "s", "experiment": EXPERIMENT, "set": settings or {}, "seeds": 1, "budget": budget} | more


def chosen(budget, settings=None):
    file = parse_study(content(budget, settings))
    [trial] = plan_trials(file, file.base())
    ready = prepare_trial(file.base(), trial)
    assert {spec.samples for spec in ready.game.specs.values()} == {ready.experiment.play.samples}
    return ready.experiment.play.moves, ready.experiment.play.samples


def rows_for(size, moves):
    """A message has a header, a weight for each class, and rows of two 32-bit values and a label."""
    return (size // (EDGES * moves) - 9 - 8 * CLASSES) // 9


@pytest.mark.slow_after(6)
@pytest.mark.parametrize(
    ("budget", "settings", "expected"),
    [
        ({"bytes": "1 GB"}, {}, (HOPS + 1, USUAL_ROWS)),
        ({"bytes": 100_000}, {}, (HOPS + 1, rows_for(100_000, HOPS + 1))),
        ({"bytes": 10_000}, {}, (HOPS, rows_for(10_000, HOPS))),
        ({"seconds": 1.5}, ROUNDS, (1, USUAL_ROWS)),
        ({"bytes": 10_000}, {"play.moves": 200, "play.samples": 100}, (200, 100)),
        ({"bytes": 100}, {}, (HOPS + 1, USUAL_ROWS)),
        (None, {}, (HOPS + 1, USUAL_ROWS)),
        ({"bytes": 300_000}, {}, (HOPS, USUAL_ROWS)),
        ({"bytes": 1500}, {}, (1, rows_for(1500, 1))),
        ({"bytes": 20_000}, {"play.samples": 100}, (HOPS, 100)),
        ({"bytes": 100_000}, {"play.moves": 10}, (10, rows_for(100_000, 10))),
        ({"bytes": 100_000}, {"play.measurements": 11}, (10, rows_for(100_000, HOPS + 1))),
        ({"a": {"bytes": "1 GB"}, "b": {"bytes": 10_000}, "c": {"bytes": 100}}, {}, (HOPS, rows_for(10_000, HOPS))),
        ({"a": {"bytes": "1 GB"}, "b": {"bytes": 1500}}, {}, (HOPS + 1, USUAL_ROWS)),
        ({"a": {"bytes": "1 GB"}, "b": {"bytes": 1500}}, {"play.measurements": 4}, (HOPS + 1, 100)),
        ({"bytes": 10_000}, {"play.runner": "ray", "play.mode": "synchronous"}, (HOPS, rows_for(10_000, HOPS))),
    ],
    ids=str,
)
def test_messages_shrink_before_classes_fail_to_cross_the_graph(budget, settings, expected):
    assert chosen(budget, settings) == expected


@pytest.mark.slow
@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize(
    ("budget", "settings"),
    [
        ({"bytes": 30_000}, {}),
        ({"seconds": 3}, SLOW_LINKS),
        ({"bytes": 60_000}, IRREGULAR),
        ({"bytes": 60_000}, {"data.source": "table", "data.file": "own.csv", "model": {"kind": "trees"}}),
        ({"bytes": 30_000}, {"data.file": "counts.npz"}),
        ({"bytes": 60_000}, {"gossip": {"style": "pull", "fan_out": 1}}),
        ({"bytes": 60_000}, {"privacy": {"epsilon": 50, "clip": 40, "secret": False}}),
        ({"bytes": 30_000}, {"play.moves": 6, "play.measurements": 4}),
        ({"bytes": 60_000}, ROUNDS | {"changes.kind": "random-matching", "play.moves": 12}),
        ({"seconds": 6}, SLOW_LINKS | {"network.example_time": "0.3 ms", "model.personal": NETWORK}),
        (
            {"seconds": 6},
            SLOW_LINKS | {"network.example_time": "0.1 ms", "model.personal": NETWORK | {"training": "continual"}},
        ),
        ({"bytes": 60_000}, {"play.exchange": "relay", "model.personal": NETWORK}),
    ],
    ids=str,
)
def test_all_classes_arrive_within_the_budget(budget, settings):
    if "model.personal" in settings:
        pytest.importorskip("torch")
    [row] = study(content(budget, settings), out="s", jobs=1).table.to_pylist()
    assert row["accuracy_within_budget"] > (CLASSES - 1) / CLASSES
    assert f"play.samples={USUAL_ROWS}" not in row["derived_settings"]
    used = (
        row["bytes_within_budget"] / budget["bytes"]
        if "bytes" in budget
        else row["time_within_budget"] / budget["seconds"]
    )
    assert 0.5 < used <= 1


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("settings", [ROUNDS, {}, IRREGULAR, ROUNDS | {"play.mode": "neighbours"}], ids=str)
def test_a_result_within_a_budget_is_that_of_a_run_that_ends_within_it(settings):
    settings = settings | {"play.samples": 100, "play.moves": 4, "play.measurements": 5, "model.personal.kind": None}
    found = study(content({"bytes": 14_500}, settings), out="s", jobs=1)
    [row] = found.table.to_pylist()
    moves = max(one["time"] for one in found.curves.to_pylist() if one["bytes"] == row["bytes_within_budget"])
    settings |= {"play.moves": int(moves), "play.measurements": 2}
    [short] = study(content(None, settings), out="t", jobs=1).table.to_pylist()
    assert row["bytes_within_budget"] == short["bytes"] <= 14_500 < row["bytes"]
    assert row["accuracy_within_budget"] == short["accuracy_mean"] < row["accuracy_mean"]


@pytest.mark.slow
def test_the_final_training_ends_within_the_time_limit():
    pytest.importorskip("torch")
    settings = ROUNDS | {"network.example_time": "0.5 ms", "model.personal": NETWORK, "play.samples": 100}
    [row] = study(content({"seconds": 4}, settings | {"play.time_limit": "4 s"}), out="s", jobs=1).table.to_pylist()
    assert row["simulated_time"] == pytest.approx(4 - 60 * 64 * 0.0005)
    assert row["time_within_budget"] == pytest.approx(4)
    with pytest.raises(ValueError, match="play.time_limit is 1, but the final training .* takes 1.92"):
        chosen(None, settings | {"play.time_limit": "1 s"})


@pytest.mark.slow
def test_tuning_and_each_graph_get_their_own_settings_for_all_budgets():
    candidates = [{"alpha.self_weight": 1.0}, {"alpha.self_weight": 0.3}]
    tune = {
        "for": "topology.generator",
        "set": {"data.file": "validation.npz"},
        "candidates": {"ring": candidates, "complete": candidates},
    }
    budgets = {"large": {"bytes": "1 MB"}, "small": {"bytes": "30 kB"}}
    found = study(content(budgets, vary={"topology.generator": ["ring", "complete"]}, tune=tune), out="s", jobs=1)
    assert [one.chosen for one in found.tuning.candidates] == [False, True] * 2
    frame = found.frame()
    assert frame[["accuracy_within_large", "accuracy_within_small"]].min(axis=None) > (CLASSES - 1) / CLASSES
    assert frame["derived_settings"].nunique() == 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("budget", "settings"),
    [({"bytes": 100}, {"play.moves": 1}), ({"seconds": 0.5}, ROUNDS | {"play.moves": 1})],
    ids=str,
)
def test_a_study_warns_if_no_move_fits(budget, settings):
    study(content(budget, settings), out="s", jobs=1)
    assert any("have no score within it after an exchange; raise the budget" in note for note in read_study("s").notes)


@pytest.mark.slow
def test_another_budget_replays_only_the_trials_whose_settings_change():
    def play(size):
        played = []
        source = content({"bytes": size}, {"play.moves": 2}, vary={"alpha.self_weight": [0.3, 1.0]})
        found = study(source, out="s", jobs=1, on_trial=played.append)
        assert found.table["accuracy_within_budget"][0].as_py() > (CLASSES - 1) / CLASSES
        return [row["trial"] for row in played]

    assert play(30_000) == [0, 1]
    assert play(30_001) == []
    assert play(15_000) == [0]
    assert play(30_000) == []
