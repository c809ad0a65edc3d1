"""Builds personal models from their specification, and checks them before play."""

import copy
from collections.abc import Callable, Hashable, Sequence
from functools import partial
from typing import Any, Protocol

import numpy as np

from ...games import Game, GameError, PlayerSpec, Space
from ...games.checks.personal_scope import personal_variables
from ...games.metadata.columns import Column
from ...games.model_traits import ModelFactory, building_on_cpu
from ...games.personal import ENSEMBLE, ONLY_NETWORKS_CONTINUE, Personal, is_continual
from ...games.specs.rows import row_spaces
from ...games.variables.variable import is_text
from ...topology import require_name
from ...topology._support.extras import is_instance
from ...topology._support.phrases import error_text
from ...topology._support.signatures import parameters_of
from ..models.encoding import Inputs
from ..models.ensemble.model import ensemble_for
from ..models.exponential_family import ExponentialFamilyModel
from ..models.protocol import HasClasses, HasCompletion, HasLogDensity, HasValues, Source, State, has_numeric_target
from ..models.scikit_learn.predictor import SklearnClassifier, SklearnRegressor
from ..models.seeding import seeded_result
from ..models.texts.text_classifier import TextClassifier

_STEPS_PER_MOVE = 200
"""The default of the option `steps` with continual training."""


class PersonalModel(Protocol):
    """A model that need not generate. It also has `class_probabilities`, `predict_values` or `log_density`."""

    @property
    def space(self) -> Space:
        """The variables of the model."""
        ...

    def learn(self, sources: list[Source], rng: np.random.Generator) -> None:
        """Trains the model on weighted batches."""
        ...

    def state(self) -> State:
        """Returns the state of the model as plain values and arrays."""
        ...

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        ...


def personal_model_of(spec: PlayerSpec, seed: int) -> PersonalModel:
    """Returns a player's personal model, untrained. `seed` is the seed of its initial weights.

    A model of the kind `same` may still have the generator's privacy budget. The caller lifts it, once it has checked
    that the model is not the generator itself.

    Raises:
        ValueError: see `build_personal`.
    """
    assert isinstance(spec.personal, Personal)
    if not spec.personal.like_generator:
        return build_personal(spec.personal, *personal_variables(spec), seed, spec.columns)
    if spec.model is None:
        assert spec.family is not None
        return ExponentialFamilyModel(spec.family, smoothing=spec.smoothing)
    model: PersonalModel = seeded_result(seed, spec.model)
    return model


def build_personal(
    personal: Personal, space: Space, label: str | None, seed: int, columns: Sequence[Column] = ()
) -> PersonalModel:
    """Returns a new, untrained personal model. Networks and scikit-learn estimators are wrapped.

    Arguments:
        personal: the specification.
        space, label: the variables and the one that is predicted, as `personal_variables` returns them.
        seed: the seed of the initial weights.
        columns: the columns of the user's table, which a scikit-learn estimator may get as a frame.

    Raises:
        ValueError: the model is of no supported kind, or does not fit the variables or the options.
    """
    return seeded_result(seed, partial(_built, personal, space, label, seed, columns))


def _built(personal: Personal, space: Space, label: str | None, seed: int, columns: Sequence[Column]) -> PersonalModel:
    kind, options = personal.kind, dict(personal.options)
    if kind == ENSEMBLE:
        is_hashed = options.pop("hashed", False) and any(map(is_text, space))
        kind = TextClassifier if is_hashed else ensemble_for(space, label)
        if is_hashed:
            options.pop("noisy", None)
    elif isinstance(kind, str):
        from ..models.neural.classification.cnn import cnn
        from ..models.neural.classification.mlp import mlp

        kind = {"cnn": cnn, "mlp": mlp}[kind]
    if isinstance(kind, type) or not any(hasattr(kind, name) for name in ("forward", "fit", "learn")):
        model = _called(kind, options, space, label, seed)
        if not isinstance(kind, type | ModelFactory) and hasattr(model, "forward"):
            model = _copy(model)  # A function may return the same network at each call.
    else:
        model = _copy(kind)
    wrapper = _wrapper_of(model, space, label)
    parameters = () if wrapper is None else parameters_of(wrapper).values()
    known = [*_parameters(kind), *(p.name for p in parameters if p.kind is p.KEYWORD_ONLY)]
    for option in options:
        require_name("option", option, known)
    if options.get("label_smoothing") and has_numeric_target(space, label):
        raise ValueError(f"label_smoothing applies to classes, but the target {label} is numeric; leave it out")
    if is_continual(personal):
        if wrapper in (None, SklearnClassifier, SklearnRegressor):
            raise ValueError(f"it is {personal.name}, but {ONLY_NETWORKS_CONTINUE}")
        options.setdefault("steps", _STEPS_PER_MOVE)
    if wrapper in (SklearnClassifier, SklearnRegressor):
        options["columns"] = columns
    built: PersonalModel = model if wrapper is None else wrapper(model, space, label, **options)
    return built


def training_options(personal: Personal) -> list[str]:
    """Returns the names of the options that the user's class or function does not take itself."""
    return [name for name in personal.options if name not in _parameters(personal.kind)]


def require_personal(game: Game) -> None:
    """Builds each distinct personal model of a game once, and raises `GameError` if it could not be trained."""
    models: dict[tuple[Any, ...], PersonalModel] = {}
    for player, spec in game.specs.items():
        if not isinstance(personal := spec.personal, Personal):
            continue
        try:
            space, label = personal_variables(spec)
            kind = (spec.model or spec.family) if personal.like_generator else personal.kind
            if (key := (id(kind), repr(personal.options), personal.training, space, label)) not in models:
                with building_on_cpu():
                    models[key] = personal_model_of(spec, 0)
            senders = [j for j, edge in game.graph.pred[player].items() if j != player and edge["alpha"] > 0]
            _require_trainable(models[key], spec, [game.edge_space(j, player) for j in senders], label)
        except Exception as error:
            raise unusable(player, error) from error


def unusable(player: Hashable, error: Exception) -> GameError:
    """Returns the error for a personal model that cannot be built or trained."""
    cause = str(error) if isinstance(error, ValueError) else error_text(error)
    return GameError(f"the personal model of player {player} cannot be used: {cause}")


def _require_trainable(model: PersonalModel, spec: PlayerSpec, received: list[Space], label: str | None) -> None:
    assert isinstance(spec.personal, Personal)
    if not isinstance(model, HasClasses | HasValues | HasLogDensity):
        raise ValueError(f"{type(model).__name__} has no log-density and does not classify, so it cannot be scored")
    if spec.personal.class_weights == "equal" and label not in model.space.labels:
        raise ValueError("class_weights is 'equal', but the model has no class label; leave class_weights out")
    if inputs_of(model) is not None or isinstance(model, HasCompletion):
        return
    for space in (*row_spaces(spec), *received):
        if lacking := [name for name in model.space.names if name not in space]:
            raise ValueError(
                f"some of its rows lack {', '.join(lacking)}, which {type(model).__name__} cannot complete; use a "
                "classifier, or a model with `complete`"
            )


def inputs_of(model: PersonalModel) -> Inputs | None:
    """Returns the input encoding of a wrapped network or estimator, or None for any other model."""
    inputs = getattr(model, "inputs", None)
    return inputs if isinstance(inputs, Inputs) else None


def _called(make: Any, options: dict[str, Any], space: Space, label: str | None, seed: int) -> Any:
    """Calls a class or function with the options that it names, and removes these from `options`."""
    if not callable(make):
        return make
    parameters = _parameters(make)
    known: dict[str, Callable[[], Any]] = {
        "space": lambda: space,
        "label": lambda: label,
        "seed": lambda: seed,
        "shape": lambda: Inputs(space, label).shape,
        "classes": lambda: Inputs(space, label).outputs,
    }
    arguments = {name: options.pop(name) for name in parameters if name in options}
    bound = make.keywords if isinstance(make, partial) else {}
    filled = {name: known[name]() for name in known if name in parameters and name not in {**bound, **arguments}}
    return make(**filled, **arguments)


def _parameters(make: Any) -> list[str]:
    if not callable(make) or (not isinstance(make, type) and hasattr(make, "forward")):
        return []
    return [name for name, p in parameters_of(make).items() if p.kind in (p.POSITIONAL_OR_KEYWORD, p.KEYWORD_ONLY)]


def _is_network(model: Any) -> bool:
    return is_instance(model, "torch.nn", "Module")


def _copy(model: Any) -> Any:
    if not _is_network(model):
        return copy.deepcopy(model)
    from ..models.neural.adapting.copying import copy_network

    return copy_network(model)


def _wrapper_of(model: Any, space: Space, label: str | None) -> Callable[..., PersonalModel] | None:
    """Returns the class that adapts a network or a scikit-learn estimator, or None if the model needs no adapter."""
    if all(hasattr(model, name) for name in ("space", "learn", "state", "load")):
        return None
    is_numeric = has_numeric_target(space, label)
    if _is_network(model):
        from ..models.neural.classification.predictor import TorchClassifier, TorchRegressor

        return TorchRegressor if is_numeric else TorchClassifier
    name = type(model).__name__
    if hasattr(model, "fit") and hasattr(model, "get_params"):
        from sklearn.base import is_classifier, is_regressor

        if is_classifier(model) or is_regressor(model):
            if is_classifier(model) == is_numeric:
                raise ValueError(
                    f"{name} is a {'classifier' if is_numeric else 'regressor'}, but the target {label} is "
                    f"{'numeric' if is_numeric else 'not one number'}; use a classifier for classes and a regressor "
                    "for numbers, or correct data.label or the column's kind in data.options.kinds"
                )
            return SklearnRegressor if is_numeric else SklearnClassifier
    raise ValueError(
        f"it is a {name}, expected a torch.nn.Module, a scikit-learn classifier or regressor, or a generative model"
    )
