"""Adds Gaussian noise to real variables, so that they have a density."""

from dataclasses import replace

from ...space import Space
from ...variables.variable import holds_integers
from ..dataset import Dataset
from ..spec import ALL_FEATURES, DataSpec, Source
from ..streams import Purpose, spawned_rng
from .equal_rows import with_digests


def with_noise(dataset: Dataset, source: Source, spec: DataSpec) -> Dataset:
    """Adds `Preprocessing.noise` to the real variables, and removes their bounds. Each source has its own noise."""
    sigma = spec.preprocessing.noise
    if sigma == 0:
        return dataset
    if spec.partitioning.group == ALL_FEATURES or spec.finds_repeats(source):
        dataset = with_digests(dataset, spec)  # Equal rows can be recognised only before the noise.
    rng = spawned_rng(spec.seed, Purpose.NOISE, *source.noise_stream)
    space = Space(tuple(replace(v, units=None) if holds_integers(v) else v for v in unbounded(dataset.batch.space)))
    arrays = dict(dataset.batch.arrays)
    for name in (v.name for v in space if v.kind == "real" and v.name != dataset.target):
        arrays[name] = arrays[name] + sigma * rng.standard_normal(arrays[name].shape)
    return replace(dataset, batch=space.batch(arrays))


def unbounded(space: Space) -> Space:
    """Returns the space without the bounds of its real variables. Black-box models use this form of the space."""
    bounded = {v.name for v in space if v.kind == "real" and (v.low, v.high) != (None, None)}
    return Space(tuple(replace(v, low=None, high=None) if v.name in bounded else v for v in space))
