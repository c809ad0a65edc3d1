"""The base class of sections."""

import json
from functools import cache
from typing import Annotated, Any

from pydantic import (
    AfterValidator,
    BaseModel,
    ConfigDict,
)


class ExperimentError(ValueError):
    """An experiment file or a `--set` override is invalid.

    Unlike `GameError`, this error is raised for individual keys, before a game exists.
    """


class Section(BaseModel):
    """An immutable section of an experiment file, which rejects unknown keys."""

    model_config = ConfigDict(
        extra="forbid",
        frozen=True,
        validate_default=True,
        coerce_numbers_to_str=True,
        ser_json_inf_nan="constants",  # an infinite epsilon in a variant or a list must not come back as null
    )


def given(section: Any) -> dict[str, Any]:
    """Returns the keys of a section whose values differ from their defaults, with these values."""
    defaults = _defaults(section.__class__)
    return {key: getattr(section, key) for key, default in defaults.items() if getattr(section, key) != default}


@cache
def _defaults(kind: type) -> dict[str, Any]:
    """Returns the defaults of a class of sections. They are cached because pydantic is slow to build them."""
    if issubclass(kind, BaseModel):
        return {key: field.get_default(call_default_factory=True) for key, field in kind.model_fields.items()}
    return vars(kind())


ColumnRoles = Annotated[dict[str, Any], AfterValidator(lambda roles: json.loads(json.dumps(roles, default=str)))]
"""The roles of a file's columns; see `topology.read_graph`. Keys become text, as they are in a stored experiment."""
