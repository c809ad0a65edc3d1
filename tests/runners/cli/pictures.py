"""Fixtures for tests of commands: drawing the pictures of a short run takes longer than playing it."""

from collections.abc import Iterator

import pytest

from nashgossip.runners.answers.pictures import Picture
from nashgossip.runners.reports import figures
from nashgossip.runners.reports.figures import draw_run


@pytest.fixture(scope="module", autouse=True)
def no_pictures() -> Iterator[None]:
    """In a module that imports this fixture, commands write no PNG files at the end of a run."""
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(figures, "draw_run", lambda *_: [])
        yield


@pytest.fixture(scope="module", autouse=True)
def no_layout() -> Iterator[None]:
    """In a module that imports this fixture, figures are drawn without arranging their panels, which is the slow part.

    Use it where tests read only the text of reports.
    """
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(Picture, "get_layout_engine", lambda figure: None)
        yield


@pytest.fixture
def pictures(monkeypatch: pytest.MonkeyPatch) -> None:
    """Undoes `no_pictures` for one test."""
    monkeypatch.setattr(figures, "draw_run", draw_run)
