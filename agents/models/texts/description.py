"""The tags of the generator of texts, with the settings that it recommends."""

import numpy as np

from ....games.model_traits import ModelTags
from ....games.specs.recommendation import Cost, Recommendation
from ..describing.description import GameSummary

_FOR_STAND_INS = {"order": 6, "smoothing": 16.0, "most_received": 1500}
"""The options for synthetic texts. They may be copied, and their counts overstate the evidence."""


def _recommend(game: GameSummary) -> Recommendation:
    """Makes samples up to four times smaller for more than ten players, because padded rows take much memory."""
    return Recommendation(message_factor=float(np.clip(10 / len(game.everyone), 0.25, 1)))


TAGS = ModelTags(
    label=True,
    refits=True,
    few_exchanges=True,
    modality="texts",
    release="protected",
    options_by_release={"protected": _FOR_STAND_INS, "budget": _FOR_STAND_INS},
    recommend=_recommend,
    cost=Cost(start=1.0, move=0.1, value=5e-7),
)
