"""Every function that takes a run or a study takes the object or its path, and every figure can be restyled."""

import inspect
import shutil
from functools import partial
from pathlib import Path

import matplotlib as mpl
import numpy as np
import pytest
from matplotlib.figure import Figure

from nashgossip import runners
from nashgossip.runners.studies import StudyError, draw_curves, draw_scatter
from nashgossip.runners.studies.definition.study_file import FigureSection

KEY = "alpha.self_weight"

OF_RUNS = {
    "animate": runners.animate,
    "audit_run": lambda run: runners.audit_run(run, shadows=0).settings,
    "classify": lambda run: runners.classify(run, "new.npz", player=0).to_dict(),
    "compare": lambda run: len(runners.compare([run, run]).table),
    "draw_graph": lambda run: len(runners.draw_graph(run).axes),
    "draw_mixtures": lambda run: len(runners.draw_mixtures(run).axes),
    "draw_samples": lambda run: len(runners.draw_samples(run).axes),
    "generate": lambda run: runners.generate(run, rows=3).table().to_dict(),
    "load_personal": lambda run: type(runners.load_personal(run, 0)),
    "read_records": lambda run: len(runners.read_records(run)),
    "read_run": lambda run: runners.read_run(run).summary,
}
OF_STUDIES = {
    "draw_curves": lambda found: draw_curves(found, FigureSection(y="error_rms")).axes[0].get_label(),
    "draw_figure": lambda found: runners.draw_figure(found).axes[0].get_label(),
    "draw_scatter": lambda found: draw_scatter(found, FigureSection(x=KEY, y="nash_gap_max")).axes[0].get_label(),
    "draw_study": runners.draw_study,
    "load_study": runners.load_study,
    "read_study": lambda found: runners.read_study(found).summary(),
    "study": lambda found: runners.study(found, jobs=1).summary(),
}
OF_BOTH = {
    "draw_convergence": lambda found: len(runners.draw_convergence(found).axes),
    "save_for_paper": partial(runners.save_for_paper, folder="paper"),
    "write_report": runners.write_report,
}
CALLS = OF_RUNS | OF_STUDIES | OF_BOTH


@pytest.fixture(scope="module")
def made(tmp_path_factory):
    folder = tmp_path_factory.mktemp("made")
    images = np.random.default_rng(0).integers(2, size=(120, 4, 4)).astype(float)
    np.savez(folder / "new.npz", x=images, label=np.arange(120) % 2)
    experiment = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "npz", "file": folder / "new.npz", "label": "label", "options": {"binarize": 0.5}},
        "model": {"family": "class-conditional-bernoulli", "personal": {"kind": "same"}},
        "play": {"moves": 3, "samples": 30, "measure": 50, "baseline": False},
        "audit": {"batches": 2},
    }
    plan = {"experiment": "ring", "set": {"moves": 4}, "vary": {KEY: [0.2, 0.5]}, "seeds": 2}
    return {
        "run": runners.run_experiment(experiment, out=folder / "run"),
        "study": runners.study(plan, out=folder / "study", jobs=1),
        "outcome": runners.play(runners.build_game(runners.load_experiment(experiment)), moves=2, measure=50),
    }


@pytest.fixture(autouse=True)
def _beside_them(made, monkeypatch):
    monkeypatch.chdir(made["run"].path.parent)


def test_the_table_has_every_public_function_that_takes_a_run_or_study():
    names = (Path(__file__).parents[2] / "docs/reference/public-names.txt").read_text().split()
    things = [getattr(runners, name[8:], None) for name in names if name.startswith("runners.")]
    firsts = {one.__name__: next(iter(inspect.signature(one).parameters)) for one in filter(inspect.isfunction, things)}
    others = {name for name, first in firsts.items() if first != "game"} - CALLS.keys()
    of_data = {"design", "forecast", "run_data", "start", "study_data"}
    assert others == {"load_experiment", "run_experiment", *of_data}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("name", "kind"),
    [
        *((name, "run") for name in OF_RUNS),
        *((name, "study") for name in OF_STUDIES),
        *(pytest.param(name, "study", marks=pytest.mark.slow) for name in OF_BOTH),
        *(pytest.param(name, "run", marks=pytest.mark.exhaustive) for name in OF_BOTH),
    ],
)
def test_the_object_and_its_path_give_the_same(made, name, kind):
    assert (result := CALLS[name](made[kind]))
    assert result == CALLS[name](str(made[kind].path))


@pytest.mark.parametrize("name", CALLS)
def test_a_wrong_kind_is_named(made, name):
    with pytest.raises(TypeError, match="or the path of its directory, got int; run_experiment"):
        CALLS[name](3)
    given, expected = ("study", "run") if name in OF_RUNS else ("run", "study")
    for wrong in () if name in OF_BOTH else (made[given], made[given].path):
        with pytest.raises((ValueError, FileNotFoundError), match=f"is a {given}, expected a {expected}"):
            CALLS[name](wrong)


def test_other_mistakes_are_named(made):
    with pytest.raises(TypeError, match="got Outcome"):
        runners.write_report(made["outcome"])
    with pytest.raises(TypeError, match=r"pass run\.experiment"):
        runners.run_experiment(made["run"])
    with pytest.raises(StudyError, match="expected two or more"):
        runners.compare("run")


def test_a_loaded_run_is_drawn_without_its_directory(tmp_path):
    run = runners.read_run(shutil.copytree("run", tmp_path / "run"))
    shutil.rmtree(run.path)
    assert runners.draw_convergence(run)


@pytest.mark.slow_after(2)
@pytest.mark.parametrize(
    ("name", "kind", "keys"),
    [
        *((name, kind, {}) for name in OF_RUNS if name.startswith("draw") for kind in ("run", "outcome")),
        *(("draw_figure", "study", {"kind": kind}) for kind in ("lines", "dots", "scatter")),
        ("draw_figure", "study", {"kind": "curves", "y": "error_rms"}),
        ("draw_figure", "study", {"kind": "map", "x": KEY, "y": ["replicate", "nash_gap_max", "nash_gap_max"]}),
    ],
)
def test_a_figure_is_drawn_on_the_given_axes_alone(made, name, kind, keys):
    figure, before = Figure(), dict(mpl.rcParams.copy())
    ax, other = figure.subplots(2)
    other.set_title(r"$\alpha$")
    assert getattr(runners, name)(made[kind], ax=ax, **keys) is None
    assert (ax.has_data(), other.has_data(), figure.texts) == (True, False, [])
    assert other.title.get_parse_math()
    assert ax.xaxis.label.get_parse_math()
    assert dict(mpl.rcParams.copy()) == before


def test_a_legend_on_the_given_axes_can_be_made_again(made):
    runners.draw_figure(made["study"], ax=(ax := Figure().subplots()), x=KEY, y="nash_gap_max", by=KEY)
    assert [text.get_text() for text in ax.legend().get_texts()] == ["0.2", "0.5"]


def test_wrong_arguments_of_figures_are_named(made):
    with pytest.raises(ValueError, match="ax holds 3 axes, expected 2"):
        runners.draw_convergence(made["run"], ax=Figure().subplots(3))
    with pytest.raises(TypeError, match="ax is a Figure"):
        runners.draw_graph(made["run"], ax=Figure())
    with pytest.raises(ValueError, match="nothing can be drawn on ax"):
        runners.draw_figure(made["study"], ax=Figure().subplots(), x=KEY, y="accuracy_mean")
    with pytest.raises(ValueError, match="did you mean 'y_scale'"):
        runners.draw_figure(made["study"], yscale="log")
    with pytest.raises(StudyError, match="kind: Input should be 'lines'"):
        runners.draw_figure(made["study"], kind="pie")


@pytest.mark.slow
def test_an_exported_figure_has_its_note_in_the_caption(made, tmp_path):
    shown, bare = (runners.draw_figure(made["study"], note=note) for note in (True, False))
    assert "single seeds" in (note := shown.get_supxlabel())
    assert not bare.get_supxlabel()
    assert note in bare.axes[0].get_label()
    runners.save_for_paper(made["study"], tmp_path)
    assert b"single seeds" in shown.encoded("svg")
    assert b"single seeds" not in (tmp_path / "error.svg").read_bytes()
    assert note in (tmp_path / "captions.txt").read_text("utf-8")
