"""Converts generators to the parts that flooding sends, and back.

A part holds only what generating needs. It is never the `state()` of a model, which may describe single private rows.
"""

from functools import partial
from typing import Any, cast

import numpy as np

from ....games.exchange.forwarding import MIXED_CLASSES, Part, PartCodec, Sampler
from ....games.model_traits import declared_tags, tags_of
from ...models.exponential_family import ExponentialFamilyModel, PartialFamily

_LARGEST_MEAN = 1e100


def part_format(model: Any) -> object:
    """Returns a value that is equal for models that can read each other's parts, or None if a model has no parts."""
    if type(model).generate is ExponentialFamilyModel.generate:
        return type(model.family), model.family.size, getattr(model.family, "parameters", None)
    codec = tags_of(type(model)).parts
    if codec is None or (codec.supports is not None and not codec.supports(model)):
        return None
    declaring = [base for base in type(model).__mro__ if getattr(declared_tags(base), "parts", None) == codec]
    first: Any = declaring[-1]
    return codec if type(model).generate is first.generate else None  # Otherwise its parts generate other rows.


def parts_of(model: Any, mass: float, max_bytes: int) -> list[Part]:
    """Returns the parts of a fitted model, with the given total mass, and if possible of at most `max_bytes` each."""
    if isinstance(model, ExponentialFamilyModel):
        # A variance is a difference of mean parameters, which single precision could make negative.
        return [Part(MIXED_CLASSES, mass, model.mean_parameters.astype("<f8").tobytes())]
    return _codec_of(model).split(model, mass, max_bytes)


def read_part(model: Any, data: bytes) -> Sampler:
    """Returns the sampler of an untrusted part of a model like this one. It raises an exception if that is invalid."""
    if not isinstance(model, ExponentialFamilyModel):
        return _codec_of(model).read(model.space, data)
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


def _codec_of(model: Any) -> PartCodec:
    return cast("PartCodec", tags_of(type(model)).parts)
