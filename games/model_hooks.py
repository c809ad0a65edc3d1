"""The private protocols by which built-in models give the game more information than their public interface does.

They are no promise to users. Their members begin with an underscore, so that they cannot collide with the public
members of a user's subclass. Code asks for them with `implements`, and never by name.
"""

from collections.abc import Callable, Mapping
from functools import cache
from inspect import get_annotations, getmembers, isfunction
from typing import Any, NamedTuple, Protocol, TypeGuard

from ..topology._support.values.arrays import Array, Integers
from .exchange.moments import Extent
from .space import Batch


def implements[Hooks](model: object, protocol: Callable[[], Hooks]) -> TypeGuard[Hooks]:
    """Returns whether a model has all members of a protocol. Pass its class to leave out what a wrapper delegates.

    `isinstance` would miss the members that `__getattr__` supplies.

    >>> class Classifier:
    ...     _label = "colour"
    >>> implements(Classifier(), HasLabel), implements(Classifier(), HasLimits)
    (True, False)
    """
    return all(hasattr(model, name) for name in _members(protocol))


class WrapsUsersModel(Protocol):
    """A model that trains an object of another library or of the user's. That is None until it has been fitted."""

    _wrapped: Any


def users_model(model: object) -> Any:
    """Returns the object that a model wraps, or else the model."""
    while implements(model, WrapsUsersModel) and (wrapped := model._wrapped) is not None:
        model = wrapped
    return model


# --- predictions ------------------------------------------------------------------------------------------------------


class HasLabel(Protocol):
    """A model that keeps the variable that it predicts: as its name, in a form of its own, or None if it has none."""

    _label: object


class HasLimits(Protocol):
    """A model that clips the values that it predicts to these two limits, unless they are None."""

    _limits: Array | None


class HasDecisionRule(Protocol):
    """A classifier that does not always predict the most probable class."""

    def _predicted_classes(self, batch: Batch) -> Integers:
        """Returns the predicted class of each row, `[n]`."""


class HasClassifierPrior(Protocol):
    """A generator that may classify with another prior than the class shares that it generates."""

    def _classifier_prior(self) -> Array | None:
        """Returns the prior of `class_probabilities` up to a factor, `[classes]`, or None if it is unknown."""


class FitsOwnPopulation(Protocol):
    """A predictor that has a separate fit for the population of its player."""

    def _for_own_population(self) -> Any:
        """Returns a predictor with that fit, or None if it has no such fit yet."""


# --- messages ---------------------------------------------------------------------------------------------------------


class BatchesClasses(Protocol):
    """A model whose `at_once` also takes calls of `generate_classes`, and whose rows always have the given classes."""

    _batches_classes: bool


class HasDependentRows(Protocol):
    """A generator whose rows in one call are not independent."""

    def variance_of_mean(self, n: int, *, by_class: bool) -> float | None:
        """Returns the variance of a mean over n rows relative to independent ones, or None if it is unknown."""


# --- training ---------------------------------------------------------------------------------------------------------


class FitsSubsample(Protocol):
    """A model that is fitted to a random sample of its sources.

    `_fit_noise` is the variance that this adds to a mean under the model, as a multiple of the variance of one row.
    """

    _fit_noise: float


class RecordsLosses(Protocol):
    """A network that keeps a short history of its training loss. Under a budget, it has seen no private row."""

    def _recorded_loss_curve(self) -> list[tuple[int, float]]:
        """Returns pairs of a step's number and the mean loss since the previous pair."""


class Computation(NamedTuple):
    """How the network of a player was computed.

    Arguments:
        device: the type of its device, such as `cuda`.
        why_alone: why it was not trained in a stack, or None if it was.
        why_sampled_alone: why a network that was trained in a stack was not sampled in one, or None.
        notes: sentences on why it left the GPU, and on what changed its rows.
    """

    device: str
    why_alone: str | None
    why_sampled_alone: str | None = None
    notes: tuple[str, ...] = ()


class DescribesComputation(Protocol):
    """A network that says how it was computed."""

    def _computation(self) -> Computation | None:
        """Returns None if it has not been trained since it was built or loaded."""


class TamesOutliers(Protocol):
    """The class of a plain module that needs the outliers of its images compressed, and saturated pixels replaced."""

    _tames_outliers: bool


class SharesScale(Protocol):
    """A generator that scales its rows, and must use the scale of all players if they average its parameters."""

    def _share_scale(self, extents: Mapping[str, Extent]) -> None:
        """Fixes the scale, given the extent of each variable in the rows of all players."""


class RequestsDevice(Protocol):
    """A neural model that keeps its option `device` as it was given, such as `auto`."""

    _requested_device: str


class CountsSteps(Protocol):
    """A model that trains by gradient steps. `_steps_per_move` is None if their number depends on the rows."""

    _steps_per_move: int | None


LONG_MOVE = 40
"""The fewest gradient steps of a move that has its own cycle of learning rates, and is taken for a best response."""


def is_short_move(steps: int | None) -> bool:
    """Returns whether a given number of gradient steps only approaches a best response."""
    return steps is not None and steps < LONG_MOVE


@cache
def _members(protocol: type) -> list[str]:
    """Returns the names of the attributes and methods that a protocol declares."""
    methods = [name for name, _ in getmembers(protocol, isfunction) if not name.startswith("__")]
    return [*get_annotations(protocol), *methods]
