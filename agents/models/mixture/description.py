"""The tags of the low-rank mixture, with the options that it recommends."""

from dataclasses import replace

from ....games import PlayerSpec
from ....games.exchange.forwarding import PartCodec
from ....games.model_traits import ModelTags
from ....games.privacy import noise_multiplier
from ....games.specs.recommendation import Cost, Options, Recommendation
from ....games.specs.rows import variable_patterns
from ..describing.description import GameSummary, class_count
from .class_rows import FEWEST_CLUSTERED, MAX_CLUSTERS
from .parts import has_parts, mixture_parts, read_mixture

_CLUSTERS = 10
"""The number of clusters that the private rows of the largest player should fill."""

_FEWEST_ROWS_PER_CLUSTER = 60
_MOST_ROWS_PER_CLUSTER = 300

_MODEL_BYTES = 700_000_000
"""The memory that the clusters of all players should fit into."""

_BYTES_PER_VALUE = 100
"""The approximate size of a cluster, for each value of a row."""

_LOWEST_LIMIT = 8
"""The number of clusters per class that is allowed in a game of any size."""


def _recommend(game: GameSummary) -> Recommendation:
    """Recommends a shared covariance, and as many clusters as the rows fill and the memory holds."""
    if not game.is_built_in:
        return Recommendation()
    if game.uses_recipe:  # Each player then passes the releases of the others on as faithfully as possible.
        options = _capacity(game) if any(map(_may_have_clusters, game.everyone)) else {"max_clusters": 1}
        return replace(_with_shared_covariance(game, options), passes_on=True)
    # The few factors of the clusters alone would lose most of the correlations of a numeric target.
    if game.has_budget or not (_have_one_array(game) or any(game.targets)):
        is_protected = all(spec.release_kind == "protected" for spec in game.players)
        # Only the mixture can carry labels from some of a player's rows to those with other variables.
        has_one_pattern = all(len(variable_patterns(spec)) <= 1 for spec in game.players)
        return Recommendation(wants_predictor=is_protected and has_one_pattern)
    if _shares_covariance(game):
        if all(spec.release_kind in ("real", "public") for spec in game.players):
            return _with_shared_covariance(game, _capacity(game))
        # The generator knows the private rows only with noise. A predictor learns from them as they are.
        return replace(_with_shared_covariance(game, _capacity(game)), passes_on=True, wants_predictor=True)
    return Recommendation(options=_capacity(game) if _cluster_limit(game) < MAX_CLUSTERS else {})


TAGS = ModelTags(
    label=True,
    multimodal=True,
    needs_informed_rows=True,
    anew=True,
    few_exchanges=True,
    release="protected",
    options_by_release={"protected": {"common_spread": True}, "budget": {"common_spread": True}},
    modality="arrays",
    parts=PartCodec(split=mixture_parts, read=read_mixture, supports=has_parts),
    recommend=_recommend,
    cost=Cost(start=0.45, row=3e-5, value=1e-7),  # More rows make more clusters.
)


def _with_shared_covariance(game: GameSummary, options: Options) -> Recommendation:
    """Adds the shared covariance. Without it, standardising would amplify the grain of independent residuals."""
    options = {"covariance": "shared", **options}
    return Recommendation(options=options, standardise=_shares_covariance(game), nearby_suffices=True)


def _shares_covariance(game: GameSummary) -> bool:
    return bool(game.given.get("covariance", "shared") == "shared")


def _capacity(game: GameSummary) -> Options:
    """Returns the options `rows_per_cluster` and `max_clusters`.

    With the general defaults, small players would have one cluster per class, and many players would fill the memory.
    """
    rows = max(spec.rows for spec in game.everyone) // _CLUSTERS
    options = {"rows_per_cluster": min(max(rows, _FEWEST_ROWS_PER_CLUSTER), _MOST_ROWS_PER_CLUSTER)}
    if (limit := _cluster_limit(game)) < MAX_CLUSTERS:
        options["max_clusters"] = limit
    return options


def _cluster_limit(game: GameSummary) -> int:
    values = sum(class_count(spec) * sum(variable.size for variable in spec.variables) for spec in game.everyone)
    return max(_MODEL_BYTES // (_BYTES_PER_VALUE * values), _LOWEST_LIMIT)


def _have_one_array(game: GameSummary) -> bool:
    """Returns whether all players model the same array, and nothing else but the label."""
    spaces = [spec.variables for spec in game.players]
    variables = {(v.name, v.shape) for space in spaces for v in space if v.name not in space.labels}
    return len(variables) == 1 and all(shape for _, shape in variables)


def _may_have_clusters(spec: PlayerSpec) -> bool:
    if spec.private is None:
        return spec.rows > 0
    return spec.rows >= FEWEST_CLUSTERED * noise_multiplier(spec.private.epsilon, spec.private.delta)
