"""The personal model that an experiment gets if it names none."""

from collections.abc import Collection, Mapping
from typing import Any

from ....games import PlayerSpec
from ....games.exchange.settings import merges_parameters
from ....games.player_spec import row_spaces
from ..experiment import Experiment, left_out
from ..left_out import DEFAULT_TREES
from ..sections.data.summaries import target_of
from .table_options import has_default_trees


def predicted_by_ensemble(experiment: Experiment, players: Collection[PlayerSpec]) -> str | None:
    """Returns the variable for which all players get the predictor `ensemble`, or None if they do not get it.

    That is a numeric target, which generators do not predict, or the label of the default model for tables.
    """
    if not _leaves_predictor_open(experiment):
        return None
    has_trees = has_default_trees(experiment)
    scored = [spec for spec in players if not spec.commons]
    names = {target_of(experiment, spec) or (spec.label if has_trees else None) for spec in scored}
    if len(names) != 1 or (name := names.pop()) is None:
        return None
    return name if all(_can_predict(spec, name) for spec in scored) else None


def ensemble_options(
    experiment: Experiment, players: Collection[PlayerSpec], generator_options: Mapping[str, Any]
) -> dict[str, Any]:
    """Returns the derived options of `ensemble`. It classifies with the given or derived `prior` of the trees."""
    model = experiment.model
    prior = {**model.options, **generator_options}.get("prior")
    is_open = "prior" not in model.personal.options and model.personal.class_weights == "auto"
    classifies_table = model.kind == DEFAULT_TREES and all(spec.label for spec in players)
    return {"prior": prior} if prior and is_open and classifies_table else {}


def _leaves_predictor_open(experiment: Experiment) -> bool:
    model = experiment.model
    if "model.personal.kind" not in left_out(experiment) or any("personal" in own for own in model.players.values()):
        return False
    # Without a kind, these keys have always had no effect, and they may be meant for a network.
    if model.personal.options or model.personal.sample is not None or model.personal.training != "final":
        return False
    return not merges_parameters(experiment.play.exchange) and "label" not in model.options


def _can_predict(spec: PlayerSpec, name: str) -> bool:
    spaces = row_spaces(spec) if spec.rows else [spec.variables]
    has_inputs = any(v.name != name and v.gap_of is None for space in spaces for v in space)
    return name in spec.variables and has_inputs
