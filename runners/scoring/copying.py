"""Detects generated rows of a table that are copies of private rows."""

from collections.abc import Hashable, Sequence
from functools import lru_cache

from ...agents.metrics.finishing import CopySearch
from ...agents.metrics.scoring.copies import own_copies, relayed_copies
from ...games import Game
from ...games.game import title_of
from ...games.metadata.columns import Column
from ...topology._support.notes import Note
from ..engines.observation import Observation
from ..evaluation.copied_rows import Copied, Copying, Searches

_LEVEL = 0.01
"""The significance level of the test for copied rows, over all players of a run.

It bounds the probability of a false warning if the generated rows do not depend on which rows were held out.
"""


def copied_players(
    game: Game, columns: Sequence[Column], last: Observation, first: Searches, owners: Sequence[Hashable]
) -> Copying:
    """Tests whether generated rows equal training rows more often than they equal held-out rows.

    Rows are compared after rounding to the decimals of each column. A row with missing values is compared on its other
    columns. Each player's private rows are searched for in three sets: the rows that the player generated at the start,
    the rows that it generated at the end, and the final rows of all other players. Other players are included because
    they may pass copies on; this search needs the private rows in the driver. Each search is evaluated by Fisher's
    exact test, with Bonferroni's correction.

    Arguments:
        game: the game that was played.
        columns: its `searched_columns`.
        last: the last observation of the run.
        first: the searches before the first move, which cover the models of the first messages.
        owners: the players that have private rows.

    Returns:
        The players whose rows are copied and the players that were not checked.
    """
    final = searches_in(game, columns, last, first=False)
    searches = {p: [*first.get(p, ()), *final.get(p, ())] for p in owners if p in first or p in final}
    here = {player: game.specs[player] for player in searches if game.specs[player].parts}
    generated = {player: rows for player, rows in last.samples.items() if rows}
    for player, search in relayed_copies(columns, here, generated):
        searches[player].append(search)

    tests = sum(search.counts is not None for own in searches.values() for search in own)
    flagged = [_copied(game, player, own, tests) for player, own in searches.items() if own]
    return Copying(tuple(filter(None, flagged)), tuple(player for player in owners if not searches.get(player)))


def searches_in(game: Game, columns: Sequence[Column], observed: Observation, *, first: bool) -> Searches:
    """Returns the searches of each player among its own generated rows.

    The built-in engines have made them in place. The rows of a user's engine are searched here.
    """
    searches = {player: found.copies for player, found in observed._findings.items() if found.copies is not None}
    for player, rows in observed.samples.items():
        if rows and player not in searches and game.specs[player].parts:
            searches[player] = own_copies(columns, game.specs[player], rows, first=first)
    return searches


def _copied(game: Game, player: Hashable, searches: Sequence[CopySearch], tests: int) -> Copied | None:
    """Returns the strongest evidence of a player's searches, or None unless it is significant among so many tests."""
    strongest = min(searches, key=lambda one: (_fisher_p(*one.counts) if one.counts else 0.0, one[1:]))
    p = None if strongest.counts is None else tests * _fisher_p(*strongest.counts)
    if p is None:
        remedy = "leave this player out or give it a privacy budget"
    elif p < _LEVEL:
        remedy = "use a model that smooths more or a privacy budget"
    else:
        return None
    sentence = f"private rows of player {title_of(game.graph, player)} are copied: {strongest.evidence}"
    warning = Note(sentence, "; ", f"do not share the generated rows as synthetic data, and {remedy}")
    return Copied(player, strongest.share, strongest.baseline, p, warning)


@lru_cache
def _fisher_p(hits: int, m: int, chance: int, n: int) -> float:
    """Returns the one-sided p-value of Fisher's exact test that the share `hits` / m exceeds `chance` / n.

    `hits` is the number of matches among m tested rows, and `chance` is the number of matches among n control rows.
    """
    if not hits:
        return 1.0
    from scipy.stats import hypergeom  # The import is slow, and many runs have no match.

    return float(hypergeom.sf(hits - 1, m + n, hits + chance, m))
