"""Names the classes, the columns and the players that releases have left out."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...agents.releases.omissions import Omissions
from ...games import Game, PlayerSpec
from ...topology._support.phrases import first_names
from ...topology._support.values.mappings import by_key
from ..evaluation.player_outcome import PlayerOutcome

_MOST_NAMED = 3
"""The number of players, of classes or columns, and of clauses that an answer lists."""

_SINGULAR = {"classes": "class", "columns": "column"}


def named_omissions(game: Game, players: Sequence[PlayerOutcome]) -> list[dict[str, Any]]:
    """Returns the entry `left_out` of the section `stages`, with the user's names."""
    entries = []
    for player in players:
        if (omissions := player._omissions) is not None:
            names = player.class_names
            entries.append(
                {
                    "player": player.title,
                    "everything": omissions.everything,
                    "classes": [names[c] if c < len(names) else str(c) for c in omissions.classes],
                    "columns": list(_column_names(game.specs[player.player], omissions)),
                }
            )
    return entries


def omissions_text(entries: Sequence[Mapping[str, Any]]) -> str:
    """Returns the line `left out` of an answer, which is empty without entries.

    >>> rare = {"everything": False, "classes": ["ill"], "columns": []}
    >>> omissions_text([{"player": "Aden", **rare}, {"player": "Bern", **rare}])
    "class 'ill' at Aden, Bern (too few rows to describe)"
    """
    clauses = []
    if silent := [entry["player"] for entry in entries if entry["everything"]]:
        clauses.append(f"all rows of {first_names(silent, _MOST_NAMED)}")
    for key, singular in _SINGULAR.items():
        players_of = by_key((name, entry["player"]) for entry in entries for name in entry[key])
        names_of = by_key((tuple(players), repr(name)) for name, players in players_of.items())
        groups = sorted(names_of.items(), key=lambda group: -len(group[0]))
        for players, names in groups[:_MOST_NAMED]:
            noun = singular if len(names) == 1 else key
            clauses.append(f"{noun} {first_names(names, _MOST_NAMED)} at {first_names(players, _MOST_NAMED)}")
        if len(groups) > _MOST_NAMED:
            clauses.append(f"further {key} in stages.left_out of the summary")
    return f"{'; '.join(clauses)} (too few rows to describe)" if clauses else ""


def _column_names(spec: PlayerSpec, omissions: Omissions) -> Iterator[str]:
    """Yields the names that the columns have in the user's table, or else in a table of generated rows."""
    in_table = {column.variable: column.name for column in spec.columns}
    for name in omissions.variables:
        yield in_table.get(name, name)
    for name, positions in omissions.columns.items():
        for position in positions:
            yield f"{name} {position}"
