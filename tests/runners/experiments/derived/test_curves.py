"""The measurements that a study derives for its curves."""

import pytest

from nashgossip.runners import study
from nashgossip.runners.experiments.derived.curves import with_curve
from nashgossip.runners.experiments.files.loading import open_content
from nashgossip.runners.experiments.prepare import prepare

from ...cli.pictures import no_pictures as no_pictures
from .test_table_options import HALVES, experiment

SMALL = ("data.test_share=0.8", "play.runner=rounds", "play.samples=100")


@pytest.mark.parametrize(
    ("setting", "expected"),
    [
        ("seed=0", (3, True)),
        ("play.moves=2", (3, True)),
        ("play.moves=1", (2, False)),
        ("play.measurements=2", (2, False)),
        ("model.personal.curve=false", (3, False)),
        ("model.kind=trees", (2, False)),
        ("data.test_share=0", (2, False)),
    ],
)
def test_only_a_trial_that_leaves_them_open_gets_more_measurements(setting, expected, tmp_path):
    given = experiment(tmp_path, HALVES, *SMALL, setting)
    run = prepare(given, examined=False)
    assert run.experiment.play.measurements == 2
    trial = with_curve(given, run.derived).applied_to(given)
    assert (trial.play.measurements, trial.model.personal.curve) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("label", "score"), [("y", "accuracy"), ("x", "r2")])
def test_a_curve_has_inner_points_and_the_same_end(label, score, tmp_path):
    base = open_content(experiment(tmp_path, HALVES, *SMALL, f"data.label={label}"))

    def curve(name, **keys):
        return study({"experiment": base, "seeds": [0], **keys}, out=tmp_path / name, jobs=1).frame("curves")[score]

    derived = curve("derived", figures={"score": {"kind": "curves", "y": score}})
    assert derived.iloc[1:].count() == 2
    assert derived.iloc[-1] == curve("ends", set={"play.measurements": 2}).iloc[-1]
