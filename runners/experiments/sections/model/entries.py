"""Combines the common settings of the section `model` with the entries of `model.players`."""

from collections import ChainMap
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from .....games import Gossip, PlayerSpec
from .....games.model_traits import ModelTags
from .....games.peer_sampling import SAMPLERS
from .....topology import UnknownNameError
from .....topology._support.plugins import load_plugin
from .....topology._support.values.mappings import only
from ...experiment import Experiment, ExperimentError
from .keys import ModelSection
from .kinds import find_kind

type KindAndOptions = tuple[str, dict[str, Any]]

ENTRY_KEYS = ("kind", "options", "personal", "publish", "release", "sender", "samples", "balanced", "send", "receive")


def generator_of(model: ModelSection, entry: Mapping[str, Any]) -> KindAndOptions:
    """Returns the generator of a player with this entry. Only the common kind inherits the common options."""
    kind = str(entry.get("kind", model.kind))
    inherited = model.options if kind == model.kind else {}
    return kind, inherited | _options_in(entry)


def generators_of(experiment: Experiment) -> list[KindAndOptions]:
    """Returns the common generator, and that of each entry of `model.players`."""
    return [generator_of(experiment.model, entry) for entry in ({}, *experiment.model.players.values())]


def all_generators_of(experiment: Experiment) -> list[KindAndOptions]:
    """Returns the result of `generators_of`, and the second models that the option `generator` names."""
    found = generators_of(experiment)
    seconds = [options.get("generator") for _, options in found]
    return found + [(str(one.get("kind")), _options_in(one)) for one in seconds if isinstance(one, Mapping)]


def personal_models_of(experiment: Experiment) -> list[dict[str, Any]]:
    """Returns the common section `model.personal` and that of each entry of `model.players`, if they have a kind."""
    entries: tuple[Any, ...] = ({}, *(own.get("personal") for own in experiment.model.players.values()))
    sections = (dict(experiment.model.personal) | own for own in entries if isinstance(own, dict))
    return [section for section in sections if isinstance(section["kind"], str)]


def with_own_messages(spec: PlayerSpec, entry: Mapping[str, Any]) -> PlayerSpec:
    """Returns a player with the stages, the message size, the balancing and the functions that its entry gives."""
    if stages := only(entry, ("release", "sender")):
        spec = replace(spec, **stages)
    if "samples" in entry:
        spec = replace(spec, samples=entry["samples"])
    if own := only(entry, ("balanced", "send", "receive")):
        spec = replace(spec, gossip=with_loaded_functions(replace(spec.gossip, **own)))
    return spec


def with_loaded_functions(gossip: Gossip) -> Gossip:
    """Loads a user's peer sampler and functions on messages, so that their errors come before play."""
    loaded: dict[str, Any] = {name: load_plugin(f"gossip.{name}", one) for name, one in gossip._functions.items()}
    if not (isinstance(gossip.order, str) and gossip.order in SAMPLERS):
        loaded["order"] = load_plugin("gossip order", gossip.order, SAMPLERS)
    return replace(gossip, **loaded)


def own_message_sizes(model: ModelSection) -> list[int]:
    """Returns the message sizes that the entries of `model.players` give."""
    return [entry["samples"] for entry in model.players.values() if "samples" in entry]


def has_own_kinds(model: ModelSection) -> bool:
    """Returns whether an entry of `model.players` names a kind."""
    return any("kind" in entry for entry in model.players.values())


def given_options(model: ModelSection) -> Mapping[str, Any]:
    """Returns the options that are given to any player's generator."""
    return ChainMap(*map(_options_in, model.players.values()), model.options)


def _options_in(entry: Mapping[str, Any]) -> dict[str, Any]:
    options = entry.get("options")
    return options if isinstance(options, dict) else {}  # Building the game reports any other value.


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
    return all(tags is not None and tags.privacy is None for tags in _tags_by_kind(experiment).values())


def takes_tokens(experiment: Experiment) -> bool:
    """Returns whether a generator needs arrays of integers as tokens. Kinds that cannot be loaded are left out."""
    tags = _tags_by_kind(experiment)
    kinds = [find_kind(name, options) for name, options in generators_of(experiment) if tags.get(name)]
    return any(kind.tags.integers == "tokens" for kind in kinds)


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
