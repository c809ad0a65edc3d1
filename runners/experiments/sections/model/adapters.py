"""The factory functions that let a user's synthesizer, estimator or torch module stand as a model kind."""

import sys
from collections.abc import Collection
from dataclasses import replace
from inspect import Parameter, Signature
from typing import Any

from ..... import agents
from .....agents.models.describing.description import COSTLY_ROWS
from .....games import Space, model_traits
from .....games.model_traits import ModelTags
from .....topology._support.extras import is_instance
from .....topology._support.signatures import parameters_of
from .....topology._support.values.mappings import without
from ..section import ExperimentError

_FILLED = ("space", "label", "seed", "device")
"""The parameters of a module's constructor that get the argument of `ModuleModel` with the same name."""

_FROM_DATA = ("shape", "classes", "vocab_size")


def adapted(name: str, model: Any, options: Collection[str] = ()) -> Any:
    """Returns the factory function for a user's class or object, or the argument itself if it needs no adapter.

    Raises:
        ValueError: the model cannot generate rows.
    """
    if is_synthesizer(model):
        return _synthesizer_factory(model)
    if is_plain_module(model):
        return module_factory(model, options)
    if hasattr(model, "fit") and not _builds_a_model(model):
        raise ExperimentError(
            f"the model {name} has `fit` but no `sample`; add it, or give a classifier as model.personal"
        )
    return model


def adapted_object(name: str, model: Any) -> Any:
    """Returns the factory function for a torch module or a scikit-learn density estimator that was given as an object.

    Raises:
        ValueError: the object cannot generate rows.
    """
    if is_instance(model, "diffusers", "UNet2DModel"):
        from .....agents.models.neural.modules.denoising import denoising_class

        return module_factory(denoising_class(model), unet=model)
    if is_plain_module(model):
        return module_factory(model)
    if not all(hasattr(model, method) for method in ("fit", "sample", "get_params")):
        raise ExperimentError(
            f"the model {name} cannot generate rows, expected a scikit-learn estimator with `fit` and `sample`; give a "
            "classifier as model.personal, and your own generative model by its class"
        )

    def build(space: Space, *, rows: int = 1000) -> Any:
        return agents.EstimatorModel(model, space, rows=rows)

    vars(build)["model_tags"] = ModelTags(numeric=True)
    return build


def is_synthesizer(kind: Any) -> bool:
    """Returns whether a class has `fit` and `sample` instead of the interface of a model."""
    return hasattr(kind, "fit") and hasattr(kind, "sample") and not _builds_a_model(kind)


def is_plain_module(kind: Any) -> bool:
    """Returns whether a class or an object is a torch module, and neither a synthesizer nor a model."""
    torch = sys.modules.get("torch")
    is_module = torch is not None and issubclass(kind if isinstance(kind, type) else type(kind), torch.nn.Module)
    return is_module and not hasattr(kind, "fit") and not _builds_a_model(kind)


def module_factory(module: Any, given: Collection[str] = (), /, **defaults: Any) -> Any:
    """Returns the factory function for a torch module or its class; see `ModuleModel`.

    Its options are those of the module's constructor, and those of the training that the constructor does not name.
    `given` names the options of the experiment. `defaults` holds options of the training, or arguments of the
    constructor that are then no options.

    Raises:
        ValueError: the module lacks a method.
    """
    from .....agents.models.neural.modules.contract import asks_for_tokens, is_conditional, uncompiled
    from .....agents.models.neural.modules.model import ModuleModel

    module = uncompiled(module)
    is_class = isinstance(module, type)
    takes_label = is_conditional(module if is_class else type(module))
    tags = replace(ModuleModel.model_tags, label=takes_label)
    if asks_for_tokens(module, given):
        tags = replace(tags, integers="tokens", most_rows=COSTLY_ROWS)
    of_module = without(_module_options(module), *defaults) if is_class else {}
    of_training = without(parameters_of(ModuleModel), "module", "options", "tries", *of_module)
    training_names = list(of_training)

    def build(space: Space, *, label: str | None = None, **options: Any) -> Any:
        options = defaults | options
        training = {name: options.pop(name) for name in training_names if name in options}
        # The model whose traits are read is tried for all players. Ray can pickle a module, but no `ContextVar`.
        training["tries"] = model_traits.BUILDING_ON_CPU.get()
        return ModuleModel(space, module, label=label if takes_label else None, options=options, **training)

    vars(build).update(
        __signature__=Signature([*of_training.values(), *of_module.values()]),
        model_tags=tags,
    )
    return build


def _module_options(module_class: type) -> dict[str, Parameter]:
    """Returns the parameters of a constructor as options. Those that follow from the data are optional."""
    options = {}
    for name, parameter in parameters_of(module_class).items():
        if parameter.kind is parameter.VAR_KEYWORD:
            options[name] = parameter
        elif parameter.kind is not parameter.VAR_POSITIONAL and name not in _FILLED:
            default = None if name in _FROM_DATA else parameter.default
            options[name] = Parameter(name, Parameter.KEYWORD_ONLY, default=default)
    return options


def _builds_a_model(kind: Any) -> bool:
    return hasattr(kind, "learn") or hasattr(kind, "from_options")


def _synthesizer_factory(make: Any) -> Any:
    """Returns the factory function for a class with `fit(frame)` and `sample(n)`, which takes the other options."""

    def build(space: Space, *, rows: int = 1000, class_label: str | None = None, **options: Any) -> Any:
        return agents.SynthesizerModel(
            space, make=lambda frame: make(**options), rows=rows, standardise=True, class_label=class_label
        )

    vars(build)["model_tags"] = ModelTags(label=True, few_exchanges=True)
    return build
