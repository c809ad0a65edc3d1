"""A stand-alone script that runs a worker or an agent of Ray without importing libraries that it does not use.

Every process of Ray imports libraries for HTTP, YAML and JSON schemas, and every worker imports pydantic and pyarrow.
That is about a third of the start of a small player. Here, each library is imported when it is first needed.
"""

import contextlib
import os
import runpy
import sys
from collections.abc import Iterable, Iterator
from importlib import import_module
from importlib.util import module_from_spec, spec_from_file_location
from types import ModuleType
from typing import Any, final

DEFERRED = ("jsonschema", "requests", "yaml")
"""The libraries that `import ray` imports but does not use."""

SERIALIZED = ("pyarrow", "pydantic", "starlette")
"""The libraries that Ray imports in order to register serializers for their classes."""


def launch(script: str, *arguments: str) -> None:
    """Runs one of Ray's scripts as `python script arguments` would."""
    sys.argv = [script, *arguments]
    if not sys.flags.safe_path:
        sys.path[0] = os.path.dirname(script)
    internals = _load_ray_internals()
    with deferred(DEFERRED):
        internals.import_worker_modules()
    sys.argv += internals.options_of_script(script)
    internals.defer_serializers(_needs_serializers)
    runpy.run_path(script, run_name="__main__")


@contextlib.contextmanager
def deferred(names: Iterable[str]) -> Iterator[None]:
    """Makes `import name` in the block return a proxy, which imports the module when an attribute is first read.

    Unlike with `importlib.util.LazyLoader`, code that is imported after the block gets the module itself.
    """
    proxies = {name: _Proxy(name) for name in names if name not in sys.modules}
    sys.modules.update(proxies)
    try:
        yield
    finally:
        for proxy in proxies.values():
            _withdraw(proxy)


@final
class _Proxy(ModuleType):
    def __getattr__(self, attribute: str) -> Any:
        _withdraw(self)
        return getattr(import_module(self.__name__), attribute)


def _withdraw(proxy: _Proxy) -> None:
    if sys.modules.get(proxy.__name__) is proxy:
        del sys.modules[proxy.__name__]


def _needs_serializers() -> bool:
    return any(name in sys.modules for name in SERIALIZED)


def _load_ray_internals() -> ModuleType:
    """Loads `ray_internals` by its path, because the package may not be importable in Ray's agents."""
    spec: Any = spec_from_file_location("ray_internals", os.path.join(os.path.dirname(__file__), "ray_internals.py"))
    module = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


if __name__ == "__main__":
    launch(*sys.argv[1:])
