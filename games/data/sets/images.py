"""Builds the built-in data sets of labelled images."""

from typing import Any

from numpy.typing import NDArray

from ...space import Space, batch_with_pixels
from ...variables.pixels import WHITE
from ...variables.variable import Variable
from ..coding import INTENSITIES, Coding
from ..dataset import Dataset
from ..readers.media.images import image_variable, shades


def image_dataset(
    name: str,
    levels: NDArray[Any],
    labels: NDArray[Any],
    binarize: float | None,
    *,
    white: int = WHITE,
    classes: int = 10,
    image: str = "x",
    label: str = "label",
) -> Dataset:
    """Builds a data set of labelled images. `image` and `label` are the names of its two variables.

    Arguments:
        levels: the images, `[n, rows, columns]`, optionally with an axis of colour channels, from 0 to `white`.
        labels: the class of each image, `[n]`, from 0 to `classes` - 1.
        binarize: the threshold in [0, 1] above which a pixel becomes 1; None to keep intensities.
    """
    space = Space(
        (Variable(label, "categorical", categories=classes), image_variable(image, levels.shape[1:], binarize))
    )
    batch = batch_with_pixels(space, {label: labels, image: shades(levels, white, binarize)})
    return Dataset(name, batch, label, coding=Coding(scales={image: INTENSITIES} if binarize is None else {}))
