"""`data.train_rows`, and the experiments `census` and `heart-disease`, which use it."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.agents.parts import model_of
from nashgossip.runners import ExperimentError, build_game, load_experiment, play
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.sections.data.loading import prepared_data

PLAYERS = ["a", "b", "c"]


@pytest.fixture
def plan(tmp_path):
    """Makes an experiment on three owners with 50 rows each. `x` identifies a row, and every fifth row lacks `y`."""
    x = np.arange(150)
    pd.DataFrame({"site": np.repeat(PLAYERS, 50), "x": x, "y": np.where(x % 5, x / 7, np.nan)}).to_csv(
        tmp_path / "rows.csv", index=False
    )
    data = {
        "source": "table",
        "file": str(tmp_path / "rows.csv"),
        "player": "site",
        "options": {"kinds": {"x": "count"}},
    }
    content = {
        "name": "sites",
        "topology": {"generator": "complete", "arguments": {"n": 3}},
        "data": data,
        "model": {"kind": "naive-bayes"},
    }
    return lambda *settings: experiment_of(content, "sites", settings)


def shards(experiment, wanted=(0, 1, 2)):
    return [part.shard for part in prepared_data(experiment, PLAYERS, wanted).parts.values()]


@pytest.mark.parametrize(("value", "sizes"), [("7", [7, 7, 7]), ("[1, 20, 900]", [1, 20, 40])])
def test_training_rows_are_limited_and_all_others_are_held_out(plan, value, sizes):
    limited = shards(plan(f"data.train_rows={value}"))
    assert [len(shard.train) for shard in limited] == sizes
    for k, (shard, unlimited) in enumerate(zip(limited, shards(plan()), strict=True)):
        assert sorted([*shard.train["x"], *shard.holdout["x"]]) == list(range(50 * k, 50 * k + 50))
        assert set(shard.train["x"]) <= set(unlimited.train["x"])
        for rows, gaps in ((shard.train, shard.gaps), (shard.holdout, shard.holdout_gaps)):
            np.testing.assert_array_equal(gaps.any(axis=1), rows["x"] % 5 == 0)


def test_a_range_is_geometric_and_assigned_by_the_seed(plan):
    def sizes(seed):
        experiment = plan("data.train_rows.min=4", "data.train_rows.max=16", f"seed={seed}")
        return tuple(len(shard.train) for shard in shards(experiment))

    orders = [sizes(seed) for seed in (0, 0, 1, 2)]
    assert all(sorted(order) == [4, 8, 16] for order in orders)
    assert orders[0] == orders[1]
    assert len(set(orders)) > 1


def test_a_players_rows_do_not_depend_on_which_players_are_loaded(plan):
    experiment = plan("data.train_rows={min: 4, max: 16}")
    assert shards(experiment, [2])[0].train == shards(experiment)[2].train


@pytest.mark.parametrize("value", ["0", "2.5", "many", "[3, 0, 3]", "{min: 9, max: 2}", "{from: 2}"])
def test_a_bad_limit_gets_one_message_with_all_forms(plan, value):
    with pytest.raises(ExperimentError, match=r"^sites: data\.train_rows: expected a whole number [^;]*$"):
        plan(f"data.train_rows={value}")


def test_a_list_needs_one_number_per_player(plan):
    with pytest.raises(ExperimentError, match="has 2 numbers, expected one for each of the 3 players"):
        shards(plan("data.train_rows=[5, 5]"))


def test_another_census_file_plays_once_the_graph_has_one_player_per_district(tmp_path):
    (tmp_path / "acs.csv").write_text("PUMA,SEX\n" + "north,1\nnorth,2\nsouth,2\n" * 10)
    with pytest.raises(ValueError, match=r"topology\.arguments\.n=2"):
        build_game(load_experiment("census", [f"data.file={tmp_path / 'acs.csv'}", "data.columns=[SEX]"]))
    settings = [f"data.options={{file: {tmp_path / 'acs.csv'}, columns: [SEX]}}", "data.train_rows=4"]
    with pytest.raises(ValueError, match=r"topology\.arguments\.n=2"):
        build_game(load_experiment("census", settings))
    game = build_game(load_experiment("census", [*settings, "topology.arguments.n=2"]))
    assert [(spec.owner, spec.rows, len(spec.holdout)) for spec in game.specs.values()] == [
        ("north", 4, 16),
        ("south", 4, 6),
    ]


@pytest.mark.slow
def test_census_districts_train_on_20_to_500_rows_and_hold_out_the_rest(require_data):
    require_data("census")
    specs = build_game(load_experiment("census")).specs.values()
    assert sorted(spec.rows for spec in specs) == np.geomspace(20, 500, 20).astype(int).tolist()
    assert sum(spec.rows + len(spec.holdout) for spec in specs) == 27_253
    for spec in specs:
        assert len(spec.variables.names) == 15
        assert np.isfinite(spec.family.log_density(spec.holdout, spec.private_mean())).all()


@pytest.mark.slow
def test_flambys_test_patients_stay_the_same_with_fewer_training_rows(require_data):
    require_data("heart-disease")
    every, few = (
        build_game(load_experiment("heart-disease", ["split=flamby", *more])).specs.values()
        for more in ([], ["rows=few", "seed=1"])
    )
    assert [spec.rows for spec in few] == [25] * 4
    assert [spec.holdout for spec in few] == [spec.holdout for spec in every]
    with pytest.raises(ExperimentError, match=r"with its published held-out rows, which data\.holdout"):
        build_game(load_experiment("heart-disease", ["data.options.flamby_split=true"]))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("classifier", ["gaussian", "naive-bayes"])
def test_the_swiss_hospital_with_one_class_and_a_constant_column_has_a_finite_density(require_data, classifier):
    require_data("heart-disease")
    game = build_game(load_experiment("heart-disease", ["split=flamby", "method=alone", f"classifier={classifier}"]))
    swiss = game.specs[2]
    assert (swiss.owner, set(swiss.data["disease"]), len(set(swiss.data["chol"]))) == ("switzerland", {1}, 1)
    model = model_of(swiss)
    model.load(play(game, moves=1, keep_states=True).states[2]["model"])
    assert np.isfinite(model.log_density(swiss.holdout)).all()
