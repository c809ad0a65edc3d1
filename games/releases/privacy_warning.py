"""The warnings that a privacy budget leaves little of the players' rows."""

from collections.abc import Hashable, Iterator, Mapping
from typing import Any

import numpy as np

from ...topology._support.ignored import warn_caller
from ..player_spec import PlayerSpec
from ..privacy import PrivacyWarning, clipped_rows, row_bound, rows_needed


def warn_of_privacy(specs: Mapping[Any, PlayerSpec], needed_by_releases: Mapping[Any, int] | None = None) -> None:
    """Issues a `PrivacyWarning` if players have too few rows for their budgets, and one if rows are clipped.

    The number of clipped rows is private, so it is shown to the owner and never stored. Rows in another process are not
    checked for clipping.

    Arguments:
        needed_by_releases: the rows that a player needs, for those whose release spends the budget.
    """
    private = {player: spec for player, spec in specs.items() if spec.private is not None}
    of_releases = needed_by_releases or {}
    of_models = {player: _rows_needed(spec) for player, spec in private.items() if player not in of_releases}
    messages = (
        _too_few_rows(private, of_releases, "whose own rows are therefore not released"),
        _too_few_rows(private, of_models, "whose messages then mislead others"),
        *_clipping(private),
    )
    for message in filter(None, messages):
        warn_caller(message, PrivacyWarning)


def _too_few_rows(specs: Mapping[Any, PlayerSpec], needed: Mapping[Any, int], consequence: str) -> str | None:
    """Returns the warning for the players that have fewer rows than they need, or None if there are none."""
    few = {player: rows for player, rows in needed.items() if specs[player].rows < rows}
    if not few:
        return None
    first = next(iter(few))
    who = f"player {specs[first].owner or first}" if len(few) == 1 else f"{len(few):,} players"
    return (
        f"privacy noise exceeds the signal of {who} with fewer than {max(few.values()):,} rows, {consequence}; "
        "add rows, leave such players out, or raise privacy.epsilon"
    )


def _rows_needed(spec: PlayerSpec) -> int:
    if spec.traits is not None:
        return spec.traits.rows_needed
    assert spec.family is not None
    assert spec.private is not None
    return rows_needed(spec.private, spec.family.size)


def _clipping(specs: Mapping[Hashable, PlayerSpec]) -> Iterator[str]:
    counts = np.zeros(2, np.int64)
    for spec in specs.values():
        if spec.model is None and spec.family is not None and spec.private is not None and spec.parts:
            counts += clipped_rows(spec.family, spec.parts[0], row_bound(spec.family, spec.private)), spec.rows
    if counts[0]:
        yield (
            f"the statistics of {counts[0]:,} of {counts[1]:,} private rows exceed privacy.clip and are scaled down to "
            "it; a larger privacy.clip has less bias and more noise"
        )
