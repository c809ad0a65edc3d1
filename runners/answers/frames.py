"""The tables `scores` and `sources` of a run."""

import math
from collections.abc import Iterator, Mapping
from typing import Any

from ...agents.metrics.gains import LOSSES
from ...topology._support.ignored import warn_caller
from ..evaluation.player_outcome import titles_in
from .building import Players
from .content import Answer

SCORE_COLUMNS = ["player", "population", "metric", "score", "alone", "gain", "verdict"]


def score_rows(answer: Answer, players: Players) -> Iterator[tuple[Any, ...]]:
    """Yields the `SCORE_COLUMNS` of each score in the answer. A positive gain is always an improvement."""
    sites = titles_in(players)
    for one in answer.scores:
        population = "own" if one.rows == "held_out" else "all"
        sign = -1 if one.metric in LOSSES else 1
        pairs = {player: (scores["played"], scores.get("alone", math.nan)) for player, scores in one.scores.items()}
        pairs |= {player: (played, math.nan) for player, played in one.unpaired.items()}
        for player, (played, alone) in pairs.items():
            yield sites[player], population, one.metric, played, alone, sign * (played - alone), one.verdict(player)


def sources_frame(columns: Mapping[str, Any] | None, note: str | None) -> Any:
    """Returns the columns as a pandas frame. Without any, the frame is empty, and a warning gives the `note`."""
    import pandas as pd

    if columns is None:
        warn_caller(note or "this run has no shares of the sites' data, which need black-box models", UserWarning)
    return pd.DataFrame(columns, columns=["time", "player", "source", "share", "predicted"])
