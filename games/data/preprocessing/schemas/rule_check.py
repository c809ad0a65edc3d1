"""Attaches the rules of a schema to the variables of a table, and checks the table's rows against them."""

import numpy as np
from numpy.typing import NDArray

from ....metadata.columns import resolution
from ....metadata.grid import EMPTY, PRESENT, Cells, Field
from ....variables.variable import Variable
from ...errors import DatasetOptionError
from ...values import Values
from ..columns.columns import Table
from .allowed import satisfiable
from .declared_rules import DeclaredRules, with_rules
from .schema import Schema


def add_rules(variables: list[Values], schema: Schema, table: Table) -> list[str]:
    """Attaches the schema's rules to `variables` in place, and returns a note for each rule that rows break.

    Raises:
        DatasetOptionError: the rules contradict each other.
    """
    declared = {table.find(name): one for name, one in schema.columns.items()}
    fields, ruled = [], []
    for k, part in enumerate(variables):
        if (one := declared.get(part.variable.name)) is not None:
            variable = with_rules(part.variable, one.column, resolution(one.column), schema.clauses)
            variables[k] = part._replace(variable=variable)
            gap = Variable("gap", "categorical", categories=EMPTY + 1) if one.fill is None else None
            fields.append(Field(variable, gap))
            ruled.append(part)
    if not (rules := DeclaredRules(fields)):
        return []
    if not satisfiable(rules):
        raise DatasetOptionError("no row can keep all rules of the schema; correct those that contradict each other")
    values = np.stack([part.values for part in ruled], axis=1).astype(np.float64)
    states = np.where(np.stack([part.missing for part in ruled], axis=1), EMPTY, PRESENT)
    broken: dict[str, NDArray[np.bool_]] = {}
    for clause, rows in zip(rules.clauses, rules.broken(Cells(values, states)), strict=True):
        broken[clause.text] = broken.get(clause.text, rows) | rows
    return [
        f"the rule {text!r} is broken in {rows.sum():,} of {len(rows):,} rows, first in "
        f"{table.place(int(rows.argmax()))}; models learn from these rows as they are"
        for text, rows in broken.items()
        if rows.any()
    ]
