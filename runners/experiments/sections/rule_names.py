"""The types of the keys `reading_rules`."""

from enum import StrEnum
from functools import partial
from typing import Annotated

from pydantic import AfterValidator

from ....games.data.reading_rules import DataRule
from ....topology._support.names import require_name


def names_of(rules: type[StrEnum]) -> list[str]:
    """Returns the names of all rules of one kind, in alphabetical order."""
    return sorted(rule.value for rule in rules)


def _checked(rules: type[StrEnum], names: list[str]) -> list[str]:
    """Refuses unknown names, and sorts the others so that experiments with the same rules are equal."""
    known = names_of(rules)
    return sorted({require_name("reading rule", name, known) for name in names})


DataRuleNames = Annotated[list[str], AfterValidator(partial(_checked, DataRule))]
