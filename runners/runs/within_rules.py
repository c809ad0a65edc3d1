"""Keeps the declared rules of a table in the output of models that do not know them, by rejection sampling."""

from collections.abc import Callable, Iterable

import numpy as np

from ...agents import GenerativeModel, TreeModel
from ...games import Batch
from ...games.data.errors import abridged
from ...games.data.tables.declared_rules import breaks_rules, rules_of
from .synthetic import GenerationError

_AT_ONCE, _RAREST = 10_000, 1e-3
"""The batch size of rejection sampling, and the smallest acceptance rate at which it continues."""


def rows_within_rules(draw: Callable[[int], Batch], n: int, player: str) -> Batch:
    """Returns n rows from `draw` that keep the declared rules of their variables.

    Raises:
        GenerationError: such rows are too rare.
    """
    drawn = draw(n)
    if not (broken := breaks_rules(drawn)).any():
        return drawn
    parts, tried = [drawn.select(np.flatnonzero(~broken))], n
    while (found := sum(map(len, parts))) < n:
        if found + 2 < _RAREST * tried:
            raise GenerationError(
                f"{found:,} of {tried:,} rows of player {player} keep the declared rules, expected at least "
                f"{_RAREST:.1%}; ask for other rows, or play with model.kind=trees, which generates only such rows"
            )
        drawn = draw(_AT_ONCE)
        parts.append(drawn.select(np.flatnonzero(~breaks_rules(drawn))))
        tried += _AT_ONCE
    return Batch.concatenate(parts).select(slice(n))


def rule_notes(models: Iterable[GenerativeModel]) -> list[str]:
    """Returns notes on the declared rules that are kept only by rejection, or not at all."""
    notes = []
    for model in models:
        rules = rules_of(model.space)
        if rules and not isinstance(model, TreeModel):
            notes.append(
                "rows that broke a declared rule were drawn again, so values that many rules restrict are rarer than "
                "in the model; model.kind=trees keeps the rules without that"
            )
        if rules.skipped:
            skipped = abridged([repr(text) for text in dict.fromkeys(rules.skipped)], 3)
            notes.append(f"the model generates no missing values, so its rows may break {skipped}")
    return list(dict.fromkeys(notes))
