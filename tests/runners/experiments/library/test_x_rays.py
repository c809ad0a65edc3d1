"""The experiment on chest X-rays: its hospitals, the limits of its privacy guarantee, and its gain."""

import numpy as np
import pytest

from nashgossip.runners import build_game, load_experiment, study
from nashgossip.runners.cli.output.study import study_table
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.data.loading import prepared_data
from nashgossip.runners.experiments.sections.privacy.scope import exclusions

pytestmark = pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")


@pytest.fixture
def settings(tmp_path):
    """Replaces the X-rays by tiny random images, and leaves out the network."""
    rng = np.random.default_rng(0)
    arrays = {}
    for part, n in {"train": 4700, "val": 10, "test": 10}.items():
        arrays[f"{part}_images"] = rng.integers(256, size=(n, 4, 4), dtype=np.uint8)
        arrays[f"{part}_labels"] = rng.binomial(1, 0.75, (n, 1))
    np.savez(tmp_path / "scans.npz", **arrays)
    return [f"data.options.file={tmp_path / 'scans.npz'}", "model.personal={}"]


def test_hospitals_differ_in_their_rates_and_keep_their_images_under_a_privacy_budget(settings):
    games = [
        build_game(load_experiment("x-rays", [*settings, *more]))
        for more in ([], ["privacy.epsilon=4", "privacy.secret=false"])
    ]
    plain, private = ([spec.parts[0] for spec in game.specs.values()] for game in games)
    assert [len(rows) for rows in plain] == 6 * [200]
    assert np.ptp([rows["label"].mean() for rows in plain]) > 0.3
    np.testing.assert_array_equal([rows["x"] for rows in plain], [rows["x"] for rows in private])


@pytest.mark.parametrize(("classes", "inferred"), [("2", False), ("null", True)])
def test_the_guarantee_excludes_the_split_and_an_inferred_number_of_classes(settings, classes, inferred):
    plan = load_experiment(
        "x-rays", [*settings, "privacy.epsilon=4", "privacy.secret=false", f"data.options.classes={classes}"]
    )
    game = build_game(plan)
    text = " ".join(exclusions(plan, game.specs[0], prepared_data(plan, game.players, [0]).parts[0]))
    assert "the split 'dirichlet'" in text
    assert "the loader" not in text
    assert ("the number of classes" in text) == inferred


def test_parts_that_overlap_are_refused(settings):
    plan = load_experiment("x-rays", [*settings, "data.options.part=train+val", "data.test.part=val"])
    with pytest.raises(ValueError, match="among the private rows"):
        prepare(plan)


@pytest.mark.slow
def test_a_gaussian_family_plays_on_pixels_and_the_terminal_abridges_the_columns_of_players(settings, tmp_path):
    content = {"experiment": "x-rays", "seeds": 1, "measure": {"players": {"single": True}}}
    family = "model={family: class-conditional-gaussian, smoothing: 1}"
    found = study(content, settings=[settings[0], family], jobs=1, out=tmp_path / "study")
    assert found.table["error"].to_pylist() == [None]
    [trial] = found.table.to_pylist()
    assert trial["auc_min"] == min(trial[f"auc_{player}"] for player in range(6))
    omitted = study_table(found, 80).renderables[-1].plain
    assert omitted.count(",") == 29
    assert omitted.endswith(" more")


@pytest.mark.exhaustive
def test_the_exchange_raises_the_auc_on_real_x_rays(require_data, tmp_path):
    pytest.importorskip("torch")
    require_data("x-rays")
    found = study({"experiment": "x-rays", "seeds": [0]}, jobs=1, out=tmp_path / "study")
    [trial] = found.table.to_pylist()
    assert trial["gain_auc"] > 0
