"""Loads the plug-ins that a section names."""

from collections.abc import Mapping
from typing import Any

from ....topology._support.plugins import load_plugin
from .section import ExperimentError


def plugin_at(key: str, role: str, kind: Any, known: Mapping[str, Any], options: Mapping[str, Any]) -> Any:
    """Loads a plug-in as `load_plugin` does. Errors name the experiment key `key`, under which the options stand."""
    given = {"kind": kind, "options": options} if isinstance(kind, str) else kind
    try:
        return load_plugin(role, given, known, options=options, key=key)
    except TypeError as error:
        raise ExperimentError(f"{key} has options that cannot be used: {error}") from error
