"""The coordinates in which an adaptive release measures its rows. They are found within the budget."""

import math
from dataclasses import dataclass, replace
from typing import final

import numpy as np

from .....games.releases.queries import Queries
from ....models.cosines import SMOOTH, Cosines, low_share
from ....models.protocol import Array, Mask
from ...estimation.centres import find_centre
from ...estimation.frame import Frame
from ...estimation.location import locate
from ...estimation.sums import share_for, typical_norm, usual_octave
from .domain import Domain, Range

_FREQUENCIES, _FEWEST_FREQUENCIES, _MOST_FREQUENCIES = 6.5, 32, 384
"""Images of n rows keep `_FREQUENCIES` × √(n / σ) coefficients together, within these limits."""

_SMALLEST_IMAGE = 32
"""Arrays with fewer values are treated as vectors, because they have no frequencies to spare."""

_REACH = 4.0
"""The distance from the centre, in scales, that the range of a located vector covers."""


@final
@dataclass(frozen=True, eq=False)
class Coordinates:
    """Maps rows in the units of a domain to k coordinates that have about the mean 0 and similar scales.

    The coordinates are the low frequencies of images, followed by the values of vectors.

    Arguments:
        images: the basis of each image, by its position in the domain.
        frame: the centres and the scales of the k coordinates.
        radius: the typical norm of a transformed row.
    """

    domain: Domain
    images: dict[int, Cosines]
    frame: Frame
    radius: float

    @staticmethod
    def fit(x: Array, rows: int, domain: Domain, queries: Queries) -> Coordinates:
        """Finds the coordinates of private rows `[n, d]`, whose public number is `rows`. Missing values are NaN."""
        images = _bases(x, rows, domain, queries)
        frames = []
        squared_radius = 0.0
        if images:
            z = _coefficients(x, domain, images)
            frames.append(_image_frame(z, rows, queries))
            squared_radius += z.shape[1]
        if (in_vector := _in_vector(domain, images)).any():
            declared, resolution = domain.declared_frame()
            declared = Frame(declared.centre[in_vector], declared.scale[in_vector])
            frames.append(locate(x[:, in_vector], rows, declared, resolution[in_vector], queries))
        frame = Frame(*map(np.concatenate, zip(*frames, strict=True)))
        found = Coordinates(domain, images, frame, np.sqrt(squared_radius + in_vector.sum() / 2))
        if not in_vector.any():
            return found
        radius = typical_norm(np.nan_to_num(found.transform(x)), rows, found.radius, queries, octaves=2.0)
        return replace(found, radius=radius)

    def transform(self, x: Array) -> Array:
        """Returns the coordinates `[n, k]` of rows `[n, d]`. Only the values of vectors are compressed."""
        z = np.hstack([_coefficients(x, self.domain, self.images), x[:, _in_vector(self.domain, self.images)]])
        return np.where(self._is_coefficient, self.frame.standardised(z), self.frame.compressed(z))

    def points(self, u: Array) -> Array:
        """Returns the rows `[n, d]` that have the coordinates u."""
        return self._columns(np.where(self._is_coefficient, self.frame.restored(u), self.frame.expanded(u)[0]))

    def directions(self, u: Array) -> Array:
        """Returns the differences of rows, `[n, d]`, that correspond to small differences u of coordinates."""
        return self._columns(u * self.frame.scale)

    def located_domain(self) -> Domain:
        """Returns a domain whose ranges enclose nearly all rows. Images with bounds keep theirs."""
        centre = self.points(np.zeros((1, len(self.frame.scale))))[0]
        scale = np.zeros(self.domain.size)
        scale[_in_vector(self.domain, self.images)] = self.frame.scale[~self._is_coefficient]
        ranges = []
        for position, (one, at) in enumerate(self.domain):
            if position not in self.images:
                ranges.append(one.narrowed(centre[at] - _REACH * scale[at], centre[at] + _REACH * scale[at]))
            elif one.bounded:
                ranges.append(one)
            else:
                radius = self.frame.scale[0] * np.sqrt(self._is_coefficient.sum())
                width = 2 * _REACH * radius / np.sqrt(one.variable.size)
                ranges.append(Range(one.variable, one.centre + one.width * centre[at], one.width * width, False))
        return Domain(tuple(ranges))

    @property
    def _is_coefficient(self) -> Mask:
        return np.arange(len(self.frame.scale)) < sum(basis.count for basis in self.images.values())

    def _columns(self, z: Array) -> Array:
        x = np.empty((len(z), self.domain.size))
        start = 0
        for position, (_, at) in enumerate(self.domain):
            if (basis := self.images.get(position)) is not None:
                x[:, at] = basis.inverse(z[:, start : start + basis.count])
                start += basis.count
        x[:, _in_vector(self.domain, self.images)] = z[:, start:]
        return x


def _bases(x: Array, rows: int, domain: Domain, queries: Queries) -> dict[int, Cosines]:
    """Returns a basis for each array with several axes whose neighbouring values are similar, by a noisy test."""
    shapes = {}
    for position, (one, at) in enumerate(domain):
        if one.is_image and one.variable.size >= _SMALLEST_IMAGE:
            excess = np.nan_to_num(low_share(x[:, at], one.variable.shape) - SMOOTH)
            share = share_for(queries, rows, 0.1, 0.015 / len(domain.ranges))
            bound = 0.25
            # Images are more common than other arrays, so a doubtful result counts for them.
            if queries.total(excess[:, None], bound, share)[0] > -bound * queries.deviation(share):
                shapes[position] = one.variable.shape
    count = np.clip(_FREQUENCIES * np.sqrt(rows / queries.sigma), _FEWEST_FREQUENCIES, _MOST_FREQUENCIES)
    return {k: Cosines(shape, min(int(count / len(shapes)) + 1, math.prod(shape))) for k, shape in shapes.items()}


def _coefficients(x: Array, domain: Domain, images: dict[int, Cosines]) -> Array:
    parts = [images[position].transform(x[:, at]) for position, (_, at) in enumerate(domain) if position in images]
    return np.hstack([np.empty((len(x), 0)), *parts])


def _in_vector(domain: Domain, images: dict[int, Cosines]) -> Mask:
    """Returns the mask of the columns that belong to no image, `[d]`."""
    return domain.by_column([position not in images for position in range(len(domain.ranges))]) > 0


def _image_frame(z: Array, rows: int, queries: Queries) -> Frame:
    """Returns the centre of the coefficients, and one scale for all of them."""
    with np.errstate(over="ignore", divide="ignore"):
        norms = np.linalg.norm(np.nan_to_num(z), axis=1)
        logs = np.where(norms > 0, np.log2(norms), np.nan)
    centre, radius = find_centre(z, rows, 2 ** usual_octave(logs, rows, queries), queries)
    return Frame(centre, np.full(len(centre), radius / np.sqrt(len(centre))))
