"""Builds the black-box models and evaluation classifiers that experiment files name."""

import inspect
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from .....agents import (
    ConditionalGaussianModel,
    EmpiricalModel,
    EstimatorModel,
    GenerativeModel,
    GeneratorWithClassifier,
    JointTable,
    LowRankMixtureModel,
    NaiveBayesModel,
    NgramModel,
    PPCAModel,
    SynthesizerModel,
    TreeModel,
)
from .....agents.models.text_judge import TextJudge
from .....games import Dataset, Space, StepSize
from .....games.model_traits import ModelFactory, ModelTraits, declared_sampling, is_accelerator
from .....games.privacy import PrivacyError
from .....games.space import describe_variables, is_text
from .....topology import named, require_name
from .....topology._support.extras import missing_extra
from ...experiment import ExperimentError
from ..data.loading import unbounded
from .bounds import public_bounds


def black_box(
    kind: str,
    options: Mapping[str, Any],
    dataset: Dataset,
    seed: int,
    *,
    private: Mapping[str, Any] | None = None,
    key: str = "model.options",
    bounds_of: Callable[..., dict[str, Any]] = public_bounds,
) -> ModelFactory:
    """Returns the factory of a player's black-box model, for `PlayerSpec.model`.

    Arguments:
        kind: one of `BLACK_BOXES`, or `my_module:Model` from a trusted module (see `topology.named`). `Model` is called
            with the space and the options.
        options: keyword arguments of the model. Besides the arguments of `HVAE`, `hvae` takes `latents` (the number of
            bits by name), `architecture` (a name in `agents.models.neural.ARCHITECTURES`), `networks` (arguments of the
            architecture) and `label` (whether to model the class). For `conditional-gaussian` and `table`, `step` is a
            mapping with `size` and `horizon`. Every kind takes two further options. `variables` names the variables to
            model; the default is all of them, without the label for kinds that do not model it. `generator` gives the
            `kind` and `options` of a second model that generates the rows, so that the first model only classifies.
        dataset: the data set whose variables are modelled.
        seed: the seed of the initial weights.
        private: the arguments `privacy` and `plan` for differentially private training, or None.
        key: the experiment key of the options, for error messages.
        bounds_of: the function that completes the option `bounds` under a privacy budget.

    Raises:
        PrivacyError: this kind cannot be trained with a privacy budget.
        ValueError: a kind, option or variable is unknown or invalid.
    """
    chosen = _LATENT_FLOW if kind == "flow" and "latent" in options else named("model kind", kind, _KINDS)
    if not isinstance(chosen, _Kind):  # a user-defined class or function
        model = chosen
        own = inspect.signature(model).parameters
        switched = "label" in own and own["label"].kind is inspect.Parameter.KEYWORD_ONLY
        chosen = _Kind(lambda: model, whole=True, seeded="seed" in own, switched=switched)
    accepted, takes_all = chosen.options()
    for option in options if not takes_all else ():
        require_name(f"option of model {kind!r},", option, ["variables", "generator", *accepted])
    arguments = dict(options)
    its_own = takes_all or "generator" in accepted  # a user's model may have an option of that name
    if not its_own and (beside := arguments.pop("generator", None)) is not None:
        if private is not None:
            raise PrivacyError(f"model kind {kind!r} cannot learn with a privacy budget if it has a `generator`")
        if not isinstance(beside, Mapping) or "kind" not in beside or beside.keys() - {"kind", "options"}:
            raise ExperimentError(
                f"`generator` of model {kind!r} is {beside!r}, expected a kind and options, such as "
                "{kind: conditional-gaussian, options: {smoothing: 1.0}}"
            )
        generator = black_box(
            beside["kind"], beside.get("options") or {}, dataset, seed, key=f"{key}.generator.options"
        )
        classifier = black_box(kind, arguments, dataset, seed, key=key)
        devices = [device for device in (classifier.device, generator.device) if device is not None]
        device = max(devices, key=lambda one: (is_accelerator(one), one != "cpu"), default=None)
        make = partial(_with_classifier, generator, classifier)
        return ModelFactory(make, declared=generator.declared, device=device)
    if "step" in arguments and not chosen.whole:
        arguments["step"] = _step_size(arguments["step"], kind)
    if chosen.seeded:
        arguments.setdefault("seed", seed)
    wants_label = chosen.switched and bool(options.get("label"))
    names = arguments.pop("variables", None)
    if names is not None:
        _require_variables(dataset, names, kind, wants_label)
    elif wants_label and dataset.label is None:
        raise ExperimentError(f"the model has a label, but data set {dataset.name!r} has none; give data.label")
    else:
        names = [name for name in dataset.batch.space.names if name != dataset.label or wants_label or chosen.labelled]
    modelled = [v for v in unbounded(dataset.batch.space) if (v.gap_of or v.name) in names]
    space = Space(tuple(v for v in modelled if v.gap_of is None or chosen.gaps))
    if chosen.switched:
        arguments["label"] = dataset.label in space
    elif chosen.labelled and "label" in accepted:
        arguments.setdefault("label", dataset.label if dataset.label in space else None)
    if private is not None:
        if not chosen.private:
            able = ", ".join(name for name, other in _KINDS.items() if other.private)
            raise PrivacyError(
                f"model kind {kind!r} cannot learn with a privacy budget, expected an exponential family, {able}; use "
                "one of them, or set privacy.epsilon of the player to .inf"
            )
        arguments.update(private)
        if "bounds" in accepted and isinstance(given := arguments.get("bounds") or {}, Mapping):
            arguments["bounds"] = bounds_of(dataset, space, given, clipped=private["privacy"].clip is not None)
    if lacking := [name for name in chosen.required() if name not in arguments]:
        raise ExperimentError(
            f"model {kind!r} needs {' and '.join(f'{key}.{name}' for name in lacking)}, which "
            f"{'are' if lacking[1:] else 'is'} not set; see docs/models.md for the options of each kind"
        )
    declared, traits, device = declared_sampling(chosen.load()), None, device_of(kind, options)
    if chosen.name:
        stratifies = declared is not None and declared[1]
        traits = ModelTraits(chosen.name, space, completes=False, table=None, budget=None, stratifies=stratifies)
    return ModelFactory(partial(chosen.make or chosen.load(), space, **arguments), traits, declared, device)


def device_of(kind: str, options: Mapping[str, Any]) -> str | None:
    """Returns the device that a model of this kind would use: its option `device`, or the default of that option.

    The result is None if the kind of model has no such option.
    """
    chosen = named("model kind", kind, _KINDS)
    parameter = _parameters(chosen.load() if isinstance(chosen, _Kind) else chosen).get("device")
    device = options.get("device", None if parameter is None else parameter.default)
    return device if isinstance(device, str) else None


def _step_size(step: Any, kind: str) -> StepSize:
    for name in step if isinstance(step, Mapping) else ():
        require_name(f"key of option 'step' of model {kind!r},", name, ("size", "horizon"))
    try:
        return StepSize(**step)
    except TypeError:
        raise ExperimentError(
            f"option 'step' of model {kind!r} is {step!r}, expected numbers such as {{size: 0.5, horizon: 10}}"
        ) from None


def _with_classifier(generator: ModelFactory, classifier: ModelFactory) -> GenerativeModel:
    return GeneratorWithClassifier(generator(), classifier())


def _require_variables(dataset: Dataset, names: Any, kind: str, labelled: bool) -> None:
    """Raises an error unless the model option `variables` is a list of variables that the data set has.

    If `labelled` is true, the list must include the class label.
    """
    if not isinstance(names, list | tuple) or not names or not all(isinstance(name, str) for name in names):
        raise ExperimentError(f"`variables` of model {kind!r} is {names!r}, expected a list of names of variables")
    for name in names:
        require_name(f"variable of data set {dataset.name!r},", name, dataset.batch.space.names)
    if labelled and dataset.label not in names:
        raise ExperimentError(
            f"model {kind!r} has `label: true`, but its `variables` are {', '.join(names)}; add {dataset.label} to them"
        )


def neural(name: str) -> Any:
    """Returns an attribute of `agents.models.neural`. The import is deferred, so that other games need no torch."""
    from .....agents.models import neural as networks

    try:
        return getattr(networks, name)
    except ModuleNotFoundError as error:
        raise ExperimentError(missing_extra("this", "neural", error.name)) from None


def judge_of(dataset: Dataset) -> tuple[Any, str]:
    """Trains an evaluation classifier on all images or texts of a data set.

    Returns the classifier, and the name of the variable that it takes as input.
    """
    labels, space = dataset.labels, dataset.batch.space
    images = [v.name for v in space if len(v.shape) == 2]
    texts = [v.name for v in space if is_text(v)]
    if labels is None or not (len(images) == 1 or texts):
        raise ExperimentError(
            f"data.judge needs images, texts or words with labels, and so does a verifier of kind judge; data set "
            f"{dataset.name!r} has none"
        )
    name = (images or texts)[0]
    train = neural("Judge").cached if images else TextJudge.train
    return train(dataset.batch[name], labels, classes=dataset.classes or 0, seed=0), name


@dataclass(frozen=True)
class _Kind:
    """A kind of black-box model that an experiment can name.

    Arguments:
        load: a function that returns the model class. The parameters of that class are the options. The function is
            called only if a game uses this kind.
        make: a function that builds the model from its space and options, or None to call the class itself. The
            keyword-only parameters of this function are options too.
        whole: whether all parameters of the class are options, and not only the keyword-only ones.
        seeded: whether the model takes a `seed`.
        labelled: whether the model includes the class label by default.
        switched: whether the option `label` determines if the model includes the class label.
        private: whether the model can be trained with a privacy budget.
        gaps: whether the model includes the variables that indicate missing values.
        name: the class name of the model. The name is given only for a large model that cannot fill in missing values.
            If the name is set, the model's traits are known without building the model.
    """

    load: Callable[[], Any]
    make: Callable[..., GenerativeModel] | None = None
    whole: bool = False
    seeded: bool = False
    labelled: bool = False
    switched: bool = False
    private: bool = False
    gaps: bool = False
    name: str = ""

    def options(self) -> tuple[list[str], bool]:
        """Returns the names of the model's options, and whether other option names are accepted too.

        Other names are accepted if the model is a function that takes arbitrary keyword arguments.
        """
        model = self.load()
        parameters = _parameters(model)
        # Built-in kinds get these arguments from the section `privacy` or from the model itself, not from options.
        reserved = () if self.whole else ("privacy", "plan", "parts")
        names = [n for n, p in parameters.items() if (p.kind is p.KEYWORD_ONLY or self.whole) and n not in reserved]
        own = inspect.signature(self.make).parameters.values() if self.make is not None else ()
        free = inspect.isfunction(model) and any(p.kind is p.VAR_KEYWORD for p in parameters.values())
        return [*(p.name for p in own if p.kind is p.KEYWORD_ONLY), *names], free

    def required(self) -> list[str]:
        """Returns the names of the options that have no default."""
        parameters = list(inspect.signature(self.make or self.load()).parameters.values())[1:]  # after the space
        if self.make is not None and not self.whole:
            parameters += [p for p in _parameters(self.load()).values() if p.kind is p.KEYWORD_ONLY]
        named = (p for p in parameters if p.kind in (p.KEYWORD_ONLY, p.POSITIONAL_OR_KEYWORD))
        return list(dict.fromkeys(p.name for p in named if p.default is p.empty))


def _parameters(model: Any) -> dict[str, inspect.Parameter]:
    """Returns the parameters of a class or function. A class with `**kwargs` also has those of its base class."""
    own = dict(inspect.signature(model).parameters)
    hands_on = isinstance(model, type) and any(p.kind is p.VAR_KEYWORD for p in own.values())
    return own | (_parameters(model.__bases__[0]) if hands_on else {})


def _mixture_class() -> Any:
    from sklearn.mixture import GaussianMixture

    return GaussianMixture


def _kernel_class() -> Any:
    from sklearn.neighbors import KernelDensity

    return KernelDensity


def _estimator(load: Callable[[], Any], space: Space, *, rows: int = 1000, **options: Any) -> GenerativeModel:
    return EstimatorModel(load()(**options), space, rows=rows)


def _hvae(
    space: Space,
    *,
    latents: Mapping[str, int],
    architecture: str = "fast",
    networks: Mapping[str, Any] | None = None,
    label: bool = False,
    **options: Any,
) -> Any:
    layout = _architecture(neural("ARCHITECTURES"), architecture, networks)
    images = [v for v in space if len(v.shape) == 2]
    if len(images) != 1:
        raise ExperimentError(
            f"model 'hvae' needs one image variable of shape (rows, columns), the data has "
            f"{describe_variables(space)}; for colour images, use dependency-network"
        )
    label_variable = space[space.labels[0]] if label and space.labels else None
    others = [v.name for v in space if v not in (images[0], label_variable)]
    if others:
        raise ExperimentError(
            f"model 'hvae' takes one image and the label, and cannot model {', '.join(others)}; list the variables to "
            "model in its option `variables`"
        )
    return neural("HVAE")(images[0], latents, label=label_variable, architecture=layout, **options)


def _dependency_network(
    space: Space,
    *,
    latents: Mapping[str, int] | None = None,
    architecture: str = "fast",
    networks: Mapping[str, Any] | None = None,
    **options: Any,
) -> Any:
    layout = _architecture(neural("CONDITIONAL_ARCHITECTURES"), architecture, networks)
    return neural("DependencyNetwork")(space, latents, architecture=layout, **options)


def _architecture(architectures: Mapping[str, Any], name: str, networks: Mapping[str, Any] | None) -> Any:
    """Builds the named network architecture with the arguments in `networks`."""
    make = named("architecture", name, architectures)
    arguments = dict(networks or {})
    for option in arguments:
        require_name(f"option of architecture {name!r},", option, inspect.signature(make).parameters)
    return make(**arguments)


def _language_model(space: Space, *, model: str | Mapping[str, Any], **options: Any) -> Any:
    tiny = neural("tiny_language_model")(model) if isinstance(model, str) else None
    return neural("LanguageModel")(space, model=tiny or model, **options)


def _diffusion(space: Space, *, label: bool = False, **options: Any) -> Any:  # `space` already reflects `label`
    return neural("DiffusionModel")(space, **options)


def _synthesizer(space: Space, *, make: Any, **options: Any) -> GenerativeModel:
    return SynthesizerModel(space, make=named("synthesizer", make, {}), **options)


_KINDS: dict[str, Any] = {
    "causal-lm": _Kind(partial(neural, "LanguageModel"), _language_model, seeded=True, name="LanguageModel"),
    "conditional-gaussian": _Kind(lambda: ConditionalGaussianModel, labelled=True),
    "dependency-network": _Kind(
        partial(neural, "DependencyNetwork"), _dependency_network, seeded=True, labelled=True, private=True
    ),
    "diffusion": _Kind(partial(neural, "DiffusionModel"), _diffusion, seeded=True, switched=True),
    "empirical": _Kind(lambda: EmpiricalModel, labelled=True),
    "flow": _Kind(partial(neural, "FlowModel"), seeded=True, private=True),
    "gaussian-mixture": _Kind(_mixture_class, partial(_estimator, _mixture_class), whole=True),
    "hvae": _Kind(partial(neural, "HVAE"), _hvae, seeded=True, switched=True, private=True),
    "kernel-density": _Kind(_kernel_class, partial(_estimator, _kernel_class), whole=True),
    "low-rank-mixture": _Kind(lambda: LowRankMixtureModel, labelled=True, private=True),
    "naive-bayes": _Kind(lambda: NaiveBayesModel, labelled=True, private=True),
    "ngram": _Kind(lambda: NgramModel),
    "ppca": _Kind(lambda: PPCAModel, labelled=True),
    "synthesizer": _Kind(lambda: SynthesizerModel, _synthesizer, labelled=True),
    "table": _Kind(lambda: JointTable, labelled=True),
    "trees": _Kind(lambda: TreeModel, labelled=True, private=True, gaps=True),
}

_LATENT_FLOW = _Kind(partial(neural, "LatentFlowModel"), seeded=True, labelled=True, private=True)
"""The kind `flow` with the option `latent`. It receives a privacy budget so that its error can name that option."""

BLACK_BOXES = tuple(_KINDS)
"""The names of the built-in model kinds, other than `family`."""
