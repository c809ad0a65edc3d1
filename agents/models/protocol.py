"""The protocol of a black-box generative model, which trains on weighted batches, and the code that calls it."""

import os
import secrets
import sys
from collections.abc import Callable, Container, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Literal, NamedTuple, Protocol, runtime_checkable

import numpy as np
from numpy.typing import NDArray
from threadpoolctl import ThreadpoolController

from ...games import Batch, BatchError, Privacy, Space, SpaceError, Variable
from ...games.model_hooks import implements
from ...games.privacy import PrivacySpent
from ...games.variables.variable import is_numeric_scalar
from ...topology._support.phrases import error_text
from ..activity import WaitingFor
from .seeding import is_built_in, seeded_call, seeded_for

Array = NDArray[np.float64]
Matrix = NDArray[np.float32]
Indices = NDArray[np.int64]
Mask = NDArray[np.bool_]

State = Mapping[str, Any]
"""The state of a model: nested dictionaries and lists of arrays, numbers, strings, booleans and None."""


class Source(NamedTuple):
    """A batch of training rows with its weight in the training mixture.

    Arguments:
        batch: the rows.
        weight: the weight α of the source. The weights of the sources of one move sum to 1.
        own: whether these are the player's private rows, or the stand-ins that its release has put in their place. If
            False, they are synthetic rows that the player has received.
    """

    batch: Batch
    weight: float
    own: bool = False


class GenerativeModel(Protocol):
    """A black-box model that trains on weighted batches and generates batches. Any object with these methods works.

    While a model runs, numerical libraries use only its player's share of the CPU cores. A game also seeds the global
    random generators for the calls of a user's model, so threads run these calls one at a time.

    `check_model` tests an implementation. A model may set the attribute `stratifies = True` to declare that it supports
    stratified sampling (`gossip.sampling: stratified`). In that case, `generate` must draw every array of random
    numbers with the rows along the first axis.

    A class declares what it needs from an experiment, such as the label, in `model_tags`; see `games.ModelTags`.

    For class-balanced messages (`gossip.balanced`), a model needs the method `class_shares()`, which returns p(c),
    `[classes]`. It also needs `complete`, which is called with rows that have only the class. A model that cannot
    impute other variables may offer this one case as `generate_classes(batch, rng)` instead.

    These further members are optional too:

    - `label` names the variable that the model classifies, if it has several categorical ones.
    - `prior_of_class_probabilities()` returns the prior of `class_probabilities` up to a factor, `[classes]`, or None
      if it is unknown. Without this method, `class_shares()` must be that prior. Predictions for a player's own
      population replace it.
    - `variance_of_mean(n, *, by_class)` returns the variance of a mean over the n rows of one call, relative to
      independent rows, or None if it is unknown. With `by_class`, each class has equally many rows.
    - `subsampling_variance` is the variance that fitting to a random sample of the sources adds to a mean under the
      model, as a multiple of the variance of one row. Like the previous member, it sets the expected noise of
      distances.
    - `gradient_steps_of_move` is the number of steps in one call of `learn`, or None if that depends on the rows. Fewer
      than 40 only approach a best response.
    - `recorded_loss_curve()` returns pairs of a step's number and the mean loss since the previous pair. The run stores
      them, and no privacy budget that the model spends itself covers them.
    - `use_common_scale(extents)` is called before play if players average their parameters. `extents` holds an `Extent`
      for each variable, with its `low`, `high` and `moments` in the rows of all players.
    - `device_as_given` is the option `device` before it is resolved, such as `auto`. Engines reserve GPUs by it.
    - `model_for_user` is the object that a run returns as the player's model, such as a wrapped estimator, or None.
    """

    @property
    def space(self) -> Space:
        """The variables that the model generates."""
        ...

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Updates the model towards the maximiser of Σ_k weight_k · E_{batch_k} log p(x). Sources are not changed."""
        ...

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n ≥ 0 new rows over `space`. All randomness must come from `rng`."""
        ...

    def state(self) -> State:
        """Returns a copy of the model's state, which is everything that later calls of its methods depend on."""
        ...

    def load(self, state: State) -> None:
        """Restores a state that `state()` returned for a model of the same kind.

        This model then continues exactly like the saved model.
        """
        ...


# --- optional abilities -----------------------------------------------------------------------------------------------


@runtime_checkable
class HasLogDensity(Protocol):
    """The optional protocol of models that can evaluate their log-density."""

    def log_density(self, batch: Batch) -> Array:
        """Returns log p(x) for each row, in nats, `[n]`."""
        ...


@runtime_checkable
class HasByteDensity(Protocol):
    """The optional protocol of text models that report a log-probability for each byte."""

    def byte_log_density(self, batch: Batch) -> Array:
        """Returns the log-probability of each token given the preceding text, in nats, `[n, length + 1]`.

        There is one column for each byte, and a last column for the end of the text. If a token has several bytes, its
        log-probability is stored at its last byte, and the entries of its other bytes are 0. Positions after the end of
        a text, and positions that were not evaluated, are NaN. The last column is NaN for a text that fills its row.
        """
        ...


@runtime_checkable
class HasCompletion(Protocol):
    """The optional protocol of models that impute missing variables, and can therefore train on incomplete rows."""

    def complete(self, batch: Batch, rng: np.random.Generator) -> Batch:
        """Returns complete rows, in which missing variables are sampled from the model given the observed ones."""
        ...


@runtime_checkable
class HasClasses(Protocol):
    """The optional protocol of models that classify rows."""

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the probability of each class given the other variables of each row, `[n, classes]`."""
        ...


class HasDecisionRule(Protocol):
    """A built-in predictor that does not always predict the most probable class."""

    def _predicted_classes(self, batch: Batch) -> Indices:
        """Returns the predicted class of each row, `[n]`."""


def predicted_classes(model: HasClasses, batch: Batch, probabilities: Array) -> Indices:
    """Returns the class that a model predicts for each row, `[n]`, given its `class_probabilities` of these rows.

    It is the most probable class, unless the model wraps an estimator with a decision rule of its own.
    """
    if implements(model, HasDecisionRule):
        return model._predicted_classes(batch)
    return np.asarray(probabilities.argmax(axis=1))


@runtime_checkable
class HasValues(Protocol):
    """The optional protocol of models that predict a numeric target."""

    def predict_values(self, batch: Batch) -> Array:
        """Returns the expected target given the other variables of each row, `[n]`, on the scale of its variable."""
        ...


@runtime_checkable
class HasParameters(Protocol):
    """The optional protocol of models whose parameters can be averaged with those of models of the same shape.

    The game never reads parameters. Parameters are used only by the baselines that exchange them (`play.exchange`).

    A model may also have a method `buffer_names()`. It returns the names of those arrays that are statistics of the
    data and not trained by gradients, such as the running variances of batch normalisation. These *buffers* are
    averaged too, but get no momentum and are not rounded.
    """

    def get_parameters(self) -> Mapping[str, NDArray[Any]]:
        """Returns the parameter arrays by name. They must be copies, or arrays that never change."""
        ...

    def set_parameters(self, parameters: Mapping[str, NDArray[Any]]) -> None:
        """Sets the parameters, given with the names and shapes that `get_parameters` returns."""
        ...


@runtime_checkable
class HasMeanParameters(Protocol):
    """The optional protocol of models that expose mean parameters for evaluation. Messages never carry them."""

    @property
    def mean_parameters(self) -> Array:
        """The mean parameters μ, `[size]`."""
        ...


class Batchable(Protocol):
    """The optional protocol of models that train or generate in one batch with others; see `agents.deferred_calls`.

    A model may have the attribute `alone`, which holds the names of the methods that must not be batched.
    If `at_once` calls it in a thread of its own, with the results of a separate call to the bit, it may have the
    attribute `parallel_calls`, the number of such threads. Its player is then evaluated beside others too.
    A class sets `at_once_generates_classes = True` if `at_once` also takes calls of `generate_classes`, and always
    returns rows of the given classes.
    """

    @property
    def kind(self) -> Hashable:
        """A key that is equal for models that can be batched together, or None for a model that cannot be batched."""
        ...

    def at_once(
        self, method: str, models: Sequence[Any], requests: Sequence[tuple[Any, ...]]
    ) -> Iterable[tuple[Any] | None]:
        """Calls `method` on all models in one batched operation, and gives one entry per model, which may be lazy.

        `requests` holds the arguments for each model. A returned entry is the tuple `(result,)`, or None if the model
        could not be batched and must be called separately. In that case, the model and its random stream are left
        unchanged. The result may be the exception that a model has raised.
        """
        ...


def kind_of(model: Any) -> Hashable:
    """Returns the `Batchable.kind` of a model, or None if it cannot be batched."""
    return model.kind if hasattr(model, "at_once") else None


def parallel_calls_of(model: Any) -> int:
    """Returns the attribute `parallel_calls` of a `Batchable` model, or 1 if it has none."""
    return getattr(model, "parallel_calls", 1) if hasattr(model, "at_once") else 1


class Accountant(Protocol):
    """Tracks how much of its differential privacy budget a model has spent.

    If a model uses differential privacy when it trains on the sources marked `own`, it has an accountant as its
    attribute `accountant`. If the attribute is missing or None, the model has no budget. Once the budget is spent,
    `learn` has no effect.

    The model's own `state()` must also include the spent budget. A model must train without a budget if its
    `accountant` is set to None. Regret estimation and the gain over training alone rely on this to train copies of the
    model, which never send messages.
    """

    budget: Privacy
    """The total privacy budget."""

    def spent(self) -> PrivacySpent:
        """Returns the privacy budget that all calls of `learn` have spent so far."""
        ...

    def state(self) -> State:
        """Returns the accountant's state as plain values.

        The state must change each time that private rows are used, even if the spent ε stays the same.
        """
        ...

    def keep(self, state: State) -> None:
        """Ensures that a rollback does not refund privacy budget. `state` is the `state()` from before the rollback.

        The method restores the spending that is recorded in that state.
        """
        ...


def accountant_of(model: Any) -> Accountant | None:
    """Returns the privacy accountant of a model, or None if it has no privacy budget."""
    accountant: Accountant | None = getattr(model, "accountant", None)
    return accountant


def lift_budget(model: Any) -> None:
    """Makes a model train without its own privacy budget, if it has one. The model must then send nothing."""
    if accountant_of(model) is not None:
        model.accountant = None


# --- calls of a model -------------------------------------------------------------------------------------------------


class ModelError(RuntimeError):
    """A player's model raised an exception or returned invalid rows. The error names the player, move and cause.

    This error stops the player. In contrast, a `BatchError` is caused by a neighbour's invalid message, and is only
    counted.
    """

    def __init__(self, player: str, move: int, cause: str) -> None:
        super().__init__(f"the model of player {player} failed at move {move}: {cause}")
        self.player, self.move, self.cause = player, move, cause

    def __reduce__(self) -> tuple[Any, ...]:
        return ModelError, (self.player, self.move, self.cause)

    @staticmethod
    def of(player: Hashable, move: int, method: str, error: BaseException) -> ModelError:
        """Returns the `ModelError` for an exception that a method of a player's model raised."""
        return ModelError(str(player), move, f"{method} raised {error_text(error)}")


@dataclass(eq=False, slots=True)
class Request:
    """One call of a player's model, `model.method(what, rng)`.

    Arguments:
        player, move: the player and the move, for error messages.
        model: the player's model.
        method: the name of the method. `complete` cannot be deferred.
        what: the sources to learn from, the number of rows to generate, or the rows to complete.
        rng: the random generator.
        threads: the maximum number of threads (see `limited_threads`); None for the defaults of the libraries.
        rounding: a function that rounds generated rows to the precision of the message encoding, or None for no
            rounding.
        screen: a function that is applied to generated rows before their rounding, and keeps their number, or None.
    """

    player: Hashable
    move: int
    model: Any
    method: Literal["learn", "generate", "complete", "generate_classes"]
    what: Any
    rng: np.random.Generator
    threads: int | None = None
    rounding: Callable[[Batch], Batch] | None = None
    screen: Callable[[Batch], Batch] | None = None

    @property
    def rows(self) -> int:
        """The number of rows to generate."""
        return int(self.what) if self.method == "generate" else len(self.what)

    def answer(self) -> Any:
        """Calls the model. Returns the generated rows, or None for `learn`.

        Raises:
            ModelError: the model raised an exception, or did not return the requested rows.
        """
        # A batchable model limits its own threads.
        limit = None if self.threads is None or kind_of(self.model) is not None else self.threads
        seeded = seeded_learning if self.method == "learn" else seeded_call
        try:
            with seeded(self.model, self.rng), WaitingFor(lambda: [self.player], self.model):
                call = getattr(self.model, self.method)
                with nullcontext() if limit is None else limited_threads(limit):
                    answer = call(self.what, self.rng)
        except Exception as error:
            raise ModelError.of(self.player, self.move, self.method, error) from error
        return self.checked(answer)

    def screened(self, answer: Any) -> Any:
        """Applies `screen` once to generated rows, and returns the result or its error. Other answers are unchanged."""
        screen = self.screen
        self.screen = None
        if screen is None or not isinstance(answer, Batch) or answer.space != self.model.space:
            return answer
        try:
            return screen(answer)
        except ValueError as error:
            return error

    def checked(self, answer: Any) -> Any:
        """Validates the result of the model call, and returns it. Generated rows are rounded if `rounding` is set.

        It raises `ModelError` if `generate` did not return the requested number of rows over the model's variables.
        """
        answer = self.screened(answer)
        if isinstance(answer, Exception):
            raise ModelError.of(self.player, self.move, self.method, answer) from answer
        if self.method == "learn":
            return None
        n, space = self.rows, self.model.space
        if not isinstance(answer, Batch) or (answer.space is not space and answer.space != space) or len(answer) != n:
            given = (
                f"{len(answer)} rows over {answer.space.names}" if isinstance(answer, Batch) else type(answer).__name__
            )
            cause = f"{self.method}({n}) gave {given}, expected {n} rows over {space.names}"
            raise ModelError(str(self.player), self.move, cause)
        try:
            return answer if self.rounding is None else self.rounding(answer)
        except BatchError as error:
            raise ModelError(str(self.player), self.move, str(error)) from error


def seeded_learning(model: Any, rng: np.random.Generator) -> AbstractContextManager[None]:
    """Returns the `seeded_call` of `learn`. With a privacy budget, the seed comes from the operating system instead.

    Such a model may draw its noise from the global generators, and the seed of the run would make it guessable.
    """
    if is_built_in(model) or accountant_of(model) is None:
        # A subclass that inherits `learn` from a built-in model must get the same random numbers as that model.
        return seeded_call(model, rng, may_advance=not is_built_in(model.learn))
    return seeded_for(model, secrets.randbits(128))


@contextmanager
def limited_threads(most: int) -> Iterator[None]:
    """Limits BLAS, torch and scikit-learn to at most `most` threads per operation inside the block.

    Threads that share a small operation spend most of their time busy-waiting for each other. On cores that also have
    other work, three small torch networks train more than ten times as fast with one thread each.
    """
    lowered = _lower_threads(most)
    try:
        yield
    finally:
        for pool, threads in lowered:
            pool.set_num_threads(threads)


def limit_process_threads(most: int) -> None:
    """Limits BLAS and OpenMP to at most `most` threads for the life of a worker process.

    The limit also applies to libraries that are loaded later. Ray's own limit does not apply to a library that is
    already loaded, or if the environment asks for more threads.
    """
    default = min(most, _threads_in("OMP_NUM_THREADS") or most)
    for name in _THREAD_VARIABLES:
        os.environ[name] = str(min(most, _threads_in(name) or default))
    _lower_threads(most)


def _lower_threads(most: int) -> list[tuple[Any, int]]:
    """Limits the thread pools that have more than `most` threads, and returns them with their earlier numbers."""
    wide = [(pool, threads) for pool in _thread_pools(len(sys.modules)) if (threads := pool.get_num_threads()) > most]
    for pool, _ in wide:
        pool.set_num_threads(most)
    return wide


_THREAD_VARIABLES = ("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS", "VECLIB_MAXIMUM_THREADS")


def _threads_in(variable: str) -> int:
    """Returns the number in an environment variable, or 0 if it has none."""
    value = os.environ.get(variable, "")
    return int(value) if value.isdecimal() else 0


@lru_cache(maxsize=1)
def _thread_pools(modules: int) -> list[Any]:
    """Returns the thread pools of the loaded libraries. The slow search is repeated only after a new import."""
    return list(ThreadpoolController().lib_controllers)


# --- errors that models share -----------------------------------------------------------------------------------------


class TooFewRowsError(ValueError):
    """`learn` got too few different rows for a fit, and has left the model unchanged.

    Unlike other errors of a model, it does not stop a player at its first fit. The player waits for received rows.
    """


class UnsuitableDataError(SpaceError):
    """`from_options` cannot build a model over the variables of an experiment's data.

    Unlike other `SpaceError`s, it concerns the settings, so an experiment reports it as an `ExperimentError`.
    """


def require_at_least(least: int, **options: float) -> None:
    """Raises a `ValueError` if the value of a keyword argument is less than `least`. The error names the argument."""
    for name, value in options.items():
        if value < least:
            raise ValueError(f"{name} is {value}, expected at least {least}")


def require_choice(name: str, value: str, choices: tuple[str, ...]) -> None:
    """Raises a `ValueError` if the value of an option is not among its choices."""
    if value not in choices:
        raise ValueError(f"{name} is {value!r}, expected {' or '.join(map(repr, choices))}")


def require_whole(space: Space, held: Container[str]) -> None:
    """Raises a `SpaceError` if a variable of `space` is missing from the names in `held`.

    If a model cannot impute missing variables, it uses this function to check its training rows.
    """
    missing = [name for name in space.names if name not in held]
    if missing:
        raise SpaceError(
            f"got rows without {', '.join(missing)}, which this model cannot complete; let the sender publish it, or "
            "leave it out of the model"
        )


def not_learned(model: str, remedy: str = "") -> ValueError:
    """Returns the error for a model that is used before its first call of `learn`."""
    return ValueError(
        f"this {model} has not learned yet; a player without data starts once it has received a message{remedy}"
    )


def has_numeric_target(space: Space, label: str | None) -> bool:
    """Returns whether `label` names a variable of `space` that is predicted by regression."""
    return label is not None and label in space and is_numeric_scalar(space[label])


def require_class(space: Space, label: str | None) -> None:
    """Raises `SpaceError` unless `label` is None or names a scalar categorical variable of `space`."""
    if label is not None and label not in space.labels:
        raise SpaceError(f"the class {label!r} is not a scalar categorical variable among {', '.join(space.names)}")


def class_and_values(space: Space, model: str) -> tuple[Variable | None, Space]:
    """Returns the class variable, if there is one, and the other variables. `model` is named in the error.

    Raises:
        SpaceError: there is no other variable, or another categorical one.
    """
    values = tuple(v for v in space if v.kind != "categorical")
    label = space[space.labels[0]] if space.labels else None
    if not values or any(v.kind == "categorical" and v != label for v in space):
        raise SpaceError(
            f"{model} is over {', '.join(f'{v.name} ({v.kind}, shape {v.shape})' for v in space)}, expected at most "
            "one categorical variable, a scalar, and at least one other; select them with the option `variables`"
        )
    return label, Space(values)


def contributing(sources: Sequence[Source]) -> list[Source]:
    """Returns the sources that have a weight and at least one row."""
    return [source for source in sources if source.weight > 0 and len(source.batch)]


def own_sources(parts: Sequence[Batch], weight: float) -> list[Source]:
    """Returns the private rows as training sources. All rows have equal weight, whichever variables they lack.

    Arguments:
        parts: the private rows, as batches over subsets of the model's variables. Each batch gets a fraction of
            `weight` in proportion to its number of rows.
        weight: α_ii, the total weight of the private rows. The result is empty if this weight is 0.

    >>> from nashgossip.games import Space, Variable
    >>> c, x = Variable("c", "categorical", categories=2), Variable("x", "binary")
    >>> labelled = Space((c, x)).batch({"c": [1], "x": [0]})
    >>> unlabelled = Space((x,)).batch({"x": [1, 0, 0]})
    >>> [source.weight for source in own_sources([labelled, unlabelled], 0.4)]
    [0.1, 0.30000000000000004]
    """
    rows = sum(map(len, parts))
    return [Source(part, weight * (len(part) / rows), own=True) for part in parts] if weight > 0 else []
