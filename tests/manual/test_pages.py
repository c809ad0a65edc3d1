"""The code, the links and the names in the README and the manual are valid."""

import re
import sys
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType

import pytest

from nashgossip import games
from nashgossip.runners import Experiment
from nashgossip.runners.experiments.sections.section import all_keys
from nashgossip.runners.experiments.sections.topology.keys import TopologySection

from .inputs import copy_clinics
from .pages import DOCS, PAGES, ROOT, blocks, name_of, shell_lines, walk

PACKAGES = ("agents", "games", "runners", "topology")
WALKED = [name_of(page) for page in PAGES if page.parent.name in ("tutorials", "guides")]
"""The pages whose commands run too, in the tests of their subjects."""


@pytest.mark.parametrize(
    "page", [page for page in PAGES[1:] if name_of(page) not in WALKED and blocks(page, "python")], ids=name_of
)
def test_the_python_code_of_a_page_runs(page):
    assert walk(page, commands=False) == []


def test_each_tutorial_and_guide_is_carried_out_by_a_test():
    tests = "".join(file.read_text("utf-8") for file in Path(__file__).parent.glob("test_*.py"))
    assert set(re.findall(r'walk\(\s*"([^"]+)"', tests)) >= set(WALKED)


def test_the_readme_shows_no_command_that_is_not_tried():
    targets = re.findall(r"^([a-z-]+):", (ROOT / "Makefile").read_text("utf-8"), re.MULTILINE)
    for _, code in blocks(ROOT / "README.md", "sh"):
        for line in shell_lines(code):
            if line.startswith("make "):
                assert line.split()[1] in targets, line
            else:
                assert line.startswith("nashgossip ") or line == "source .venv/bin/activate", line


@pytest.mark.parametrize(
    ("clinics", "smaller"),
    [
        pytest.param(
            ("Oslo", "Kiel", "Gent"),
            {
                '"steps": 150}': '"steps": 20}, "play.moves": 2',
                '"play.moves": 12}).advance(moves=3)': '"play.moves": 2}).advance(moves=1)',
                '"play.moves": 6, "play.samples": 1000': '"play.moves": 1, "play.samples": 300',
                "(4, 1000, seed=0)": "(4, 40, seed=0)",
                '"play.moves": 20': '"play.moves": 2',
                '"play.moves": 4': '"play.moves": 1, "play.samples": 300',
            },
            marks=pytest.mark.slow,
            id="python",
        ),
        pytest.param((), {}, marks=pytest.mark.exhaustive, id="as typed"),
    ],
)
def test_the_readme(clinics, smaller):
    copy_clinics(*clinics)
    elsewhere = {"make ": ".ci/run", "source ": ".ci/run"}
    walk(ROOT / "README.md", smaller=smaller, elsewhere=elsewhere, commands=not smaller)

    page = sys.modules["page"]
    assert Path("convergence.png").is_file()
    assert Path("forks.png").is_file()
    assert set(page.design.graph) == set(page.graph)
    assert page.study.frame("answer")["trials"].tolist() == [3, 3]


def test_the_page_of_common_keys_names_30_existing_keys():
    common = re.findall(r"^\| `([\w.]+)` \|", (DOCS / "reference/common-keys.md").read_text("utf-8"), re.MULTILINE)
    existing = {name for name, _, _ in all_keys(Experiment)}
    assert len(set(common)) == 30
    assert set(common) <= existing


def test_the_files_of_the_readme_are_in_a_clone():
    files = re.findall(r"[\w/]+\.csv", (ROOT / "README.md").read_text("utf-8"))
    assert files
    assert all((ROOT / file).is_file() for file in files)


def anchors_of(page):
    prose = re.sub(r"^```.*?^```", "", page.read_text("utf-8"), flags=re.MULTILINE | re.DOTALL)
    headings = re.findall(r"^#+ (.*)", prose, re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") for heading in headings}


@pytest.mark.parametrize(
    "page",
    [
        *PAGES,
        ROOT / "CHANGELOG.md",
        ROOT / "CONTRIBUTING.md",
        ROOT / "EXTENDING.md",
        *sorted(ROOT.glob("benchmarks/**/README.md")),
    ],
    ids=lambda page: page.relative_to(ROOT).as_posix(),
)
def test_links_lead_to_existing_files_and_sections(page):
    broken = []
    for link in re.findall(r"\]\(([^)\s]+)\)", page.read_text("utf-8")):
        file, _, anchor = link.partition("#")
        target = page.parent / file if file else page
        if "://" not in link and (not target.exists() or (anchor and anchor not in anchors_of(target))):
            broken.append(link)
        assert "gallery/" not in link, "a clone has no gallery; link to examples/"
    assert broken == []


def test_the_source_names_only_existing_pages():
    files = [file for package in PACKAGES for kind in ("py", "yaml") for file in (ROOT / package).rglob(f"*.{kind}")]
    named = {name for file in files for name in re.findall(r"docs/[\w/-]+\.md", file.read_text("utf-8"))}
    assert named
    assert {name for name in named if not (ROOT / name).exists()} == set()


def names_that_exist(text: str) -> tuple[list[str], list[str]]:
    """Names in code such as `games.predict`: those that stand for something, and those that do not."""
    good, bad = [], []
    for name in re.findall(r"`([A-Za-z_]\w*(?:\.\w+)+)(?:\([^`]*)?`", text):
        first, *rest = name.split(".")
        thing = _package_module_or_class(first)
        for part in rest:
            thing = _inside(thing, part)
        (good if thing is not None else bad).append(name)
    return good, bad


def _package_module_or_class(name: str) -> object:
    for path in (f"nashgossip.{name}", f"nashgossip.games.{name}", f"nashgossip.games.theory.{name}"):
        try:
            return import_module(path)
        except ModuleNotFoundError:
            continue
    return getattr(games.theory, name, None) or getattr(games, name, None)


def _inside(thing: object, name: str) -> object:
    """An attribute, a field of a dataclass, or a module of a package."""
    found = getattr(thing, name, None) or getattr(thing, "__dataclass_fields__", {}).get(name)
    if found is None and isinstance(thing, ModuleType) and hasattr(thing, "__path__"):
        path = f"{thing.__name__}.{name}"
        return import_module(path) if find_spec(path) else None
    return found


def test_names_of_the_package_exist() -> None:
    """Names such as `runners.play`; `topology.file` and its like are keys of an experiment."""
    keys = {f"topology.{key}" for key in TopologySection.model_fields}
    missing = [
        (page.name, name)
        for page in [*PAGES, ROOT / "CONTRIBUTING.md", ROOT / "EXTENDING.md"]
        for name in names_that_exist(page.read_text("utf-8"))[1]
        if name.split(".")[0] in PACKAGES and name not in keys and not name.startswith("topology.arguments.")
    ]
    assert missing == []


def test_each_equation_names_the_function_that_holds_it() -> None:
    """Between a displayed equation and the heading above it stands a function; the site makes links of their names."""
    text = (DOCS / "explanation" / "theory.md").read_text("utf-8")
    assert names_that_exist(text)[1] == []
    sections = re.split(r"^#+ ", text, flags=re.MULTILINE)
    equations = 0
    for section in sections:
        for before in re.finditer(r"^ *\$\$", section, re.MULTILINE):
            equations += 1
            assert names_that_exist(section[: before.start()])[0], section[: before.end() + 80]
    assert equations >= 10


def test_a_name_that_does_not_exist_is_seen() -> None:
    assert names_that_exist(
        "`games.predict`, `games.foretell`, `ClosedForm.worst_response`, `ClosedForm.best_response`"
    ) == (
        ["games.predict", "ClosedForm.best_response"],
        ["games.foretell", "ClosedForm.worst_response"],
    )
