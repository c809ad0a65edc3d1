"""Brings the pixels of several sources to one scale, and reports scales that still differ.

Loaders divide images of bytes by 255, but keep other arrays as they are, even if these hold the same numbers.
"""

from collections.abc import Sequence
from dataclasses import replace

from .....topology._support.notes import Note, not_about
from .....topology._support.values.mappings import only
from ....space import Space
from ....variables.pixels import WHITE
from ....variables.variable import Variable
from ...coding import INTENSITIES, Scale
from ...dataset import Dataset
from ...errors import DatasetCorrupt, warn_misread
from ...spec import DataSpec


def with_same_scales(datasets: Sequence[Dataset], spec: DataSpec) -> list[Dataset]:
    """Returns the players' data sets with pixels in [0, 1], if the loader of any of them scaled its pixels."""
    references: dict[str, Dataset] = {}
    for dataset in datasets:
        for name, scale in dataset.coding.scales.items():
            if name not in references or scale.intensities:
                references[name] = dataset
    matched = []
    for dataset in datasets:
        _warn_if_uncompared(dataset, spec)
        for name in dataset.coding.scales:
            dataset = _matched(dataset, references[name], name, spec)
            own = dataset.coding.scales[name]
            wanted = references[name].coding.scales[name]
            if own.differs(wanted):
                warn_misread(
                    f"{name} has {own} in {dataset.name}, but {wanted} in {references[name].name}; if their scales "
                    "differ, save both alike, for example images as bytes (uint8)"
                )
        matched.append(dataset)
    return matched


def scaled_like(tests: Dataset, private: Dataset | None, spec: DataSpec) -> Dataset:
    """Returns further rows with pixels on the scale of the private rows, which are None if they stay with the players.

    Raises:
        DatasetCorrupt: an array is on another scale, and cannot be converted.
    """
    if private is None:
        _warn_if_uncompared(tests, spec)
        return tests
    for name in only(private.coding.scales, tests.coding.scales):
        tests = _matched(tests, private, name, spec)
        require_scale(f"{name} in {tests.name}", tests.coding.scales[name], private.coding.scales[name], len(tests))
    return tests


def require_scale(what: str, new: Scale, known: Scale, rows: int) -> None:
    """Raises `DatasetCorrupt` unless the scale of a number of further rows can be that of the private rows."""
    if not known.admits(new, rows):
        raise DatasetCorrupt(
            f"{what} has {new}, expected the scale of the private rows, which have {known.coarse()}; rescale it "
            "(images of bytes are divided by 255, and floats are not)"
        )


def _matched(dataset: Dataset, reference: Dataset, name: str, spec: DataSpec) -> Dataset:
    """Returns a data set with the variable `name` on the scale of `reference`, if one has bytes and the other not."""
    own = dataset.coding.scales[name]
    wanted = reference.coding.scales[name]
    how = spec.preprocessing
    transformed = name in dataset.encoders or how.noise > 0
    if how.compares_sources and not transformed:
        if own.is_unscaled(wanted):
            return _rescaled(dataset, name, to_intensities=True)
        if wanted.is_unscaled(own):
            return _rescaled(dataset, name, to_intensities=False)
    return dataset


def _rescaled(dataset: Dataset, name: str, *, to_intensities: bool) -> Dataset:
    """Converts the pixels of a variable from [0, 255] to [0, 1], or back."""
    old = dataset.batch[name]
    values = old / WHITE if to_intensities else old * WHITE
    scale = Scale.of(values, intensities=to_intensities)
    variables = {v.name: v for v in dataset.batch.space}
    variables[name] = Variable(name, "real", values.shape[1:])
    return replace(
        dataset,
        batch=Space(tuple(variables.values())).batch({**dataset.batch.arrays, name: values}),
        notes=(
            *not_about(name, dataset.notes),
            Note(f"{scale} in {dataset.name}, to match the other files", about=name),
        ),
        coding=replace(dataset.coding, scales={**dataset.coding.scales, name: scale}),
    )


def _warn_if_uncompared(dataset: Dataset, spec: DataSpec) -> None:
    """Warns of unscaled images in a file that no process reads together with the other files."""
    has_several_files = len(spec.sources) > 1 or any(source.test for source in spec.sources)
    if not spec.preprocessing.at_players or not has_several_files:
        return
    for name, scale in dataset.coding.scales.items():
        if scale.is_unscaled(INTENSITIES) and len(dataset.batch.space[name].shape) > 1:
            warn_misread(
                f"{name} keeps its {scale} in {dataset.name}, whereas images of bytes are scaled to [0, 1]; files are "
                "not compared with data.where=players, so save all of them alike"
            )
