"""The type of the keys that name an input file."""

from collections.abc import Callable
from pathlib import Path
from typing import Annotated, Any

from pydantic import GetPydanticSchema, WrapValidator

from ....topology._support.input_files import Given, InputFile


def _keep_object(value: Any, validate: Callable[[Any], Any]) -> Any:
    return value if isinstance(value, Given) else validate(value)


InputPath = Annotated[InputFile, GetPydanticSchema(lambda _, schema_of: schema_of(Path)), WrapValidator(_keep_object)]
"""A path, or a Python object in its place, which is written out as its name."""

InputName = Annotated[str, WrapValidator(_keep_object)]
"""The same for a key that also takes names, which remain strings."""
