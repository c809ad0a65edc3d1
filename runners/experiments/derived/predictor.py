"""The personal model that an experiment gets if it names none."""

from collections.abc import Hashable, Mapping
from typing import Any, NamedTuple

from ....games import PlayerSpec
from ....games.exchange.settings import merges_parameters
from ....games.personal import ENSEMBLE
from ....games.player_spec import row_spaces
from ..experiment import Experiment, left_out
from ..left_out import DEFAULT_TREES
from ..sections.data.summaries import target_of
from ..sections.model.entries import has_own_kinds
from ..sections.player_names import by_player
from .mixed_kinds import default_players, without_own_kinds
from .recipe import recipe_ensemble_options, recipe_predictor
from .table_options import has_default_trees, prior_under_skew


class Predictor(NamedTuple):
    """A derived personal model.

    Arguments:
        kind, curve: the keys of `model.personal`.
        label: the variable that it predicts, or None.
        players: the players that get it.
        unlabelled: the players that get none, because their own generators, and so their rows, lack the label.
    """

    kind: str
    label: str | None
    players: frozenset[Hashable]
    unlabelled: tuple[Hashable, ...] = ()
    curve: bool = False


def derived_predictor(experiment: Experiment, specs: Mapping[Hashable, PlayerSpec]) -> Predictor | None:
    """Returns the personal model of an experiment that names none, or None if the generators predict.

    It is derived for a numeric target, which no generator predicts, and for the label of the default model for tables.
    With `privacy.recipe`, every player that receives rows gets one. Players that name their own generator get the
    predictor of the others, so that their scores are comparable.
    """
    if not _leaves_predictor_open(experiment):
        return None
    entries = by_player(experiment.model.players, list(specs), "model.players")
    decided = {player for player, entry in entries.items() if "personal" in entry}
    scored = {player: spec for player, spec in specs.items() if not spec.commons and player not in decided}
    if experiment.privacy.uses_recipe:
        return _predictor_of_recipe(experiment, scored)
    unlabelled: tuple[Hashable, ...] = ()
    if defaults := default_players(experiment, specs):
        unlabelled = tuple(player for player, spec in scored.items() if player not in defaults and _lacks_label(spec))
        scored = {player: spec for player, spec in scored.items() if player not in unlabelled}
        # If players only decline a personal model, all generators are scored. A predictor would take their scores away.
        only_declined = bool(decided) and not any(entries[player]["personal"] for player in decided)
        classifies = has_default_trees(without_own_kinds(experiment)) and not only_declined
    else:
        classifies = has_default_trees(experiment) and not decided
    names = {target_of(experiment, spec) or (spec.label if classifies else None) for spec in scored.values()}
    if len(names) != 1 or (name := names.pop()) is None:
        return None
    if not all(_can_predict(spec, name) for spec in scored.values()):
        return None
    if not merges_parameters(experiment.play.exchange):
        return Predictor(ENSEMBLE, name, frozenset(scored), unlabelled)
    # Only a network can be averaged. Its scaling needs the rows, and a privacy budget would need DP-SGD.
    has_rows = experiment.data.where == "driver" and not experiment.privacy.has_budget
    return Predictor("mlp", name, frozenset(scored)) if has_rows and not classifies and not decided else None


def ensemble_options(
    experiment: Experiment, specs: Mapping[Hashable, PlayerSpec], generator_options: Mapping[str, Any]
) -> dict[str, Any]:
    """Returns the derived options of `ensemble`. It classifies with the given or derived `prior` of the trees."""
    model = experiment.model
    players = specs.values()
    defaults = default_players(experiment, specs)
    own_kinds = [own["personal"].get("kind", ENSEMBLE) for own in model.players.values() if own.get("personal")]
    # An entry of the same kind would inherit the options, and those of the recipe end the scoring of generators.
    if own_kinds and (not defaults or ENSEMBLE in own_kinds or experiment.privacy.uses_recipe):
        return {}
    if experiment.privacy.uses_recipe:
        return recipe_ensemble_options(experiment, players)
    prior = {**model.options, **generator_options}.get("prior")
    if prior is None and defaults and has_own_kinds(model) and not experiment.privacy.has_budget:
        prior = prior_under_skew(players)
    is_open = "prior" not in model.personal.options and model.personal.class_weights == "auto"
    classifies_table = model.kind == DEFAULT_TREES and all(spec.label for spec in players)
    return {"prior": prior} if prior and is_open and classifies_table else {}


def _predictor_of_recipe(experiment: Experiment, players: Mapping[Hashable, PlayerSpec]) -> Predictor | None:
    if not players or merges_parameters(experiment.play.exchange):
        return None
    names = {target_of(experiment, spec) or spec.label for spec in players.values()}
    label = names.pop() if len(names) == 1 else None
    if label is not None and not all(_can_predict(spec, label) for spec in players.values()):
        label = None
    return Predictor(recipe_predictor(experiment, players.values(), label), label, frozenset(players))


def _leaves_predictor_open(experiment: Experiment) -> bool:
    model = experiment.model
    if "model.personal.kind" not in left_out(experiment):
        return False
    # Without a kind, these keys have always had no effect, and they may be meant for a network.
    if model.personal.options or model.personal.sample is not None or model.personal.training != "final":
        return False
    return "label" not in model.options


def _lacks_label(spec: PlayerSpec) -> bool:
    return spec.label is not None and spec.label not in spec.variables


def _can_predict(spec: PlayerSpec, name: str) -> bool:
    spaces = row_spaces(spec) if spec.rows else [spec.variables]
    has_inputs = any(v.name != name and v.gap_of is None for space in spaces for v in space)
    return name in spec.variables and has_inputs
