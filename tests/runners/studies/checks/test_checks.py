"""What a study reports before its first trial: columns without values, and missing extras."""

import sys
import tomllib
from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.runners import load_experiment, read_study, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.sections.model.kinds import BLACK_BOXES
from nashgossip.runners.studies import StudyError
from nashgossip.runners.studies.checks.obstacles import _all_lack, obstacles_of
from nashgossip.topology._support.extras import EXTRAS

CURVE = {"figures": {"f": {"kind": "curves", "y": "accuracy"}}}
SMALL = ["play.runner=rounds", "play.moves=2", "play.samples=50", "play.measure=0"]
NETWORK = [*SMALL, "model={kind: dependency-network, options: {steps: 1}}", "data.judge=false"]
UNTESTED = ["data.test_share=0", "data.holdout=0.2"]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("keys", "settings", "message"),
    [
        (CURVE, UNTESTED, "figure 'f' will have no values of accuracy: there are no test rows; set data.test_share"),
        (CURVE, ["vary.data.test_share=[0.2, 0]"], "at 1 of 2 settings (first: data.test_share=0)"),
        (CURVE, ["curves=false"], "curves is false"),
        (CURVE | {"experiment": "ring"}, [], "does not classify; set model.family=class-conditional-gaussian"),
        ({"budget": {"bytes": "1 MB"}}, ["model.personal.kind=same"], "set model.personal.curve=true"),
        ({"objective": "max:gain_mean"}, ["play.baseline=false"], "set play.baseline=true"),
        ({"objective": "max:gain_mean"}, ["model={kind: ppca}"], "the model ppca has no log-likelihood"),
        (CURVE, ["model.personal={kind: same, curve: true}", "vary.play.measurements=[2, 3]"], None),
    ],
)
def test_an_empty_column_is_reported_before_the_first_trial(keys, settings, message, tmp_path, caplog):
    def stop(*_):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        study({"experiment": "hospitals", **keys}, settings=[*SMALL, *settings], out=tmp_path, on_start=stop)
    assert [message in one for one in caplog.messages] == [True] * (message is not None)


@pytest.mark.exhaustive
@pytest.mark.parametrize("rows", [[], UNTESTED], ids=["tested", "untested"])
@pytest.mark.parametrize(
    "settings",
    [
        ["play.baseline=false"],
        ["play.exchange=fedavg"],
        ["model={kind: ppca}"],
        ["model={kind: low-rank-mixture}", "play.baseline=true"],
        ["model={family: class-conditional-gaussian}"],
        ["model={kind: ppca, personal: {kind: mlp, options: {steps: 2}}}"],
        ["model.personal={kind: mlp, curve: true, options: {steps: 2}}", "play.baseline=true"],
    ],
    ids=" ".join,
)
def test_the_obstacles_agree_with_a_played_trial(settings, rows, tmp_path):
    np.savez(file := tmp_path / "rows.npz", x=np.random.default_rng(0).normal(size=(300, 2)), label=np.arange(300) % 2)
    data = [f"data={{source: npz, file: {file}, label: label, test_share: 0.2}}", "model={kind: conditional-gaussian}"]
    settings = [*SMALL, *data, "topology.arguments={n: 3}", "play.measurements=3", *rows, *settings]
    expected = obstacles_of(load_experiment("ring", settings))
    found = study({"experiment": "ring", "seeds": 1}, settings=settings, measure="players", out=tmp_path / "s", jobs=1)
    (row,) = found.table.to_pylist()
    assert row["error"] is None
    for name in (*expected.table, "accuracy_mean", "gain_mean"):
        assert (row.get(name) is None) == (name in expected.table), name
    for name in (*expected.curves, "accuracy"):
        count = 0 if name in expected.curves else 1 if name in expected.until_end else 2
        assert min(2, len(found.curves[name].drop_null())) == count, name


@pytest.mark.slow
def test_the_lists_of_models_without_classes_or_densities_are_complete():
    pytest.importorskip("torch")
    found = " ".join(name for name in BLACK_BOXES if _all_lack(lambda one: one.classifies, {name}))
    expected = "causal-lm diffusion empirical flow flow-matching gaussian-mixture kernel-density ngram ppca synthesizer"
    assert found == f"{expected} text-ngram"
    found = " ".join(name for name in BLACK_BOXES if _all_lack(lambda one: one.has_density, {name}))
    assert found == "dependency-network diffusion empirical flow-matching ppca synthesizer"


def test_an_unforeseen_empty_column_is_reported_after_one_trial(tmp_path, caplog):
    study("ring", settings=[*SMALL, "seeds=2"], objective="min:privacy_epsilon_max", out=tmp_path, jobs=1)
    assert caplog.text.count("the first trial has no value of privacy_epsilon_max (for the objective)") == 1


@pytest.mark.slow
def test_a_study_whose_trials_all_lack_an_extra_is_refused(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "dp_accounting", None)
    with pytest.raises(StudyError, match='no trial can be played: privacy of a network needs .*: pip install "dp-acc'):
        study(
            "digits", settings=[*NETWORK, "privacy.epsilon=1.2345", "privacy.secret=false"], out=tmp_path / "s", jobs=1
        )
    assert not (tmp_path / "s").exists()


@pytest.mark.slow
def test_other_trials_are_played_and_the_error_is_not_repeated(tmp_path, monkeypatch, caplog):
    monkeypatch.setitem(sys.modules, "dp_accounting", None)
    options = [f"--set={one}" for one in (*NETWORK, "seeds=2")]
    done = CliRunner().invoke(
        app, ["study", "digits", *options, "--vary=privacy.epsilon=.inf,1.2345", "--jobs=1", f"--out={tmp_path}"]
    )
    assert "in 2 of 4 trials, privacy of a network needs the extra" in caplog.text + done.stderr
    assert (done.exit_code, done.stderr.count("failed: PrivacyError")) == (1, 1)


def test_a_study_with_one_release_needs_no_extra(tmp_path, monkeypatch, caplog):
    for module in ("dp_accounting", "opacus"):
        monkeypatch.setitem(sys.modules, module, None)
    study(
        "ring",
        settings=[*SMALL, "seeds=1", "privacy.clip=30", "privacy.epsilon=1.2345", "privacy.secret=false"],
        out=tmp_path,
        jobs=1,
    )
    assert read_study(tmp_path).frame().privacy_epsilon_max.tolist() == [1.2345]
    assert "needs the extra" not in caplog.text


def test_the_advice_names_the_requirements_of_the_extras():
    declared = tomllib.loads((Path(__file__).parents[4] / "pyproject.toml").read_text("utf-8"))["project"][
        "optional-dependencies"
    ]
    for extra, requirements in EXTRAS.items():
        parts = (declared["neural"] if one == "nashgossip[neural]" else [one] for one in declared[extra])
        assert list(requirements) == [one for part in parts for one in part]
