"""Data without a label plays, and its answer leads with the distance to the pooled data."""

import networkx as nx
import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.runners.experiments.data_view import view_data
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.own_data.arguments import data_and_settings
from nashgossip.topology._support.notes import Remedy, as_note

SITE = np.arange(300) % 3
IMAGES = (0.3 * SITE[:, None, None] + 0.3 * np.random.default_rng(0).random((300, 4, 4))).astype("float32")
PULSES = [np.zeros(20 + k % 10) for k in range(300)]


def drafted(data):
    path, given, _ = data_and_settings(data, None, None, None)
    return draft_experiment(path, given)


def remedies(draft):
    return [part for note in draft.notes for part in as_note(note).parts if isinstance(part, Remedy)]


@pytest.mark.parametrize(
    ("data", "rows"),
    [
        (IMAGES, [100, 100, 100]),
        ((IMAGES,), [100, 100, 100]),
        ({"a": IMAGES[:100], "b": IMAGES[100:]}, [100, 200]),
        ({"a": (IMAGES[:150],), "b": (IMAGES[150:],)}, [150, 150]),
    ],
)
def test_arrays_need_no_label(data, rows):
    draft = drafted(data)
    assert draft.experiment().data.label is None
    assert list(view_data(draft.experiment()).rows.values()) == rows
    assert remedies(draft).count(Remedy("data.label", "NAME")) == 1


def test_the_only_categorical_column_is_named():
    frame = pd.DataFrame({"level": IMAGES[:, 0, 0], "colour": np.resize(["red", "blue"], 300)})
    without_label, with_label = (view_data(drafted(rows).experiment()) for rows in (frame, frame.assign(y=SITE)))
    assert without_label.datasets[0].label is None
    assert Remedy("data.label", "colour") in remedies(without_label)
    assert Remedy("data.label", "colour") not in remedies(with_label)


@pytest.mark.parametrize(
    "data",
    [{"pulse": PULSES}, {"pulse": np.array(PULSES, object)}, {"a": {"pulse": PULSES}, "b": {"pulse": PULSES}}],
)
def test_sequences_of_unequal_length_are_refused(data):
    with pytest.raises(ValueError, match=r"'pulse'.*20.*29"):
        drafted(data)


@pytest.mark.slow
def test_the_answer_and_the_report_lead_with_the_pooled_distance(tmp_path):
    settings = {"play.moves": 2, "play.samples": 300, "after_play": ["plots", "report"]}
    data = {"x": IMAGES, "site": SITE}
    run = ng.run_data(data, graph=nx.path_graph(3), settings=settings, out=tmp_path / "run", progress=False)
    text = str(run)
    assert text.startswith(f"Distance to the pooled data: mean MMD {run.summary['pooled']['mean']:.2g}")
    assert text.count("estimated shares") == 1
    assert "nats" not in text
    assert set(run.frame("scores")["metric"]) == {"log_likelihood"}

    page = (run.folder / "report.html").read_text()
    places = [page.index(f'id="{name}"') for name in ("samples", "mixing", "status", "scores")]
    assert places == sorted(places)
    assert page.count("<figcaption>Whose data") == 1
    assert "on the graph cache:" not in page
