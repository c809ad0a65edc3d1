"""Converts generators to the parts that flooding sends, and back.

A part holds only what generating needs. It is never the `state()` of a model, which may describe single private rows.
"""

from functools import partial
from typing import Any, Protocol, cast, runtime_checkable

import numpy as np

from ....games.exchange.forwarding import MIXED_CLASSES, Part, Sampler
from ...models.exponential_family import ExponentialFamilyModel, PartialFamily

_LARGEST_MEAN = 1e100


@runtime_checkable
class HasParts(Protocol):
    """The protocol of the generators, other than exponential families, that implement the functions below."""

    def _part_format(self) -> object: ...

    def _parts(self, mass: float, max_bytes: int) -> list[Part]: ...

    def _read_part(self, data: bytes) -> Sampler: ...


def part_format(model: Any) -> object:
    """Returns a value that is equal for models that can read each other's parts, or None if a model has no parts."""
    if type(model).generate is ExponentialFamilyModel.generate:
        return type(model.family), model.family.size, getattr(model.family, "parameters", None)
    return model._part_format() if isinstance(model, HasParts) else None


def parts_of(model: Any, mass: float, max_bytes: int) -> list[Part]:
    """Returns the parts of a fitted model, with the given total mass, and if possible of at most `max_bytes` each."""
    if isinstance(model, ExponentialFamilyModel):
        # A variance is a difference of mean parameters, which single precision could make negative.
        return [Part(MIXED_CLASSES, mass, model.mean_parameters.astype("<f8").tobytes())]
    return cast("HasParts", model)._parts(mass, max_bytes)


def read_part(model: Any, data: bytes) -> Sampler:
    """Returns the sampler of an untrusted part of a model like this one. It raises an exception if that is invalid."""
    if not isinstance(model, ExponentialFamilyModel):
        return cast("HasParts", model)._read_part(data)
    family = model.family
    mean = np.frombuffer(data, "<f8").reshape(family.size)
    if not (np.abs(mean) < _LARGEST_MEAN).all():
        raise ValueError("got mean parameters that are huge or not finite")
    if isinstance(family, PartialFamily):
        family.require_member(mean)
    else:
        family.require_interior(mean)
    family.sample(mean, 1, np.random.default_rng(0))  # NumPy refuses some valid parameters, such as huge rates.
    return partial(family.sample, mean)
