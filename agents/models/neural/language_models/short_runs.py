"""The settings with which a transformers model plays a short run, if it is itself the kind of a player."""

from collections.abc import Mapping
from typing import Any, final

from .....games import PlayerSpec
from .....games.model_traits import ModelTags
from .....games.specs.recommendation import Options
from .....topology._support.values.mappings import without
from ...describing.description import COSTLY_ROWS
from .language import LanguageModel, fine_tuning_options

_BATCH = 16

_BYTES_PER_MOVE = 64_000
"""The size of all rows on which a move trains, so that its cost does not grow with the length of the texts."""

_FEWEST_STEPS, _MOST_STEPS = 10, 50


def _training_options(spec: PlayerSpec, options: Mapping[str, Any], rows: int) -> Options:
    """Returns the options that are not given. The sampler `cumulative` is chosen because it is faster on a CPU."""
    steps = _BYTES_PER_MOVE // (_BATCH * spec.variables.variables[0].size)
    derived: dict[str, Any] = {"steps": min(max(steps, _FEWEST_STEPS), _MOST_STEPS), "batch": _BATCH}
    if not options.get("generation"):
        derived["sampler"] = "cumulative"
    return without(derived, *options) | fine_tuning_options(spec, options, rows)


@final
class ShortRunLanguageModel(LanguageModel):
    """A `LanguageModel` whose steps, moves and messages are derived. The kind `causal-lm` derives none of them."""

    model_tags = ModelTags(large=True, few_exchanges=True, implied_options=_training_options, most_rows=COSTLY_ROWS)
