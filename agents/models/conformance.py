"""The public check that an object implements the protocol of a generative model."""

import secrets
import sys
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray
from threadpoolctl import threadpool_limits

from ...games import Batch, Space, SpaceError, Variable
from ...games.variables.variable import is_text
from ...topology._support.phrases import counted, error_text
from .estimators import copied_arrays
from .numerics import normalised
from .protocol import Array, GenerativeModel, HasLogDensity, HasMeanParameters, HasParameters, Source
from .sampling_check import stratification_fault
from .seeding import global_states, seeded_for


class ConformanceError(AssertionError):
    """A model violates the protocol. `failures` maps the name of each failed check to a description of the fault.

    Unlike `ModelError`, this error is raised by `check_model` and not during a game.
    """

    def __init__(self, failures: Mapping[str, str]) -> None:
        lines = [f"- {name}: {fault}. What to do: {_REMEDIES[name]}." for name, fault in failures.items()]
        super().__init__("\n".join([f"the model fails {counted(len(failures), 'check')}:", *lines]))
        self.failures = dict(failures)


# The checks in order, each of which is a method of `_Bench`, with the advice that is shown if it fails.
_REMEDIES = {
    "methods": "implement the missing methods, which the documentation of agents.GenerativeModel describes",
    "space": "let `space` be a games.Space that is the same for all models",
    "rows": "return self.space.batch({name: array, …}) with as many rows as were asked for",
    "reproducible": "draw all random numbers from the `rng` passed to learn and generate; with torch, seed a "
    "torch.Generator with int(rng.integers(2**63)); a synthesizer should use the global generators, which are seeded",
    "sources-unchanged": "copy the rows before modifying them: source.batch[name].copy()",
    "global-randomness": "use `rng` in place of np.random, random and the global generator of torch, and do not seed "
    "these; for Dropout, derive from agents.models.neural.TorchModel, or seed from `rng` inside torch.random.fork_rng",
    "generate-is-pure": "do not modify the model in generate; with torch, call the network in eval mode",
    "learns": "train for longer, or call check_model with learn_calls=20 if the model takes small steps",
    "weights": "multiply the loss of each source by source.weight, or draw rows in proportion to it, as "
    "agents.models.allocate does",
    "state-is-plain": "convert the state to arrays, numbers and strings; with torch, {name: t.numpy().copy() for name, "
    "t in network.state_dict().items()}",
    "state-is-a-copy": "copy each array that state returns",
    "resumes": "let state hold everything that later calls depend on, such as counters and the optimiser's averages, "
    "and let load restore all of it",
    "abilities": "return one number for each row from log_density, a vector from mean_parameters, and from "
    "get_parameters copies that set_parameters accepts",
    "scoring-is-pure": "score each row by itself, and do not modify the model in log_density or class_probabilities; "
    "with torch, call the network in eval mode, which matters for BatchNorm and Dropout",
    "completes": "keep the values that are given, draw the others from `rng`, do not modify the model, and let "
    "learn take rows that lack a variable",
    "stratifies": "draw the random numbers of all rows at once, in arrays whose first axis indexes the rows, as in "
    "rng.random((n, d)); or remove `stratifies = True`",
}


def check_model(factory: Callable[[], Any], *, rows: int = 400, learn_calls: int = 1, seed: int = 0) -> list[str]:
    """Checks that `factory` creates models that implement the `GenerativeModel` protocol correctly.

    The model is trained on two synthetic batches that differ in every variable, so no data is needed. The model is
    trained eight times in total, and once more if it can impute missing variables. If the model has
    `stratifies = True`, its stratified samples are compared with its independent samples.

    Arguments:
        factory: a function that creates a new, untrained model. The function is called several times.
        rows: the number of rows in each training batch, and in each sample that is generated for comparison.
        learn_calls: how many times `learn` is called on the same sources before the effect of training is evaluated.
            Increase it for models that take small steps.
        seed: the seed of all random numbers.

    Returns:
        The names of the checks. All of these checks have passed. `stratifies` is included only for a model with that
        attribute.

    Raises:
        ConformanceError: at least one check failed. The message lists each failed check with a remedy.

    >>> from nashgossip.agents import ExponentialFamilyModel
    >>> from nashgossip.games import Bernoulli
    >>> check_model(lambda: ExponentialFamilyModel(Bernoulli((4,))))[0]
    'methods'
    """
    bench = _Bench(factory, rows, learn_calls, seed)
    failures: dict[str, str] = {}
    with threadpool_limits(1):  # threads of small networks mostly wait for each other
        for name in _REMEDIES:
            try:
                if fault := getattr(bench, name.replace("-", "_"))():
                    failures[name] = fault
            except _CannotLearnError as error:
                failures[name] = str(error)
                break
            except Exception as error:
                failures[name] = f"raised {error_text(error)}"
            if failures and name in ("methods", "space"):
                break
    if failures:
        raise ConformanceError(failures)
    return [name for name in _REMEDIES if name != "stratifies" or bench.claims_to_stratify]


class _CannotLearnError(Exception):
    """The first call of `learn` raised an exception, so the remaining checks cannot run."""


class _Bench:
    """Runs the conformance checks for one model factory.

    Each public method is one check. It returns None if the check passes, and otherwise a description of the fault.
    """

    def __init__(self, factory: Callable[[], Any], rows: int, learn_calls: int, seed: int) -> None:
        self._factory, self._rows, self._calls, self._seed = factory, rows, learn_calls, seed
        self.claims_to_stratify = False

    def methods(self) -> str | None:
        model = self._factory()
        missing = [m for m in ("learn", "generate", "state", "load") if not callable(getattr(model, m, None))]
        missing += [] if hasattr(model, "space") else ["space"]
        return f"missing {', '.join(missing)}" if missing else None

    def space(self) -> str | None:
        first, second = self._factory().space, self._factory().space
        if not isinstance(first, Space):
            return f"space is {type(first).__name__}, expected Space"
        self._low, self._high = (self._example(first, high) for high in (False, True))
        return None if first == second else "two models of one factory have different spaces"

    @cached_property
    def _model(self) -> Any:
        """A model that has been trained on one example batch, and that several checks share.

        Creating the model also records whether training modified the batch or used a global random generator.
        """
        with seeded_for(None, secrets.randbits(64)):  # A new seed shows whether the model sets one of its own.
            before, rows, modules = global_states(), _copied(self._low), len(sys.modules)
            try:
                model = self._trained_on(rows)
            except Exception as error:
                raise _CannotLearnError(f"learn raised {error_text(error)}") from error
            self._first = None
            with suppress(Exception):  # another check reports a failure of `generate`
                self._first = self._sample(model)
            self._globals_kept = global_states() == before
        if not self._globals_kept and len(sys.modules) > modules:  # a lazy import may have drawn random numbers
            return self._model
        self._rows_kept = rows == self._low and not any(a.flags.writeable for a in rows.arrays.values())
        return model

    def rows(self) -> str | None:
        for n in (0, 1, 7):
            batch = self._model.generate(n, self._rng())
            if not isinstance(batch, Batch) or batch.space != self._model.space or len(batch) != n:
                return f"generate({n}) did not give a Batch of {n} rows over the model's space"
        return None

    def reproducible(self) -> str | None:
        second = self._trained_on(_copied(self._low))
        if self._sample(second) != self._first:
            return "the same calls with the same streams gave different rows"
        if self._sample(second, 1) == self._sample(second, 2):
            return "different streams gave the same rows: generate does not use its rng"
        return None

    def sources_unchanged(self) -> str | None:
        return None if self._rows_kept else "learn changed the rows of a source"

    def global_randomness(self) -> str | None:
        return None if self._globals_kept else "a global random generator was used"

    def generate_is_pure(self) -> str | None:
        first = self._sample(self._model)
        self._model.generate(13, self._rng(1))
        return None if self._sample(self._model) == first else "generate changed the model"

    def learns(self) -> str | None:
        models = self._model, self._trained_on(_copied(self._high))
        for model, mine, other in zip(models, (self._low, self._high), (self._high, self._low), strict=True):
            centre = _centre(model.generate(self._rows, self._rng()))
            if np.linalg.norm(centre - _centre(mine)) >= np.linalg.norm(centre - _centre(other)):
                return "after training on one batch, the generated rows are closer to another batch"
        return None

    def weights(self) -> str | None:
        direction = _centre(self._high) - _centre(self._low)
        position = []
        for weight in (0.1, 0.9):
            sources = Source(_copied(self._low), 1 - weight), Source(_copied(self._high), weight)
            model = self._train(self._factory(), *sources)
            position.append(_centre(model.generate(self._rows, self._rng())).dot(direction))
        return None if position[0] < position[1] else "a source has no more effect with weight 0.9 than with weight 0.1"

    def state_is_plain(self) -> str | None:
        odd = _odd_leaf(self._model.state())
        return None if odd is None else f"state holds a {odd}, expected arrays, numbers, strings, booleans or None"

    @cached_property
    def _resumed(self) -> tuple[bool, bool]:
        """The results of two checks of saving and restoring a model.

        The first result is whether a saved state stays unchanged when the model is trained further. The second result
        is whether a new model that loads this state continues exactly like the original model.
        """
        model, other = self._model, self._factory()
        state = model.state()
        before = _frozen(state)
        other.load(state)
        alike = self._sample(model) == self._sample(other)
        sources = Source(self._low, 0.5), Source(self._high, 0.5)
        self._train(model, *sources)
        kept = _frozen(state) == before
        return kept, alike and self._sample(model) == self._sample(self._train(other, *sources))

    def state_is_a_copy(self) -> str | None:
        return None if self._resumed[0] else "a saved state changed when its model was trained further"

    def resumes(self) -> str | None:
        return None if self._resumed[1] else "a model restored from a state does not continue like the original model"

    def abilities(self) -> str | None:
        if isinstance(self._model, HasLogDensity):
            density = self._model.log_density(self._low.select(slice(5)))
            if np.shape(density) != (5,) or np.isnan(density).any():
                return f"log_density of 5 rows has shape {np.shape(density)} or holds NaN, expected 5 numbers"
        if isinstance(self._model, HasMeanParameters) and np.ndim(self._model.mean_parameters) != 1:
            return "mean_parameters is not a vector"
        if isinstance(self._model, HasParameters):
            other = self._factory()
            other.set_parameters(self._model.get_parameters())
            mine, theirs = self._model.get_parameters(), other.get_parameters()
            if mine.keys() != theirs.keys() or not all(np.array_equal(mine[name], theirs[name]) for name in mine):
                return "get_parameters after set_parameters does not return the values that were set"
        return None

    def scoring_is_pure(self) -> str | None:
        """Checks that the score of a row depends neither on chance nor on the other rows, and changes no state.

        The compared rows keep their positions, so that a Monte Carlo estimate with a fixed seed passes.
        """
        model, rows = self._model, self._low.select(slice(8))
        kept = len(rows) // 2
        mixed = Batch.concatenate([rows.select(slice(kept)), self._high.select(slice(kept, 8))])
        before = repr(_frozen(model.state()))
        for name in ("log_density", "class_probabilities"):
            if not callable(score := getattr(model, name, None)):
                continue
            try:
                first = np.atleast_1d(score(rows))
            except SpaceError:  # A model without a label cannot classify.
                continue
            if len(first) != len(rows):  # There is no score per row to compare; see `abilities`.
                continue
            if repr(_frozen(model.state())) != before:
                return f"{name} changed the state of the model"
            if not _close(first, score(rows)):
                return f"two calls of {name} on the same rows gave different results"
            if not _close(first[:kept], score(mixed)[:kept]):
                return f"{name} of a row depends on the other rows in its batch"
        return None

    def completes(self) -> str | None:
        """Checks that a model with a `complete` method can impute missing variables and train on incomplete rows.

        Each variable is removed from the example rows in turn.
        """
        model = self._model
        if not callable(getattr(model, "complete", None)) or len(model.space.names) == 1:
            return None
        before, parts = repr(_frozen(model.state())), []
        for lacking in model.space:
            part = self._low.restrict(model.space._without(lacking.name))
            whole = model.complete(part, self._rng())
            if not isinstance(whole, Batch) or whole.space != model.space or len(whole) != len(part):
                return (
                    f"complete of {len(part)} rows without {lacking.name} did not give as many over the model's space"
                )
            if changed := [name for name in part.space.names if not np.array_equal(whole[name], part[name])]:
                return f"complete of rows without {lacking.name} changed {', '.join(changed)}, which was given"
            if model.complete(part, self._rng()) != whole or repr(_frozen(model.state())) != before:
                return "complete changed the model, or uses random numbers that are not from its rng"
            parts.append(part)
        shares = [Source(part, 0.5 / len(parts)) for part in parts]
        self._factory().learn([Source(self._low, 0.5), *shares], self._rng())
        return None

    def stratifies(self) -> str | None:
        self.claims_to_stratify = bool(getattr(self._model, "stratifies", False))
        return stratification_fault(self._model, -(-self._rows // 2), self._rng) if self.claims_to_stratify else None

    def _example(self, space: Space, high: bool) -> Batch:
        rng = self._rng(7)
        return space.batch({v.name: _example_values(v, (self._rows, *v.shape), high, rng) for v in space})

    def _rng(self, key: int = 0) -> np.random.Generator:
        return np.random.default_rng([self._seed, key])

    def _train(self, model: GenerativeModel, *sources: Source) -> Any:
        """Trains the model on the sources, and returns it."""
        rng = self._rng(3)
        for _ in range(self._calls):
            model.learn(list(sources), rng)
        return model

    def _trained_on(self, rows: Batch) -> Any:
        return self._train(self._factory(), Source(rows, 1.0))

    def _sample(self, model: GenerativeModel, key: int = 0) -> Batch:
        return model.generate(50, self._rng(key))


def _close(first: NDArray[Any], second: NDArray[Any]) -> bool:
    """Returns whether two arrays of scores agree up to the rounding of networks with low precision."""
    return bool(np.allclose(first, second, rtol=1e-3, atol=1e-4, equal_nan=True))


def _copied(batch: Batch) -> Batch:
    return batch.space.batch(copied_arrays(batch))


def _example_values(v: Variable, shape: tuple[int, ...], high: bool, rng: np.random.Generator) -> NDArray[Any]:
    if is_text(v):  # high: longer texts of n to z; low: shorter ones of a to m
        letters = rng.integers(*((110, 123) if high else (97, 110)), size=shape)
        half = shape[1] // 2
        ends = rng.integers(*((half + 1, shape[1] + 1) if high else (1, half + 2)), size=(shape[0], 1))
        return np.where(np.arange(shape[1]) < ends, letters, 0)
    if v.kind == "binary":
        return (rng.random(shape) < (0.8 if high else 0.2)).astype(np.uint8)
    if v.kind == "categorical":
        k = v.categories or 1
        tilt = np.linspace(1.0, 4.0, k) if high else np.linspace(4.0, 1.0, k)
        return rng.choice(k, size=shape, p=normalised(tilt))
    if v.kind == "count":
        return rng.poisson(10.0 if high else 2.0, shape)
    if v.low is not None and v.high is not None:
        return v.low + (v.high - v.low) * rng.beta(*((8.0, 2.0) if high else (2.0, 8.0)), size=shape)
    if v.low is not None:
        return v.low + rng.exponential(4.0 if high else 1.0, shape)
    if v.high is not None:
        return v.high - rng.exponential(1.0 if high else 4.0, shape)
    return rng.normal(2.0 if high else -2.0, 1.0, shape)


def _centre(batch: Batch) -> Array:
    return np.asarray(batch.matrix().mean(axis=0))


def _odd_leaf(state: Any) -> str | None:
    if isinstance(state, Mapping):
        odd_keys = [type(k).__name__ for k in state if not isinstance(k, str)]
        return odd_keys[0] if odd_keys else next(filter(None, map(_odd_leaf, state.values())), None)
    if isinstance(state, list | tuple):
        return next(filter(None, map(_odd_leaf, state)), None)
    if isinstance(state, np.ndarray):
        return "array of objects" if state.dtype.hasobject else None
    return None if state is None or isinstance(state, bool | int | float | str) else type(state).__name__


def _frozen(state: Any) -> Any:
    if isinstance(state, Mapping):
        return tuple((k, _frozen(v)) for k, v in state.items())
    if isinstance(state, list | tuple):
        return tuple(map(_frozen, state))
    return (state.dtype.str, state.shape, state.tobytes()) if isinstance(state, np.ndarray) else state
