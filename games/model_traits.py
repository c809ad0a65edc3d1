"""The properties of a black-box model. A game needs to know them before it is played.

`ModelTags` are declared by a class, and determine how its models are built. `ModelTraits` are read from a built model.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from inspect import isfunction
from typing import Any, Literal, Protocol, final, get_args, runtime_checkable

from ..topology._support.extras import is_instance
from ..topology._support.values.arrays import Array
from ..topology._support.values.mappings import without
from .errors import GameError
from .exchange.forwarding import PartCodec
from .privacy import Privacy
from .space import Space
from .specs.recommendation import Cost, Options, Recommendation
from .step_size import StepSize

ReleaseKind = Literal["real", "public", "protected", "budget"]
"""What a generator learns from in place of the private rows; see `PlayerSpec.release`."""

Modality = Literal["table", "arrays", "texts"]

_PACKAGE = __name__.partition(".")[0]

_CORE_METHODS = frozenset({"__init__", "learn", "generate"})
_CLASS_METHODS = frozenset({"class_shares", "class_probabilities", "generate_classes"})

_INHERITED = (
    *("modality", "integers", "keeps_rules", "most_rows", "parts", "without_scores"),
    *("recommend", "implied_options", "announce", "cost"),
)
"""The tags that a subclass inherits unless it gives them, even if it declares others."""

_WITHOUT_ROWS = frozenset({"__init__", "draw", "generate"})
"""The methods that a subclass can replace under a privacy budget, because they get no rows."""

BUILDING_ON_CPU = ContextVar("building_on_cpu", default=False)
"""Whether models are currently built on the CPU, for use by the driver. The driver may lack the players' device."""


@contextmanager
def building_on_cpu() -> Iterator[None]:
    """A context manager within which this thread builds models on the CPU, whatever device the players use."""
    token = BUILDING_ON_CPU.set(True)
    try:
        yield
    finally:
        BUILDING_ON_CPU.reset(token)


def is_accelerator(device: object) -> bool:
    """Returns whether the option `device` of a model names an accelerator, such as `cuda:1`."""
    return str(device).partition(":")[0] in ("cuda", "mps", "xpu")


@runtime_checkable
class Tabulated(Protocol):
    """The interface of a model that is a joint probability table p.

    Training updates the table by p ← (1 − η_t) p + η_t F(p), where F is the update map of `TableGame`.
    """

    @property
    def space(self) -> Space:
        """The variables of the table."""
        ...

    @property
    def probabilities(self) -> Array:
        """The probability of each cell of the table, `[cells]`. A cell is one combination of the variables' values."""
        ...

    @property
    def step(self) -> StepSize:
        """The step size η_t, the fraction by which training step t moves the table towards its target."""
        ...

    @property
    def smoothing(self) -> float:
        """The pseudo-count λ, the number of uniformly distributed rows that smoothing adds to the private rows."""
        ...


@dataclass(frozen=True, kw_only=True)
class ModelTags:
    """What a model can do and what it needs. A class or a factory function declares it as its attribute `model_tags`.

    A class without tags gets the label if it defines `class_shares`, `class_probabilities` or `generate_classes`. A
    subclass that replaces `__init__`, `learn` or `generate` loses the tags from `label` to `large`, except `privacy`
    and a protected `release`, unless it repeats the declaration. Each tag from `modality` on is inherited as long as it
    is None.

    An experiment calls a class with the space and the options. If a class with tags has a class method
    `from_options(space, **options)`, that is called instead, unless a subclass replaces only the constructor. An
    argument `seed` receives the seed of the initial weights. An argument `label` receives the name of the class
    variable, or, if its default is a Boolean, whether there is one. A model with the tag `privacy` also gets `plan` and
    `bounds` if it takes them.

    Arguments:
        label: whether the model's space includes the class label by default.
        gaps: whether the space includes the variables that indicate the missing values of a table.
        numeric: whether the model rejects categorical features. A table's numeric codes are then read as numbers.
        release: what the model learns from if its player names no release: `real`, `protected` or `public` rows; see
            `PlayerSpec.release`. None means `protected` if the base class has that, and otherwise `real`.
        options_by_release: other defaults of the model's options, by the release of its player.
        privacy: how the model spends a privacy budget itself: on one `release`, or on training `steps`. It then takes
            the argument `privacy` and has an `accountant`. With None, it learns from stand-ins under the budget.
        multimodal: whether the model takes any number of arrays, so that `data.pool` gives it those of all players.
        needs_informed_rows: whether values that a sender has not learned yet do lasting harm to the model. Players
            then send only the variables that they observe, unless `publish` lists others.
        anew: whether each call of `learn` fits from scratch. A player that passes rows on then fits the model only
            when it is used.
        refits: whether that fit is also cheap, which implies `anew`. Gains are then measured by default.
        few_exchanges: whether one call of `learn` takes up all that a message holds, so that a few large messages are
            better than many small ones. An experiment then derives the length of the run and the size of messages.
            It does not for a model that spends a budget on training steps. Outside studies, one fit on the private rows
            is the default baseline of such a model.
        large: whether the model is too large to be built only for inspection. It must keep the space that it is given.
            Its options `model` and `tokenizer` may name files on Hugging Face's hub.
        modality: the form in which the model treats its variables: `table`, `arrays` or `texts`. Stand-ins are drawn
            in the same form. With None, the variables decide. Players with `texts` get the predictor on hashed n-grams.
        integers: how the model needs arrays of integers. With `pixels`, no encoder is assumed for photographs. With
            `tokens`, they are also read as categories.
        keeps_rules: whether generated rows keep the rules that the schema of a table declares.
        most_rows: the limit on the derived rows of a message and of an evaluation, if generating them is costly.
        parts: the `PartCodec` with which the exchange `flooding` sends the fitted model. It does not apply to a
            subclass that replaces `generate`.
        without_scores: the note for a run in which the model has no scores, if the general one would not help.
        recommend: a function from an `agents.GameSummary` to a `Recommendation`. It is called if the model is the
            common generator of an experiment.
        implied_options: a function that returns the options for one player, in any experiment. It gets the
            `PlayerSpec`, the given options, and the number of private rows in the game that no privacy budget protects.
        announce: a function that gets the options before play, and logs any long preparation that they call for.
        cost: the CPU time of a built-in kind, from which the number of processes is chosen. A game with a user's code
            is never moved to other processes.

    Raises:
        ValueError: `privacy`, `release`, `modality` or `integers` has another value.

    >>> class Centres:
    ...     model_tags = ModelTags(label=True)
    """

    label: bool = False
    gaps: bool = False
    numeric: bool = False
    release: Literal["real", "protected", "public"] | None = None
    options_by_release: Mapping[ReleaseKind, Mapping[str, Any]] = field(default_factory=dict, hash=False)
    privacy: Literal["release", "steps"] | None = None
    multimodal: bool = False
    needs_informed_rows: bool = False
    anew: bool = False
    refits: bool = False
    few_exchanges: bool = False
    large: bool = False
    modality: Modality | None = None
    integers: Literal["pixels", "tokens"] | None = None
    keeps_rules: bool | None = None
    most_rows: int | None = None
    parts: PartCodec | None = None
    without_scores: str | None = None
    recommend: Callable[..., Recommendation] | None = None
    implied_options: Callable[..., Options] | None = None
    announce: Callable[[Mapping[str, Any]], None] | None = None
    cost: Cost | None = None

    def __post_init__(self) -> None:
        if self.privacy not in ("release", "steps", None):
            raise ValueError(f"the tag privacy is {self.privacy!r}, expected 'release', 'steps' or None")
        if self.modality not in (*get_args(Modality), None):
            raise ValueError(f"the tag modality is {self.modality!r}, expected 'table', 'arrays', 'texts' or None")
        if self.integers not in ("pixels", "tokens", None):
            raise ValueError(f"the tag integers is {self.integers!r}, expected 'pixels', 'tokens' or None")
        if self.release not in ("real", "protected", "public", None):
            raise ValueError(f"the tag release is {self.release!r}, expected 'real', 'protected', 'public' or None")
        if self.refits:
            object.__setattr__(self, "anew", True)


def tags_of(model: Any) -> ModelTags:
    """Returns the tags that apply to a model class or a factory function.

    A subclass that replaces `__init__`, `learn` or `generate` may not handle the variables that its parent handles.
    Unless it repeats the declaration, it keeps only what protects the private rows, and the `_INHERITED` tags. Like a
    class without any declaration, it gets the label if it defines a method that needs one.
    """
    tags = declared_tags(model) or ModelTags()
    if not declares_methods(model):
        tags = ModelTags(
            label=bool(members_below(model, "model_tags") & _CLASS_METHODS),
            privacy=tags.privacy,
        )
    for declared in _declarations(model):
        if declared is not tags:
            tags = _with_inherited(tags, declared)
    return tags


def _declarations(model: Any) -> list[ModelTags]:
    """Returns the declarations of a model and of its base classes, with the nearest first."""
    found = map(declared_tags, getattr(model, "__mro__", (model,)))
    return [tags for tags in found if tags is not None]


def _with_inherited(tags: ModelTags, parent: ModelTags) -> ModelTags:
    open_names = [name for name in _INHERITED if getattr(tags, name) is None]
    inherited = {name: value for name in open_names if (value := getattr(parent, name)) is not None}
    if tags.release is None and parent.release is not None:  # Only a class's own declaration makes rows public.
        inherited["release"] = "protected" if parent.release == "protected" else "real"
    return replace(tags, **inherited) if inherited else tags


def declares_methods(model: Any) -> bool:
    """Returns whether a model has a declaration that covers its `__init__`, `learn` and `generate`."""
    return declared_tags(model) is not None and members_below(model, "model_tags").isdisjoint(_CORE_METHODS)


def declared_tags(model: Any) -> ModelTags | None:
    """Returns the declaration of a model class, of its nearest base class that has one, or of a factory function."""
    tags = getattr(model, "model_tags", None)
    return tags if isinstance(tags, ModelTags) else None


def members_below(model: Any, attribute: str) -> set[str]:
    """Returns the names that a class adds to, or replaces in, the nearest base class that defines `attribute`."""
    members: set[str] = set()
    for base in getattr(model, "__mro__", ()):
        if attribute in vars(base):
            break
        members.update(vars(base))
    return members


def uses_dp_sgd(model: Any) -> bool:
    """Returns whether a model class or a factory function spends a privacy budget on training steps."""
    return next((tags.privacy for tags in _declarations(model) if tags.privacy), None) == "steps"


def unaccounted_methods(model_class: type) -> list[str]:
    """Returns the methods of a built-in model that a user's subclass replaces, and that could bypass its accountant."""
    own: set[str] = set()
    for base in model_class.__mro__:
        if base.__module__.startswith(f"{_PACKAGE}.") and Protocol not in base.__bases__:
            return sorted(name for name in own - _WITHOUT_ROWS if isfunction(getattr(base, name, None)))
        own.update(vars(base))
    return []


@dataclass(frozen=True, eq=False)
class ModelTraits:
    """The properties of a black-box model. They are needed to validate and analyse a game.

    Arguments:
        name: the name of the model's class.
        space: the variables of the model.
        completes: whether the model imputes variables that rows lack (`agents.HasCompletion`).
        table: the untrained model itself if it is a joint table, and otherwise None.
        budget: the privacy budget with which the model trains; None for a model without differential privacy.
        stratifies: whether the model's method `generate` accepts stratified random numbers.
        device: the option `device` of a neural model, such as `auto`; None for other models.
        lacks_parameters: whether the model is known to lack the methods of `agents.HasParameters`.
        class_variable: the variable by which the model can balance its messages, or None; see `class_variable_of`.
        forgets: whether the model is an exponential family with a constant step size of 1.
        rows_needed: the number of private rows below which the model's privacy noise exceeds the signal; 0 if unknown.
        model_class: the class of the model.
        parameter_bytes: the size of the parameters of the model's torch modules; 0 if unknown.
        classifies: whether the model has `class_probabilities`.
        steps_per_move: the number of gradient steps in a move, if the model states it.
        keeps_release: whether the model has secret noise, and its state has a place for its one release.
        label: the attribute `label` of the model if it names a variable, and otherwise None.
    """

    name: str
    space: Space
    completes: bool
    table: Tabulated | None
    budget: Privacy | None
    stratifies: bool = False
    device: str | None = None
    lacks_parameters: bool = False
    class_variable: str | None = None
    forgets: bool = False
    rows_needed: int = 0
    model_class: type = object
    parameter_bytes: int = 0
    classifies: bool = False
    steps_per_move: int | None = None
    keeps_release: bool = False
    label: str | None = None

    @staticmethod
    def of(model: Any) -> ModelTraits:
        """Returns the traits of an untrained model."""
        require_adapted(model)
        budget = getattr(getattr(model, "accountant", None), "budget", None)
        may_release = budget is not None and budget.secret and not uses_dp_sgd(type(model))
        return ModelTraits(
            name=type(model).__name__,
            space=model.space,
            completes=callable(getattr(model, "complete", None)),
            table=model if isinstance(model, Tabulated) else None,
            budget=budget,
            stratifies=bool(getattr(model, "stratifies", False)),
            device=getattr(model, "device_as_given", None),
            lacks_parameters=not (hasattr(model, "get_parameters") and hasattr(model, "set_parameters")),
            class_variable=class_variable_of(model),
            forgets=isinstance(step := getattr(model, "step", None), StepSize) and step == StepSize(),
            rows_needed=getattr(model, "rows_needed", 0),
            model_class=type(model),
            parameter_bytes=_parameter_bytes(model),
            classifies=hasattr(model, "class_probabilities"),
            steps_per_move=getattr(model, "gradient_steps_of_move", None),
            keeps_release=may_release and "released" in model.state().get("privacy", {}),
            label=label if isinstance(label := getattr(model, "label", None), str) else None,
        )

    @staticmethod
    def of_class(model_class: type, space: Space) -> ModelTraits:
        """Returns the traits of a model without a privacy budget, as far as its class shows them."""
        return ModelTraits(
            name=model_class.__name__,
            space=space,
            completes=callable(getattr(model_class, "complete", None)),
            table=None,
            budget=None,
            stratifies=getattr(model_class, "stratifies", False) is True,
            model_class=model_class,
            classifies=hasattr(model_class, "class_probabilities"),
        )


def _parameter_bytes(model: Any) -> int:
    """Returns the size of the torch parameters of a model and of its attributes. Lazy parameters count as empty."""
    parts = (model, *getattr(model, "__dict__", {}).values())
    parameters = {one for part in parts if is_instance(part, "torch.nn", "Module") for one in part.parameters()}
    return sum(one.data.nbytes for one in parameters)


def require_adapted(model: Any) -> None:
    """Raises a `GameError` that names the adapter, if a model is a plain estimator, synthesizer or torch module."""
    if hasattr(model, "space"):
        return
    if hasattr(model, "fit") and hasattr(model, "sample"):
        adapter = "SynthesizerModel(space, make=its_class)"
        if hasattr(model, "get_params"):
            adapter = "EstimatorModel(estimator, space)"
        remedy = f"give model=lambda: agents.{adapter}, where space is that of the rows"
    elif is_instance(model, "torch.nn", "Module") and hasattr(model, "sample"):
        remedy = (
            "give its class as model.kind, or model=lambda: agents.models.neural.ModuleModel(space, its_class), where "
            "space is that of the rows"
        )
    elif hasattr(model, "fit") or is_instance(model, "torch.nn", "Module"):
        remedy = "give a classifier as personal=, beside a generative model; see docs/guides/personal-models.md"
    else:
        return
    raise GameError(f"the model is a {type(model).__name__}, expected a GenerativeModel; {remedy}")


def class_variable_of(model: Any) -> str | None:
    """Returns the name of a model's class variable, or None if the model cannot send class-balanced messages.

    The model needs `class_shares`, and `complete` or `generate_classes`. If it has several scalar categorical
    variables, its attribute `label` must name the class.
    """
    shares, *generators = (callable(getattr(model, m, None)) for m in ("class_shares", "complete", "generate_classes"))
    if not (shares and any(generators)):
        return None
    labels, named = model.space.labels, getattr(model, "label", None)
    return named if isinstance(named, str) and named in labels else labels[0] if len(labels) == 1 else None


@final
class ModelFactory:
    """Creates a player's black-box models, and caches their traits.

    Arguments:
        make: a function that takes no arguments and creates a model.
        traits: the traits of the models. With None they are read from a new model, which is slow for large models.
        device: the option `device` of the models, if it is known without building one.
        source: the class that generates the rows, if `make` is not that class itself.
    """

    def __init__(
        self,
        make: Callable[[], Any],
        traits: ModelTraits | None = None,
        device: str | None = None,
        source: Any = None,
    ) -> None:
        self.make = make
        self.source = source or getattr(make, "func", make)
        self._device = device
        self._built_class: type | None = None
        self.like: ModelFactory | None = None  # A factory that differs only in its seed, and so has the same traits.
        if traits is not None:
            self.__dict__["traits"] = traits

    def __call__(self, release: ReleaseKind = "real") -> Any:
        """Creates a model, with the `ModelTags.options_by_release` for the rows that it will learn from."""
        make = self.make
        given = make.keywords if isinstance(make, partial) else {}
        options = {}
        if release != "real" and getattr(make, "func", make) is self.source:
            options = without(tags_of(self.source).options_by_release.get(release, {}), *given)
        if BUILDING_ON_CPU.get() and is_accelerator(given.get("device")):
            options["device"] = "cpu"  # A user's model does not consult `BUILDING_ON_CPU`.
        model = make(**options)
        self._built_class = type(model)
        return model

    @property
    def default_release(self) -> ReleaseKind:
        """The `ModelTags.release` of the models. A function without tags has that of the class that it builds."""
        if isinstance(self.source, type) or declared_tags(self.source) is not None:
            return tags_of(self.source).release or "real"
        return tags_of(self._built_class or self.model_class).release or "real"

    @property
    def device(self) -> str | None:
        """The option `device` of the models, or None if they have no such option or it is not known.

        No model is built.
        """
        return self._device or getattr(self.known_traits, "device", None)

    @property
    def known_traits(self) -> ModelTraits | None:
        """The traits of the models, or None if a model would have to be built to read them."""
        return vars(self).get("traits")

    @cached_property
    def traits(self) -> ModelTraits:
        """The traits of the models.

        If the factory was given no traits, the first access builds a CPU model to read them.
        """
        if self.like is not None and self.like.traits.table is None:  # An untrained table depends on its seed.
            return self.like.traits
        with building_on_cpu():
            return ModelTraits.of(self())

    @property
    def sampling(self) -> tuple[str, bool]:
        """The name of the models' class, and whether the models can generate stratified rows.

        No model is built if the class is known, unless its attribute `stratifies` is a property.
        """
        declared = getattr(self.source, "stratifies", False)
        if isinstance(self.source, type) and isinstance(declared, bool) and self.known_traits is None:
            return self.source.__name__, declared
        return self.traits.name, self.traits.stratifies

    @property
    def model_class(self) -> type:
        """The class of the models. A model is built only if the class is not known otherwise."""
        if isinstance(self.source, type) and self.known_traits is None:
            return self.source
        return self.traits.model_class

    def __reduce__(self) -> tuple[Any, ...]:
        # Players are built without the traits.
        return ModelFactory, (self.make, None, self.device, self.source)
