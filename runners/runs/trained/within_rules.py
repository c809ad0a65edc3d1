"""Keeps the declared rules of a table in the output of models that do not know them."""

from collections.abc import Callable, Collection, Iterable

import numpy as np

from ....agents import GenerativeModel
from ....games import Batch
from ....games.data.errors import abridged
from ....games.data.preprocessing.schemas.allowed import mended
from ....games.data.preprocessing.schemas.declared_rules import breaks_rules, rules_of
from ....games.metadata.grid import Grid
from ....games.model_traits import tags_of
from .synthetic import GenerationError

_AT_ONCE, _RAREST = 2_000, 1e-3
"""The batch size of rejection sampling, and the smallest acceptance rate at which it continues."""


def rows_within_rules(
    draw: Callable[[int], Batch], n: int, given: Collection[str], player: str, rng: np.random.Generator
) -> Batch:
    """Returns n rows from `draw` that keep the declared rules of their variables.

    A row that breaks a rule is mended, and is drawn again only if that fails. Rejection alone would remove nearly all
    rows that many rules apply to, such as children. The variables `given` do not change.

    Raises:
        GenerationError: such rows are too rare.
    """
    parts = [_valid(draw(n), given, rng)]
    tried = n
    while (found := sum(map(len, parts))) < n:
        if found + 2 < _RAREST * tried:
            raise GenerationError(
                f"{found:,} of {tried:,} rows of player {player} keep the declared rules, expected at least "
                f"{_RAREST:.1%}; ask for other rows, or check that the rules do not contradict each other"
            )
        parts.append(_valid(draw(_AT_ONCE), given, rng))
        tried += _AT_ONCE
    return parts[0] if len(parts) == 1 else Batch.concatenate(parts).select(slice(n))


def rule_notes(models: Iterable[GenerativeModel]) -> list[str]:
    """Returns notes on the declared rules that are kept only by mending rows, or not at all."""
    notes = []
    for model in models:
        rules = rules_of(model.space)
        if rules and not tags_of(type(model)).keeps_rules:
            notes.append(
                "the model does not know the declared rules, so rows that broke one were mended, which shifts the "
                "frequencies of values; the default model of tables learns within the rules"
            )
        if rules.skipped:
            skipped = abridged([repr(text) for text in dict.fromkeys(rules.skipped)], 3)
            notes.append(f"the model generates no missing values, so its rows may break {skipped}")
    return list(dict.fromkeys(notes))


def _valid(batch: Batch, given: Collection[str], rng: np.random.Generator) -> Batch:
    """Returns the rows of a batch after mending, without those that still break a rule."""
    if not breaks_rules(batch).any():
        return batch
    grid = Grid(batch.space)
    rules = rules_of(batch.space)
    rank = np.argsort(np.argsort(-rules.partners(), kind="stable")) + 1
    rank *= [f.variable.name not in given and (f.gap is None or f.gap.name not in given) for f in grid.fields]
    batch = grid.batch(mended(rules, grid.cells([batch]), rank, rng))
    return batch.select(np.flatnonzero(~breaks_rules(batch)))
