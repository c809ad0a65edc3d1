"""The documentation site: its reference is complete, and what is wrong with a page is told."""

import io
import re
import sys
from importlib import import_module
from pathlib import Path

import pytest

from .pages import DOCS, PAGES, name_of

application = pytest.importorskip("sphinx.application", reason="the extra docs is not installed")


@pytest.fixture
def extensions(monkeypatch):
    monkeypatch.syspath_prepend(str(DOCS / "_extensions"))
    yield
    for name in ("example_links", "linked_names", "mathml", "reference_pages"):
        sys.modules.pop(name, None)


def build(folder: Path, text: str) -> tuple[str, str]:
    """The HTML of a page that is built with our extensions, and the warnings about it."""
    source, warnings = folder / "source", io.StringIO()
    source.mkdir(exist_ok=True)
    (source / "conf.py").write_text("", "utf-8")
    (source / "index.md").write_text(f"# Page\n\n{text}\n\n```{{toctree}}\nreference\n```\n", "utf-8")
    (source / "reference.rst").write_text(
        "Reference\n=========\n\n.. py:function:: nashgossip.topology.influence(G)\n\n"
        ".. py:function:: nashgossip.games.data.holdout(batch)\n",
        "utf-8",
    )
    settings = {
        "extensions": ["myst_parser", "example_links", "linked_names", "mathml"],
        "myst_enable_extensions": ["dollarmath"],
        "toc_object_entries": False,
    }
    with import_module("sphinx.util.docutils").docutils_namespace():  # or a second build warns of known nodes
        app = application.Sphinx(
            source, source, folder / "html", folder / "trees", "html", settings, status=None, warning=warnings
        )
        app.build()
    return (folder / "html" / "index.html").read_text("utf-8"), warnings.getvalue()


def test_the_reference_holds_every_public_name(extensions):
    pages = import_module("reference_pages")
    assert {"topology", "games.theory", "agents.models.neural"} <= set(pages.PACKAGES)
    shown = [n for package in pages.PACKAGES for names in pages.public_names(package).values() for n in names]
    assert sorted(shown) == sorted(name.rpartition(".")[2] for name in pages.PUBLIC)


def test_each_page_is_in_a_table_of_contents():
    index = (DOCS / "index.md").read_text("utf-8").splitlines()
    for page in PAGES[2:]:
        assert name_of(page).removesuffix(".md") in index, page.name


@pytest.mark.slow
def test_formulas_are_mathml_and_names_are_links(tmp_path, extensions):
    names = "`topology.influence(G)`, `influence`, `data.holdout`, `topology.nothing`"
    html, warnings = build(tmp_path, f"$$\\frac{{1}}{{2}}$$\n\n{names}")
    assert warnings == ""
    assert "<mfrac>" in html
    assert "MathJax.js" not in html
    assert "mathjax@" not in html
    links = re.findall(r'<a class="reference internal" href="(reference[^"]*)"[^>]*><code[^>]*>(.*?)</code>', html)
    assert [target for target, _ in links] == ["reference.html#nashgossip.topology.influence"]
    assert re.sub("<.*?>", "", links[0][1]) == "topology.influence(G)"


@pytest.mark.slow
def test_links_to_examples_lead_to_the_gallery(tmp_path, extensions):
    gallery = tmp_path / "source" / "gallery"
    gallery.mkdir(parents=True)
    for name in ("index", "one"):
        (gallery / f"{name}.rst").write_text(":orphan:\n\nTitle\n=====\n", "utf-8")
    html, warnings = build(tmp_path, "[all](../examples/README.rst), [one](../examples/one.py)")
    assert warnings == ""
    assert re.findall(r'href="gallery/(.*?)"', html) == ["index.html", "one.html"]


def test_a_formula_that_cannot_be_read_and_a_link_that_leads_nowhere_are_warned_of(tmp_path, extensions):
    _, warnings = build(tmp_path, "$$\\nosuchcommand$$\n\n[away](nowhere.md)")
    assert "index.md:3: WARNING: formula" in warnings
    assert "nosuchcommand" in warnings
    assert "nowhere.md" in warnings
