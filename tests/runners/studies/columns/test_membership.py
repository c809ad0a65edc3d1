"""The study measure `membership`, and pooling for exponential families."""

import numpy as np
import pytest

from nashgossip.runners import build_game, load_experiment, study

ROWS = 40


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("runner", ["rounds", "virtual"])
def test_membership_auc_separates_a_model_that_copies_from_one_that_does_not(tmp_path, runner):
    experiment = {
        "name": "copies",
        "topology": {"generator": "ring", "arguments": {"n": 3}},
        "data": {
            "source": "digits",
            "options": {"binarize": 0.5},
            "split": {"options": {"rows": 2 * ROWS}},
            "holdout": 0.5,
        },
        "model": {"kind": "empirical"},
        "play": {"runner": runner, "moves": 1, "samples": 400, "measure": 0, "baseline": False},
    }
    blind = {
        "model": {"family": "class-conditional-bernoulli", "smoothing": 1.0, "start": "reference"},
        "gossip.every": None,
    }
    content = {"experiment": experiment, "variants": {"m": {"copies": {}, "blind": blind}}}
    content |= {"vary": {"m": ["copies", "blind"]}, "seeds": 1, "measure": ["membership"]}
    copies, blind = study(content, out=tmp_path, jobs=1).table.to_pylist()
    assert min(copies["membership_auc"], copies["membership_auc_first"]) > 0.99
    assert min(copies["members_found"], copies["members_found_first"]) > 0.9 > 0.1 > blind["members_found_first"]
    # The choice of an attack adds to the standard error.
    error = np.sqrt((1.5 * ROWS + 1) / (6 * ROWS**2) / 3)
    assert abs(blind["membership_auc_first"] - 0.5) < 4 * error


@pytest.mark.slow
@pytest.mark.parametrize("exchange", ["data", "parameters"])
def test_first_message_is_attacked_however_many_follow(tmp_path, monkeypatch, exchange):
    monkeypatch.setattr("nashgossip.runners.studies.playing.single_trial.KEPT_MESSAGES", 2)
    content = {"experiment": "ring", "set": {"topology.arguments.n": 3, "play.exchange": exchange}}
    content |= {"vary": {"play.moves": [1, 4]}, "seeds": [0], "measure": ["membership"]}
    short, long = study(content, out=tmp_path, jobs=1).table.to_pylist()
    assert short["membership_auc_first"] == long["membership_auc_first"] is not None
    assert long["membership_auc"] != long["membership_auc_first"]


@pytest.mark.slow
def test_copied_rows_reach_a_distant_attacker_only_after_they_were_relayed():
    experiment = {
        "name": "relayed",
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "digits", "split": {"options": {"rows": 2 * ROWS}}, "holdout": 0.5},
        "model": {"kind": "empirical"},
        "play": {"runner": "rounds", "moves": 2, "samples": 400, "measure": 0, "baseline": False},
    }

    def trial(distance):
        content = {"experiment": experiment, "seeds": [0], "measure": {"membership": {"distance": distance}}}
        return study(content, jobs=1).table.to_pylist()[0]

    relayed, error = trial(2), np.sqrt((1.5 * ROWS + 1) / (6 * ROWS**2) / 2)
    assert relayed["membership_auc_first"] < 0.5 + 4 * error < relayed["membership_auc"]
    assert "has the distance 0, expected a whole number of at least 1" in trial(0)["error"]


def test_pooled_players_of_a_family_train_on_the_rows_of_all():
    apart, pooled = (build_game(load_experiment("ring", [f"data.pool={pool}"])) for pool in ("false", "true"))
    mean = np.mean([spec.private_mean() for spec in apart.specs.values()], axis=0)
    for player, spec in pooled.specs.items():
        assert spec.private_mean() == pytest.approx(mean)
        assert np.array_equal(spec.holdout["x"], apart.specs[player].holdout["x"])
