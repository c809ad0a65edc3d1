"""Trains a perceptron with one hidden layer by Adam, in single precision.

For so small a network, scikit-learn spends most of the time on its checks and on losses that are not needed here.

Source: Kingma & Ba, *Adam: A Method for Stochastic Optimization*, 2015.
"""

from collections.abc import Iterable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..protocol import Indices, Matrix
from .members import Network

type Stage = tuple[float, Indices]
"""A learning rate, and the positions of the rows of each step, `[steps, batch]`."""

_WIDTH = 96

_MOMENTUM, _SQUARES_MOMENTUM, _EPSILON = 0.9, 0.999, 1e-8

_LOWEST_LOGIT = -30.0
"""Lower logits would give subnormal numbers, with which arithmetic is slow."""


def train_perceptron(
    x: Matrix, y: NDArray[Any], classes: int, penalty: float, stages: Iterable[Stage], rng: np.random.Generator
) -> Network:
    """Minimises the mean loss of a batch, plus `penalty` / 2 times the sum of the squared weights.

    Arguments:
        x, y: the inputs, `[n, d]`, and their classes or values, `[n]`.
        classes: the number of classes, or 0 for half the squared error. Two classes share one logit.
        stages: the steps. Adam's moments restart with each stage.
    """
    outputs = classes if classes > 2 else 1
    targets = np.eye(classes, dtype=np.float32)[y] if classes > 2 else y.astype(np.float32)[:, None]
    sizes = x.shape[1], _WIDTH, outputs
    limits = np.sqrt([6 / (sizes[0] + _WIDTH), 6 / (_WIDTH + outputs)])  # Glorot's initialisation
    counts = [(sizes[0] + 1) * _WIDTH, (_WIDTH + 1) * outputs]
    parameters = (rng.uniform(-1, 1, sum(counts)) * np.repeat(limits, counts)).astype(np.float32)
    gradient = np.empty_like(parameters)
    penalties = np.zeros_like(parameters)
    for weights in _layers(penalties, sizes).weights:
        weights[:] = penalty

    network, derivatives = _layers(parameters, sizes), _layers(gradient, sizes)
    for rate, batches in stages:
        mean, squares = np.zeros_like(parameters), np.zeros_like(parameters)
        for step, rows in enumerate(batches, 1):
            _backpropagate(network, x.take(rows, axis=0), targets.take(rows, axis=0), classes, derivatives)
            gradient += penalties * parameters
            mean += (1 - _MOMENTUM) * (gradient - mean)
            squares += (1 - _SQUARES_MOMENTUM) * (gradient * gradient - squares)
            size = rate * (1 - _SQUARES_MOMENTUM**step) ** 0.5 / (1 - _MOMENTUM**step)
            parameters -= size * mean / (np.sqrt(squares) + _EPSILON)
    return Network([one.copy() for one in network.weights], [one.copy() for one in network.biases])


def _layers(flat: Matrix, sizes: tuple[int, int, int]) -> Network:
    """Returns the network whose weights and biases are views of one vector."""
    inputs, width, outputs = sizes
    first, second = np.split(flat, [(inputs + 1) * width])
    first, second = first.reshape(inputs + 1, width), second.reshape(width + 1, outputs)
    return Network([first[:-1], second[:-1]], [first[-1], second[-1]])


def _backpropagate(network: Network, x: Matrix, targets: Matrix, classes: int, derivatives: Network) -> None:
    """Writes the gradient of the mean loss into `derivatives`."""
    hidden = x @ network.weights[0]
    hidden += network.biases[0]
    is_active = (hidden > 0).astype(np.float32)
    hidden *= is_active
    logits = network.weights[1].T @ hidden.T  # `[outputs, n]`, because sums over a short last axis are slow
    logits += network.biases[1][:, None]
    errors = (_predicted(logits, classes) - targets.T) / len(x)

    ones = np.ones(len(x), np.float32)
    np.matmul(hidden.T, errors.T, out=derivatives.weights[1])
    np.matmul(errors, ones, out=derivatives.biases[1])
    hidden_errors = np.dot(errors.T, network.weights[1].T)
    hidden_errors *= is_active
    np.matmul(x.T, hidden_errors, out=derivatives.weights[0])
    np.matmul(ones, hidden_errors, out=derivatives.biases[0])


def _predicted(logits: Matrix, classes: int) -> Matrix:
    """Returns the values or the probabilities for the outputs of the last layer, `[outputs, n]`."""
    if classes == 0:
        return logits
    if classes == 2:
        return np.asarray((1 + np.tanh(logits / 2)) / 2)
    odds = np.exp(np.maximum(logits - logits.max(axis=0), _LOWEST_LOGIT))
    return np.asarray(odds / odds.sum(axis=0))
