"""The centres and scales of columns, and the maps that they define."""

from typing import NamedTuple

import numpy as np

from ...models.protocol import Array

_LINEAR, _BEND, _LARGEST = 2.5, 1.5, 1e15
"""The scales up to which `Frame.compressed` is linear, the scales per factor e beyond them, and the most scales."""


class Frame(NamedTuple):
    """The `centre` and the `scale` of each column, `[d]`."""

    centre: Array
    scale: Array

    def standardised(self, x: Array) -> Array:
        """Returns rows `[n, d]` in scales from the centre. NaN stays NaN."""
        with np.errstate(over="ignore"):
            return np.asarray(((x - self.centre) / self.scale).clip(-_LARGEST, _LARGEST))

    def restored(self, u: Array) -> Array:
        """Inverts `standardised`."""
        return self.centre + self.scale * u

    def compressed(self, x: Array) -> Array:
        """Returns the standardised rows, which grow only logarithmically beyond `_LINEAR` scales.

        An outlier, or a column whose scale is far too small, then takes little of a row's clipping bound. Unlike a
        clipped column, it still shows where its values are.
        """
        u = self.standardised(x)
        return np.asarray(u.clip(-_LINEAR, _LINEAR) + np.sign(u) * _BEND * np.log1p(_beyond(u) / _BEND))

    def expanded(self, z: Array) -> tuple[Array, Array]:
        """Inverts `compressed`. Returns the values, and their derivatives with respect to z."""
        growth = np.expm1(np.minimum(_beyond(z) / _BEND, np.log(_LARGEST)))
        u = z.clip(-_LINEAR, _LINEAR) + np.sign(z) * _BEND * growth
        return self.restored(u), self.scale * (1 + growth)


def _beyond(u: Array) -> Array:
    return np.asarray(np.maximum(np.abs(u) - _LINEAR, 0))
