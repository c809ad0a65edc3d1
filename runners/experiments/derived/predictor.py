"""The personal model that an experiment gets if it names none, and the derived options of personal models."""

from collections.abc import Collection, Hashable, Mapping
from typing import NamedTuple

from ....agents.models.describing.description import prior_under_skew, tags_of_player, trains_on_release
from ....games import PlayerSpec
from ....games.exchange.settings import merges_parameters
from ....games.personal import ENSEMBLE, NETWORKS, SAME
from ....games.specs.recommendation import Options, Recommendation
from ....games.specs.rows import row_spaces
from ....games.variables.variable import is_text
from ....topology._support.values.mappings import without
from ..default_models import default_names
from ..experiment import Experiment, left_out
from ..sections.data.players import model_entries
from ..sections.data.summaries import target_of
from ..sections.model.kinds import BLACK_BOXES

_DERIVED_OPTIONS = frozenset({"hashed", "noisy", "prior"})
"""The options of `ensemble` that `ensemble_options` may derive."""


class Predictor(NamedTuple):
    """A derived personal model.

    Arguments:
        kind: `model.personal.kind`.
        label: the variable that it predicts, or None.
        players: the players that get it.
        unlabelled: the players that get none, because their own generators lack the label, or have no scores.
    """

    kind: str
    label: str | None
    players: frozenset[Hashable]
    unlabelled: tuple[Hashable, ...] = ()


def derived_predictor(
    experiment: Experiment, specs: Mapping[Hashable, PlayerSpec], default: Recommendation
) -> Predictor | None:
    """Returns the personal model of an experiment that names none, or None if the generators predict.

    It is derived for a numeric target, which no generator predicts. It is derived for a label if a generator does not
    classify, or if the `default` generator recommends it. With `privacy.recipe`, every player that receives rows
    gets one. All players that model the label get the same predictor, so that their scores are comparable.
    """
    if "model.personal.kind" not in left_out(experiment) or not _suits_default_predictor(experiment):
        return None
    entries = model_entries(experiment, specs)
    decided = {player for player, entry in entries.items() if "personal" in entry}
    scored = {player: spec for player, spec in specs.items() if not spec.commons and player not in decided}
    if experiment.privacy.uses_recipe:
        return _predictor_of_recipe(experiment, scored)
    defaults = default_players(experiment, specs)
    is_needed = _needs_classifier(experiment, specs)
    unlabelled: tuple[Hashable, ...] = ()
    if defaults or is_needed:
        unlabelled = tuple(player for player, spec in scored.items() if player not in defaults and _lacks_label(spec))
        scored = without(scored, *unlabelled)
        # If players only decline a personal model, all generators are scored. A predictor would take their scores away.
        only_declined = bool(decided) and not any(entries[player]["personal"] for player in decided)
        classifies = (is_needed or default.wants_predictor) and not only_declined
    else:
        classifies = default.wants_predictor and not decided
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


def ensemble_options(experiment: Experiment, specs: Mapping[Hashable, PlayerSpec], default: Recommendation) -> Options:
    """Returns the derived options of `ensemble`. It classifies with the given or derived `prior` of the generator.

    If the generators have no common prior, label skew chooses one. `default` is what the default generator recommends.
    """
    model = experiment.model
    players = specs.values()
    own_kinds = [own["personal"].get("kind", ENSEMBLE) for own in model.players.values() if own.get("personal")]
    # An entry of the same kind would inherit the options, and those of the recipe end the scoring of generators.
    uses_recipe = experiment.privacy.uses_recipe
    if own_kinds and (not default_players(experiment, specs) or ENSEMBLE in own_kinds or uses_recipe):
        return {}
    has_open_prior = model.personal.class_weights == "auto" and all(spec.label for spec in players)
    wanted: Options = {}
    if _have_texts(players):
        wanted["hashed"] = True
    if uses_recipe:
        wanted["noisy"] = True
        prior = model.options.get("prior", "received")
    else:
        prior = {**model.options, **default.options}.get("prior") if model.kind in BLACK_BOXES else None
    if prior is None and (default.wants_predictor or _needs_classifier(experiment, specs)):
        prior = prior_under_skew(players)
    if prior and has_open_prior:
        wanted["prior"] = prior
    return without(wanted, *model.personal.options)


def network_options(experiment: Experiment, recommended: Recommendation) -> Options:
    """Returns the derived options of the built-in personal networks."""
    personal = experiment.model.personal
    if personal.kind not in NETWORKS or "standardise" in personal.options or not recommended.standardise:
        return {}
    if any(own.get("personal") for own in experiment.model.players.values()):
        return {}
    if experiment.data.where != "driver" and merges_parameters(experiment.play.exchange):
        return {}  # The players have already summarised their rows, without the moments that an exchange needs.
    return {"standardise": True}


def default_players(experiment: Experiment, specs: Mapping[Hashable, PlayerSpec]) -> dict[Hashable, PlayerSpec]:
    """Returns the players for which the experiment names no generator."""
    if "model.kind" not in left_out(experiment):
        return {}
    entries = model_entries(experiment, specs)
    return {player: spec for player, spec in specs.items() if "kind" not in entries.get(player, {})}


def _needs_classifier(experiment: Experiment, specs: Mapping[Hashable, PlayerSpec]) -> bool:
    """Returns whether a player would have no accuracy without a predictor, although its generator models the label.

    Scores then refer to the predictors of all players. A generator that classifies would lose its own accuracy, so the
    experiment must have left that choice open. That includes the default of a table beside arrays.
    """
    # Under a privacy budget, a run gets none unless it asks, because it would store a model of the private rows.
    if experiment.privacy.has_budget or merges_parameters(experiment.play.exchange):
        return False
    if not _suits_default_predictor(experiment) or not _texts_get_classifier(specs.values()):
        return False
    defaults = default_players(experiment, specs)
    labelled = [player for player, spec in specs.items() if spec.label in spec.variables.names and not spec.commons]
    classifying = {player for player in labelled if (traits := specs[player].traits) and traits.classifies}
    entries = model_entries(experiment, specs)
    other_defaults = set(default_names()) - {experiment.model.kind} if "model.kind" in left_out(experiment) else set()
    named = {
        player for player in classifying - set(defaults) if entries.get(player, {}).get("kind") not in other_defaults
    }
    return len(classifying) < len(labelled) and not named


def _predictor_of_recipe(experiment: Experiment, players: Mapping[Hashable, PlayerSpec]) -> Predictor | None:
    # A copy of a generator that trains on a release would see private rows, and has no scores.
    on_release = [player for player, spec in players.items() if trains_on_release(spec)]
    unlabelled = tuple(player for player in on_release if _lacks_label(players[player]))
    players = without(players, *unlabelled)
    if not players or merges_parameters(experiment.play.exchange):
        return None
    names = {target_of(experiment, spec) or spec.label for spec in players.values()}
    label = names.pop() if len(names) == 1 else None
    if label is not None and not all(_can_predict(spec, label) for spec in players.values()):
        label = None
    if label is not None and _texts_get_classifier(players.values()) and experiment.model.family is None:
        return Predictor(ENSEMBLE, label, frozenset(players), unlabelled)
    copied = frozenset(players).difference(on_release)
    return Predictor(SAME, label, copied, tuple(on_release)) if copied else None


def _suits_default_predictor(experiment: Experiment) -> bool:
    model = experiment.model
    if "model.personal.kind" not in left_out(experiment) and model.personal.kind != ENSEMBLE:
        return False
    # Without a kind, these keys have no effect, and they may be meant for a network.
    has_other_options = model.personal.options.keys() - _DERIVED_OPTIONS
    if has_other_options or model.personal.sample is not None or model.personal.training != "final":
        return False
    only_switches_label = model.options.get("label") is True and not experiment.privacy.has_budget
    return "label" not in model.options or only_switches_label


def _have_texts(players: Collection[PlayerSpec]) -> bool:
    return any(is_text(variable) for spec in players for variable in spec.variables)


def _texts_get_classifier(players: Collection[PlayerSpec]) -> bool:
    return all(tags_of_player(spec).modality == "texts" for spec in players if _have_texts([spec]))


def _lacks_label(spec: PlayerSpec) -> bool:
    return spec.label is not None and spec.label not in spec.variables


def _can_predict(spec: PlayerSpec, name: str) -> bool:
    spaces = row_spaces(spec) if spec.rows else [spec.variables]
    has_inputs = any(v.name != name and v.gap_of is None for space in spaces for v in space)
    return name in spec.variables and has_inputs
