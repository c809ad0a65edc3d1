"""The description of the table model, with the options that it recommends."""

from ....games.model_traits import ModelTags
from ....games.personal import Personal
from ..describing.description import Cost, Description, Options, Recommendation
from ..describing.summary import GameSummary, prior_under_skew

_EFFECT_SCALE = 2.5
"""Each hop redraws the labels from a logistic regression, so its regularisation adds up for distant classes."""

_MESSAGE_FACTOR = 2
"""The factor on the size of messages, because a predictor learns from the rows of the last messages alone."""


def _recommend(game: GameSummary) -> Recommendation:
    """Recommends clusters, passing received rows on, a personal predictor, and a prior under label skew."""
    passes_on: Options = {"resample": True} if game.may_resample else {}
    if game.uses_recipe and game.is_built_in:
        return Recommendation(options=_target(game) | passes_on)
    if game.has_budget:
        return Recommendation()
    # A personal copy of the trees would inherit the options, but its prior should stay the player's own.
    has_copy = any(isinstance(spec.personal, Personal) and spec.personal.like_generator for spec in game.players)
    options: Options = {}
    if not has_copy and "label" not in game.given:
        if (prior := prior_under_skew(game.everyone)) is not None:
            options |= {"prior": prior, "effect_scale": _EFFECT_SCALE}
        # Another scale asks for the regression, which clusters replace.
        if game.is_built_in and game.given.get("effect_scale", _EFFECT_SCALE) == _EFFECT_SCALE:
            options["clusters"] = True
        if game.is_built_in:
            options |= passes_on
    if not game.is_built_in:
        return Recommendation(options=options)
    return Recommendation(options=options, message_factor=_MESSAGE_FACTOR, wants_predictor=True)


DESCRIPTION = Description(
    tags=ModelTags(label=True, gaps=True, privacy="release", refits=True, few_exchanges=True),
    cost=Cost(start=0.25, value=6e-7, libraries=("sklearn",)),
    recommend=_recommend,
    passes_rows_on=True,
    keeps_rules=True,
    gaussian_release=True,
)


def _target(game: GameSummary) -> Options:
    """Returns the option that names the numeric target of all players, if they have one."""
    target, *others = game.targets
    return {} if others or target is None else {"target": target}
