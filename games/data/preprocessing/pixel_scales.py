"""Brings arrays to the scale of other rows. Loaders divide images of bytes by 255, but keep floats as they are."""

from collections.abc import Mapping
from dataclasses import replace

from ....topology._support.notes import Note
from ....topology._support.values.mappings import only, without
from ...variables.pixels import WHITE
from ...variables.variable import Variable
from ..coding import Scale
from ..dataset import Dataset, with_variable
from ..errors import DatasetCorrupt
from ..values import Values


def with_scales(dataset: Dataset, known: Mapping[str, Scale]) -> Dataset:
    """Converts pixels between [0, 255] and [0, 1] where only they or the `known` ones were bytes."""
    for name, own in without(only(dataset.coding.scales, known), *dataset.encoders).items():
        if own.is_unscaled(known[name]):
            values = dataset.batch[name] / WHITE
        elif known[name].is_unscaled(own):
            values = dataset.batch[name] * WHITE
        else:
            continue
        scale = Scale.of(values, intensities=not own.intensities)
        dataset = with_variable(
            dataset,
            Values(Variable(name, "real", values.shape[1:]), values, ~dataset._having(name)),
            None,
            Note(f"{scale} in {dataset.name}, to match the other files", about=name),
            coding=replace(dataset.coding, scales={**dataset.coding.scales, name: scale}),
        )
    return dataset


def require_scale(what: str, new: Scale, known: Scale, rows: int) -> None:
    """Raises `DatasetCorrupt` unless the scale of a number of further rows can be that of the private rows."""
    if not known.admits(new, rows):
        raise DatasetCorrupt(
            f"{what} has {new}, expected the scale of the private rows, which have {known.coarse()}; rescale it "
            "(images of bytes are divided by 255, and floats are not)"
        )
