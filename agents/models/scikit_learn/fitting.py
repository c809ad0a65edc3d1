"""One fit of a scikit-learn estimator, and its predictions as values of the label's variable."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from hashlib import blake2b
from typing import Any, final

import numpy as np
from numpy.typing import NDArray

from ....games.variables.variable import Units
from ....topology._support.values.mappings import without
from ..protocol import Array, State
from ..seeding import seeded_globals
from .frames import Layout

_ROUNDING = 1e-7
"""The relative error of a standardised value that was sent in single precision."""


@dataclass(frozen=True, eq=False)
class Training:
    """Everything that determines a fit.

    Arguments:
        inputs: the values of `layout`, or else the encoded rows, `[n, features]`.
        targets: the class number or the numeric target of each row, `[n]`.
        weights: the `sample_weight` of each row, `[n]`, or None.
        seed: the value of each `random_state` that is None, and the seed of the global generators during the fit.
        layout: the columns of the frame that the estimator gets; None if it gets `inputs` as they are.
        fills: whether the missing values of the frame are filled in.
        labels: the label that the estimator gets for each class, or None if it gets the class numbers.
    """

    inputs: NDArray[Any]
    targets: NDArray[Any]
    weights: Array | None
    seed: int
    layout: Layout | None = None
    fills: bool = False
    labels: list[Any] | None = None

    def state(self) -> State:
        """Returns plain values and read-only arrays."""
        state = {"inputs": self.inputs, "classes": self.targets, "weights": self.weights, "seed": self.seed}
        for array in state.values():
            if isinstance(array, np.ndarray):
                array.flags.writeable = False
        optional = {"layout": self.layout and self.layout.state(), "fills": self.fills, "labels": self.labels}
        return state | {name: value for name, value in optional.items() if value}

    @classmethod
    def from_state(cls, state: State) -> "Training":
        """Restores a result of `state()`."""
        layout = Layout.from_state(state["layout"]) if "layout" in state else None
        fields = {**state, "layout": layout}
        targets = fields.pop("classes")  # Stored runs have this key.
        return cls(targets=targets, **fields)


class Fit(ABC):
    """A fitted clone of an estimator.

    Attributes:
        training: what it was fitted to.
        estimator: the fitted estimator. It is None if all rows have the same target, which many estimators refuse.
        cache: the estimator's outputs by method and hash of the inputs, or None if they are not cached.
    """

    training: Training
    estimator: Any
    cache: dict[tuple[object, bytes], NDArray[Any]] | None = None

    @abstractmethod
    def try_on(self, inputs: NDArray[Any]) -> None:
        """Raises the estimator's error if it cannot predict rows in the form of `Training.inputs`."""

    def _fit_clone(self, template: Any, targets: NDArray[Any], settings: Mapping[str, Any]) -> Any:
        from sklearn.base import clone

        training = self.training
        estimator = clone(template)
        unset = [name for name, value in estimator.get_params().items() if value is None]
        estimator.set_params(**settings, **{name: training.seed for name in unset if name.endswith("random_state")})
        weights = {} if training.weights is None else {"sample_weight": training.weights.copy()}
        with seeded_globals(training.seed):  # Some randomness, such as that of a shuffling splitter, has no parameter.
            estimator.fit(self._argument(training.inputs), targets, **weights)
        return estimator

    def _argument(self, inputs: NDArray[Any]) -> Any:
        """Returns the `X` of the estimator, which it may modify."""
        layout = self.training.layout
        if layout is None:
            return inputs.copy()
        return layout.frame(layout.filled(inputs, self.training.inputs) if self.training.fills else inputs)

    def _call(self, method: Callable[[Any], Any], inputs: NDArray[Any]) -> NDArray[Any]:
        if self.cache is None:
            return self._apply(method, inputs)
        key = method, blake2b(inputs.tobytes()).digest()
        if key not in self.cache:
            self.cache[key] = self._apply(method, inputs)
        return self.cache[key]

    def _apply(self, method: Callable[[Any], Any], inputs: NDArray[Any]) -> NDArray[Any]:
        """Applies a method of the estimator, and replaces cells that it refuses because it has never seen their like.

        A player's few rows often lack a category, or have no missing value, unlike the rows on which it is scored.
        """
        layout = self.training.layout
        if layout is not None:
            with suppress(ValueError, TypeError):
                return np.asarray(method(self._argument(inputs)))
            inputs = layout.with_known_categories(inputs, self.training.inputs)
            with suppress(ValueError, TypeError):
                return np.asarray(method(self._argument(inputs)))
            inputs = layout.filled(inputs, self.training.inputs)
        return np.asarray(method(self._argument(inputs)))


@final
class RegressorFit(Fit):
    """Fits a regressor to the target in the user's unit, and converts its predictions to the variable's scale."""

    def __init__(self, template: Any, training: Training, units: Units) -> None:
        self.training = training
        self._units = units
        self.estimator = self._fit_clone(template, self._amounts(), {}) if np.ptp(training.targets) else None

    def try_on(self, inputs: NDArray[Any]) -> None:
        """Raises the estimator's error if it cannot predict these rows."""
        self.values(inputs)

    def values(self, inputs: NDArray[Any]) -> Array:
        """Returns the predictions, `[n]`, for rows in the form of `Training.inputs`."""
        if self.estimator is None:
            return np.full(len(inputs), self.training.targets[0])
        amounts = self._call(self.estimator.predict, inputs).reshape(len(inputs)).astype(np.float64)
        return (amounts - self._units.mean) / self._units.deviation

    def _amounts(self) -> Array:
        units = self._units
        amounts = self.training.targets * units.deviation + units.mean
        # A zero must not come back slightly negative, because a Poisson loss refuses that.
        return np.where(np.abs(amounts) < _ROUNDING * abs(units.mean), 0.0, amounts)


@final
class ClassifierFit(Fit):
    """Fits a classifier, and translates its predictions to class numbers."""

    def __init__(self, template: Any, training: Training, classes: int) -> None:
        self.training = training
        self._labels = training.labels or list(range(classes))
        self._class_of = {label: k for k, label in enumerate(self._labels) if label is not None}
        self._seen = np.unique(training.targets)
        self.estimator = self._fitted(template) if len(self._seen) > 1 else None

    def try_on(self, inputs: NDArray[Any]) -> None:
        """Raises the estimator's error if it cannot classify these rows."""
        self.probabilities(inputs)
        self.classes(inputs)

    def probabilities(self, inputs: NDArray[Any]) -> Array:
        """Returns the probability of each class, `[n, classes]`, for rows in the form of `Training.inputs`."""
        if self.estimator is None:
            return self._one_hot(np.full(len(inputs), self._seen[0]))
        if hasattr(self.estimator, "predict_proba"):
            shares: Array | None = self._call(self.estimator.predict_proba, inputs)
        else:
            shares = self._softmax_of_margins(inputs)
        if shares is None:
            return self._one_hot(self._predicted(inputs))
        probabilities = np.zeros((len(inputs), len(self._labels)))
        probabilities[:, self._output_classes] = shares
        return probabilities

    def classes(self, inputs: NDArray[Any]) -> NDArray[np.int64]:
        """Returns the classes that the estimator predicts, `[n]`, or the most probable one where it predicts none."""
        classes = self._predicted(inputs) if hasattr(self.estimator, "predict") else np.full(len(inputs), -1)
        if (undecided := classes < 0).any():
            classes[undecided] = self.probabilities(inputs[undecided]).argmax(axis=1)
        return classes

    def _fitted(self, template: Any) -> Any:
        labels = np.array([self._labels[k] for k in self._seen])[np.searchsorted(self._seen, self.training.targets)]
        estimator = self._fit_clone(template, labels, self._class_weights(template.get_params()))
        if not hasattr(estimator, "predict_proba"):
            _ask_for_margins_by_class(estimator)
        return estimator

    def _class_weights(self, parameters: Mapping[str, Any]) -> dict[str, Any]:
        """Returns the class weights without the classes that have no rows, which scikit-learn refuses."""
        absent = {label for label, k in self._class_of.items() if k not in self._seen}
        settings: dict[str, Any] = {}
        for name, value in parameters.items():
            if name.endswith("class_weight") and isinstance(value, Mapping) and absent.intersection(value):
                settings[name] = without(value, *absent)
        return settings

    @cached_property
    def _output_classes(self) -> list[int]:
        """The class of each column of the estimator's probabilities and margins."""
        labels = getattr(self.estimator, "classes_", None)
        if labels is not None and all(label in self._class_of for label in labels):
            return [self._class_of[label] for label in labels]
        return sorted(self._seen.tolist(), key=self._labels.__getitem__)

    def _predicted(self, inputs: NDArray[Any]) -> NDArray[np.int64]:
        """Returns the results of `predict` as class numbers, with -1 for any other label, such as that of outliers."""
        labels = self._call(self.estimator.predict, inputs).reshape(len(inputs))
        return np.array([self._class_of.get(label, -1) for label in labels.tolist()], np.int64)

    def _softmax_of_margins(self, inputs: NDArray[Any]) -> Array | None:
        """Returns the softmax of `decision_function`, or None unless that has one margin for each class."""
        from scipy.special import softmax  # Every actor imports this file, and most need no SciPy.

        if not hasattr(self.estimator, "decision_function"):
            return None
        margins = self._call(self.estimator.decision_function, inputs).astype(np.float64)
        if margins.ndim == 1:
            margins = np.column_stack([np.zeros_like(margins), margins])
        return np.asarray(softmax(margins, axis=1)) if margins.shape[1] == len(self._output_classes) else None

    def _one_hot(self, classes: NDArray[np.int64]) -> Array:
        return np.asarray(classes[:, None] == np.arange(len(self._labels)), np.float64)


def _ask_for_margins_by_class(estimator: Any) -> None:
    """Makes a support vector machine return a margin for each class, and not for each pair of classes.

    This is done after the fit, and only for the estimator that decides, because others may use the pairs as features.
    """
    if hasattr(estimator, "decision_function_shape"):
        estimator.decision_function_shape = "ovr"
    elif hasattr(estimator, "steps"):
        _ask_for_margins_by_class(estimator.steps[-1][1])
    for name in ("best_estimator_", "final_estimator_", "estimator_"):
        if hasattr(estimator, name):
            _ask_for_margins_by_class(getattr(estimator, name))
