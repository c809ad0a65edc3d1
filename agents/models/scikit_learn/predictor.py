"""A scikit-learn estimator that learns from weighted sources, in the form of data that it was written for."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product
from typing import Any, Generic, TypeVar

import numpy as np
from numpy.typing import NDArray

from ....games import Batch, Space
from ....games.data.errors import warn_misread
from ....games.metadata.columns import Column
from ....topology._support.phrases import abridged, on_one_line
from ..encoding import Inputs, not_trained
from ..protocol import Source, State, require_at_least
from ..sampling import allocated_indices
from ..seeding import draw_seed
from .fitting import Fit, Training
from .frames import Layout, layouts_of
from .parameters import expectations_of

_CHUNK = 4096
"""The number of rows that are predicted at once, which bounds the size of temporary arrays."""

REPEATS = 10
"""The number of copies of each row that rules out too few rows as the cause of a failure, even with ten folds."""


FitType = TypeVar("FitType", bound=Fit)


class SklearnPredictor(ABC, Generic[FitType]):
    """Fits a clone of a scikit-learn estimator to weighted sources.

    An estimator cannot be asked which form of data it takes. Its parameters therefore decide the order in which these
    forms are tried, and the first one that it can be fitted to is used:

    - The inputs are the matrix of `Inputs`, or the user's table as a pandas frame. The frame comes first if the
      estimator selects columns, encodes categories, or makes features of the table's missing values.
    - The weights are passed as `sample_weight`, or the rows are resampled in proportion to them. More than `rows` rows
      are always resampled.

    The frame has the names, order, categories, units and data types of the user's table, without the label. Missing
    values are NaN. If the estimator refuses them, or a category that it has never seen, they become the mean or the
    most frequent category of the training rows. Positions count without the player column and dropped columns, unless
    the fit then fails. Other columns that the model lacks, such as identifiers, keep their places and are constant.

    `state()` holds the training rows, their form and the seed of the fit, and `load` repeats the fit. This needs no
    pickle, but the state is as sensitive as the private rows. The repeated fit is identical if `random_state` and the
    global generators control all randomness of the estimator.

    Arguments:
        estimator: the estimator. It is not changed. Each `random_state` that is None is set from the seed of the fit.
        space: the variables, including the label. Images are flattened.
        label: the name of the class variable or of the numeric target.
        columns: the columns of the user's table.
        rows: the largest number of rows in a fit.
    """

    def __init__(
        self, estimator: Any, space: Space, label: str | None, columns: Sequence[Column] = (), *, rows: int = 20_000
    ) -> None:
        from sklearn.base import clone  # imported late, so that players start without scikit-learn

        require_at_least(1, rows=rows)
        self.space = space
        self.inputs = Inputs(space, label)
        self.rows = rows
        self._label = label
        self._template = clone(estimator)
        self._columns = tuple(columns)
        self._expected = expectations_of(self._template)
        self._fit: FitType | None = None

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self._template!r}, rows={self.rows})"

    @property
    def estimator(self) -> Any:
        """The fitted estimator. It is None before the first fit, and if all rows had the same target."""
        return None if self._fit is None else self._fit.estimator

    def check(self) -> None:
        """Raises an error if scikit-learn rejects a parameter of the estimator."""
        if hasattr(self._template, "_parameter_constraints"):
            self._template._validate_params()

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Fits a new estimator to the labelled rows of the sources.

        Raises:
            ValueError: no row has a label, or the estimator fails on every form of the rows.
        """
        encoded, chosen = self._encoded(sources, rng)
        batches = [source.batch for source in self.inputs.labelled(sources)]
        failures: dict[Layout | None, Exception] = {}
        for layout in self._layouts():
            training = encoded if layout is None else replace(encoded, inputs=layout.values(batches), layout=layout)
            result = self._first_fit(self._variants(training, chosen))
            if not isinstance(result, Exception):
                self._fit = result
                self.warn_of_columns()
                return
            failures[layout] = result
            # Positions select other columns in the next layout, so a lack of rows must not lead there.
            if self._expected.by_position and self._fits_more_rows(training):
                break
        raise ValueError(self._failure_text(failures)) from next(iter(failures.values()))

    def cache_predictions(self) -> None:
        """Lets the current fit predict the same rows only once. Its `estimator` must not be changed afterwards."""
        self._trained().cache = {}

    def state(self) -> State:
        """Returns the training rows, which are read-only, their form, and the seed of the last fit."""
        return {"inputs": self.inputs.state(), "training": None if self._fit is None else self._fit.training.state()}

    def load(self, state: State) -> None:
        """Restores the estimator by repeating the fit that `state()` describes."""
        self.inputs.load(state["inputs"])
        self._fit = None
        if state["training"] is not None:
            self._fit = self._new_fit(Training.from_state(state["training"]))

    def warn_of_columns(self) -> None:
        """Warns if the fitted estimator may have got other columns than its author meant."""
        frames = self._frames()
        if self.estimator is None or not frames:
            return
        name = type(self._template).__name__
        layout = self._trained().training.layout
        if layout is None:
            if self._expected.by_position:
                warn_misread(
                    f"{name} selects columns by position, but fails on the columns {abridged(frames[0].names, 12)}, "
                    "so it gets the standardised one-hot matrix, in which the columns have moved; select them by name"
                )
            return
        if constant := [c.name for c in layout.columns if c.variable is None and c.name in self._expected.columns]:
            warn_misread(
                f"{name} selects {abridged(constant, 6)}, which the personal model does not have, so these columns "
                "are constant; `nashgossip data` shows why a column is left out"
            )
        if self._expected.by_position and _have_other_positions(frames):
            warn_misread(
                f"{name} selects columns by position in a table of which some columns are left out; the positions "
                f"count from 0 in {abridged(layout.names, 12)}. If you meant others, select the columns by name"
            )

    def _trained(self) -> FitType:
        if self._fit is None:
            raise not_trained()
        return self._fit

    def _chunks(self, batch: Batch) -> Iterator[NDArray[Any]]:
        """Yields rows in the form of the training inputs."""
        layout = self._trained().training.layout
        for rows in batch._blocks(_CHUNK):
            yield self.inputs.encode(rows).reshape(len(rows), -1) if layout is None else layout.values([rows])

    def _encoded(self, sources: Sequence[Source], rng: np.random.Generator) -> tuple[Training, NDArray[np.int64]]:
        """Returns the weighted matrix of all labelled rows, and the indices of a sample that stands for the weights."""
        inputs, targets, weights = self.inputs.fit(sources)
        n = len(targets)
        seed = draw_seed(rng) if self._takes_weights(n) else None
        chosen = allocated_indices(weights, min(n, self.rows), rng)
        if seed is None:
            seed = draw_seed(rng)
        return Training(inputs.reshape(n, -1), targets, weights * n, seed), chosen

    def _takes_weights(self, n: int) -> bool:
        from sklearn.utils.validation import has_fit_parameter

        return n <= self.rows and bool(has_fit_parameter(self._template, "sample_weight"))

    def _frames(self) -> list[Layout]:
        return layouts_of(self.space, self.inputs.label, self._columns, by_position=self._expected.by_position)

    def _layouts(self) -> list[Layout | None]:
        """Returns the forms of the inputs in the order in which they are tried. None stands for the matrix."""
        features = [c for c in self._columns if c.variable in self.space and c.variable != self._label]
        has_missing = any(column.gaps or column.gap_variable for column in features)
        if self._expected.handles_columns or (self._expected.uses_missing and has_missing):
            return [*self._frames(), None]
        return [None, *self._frames()]

    def _variants(self, training: Training, chosen: NDArray[np.int64]) -> Iterator[Training]:
        """Yields the ways to pass the missing values, the labels and the weights of one layout."""
        samples = [_resampled(training, chosen)]
        # Some meta-estimators accept weights, and then fit the pipeline inside them without.
        loses_weights = training.layout is not None and self._expected.has_pipeline
        if self._takes_weights(len(training.targets)) and not loses_weights:
            samples.insert(0, training)
        fills = (False, True) if training.layout is not None and np.isnan(training.inputs).any() else (False,)
        for fill, sample in product(fills, samples):
            for labels in self._labellings(sample.targets):
                yield replace(sample, fills=fill, labels=labels)

    @abstractmethod
    def _labellings(self, targets: NDArray[Any]) -> list[list[Any] | None]:
        """Returns the values of `Training.labels` in the order in which they are tried."""

    @abstractmethod
    def _new_fit(self, training: Training) -> FitType:
        """Fits a clone of the estimator."""

    def _first_fit(self, trainings: Iterable[Training]) -> FitType | Exception:
        """Returns the first fit that succeeds and can predict, or else the first error."""
        errors = []
        for training in trainings:
            try:
                fit = self._new_fit(training)
                fit.try_on(training.inputs[:2])
            except Exception as error:  # The user's estimator can raise anything.
                errors.append(error)
            else:
                return fit
        return errors[0]

    def _fits_more_rows(self, training: Training) -> bool:
        """Returns whether the estimator can be fitted if each row occurs several times."""
        n = len(training.targets)
        rows = np.linspace(0, n - 1, min(n, max(1, self.rows // REPEATS))).astype(np.int64)
        repeated = _resampled(training, np.tile(rows, REPEATS))
        return isinstance(self._first_fit(self._variants(repeated, np.arange(len(repeated.targets)))), Fit)

    def _failure_text(self, failures: dict[Layout | None, Exception]) -> str:
        """Describes the first failure on a frame and the failure on the matrix, unless they have the same cause."""
        first_frame = next((layout for layout in failures if layout is not None), None)
        forms: dict[str, str] = {}
        for layout, error in failures.items():
            cause = f"{type(error).__name__}: {on_one_line(error):.400}"
            if layout is None:
                forms.setdefault(cause, "the rows as a matrix of numbers")
            elif layout == first_frame:
                forms.setdefault(cause, f"a frame with the columns {abridged(layout.names, 12)}")
        text = ", and on ".join(f"{form} ({cause})" for cause, form in forms.items())
        if first_frame is None and self._expected.columns:
            text += "; to select columns by name, give the data as one table, and name its label in data.label"
        return f"{type(self._template).__name__} fails on {text}"


def _resampled(training: Training, rows: NDArray[np.int64]) -> Training:
    return replace(training, inputs=training.inputs[rows], targets=training.targets[rows], weights=None)


def _have_other_positions(layouts: Sequence[Layout]) -> bool:
    """Returns whether any usable column has different positions in the layouts."""
    positions = {tuple(k for k, c in enumerate(layout.columns) if c.variable is not None) for layout in layouts}
    return len(positions) > 1
