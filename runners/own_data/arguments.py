"""Converts the arguments of `run_data` and `study_data` to the rows of each site, and the settings of an experiment."""

import os
from collections.abc import Hashable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...games.data.python_data import is_pair, is_table, person_levels, with_lists, without_tuple
from ...games.data.sources.cells import TABLE_SUFFIXES
from ...topology._support.notes import in_python
from ...topology._support.values.mappings import without
from ..experiments.derived.notice import log_note
from ..experiments.drafting.contents import kind_of_object
from ..experiments.drafting.file_kinds import Kind
from ..experiments.drafting.layout import Layout
from ..experiments.drafting.sites import Site
from ..experiments.experiment import UNNAMED, ExperimentError
from ..experiments.files.data_objects import Training, given_rows, with_data_objects
from ..experiments.files.overrides import Override, with_settings
from ..experiments.files.python_values import Settings, overrides_of
from ..runs.showing.progress import notes_for_caller
from ..studies.definition.graph_choices import graph_settings
from .sites import given_sites, is_by_site


def data_and_settings(
    data: Any, label: Hashable, player: Hashable, graph: Any, settings: Settings = ()
) -> tuple[Path | Layout, list[Override], list[Override]]:
    """Returns the path of the data or the layout of its objects, the settings for the arguments, and the `settings`.

    Test rows among the settings get the form of the data.
    """
    data = without_tuple(data)
    if isinstance(settings, Mapping):
        section = {key.removeprefix("data."): value for key, value in settings.items() if key.startswith("data.")}
        nested = settings.get("data")
        section |= nested if isinstance(nested, Mapping) else {}
    else:
        section = with_settings({}, overrides_of(settings)).get("data") or {}
    keys = _role_keys(data, label, player)
    training = Training(keys.get("data.label"), persons=frozenset(person_levels(data)))
    roles = [*keys.values(), *(str(section[role]) for role in ("label", "player", "group") if section.get(role))]

    source: Path | Layout
    if isinstance(data, str | os.PathLike):
        source = Path(data).expanduser()
        if not source.exists():
            raise ExperimentError(f"there is no file or folder {data}; `load_experiment` loads built-in experiments")
        training = replace(training, source="table" if source.suffix.lower() in TABLE_SUFFIXES else None)
    elif is_by_site(data, roles, has_label=training.label is not None):
        if player is not None:
            raise ExperimentError(
                f"the keys of the data are its sites, because none of them is {player!r}; leave `player` out, or "
                "pass one frame with the rows of all sites"
            )
        source, classes = given_sites(data, training.label, section.get("test"), section.get("classes"))
        training = replace(training, source="table" if source.kind is Kind.TABLE else "npz", classes=classes)
        if any(site.test for site in source.sites) and isinstance(settings, Mapping):
            settings = _without_test(settings)
    else:
        data = _only_site(data)
        given, training = given_rows(data, training, as_table=_is_joined(data))
        source = Layout(kind_of_object(given["file"]), (Site(UNNAMED, given["file"]),))
    if isinstance(settings, Mapping):
        settings = with_data_objects(settings, training)
    of_graph = {} if graph is None else graph_settings(graph)
    return source, [*of_graph.items(), *keys.items()], overrides_of(settings)


def tell_assumptions(notes: Iterable[str], *, shown: bool = True) -> None:
    """Logs what a draft has assumed or passed over, because the caller sees no experiment file."""
    for text in notes_for_caller(notes):
        log_note(text, shown=shown)


@contextmanager
def explaining_options() -> Iterator[None]:
    """Words the remedies of an error for a caller in Python."""
    try:
        yield
    except ValueError as error:
        error.args = tuple(map(in_python, error.args))
        raise


def _role_keys(data: Any, label: Hashable, player: Hashable) -> dict[str, str]:
    """Returns the keys that name the label and the sites. The second part of a pair is the label."""
    parts = data.values() if isinstance(data, Mapping) else ()
    has_pairs = is_pair(data) or any(isinstance(rows, tuple) and is_pair(with_lists(rows)) for rows in parts)
    if has_pairs and label is None:
        label = "label"
    keys = {}
    for role, column in (("label", label), ("player", player)):
        if not isinstance(column, Hashable):
            raise TypeError(
                f"{role} is a {type(column).__name__}, expected the name of a column or an array; pass its values "
                "with the data, as in {'x': x, 'label': y, 'site': sites}"
            )
        if column is not None:
            keys[f"data.{role}"] = str(column)
    return keys


def _only_site(data: Any) -> Any:
    """Returns the variables in `{name: {variable: …}}`, and any other data as it is."""
    if isinstance(data, Mapping) and len(data) == 1 and isinstance(inner := next(iter(data.values())), Mapping):
        return inner
    return data


def _without_test(settings: Mapping[str, Any]) -> Mapping[str, Any]:
    section = settings.get("data")
    if isinstance(section, Mapping) and "test" in section:
        return {**settings, "data": without(section, "test")}
    return without(settings, "data.test")


def _is_joined(data: Any) -> bool:
    """Returns whether the data is a table even if it holds only numbers. Beside arrays, a frame is one more array."""
    if isinstance(data, Mapping):
        return all(map(is_table, data.values()))
    return is_table(data[0] if is_pair(data) else data)
