"""Finds the class that an experiment names as a model kind, and reads how it is called."""

import os
import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from inspect import Parameter, isfunction
from typing import Any, get_args

from ..... import agents
from .....agents.models.describing.description import cluster_options
from .....agents.models.texts.text_model import TextNgramModel
from .....games import StepSize
from .....games.model_traits import ModelTags, declared_tags, members_below, tags_of
from .....topology import named
from .....topology._support.extras import is_instance, missing_extra
from .....topology._support.plugins import has_kwargs
from .....topology._support.signatures import parameters_of
from ....storage.model_cache import cached_model, is_cached_name
from ..section import ExperimentError
from .adapters import adapted, adapted_object, module_factory

_RESERVED = ("privacy", "plan", "parts", "class_label", "game_size")
"""The arguments that come from the section `privacy`, the data or the model itself, and not from options."""

HUB_NAME = re.compile(r"\w[\w.-]*/\w[\w.-]*")
"""The name of a model on Hugging Face's hub, `owner/name`."""


@dataclass(frozen=True)
class ModelKind:
    """A model class or a factory function, as an experiment uses it.

    Arguments:
        name: the name in the experiment.
        model: the class or the function.
        tags: the tags that apply to it.
        declared: whether a declaration covers its constructor. If not, all parameters are options, and their values
            are passed on unchanged.
        lacks_inherited_label: whether a base class declares the label, but this class does not inherit that tag.
        defaults: the arguments that the model gets unless its options give them.
    """

    name: str
    model: Any
    tags: ModelTags
    declared: bool
    lacks_inherited_label: bool = False
    defaults: Mapping[str, Any] = field(default_factory=dict)

    @cached_property
    def build(self) -> Any:
        """The callable that takes the space and the options. An inherited `from_options` fits no other constructor."""
        has_converter = self.declared and hasattr(self.model, "from_options")
        if has_converter and "__init__" not in members_below(self.model, "from_options"):
            return self.model.from_options
        return self.model

    @cached_property
    def parameters(self) -> Mapping[str, Parameter]:
        """The parameters that can be passed to `build` by name."""
        of_constructors = _constructor_parameters(self.model)
        if not self.declared:
            return of_constructors
        if not has_kwargs(parameters_of(self.build)):
            return self._own_parameters
        forwarded = {name: p for name, p in of_constructors.items() if p.kind is p.KEYWORD_ONLY}
        return forwarded | self._own_parameters

    @property
    def options(self) -> list[str]:
        """The names of the model's options."""
        reserved = _RESERVED if self.declared else ()
        return [name for name in self.parameters if name not in reserved]

    @property
    def required(self) -> list[str]:
        """The names of the options that have no default."""
        return [name for name, p in self._own_parameters.items() if p.default is p.empty]

    @property
    def takes_any_option(self) -> bool:
        """Whether the model is a function that takes arbitrary keyword arguments."""
        return isfunction(self.model) and has_kwargs(parameters_of(self.model))

    @property
    def takes_seed(self) -> bool:
        """Whether the model gets a `seed`. An undeclared constructor may give its base class a seed of its own."""
        return "seed" in (self.parameters if self.declared else self._own_parameters)

    @property
    def takes_step_size(self) -> bool:
        """Whether the option `step` is converted to a `StepSize`."""
        step = self.parameters.get("step")
        return self.declared and step is not None and StepSize in (step.annotation, *get_args(step.annotation))

    @property
    def has_label_switch(self) -> bool:
        """Whether the option `label` turns the class label on and off, instead of naming it."""
        return "label" in self.parameters and isinstance(self.parameters["label"].default, bool)

    def takes(self, argument: str) -> bool:
        """Returns whether `build` accepts a keyword argument."""
        return argument in self.parameters or self.takes_any_option

    def device(self, options: Mapping[str, Any]) -> str | None:
        """Returns the option `device` or its default, or None if the model has no such option."""
        parameter = self.parameters.get("device")
        device = options.get("device", None if parameter is None else parameter.default)
        return device if isinstance(device, str) else None

    @cached_property
    def _own_parameters(self) -> dict[str, Parameter]:
        after_space = list(parameters_of(self.build).values())[1:]
        return {p.name: p for p in after_space if p.kind in (p.KEYWORD_ONLY, p.POSITIONAL_OR_KEYWORD)}


type KindFinder = Callable[[str, Collection[str]], ModelKind]
"""A function like `find_kind`."""


def find_kind(name: str, options: Collection[str] = ()) -> ModelKind:
    """Returns the kind for a built-in name, an entry point, `my_module:Name`, `owner/name`, a folder or an object.

    Raises:
        ValueError: the name is unknown, its module is not trusted, or the model needs a package that is not installed.
    """
    given = cached_model(name) if is_cached_name(name) else os.path.expanduser(name)
    generates = is_instance(given, "transformers", "GenerationMixin") or is_instance(given, "peft", "PeftModel")
    # A model of transformers with its own method `sample` is a plain module.
    if (generates and not hasattr(given, "sample")) or names_pretrained_model(name):
        model = neural("ShortRunLanguageModel")
        return ModelKind(name, model, tags_of(model), declared=True, defaults={"model": given})
    model = _load(name, options)
    tags = tags_of(model)
    declaration = declared_tags(model)
    if declaration is None:
        return ModelKind(name, model, tags, declared=False)
    declared = "__init__" not in members_below(model, "model_tags")
    return ModelKind(name, model, tags, declared, lacks_inherited_label=declaration.label and not tags.label)


def names_pretrained_model(kind: str, folders: Collection[str] = ("",)) -> bool:
    """Returns whether a kind is a path or a name on the hub. A bare name must be a saved model in one of `folders`."""
    if kind in (*_KINDS, "family", "default"):
        return False
    is_saved = any(os.path.isfile(os.path.join(folder, kind, "config.json")) for folder in folders)
    return is_saved or ("/" in kind and ":" not in kind)


def built_in_tags(name: str) -> ModelTags:
    """Returns the tags of a built-in kind, and the default tags for any other name. It loads no user's code."""
    return tags_of(_KINDS[name]()) if name in _KINDS else ModelTags()


def neural(name: str) -> Any:
    """Returns an attribute of `agents.models.neural`. The import is deferred, so that other games need no torch."""
    from .....agents.models import neural as networks

    try:
        return getattr(networks, name)
    except ModuleNotFoundError as error:
        raise ExperimentError(missing_extra("this", "neural", error.name)) from None


def _flow_matching() -> Any:
    factory = module_factory(neural("FlowMatching"), rate=3e-3)
    factory.model_tags = replace(factory.model_tags, implied_options=cluster_options)
    return factory


def _density(name: str) -> Any:
    from .....agents.models import densities

    return getattr(densities, name)


_KINDS: dict[str, Callable[[], Any]] = {
    "causal-lm": lambda: neural("LanguageModel"),
    "conditional-gaussian": lambda: agents.ConditionalGaussianModel,
    "dependency-network": lambda: neural("DependencyNetwork"),
    "diffusion": lambda: neural("DiffusionModel"),
    "empirical": lambda: agents.EmpiricalModel,
    "flow": lambda: neural("FlowModel"),
    "flow-matching": _flow_matching,
    "gaussian-mixture": lambda: _density("GaussianMixture"),
    "hvae": lambda: neural("HVAE"),
    "kernel-density": lambda: _density("KernelDensity"),
    "low-rank-mixture": lambda: agents.LowRankMixtureModel,
    "naive-bayes": lambda: agents.NaiveBayesModel,
    "ngram": lambda: agents.NgramModel,
    "ppca": lambda: agents.PPCAModel,
    "synthesizer": lambda: agents.SynthesizerModel,
    "table": lambda: agents.JointTable,
    "text-ngram": lambda: TextNgramModel,
    "trees": lambda: agents.TreeModel,
}
"""The class of each built-in kind. It is imported only if an experiment uses it."""

BLACK_BOXES = tuple(sorted(_KINDS))
"""The names of the built-in model kinds, other than `family`."""


def _load(name: str, options: Collection[str]) -> Any:
    if is_cached_name(name):
        return adapted_object(name, cached_model(name))
    if name == "flow" and "latent" in options:  # This option selects another class.
        return neural("LatentFlowModel")
    found = named("model kind", name, _KINDS)
    return found() if name in _KINDS else adapted(name, found, options)


def _constructor_parameters(model: Any) -> dict[str, Parameter]:
    """Returns the parameters of a class or function. A class with `**kwargs` also has those of its base classes."""
    latest = parameters_of(model)
    parameters = dict(latest)
    for base in getattr(model, "__mro__", ())[1:]:
        if has_kwargs(latest) and "__init__" in vars(base):
            latest = parameters_of(base)
            parameters.update(latest)
    return parameters
