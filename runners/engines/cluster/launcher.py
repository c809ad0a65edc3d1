"""A stand-alone script that runs a worker or an agent of Ray without importing libraries that it does not use.

Every process of Ray imports libraries for HTTP, YAML and JSON schemas, and every worker imports pydantic and pyarrow.
That is about a third of the start of a small player. Here, each library is imported when it is first needed.
"""

import contextlib
import gc
import os
import runpy
import sys
from collections.abc import Iterable, Iterator
from importlib import import_module
from types import ModuleType
from typing import Any, final

METRICS_AGENT = os.path.join("dashboard", "agent.py")

SCRIPTS = (
    os.path.join("_private", "workers", "default_worker.py"),
    os.path.join("_private", "runtime_env", "agent", "main.py"),
    METRICS_AGENT,
)
"""The scripts that a node of Ray runs, relative to Ray's folder."""

DEFERRED = ("jsonschema", "requests", "yaml")
"""The libraries that `import ray` imports but does not use."""

SERIALIZED = ("pyarrow", "pydantic", "starlette")
"""The libraries that Ray imports in order to register serializers for their classes."""


def launch(script: str, *arguments: str) -> None:
    """Runs one of Ray's scripts as `python script arguments` would."""
    sys.argv = [script, *arguments]
    if not sys.flags.safe_path:
        sys.path[0] = os.path.dirname(script)
    gc.disable()  # Imports create many objects and almost no garbage.
    with deferred(DEFERRED):
        from ray._private import utils

        import_module("ray._common.usage.usage_lib")  # A worker imports this when it connects.
    # The driver leaves this check to the agent, which needs the libraries that the check imports.
    if script.endswith(METRICS_AGENT) and utils.get_dashboard_dependency_error() is not None:
        sys.argv.append("--minimal")
    _defer_serializers()
    gc.freeze()
    gc.enable()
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


def _defer_serializers() -> None:
    """Makes Ray register its serializers for other libraries only once one of these libraries has been imported."""
    module: Any = import_module("ray._private.serialization")
    addons, context_class = module.serialization_addons, module.SerializationContext
    register, serialize = addons.apply, context_class.serialize

    def register_if_needed(context: Any) -> None:
        if any(name in sys.modules for name in SERIALIZED):
            register(context)
            addons.apply, context_class.serialize = register, serialize

    def register_and_serialize(context: Any, *arguments: Any, **options: Any) -> Any:
        register_if_needed(context)
        return serialize(context, *arguments, **options)

    addons.apply, context_class.serialize = register_if_needed, register_and_serialize


if __name__ == "__main__":
    launch(*sys.argv[1:])
