"""The pages and examples of released versions still run: their code, as it was shown to users."""

import importlib
import re
import runpy
import sys
import warnings
from types import ModuleType

import pytest

from nashgossip.runners import experiment_names, load_experiment, load_study, study_names

from ..manual.inputs import copy_clinics, write_houses, write_patients
from ..manual.pages import run_command, shell_lines
from .recorded import HERE, RECORDED

ROOT = HERE.parents[1]

SAVED = r"# ([\w-]+\.(?:yaml|py))\n"
"""First line of a block that the reader is to save as a file."""

WITH_COMMANDS = {"guides-personal-models.md", "tutorial.md", "tutorials-first-game.md"}
"""Pages whose programs read what their commands write."""

SLOW = {
    *WITH_COMMANDS,
    "asynchronous_convergence.py",
    "audit.md",
    "models.md",
    "neural.md",
    "notebook.py",
    "personal-models.md",
    "polymnist.md",
    "studies.md",
    "tutorials-first-study.md",
}
"""Those that take more than a few seconds."""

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


def marks_of(name, *, again):
    """The tier of a file. It is one higher if the version of another release is run already."""
    if name in EXHAUSTIVE or (again and name in SLOW):
        return [pytest.mark.exhaustive]
    return [pytest.mark.slow] if again or name in SLOW else []


def programs(kind):
    """Files of all releases whose code is not that of today, which other tests run."""
    seen = {blocks(file) for pattern in ("README.md", "docs/*/*.md", "examples/*.py") for file in ROOT.glob(pattern)}
    found, names = [], set()
    for file in sorted(RECORDED.glob(f"*/{kind}/*")):
        code = blocks(file)
        if code not in seen and "python" in dict(code):
            seen.add(code)
            marks = marks_of(file.name, again=file.name in names)
            names.add(file.name)
            found.append(pytest.param(file, marks=marks, id=f"{file.parts[-3]}-{file.name}"))
    return found


@pytest.fixture(autouse=True)
def somewhere(tmp_path, monkeypatch):
    """An empty folder, no window, and old names without a word."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MPLBACKEND", "agg")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        yield
    for file in tmp_path.glob("*.py"):  # Another page may save a module of the same name.
        sys.modules.pop(file.stem, None)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("page", programs("pages"))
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


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("example", programs("examples"))
def test_an_example_runs(example):
    runpy.run_path(str(example))


@pytest.mark.slow
def test_old_experiment_and_study_files_are_read_and_built_in_names_stay():
    for file in RECORDED.glob("*/experiments/*.yaml"):
        assert load_experiment(str(file)).name == file.stem
        assert file.stem in experiment_names()
    for file in RECORDED.glob("*/studies/*.yaml"):
        assert load_study(str(file)).seeds
        assert file.stem in study_names()
