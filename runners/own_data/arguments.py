"""Converts the arguments of `run_data` and `study_data` to the path and the settings that the commands take."""

import logging
import os
from collections.abc import Hashable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...games.data.python_data import is_pair, is_table, person_levels, without_tuple
from ...games.data.readers.tables.cells import TABLE_SUFFIXES
from ...topology._support.notes import Note, Remedy, in_python
from ...topology._support.values.mappings import without
from ..experiments.drafting.file_kinds import Kind
from ..experiments.drafting.layout import Layout
from ..experiments.experiment import UNNAMED, ExperimentError
from ..experiments.files.item_files import Training, saved_rows, with_item_files
from ..experiments.files.overrides import with_settings
from ..experiments.files.python_values import Settings, setting_texts
from ..runs.progress import for_caller
from ..storage.cache_references import with_cache_references
from ..studies.definition.graph_choices import graph_settings
from .sites import is_by_site, saved_sites, warn_if_sites_are_joined


def path_and_settings(
    data: Any, label: Hashable, player: Hashable, graph: Any, settings: Settings = ()
) -> tuple[Path | Layout, list[str], list[str]]:
    """Returns the path of the data, which is in the cache for an object, and the arguments and settings as `key=value`.

    The data of several sites has a layout in place of a path. Test rows among the settings get the form of the data.
    """
    data = without_tuple(data)
    keys = {} if graph is None else graph_settings(graph)
    has_pairs = isinstance(data, dict) and any(isinstance(rows, tuple) and is_pair(rows) for rows in data.values())
    if (is_pair(data) or has_pairs) and label is None:
        label = "label"
    for role, column in (("label", label), ("player", player)):
        if not isinstance(column, Hashable):
            raise TypeError(
                f"{role} is a {type(column).__name__}, expected the name of a column or an array; pass its values "
                "with the data, as in {'x': x, 'label': y, 'site': sites}"
            )
        if column is not None:
            keys[f"data.{role}"] = str(column)
    training = Training(keys.get("data.label"), persons=frozenset(person_levels(data)))
    path: Path | Layout
    if is_by_site(data, training.label, player):
        if player is not None:
            raise ExperimentError(
                Note(
                    "the keys of the data are its sites already; leave `player` out, and drop a column of sites with ",
                    Remedy("data.drop", [str(player)]),
                )
            )
        test = _data_setting(settings, "test") if isinstance(settings, Mapping) else None
        path, has_tests, classes = saved_sites(data, training.label, test, _data_setting(settings, "classes"))
        training = replace(training, source="table" if path.kind is Kind.TABLE else "npz", classes=classes)
        if has_tests and isinstance(settings, Mapping):
            settings = _without_test(settings)
    elif isinstance(data, str | os.PathLike):
        path = Path(data).expanduser()
        if not path.exists():
            raise ExperimentError(f"there is no file or folder {data}; `run_experiment` plays built-in experiments")
        training = replace(training, source="table" if path.suffix.lower() in TABLE_SUFFIXES else None)
    else:
        saved, training = saved_rows(data, training, as_table=_is_joined(data))
        path = Path(saved["file"])
        keys["name"] = UNNAMED
        if player is None:
            warn_if_sites_are_joined(data, keys.get("data.label"), graph)
    if isinstance(settings, Mapping):
        settings = with_item_files(settings, training)
    return path, setting_texts(keys), setting_texts(settings)


def tell_assumptions(notes: Iterable[str]) -> None:
    """Logs what a draft has assumed or passed over, because the caller sees no experiment file."""
    for text in filter(None, map(for_caller, notes)):
        logging.getLogger(__name__).warning("%s", with_cache_references(text))


@contextmanager
def explaining_options() -> Iterator[None]:
    """Words the remedies of an error for a caller in Python."""
    try:
        yield
    except ValueError as error:
        error.args = tuple(map(in_python, error.args))
        raise


def _data_setting(settings: Settings, name: str) -> Any:
    """Returns the value of a key of `data`, which may be dotted or nested in its section, or None."""
    if not isinstance(settings, Mapping):
        settings = with_settings({}, setting_texts(settings))
    section = settings.get("data")
    if isinstance(section, Mapping) and name in section:
        return section[name]
    return settings.get(f"data.{name}")


def _without_test(settings: Mapping[str, Any]) -> Mapping[str, Any]:
    section = settings.get("data")
    if isinstance(section, Mapping) and "test" in section:
        return {**settings, "data": without(section, "test")}
    return without(settings, "data.test")


def _is_joined(data: Any) -> bool:
    """Returns whether the data is a table even if it holds only numbers. Beside arrays, a frame is one more array."""
    if isinstance(data, dict):
        return all(map(is_table, data.values()))
    return is_table(data[0] if is_pair(data) else data)
