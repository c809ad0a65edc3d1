"""The table of default generators, and the choice among them when an experiment is loaded."""

from collections.abc import Mapping
from typing import Any, NamedTuple


class Default(NamedTuple):
    """A default generator.

    Arguments:
        name: the generator, as `model.kind` names it.
        beside_others: its options in a game without a budget whose common generator is another. As the common
            generator, it gets the options that its description recommends.
    """

    name: str
    beside_others: Mapping[str, Any] = {}


DEFAULTS = {
    "table": Default("trees", {"clusters": True}),
    "arrays": Default("low-rank-mixture"),
    "texts": Default("text-ngram"),
}
"""The generator for each form of a player's variables: `table`, `arrays` or `texts`."""

AVERAGED_TABLE = "naive-bayes"
"""The generator of a table whose players exchange models, which the default need not support."""

DATA_ONLY = {"name": "data", "topology": {"generator": "complete"}, "model": {"kind": DEFAULTS["table"].name}}
"""The required keys of an experiment whose section `data` is only checked or read, and that is never played."""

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
    """Returns the generator for the mapping of an experiment that names none, or None if its data has no default."""
    form = _form_of(content)
    if form == "table" and exchanges_models(content):
        return AVERAGED_TABLE
    return DEFAULTS[form].name if form in DEFAULTS else None


def with_table_models(content: dict[str, Any], *, drafted: bool = False) -> dict[str, Any]:
    """Gives players with only a table, or only texts, their own default if the common default is that of arrays.

    The options and the privacy budget of an experiment file may be meant for the common default. Players that have
    these therefore change only if the experiment is `drafted`.
    """
    model = content.get("model", {})
    entries = model.get("players", {}) if isinstance(model, dict) else None
    if not isinstance(entries, dict) or model.get("kind", "default") != "default" or model.get("family") is not None:
        return content
    if exchanges_models(content) or "table" not in _data_values(content, "source") or _form_of(content) != "arrays":
        return content
    if not drafted and (content.get("privacy") or model.get("options")):
        return content
    entries = {str(name): entry for name, entry in entries.items()}
    for name, form in _table_forms(content).items():
        entry = entries.get(name, {})
        if name == "default" or form not in DEFAULTS or not isinstance(entry, dict) or "kind" in entry:
            continue
        if drafted or "options" not in entry:
            options = {} if content.get("privacy") else dict(DEFAULTS[form].beside_others)
            entries[name] = {**entry, "kind": DEFAULTS[form].name, "options": options | entry.get("options", {})}
    return {**content, "model": {**model, "players": entries}} if entries else content


def default_names() -> list[str]:
    """Returns the names of the default generators."""
    return [default.name for default in DEFAULTS.values()]


def exchanges_models(content: Any) -> bool:
    """Returns whether a mapping with some keys of an experiment names an exchange of anything but rows."""
    return exchange_of(content) not in (None, "data", "relay")


def exchange_of(content: Any) -> Any:
    """Returns the name in `play.exchange` of an experiment's mapping, which has not been validated yet."""
    play = content.get("play") if isinstance(content, dict) else None
    exchange = play.get("exchange", "data") if isinstance(play, dict) else "data"
    return exchange.get("kind") if isinstance(exchange, dict) else exchange


def _form_of(content: dict[str, Any]) -> str | None:
    """Returns the form of the variables in the mapping of an experiment, which is not validated yet, if it is known.

    The data counts as arrays if any player has arrays, media or encoded features.
    """
    sources = _data_values(content, "source")
    if any(source in _SOURCES_OF_ARRAYS for source in sources):
        return "arrays"
    if any(_data_values(content, "encoders")):
        return "texts" if set(_table_forms(content).values()) == {"texts"} else "arrays"
    if "table" not in sources:
        return "texts" if "text" in sources else None
    may_list_files = content["data"].keys() & {"players", "classes"}  # Otherwise paths need `data.encoders`.
    if not may_list_files or exchanges_models(content) or content.get("model", {}).get("options"):
        return "table"
    return "arrays" if set(_table_forms(content).values()) == {"files"} else "table"


def _table_forms(content: dict[str, Any]) -> dict[str, str]:
    from .sections.data.media_tables import table_forms  # Other experiments load without the table readers.

    return table_forms(content["data"])


def _data_values(content: dict[str, Any], key: str) -> list[Any]:
    """Returns the values of a key in the section `data`, and in the entries of its players."""
    data = content["data"] if isinstance(content.get("data"), dict) else {}
    players = data["players"].values() if isinstance(data.get("players"), dict) else ()
    return [own.get(key) for own in (data, *players) if isinstance(own, dict)]
