"""A scikit-learn estimator that learns from weighted sources, in the form of data that it was written for."""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import product
from typing import Any, NamedTuple, final

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space
from ....games.metadata.columns import Column
from ....games.variables.variable import Units
from ....topology._support.phrases import abridged, error_text
from ....topology._support.values.mappings import without
from ..encoding import Inputs
from ..protocol import Array, Indices, Source, State, not_learned, require_at_least
from ..sampling import allocated_indices
from ..seeding import draw_seed, seeded_globals
from .frames import Layout, labels_of, layout_for
from .parameters import expectations_of

_CHUNK = 4096
"""The number of rows that are predicted at once, which bounds the size of temporary arrays."""

_ROUNDING = 1e-7
"""The relative error of a standardised value that was sent in single precision."""


class _Training(NamedTuple):
    """Everything that determines a fit.

    Arguments:
        inputs: the values of `layout`, or else the encoded rows, `[n, features]`.
        classes: the class number or the numeric target of each row, `[n]`.
        weights: the `sample_weight` of each row, `[n]`, or None.
        seed: the value of each `random_state` that is None, and the seed of the global generators during the fit.
        layout: the columns of the frame that the estimator gets; None if it gets `inputs` as they are.
        fills: whether the missing values of the frame are filled in.
        labels: the label that the estimator gets for each class, or None if it gets the class numbers.
    """

    inputs: NDArray[Any]
    classes: NDArray[Any]
    weights: Array | None
    seed: int
    layout: Layout | None = None
    fills: bool = False
    labels: list[Any] | None = None


class SklearnPredictor(ABC):
    """Fits a clone of a scikit-learn estimator to weighted sources.

    An estimator cannot be asked which form of data it takes. Its parameters therefore decide the order in which these
    forms are tried, and the first one that it can be fitted to is used:

    - The inputs are the matrix of `Inputs`, or the user's table as a pandas frame. The frame comes first if the
      estimator selects columns, encodes categories, or makes features of the table's missing values. Positions of
      columns always refer to the frame.
    - The weights are passed as `sample_weight`, or the rows are resampled in proportion to them. More than `rows` rows
      are always resampled.

    The frame has the names, order, categories, units and data types of the user's table, without the label and the
    columns that the model lacks. Missing values are NaN. If the estimator refuses them, or a category that it has never
    seen, they become the mean or the most frequent category of the training rows.

    `state()` holds the training rows, their form and the seed of the fit, and `load` repeats the fit. This needs no
    pickle, but the state is as sensitive as the private rows. The repeated fit is identical if `random_state` and the
    global generators control all randomness of the estimator.

    Arguments:
        estimator: the estimator. It is not changed. Each `random_state` that is None is set from the seed of the fit.
        space: the variables, including the label. Images are flattened.
        label: the name of the class variable or of the numeric target.
        columns: the columns of the user's table.
        rows: the largest number of rows in a fit.

    Attributes:
        estimator: the fitted estimator. It is None before the first fit, and if all rows had the same target, which
            many estimators refuse.
    """

    def __init__(
        self, estimator: Any, space: Space, label: str | None, columns: Sequence[Column] = (), *, rows: int = 20_000
    ) -> None:
        from sklearn.base import clone  # imported late, so that players start without scikit-learn

        require_at_least(1, rows=rows)
        self.space = space
        self.inputs = Inputs(space, label)
        self.rows = rows
        self.estimator: Any = None
        self._label = label
        self._template = clone(estimator)
        self._columns = columns
        self._expected = expectations_of(estimator)
        self._training: _Training | None = None

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self._template!r}, rows={self.rows})"

    def check(self) -> None:
        """Raises an error if scikit-learn rejects a parameter of the estimator, or if its columns are unclear."""
        if hasattr(self._template, "_parameter_constraints"):
            self._template._validate_params()
        self._layouts()

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Fits a new estimator to the labelled rows of the sources.

        Raises:
            ValueError: no row has a label, or the estimator fails on every form of the rows.
        """
        failures: dict[Layout | None, Exception] = {}
        for training in self._trainings(sources, rng):
            try:
                self._fit(training)
                self._predict(training.inputs[:2])
            except Exception as error:  # The user's estimator can raise anything.
                failures.setdefault(training.layout, error)
            else:
                return
        self._training = self.estimator = None
        causes = [f"{_form(layout)} ({error_text(error):.400})" for layout, error in failures.items()]
        text = f"{type(self._template).__name__} fails on {', and on '.join(causes)}"
        raise ValueError(text) from next(iter(failures.values()))

    def state(self) -> State:
        """Returns the training rows, which are read-only, their form, and the seed of the last fit."""
        training = None
        if self._training is not None:
            layout = self._training.layout
            training = self._training._asdict() | {"layout": layout and layout.state()}
        return {"inputs": self.inputs.state(), "training": training}

    def load(self, state: State) -> None:
        """Restores the estimator by repeating the fit that `state()` describes."""
        self.inputs.load(state["inputs"])
        self._training = self.estimator = None
        if (training := state["training"]) is not None:
            layout = training.get("layout")
            self._fit(_Training(**training | {"layout": layout and Layout.from_state(layout)}))

    @property
    def _trained(self) -> _Training:
        if self._training is None:
            raise not_learned("model")
        return self._training

    @abstractmethod
    def _targets(self, training: _Training) -> NDArray[Any]:
        """Returns the `y` of the estimator."""

    @abstractmethod
    def _predict(self, inputs: NDArray[Any]) -> NDArray[Any]:
        """Returns the predicted values or class numbers, `[n]`, for rows in the form of `_Training.inputs`."""

    @abstractmethod
    def _labellings(self, classes: NDArray[Any]) -> list[list[Any] | None]:
        """Returns the values of `_Training.labels` in the order in which they are tried."""

    def _layouts(self) -> list[Layout | None]:
        """Returns the forms of the inputs in the order in which they are tried. None stands for the matrix."""
        expected = self._expected
        frame = layout_for(expected, self.space, self.inputs.label, self._columns)
        if frame is None or expected.by_position:
            return [frame]
        has_missing = any(column.gaps or column.gap_variable for column in frame.columns)
        if expected.handles_columns or (expected.uses_missing and has_missing):
            return [frame, None]
        return [None, frame]

    def _trainings(self, sources: Sequence[Source], rng: np.random.Generator) -> Iterator[_Training]:
        """Yields the ways to pass the inputs, their missing values, the weights and the labels."""
        from sklearn.utils.validation import has_fit_parameter

        matrix, classes, weights = self.inputs.fit(sources)
        n = len(classes)
        takes_weights = n <= self.rows and has_fit_parameter(self._template, "sample_weight")
        seed = draw_seed(rng) if takes_weights else None
        chosen = allocated_indices(weights, min(n, self.rows), rng)
        if seed is None:
            seed = draw_seed(rng)
        batches = [source.batch for source in self.inputs.labelled(sources)]
        for layout in self._layouts():
            inputs = matrix.reshape(n, -1) if layout is None else layout.values(batches)
            samples = [_Training(inputs[chosen], classes[chosen], None, seed, layout)]
            # Some meta-estimators accept weights, and then fit the pipeline inside them without.
            if takes_weights and not (layout and self._expected.has_pipeline):
                samples.insert(0, _Training(inputs, classes, weights * n, seed, layout))
            fills = (False, True) if np.isnan(inputs).any() else (False,)
            for fill, sample in product(fills, samples):
                for labels in self._labellings(sample.classes):
                    yield sample._replace(fills=fill, labels=labels)

    def _fit(self, training: _Training) -> None:
        from sklearn.base import clone

        training.inputs.flags.writeable = training.classes.flags.writeable = False
        self._training = training
        self.estimator = None
        if not np.ptp(training.classes):
            return
        targets = self._targets(training)
        self.estimator = clone(self._template)
        for name, value in self._template.get_params().items():
            if name.endswith("random_state") and value is None:
                self.estimator.set_params(**{name: training.seed})
            elif name.endswith("decision_function_shape"):  # Margins of pairs of classes give no probabilities.
                self.estimator.set_params(**{name: "ovr"})
            elif name.endswith("class_weight") and isinstance(value, Mapping):  # It must not name a class without rows.
                absent = set(training.labels or range(self.inputs.classes)).difference(targets.tolist())
                self.estimator.set_params(**{name: without(value, *absent)})
        weights = {} if training.weights is None else {"sample_weight": training.weights.copy()}
        with seeded_globals(training.seed):  # Some randomness, such as that of a shuffling splitter, has no parameter.
            self.estimator.fit(self._argument(training.inputs), targets, **weights)

    def _argument(self, inputs: NDArray[Any]) -> Any:
        """Returns the `X` of the estimator, which it may modify."""
        training = self._trained
        if training.layout is None:
            return inputs.copy()
        if training.fills:
            inputs = training.layout.filled(inputs, training.inputs)
        return training.layout.frame(inputs)

    def _call(self, method: Any, inputs: NDArray[Any]) -> NDArray[Any]:
        """Applies a method of the estimator, and replaces cells that it refuses because it has never seen their like.

        A player's few rows often lack a category, or have no missing value, unlike the rows on which it is scored.
        """
        layout = self._trained.layout
        for replaced in (layout.with_known_categories, layout.filled) if layout else ():
            with suppress(ValueError, TypeError):
                return np.asarray(method(self._argument(inputs)))
            inputs = replaced(inputs, self._trained.inputs)
        return np.asarray(method(self._argument(inputs)))

    def _chunks(self, batch: Batch) -> Iterator[NDArray[Any]]:
        """Yields rows in the form of the training inputs."""
        layout = self._trained.layout
        for rows in batch._blocks(_CHUNK):
            yield self.inputs.encode(rows).reshape(len(rows), -1) if layout is None else layout.values([rows])


@final
class SklearnRegressor(SklearnPredictor):
    """A regressor, which gets the target in the user's unit, to which its parameters and its loss refer."""

    def predict_values(self, batch: Batch) -> Array:
        """Returns the predicted target of each row, `[n]`, on the scale of its variable."""
        return np.concatenate([np.zeros(0), *map(self._predict, self._chunks(batch))])

    @property
    def _units(self) -> Units:
        return self.space[self.inputs.label].units or Units()

    def _targets(self, training: _Training) -> NDArray[Any]:
        amounts = training.classes * self._units.deviation + self._units.mean
        # A zero must not come back slightly negative, because a Poisson loss refuses that.
        return np.where(np.abs(amounts) < _ROUNDING * abs(self._units.mean), 0.0, amounts)

    def _predict(self, inputs: NDArray[Any]) -> NDArray[Any]:
        if self.estimator is None:
            return np.full(len(inputs), self._trained.classes[0])
        amounts = self._call(self.estimator.predict, inputs).reshape(len(inputs)).astype(np.float64)
        return (amounts - self._units.mean) / self._units.deviation

    def _labellings(self, classes: NDArray[Any]) -> list[list[Any] | None]:
        return [None]


@final
class SklearnClassifier(SklearnPredictor):
    """A classifier, whose predictions are translated to class numbers.

    The labels are the class numbers, the numbers 0 … k - 1 of the k classes that have rows, or the user's labels.
    These are tried first if a parameter such as `class_weight` names them.
    """

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the probability of each class, `[n, classes]`. It is 0 for a class without training rows.

        Without `predict_proba`, the result is the softmax of `decision_function`, or else the one-hot prediction.
        """
        return np.concatenate([np.zeros((0, self.inputs.classes)), *map(self._probabilities, self._chunks(batch))])

    def _predicted_classes(self, batch: Batch) -> Indices:
        """Returns the class numbers of `predict`, `[n]`. With a threshold, they need not be the most probable ones."""
        return np.concatenate([np.zeros(0, np.int64), *map(self._predict, self._chunks(batch))])

    def _targets(self, training: _Training) -> NDArray[Any]:
        labels = training.labels or range(self.inputs.classes)
        return np.array([labels[k] for k in training.classes])

    def _predict(self, inputs: NDArray[Any]) -> NDArray[Any]:
        if self.estimator is None:
            return np.full(len(inputs), self._trained.classes[0])
        classes = self._numbers(self._call(self.estimator.predict, inputs).reshape(len(inputs)))
        if (undecided := classes < 0).any():  # The estimator has given another label, such as that of outliers.
            classes[undecided] = self._probabilities(inputs[undecided]).argmax(axis=1)
        return classes

    def _probabilities(self, inputs: NDArray[Any]) -> Array:
        from scipy.special import softmax  # Every actor imports this file, and most need no SciPy.

        if hasattr(self.estimator, "predict_proba"):
            shares = self._call(self.estimator.predict_proba, inputs)
        elif hasattr(self.estimator, "decision_function"):
            margins = self._call(self.estimator.decision_function, inputs).astype(np.float64)
            if margins.ndim == 1:
                margins = np.column_stack([np.zeros_like(margins), margins])
            shares = softmax(margins, axis=1)
        else:
            return np.asarray(np.eye(self.inputs.classes)[self._predict(inputs)])
        columns = self._numbers(np.asarray(getattr(self.estimator, "classes_", [np.nan])))
        if columns.min() < 0:  # The estimator does not list the labels that it was given.
            columns = self._numbers(np.unique(self._targets(self._trained)))
        probabilities = np.zeros((len(inputs), self.inputs.classes))
        probabilities[:, columns] = shares
        return probabilities

    def _numbers(self, labels: NDArray[Any]) -> Indices:
        """Returns the class number of each of the estimator's labels, and -1 for a label that it was not given."""
        numbers = {label: k for k, label in enumerate(self._trained.labels or range(self.inputs.classes))}
        return np.array([numbers.get(label, -1) for label in labels.tolist()], np.int64)

    def _labellings(self, classes: NDArray[Any]) -> list[list[Any] | None]:
        named = self._expected.labels
        own = labels_of(self.space, self.inputs.label, self._columns)
        labellings: list[list[Any] | None] = [None]
        seen = np.unique(classes).tolist()
        if not named and seen[-1] >= len(seen):  # Other numbers would change the meaning of a named class.
            labellings.append([seen.index(k) if k in seen else None for k in range(self.inputs.classes)])
        if own is None:
            return labellings
        has_other_positive = self._expected.has_positive_class and own != sorted(own)
        if named.issubset(own) and (named or has_other_positive):
            return [own, *labellings]
        return [*labellings, own]


def _form(layout: Layout | None) -> str:
    if layout is None:
        return "the rows as a matrix of numbers"
    return f"a frame with the columns {abridged([column.name for column in layout.columns], 12)}"
