"""With `progress=False` a call prints only warnings, and its result keeps the notes on the data."""

import logging

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.runners import write_report
from nashgossip.runners.experiments.derived import notice

from ..cli.pictures import no_layout as no_layout

SHORT = {"play.moves": 2, "play.samples": 50, "play.baseline": False, "model.kind": "naive-bayes"}
RUN = SHORT | {"after_play": []}


@pytest.fixture
def frame(tmp_path, monkeypatch, caplog):
    monkeypatch.chdir(tmp_path)
    caplog.set_level(logging.INFO, "nashgossip")
    notice._log_once.cache_clear()
    return pd.DataFrame({"id": range(300), "x": np.random.default_rng(0).normal(size=300), "y": ["a", "b"] * 150})


def logged(caplog, level):
    return "\n".join(record.message for record in caplog.records if record.levelno == level)


@pytest.mark.parametrize("runner", ["rounds", "virtual", pytest.param("ray", marks=pytest.mark.slow)])
def test_a_quiet_run_logs_its_notes_as_information(frame, caplog, capfd, runner):
    run = ng.run_data(frame, settings=RUN | {"play.runner": runner}, progress=False)
    assert logged(caplog, logging.WARNING) == ""
    assert capfd.readouterr() == ("", "")
    for text in (logged(caplog, logging.INFO), write_report(run).read_text()):
        assert "id: left out" in text
        assert "the sites are simulated" in text


def test_notes_are_shown_by_default(frame, caplog):
    ng.run_data(frame, settings=RUN)
    assert "id: left out" in logged(caplog, logging.WARNING)
    assert "the sites are simulated" in logged(caplog, logging.WARNING)


@pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")
def test_a_quiet_run_warns_of_what_its_budget_does_not_cover(frame, caplog):
    ng.run_data(frame, epsilon=8, settings=RUN, progress=False)
    assert "ε does not cover" in logged(caplog, logging.WARNING)
    assert "left out" not in logged(caplog, logging.WARNING)


def test_stored_notes_have_no_absolute_paths(frame, tmp_path):
    np.savez(tmp_path / "rows.npz", x=frame[["x"]], y=np.arange(300) % 2)
    notes = " ".join(ng.run_data(tmp_path / "rows.npz", settings=RUN, progress=False).about["assumptions"])
    assert "rows.npz" in notes
    assert str(tmp_path) not in notes


def test_a_quiet_forecast_keeps_its_notes(frame, caplog):
    found = ng.forecast(frame, settings={"play.moves": 2, "seeds": 1}, progress=False)
    assert logged(caplog, logging.WARNING) == ""
    assert any(note.startswith("id: left out") for note in found.notes)


@pytest.mark.slow
def test_a_quiet_study_has_its_notes_in_the_report(frame, caplog):
    found = ng.study_data(frame, settings={"play.moves": 2, "seeds": 1}, jobs=1, progress=False)
    assert logged(caplog, logging.WARNING) == ""
    assert "derived settings" in logged(caplog, logging.INFO)
    assert "id: left out" in write_report(found).read_text()
