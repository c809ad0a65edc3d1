"""Fixtures for the tests of studies."""

import pytest

from nashgossip.runners.studies.checks import study_checks


@pytest.fixture
def unprepared(monkeypatch):
    """Starts a study without preparing its points, as on an existing cluster, so that invalid trials fail in play."""
    monkeypatch.setattr(study_checks, "prepare_points", lambda plan: [])
