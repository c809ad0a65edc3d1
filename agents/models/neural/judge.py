"""An evaluation classifier for generated images, and distances between sets of images in its feature space."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import final

import numpy as np
import torch
from numpy.typing import ArrayLike, NDArray
from torch import Tensor, nn

from ....topology._support.cache import user_cache
from ..seeding import seeded_globals
from .trainer.adam import Adam
from .trainer.devices import Placement
from .trainer.kernels import use_threads
from .trainer.modes import ModeSwitch
from .trainer.trainer import Trainer

_BATCH, _RATE = 64, 4e-3

_STEPS, _EPOCHS = 500, 3
"""The minimum numbers of gradient steps and of epochs, if `epochs` is None."""

_SMALLEST = 6
"""The minimum height and width of an image."""

_CHUNK = 1000
"""The number of images per forward pass. This number is small enough for the activations to stay in the cache."""

_VERSION = 2
"""The version number in the cache key of evaluation classifiers.

Increase it when the network, its name or its training changes, so that cached classifiers are retrained.
"""


class JudgeError(ValueError):
    """Images or labels are not valid for training or applying an evaluation classifier.

    Unlike `BatchError`, this error concerns plain arrays, not the rows of a game.
    """


@final
class Judge:
    """A convolutional evaluation classifier for images. It is used to evaluate players, and never to train them.

    It has two convolutions with 16 and 32 channels, a layer of 64 units whose activations are the `features`, and one
    output per class. Create it with `Judge.train` or `Judge.cached`. It runs on the CPU with one thread
    (`use_threads`), so that a seed always gives the same classifier.

    `accuracy` is the classification accuracy on the 10 % of the images that were held out from training.

    >>> from nashgossip.games.data import load_digits
    >>> digits = load_digits()
    >>> judge = Judge.train(digits.batch["x"], digits.labels, classes=10, seed=0, epochs=15)
    >>> bool(judge.accuracy > 0.9)
    True
    >>> judge.shares(digits.batch["x"][:10]).round(1).tolist()  # its first ten rows are 0 to 9
    [0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1]
    """

    def __init__(self, network: _Network, accuracy: float) -> None:
        self._network = network.eval()
        self.accuracy = accuracy

    @classmethod
    def train(
        cls, images: ArrayLike, labels: ArrayLike, *, classes: int, seed: int, epochs: int | None = None
    ) -> Judge:
        """Trains a classifier on 90 % of the images, with Adam and a learning rate that decays linearly to 0.

        Arguments:
            images: real-valued or binary images, `[n, rows, columns]`, of at least 6 × 6 pixels.
            labels: the class of each image, `[n]`, from 0 to classes − 1.
            classes: the number of classes.
            seed: the seed of the initial weights, the held-out split and the order of the rows.
            epochs: the number of epochs. If None, training runs for three epochs, or for as many as are needed to reach
                500 steps.

        Raises:
            JudgeError: the images or labels have the wrong shape, are not finite, are out of range, or are too few.
        """
        pictures, targets = _check_images(images), _check_labels(labels, classes)
        if len(pictures) != len(targets) or len(pictures) < 10:
            raise JudgeError(
                f"got {len(pictures)} images and {len(targets)} labels, expected equally many, and at least 10"
            )
        if epochs is not None and epochs < 1:
            raise JudgeError(f"epochs is {epochs}, expected at least 1, or None")
        order = np.random.default_rng(seed).permutation(len(pictures))
        held, kept = order[: len(order) // 10], order[len(order) // 10 :]
        with seeded_globals(seed):
            network = _Network(pictures.shape[1], pictures.shape[2], classes)
        network.centre.fill_(float(pictures[kept].mean(dtype=np.float64)))
        network.spread.fill_(float(pictures[kept].std(dtype=np.float64)) or 1.0)
        steps = -(-len(kept) // _BATCH)
        total = steps * (epochs or max(_EPOCHS, -(-_STEPS // steps)))
        rows, row_classes = torch.as_tensor(pictures), torch.as_tensor(targets)
        rng = np.random.default_rng([seed, 1])
        passes = (torch.as_tensor(rng.permutation(kept)) for _ in range(total // steps))
        batches = (batch for shuffled in passes for batch in torch.split(shuffled, _BATCH))

        def losses(_: int) -> list[Tensor]:
            batch = next(batches)
            return [nn.functional.cross_entropy(network(rows[batch]), row_classes[batch])]

        trainer = Trainer(network, Placement(torch.device("cpu")), ModeSwitch(network), threads=1)
        trainer.adam = Adam(network.parameters())
        trainer.descend(losses, lambda k: trainer.adam.step(_RATE * (1 - k / (total + 1))), total, seed=None)
        judge = cls(network, 0.0)
        judge.accuracy = float((judge.classes(pictures[held]) == targets[held]).mean())
        return judge

    @classmethod
    def cached(
        cls, images: ArrayLike, labels: ArrayLike, *, classes: int, seed: int, epochs: int | None = None
    ) -> Judge:
        """Works like `Judge.train`, but caches the result on disk for the same images, labels and options.

        Classifiers are cached as pickles, which can run code when they are read. They are therefore read only from the
        user's own cache folder. A corrupt entry is logged, and the classifier is retrained.

        The arguments are the same as those of `train`.
        """
        judge: Judge = user_cache("judges", compress=True).cache(_trained)(
            _check_images(images), _check_labels(labels, classes), classes, seed, epochs, _VERSION
        )
        return judge

    def probabilities(self, images: ArrayLike) -> NDArray[np.float32]:
        """Returns the probability of each class for each image, `[n, classes]`."""
        return self._chunked(images, lambda x: torch.softmax(self._network(x), dim=1))

    def classes(self, images: ArrayLike) -> NDArray[np.int64]:
        """Returns the most probable class of each image, `[n]`."""
        return np.asarray(self.probabilities(images).argmax(axis=1))

    def shares(self, images: ArrayLike) -> NDArray[np.float64]:
        """Returns the fraction of the images that is assigned to each class, `[classes]`.

        All fractions are 0 if there are no images.
        """
        predicted = self.classes(images)
        return np.asarray(np.bincount(predicted, minlength=self._network.classes) / max(len(predicted), 1))

    def features(self, images: ArrayLike) -> NDArray[np.float32]:
        """Returns the activations of the last hidden layer, `[n, 64]`. Images are compared by these activations."""
        return self._chunked(images, self._network.features)

    def _chunked(self, images: ArrayLike, network: Callable[[Tensor], Tensor]) -> NDArray[np.float32]:
        pictures = _check_images(images)
        if pictures.shape[1:] != self._network.size:
            raise JudgeError(
                f"images are {pictures.shape[1]} × {pictures.shape[2]}, expected "
                f"{self._network.size[0]} × {self._network.size[1]} as this judge was trained on; train another"
            )
        use_threads(1)
        with torch.no_grad():
            return torch.cat([network(chunk) for chunk in torch.split(torch.as_tensor(pictures), _CHUNK)]).numpy()


def _trained(images: ArrayLike, labels: ArrayLike, classes: int, seed: int, epochs: int | None, _version: int) -> Judge:
    return Judge.train(images, labels, classes=classes, seed=seed, epochs=epochs)


class _Network(nn.Module):
    """A small CNN that standardises images `[n, rows, columns]` and maps them to logits `[n, classes]`."""

    width = 64
    centre: Tensor
    spread: Tensor

    def __init__(self, rows: int, columns: int, classes: int) -> None:
        super().__init__()
        self.size, self.classes = (rows, columns), classes
        first = 2 if min(rows, columns) >= 16 else 1  # small images are not halved twice
        kernel = 5 if first == 2 else 3
        self.convolutions = nn.Sequential(
            nn.Conv2d(1, 16, kernel, stride=first, padding=kernel // 2),
            nn.ReLU(),
            nn.Conv2d(16, 32, 3, stride=2, padding=1),
            nn.ReLU(),
            nn.Flatten(),
        )
        height, breadth = (math.ceil(size / (2 * first)) for size in self.size)
        self.hidden = nn.Linear(32 * height * breadth, self.width)
        self.output = nn.Linear(self.width, classes)
        self.register_buffer("centre", torch.zeros(()))
        self.register_buffer("spread", torch.ones(()))

    def features(self, images: Tensor) -> Tensor:
        """Returns the activations of the last hidden layer, `[n, width]`."""
        scaled = (images - self.centre) / self.spread
        return torch.relu(self.hidden(self.convolutions(scaled[:, None])))

    def forward(self, images: Tensor) -> Tensor:
        logits: Tensor = self.output(self.features(images))
        return logits


def _check_images(images: ArrayLike) -> NDArray[np.float32]:
    array = np.asarray(images)
    if array.dtype.kind not in "biuf" or array.ndim != 3 or min(array.shape[1:]) < _SMALLEST:
        raise JudgeError(
            f"got images with shape {array.shape} and dtype {array.dtype}, expected numbers "
            f"[n, rows, columns] with at least {_SMALLEST} rows and columns"
        )
    if array.dtype.kind == "f" and not np.isfinite(array).all():
        raise JudgeError("images hold NaN or an infinity, expected finite numbers")
    return np.ascontiguousarray(array, np.float32)


def _check_labels(labels: ArrayLike, classes: int) -> NDArray[np.int64]:
    array = np.asarray(labels)
    if array.ndim != 1 or array.dtype.kind not in "iu":
        raise JudgeError(f"got labels with shape {array.shape} and dtype {array.dtype}, expected integers [n]")
    if array.size and not (array.min() >= 0 and array.max() < classes):
        raise JudgeError(
            f"labels are {array.min()} to {array.max()}, expected 0 to {classes - 1}; "
            "set `classes` to the number of classes"
        )
    return array.astype(np.int64)


# --- distances between sets of features -------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class TwoSample:
    """The result of a classifier two-sample test.

    Arguments:
        accuracy: the classification accuracy on the test rows, which is about ½ for samples from the same distribution.
        p_value: the probability of at least this many correct predictions if both samples have the same distribution.
        n: the number of test rows. Half of these rows are real, and half are generated.
    """

    accuracy: float
    p_value: float
    n: int


def frechet_distance(real_features: ArrayLike, generated_features: ArrayLike) -> float:
    """Computes the Fréchet distance between Gaussians fitted to two samples of features (FID with these features).

    The distance is |m − m'|² + tr(S + S' − 2 (S S')^½) for means m and covariances S, and 0 for samples with equal
    moments. The estimate has an upward bias of order 1/n, so compare samples of equal size. It is computed by
    torchmetrics.

    Arguments:
        real_features: the features of real rows, `[n, d]`, such as `Judge.features`.
        generated_features: the features of generated rows, `[n', d]`.

    Raises:
        ValueError: a sample has the wrong shape, or fewer than d + 1 rows. With so few rows, its covariance is
            singular.

    Source: Heusel, Ramsauer, Unterthiner, Nessler & Hochreiter, *GANs Trained by a Two Time-Scale Update Rule Converge
    to a Local Nash Equilibrium*, 2017, which uses the features of an Inception network.

    >>> rows = np.random.default_rng(0).standard_normal((50, 2))
    >>> round(frechet_distance(rows, rows + [3.0, 4.0]), 6)
    25.0
    """
    from torchmetrics.image.fid import FrechetInceptionDistance

    real, generated = _check_pair(real_features, generated_features)
    width = real.shape[1]
    for name, rows in (("real", real), ("generated", generated)):
        if len(rows) < width + 1:
            raise ValueError(
                f"got {len(rows)} {name} rows, expected at least {width + 1} for {width} features; "
                "give more rows, or fewer features"
            )
    metric = FrechetInceptionDistance(feature=_Identity(width))
    centre = real.mean(axis=0)  # centring avoids a loss of precision in the metric's sums of squares
    metric.update(torch.as_tensor(real - centre), real=True)
    metric.update(torch.as_tensor(generated - centre), real=False)
    # Rounding can make the distance of a sample from itself slightly negative.
    return max(float(metric.compute()), 0.0)


def two_sample_test(real_features: ArrayLike, generated_features: ArrayLike, rng: np.random.Generator) -> TwoSample:
    """Tests whether a classifier can distinguish real from generated rows (a classifier two-sample test).

    Both samples are subsampled to the size of the smaller one. A logistic regression is trained on one half to detect
    generated rows, and is tested on the other half. Under the null hypothesis, the number of correct predictions given
    the totals is hypergeometric, so the p-value is that of a one-sided Fisher's exact test.

    The test detects only linear differences. Pass it the features of a `Judge`, or rows whose means are informative.

    Arguments:
        real_features: the features of real rows, `[n, d]`.
        generated_features: the features of generated rows, `[n', d]`.
        rng: the random generator for the subsamples and the split.

    Raises:
        ValueError: a sample has the wrong shape, or fewer than 4 rows.

    Source: Lopez-Paz & Oquab, *Revisiting Classifier Two-Sample Tests*, 2017.

    >>> rng = np.random.default_rng(0)
    >>> two_sample_test(rng.normal(0.0, 1.0, (200, 2)), rng.normal(3.0, 1.0, (200, 2)), rng).p_value < 0.001
    True
    """
    from scipy.stats import fisher_exact
    from sklearn.linear_model import LogisticRegression
    from sklearn.pipeline import make_pipeline
    from sklearn.preprocessing import StandardScaler

    pair = _check_pair(real_features, generated_features)
    size = min(map(len, pair))
    if size < 4:
        raise ValueError(f"a sample has {size} rows, expected at least 4; generate more")
    half = size // 2
    drawn = [sample[rng.permutation(len(sample))[:size]] for sample in pair]
    labels = np.repeat([0, 1], half)
    classifier = make_pipeline(StandardScaler(), LogisticRegression(max_iter=1000))
    classifier.fit(np.concatenate([rows[:half] for rows in drawn]), labels)
    held = size - half
    flagged = [int(classifier.predict(rows[half:]).sum()) for rows in drawn]
    table = np.array([[held - count, count] for count in flagged])  # rows: real, generated; columns: the predictions
    right = int(np.trace(table))
    p_value = float(fisher_exact(table, alternative="greater").pvalue)
    return TwoSample(right / (2 * held), p_value, 2 * held)


class _Identity(nn.Module):
    """An identity feature extractor, which passes precomputed features to a metric that expects images."""

    def __init__(self, width: int) -> None:
        super().__init__()
        self.num_features = width

    def forward(self, features: Tensor) -> Tensor:
        return features


def _check_pair(real: ArrayLike, generated: ArrayLike) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    first, second = np.asarray(real, np.float64), np.asarray(generated, np.float64)
    if first.ndim != 2 or second.ndim != 2 or first.shape[1] != second.shape[1]:
        raise ValueError(f"got features with shapes {first.shape} and {second.shape}, expected [n, d] and [n', d]")
    if not (np.isfinite(first).all() and np.isfinite(second).all()):
        raise ValueError("features hold NaN or an infinity, expected finite numbers; check the rows they come from")
    return first, second
