"""The table of default generators, and the choice among them when an experiment is loaded."""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from ... import agents
from ...agents.models.describing.description import Description, describe
from ...games import Space
from .._compat.rule_versions import without_versions


class Default(NamedTuple):
    """A default generator: its name in experiments, a function that imports its class, and its options beside others.

    These options stand in for its recommendation in a game whose common generator is another, unless it has a budget.
    """

    name: str
    load: Callable[[], Any]
    beside_others: Mapping[str, Any] = {}


DEFAULTS = {
    "table": Default("trees", lambda: agents.TreeModel, {"clusters": True}),
    "arrays": Default("low-rank-mixture", lambda: agents.LowRankMixtureModel),
}
"""The generator for each form of data. All else that a run needs to know of it is in its description."""

AVERAGED_TABLE = "naive-bayes"
"""The generator of a table whose players exchange models, which the default need not support."""

_EXCHANGES_OF_ROWS = ("data", "relay")

_SOURCES_OF_ARRAYS = (
    "npz",
    "images",
    "digits",
    "mnist",
    "fashion-mnist",
    "medmnist",
    "mfeat",
    "audio",
    "fsdd",
    "sib200",
    "spoken-mnist",
    "polymnist",
    "polymnist-built",
)


def default_kind(content: dict[str, Any]) -> str | None:
    """Returns the generator for the mapping of an experiment that names none, or None if its data has no default.

    The data counts as arrays if any player has arrays, media or encoded features. The mapping is not validated yet.
    """
    entries = _data_entries(content)
    if any(own.get("source") in _SOURCES_OF_ARRAYS or own.get("encoders") for own in entries):
        return DEFAULTS["arrays"].name
    if all(own.get("source") != "table" for own in entries):
        return None
    from .sections.data.media_tables import lists_only_media  # Other experiments load without the table readers.

    if exchange_of(content) not in _EXCHANGES_OF_ROWS:
        return AVERAGED_TABLE
    has_table_options = bool(content.get("model", {}).get("options"))
    if not has_table_options and lists_only_media(without_versions(content)["data"]):
        return DEFAULTS["arrays"].name
    return DEFAULTS["table"].name


def with_table_models(content: dict[str, Any], *, numeric_too: bool = False) -> dict[str, Any]:
    """Gives the default of tables to the players that have only a table, if the common default is that of arrays.

    Released versions played a table of numbers with the common default, and options may select these numbers. Such a
    player changes only with `numeric_too`. So does one under a privacy budget, whose cells must not choose its model.
    """
    model = content.get("model", {})
    entries = model.get("players", {}) if isinstance(model, dict) else None
    if not isinstance(entries, dict) or model.get("kind", "default") != "default" or model.get("family") is not None:
        return content
    if exchange_of(content) not in _EXCHANGES_OF_ROWS or default_kind(content) != DEFAULTS["arrays"].name:
        return content
    if not any(own.get("source") == "table" for own in _data_entries(content)):
        return content
    if not numeric_too and (content.get("privacy") or model.get("options")):
        return content
    from .sections.data.media_tables import players_with_tables

    default = DEFAULTS["table"]
    entries = {str(name): entry for name, entry in entries.items()}
    for name in players_with_tables(without_versions(content)["data"], numeric_too=numeric_too):
        entry = entries.get(name, {})
        if not isinstance(entry, dict) or "kind" in entry or ("options" in entry and not numeric_too):
            continue
        options = {} if content.get("privacy") else dict(default.beside_others)
        entries[name] = {**entry, "kind": default.name, "options": options | entry.get("options", {})}
    return {**content, "model": {**model, "players": entries}} if entries else content


def release_kind(space: Space, label: str | None) -> str:
    """Returns the default generator that makes the private release of rows over these variables."""
    values = [v for v in space if v.name != label]
    are_arrays = any(v.shape for v in values) and all(v.kind in ("real", "binary") for v in values)
    return DEFAULTS["arrays" if are_arrays else "table"].name


def default_loaders() -> dict[str, Callable[[], Any]]:
    """Returns the function that imports each default generator, by name."""
    return {default.name: default.load for default in DEFAULTS.values()}


def default_description(kind: str) -> Description:
    """Returns the description of a default generator, and an empty one for any other kind. It loads no user's code."""
    load = default_loaders().get(kind)
    return Description() if load is None else describe(load())


def exchanges_models(content: Any) -> bool:
    """Returns whether a mapping with some keys of an experiment names an exchange of anything but rows."""
    return exchange_of(content) not in (None, *_EXCHANGES_OF_ROWS)


def exchange_of(content: Any) -> Any:
    """Returns the name in `play.exchange` of an experiment's mapping, which has not been validated yet."""
    play = content.get("play") if isinstance(content, dict) else None
    exchange = play.get("exchange", "data") if isinstance(play, dict) else "data"
    return exchange.get("kind") if isinstance(exchange, dict) else exchange


def _data_entries(content: dict[str, Any]) -> list[dict[str, Any]]:
    """Returns the section `data`, and the entries of its players."""
    data = content["data"] if isinstance(content.get("data"), dict) else {}
    players = data["players"].values() if isinstance(data.get("players"), dict) else ()
    return [data, *(own for own in players if isinstance(own, dict))]
