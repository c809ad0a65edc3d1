"""The types of the rows of a study's tables."""

from collections.abc import Mapping, Sequence
from typing import Any, TypeAlias

Rows = list[dict[str, Any]]
"""The rows of a table, each with its values by column."""

ReadOnlyRows: TypeAlias = Sequence[Mapping[str, Any]]
"""Rows that a function only reads, such as trials, settings or players. Each has its values by column."""
