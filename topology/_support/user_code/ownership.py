"""Distinguishes the user's code from that of Python, of nashgossip and of installed packages."""

import os
import sys
import sysconfig
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from ..plugins import plugin_name

OWN_PACKAGE = __name__.partition(".")[0]
_INSTALLED = tuple(sysconfig.get_path(name) + os.sep for name in ("stdlib", "purelib", "platlib"))

_FRAMEWORKS = (OWN_PACKAGE, "networkx", "numpy", "scipy", "sklearn", "torch")
"""A plug-in may be an object of these large packages, but its author does not edit them."""


def is_users(module: str) -> bool:
    """Returns whether a module is the user's. That includes scripts, notebooks and editable installations."""
    package = module.partition(".")[0]
    if package == "__main__":
        return True
    if package == OWN_PACKAGE or package in sys.builtin_module_names:
        return False
    places = _places(package)
    if not places:
        return package not in sys.stdlib_module_names
    return not all(map(_is_installed, places))


def installed_sources(code: Any) -> list[Path]:
    """Returns the Python files of the third-party package that defines a callable object, if there is one."""
    package = plugin_name(code).partition(":")[0].partition(".")[0] if callable(code) else OWN_PACKAGE
    if package in _FRAMEWORKS or package in sys.stdlib_module_names or is_users(package):
        return []
    return [file for place in map(Path, _places(package)) for file in sorted(place.rglob("*.py")) or [place]]


def _places(package: str) -> list[str]:
    """Returns the folders or the file of a top-level module, without importing it."""
    spec = getattr(sys.modules[package], "__spec__", None) if package in sys.modules else find_spec(package)
    if spec is None:
        return []
    if spec.submodule_search_locations:
        return list(map(str, spec.submodule_search_locations))
    return [str(spec.origin)] if spec.has_location else []


def _is_installed(path: str) -> bool:
    return path.startswith(_INSTALLED) or not {"site-packages", "dist-packages"}.isdisjoint(Path(path).parts)
