"""Looks up the model kinds of an experiment, without building a model."""

from .....games.model_traits import ModelTags
from ...._compat.model_kinds import find_released_kind
from ...experiment import Experiment
from .kinds import KindFinder, find_kind


def kind_finder(experiment: Experiment) -> KindFinder:
    """Returns the function that finds the experiment's kinds. A stored run keeps the models that it began with."""
    return find_released_kind if experiment.data.has_earlier_rules else find_kind


def kind_tags(experiment: Experiment, name: str) -> ModelTags:
    """Returns the tags of a kind of model."""
    return kind_finder(experiment)(name, ()).tags


def tags_in(experiment: Experiment) -> list[ModelTags]:
    """Returns the tags of the common model and of each kind in `model.players`. An exponential family has none."""
    model = experiment.model
    if model.family is not None:
        return []
    names = [model.kind, *(own["kind"] for own in model.players.values() if "kind" in own)]
    return [kind_tags(experiment, name) for name in dict.fromkeys(map(str, names))]
