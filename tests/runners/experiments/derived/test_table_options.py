"""The derived options of trees, and the derived predictor."""

import numpy as np
import pandas as pd
import pytest
from scipy.stats import norm

from nashgossip.runners import load_experiment, run_experiment
from nashgossip.runners.experiments.files.loading import dump_experiment, parse_experiment
from nashgossip.runners.experiments.prepare import prepare

from ....summaries import answer_here
from ...cli.pictures import no_pictures as no_pictures

ROWS = 2400
HALVES = np.arange(ROWS) % 2
FIFTHS = (np.arange(ROWS) % 5 == 0).astype(int)
SEPARATION = 1.0
SCALE = {"effect_scale": 2.5}
DEFAULT = {"clusters": True}


def experiment(folder, y, *settings, skewed=True):
    """Returns a ring of four with two Gaussian classes. Under skew, two neighbours own each class."""
    rng = np.random.default_rng(0)
    side = y if skewed else rng.permutation(y)
    columns = {"x": rng.normal(SEPARATION * y), "y": y, "owner": 2 * side + rng.integers(2, size=ROWS)}
    pd.DataFrame(columns).to_csv(folder / "own.csv", index=False)
    data = {"source": "table", "file": str(folder / "own.csv"), "label": "y", "player": "owner"}
    return load_experiment({"topology": {"generator": "ring", "arguments": {"n": 4}}, "data": data}, settings)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("y", "settings", "options"),
    [
        (HALVES, (), {"prior": "equal", **SCALE, **DEFAULT}),
        (FIFTHS, (), {"prior": "received", **SCALE, **DEFAULT}),
        (HALVES, ("model.kind=trees",), {"prior": "equal", **SCALE, **DEFAULT}),
        (HALVES, ("model.options.prior=fitted",), {"prior": "fitted", **SCALE, **DEFAULT}),
        (HALVES, ("model.players={'0': {options: {effect_scale: 1}}}",), {"prior": "equal"}),
        (HALVES, ("model.players={'0': {kind: naive-bayes}}",), {"prior": "equal", **SCALE, **DEFAULT}),
        (HALVES, ("model.personal.kind=same",), {}),
    ],
)
def test_options_under_label_skew_are_derived_and_stored(y, settings, options, tmp_path):
    plan = prepare(experiment(tmp_path, y, *settings), answer_here, examined=False).experiment
    assert plan.model.options == options
    assert plan.model.sender == ("pass-on" if options else "generate")
    assert prepare(parse_experiment(dump_experiment(plan)), examined=False).derived.notes() == []


def test_no_prior_is_derived_without_label_skew(tmp_path):
    assert prepare(experiment(tmp_path, HALVES, skewed=False), examined=False).experiment.model.options == DEFAULT


@pytest.mark.parametrize(
    ("setting", "kind"),
    [
        ("seed=0", "ensemble"),
        ("data.where=players", "ensemble"),
        ("model.personal.kind=null", None),
        ("model.kind=trees", "ensemble"),
    ],
)
def test_the_trees_get_the_predictor(setting, kind, tmp_path):
    ready = prepare(experiment(tmp_path, HALVES, "play.runner=ray", setting), answer_here, examined=False)
    assert ready.experiment.model.personal.kind == kind
    assert {spec.personal and spec.personal.kind for spec in ready.game.specs.values()} == {kind}


def test_the_real_rows_of_a_shared_pool_are_not_passed_on(tmp_path):
    assert prepare(experiment(tmp_path, HALVES, "commons=['0']"), examined=False).experiment.model.sender == "generate"
    for key in ("model.sender", "model.players.1.sender"):
        with pytest.raises(ValueError, match=r"sender.*commons"):
            prepare(experiment(tmp_path, HALVES, "commons=['0']", f"{key}=pass-on"), examined=False)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("setting", "kinds"),
    [("model.players={'0': {personal: null}}", [None, *["ensemble"] * 3]), ("play.exchange=fedavg", ["mlp"] * 4)],
)
def test_a_numeric_target_gets_a_predictor(setting, kinds, tmp_path):
    game = prepare(experiment(tmp_path, HALVES, "data.label=x", setting), examined=False).game
    assert [spec.personal and spec.personal.kind for spec in game.specs.values()] == kinds


def test_no_option_is_derived_from_rows_under_a_privacy_budget(tmp_path):
    (tmp_path / "schema.yaml").write_text(
        "columns: {x: {kind: real, bounds: [-5, 6], decimals: 2}, y: {kind: categorical, categories: [0, 1]}}"
    )
    private = experiment(
        tmp_path, HALVES, "privacy.epsilon=5", "privacy.secret=false", f"data.schema={tmp_path / 'schema.yaml'}"
    )
    model = prepare(private, examined=False).experiment.model
    assert (model.options, model.personal.kind) == ({}, None)


@pytest.mark.slow
def test_defaults_reach_the_bayes_accuracy_and_the_fitted_prior_is_worse(tmp_path):
    def accuracy(name, *settings):
        plan = experiment(tmp_path, HALVES, "data.test_share=0.75", *settings)
        return run_experiment(plan, out=tmp_path / name).summary["accuracy"]["mean"]

    best = norm.cdf(SEPARATION / 2)
    error = np.sqrt(best * (1 - best) / (0.75 * ROWS))
    derived = accuracy("derived")
    assert derived > best - 2 * error
    # Both runs have the same test rows, so their difference varies less than either score.
    assert accuracy("fitted", "model.options.prior=fitted") < derived - error
