"""Looks up the model kinds of an experiment, without building a model."""

from contextlib import suppress

from .....agents.models.describing.description import describe
from .....games.model_traits import ModelTags
from .....topology import UnknownNameError
from ...experiment import Experiment, ExperimentError
from .entries import generators_of
from .kinds import find_kind


def kind_tags(name: str) -> ModelTags:
    """Returns the tags of a kind of model."""
    return find_kind(name).tags


def tags_in(experiment: Experiment) -> list[ModelTags]:
    """Returns the tags of the common model and of each kind in `model.players`. An exponential family has none.

    Kinds that cannot be loaded are left out, so that data can be viewed without them. Building one raises its error.
    """
    return [tags for tags in _tags_by_kind(experiment).values() if tags is not None]


def releases_gaussians(experiment: Experiment) -> bool:
    """Returns whether all generators spend a budget only on Gaussian mechanisms, as exponential families do."""
    tags = _tags_by_kind(experiment)
    for name, own in tags.items():
        if own is None:
            return False
        description = describe(find_kind(name).model)
        if not (description.trains_on_release if own.privacy is None else description.gaussian_release):
            return False
    return True


def takes_tokens(experiment: Experiment) -> bool:
    """Returns whether a generator needs arrays of integers as tokens. Kinds that cannot be loaded are left out."""
    tags = _tags_by_kind(experiment)
    kinds = [find_kind(name, options) for name, options in generators_of(experiment) if tags.get(name)]
    return any(describe(kind.model).takes_tokens for kind in kinds)


def unavailable_kinds(experiment: Experiment) -> list[str]:
    """Returns the kinds that are unknown, not trusted, or need a package that is not installed."""
    return [name for name, tags in _tags_by_kind(experiment).items() if tags is None]


def _tags_by_kind(experiment: Experiment) -> dict[str, ModelTags | None]:
    if experiment.model.family is not None:
        return {}
    found: dict[str, ModelTags | None] = {kind: None for kind, _ in generators_of(experiment)}
    for name in found:
        with suppress(UnknownNameError, ExperimentError):
            found[name] = kind_tags(name)
    return found
