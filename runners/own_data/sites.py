"""Saves the data of a program that gives each site its own frame, arrays, or both."""

import re
from collections.abc import Container, Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

import networkx as nx
import numpy as np
from numpy.typing import NDArray

from ...games.data.dataset import has_items
from ...games.data.errors import abridged, warn_misread
from ...games.data.free_texts import holds_phrases, is_texts, strings_in
from ...games.data.preprocessing.agreement.class_numbers import common_numbering
from ...games.data.python_data import (
    arrays_of_parts,
    frame_of,
    is_data,
    is_table,
    named_parts,
    person_levels,
    split_arrays,
    table_of_parts,
    with_levels,
)
from ...games.data.readers.arrays.items import class_numbers
from ...topology._support.values.mappings import only
from ..experiments.drafting.file_kinds import Kind
from ..experiments.drafting.layout import Layout
from ..experiments.drafting.part_names import part_named
from ..experiments.drafting.sites import Site
from ..experiments.experiment import ExperimentError
from ..experiments.files.item_files import archive_file, in_numbering
from ..experiments.files.object_files import table_file


class SavedSites(NamedTuple):
    """The files of the sites, whether they include the test rows, and the label of each published class name."""

    layout: Layout
    has_tests: bool
    classes: Mapping[str, int]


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


def is_by_site(data: Any, label: str | None, player: Any = None) -> bool:
    """Returns whether the keys of a dictionary are sites, because its values cannot be parts of the same rows.

    Such values are dictionaries, pairs, `Dataset`s, or frames with a common column or of different lengths.

    Raises:
        ExperimentError: they could be either.
    """
    if not isinstance(data, dict):
        return False
    if _are_like_arrays(data):
        return len(set(map(len, data.values()))) > 1
    are_texts = label not in data and player not in data and _are_texts_of_sites(list(data.values()))
    has_parts = are_texts or any(map(_has_parts, data.values()))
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


def warn_if_sites_are_joined(data: Any, label: str | None, graph: Any) -> None:
    """Warns if the values of a dictionary, which are read as parts of the same rows, may be meant as sites."""
    if not isinstance(data, dict) or len(data) < 2 or label in data:
        return
    keys = list(map(str, data))
    are_nodes = isinstance(graph, nx.Graph) and set(keys) <= set(map(str, graph))
    # A frame with only the label, or with only the variable that its key names, is no site.
    are_tables = all(is_table(part) and set(map(str, frame_of(part))) - {label, str(key)} for key, part in data.items())
    if are_nodes or are_tables or _are_like_arrays(data):
        warn_misread(
            f"{abridged(list(map(repr, keys)), 6)} have equally many rows, so they are joined, and are not sites; "
            f"for sites, put the data of each in a dictionary, as in {{{keys[0]!r}: {{'x': data}}, {keys[1]!r}: …}}, "
            "and for parts of one table, pass pandas.concat(frames, axis=1)"
        )


def saved_sites(data: Mapping[Any, Any], label: str | None, test: Any, classes: object) -> SavedSites:
    """Saves each site's rows in the cache.

    Test rows are one object or a dictionary by site. They are left to the caller if all sites can read one file.
    `classes` is the value of `data.classes`.

    Raises:
        ExperimentError: there are fewer than two sites, or their data does not fit together.
    """
    name = label or "label"
    persons = person_levels(data)
    sites = {str(site): _rows_of(site, rows, name, persons) for site, rows in data.items()}
    if len(sites) < max(len(data), 2) or "default" in sites:
        raise ExperimentError(
            f"the sites are {abridged(list(map(repr, data)), 6)}, expected at least two with different names other "
            "than 'default'; pass the data of a single site directly to simulate several"
        )
    _require_same_shapes(sites)
    numbering = common_numbering([rows.classes for rows in sites.values()], classes)
    sites = {site: _matched(rows, name, numbering, classes) for site, rows in sites.items()}
    tables = {site for site, rows in sites.items() if set(rows.frame) - {name} or not rows.arrays}
    if tables:  # An archive would number the classes False and True, which a table names.
        tables |= {site for site, rows in sites.items() if name in rows.frame and rows.frame[name].dtype == bool}
    are_alike = len({rows.names for rows in sites.values()}) == 1 and not any(sites[site].arrays for site in tables)
    tests: dict[str, _Rows] = {}
    if isinstance(test, Mapping) and test and sites.keys() >= set(map(str, test)):
        for site, rows in test.items():
            wanted = numbering or sites[str(site)].classes
            tests[str(site)] = _matched(_rows_of(site, rows, name, persons), name, wanted, classes)
    elif is_data(test) and not are_alike:
        tests = dict.fromkeys(sites, _matched(_rows_of("the test rows", test, name, persons), name, numbering, classes))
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
    layout = Layout(kind, tuple(saved), doubts=tuple(_doubts_about(sites)), separate=not are_alike or bool(tests))
    return SavedSites(layout, bool(tests), numbering)


def _are_texts_of_sites(parts: list[Any]) -> bool:
    """Returns whether some values are texts, and the others are no further columns of the same rows.

    Frames and categories are such columns, unless the values differ in length.
    """
    if not any(map(holds_phrases, parts)):
        return False
    if all(is_texts(strings) or 2 * len(set(strings)) > len(strings) for strings in map(strings_in, parts)):
        return len(parts) > 1
    return all(is_table(part) or strings_in(part) for part in parts) and len(set(map(len, parts))) > 1


def _are_like_arrays(data: Mapping[Any, Any]) -> bool:
    """Returns whether all values are arrays with rows of one shape, and none is a column or a part like `test`."""
    if any(map(is_table, data.values())) or any(part_named(str(key)) for key in data):
        return False
    shapes = {getattr(part, "shape", ())[1:] for part in data.values()}
    return len(shapes) == 1 and shapes.isdisjoint({(), (1,)})


def _has_parts(value: Any) -> bool:
    """Returns whether a value is a dictionary, a pair or a `Dataset`, none of which can be a variable."""
    if isinstance(value, Mapping):
        return True
    if isinstance(value, tuple):
        return is_data(value)
    return has_items(value) and not hasattr(value, "ndim") and not is_table(value)


def _rows_of(site: Any, data: Any, label: str, persons: Container[str]) -> _Rows:
    if strings_in(data):  # The texts of one site may be few, or single words.
        data = {"text": data}
    try:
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


def _doubts_about(sites: Mapping[str, _Rows]) -> Iterator[str]:
    """Yields a warning for each site that would be test rows if it were a file in a folder."""
    for site in sites:
        if part_named(site) in ("test", "validation"):
            yield (
                f"a player trains on {site!r}, but its name suggests test rows; pass those in the setting data.test, "
                "or else rename the site"
            )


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
