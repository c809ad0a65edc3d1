"""Distinguishes the user's code from that of Python, of nashgossip and of installed packages."""

import inspect
import os
import sys
import sysconfig
from collections.abc import Iterable
from importlib.metadata import PackageNotFoundError, version
from importlib.util import find_spec
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any

_OWN_PACKAGE = __name__.partition(".")[0]
_INSTALLED = tuple(sysconfig.get_path(name) + os.sep for name in ("stdlib", "purelib", "platlib"))

_FRAMEWORKS = (_OWN_PACKAGE, "networkx", "numpy", "scipy", "sklearn", "torch")
"""A plug-in may be an object of these large packages, but its author does not edit them."""


def is_users(module: str) -> bool:
    """Returns whether a module is the user's. That includes scripts, notebooks and editable installations."""
    package = module.partition(".")[0]
    if package == "__main__":
        return True
    if package == _OWN_PACKAGE or package in sys.builtin_module_names:
        return False
    places = _places(package)
    if not places:
        return package not in sys.stdlib_module_names
    return not all(map(_is_installed, places))


def library_name(value: Any) -> str | None:
    """Returns the name under which a library defines a function or a class, or None if none does."""
    module = str(value.__module__)
    if is_users(module):
        return None
    found: Any = sys.modules.get(module)
    for name in value.__qualname__.split("."):
        found = inspect.getattr_static(found, name, None)
    if found is not value:
        return None
    if module.partition(".")[0] == _OWN_PACKAGE:  # A later version may define it in another module.
        module = _OWN_PACKAGE
    return f"{module}:{value.__qualname__}"


def source_file(value: Any) -> str | None:
    """Returns the file that defines a function, a class or a module of the user's. Any other value has none."""
    if isinstance(value, FunctionType):
        namespace = value.__globals__
    elif isinstance(value, type) and value.__module__ in sys.modules:
        namespace = vars(sys.modules[value.__module__])
    elif isinstance(value, ModuleType):
        namespace = vars(value)
    else:
        return None
    file = namespace.get("__file__")
    if file and is_users(str(namespace.get("__name__"))) and os.path.isfile(file):
        return str(file)
    return None


def installed_sources(module: str) -> list[Path]:
    """Returns the Python files of the third-party package that a module belongs to, if there is one."""
    package = module.partition(".")[0]
    if package in _FRAMEWORKS or package in sys.stdlib_module_names or is_users(package):
        return []
    files = []
    for place in map(Path, _places(package)):
        if place.is_dir():
            files += sorted(place.rglob("*.py"))
        else:
            files.append(place)
    return files


def library_versions(modules: Iterable[str]) -> dict[str, str]:
    """Returns the minor version of Python, and the versions of the installed packages that modules belong to."""
    versions = {"python": sysconfig.get_python_version()}
    for package in sorted({module.partition(".")[0] for module in modules} & sys.modules.keys()):
        if package in sys.stdlib_module_names or is_users(package):
            continue
        try:
            versions[package] = version(package)
        except PackageNotFoundError:  # It is distributed under another name.
            versions[package] = str(getattr(sys.modules[package], "__version__", None))
    return versions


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
