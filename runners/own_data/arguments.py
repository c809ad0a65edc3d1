"""Converts the arguments of `run_data` and `study_data` to the path and the settings that the commands take."""

import logging
import os
from collections.abc import Hashable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np

from ...topology._support.extras import is_instance
from ...topology._support.notes import in_python
from ..experiments.experiment import ExperimentError
from ..experiments.files.item_files import data_file
from ..experiments.files.python_values import setting_texts
from ..runs.progress import for_caller
from ..storage.cache_references import with_cache_references
from ..studies.definition.graph_choices import graph_settings


def path_and_settings(data: Any, label: Hashable, player: Hashable, graph: Any) -> tuple[Path, list[str]]:
    """Returns the path of the data, which is in the cache for an object, and the other arguments as `key=value`."""
    keys = {} if graph is None else graph_settings(graph)
    if isinstance(data, tuple | list) and len(data) == 2:
        label = "label" if label is None else label
        data = _labelled(data[0], data[1], str(label))
    for role, column in (("label", label), ("player", player)):
        if not isinstance(column, Hashable):
            raise TypeError(
                f"{role} is a {type(column).__name__}, expected the name of a column or an array; pass its values "
                "with the data, as in {'x': x, 'label': y, 'site': sites}"
            )
        if column is not None:
            keys[f"data.{role}"] = str(column)
    if not isinstance(data, str | os.PathLike):
        return Path(_saved(data)), setting_texts({"name": "data", **keys})
    path = Path(data).expanduser()
    if not path.exists():
        raise ExperimentError(f"there is no file or folder {data}; `run_experiment` plays built-in experiments")
    return path, setting_texts(keys)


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


def _labelled(x: Any, y: Any, label: str) -> Any:
    if is_instance(x, "pandas", "DataFrame"):  # The rows match by position, as in scikit-learn.
        return x.assign(**{label: np.asarray(y)})
    return {"x": x, label: y}


def _saved(data: Any) -> str:
    if isinstance(data, dict) and data and all(is_instance(one, "pandas", "DataFrame") for one in data.values()):
        raise ExperimentError(
            "the data is a dictionary of tables, expected one; if they are sites, pass "
            "pd.concat(tables, names=['site']).reset_index('site') with player='site'"
        )
    file = data_file(data)
    if file is None:
        raise TypeError(
            f"the data is a {type(data).__name__}, expected a pandas frame, arrays (x, label), a dictionary of arrays, "
            "a Dataset or a path"
        )
    return file
