"""The table of default generators, and the choice among them when an experiment is loaded."""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ...topology._support.values.mappings import only

if TYPE_CHECKING:
    from ...games.data.preprocessing.columns.columns import Table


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
    "npz images digits mnist fashion-mnist medmnist mfeat audio fsdd sib200 spoken-mnist polymnist polymnist-built"
)


def default_kind(content: dict[str, Any]) -> str | None:
    """Returns the generator for the mapping of an experiment that names none, or None if its data has no default."""
    forms = set(_forms(content).values())
    if not forms:
        return None
    if forms == {"table"} and exchanges_models(content):
        return AVERAGED_TABLE
    return DEFAULTS[forms.pop() if len(forms) == 1 else "arrays"].name


def base_kind(kind: str) -> str:
    """Returns the default generator from which a kind derives. Any other kind, or an untrusted one, is its own base."""
    from .sections.model.kinds import BLACK_BOXES, find_kind

    if kind in BLACK_BOXES:
        return kind
    try:
        model = find_kind(kind).model
    except ValueError:
        return kind
    bases = getattr(model, "__mro__", ())
    return next((one.name for one in DEFAULTS.values() if find_kind(one.name).model in bases), kind)


def with_table_models(content: dict[str, Any]) -> dict[str, Any]:
    """Gives players with only a table, or only texts, their own default if the common default is that of arrays."""
    model = content.get("model", {})
    entries = model.get("players", {}) if isinstance(model, dict) else None
    if not isinstance(entries, dict) or model.get("kind", "default") != "default" or model.get("family") is not None:
        return content
    forms = _forms(content)
    if len(set(forms.values())) < 2 or exchanges_models(content):
        return content
    entries = {str(name): entry for name, entry in entries.items()}
    for name, form in forms.items():
        entry = entries.get(name, {})
        if name != "default" and form != "arrays" and isinstance(entry, dict) and "kind" not in entry:
            options = {} if content.get("privacy") else dict(DEFAULTS[form].beside_others)
            entries[name] = {**entry, "kind": DEFAULTS[form].name, "options": options | entry.get("options", {})}
    return {**content, "model": {**model, "players": entries}}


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


def feature_cells(keys: Mapping[str, Any]) -> "Table":
    """Reads a table without its label, its sites, its groups and the columns that are left out.

    `keys` has the keys of the section `data` together with its options.
    """
    from ...games.data.preprocessing.columns.columns import key_of  # Other experiments load without the readers.
    from ...games.data.sources.tables import cells_of

    table = cells_of({**keys, "schema": None})
    names = [*table.frame, *table.arrays]
    excluded = filter(None, [keys.get("label", "label"), keys.get("player"), keys.get("group"), *keys.get("drop", ())])
    kept = set(map(key_of, keys.get("columns") or names)).difference(map(key_of, excluded))
    features = [name for name in names if key_of(name) in kept]
    return replace(table, frame=table.frame.filter(features), arrays=only(table.arrays, features))


def _forms(content: dict[str, Any]) -> dict[str, str]:
    """Returns the known forms of the entries of `data.players`, where `default` stands for the common source."""
    forms = {}
    with suppress(AttributeError, KeyError, TypeError, ValueError):  # Validation reports these with their context.
        data = content["data"]
        players = data.get("players", {})
        has_own_rows = not players or "file" in data or data.get("source") not in (None, "mixed", "table")
        # Paths need one of these keys or `encoders`. The default for arrays has no parameters to exchange.
        has_arrays = any(own.get("source") in _SOURCES_OF_ARRAYS.split() for own in (data, *players.values()))
        needs_table_model = not has_arrays and (exchanges_models(content) or content.get("model", {}).get("options"))
        finds_paths = data.keys() & {"players", "classes"} and not needs_table_model
        for name, own in ({"default": {}} | players if has_own_rows else players).items():
            encoders = data.get("encoders", {}) | own.get("encoders", {})
            keys = data | data.get("options", {}) | own | own.get("options", {})
            if form := _form(keys, encoders, may_read=bool(encoders or finds_paths)):
                forms[str(name)] = form
    return forms


def _form(keys: dict[str, Any], encoders: Mapping[str, Any], *, may_read: bool) -> str | None:
    """Returns the form of one source. Media, encoded features and any mixture of forms count as arrays."""
    source = keys.get("source")
    if source == "table" and may_read and keys.get("where") != "players":
        from ...games.data.file_types import media_columns

        with suppress(KeyError, TypeError, ValueError):  # The loader reports a file that cannot be read.
            table = feature_cells(keys)
            media = media_columns(table, table.frame.columns, dict.fromkeys(encoders))
            if not media and not table.arrays:
                return "table"
            is_text = [*table.frame, *table.arrays] == list(media) and list(media.values()) == ["text"]
            return "texts" if is_text and encoders[min(media)] is None else "arrays"
    if encoders or source in _SOURCES_OF_ARRAYS.split():
        return "arrays"
    return {"table": "table", "text": "texts"}.get(str(source))
