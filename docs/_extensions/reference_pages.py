"""Writes the pages of the reference from the list of public names."""

import ast
import textwrap
from importlib import import_module
from inspect import isroutine
from pathlib import Path
from typing import Any

from sphinx.application import Sphinx
from sphinx.pycode import ModuleAnalyzer

ROOT = Path(__file__).parents[2]
PUBLIC = [line for line in (ROOT / "docs/reference/public-names.txt").read_text("utf-8").splitlines() if line[0] != "#"]


def _package_of(name: str) -> str:
    """The innermost package that a dotted name passes through."""
    while name and not ROOT.joinpath(*name.split("."), "__init__.pyi").is_file():
        name = name.rpartition(".")[0]
    return name


PACKAGES = tuple(sorted({_package_of(name.rpartition(".")[0]) for name in PUBLIC}))
"""Every package that has public names."""


def setup(app: Sphinx) -> dict[str, Any]:
    app.connect("builder-inited", _write_all)
    return {"version": "1", "parallel_read_safe": True, "parallel_write_safe": True}


def public_names(package: str) -> dict[str, list[str]]:
    """Module → the public names of a package that it defines."""
    stub = ast.parse(ROOT.joinpath(*package.split("."), "__init__.pyi").read_text("utf-8"))
    homes = {alias.name: node.module for node in stub.body if isinstance(node, ast.ImportFrom) for alias in node.names}
    found: dict[str, list[str]] = {}
    for place, _, name in (name.rpartition(".") for name in PUBLIC):
        if _package_of(place) == package:
            found.setdefault(place.removeprefix(package).lstrip(".") or str(homes[name]), []).append(name)
    return dict(sorted(found.items()))


def _write_all(app: Sphinx) -> None:
    folder = Path(app.srcdir) / "reference" / "packages"
    folder.mkdir(parents=True, exist_ok=True)
    pages = {folder / f"{package}.rst": _page(package, public_names(package)) for package in PACKAGES}
    for old in set(folder.iterdir()) - set(pages):
        old.unlink()
    for path, text in pages.items():
        if not path.exists() or path.read_text("utf-8") != text:
            path.write_text(text, "utf-8")


def _page(package: str, modules: dict[str, list[str]]) -> str:
    """A section for each module: what it is for, then its names."""
    title = f"nashgossip.{package}"
    says = (import_module(f"nashgossip.{package}").__doc__ or "").strip()
    parts = [f"{title}\n{'=' * len(title)}", says]
    for module, names in modules.items():
        parts.append(f"{module}\n{'-' * len(module)}")
        parts.append((import_module(f"nashgossip.{package}.{module}").__doc__ or "").strip())
        parts += [_entry(package, module, name) for name in names]
    return "\n\n".join(parts) + "\n"


def _entry(package: str, module: str, name: str) -> str:
    full = f"nashgossip.{package}.{name}" if f"{package}.{name}" in PUBLIC else f"nashgossip.{package}.{module}.{name}"
    thing = getattr(import_module(f"nashgossip.{package}.{module}"), name)
    if name == "Run":
        return f".. autoclass:: {full}\n   :inherited-members:"
    if isinstance(thing, type):
        return f".. {'autoexception' if issubclass(thing, BaseException) else 'autoclass'}:: {full}"
    if isroutine(thing):
        return f".. autofunction:: {full}"
    comments = ModuleAnalyzer.for_module(f"nashgossip.{package}.{module}").find_attr_docs()
    says = "\n".join(comments.get(("", name), []))  # a constant says what it is below its assignment
    return f".. py:data:: {full}\n\n{textwrap.indent(says, '   ')}"
