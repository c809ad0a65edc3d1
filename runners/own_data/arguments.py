"""Converts the arguments of `run_data` and `study_data` to the path and the settings that the commands take."""

import logging
import os
from collections.abc import Hashable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...games.data.python_data import is_data, is_pair, is_table
from ...games.data.readers.tables.cells import TABLE_SUFFIXES
from ...topology._support.notes import in_python
from ...topology._support.values.mappings import without
from ..experiments.drafting.file_kinds import Kind
from ..experiments.drafting.layout import Layout
from ..experiments.experiment import UNNAMED, ExperimentError
from ..experiments.files.item_files import Training, saved_rows, with_item_files
from ..experiments.files.python_values import Settings, setting_texts
from ..runs.progress import for_caller
from ..storage.cache_references import with_cache_references
from ..studies.definition.graph_choices import graph_settings
from .sites import is_by_site, saved_sites


def path_and_settings(
    data: Any, label: Hashable, player: Hashable, graph: Any, settings: Settings = ()
) -> tuple[Path | Layout, list[str], list[str]]:
    """Returns the path of the data, which is in the cache for an object, and the arguments and settings as `key=value`.

    The data of several sites has a layout in place of a path. Test rows among the settings get the form of the data.
    """
    keys = {} if graph is None else graph_settings(graph)
    has_pairs = isinstance(data, dict) and any(isinstance(rows, tuple) and is_data(rows) for rows in data.values())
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
    training = Training(keys.get("data.label"))
    path: Path | Layout
    if is_by_site(data, training.label):
        if player is not None:
            raise ExperimentError("the keys of the data are its sites already; leave `player` out")
        test, others = _split_test(settings)
        path, has_tests = saved_sites(data, training.label, test)
        training = replace(training, source="table" if path.kind is Kind.TABLE else "npz")
        settings = others if has_tests else settings
    elif isinstance(data, str | os.PathLike):
        path = Path(data).expanduser()
        if not path.exists():
            raise ExperimentError(f"there is no file or folder {data}; `run_experiment` plays built-in experiments")
        training = replace(training, source="table" if path.suffix.lower() in TABLE_SUFFIXES else None)
    else:
        saved, training = saved_rows(data, training, as_table=_is_joined(data))
        path = Path(saved["file"])
        keys["name"] = UNNAMED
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


def _split_test(settings: Settings) -> tuple[Any, Settings]:
    """Returns the value of `data.test`, which may be nested in its section, and the other settings."""
    if not isinstance(settings, Mapping):
        return None, settings
    section = settings.get("data")
    if isinstance(section, Mapping) and "test" in section:
        return section["test"], {**settings, "data": without(section, "test")}
    return settings.get("data.test"), without(settings, "data.test")


def _is_joined(data: Any) -> bool:
    """Returns whether the data is a table even if it holds only numbers. Beside arrays, a frame is one more array."""
    if isinstance(data, dict):
        return all(map(is_table, data.values()))
    return is_table(data[0] if is_pair(data) else data)
