"""Compares the summaries of players that read their own rows, for `data.where: players`."""

from collections.abc import Hashable, Mapping, Sequence
from typing import Any

from .....games import PlayerSpec
from .....games.data.errors import DataSpecError
from .....games.data.preprocessing.classes import class_names, common_classes
from .....games.data.preprocessing.columns.columns import key_of
from .....games.data.preprocessing.matching import Holding, require_agreement
from .....games.data.readers.arrays.npz import split_name
from .....games.data.spec import Task
from .....games.specs.rows import row_spaces
from .....topology import require_name
from ...experiment import Experiment, ExperimentError
from .entries import label_name


def agreed_task(experiment: Experiment, specs: Sequence[PlayerSpec]) -> Task | None:
    """Returns the task that the labelled player with the most rows has found, or None if no player has a target."""
    targets = {target_of(experiment, spec) for spec in specs} - {None}
    if not targets:
        return None
    labelled = [spec for spec in specs if any(targets.intersection(space.names) for space in row_spaces(spec))]
    largest = max(labelled or specs, key=lambda spec: spec.rows)
    return "classification" if target_of(experiment, largest) is None else "regression"


def target_of(experiment: Experiment, spec: PlayerSpec) -> str | None:
    """Returns the name of a player's numeric target, or None if it has none."""
    section = experiment.data
    is_named = section.label or any(own.get("label") for own in (section.options, *section.players.values()))
    if spec.label is not None or not (is_named or section.separate or section.source == "images"):
        return None
    numeric = {key_of(v.name): v.name for v in spec.variables if v.units is not None and not v.shape}
    label = key_of(label_name(experiment))
    return numeric.get(label) or numeric.get(split_name(label)[0])  # The array `y_train` becomes the variable `y`.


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
    holdings: dict[Hashable, Holding] = {}
    for player, spec in specs.items():
        if spec.private is None:  # the columns of the others stay with them
            variables = list({v.name: v for space in row_spaces(spec) for v in space}.values())
            holdings[f"player {player}"] = Holding(variables, spec.columns, spec.encoders)
    try:
        require_agreement(holdings)
    except DataSpecError as error:
        raise ExperimentError(*error.args) from None
    names = [name for spec in specs.values() for name in spec.variables.names]
    require_encoded(experiment, [spec.encoders for spec in specs.values()], names)


def require_encoded(experiment: Experiment, encoders: Sequence[Mapping[str, str]], variables: Sequence[str]) -> None:
    """Raises `UnknownNameError` if `data.encoders` names a variable that no player has."""
    encoded = {name for own in encoders for name in own}
    for name in experiment.data.encoders.keys() - encoded:
        require_name("variable in data.encoders,", name, dict.fromkeys([*variables, *encoded]))
