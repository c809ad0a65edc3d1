"""The description of the table model, with the options that it recommends."""

from ....games.model_traits import ModelTags
from ....games.personal import Personal
from ..describing.description import Cost, Description, Options, Recommendation
from ..describing.summary import GameSummary, prior_under_skew

_EFFECT_SCALE = 2.5
"""Each hop redraws the labels from a logistic regression, so its regularisation adds up for distant classes."""

_MESSAGE_FACTOR = 2
"""The factor on the size of messages by default, where a predictor learns from the rows of the last messages alone."""


def _recommend(game: GameSummary) -> Recommendation:
    """Recommends a prior under label skew. As the default, the trees also get clusters and pass received rows on."""
    if game.uses_recipe and game.is_built_in:
        return Recommendation(options=_target(game) | ({"resample": True} if game.may_resample else {}))
    if game.has_budget:
        return Recommendation()
    if not game.is_default:
        return Recommendation(options=_options(game))
    return Recommendation(options=_options(game), message_factor=_MESSAGE_FACTOR, wants_predictor=True)


DESCRIPTION = Description(
    tags=ModelTags(label=True, gaps=True, privacy="release", refits=True, few_exchanges=True),
    cost=Cost(start=0.25, value=6e-7, libraries=("sklearn",)),
    recommend=_recommend,
    disclosures={
        "clusters": "messages of the default trees can reveal more about private rows than those of plain trees; "
        "set model.kind=trees for plain ones, or privacy.epsilon to bound the leak"
    },
    passes_rows_on=True,
    keeps_rules=True,
    gaussian_release=True,
)


def _options(game: GameSummary) -> Options:
    """Returns the options of a game without a privacy budget."""
    # A personal copy of the trees would inherit the options, but its prior should stay the player's own.
    has_copy = any(isinstance(spec.personal, Personal) and spec.personal.like_generator for spec in game.players)
    if has_copy or "label" in game.given:
        return {}
    options: Options = {}
    if (prior := prior_under_skew(game.everyone)) is not None:
        options |= {"prior": prior, "effect_scale": _EFFECT_SCALE}
    if game.is_default and "effect_scale" not in game.given:  # It asks for the regression, which clusters replace.
        options["clusters"] = True
    if game.is_default and game.may_resample:
        options |= {"resample": True, **_target(game)}
    return options


def _target(game: GameSummary) -> Options:
    """Returns the option that names the numeric target of all players, if they have one."""
    target, *others = game.targets
    return {} if others or target is None else {"target": target}
