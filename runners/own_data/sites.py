"""Converts `{site: data}`, in which a program gives each site its own frame, arrays, or both."""

import re
from collections import Counter
from collections.abc import Collection, Container, Mapping
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...games.data.coding import common_numbering
from ...games.data.dataset import has_items
from ...games.data.errors import abridged
from ...games.data.free_texts import strings_in
from ...games.data.preprocessing.columns.columns import key_of
from ...games.data.python_data import (
    arrays_of_parts,
    frame_of,
    has_rows,
    is_data,
    is_table,
    named_parts,
    person_levels,
    split_arrays,
    table_of_parts,
    with_levels,
    with_lists,
)
from ...games.data.readers.arrays.items import class_numbers
from ...games.data.readers.arrays.npz import parts_in, split_name
from ...games.data.readers.part_names import part_named
from ...topology._support.input_files import Given
from ...topology._support.values.mappings import only
from ..experiments.drafting.file_kinds import Kind
from ..experiments.drafting.layout import Layout
from ..experiments.drafting.roles import is_named_like_label
from ..experiments.drafting.sites import Site
from ..experiments.experiment import ExperimentError
from ..experiments.files.data_objects import in_numbering
from ..experiments.files.objects import given_arrays, given_table

_ROWS_OF_CATEGORY = 10
_AS_VARIABLES = "if the keys are variables of the same rows, pass one frame, or {'all': data}"


class _Rows(NamedTuple):
    """The rows of one site.

    Arguments:
        frame: a pandas frame of its single values, which may have no column.
        arrays: its other arrays.
        classes: the label of each class name, if the rows come from a `Dataset` that publishes the names.
    """

    frame: Any
    arrays: Mapping[str, NDArray[Any]]
    classes: Mapping[str, int]

    @property
    def names(self) -> frozenset[str]:
        return frozenset((*self.frame, *self.arrays))


def is_by_site(data: Any, roles: Collection[str], *, has_label: bool) -> bool:
    """Returns whether data is a dictionary of sites.

    The keys of a dictionary are sites, unless one of them names the label, the sites or the groups of the rows, or
    they name the parts of an array, as `x_train` and `x_test` do. The lengths of the values never matter.

    Arguments:
        roles: the names that the caller has given for these roles.
        has_label: whether the label is among them. Otherwise it may have a conventional name.
    """
    if not isinstance(data, Mapping) or len(data) < 2:
        return False
    arrays = {str(key): part for key, part in data.items() if not _has_parts(part)}
    for key, part in arrays.items():
        stem = split_name(key)[0]
        is_conventional = stem == "site" or (not has_label and is_named_like_label(stem))
        if key in roles or stem in roles or (is_conventional and _is_column(part)):
            return False
    return not parts_in(arrays)


def given_sites(
    data: Mapping[Any, Any], label: str | None, test: Any, classes: object
) -> tuple[Layout, Mapping[str, int]]:
    """Converts the rows of each site to a table or to arrays, and returns the label of each published class name too.

    Test rows are one object or a dictionary by site. They are left to the caller if all sites have the same variables.
    `classes` is the value of `data.classes`.

    Raises:
        ExperimentError: the keys cannot be sites, or their data does not fit together.
    """
    name = label or "label"
    persons = person_levels(data)
    sites = {str(site): _rows_of(site, rows, name, persons) for site, rows in data.items()}
    _require_sites(data, sites)
    _require_same_shapes(sites)
    numbering = common_numbering([rows.classes for rows in sites.values()], classes)
    sites = {site: _matched(rows, name, numbering, classes) for site, rows in sites.items()}
    tables = {site for site, rows in sites.items() if set(rows.frame) - {name} or not rows.arrays}
    if tables:  # An archive would number the classes False and True, which a table names.
        tables |= {site for site, rows in sites.items() if name in rows.frame and rows.frame[name].dtype == bool}
    names = {frozenset(map(key_of, rows.names)) if site in tables else rows.names for site, rows in sites.items()}
    are_alike = len(names) == 1 and not any(sites[site].arrays for site in tables)
    tests: dict[str, _Rows] = {}
    if isinstance(test, Mapping) and test and sites.keys() >= set(map(str, test)):
        for site, rows in test.items():
            wanted = numbering or sites[str(site)].classes
            tests[str(site)] = _matched(_rows_of(site, rows, name, persons), name, wanted, classes)
    elif is_data(test) and not are_alike:
        tests = dict.fromkeys(sites, _matched(_rows_of("the test rows", test, name, persons), name, numbering, classes))
    saved = []
    for site, rows in sites.items():
        file = _given(rows, rows.names, site, as_table=site in tables)
        has_tests = site in tests and tests[site].names & rows.names - {name}
        test_file = (
            _given(tests[site], rows.names | {name}, f"{site}_test", as_table=site in tables) if has_tests else None
        )
        saved.append(Site(site, file, test_file))
    if tests and not any(site.test for site in saved):
        raise ExperimentError("data.test has none of the sites' variables; name its columns and arrays like theirs")
    kind = Kind.TABLE if tables else Kind.ARRAYS
    return Layout(kind, tuple(saved), separate=not are_alike or bool(tests)), numbering


def _has_parts(value: Any) -> bool:
    """Returns whether a value is a dictionary, a pair, a `Dataset` or a frame of several columns."""
    value = with_lists(value)
    if isinstance(value, Mapping | tuple):
        return isinstance(value, Mapping) or is_data(value)
    if is_table(value):
        return len(frame_of(value).columns) > 1
    return has_items(value) and not hasattr(value, "ndim")


def _is_column(value: Any) -> bool:
    """Returns whether a value holds one number or string in each row."""
    value = with_lists(value)
    if isinstance(value, list):
        return not any(map(np.ndim, value[:1]))
    return np.shape(value)[1:] in ((), (1,))


def _require_sites(data: Mapping[Any, Any], sites: Mapping[str, _Rows]) -> None:
    """Refuses a dictionary whose keys are more likely the names of variables, or of the parts of a data set."""
    names = abridged(list(map(repr, sites)), 6)
    if len(sites) < len(data) or "default" in sites:
        raise ExperimentError(f"the sites are {names}, expected different names other than 'default'")
    parts = {site: part_named(site) for site in sites}
    held_out = [site for site, part in parts.items() if part in ("test", "validation")]
    if held_out and len(set(parts.values())) > 1:
        raise ExperimentError(
            f"the keys of the data are sites, so a player would train on {held_out[0]!r}; pass test rows in the "
            "setting data.test, or else rename the site"
        )
    if any(isinstance(value, Mapping) for value in data.values()):
        return
    variables = Counter(name for rows in sites.values() for name in rows.names)
    columns = [site for site, value in zip(sites, data.values(), strict=True) if _is_plain_column(value, sites[site])]
    if columns or max(variables.values()) == 1:
        problem = f"{columns[0]!r} has only one number or category in a row" if columns else "they share no variable"
        raise ExperimentError(
            f"the keys {names} are sites, but {problem}; to play them so, name their variables, as in "
            f"{{{next(iter(sites))!r}: {{'x': data}}, …}}; {_AS_VARIABLES}"
        )


def _is_plain_column(value: Any, rows: _Rows) -> bool:
    """Returns whether a site has given only a sequence of numbers, or of strings that repeat like categories."""
    if is_table(value) or rows.arrays or len(rows.names) > 1:
        return False
    return "text" not in rows.frame or _ROWS_OF_CATEGORY * rows.frame["text"].nunique() <= len(rows.frame)


def _rows_of(site: Any, data: Any, label: str, persons: Container[str]) -> _Rows:
    data = with_lists(data)
    try:
        if strings_in(data):  # The texts of one site may be few, or single words.
            data = {"text": data}
        elif isinstance(data, list) and not any(map(has_rows, data[:1] if len(data) == 2 else ())):
            data = np.asarray(data)
        parts = named_parts(data, label, tabular=is_table(data))
        columns, arrays = split_arrays(with_levels(parts, persons), label)
        frame = table_of_parts(columns, label).rename(columns=str)
        classes = class_numbers(data, np.asarray(frame[label])) if label in frame else {}
        rows = _Rows(frame, arrays_of_parts(arrays), classes)
    except (TypeError, ValueError) as error:
        raise ExperimentError(f"the data of {site} cannot be used: {error}") from error
    lengths = {name: len(part) for name, part in (*rows.frame.iloc[:, :1].items(), *rows.arrays.items())}
    if len(set(lengths.values())) != 1 or 0 in lengths.values():
        found = ", ".join(f"{count:,} of {name}" for name, count in lengths.items()) or "none"
        raise ExperimentError(f"the rows of {site} are {found}, expected equally many of each, and at least one")
    if twice := sorted(rows.arrays.keys() & set(rows.frame)):
        raise ExperimentError(f"{site} has both a column and an array {twice[0]!r}; rename one of them")
    return rows


def _matched(rows: _Rows, label: str, numbering: Mapping[str, int], listed: object) -> _Rows:
    """Gives rows with published class names the labels of a numbering. `listed` is the value of `data.classes`."""
    if not rows.classes:
        return rows
    is_listed = isinstance(listed, list | tuple) and rows.classes.keys() <= set(listed)
    if is_listed and len(rows.frame.columns) > 1:  # A table matches its cells to the list by name, not by position.
        labels = rows.frame[label].map({number: name for name, number in rows.classes.items()})
    else:
        labels = in_numbering(rows.frame[label].to_numpy(), rows.classes, numbering)
    return rows._replace(frame=rows.frame.assign(**{label: labels}))


def _require_same_shapes(sites: Mapping[str, _Rows]) -> None:
    """Refuses namesakes with different numbers of values. The readers match the layouts of images."""
    first: dict[str, tuple[str, tuple[int, ...]]] = {}
    for site, rows in sites.items():
        shapes = dict.fromkeys(rows.frame, ()) | {name: array.shape[1:] for name, array in rows.arrays.items()}
        for name, shape in shapes.items():
            other, theirs = first.setdefault(name, (site, shape))
            if np.prod(theirs) != np.prod(shape):
                raise ExperimentError(
                    f"{name!r} has the shape {theirs} at the site {other}, but {shape} at {site}; variables of the "
                    "same name are shared, so give different ones their own names, as in {site: {'image': x}}; "
                    f"{_AS_VARIABLES}"
                )


def _given(rows: _Rows, names: frozenset[str], site: str, *, as_table: bool) -> Given:
    """Returns the variables with these names as a table or as arrays, which messages call by the site."""
    title = re.sub(r"[^A-Za-z0-9]", "_", site)[:40]
    frame = rows.frame[[name for name in rows.frame if name in names]]
    arrays = only(rows.arrays, names)
    if as_table:
        return given_table(frame, arrays, title)
    return given_arrays(arrays_of_parts({**arrays, **frame}), (), title)
