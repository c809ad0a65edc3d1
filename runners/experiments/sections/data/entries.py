"""What the section `data` says about each group of players that have the same options.

In this module, `own` is the group's entry in `data.players`.
"""

from collections.abc import Hashable, Mapping, Sequence
from typing import Any

from .....games.data.sources.cells import TABLE_SUFFIXES
from .....games.data.spec import OWN_FILES
from .....topology._support.values.mappings import without
from ...experiment import Experiment, ExperimentError
from ..player_names import PlayerNames
from .keys import PLAYER_KEYS


def groups_of(experiment: Experiment, players: Sequence[Hashable]) -> list[tuple[dict[str, Any], list[int]]]:
    """Groups together the players that have the same options in `data.players`.

    Returns one pair for each group: the options, and the positions of the group's players.
    """
    groups: dict[str, tuple[dict[str, Any], list[int]]] = {}
    for k, (_, own) in enumerate(entries_of("data.players", experiment.data.players, PlayerNames(players))):
        options = {**experiment.data.options, **(own or {})}
        groups.setdefault(repr(sorted(options.items())), (own or {}, []))[1].append(k)
    return list(groups.values())


def entries_of[T](key: str, section: Mapping[str, T], names: PlayerNames) -> list[tuple[str, T | None]]:
    """Looks up each player in a section that is keyed by player name, and falls back to the entry `default`.

    Returns a pair for each player: the dotted key of the entry that applies, and the value of that entry.
    """
    given = without(section, "default")
    own = names.by_player({name: (f"{key}.{name}", entry) for name, entry in given.items()}, key)
    default = (f"{key}.default", section.get("default"))
    return [own.get(player, default) for player in names.players]


def label_name(experiment: Experiment) -> str:
    """Returns the name of the label that all players share: `data.label`, the one name in their entries, or `label`."""
    section = experiment.data
    own = {str(entry["label"]) for entry in section.players.values() if entry.get("label")}
    return str(section.options.get("label") or section.label or (own.pop() if len(own) == 1 else "label"))


def source_of(experiment: Experiment, own: Mapping[str, Any]) -> str:
    """Returns the source of a group."""
    source = own.get("source", experiment.data.source)
    if source in ("mixed", "synthetic") or not isinstance(source, str):
        raise ExperimentError(
            f"the source of a player is {source!r}, expected {', '.join(OWN_FILES)} or a data set; give each player "
            "an entry with a `source` in data.players, or add the entry `default`"
        )
    return source


def options_of(experiment: Experiment, own: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the options of a group's loader. `data.options` applies only to groups with the source `data.source`."""
    section = experiment.data
    common = section.source_options if own.get("source", section.source) == section.source else {}
    return {**common, **without(own, *PLAYER_KEYS)}


def is_table(experiment: Experiment, own: Mapping[str, Any]) -> bool:
    """Returns whether a group's data file is a table."""
    source = own.get("source", experiment.data.source)
    return names_table(source, {"file": experiment.data.file, **options_of(experiment, own)}["file"])


def names_table(source: object, file: object) -> bool:
    """Returns whether the keys `source` and `file` name a table. The source `npz` reads one by its suffix."""
    has_table_suffix = str(file).lower().removesuffix(".gz").endswith(TABLE_SUFFIXES)
    return source == "table" or (source == "npz" and has_table_suffix)


def inherited_options(experiment: Experiment, own: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the keys of the section `data` that are set and apply to a group's loader."""
    section = experiment.data
    if source_of(experiment, own) == section.source:
        keys = ["file", "label", "player", "columns", "drop", "schema"]
    elif is_table(experiment, own):
        keys = ["label", "schema"]
    else:
        keys = ["label"]
    return {key: getattr(section, key) for key in keys if getattr(section, key)}


def reads_separately(experiment: Experiment) -> bool:
    """Returns whether each group's data is read on its own, whatever the files contain."""
    section = experiment.data
    tables = [own for own in section.players.values() if is_table(experiment, own)]
    return section.separate or (section.where == "players" and bool(tables))


def is_blind(experiment: Experiment) -> bool:
    """Returns whether no row's values may affect the split of the rows, or the variables that players have."""
    section = experiment.data
    if section.blind is not None:
        return section.blind
    return experiment.privacy.has_budget and has_own_data(experiment)


def selects_categories(experiment: Experiment) -> bool:
    """Returns whether the undeclared categories of a user's data are chosen within a privacy budget."""
    return experiment.privacy.has_budget and experiment.privacy.selection != 0 and has_own_data(experiment)


def has_own_data(experiment: Experiment) -> bool:
    """Returns whether any player reads a user's rows, instead of built-in or synthetic ones."""
    return any(_is_own_data(experiment, own) for own in ({}, *experiment.data.players.values()))


def is_declared(experiment: Experiment) -> bool:
    """Returns whether built-in data sets are read with their declared schemas. By default a budget asks for that."""
    if experiment.data.declared is not None:
        return experiment.data.declared
    return experiment.privacy.has_budget


def has_schema(experiment: Experiment) -> bool:
    """Returns whether any table of the experiment is read with a declared schema."""
    section = experiment.data
    if is_declared(experiment) and not section.sources.isdisjoint(("adult", "census")):
        return True
    return section.schema is not None or any(own.get("schema") for own in (section.options, *section.players.values()))


def reads_own_census(experiment: Experiment) -> bool:
    """Returns whether a group reads a user's own file with the loader `census`."""
    section = experiment.data
    groups = [own for own in ({}, *section.players.values()) if own.get("source", section.source) == "census"]
    return any(options_of(experiment, own).get("file") is not None for own in groups)


def _is_own_data(experiment: Experiment, own: Mapping[str, Any]) -> bool:
    source = str(own.get("source", experiment.data.source))
    return source in OWN_FILES or ":" in source or options_of(experiment, own).get("file") is not None
