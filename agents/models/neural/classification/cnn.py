"""The convolutional network of NIID-Bench."""

from collections.abc import Sequence

from torch import nn

_SMALLEST, _SMALLEST_UNPADDED = 4, 16
"""The shortest side of an image that survives both pooling layers, with and without padding."""


def cnn(shape: Sequence[int], classes: int) -> nn.Sequential:
    """Returns a network with two 5 × 5 convolutions of 6 and 16 channels, and dense layers of 120 and 84 units.

    If a side of the images is shorter than 16 pixels, the convolutions are padded so that they keep the size.

    Arguments:
        shape: the shape of an image, `(channels, height, width)`.
        classes: the number of classes, or 1 for a numeric target.

    Raises:
        ValueError: the shape is not that of an image of at least 4 × 4 pixels.

    Source: Li, Diao, Chen & He, *Federated Learning on Non-IID Data Silos: An Experimental Study*, 2022.

    >>> sum(weights.numel() for weights in cnn((1, 28, 28), 10).parameters())
    44426
    """
    if len(shape) != 3 or min(shape[1:]) < _SMALLEST:
        raise ValueError(
            f"its input has the shape {list(shape)}, expected one image of at least {_SMALLEST} × {_SMALLEST} pixels; "
            "use a scikit-learn classifier or a network of your own"
        )
    channels, height, width = shape
    padding = 0 if min(height, width) >= _SMALLEST_UNPADDED else 2
    for _ in range(2):
        height, width = ((side - 4 + 2 * padding) // 2 for side in (height, width))
    return nn.Sequential(
        # Pooling commutes with ReLU, which then has a quarter of the values to process.
        *(nn.Conv2d(channels, 6, 5, padding=padding), nn.MaxPool2d(2), nn.ReLU()),
        *(nn.Conv2d(6, 16, 5, padding=padding), nn.MaxPool2d(2), nn.ReLU()),
        *(nn.Flatten(), nn.Linear(16 * height * width, 120), nn.ReLU(), nn.Linear(120, 84), nn.ReLU()),
        nn.Linear(84, classes),
    )
