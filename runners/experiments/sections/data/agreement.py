"""Makes the data of players agree when each source was read on its own, and refuses data that cannot agree."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from .....games import Dataset, PlayerSpec, Space, Variable
from .....games.data.dataset import values_of
from .....games.data.errors import abridged
from .....games.data.preprocessing.classes import class_names, common_classes, with_classes
from .....games.data.preprocessing.columns.columns import Column
from .....games.data.preprocessing.encoders.encoder import require_same_encoders
from .....games.data.preprocessing.matching import coded_like, with_number_types, with_same_kinds, with_same_words
from .....games.data.values import batch_with_gaps
from .....games.player_spec import row_spaces
from .....topology import require_name
from ...experiment import Experiment, ExperimentError
from .class_numbers import named_like, numbered_like, with_same_numbers
from .pixel_scales import scaled_like, with_same_scales
from .sources import label_name

_UNKNOWN = 2
"""The number of classes of a player without labels, until the driver has asked the other players for theirs."""


class _Holding(NamedTuple):
    """What can be known about a data set without its rows."""

    variables: Sequence[Variable]
    columns: Sequence[Column]
    encoders: Mapping[str, str]


_TEXT_SETS = ("python-texts", "sib200")
"""The built-in data sets whose categories are public, but have no declared order."""


def in_agreement(experiment: Experiment, datasets: Sequence[Dataset]) -> list[Dataset]:
    """Returns the data sets with one label, one list of classes, and the same categories in shared columns."""
    section, label = experiment.data, label_name(experiment)
    datasets = with_same_coding(experiment, datasets)
    found = {one.name: class_names(one.columns, one.batch.space[label]) for one in datasets if one.label is not None}
    for k, one in enumerate(datasets):  # files of different players may have one name
        if one.label is not None and found[one.name] != (own := class_names(one.columns, one.batch.space[label])):
            found[f"{one.name} ({k + 1})"] = own
    classes: Sequence[str] | int | None = section.classes or (common_classes(found) if found else None)
    if classes is None and section.classes is None and section.where == "players":
        classes = None if any(label in one.batch.space for one in datasets) else _UNKNOWN
    elif classes is None and section.label is not None:
        names = [name for one in datasets for name in one.batch.space.names]
        require_name(f"label of {abridged([one.name for one in datasets], 4)},", label, names)
    tables = [one for one in datasets if one.name not in _TEXT_SETS]
    if len(datasets) > 1 and not any(column.public for one in tables for column in one.columns):
        datasets = with_same_words(datasets)
    # Classes are public if the experiment lists them, or if they come only from declared columns.
    labels = [column for one in datasets for column in one.columns if column.variable == label]
    public = bool(section.classes) or all(column.public for column in labels)
    if classes is not None:
        datasets = [with_classes(one, label, classes, public=public) for one in datasets]
    datasets = with_same_kinds(datasets)
    names = [one.name for one in datasets]
    titles = [name if names.count(name) == 1 else f"{name} ({k + 1})" for k, name in enumerate(names)]
    _require_agreement(dict(zip(titles, map(_holding, datasets), strict=True)))
    return datasets


def with_same_coding(experiment: Experiment, datasets: Sequence[Dataset]) -> list[Dataset]:
    """Returns the players' data sets with one numbering of classes and one scale of pixels, or warns of differences."""
    return with_same_scales(experiment, with_same_numbers(experiment, datasets))


def custom_tests_like(experiment: Experiment, tests: Dataset, private: Dataset) -> Dataset:
    """Returns test rows from a user's loader with the labels and pixel scale of the private rows, or warns."""
    tests = numbered_like(experiment, tests, private)
    tests = named_like(experiment, tests, private)
    return with_number_types(scaled_like(experiment, tests, private), private.batch.space)


def tests_like(experiment: Experiment, tests: Dataset, private: Dataset | None) -> Dataset:
    """Returns test rows with the classes of the game, and with those of their variables that the private rows have.

    `private` is None if the private rows stay with their players.
    """
    label = label_name(experiment)
    has_label = private.label is not None if private is not None else experiment.data.classes != 0
    if tests.label is None and has_label:
        raise ExperimentError(f"the test rows of {tests.name} have no {label}; give them labels")
    tests = scaled_like(experiment, numbered_like(experiment, tests, private), private)
    if private is None:
        if loose := [c.name for c in tests.columns if c.words and not c.public and c.variable != label]:
            raise ExperimentError(
                f"the categories of {abridged(loose, 6)} in {tests.name} cannot be matched with data.where=players; "
                "declare them in data.schema"
            )
        classes = experiment.data.classes
        return with_classes(tests, label, classes) if classes else tests
    if private.label is not None:
        tests = with_classes(tests, label, class_names(private.columns, private.batch.space[label]))
    elif tests.label is not None:
        raise ExperimentError(f"{tests.name} has labels for tests, but no player has any; give one of them labels")
    shared = [name for name in private.batch.space.names if name in tests.batch.space]
    if set(shared) <= {label}:
        raise ExperimentError(
            f"the test rows of {tests.name} have {', '.join(tests.batch.space.names)}, but {private.name} has "
            f"{', '.join(private.batch.space.names)}; name the variables alike"
        )
    encoders = {f"the test rows of {tests.name}": (shared, tests.encoders), private.name: (shared, private.encoders)}
    require_same_encoders(encoders)
    batch, gaps = batch_with_gaps([part for part in values_of(private) if part.variable.name in shared])
    like = replace(private, batch=batch, gaps=gaps, columns=tuple(c for c in private.columns if c.variable in shared))
    tests = coded_like(_bounded_like(tests, like.batch.space), like)
    _require_agreement({f"the test rows of {tests.name}": _holding(tests), private.name: _holding(like)})
    return tests


def require_encoded(experiment: Experiment, encoders: Sequence[Mapping[str, str]], variables: Sequence[str]) -> None:
    """Raises `UnknownNameError` if `data.encoders` names a variable that no player has."""
    encoded = {name for own in encoders for name in own}
    for name in experiment.data.encoders.keys() - encoded:
        require_name("variable in data.encoders,", name, dict.fromkeys([*variables, *encoded]))


def agreed_classes(experiment: Experiment, specs: Mapping[Hashable, PlayerSpec]) -> tuple[Any, bool]:
    """Finds the classes of a game from the summaries of its players, for `data.where: players`.

    Returns the value for `data.classes`, or None if none is needed, and whether the players must read their rows again
    with that value.
    """
    section, label = experiment.data, label_name(experiment)
    modelling = {p: spec for p, spec in specs.items() if spec.label == label and label in spec.variables}
    if section.classes is not None or not modelling:
        return None, False
    if any(spec.private is not None for spec in modelling.values()):
        if section.separate:
            raise ExperimentError(
                "players with a privacy budget do not reveal their classes; list them in data.classes"
            )
        return None, False
    found = {
        f"player {player}": class_names(spec.columns, spec.variables[label])
        for player, spec in modelling.items()
        if any(label in space for space in row_spaces(spec)) or spec.class_shares is not None
    }
    if not found:
        if section.label is None:
            return 0, True
        raise ExperimentError(f"no player's rows have the label {label!r}; correct data.label, or list data.classes")
    differ = len(found) < len(modelling) or len(set(found.values())) > 1
    if not differ and not section.separate:
        return None, False
    classes = common_classes(found)
    return classes if isinstance(classes, int) else list(classes), differ


def require_summaries_agree(experiment: Experiment, specs: Mapping[Hashable, PlayerSpec]) -> None:
    """Raises an error if players that read their own rows give one variable different meanings."""
    holdings: dict[Hashable, _Holding] = {}
    for player, spec in specs.items():
        if spec.private is None:  # the columns of the others stay with them
            variables = list({v.name: v for space in row_spaces(spec) for v in space}.values())
            holdings[f"player {player}"] = _Holding(variables, spec.columns, spec.encoders)
    _require_agreement(holdings)
    names = [name for spec in specs.values() for name in spec.variables.names]
    require_encoded(experiment, [spec.encoders for spec in specs.values()], names)


def _holding(dataset: Dataset) -> _Holding:
    return _Holding(dataset.batch.space.variables, dataset.columns, dataset.encoders)


def _bounded_like(tests: Dataset, space: Space) -> Dataset:
    """Gives real variables the bounds that they have in `space`, which differ between images and arrays."""
    variables = [
        replace(v, low=space[v.name].low, high=space[v.name].high, units=space[v.name].units)
        if v.name in space and v.kind == space[v.name].kind == "real"
        else v
        for v in tests.batch.space
    ]
    return replace(tests, batch=Space(tuple(variables)).batch(tests.batch.arrays))


def _require_agreement(holdings: Mapping[Any, _Holding]) -> None:
    """Raises an error if a variable differs between holders in its encoder, kind, shape, categories or scale."""
    require_same_encoders({who: ([v.name for v in one.variables], one.encoders) for who, one in holdings.items()})
    first: dict[tuple[str, str], tuple[Hashable, Any, str]] = {}
    for who, one in holdings.items():
        columns = {column.variable: column for column in one.columns}
        for v in one.variables:
            for remedy, (value, text) in _meaning(v, columns.get(v.name)).items():
                other, theirs, said = first.setdefault((v.name, remedy), (who, value, text))
                if value != theirs:
                    raise ExperimentError(f"variable {v.name!r} has {said} in {other}, but {text} in {who}; {remedy}")


def _meaning(variable: Variable, column: Column | None) -> dict[str, tuple[Any, str]]:
    """Returns what must agree for a variable: a value and its description, keyed by the remedy for a difference."""
    column = column or Column(variable.name, variable.name, variable.kind)
    scale = (column.mean, column.deviation, column.offset)
    logarithm = "" if column.offset is None else f" after log(x + {column.offset:.4g})"
    words = f"the categories {abridged(column.words, 6)}" if column.words else "categories without names"
    meaning: dict[str, tuple[Any, str]] = {
        "give images one `size` and `colour`, or an encoder": (variable.shape, f"the shape {variable.shape}"),
        "set the option `kinds` of the tables, or declare it in data.schema": (variable.kind, f"kind {variable.kind}"),
        "declare its categories in data.schema": (column.words, words),
        "declare it alike for all": (scale, f"the scale {scale[0]:.4g} ± {scale[1]:.4g}{logarithm}"),
    }
    return meaning | ({"convert one of them": (column.unit, f"the unit {column.unit}")} if column.unit else {})
