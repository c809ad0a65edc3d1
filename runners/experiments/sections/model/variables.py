"""Chooses the variables that each player models, publishes, and must learn before it sends anything."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from .....games import Dataset, Space, Variable
from .....topology import require_name
from ...experiment import Experiment, ExperimentError
from ..data.loading import Part, entries_of
from ..player_names import by_player


@dataclass(frozen=True, eq=False)
class Offer:
    """The variables from which a player's model is built.

    Arguments:
        dataset: a data set without rows. Its variables state whether the player publishes them.
        unseen: the names of the published variables that no private row has.
    """

    dataset: Dataset
    unseen: tuple[str, ...] = ()


def offers_of(experiment: Experiment, players: Sequence[Hashable], parts: Mapping[int, Part]) -> dict[int, Offer]:
    """Returns the `Offer` of each player in `parts`, by position.

    By default a player models and publishes the variables that it has, and the label. With `data.pool` it models all
    variables of its data set, since labels reach its own variables only through them. The default model of arrays then
    also takes those of other data sets.

    Raises:
        ValueError: `publish` is not a list of variables of the data.
    """
    model = experiment.model
    if model.rules_version == 1:
        return {k: Offer(part.dataset) for k, part in parts.items()}
    overrides = by_player(model.players, players, "model.players")
    everyone = {v.name: v for part in parts.values() for v in part.dataset.batch.space}
    observed = entries_of("data.observed", experiment.data.observed, players)
    missing = entries_of("data.missing", experiment.data.missing, players)
    holdings = {k: _held(part, observed[k][1], missing[k][1] or {}) for k, part in parts.items()}
    offers = {}
    for k, part in parts.items():
        own, label, variables = overrides.get(players[k], {}), part.dataset.label, list(part.dataset.batch.space)
        held = holdings[k]
        if experiment.data.pool:
            if own.get("kind", model.kind) == "low-rank-mixture":  # Other kinds may take only one image or one text.
                variables += [v for name, v in everyone.items() if name not in part.dataset.batch.space]
            held = set[str]().union(*holdings.values())
        if held - {label} and not _names_variables(model.options, own.get("options")):
            variables = [v for v in variables if _name(v) in held or v.name == label]
        published = own.get("publish", model.publish)
        if published is None:
            published = [*held, label]
        elif "publish" in own:
            _require_names(f"model.players.{players[k]}.publish", published, part.dataset.batch.space.names)
        elif len(parts) == len(players):  # Otherwise the list may name variables of the players that are not loaded.
            _require_names("model.publish", published, list(everyone))
        space = Space(tuple(v if _name(v) in published else replace(v, publish=False) for v in variables))
        unseen = tuple(v.name for v in space if v.publish and _name(v) not in held)
        offers[k] = Offer(Dataset(part.dataset.name, space.empty(), label), unseen)
    return offers


def _held(part: Part, observed: Sequence[str] | None, missing: Mapping[str, float]) -> set[str]:
    """Returns the names of the variables that a player has.

    A table column still counts if it is empty at this player, because its gaps are part of the player's data.
    """
    dataset, gaps = part.dataset, part.shard.gaps
    held = set()
    for j, v in enumerate(dataset.batch.space):
        empty = gaps is not None and len(gaps) and gaps[:, j].all() and (v.shape or v.name == dataset.label)
        if not empty and v.gap_of is None and (observed is None or v.name in observed) and missing.get(v.name) != 1:
            held.add(v.name)
    return held


def _name(variable: Variable) -> str:
    """Returns the name by which settings refer to a variable. An indicator of gaps follows its column."""
    return variable.gap_of or variable.name


def _names_variables(*options: Any) -> bool:
    return any(isinstance(one, Mapping) and one.get("variables") is not None for one in options)


def _require_names(key: str, names: Any, known: Sequence[str]) -> None:
    if not isinstance(names, list) or not all(isinstance(name, str) for name in names):
        raise ExperimentError(f"{key} is {names!r}, expected a list of names of variables")
    for name in names:
        require_name(f"variable in {key},", name, known)
