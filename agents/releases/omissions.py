"""Finds what a release has left out, by comparing its stand-ins with the private rows."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import numpy as np

from ...games import Batch, Variable
from ...games.metadata.grid import PRESENT
from ..models.protocol import Mask


@dataclass(frozen=True)
class Omissions:
    """What the stand-ins of a player do not describe. Apart from `everything`, it reveals private rows without noise.

    Arguments:
        everything: whether there are no stand-ins. The other fields are then empty.
        classes: the classes of private rows of which no stand-in has a further value.
        variables: the variables that private rows have, and no stand-in has.
        columns: by array, the flat positions that are NaN in all stand-ins, although these have other positions.
    """

    everything: bool = False
    classes: tuple[int, ...] = ()
    variables: tuple[str, ...] = ()
    columns: Mapping[str, tuple[int, ...]] = field(default_factory=dict)


def omissions_of(private: Sequence[Batch], stand_ins: Sequence[Batch], label: str | None) -> Omissions | None:
    """Returns what the stand-ins lack, or None if that is nothing.

    >>> from nashgossip.games import Space
    >>> space = Space((Variable("x", "real"), Variable("c", "categorical", categories=3)))
    >>> private = space.batch({"x": [0.1, 0.2, 8.0], "c": [0, 0, 2]})
    >>> omissions_of([private], [space.batch({"x": [0.3], "c": [0]})], "c").classes
    (2,)
    """
    if not stand_ins:
        return Omissions(everything=True)
    released = _known_columns(stand_ins)
    variables = tuple(name for name in _known_columns(private) if name not in released)
    columns = {name: tuple(np.flatnonzero(~known).tolist()) for name, known in released.items() if not known.all()}
    classes = []
    if label is not None and label in released:
        classes = sorted(_described_classes(private, label) - _described_classes(stand_ins, label))
    if not (classes or variables or columns):
        return None
    return Omissions(classes=tuple(classes), variables=variables, columns=columns)


def _known_columns(batches: Sequence[Batch]) -> dict[str, Mask]:
    """Returns for each variable that some row has which of its flat positions some row has, `[size]`."""
    known: dict[str, Mask] = {}
    for batch in batches:
        for name, cells in _known_cells(batch).items():
            if cells.any():
                known[name] = cells.any(axis=0) | known.get(name, False)
    return known


def _described_classes(batches: Sequence[Batch], label: str) -> set[int]:
    """Returns the classes of the rows that have a label and some other value."""
    classes: set[int] = set()
    for batch in batches:
        has_value = {name: cells.any(axis=1) for name, cells in _known_cells(batch).items()}
        has_label = has_value.pop(label, None)
        if has_label is not None and has_value:
            classes.update(batch[label][has_label & np.any(list(has_value.values()), axis=0)].tolist())
    return classes


def _known_cells(batch: Batch) -> dict[str, Mask]:
    """Returns which values of each variable are neither NaN nor marked as missing, `[n, size]`."""
    indicators = {variable.gap_of: variable.name for variable in batch.space if variable.gap_of is not None}
    cells = {}
    for variable in batch.space:
        if variable.gap_of is None:
            cells[variable.name] = _are_numbers(batch, variable)
            if variable.name in indicators:
                is_present = batch[indicators[variable.name]] == PRESENT
                cells[variable.name] = cells[variable.name] & is_present.reshape(len(batch), -1)
    return cells


def _are_numbers(batch: Batch, variable: Variable) -> Mask:
    values = batch.compact[variable.name]  # Images that are stored as bytes are not converted.
    if isinstance(values, np.ndarray) and variable.kind == "real":
        return ~np.isnan(values).reshape(len(batch), variable.size)
    return np.broadcast_to(True, (len(batch), variable.size))
