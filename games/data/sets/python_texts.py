"""Texts of several kinds from the local Python installation."""

import ast
import functools
import importlib.metadata
import re
import sysconfig
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from ....topology import require_name
from ....topology._support.values.blocks import blocks_of
from ..dataset import Dataset
from ..errors import require_option, require_whole
from ..readers.texts import pieces_of, text_dataset

_USUAL = ("documentation", "code", "licences")
_MODULES = 80

_PARTS = {"players": slice(0, None, 2), "base": slice(1, None, 2), "all": slice(None)}
_DOCUMENTED = (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)

_APART = {"test", "tests", "site-packages", "dist-packages", "idlelib"}
"""The standard library folders whose docstrings are not loaded. They hold tests, IDLE and third-party packages."""


def load_python_texts(
    *, part: str = "players", length: int = 160, rows: int = 1500, kinds: Sequence[str] = _USUAL
) -> Dataset:
    """Loads texts of several kinds from the local Python installation. Nothing is downloaded.

    The default kinds are the `documentation` of the Python language, the `code` of its standard library, and the
    `licences` of this package's dependencies. The `docstrings` of the standard library are available on request.

    Arguments:
        part: the texts to load. `players` selects the texts for the game, `base` selects other texts of the same kinds,
            and `all` selects both sets. A model can be pretrained on the `base` texts.
        length: the largest number of bytes in a row.
        rows: the largest number of rows of each kind.
        kinds: the kinds of texts, which become the classes.

    Raises:
        DatasetOptionError: a value is out of range.
        UnknownNameError: the part or a kind is unknown.
    """
    require_name("part of the texts", part, _PARTS)
    require_option("kinds", kinds, bool(kinds), f"some of {', '.join(_KINDS)}")
    require_whole("length", length, 1, 1_000_000)
    require_option("rows", rows, rows >= 1, "at least 1")
    chosen, labels = [], []
    for kind in dict.fromkeys(kinds):
        texts = _KINDS[require_name("kind of texts", kind, _KINDS)](_PARTS[part])
        pieces = list(dict.fromkeys(piece for text in texts for piece in pieces_of(text, "length", length)))
        spread = np.linspace(0, len(pieces) - 1, min(rows, len(pieces))).round().astype(int)
        chosen += [pieces[k] for k in spread]
        labels += [kind] * len(spread)
    dataset = text_dataset("python-texts", [piece.strip("\n") for piece in chosen], labels, length)
    return replace(dataset, columns=tuple(replace(column, public=True) for column in dataset.columns))


def _documentation(part: slice) -> list[str]:
    from pydoc_data import topics

    return [text for _, text in sorted(topics.topics.items())][part]


def _code(part: slice) -> list[str]:
    """Returns the source of standard library modules without comments and docstrings."""
    files = sorted(Path(sysconfig.get_path("stdlib")).glob("[a-z]*.py"))[:_MODULES][part]
    texts = []
    for file in files:
        tree = ast.parse(file.read_bytes())
        for node in ast.walk(tree):
            if isinstance(node, _DOCUMENTED):
                match node.body:
                    case [ast.Expr(ast.Constant()), *rest]:
                        node.body = rest or [ast.Pass()]
        texts.append(ast.unparse(tree))
    return texts


def _licences(part: slice) -> list[str]:
    packages = ("matplotlib", "numpy", "pillow", "pyarrow", "ray", "scikit-learn", "scipy")
    files: list[Any] = [file for package in packages for file in importlib.metadata.files(package) or []]
    named = [f for f in files if "dist-info" in f.parts[0] and re.match("licen[cs]e|copying|notice", f.name.lower())]
    texts = [Path(str(file.locate())).read_text("utf-8", "replace") for file in named]
    paragraphs = dict.fromkeys(piece for text in texts for piece in re.split(r"\n\s*\n", text))
    whole = list(paragraphs)  # many packages have the same licence
    return ["\n\n".join(block) for block in blocks_of(whole, 20)][part]


@functools.cache
def _all_docstrings() -> list[str]:
    """Returns the docstrings of the standard library as one text per module. Reading them takes seconds."""
    texts = []
    for file in sorted(Path(sysconfig.get_path("stdlib")).rglob("*.py")):
        if not _APART.isdisjoint(file.parts):
            continue
        try:
            tree = ast.parse(file.read_bytes())
        except SyntaxError, ValueError:  # tests of the parser itself
            continue
        docstrings = [ast.get_docstring(node) for node in ast.walk(tree) if isinstance(node, _DOCUMENTED)]
        texts.append("\n\n".join(filter(None, docstrings)))
    return list(filter(None, texts))


_KINDS: Mapping[str, Callable[[slice], list[str]]] = {
    "documentation": _documentation,
    "code": _code,
    "licences": _licences,
    "docstrings": lambda part: _all_docstrings()[part],
}
