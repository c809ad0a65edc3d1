"""The pages, examples and built-in files of the last release still work, as they were shown to users."""

import importlib
import re
import runpy
import sys
from types import ModuleType

import pytest

from nashgossip.runners import experiment_names, load_experiment, load_study

from ..manual.inputs import copy_clinics, write_houses, write_patients
from ..manual.pages import run_command, shell_lines
from .last_release import LAST, STOPPED
from .recorded import HERE
from .surface import code_of

ROOT = HERE.parents[1]

SAVED = r"# ([\w-]+\.(?:yaml|py))\n"
"""First line of a block that the reader is to save as a file."""

WITH_COMMANDS = {"guides-personal-models.md", "tutorials-first-game.md"}
"""Pages whose programs read what their commands write."""

EXHAUSTIVE = {"patients.py", "topology_study.py"}
"""Examples that take up to minutes. `make docs` runs their current versions."""


def blocks(file):
    """Language and code of what is run of a page or an example."""
    text = file.read_text("utf-8")
    if file.suffix == ".py":
        return (("python", text),)
    commands = ("sh",) if file.name in WITH_COMMANDS else ()
    found = re.findall(r"^```(\w+)\n(.*?)^```", text, re.MULTILINE | re.DOTALL)
    return tuple(
        (language, code)
        for language, code in found
        if language in commands
        or (language == "python" and ">>>" not in code)
        or (language == "yaml" and re.match(SAVED, code))
    )


def changed(kind):
    """Returns the release's pages or examples whose code is not that of today, which other tests run."""
    today = {code_of(page.read_text("utf-8")) for page in (ROOT / "README.md", *ROOT.glob("docs/*/*.md"))}
    today |= {example.read_text("utf-8") for example in ROOT.glob("examples/*.py")}
    return [
        pytest.param(file, marks=[pytest.mark.exhaustive] if file.name in EXHAUSTIVE else [], id=file.name)
        for file in sorted((LAST / kind).iterdir())
        if file.read_text("utf-8") not in today and "python" in dict(blocks(file)) and file.name not in STOPPED
    ]


@pytest.fixture(autouse=True)
def somewhere(tmp_path, monkeypatch):
    """An empty folder, and no window."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MPLBACKEND", "agg")
    yield
    for file in tmp_path.glob("*.py"):  # Another page may save a module of the same name.
        sys.modules.pop(file.stem, None)


@pytest.mark.slow
@pytest.mark.parametrize("page", changed("pages"))
def test_a_page_runs_from_top_to_bottom(page, tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "page", ModuleType("page"))  # Like those of a script, its classes can be named.
    space = vars(sys.modules["page"])
    monkeypatch.syspath_prepend(tmp_path)
    write_patients()
    write_houses()
    copy_clinics("Oslo", "Kiel", "Gent")
    for language, code in blocks(page):
        if language != "sh" and (name := re.match(SAVED, code)):
            (tmp_path / name[1]).write_text(code, "utf-8")
            importlib.invalidate_caches()
        if language == "python":
            exec(compile(code, page.name, "exec"), space)
        elif language == "sh":
            for line in shell_lines(code):
                if line.startswith("nashgossip "):
                    run_command(line)


@pytest.mark.slow
@pytest.mark.parametrize("example", changed("examples"))
def test_an_example_runs(example):
    runpy.run_path(str(example))


@pytest.mark.slow
def test_built_in_experiments_are_read_and_keep_their_names():
    for file in LAST.glob("experiments/*.yaml"):
        assert load_experiment(str(file)).name == file.stem
        assert file.stem in experiment_names()


@pytest.mark.parametrize("file", sorted(LAST.glob("studies/*.yaml")), ids=lambda file: file.stem)
def test_a_built_in_study_keeps_its_points_and_figures(file):
    released, current = load_study(file), load_study(file.stem)
    points = [{key: point.get(key) for key in released.grid()[0]} for point in current.grid()]
    assert [point for point in released.grid() if point not in points] == []
    assert set(released.figures) <= set(current.figures)
