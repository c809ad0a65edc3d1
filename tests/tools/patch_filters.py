"""Prints the filters of the encoder `patches`, as they are stored in its `FILTERS_FILE`.

This script records how they were derived. Its result may vary with the JPEG decoder, NumPy and LAPACK, which is why the
package stores the filters. Do not replace that file: stored runs depend on it.
"""

import json

import numpy as np
from sklearn.datasets import load_sample_images

from nashgossip.games.data.preprocessing.encoders.patches import UNIT, contrasts, patches_of
from nashgossip.games.data.preprocessing.encoders.pixels import resized

CREDIT = (
    "Derived from scikit-learn's two sample photographs, under CC BY 2.0: "
    "flickr.com/photos/danielbuechele/6061409035 and flickr.com/photos/vultilion/6056698931"
)


def filters():
    """Returns integer filters that include the whitening, `[128, 75]`."""
    patches = public_patches()
    variances, axes = np.linalg.eigh(np.cov(patches.T))
    whitening = axes / np.sqrt(variances + 0.05) @ axes.T
    directions = spherical_k_means((patches - patches.mean(axis=0)) @ whitening, np.random.default_rng(0))
    # Rounding the partial sums keeps the sum of each filter at exactly 0.
    partial_sums = np.rint(np.cumsum(UNIT * directions @ whitening, axis=1))
    return np.diff(partial_sums, prepend=0).astype(int)


def public_patches():
    """Returns the normalised patches of the photographs at a sixth of their size, where they resemble small images."""
    photographs = [resized(np.moveaxis(image, 2, 0), 71, 106) for image in load_sample_images().images]
    patches = np.concatenate([patches_of(image) for image in photographs])
    return (patches - patches.mean(axis=1, keepdims=True)) / contrasts(patches)[:, None]


def spherical_k_means(points, rng, count=128, steps=10):
    """Returns unit vectors along which the points cluster, whatever their sign."""
    energy = np.square(points).sum(axis=1)
    directions = unit_rows(rng.choice(points, count, replace=False, p=energy / energy.sum()))
    for _ in range(steps):
        projections = points @ directions.T
        is_nearest = abs(projections) == abs(projections).max(axis=1, keepdims=True)
        directions = unit_rows(directions + (projections * is_nearest).T @ points)
    return directions


def unit_rows(rows):
    return rows / np.linalg.norm(rows, axis=1, keepdims=True)


if __name__ == "__main__":
    lines = ",\n".join(json.dumps(row, separators=(",", ":")) for row in filters().tolist())
    print(f'{{"credit": "{CREDIT}",\n"filters": [\n{lines}\n]}}')
