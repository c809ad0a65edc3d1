"""A network that tells what was generated, and distances between sets of images in its features."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import final

import numpy as np
import torch
from numpy.typing import ArrayLike, NDArray
from torch import Tensor, nn

from ....games.data.dataset import user_cache
from ....topology.old_names import compatible
from ..protocol import State
from .steps import as_arrays, load_arrays, use_threads
from .tensors import initial_weights

_BATCH, _RATE = 64, 4e-3

_STEPS, _EPOCHS = 500, 3
"""Where `epochs` is left open: the least number of gradient steps, and of epochs."""

_SMALLEST = 6
"""Rows and columns of an image."""

_CHUNK = 1000
"""Images judged at a time: their activations stay in the cache."""

_VERSION = 1
"""Change it when the network, its name or the training change, so that judges kept on disk are trained anew."""


class JudgeError(ValueError):
    """Images or labels that a judge cannot be trained on, or cannot judge.

    Not `BatchError`: a judge is given arrays, outside any game.
    """


@final
class Judge:
    """A convolutional classifier of images. It measures players and is never part of one.

    Two convolutions of 16 and 32 channels, a layer of 64 units, whose values are the `features`, and one output per
    class. Made by `Judge.train` or `Judge.cached`. It works on the CPU with one thread (`use_threads`), so that one
    seed is one judge whatever runs beside it.

    `accuracy` is the share of right answers on the tenth of the images that it was not trained on.

    >>> from nashgossip.games.data import load_digits
    >>> digits = load_digits()
    >>> judge = Judge.train(digits.batch["x"], digits.labels, classes=10, seed=0, epochs=15)
    >>> bool(judge.accuracy > 0.9)
    True
    >>> judge.shares(digits.batch["x"][:10]).round(1).tolist()  # its first ten rows are 0 to 9
    [0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1]
    """

    def __init__(self, network: "_Network", accuracy: float) -> None:
        self._network = network.eval()
        self.accuracy = accuracy

    @classmethod
    def train(
        cls, images: ArrayLike, labels: ArrayLike, *, classes: int, seed: int, epochs: int | None = None
    ) -> "Judge":
        """A judge of images like these: Adam on the cross-entropy of nine tenths of them, its step falling to 0.

        Arguments:
            images: `[n, rows, columns]`, real or binary, at least 6 × 6.
            labels: `[n]`, the class of each, 0 … classes − 1.
            classes: how many classes.
            seed: of the initial weights, of the tenth held out and of the order of rows. One seed, one judge.
            epochs: passes over the images; None takes three, or as many as make five hundred steps.

        Raises:
            JudgeError: images or labels of another form, not finite or outside the classes, or too few.
        """
        pictures, targets = _check_images(images), _check_labels(labels, classes)
        if len(pictures) != len(targets) or len(pictures) < 10:
            raise JudgeError(
                f"{len(pictures)} images and {len(targets)} labels came, expected as many, and at least 10"
            )
        if epochs is not None and epochs < 1:
            raise JudgeError(f"epochs is {epochs}, expected at least 1, or None")
        use_threads(1)
        order = np.random.default_rng(seed).permutation(len(pictures))
        held, kept = order[: len(order) // 10], order[len(order) // 10 :]
        with initial_weights(seed):
            network = _Network(pictures.shape[1], pictures.shape[2], classes)
        network.centre.fill_(float(pictures[kept].mean(dtype=np.float64)))
        network.spread.fill_(float(pictures[kept].std(dtype=np.float64)) or 1.0)
        steps = -(-len(kept) // _BATCH)
        total = steps * (epochs or max(_EPOCHS, -(-_STEPS // steps)))
        rows, row_classes = torch.as_tensor(pictures), torch.as_tensor(targets)
        optimizer = torch.optim.Adam(network.parameters(), lr=_RATE, foreach=True)
        decay = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda step: 1 - step / (total + 1))
        rng = np.random.default_rng([seed, 1])
        for _ in range(total // steps):
            shuffled = torch.as_tensor(rng.permutation(kept))
            for batch in torch.split(shuffled, _BATCH):
                loss = nn.functional.cross_entropy(network(rows[batch]), row_classes[batch])
                optimizer.zero_grad()
                loss.backward()  # type: ignore[no-untyped-call]
                optimizer.step()
                decay.step()
        judge = cls(network, 0.0)
        judge.accuracy = float((judge.classes(pictures[held]) == targets[held]).mean())
        return judge

    @classmethod
    @compatible
    def cached(
        cls, images: ArrayLike, labels: ArrayLike, *, classes: int, seed: int, epochs: int | None = None
    ) -> "Judge":
        """`Judge.train`, kept on disk: the same images, labels and options cost nothing a second time.

        Judges are kept as pickles, which can run code when they are read. They are therefore read from the user's own
        cache folder only. A damaged one is logged and trained anew.

        Arguments: as those of `train`.
        """
        judge: Judge = user_cache("judges", compress=True).cache(_trained)(
            _check_images(images), _check_labels(labels, classes), classes, seed, epochs, _VERSION
        )
        return judge

    def probabilities(self, images: ArrayLike) -> NDArray[np.float32]:
        """The probability of each class for each image: `[n, classes]`."""
        return self._chunked(images, lambda x: torch.softmax(self._network(x), dim=1))

    def classes(self, images: ArrayLike) -> NDArray[np.int64]:
        """The likeliest class of each image: `[n]`."""
        return np.asarray(self.probabilities(images).argmax(axis=1))

    def shares(self, images: ArrayLike) -> NDArray[np.float64]:
        """The share of each class among the images: `[classes]`, all 0 for no images."""
        predicted = self.classes(images)
        return np.asarray(np.bincount(predicted, minlength=self._network.classes) / max(len(predicted), 1))

    def features(self, images: ArrayLike) -> NDArray[np.float32]:
        """The values of the last hidden layer, in which images are compared: `[n, 64]`."""
        return self._chunked(images, self._network.features)

    def state(self) -> State:
        """Weights, sizes and accuracy, as plain arrays and numbers."""
        network = self._network
        sizes = {"rows": network.size[0], "columns": network.size[1], "classes": network.classes}
        return {"module": as_arrays(network), **sizes, "accuracy": self.accuracy}

    @classmethod
    def load(cls, state: State) -> "Judge":
        """The judge whose `state()` this is.

        Raises:
            ArchitectureError: the weights are those of another network.
        """
        with initial_weights(0):
            network = _Network(int(state["rows"]), int(state["columns"]), int(state["classes"]))
        load_arrays(network, state["module"])
        return cls(network, float(state["accuracy"]))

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
    """Images `[n, rows, columns]` → logits `[n, classes]`; the images are brought to mean 0 and variance 1 first."""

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
        """`[n, width]`."""
        scaled = (images - self.centre) / self.spread
        return torch.relu(self.hidden(self.convolutions(scaled[:, None])))

    def forward(self, images: Tensor) -> Tensor:
        logits: Tensor = self.output(self.features(images))
        return logits


def _check_images(images: ArrayLike) -> NDArray[np.float32]:
    array = np.asarray(images)
    if array.dtype.kind not in "biuf" or array.ndim != 3 or min(array.shape[1:]) < _SMALLEST:
        raise JudgeError(
            f"images came with shape {array.shape} and dtype {array.dtype}, expected numbers "
            f"[n, rows, columns] with at least {_SMALLEST} rows and columns"
        )
    if array.dtype.kind == "f" and not np.isfinite(array).all():
        raise JudgeError("images hold NaN or an infinity, expected finite numbers")
    return np.ascontiguousarray(array, np.float32)


def _check_labels(labels: ArrayLike, classes: int) -> NDArray[np.int64]:
    array = np.asarray(labels)
    if array.ndim != 1 or array.dtype.kind not in "iu":
        raise JudgeError(f"labels came with shape {array.shape} and dtype {array.dtype}, expected integers [n]")
    if array.size and not (array.min() >= 0 and array.max() < classes):
        raise JudgeError(
            f"labels are {array.min()} to {array.max()}, expected 0 to {classes - 1}; "
            "give `classes` as many as there are"
        )
    return array.astype(np.int64)


# --- distances between sets of features -------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class TwoSample:
    """What a classifier two-sample test found.

    Arguments:
        accuracy: share of the test rows told right; ½ for samples of one distribution.
        p_value: probability of so many right answers or more, if both samples have one distribution.
        n: test rows, half of them real.
    """

    accuracy: float
    p_value: float
    n: int


def frechet_distance(real_features: ArrayLike, generated_features: ArrayLike) -> float:
    """The Fréchet distance between the Gaussians that have the moments of two samples of features.

    |m − m'|² + tr(S + S' − 2 (S S')^½), with means m and covariances S; 0 for samples with the same moments. It is
    biased upwards by a term that falls like 1/n: compare samples of equal size. Computed by torchmetrics.

    Arguments:
        real_features: `[n, d]`, of real rows, for example `Judge.features`.
        generated_features: `[n', d]`, of generated rows.

    Raises:
        ValueError: samples of another form, or with fewer than d + 1 rows, whose covariance is singular.

    Source: Heusel, Ramsauer, Unterthiner, Nessler & Hochreiter, *GANs Trained by a Two Time-Scale Update Rule Converge
    to a Local Nash Equilibrium*, 2017, there with features of another network.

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
                f"{len(rows)} {name} rows came, expected at least {width + 1} for {width} features; "
                "give more rows, or fewer features"
            )
    metric = FrechetInceptionDistance(feature=_Identity(width))
    centre = real.mean(axis=0)  # the metric sums squares, which a large mean would drown
    metric.update(torch.as_tensor(real - centre), real=True)
    metric.update(torch.as_tensor(generated - centre), real=False)
    # rounding takes the distance of a sample from itself a little below 0
    return max(float(metric.compute()), 0.0)


def two_sample_test(real_features: ArrayLike, generated_features: ArrayLike, rng: np.random.Generator) -> TwoSample:
    """Tests whether a classifier can tell real from generated rows.

    As many rows of each sample as the smaller has are drawn; a logistic regression learns from one half of them which
    are generated, and is asked about the other half. There as many are real as generated, so that the number of right
    answers, given how often each answer is given, is hypergeometric if both have one distribution: the p-value is
    that of Fisher's exact test, on the side of too many right answers.

    The test sees what is linear in the features: give it those of a `Judge`, or rows of which the mean tells.

    Arguments:
        real_features: `[n, d]`.
        generated_features: `[n', d]`.
        rng: draws the rows and the halves.

    Raises:
        ValueError: samples of another form, or with fewer than 4 rows.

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
    """Hands features on to a metric that would compute them from images."""

    def __init__(self, width: int) -> None:
        super().__init__()
        self.num_features = width

    def forward(self, features: Tensor) -> Tensor:
        return features


def _check_pair(real: ArrayLike, generated: ArrayLike) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    first, second = np.asarray(real, np.float64), np.asarray(generated, np.float64)
    if first.ndim != 2 or second.ndim != 2 or first.shape[1] != second.shape[1]:
        raise ValueError(f"features came with shapes {first.shape} and {second.shape}, expected [n, d] and [n', d]")
    if not (np.isfinite(first).all() and np.isfinite(second).all()):
        raise ValueError("features hold NaN or an infinity, expected finite numbers; look at the rows they come from")
    return first, second
