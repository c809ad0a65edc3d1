"""Saves the data of a program that gives each site its own frame, arrays, or both."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...games.data.dataset import has_items
from ...games.data.errors import abridged
from ...games.data.python_data import (
    arrays_of_parts,
    frame_of,
    is_data,
    is_table,
    named_parts,
    split_arrays,
    table_of_parts,
)
from ...topology._support.values.mappings import only
from ..experiments.drafting.file_kinds import Kind
from ..experiments.drafting.layout import Layout
from ..experiments.drafting.part_names import part_named
from ..experiments.drafting.sites import Site
from ..experiments.experiment import ExperimentError
from ..experiments.files.item_files import archive_file
from ..experiments.files.object_files import table_file


class _Rows(NamedTuple):
    """The rows of one site: a pandas frame of its single values, which may have no column, and its other arrays."""

    frame: Any
    arrays: Mapping[str, NDArray[Any]]

    @property
    def names(self) -> frozenset[str]:
        return frozenset((*self.frame, *self.arrays))


def is_by_site(data: Any, label: str | None) -> bool:
    """Returns whether the keys of a dictionary are sites, because its values cannot be parts of the same rows.

    Raises:
        ExperimentError: they could be either.
    """
    if not isinstance(data, dict):
        return False
    has_parts = any(map(_has_parts, data.values()))
    frames = [frame_of(part) for part in data.values() if is_table(part)]
    if not has_parts and (not frames or label in data):
        return False
    if all(part_named(str(key)) for key in data):  # Test rows must not become a site.
        return False
    if has_parts:
        return True
    columns = [str(name) for frame in frames for name in frame]
    others = [part for part in data.values() if not is_table(part)]
    if not others:
        return len(set(columns)) < len(columns) or len(set(map(len, frames))) > 1
    if label not in columns or all(np.shape(part)[1:] in ((), (1,)) for part in others):
        return False
    if len(set(map(len, data.values()))) == 1:
        raise ExperimentError(
            f"{abridged(list(map(repr, data)), 6)} have equally many rows, so they may be sites or parts of the same "
            "rows; name the arrays of a site, as in {'a': frame, 'b': {'image': x}}, or divide such parts among sites, "
            "as in {'a': {'table': frame, 'image': x}, 'b': …}"
        )
    return True


def saved_sites(data: Mapping[Any, Any], label: str | None, test: Any) -> tuple[Layout, bool]:
    """Saves each site's rows in the cache, and returns their layout, and whether that includes the `test` rows.

    Test rows are one object or a dictionary by site. They are left to the caller if all sites can read one file.

    Raises:
        ExperimentError: there are fewer than two sites, or their data does not fit together.
    """
    name = label or "label"
    sites = {str(site): _rows_of(site, rows, name) for site, rows in data.items()}
    if len(sites) < max(len(data), 2) or "default" in sites:
        raise ExperimentError(
            f"the sites are {abridged(list(map(repr, data)), 6)}, expected at least two with different names other "
            "than 'default'; pass the data of a single site directly to simulate several"
        )
    _require_same_shapes(sites)
    tables = {site for site, rows in sites.items() if set(rows.frame) - {name} or not rows.arrays}
    if tables:  # An archive would number the classes False and True, which a table names.
        tables |= {site for site, rows in sites.items() if name in rows.frame and rows.frame[name].dtype == bool}
    are_alike = len({rows.names for rows in sites.values()}) == 1 and not any(sites[site].arrays for site in tables)
    tests: dict[str, _Rows] = {}
    if isinstance(test, Mapping) and test and sites.keys() >= set(map(str, test)):
        tests = {str(site): _rows_of(site, rows, name) for site, rows in test.items()}
    elif is_data(test) and not are_alike:
        tests = dict.fromkeys(sites, _rows_of("the test rows", test, name))
    saved = []
    for site, rows in sites.items():
        file = _saved(rows, rows.names, site, as_table=site in tables)
        has_tests = site in tests and tests[site].names & rows.names - {name}
        test_file = (
            _saved(tests[site], rows.names | {name}, f"{site}_test", as_table=site in tables) if has_tests else None
        )
        saved.append(Site(site, file, test_file))
    if tests and not any(site.test for site in saved):
        raise ExperimentError("data.test has none of the sites' variables; name its columns and arrays like theirs")
    kind = Kind.TABLE if tables else Kind.ARRAYS
    return Layout(kind, tuple(saved), separate=not are_alike or bool(tests)), bool(tests)


def _has_parts(value: Any) -> bool:
    """Returns whether a value is a dictionary, a pair or a `Dataset`, none of which can be a variable."""
    if isinstance(value, Mapping):
        return True
    if isinstance(value, tuple):
        return is_data(value)
    return has_items(value) and not hasattr(value, "ndim") and not is_table(value)


def _rows_of(site: Any, data: Any, label: str) -> _Rows:
    try:
        columns, arrays = split_arrays(named_parts(data, label, tabular=is_table(data)), label)
        rows = _Rows(table_of_parts(columns, label).rename(columns=str), arrays_of_parts(arrays))
    except (TypeError, ValueError) as error:
        raise ExperimentError(f"the data of {site} cannot be used: {error}") from error
    lengths = {name: len(part) for name, part in (*rows.frame.iloc[:, :1].items(), *rows.arrays.items())}
    if len(set(lengths.values())) != 1 or 0 in lengths.values():
        found = ", ".join(f"{count:,} of {name}" for name, count in lengths.items()) or "none"
        raise ExperimentError(f"the rows of {site} are {found}, expected equally many of each, and at least one")
    if twice := sorted(rows.arrays.keys() & set(rows.frame)):
        raise ExperimentError(f"{site} has both a column and an array {twice[0]!r}; rename one of them")
    return rows


def _require_same_shapes(sites: Mapping[str, _Rows]) -> None:
    """Refuses namesakes with different numbers of values. The readers match the layouts of images."""
    first: dict[str, tuple[str, tuple[int, ...]]] = {}
    for site, rows in sites.items():
        shapes = dict.fromkeys(rows.frame, ()) | {name: array.shape[1:] for name, array in rows.arrays.items()}
        for name, shape in shapes.items():
            other, theirs = first.setdefault(name, (site, shape))
            if np.prod(theirs) != np.prod(shape):
                raise ExperimentError(
                    f"{name!r} has the shape {theirs} at {other}, but {shape} at {site}; variables of the same name "
                    "are shared, so give different ones their own names, as in {'image': x, 'label': y}"
                )


def _saved(rows: _Rows, names: frozenset[str], site: str, *, as_table: bool) -> Path:
    """Saves the variables with these names as a table or as arrays. Messages call the rows by their file."""
    title = re.sub(r"[^A-Za-z0-9]", "_", site)[:40]
    frame = rows.frame[[name for name in rows.frame if name in names]]
    arrays = only(rows.arrays, names)
    if as_table:
        return Path(table_file(frame, arrays, title))
    return Path(archive_file(arrays_of_parts({**arrays, **frame}), (), title))
