"""What a study reports early: columns without values, and missing extras."""

import sys
import tomllib
from pathlib import Path

import pytest

from nashgossip.runners import read_study, study
from nashgossip.runners.studies import StudyError
from nashgossip.topology._support.extras import EXTRAS

CURVE = {"figures": {"f": {"kind": "curves", "y": "accuracy"}}}
SMALL = ["play.runner=rounds", "play.moves=2", "play.samples=50", "play.measure=0"]
NETWORK = [*SMALL, "model={kind: dependency-network, options: {steps: 1}}", "data.judge=false"]
UNTESTED = ["data.test_share=0", "data.holdout=0.2"]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("keys", "settings", "message"),
    [
        (CURVE, UNTESTED, "no value of accuracy (for figure 'f'); it needs test rows (data.test_share)"),
        (CURVE, ["curves=false"], "leave out curves: false"),
        ({"budget": {"bytes": "1 MB"}}, ["model.personal.kind=same"], "set model.personal.curve=true"),
        ({"objective": "max:gain_mean"}, ["play.baseline=false"], "play.baseline=true"),
        (CURVE, ["model.personal={kind: same, curve: true}", "play.measurements=3"], None),
    ],
)
def test_an_empty_column_is_reported_once(keys, settings, message, tmp_path, caplog):
    study({"experiment": "hospitals", "seeds": 2, **keys}, settings=[*SMALL, *settings], out=tmp_path, jobs=1)
    warnings = [one for one in caplog.messages if one.startswith("the first trial")]
    assert [message in one for one in warnings] == [True] * (message is not None)


@pytest.mark.slow
def test_a_study_that_lacks_an_extra_is_refused(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "dp_accounting", None)
    settings = [*NETWORK, "vary.privacy.epsilon=[.inf, 1.2345]", "privacy.secret=false"]
    with pytest.raises(StudyError, match='at privacy.epsilon=1.2345: .*pip install "dp-acc'):
        study("digits", settings=settings, out=tmp_path / "s", jobs=1)
    assert not (tmp_path / "s").exists()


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
