"""Chooses the variables that each player models, publishes, and must learn before it sends anything."""

from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from .....games import Dataset, Space, Variable
from .....games.data.errors import abridged
from .....games.data.partition.parts import Part
from .....games.exchange.settings import merges_parameters
from .....games.privacy import PrivacyWarning
from .....topology import require_name
from .....topology._support.ignored import warn_caller
from ...experiment import Experiment, ExperimentError
from ..data.entries import entries_of, is_blind
from ..data.players import model_entries, names_in
from .entries import kind_tags, tags_in


@dataclass(frozen=True, eq=False)
class Offer:
    """The variables from which a player's model is built.

    Arguments:
        dataset: a data set without rows. Its variables state whether the player publishes them.
        awaited: the names of the published variables that the player lacks, and must learn before it sends anything.
    """

    dataset: Dataset
    awaited: tuple[str, ...] = ()


def offers_of(
    experiment: Experiment, players: Sequence[Hashable], parts: Mapping[int, Part], private: Collection[Hashable]
) -> dict[int, Offer]:
    """Returns the `Offer` of each player in `parts`, by position. `private` holds the players with a privacy budget.

    By default a player models and publishes the variables that it has, and the label. With `data.pool` it models all
    variables of its data set, since labels reach its own variables only through them. A multimodal model then
    also takes those of other data sets. Players that average the parameters of their generators need one joint model.

    Raises:
        ValueError: `publish` is not a list of variables of the data.
    """
    model = experiment.model
    overrides = model_entries(experiment, players)
    everyone = {v.name: v for part in parts.values() for v in part.dataset.batch.space}
    if len(parts) == len(players):  # Otherwise the list may name variables of the players that are not loaded.
        _require_names("model.publish", model.publish, list(everyone))
    holdings = _holdings(experiment, players, parts, private if is_blind(experiment) else ())
    sends_listed = _sends_listed_variables(experiment, players, parts, holdings)
    without_label = _beyond_labels(experiment, players, parts, holdings)
    offers = {}
    distinct: dict[Hashable, Offer] = {}
    for k, part in parts.items():
        own = overrides.get(players[k], {})
        space = part.dataset.batch.space
        _require_names(f"model.players.{players[k]}.publish", own.get("publish"), space.names)
        variables = list(space)
        if experiment.data.pool and kind_tags(own.get("kind", model.kind)).multimodal:
            variables += [v for name, v in everyone.items() if name not in space]
        held = holdings[k]
        label = part.dataset.predicted
        if _lists_variables(model.options, own.get("options")):
            if sends_listed:  # These are not awaited, because players that lack each other's variables would deadlock.
                held = held | {v.name for v in variables if v.name != label}
        elif held - {label}:
            variables = [v for v in variables if _name(v) in held or v.name == label]
        published = own.get("publish", model.publish)
        if published is None and players[k] in without_label:
            published = sorted(held)
        key = id(part.dataset), frozenset(held), repr(own), repr(published)
        if key not in distinct:
            distinct[key] = _offer(part.dataset, variables, held, published)
        offers[k] = distinct[key]
    return offers


def _offer(dataset: Dataset, variables: Sequence[Variable], held: Collection[str], published: Any) -> Offer:
    if published in (None, "observed"):
        published = [*held, dataset.predicted]
    space = Space(tuple(v if _name(v) in published else replace(v, publish=False) for v in variables))
    awaited = tuple(v.name for v in space if v.publish and _name(v) not in held)
    empty = Dataset(
        dataset.name,
        space.empty(),
        dataset.label,
        columns=dataset.columns,
        origins=dataset.origins,
        target=dataset.target,
    )
    return Offer(empty, awaited)


def _beyond_labels(
    experiment: Experiment, players: Sequence[Hashable], parts: Mapping[int, Part], holdings: Mapping[int, set[str]]
) -> set[Hashable]:
    """Returns the players that do not publish the label, because they could never learn it."""
    labels = {part.dataset.label for part in parts.values()}
    label = labels.pop() if len(labels) == 1 else None
    if label is None or len(parts) < len(players) or experiment.data.where != "driver":
        return set()
    if all(label in held for held in holdings.values()):
        return set()
    from .label_reach import sending_without_label

    return sending_without_label(experiment, {players[k]: held for k, held in holdings.items()}, label)


def _holdings(
    experiment: Experiment, players: Sequence[Hashable], parts: Mapping[int, Part], blind: Collection[Hashable]
) -> dict[int, set[str]]:
    """Returns the names of the variables that count as each player's own. The rows of `blind` players are not used."""
    if _averages_generators(experiment):
        return _joint_holdings(experiment, players, parts)
    holdings = {}
    undeclared = []
    for k, part in parts.items():
        holdings[k] = {v.name for v in part.dataset.batch.space if v.gap_of is None and part.observes(v)}
        empty = holdings[k] & _empty_variables(part)
        if players[k] in blind:
            undeclared += [f"{name} at player {players[k]}" for name in sorted(empty)]
        else:
            holdings[k] -= empty
    if undeclared:
        warn_caller(
            f"no training row has {abridged(undeclared, 4)}, but a privacy budget must hide this, so uninformed values "
            "are sent; if it is public, list each player's variables in data.observed. This warning depends on the "
            "private rows, so do not share it",
            PrivacyWarning,
        )
    if experiment.data.pool:
        return dict.fromkeys(parts, set[str]().union(*holdings.values()))
    return holdings


def _joint_holdings(
    experiment: Experiment, players: Sequence[Hashable], parts: Mapping[int, Part]
) -> dict[int, set[str]]:
    """Returns the variables of each player's data set that the settings give to any player."""
    joint = set[str]().union(*_allowed_by_settings(experiment, players, parts))
    return {k: joint.intersection(part.dataset.batch.space.names) for k, part in parts.items()}


def _allowed_by_settings(
    experiment: Experiment, players: Sequence[Hashable], parts: Mapping[int, Part]
) -> list[set[str]]:
    """Returns the variables that `data.observed` and `data.missing` leave to each player, loaded or not."""
    observed = entries_of("data.observed", experiment.data.observed, names_in(experiment, players))
    missing = entries_of("data.missing", experiment.data.missing, names_in(experiment, players))
    names = {name for part in parts.values() for name in part.dataset.batch.space.names}
    allowed = []
    for (_, listed), (_, shares) in zip(observed, missing, strict=True):
        visible = names if listed is None else listed
        allowed.append({name for name in visible if (shares or {}).get(name) != 1})
    return allowed


def _empty_variables(part: Part) -> set[str]:
    """Returns the names of the arrays and of the label if none of a player's training rows has them.

    A table column is never among them, because its missing values are part of the player's data.
    """
    gaps = part.shard.gaps
    if gaps is None or not len(gaps):
        return set()
    variables = part.dataset.batch.space.variables
    empty = [variables[j] for j in np.flatnonzero(gaps.all(axis=0))]
    return {v.name for v in empty if v.shape or v.name == part.dataset.predicted or part.source.kind == "npz"}


def _averages_generators(experiment: Experiment) -> bool:
    return merges_parameters(experiment.play.exchange) and experiment.model.personal.kind in (None, "same")


def _sends_listed_variables(
    experiment: Experiment, players: Sequence[Hashable], parts: Mapping[int, Part], holdings: Mapping[int, set[str]]
) -> bool:
    """Returns whether players send all variables in their option `variables`, even those that their rows lack.

    They do not if any `publish` is set, or if the uninformed values of their first messages would do lasting harm. A
    mixture fits clusters to such values, and a player without labels would infer its classes from them.
    """
    model = experiment.model
    if model.publish is not None or any(own.get("publish") is not None for own in model.players.values()):
        return False
    if any(tags.needs_informed_rows for tags in tags_in(experiment)):
        return False
    known = _allowed_by_settings(experiment, players, parts)
    if experiment.data.where == "driver":  # Otherwise processes that load different players would disagree.
        known += holdings.values()
    labels = {part.dataset.predicted for part in parts.values()} - {None}
    return all(labels <= names for names in known)


def _name(variable: Variable) -> str:
    """Returns the name by which settings refer to a variable. An indicator of missing values follows its column."""
    return variable.gap_of or variable.name


def _lists_variables(*options: Any) -> bool:
    return any(isinstance(one, Mapping) and one.get("variables") is not None for one in options)


def _require_names(key: str, names: Any, known: Sequence[str]) -> None:
    if names in (None, "observed"):
        return
    if not isinstance(names, list) or not all(isinstance(name, str) for name in names):
        raise ExperimentError(f"{key} is {names!r}, expected a list of names of variables")
    for name in names:
        require_name(f"variable in {key},", name, known)
