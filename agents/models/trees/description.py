"""The tags of the tree model, with the settings that it recommends."""

from ....games.model_traits import ModelTags
from ....games.personal import Personal
from ....games.specs.recommendation import Cost, Options, Recommendation
from ..describing.description import GameSummary, prior_under_skew

_EFFECT_SCALE = 2.5
"""Each hop redraws the labels from a logistic regression, so its regularisation adds up for distant classes."""

_MESSAGE_FACTOR = 2
"""The factor on the size of messages, because a predictor learns from the rows of the last messages alone."""


def _recommend(game: GameSummary) -> Recommendation:
    """Recommends clusters, passing rows on, a personal predictor, and a prior under label skew."""
    if game.uses_recipe and game.is_built_in:
        return Recommendation(passes_on=True)
    if game.has_budget:
        return Recommendation()
    # A personal copy of the trees would inherit the options, but its prior should stay the player's own.
    has_copy = any(isinstance(spec.personal, Personal) and spec.personal.like_generator for spec in game.players)
    is_open = not has_copy and "label" not in game.given
    options: Options = {}
    if is_open and (prior := prior_under_skew(game.everyone)) is not None:
        options |= {"prior": prior, "effect_scale": _EFFECT_SCALE}
    if not game.is_built_in:
        return Recommendation(options=options)
    # Another scale asks for the regression, which clusters replace.
    if is_open and game.given.get("effect_scale", _EFFECT_SCALE) == _EFFECT_SCALE:
        options["clusters"] = True
    return Recommendation(options=options, passes_on=is_open, message_factor=_MESSAGE_FACTOR, wants_predictor=True)


TAGS = ModelTags(
    label=True,
    gaps=True,
    refits=True,
    few_exchanges=True,
    modality="table",
    release="protected",
    options_by_release={"protected": {"rules": "approximate"}, "budget": {"rules": "declared"}},
    keeps_rules=True,
    recommend=_recommend,
    cost=Cost(start=0.25, value=6e-7, libraries=("sklearn",)),
)
