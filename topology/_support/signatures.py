"""Reads the parameters of functions and classes."""

import inspect
from annotationlib import Format
from collections.abc import Callable, Mapping
from typing import Any


def parameters_of(function: Callable[..., Any]) -> Mapping[str, inspect.Parameter]:
    """Returns the parameters by name, even if their annotations name types that only a type checker imports."""
    return inspect.signature(function, annotation_format=Format.FORWARDREF).parameters
