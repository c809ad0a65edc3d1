"""Builds the black-box models and evaluation classifiers that experiment files name."""

from collections.abc import Hashable, Mapping
from functools import partial
from typing import Any

from .....agents import GenerativeModel, GeneratorWithClassifier
from .....agents.models.texts.text_judge import TextJudge
from .....games import Dataset, GameError, Space, StepSize
from .....games.data.preprocessing.conversion import unbounded
from .....games.model_traits import ModelFactory, ModelTraits, building_on_cpu, declares_methods, is_accelerator
from .....games.privacy import PrivacyError
from .....games.variables.variable import is_text
from .....topology import require_name
from .....topology._support.ignored import report_ignored
from .....topology._support.phrases import abridged
from .....topology._support.values.mappings import without
from ...experiment import ExperimentError
from .bounds import public_bounds, require_fit_for_network
from .kinds import KindFinder, ModelKind, find_kind, neural

_MOVED = {
    "faithful": "set model.release=public for public rows, or model.release=protected",
    "resample": "set model.sender=pass-on, or model.sender=generate",
}
"""The remedies for options that belong to the stages of a player."""


def black_box(
    kind: str,
    options: Mapping[str, Any],
    dataset: Dataset,
    seed: int,
    *,
    private: Mapping[str, Any] | None = None,
    key: str = "model.options",
    find: KindFinder = find_kind,
    spaces: dict[Hashable, Space] | None = None,
    game_size: int = 1,
) -> ModelFactory:
    """Returns the factory of a player's black-box model, for `PlayerSpec.model`.

    Arguments:
        kind: one of `BLACK_BOXES`, or `my_module:Model` from a trusted module (see `topology.named`).
        options: keyword arguments of the model's constructor, or of its `from_options`. Every kind takes two further
            options. `variables` names the variables to model; the default follows from the model's tags. `generator`
            gives the `kind` and `options` of a second model that generates the rows, so that the first only classifies.
        dataset: the data set whose variables are modelled.
        seed: the seed of the initial weights.
        private: the arguments `privacy` and `plan` for a model that spends a budget itself, or None.
        key: the experiment key of the options, for error messages.
        find: `find_kind`, or a cached form of it.
        spaces: the spaces of earlier calls whose data sets still exist. This call adds its own. Players that share one
            space are quicker to compare, to batch and to send to an actor.
        game_size: the number of players.

    Raises:
        PrivacyError: this kind cannot be trained with a privacy budget.
        ValueError: a kind, option or variable is unknown or invalid.
    """
    chosen = find(kind, tuple(options))
    options = dict(options)
    if not chosen.takes("bounds"):  # They are meant for the release.
        options.pop("bounds", None)
    _require_known_options(chosen, options)
    second = None if chosen.takes("generator") else options.pop("generator", None)
    if second is not None:
        if private is not None:
            raise PrivacyError(f"model kind {kind!r} cannot learn with a privacy budget if it has a `generator`")
        _require_generator(second, kind)
        build = partial(black_box, dataset=dataset, seed=seed, find=find, game_size=game_size)
        generator = build(second["kind"], second.get("options") or {}, key=f"{key}.generator.options")
        return _pair_factory(generator, build(kind, options, key=key))

    arguments = _arguments(chosen, options, seed)
    if chosen.declared and "game_size" in chosen.parameters:
        arguments["game_size"] = game_size
    space = _space(chosen, options, dataset, {} if spaces is None else spaces)
    arguments |= _label_argument(chosen, options, dataset.label if dataset.label in space else None)
    if private is not None and chosen.tags.privacy is not None:
        arguments |= _privacy_arguments(chosen, options, private, dataset, space)
    if lacking := [f"{key}.{name}" for name in chosen.required if name not in arguments]:
        raise ExperimentError(
            f"model {kind!r} needs {' and '.join(lacking)}; see docs/reference/models.md for the options of each kind"
        )
    is_undeclared = not declares_methods(chosen.model) and not chosen.has_label_switch
    if is_undeclared and chosen.tags.label and options.get("variables") is None and dataset.label in space:
        space = _accepted_space(chosen, space, str(dataset.label), arguments)
    return _factory(chosen, space, arguments)


def judge_of(dataset: Dataset, *, is_private: bool) -> tuple[Any, str]:
    """Trains an evaluation classifier on all images or texts of a data set.

    Returns the classifier, and the name of the variable that it takes as input. Only that of public images is cached.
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
    train: Any = TextJudge
    if images:
        train = neural("Judge").train if is_private else neural("Judge").cached
    return train(dataset.batch[name], labels, classes=dataset.classes or 0, seed=0), name


def _space(kind: ModelKind, options: Mapping[str, Any], dataset: Dataset, known: dict[Hashable, Space]) -> Space:
    """Returns the variables of a model. A missing-value indicator follows its column, if the model takes these."""
    names = _variable_names(kind, options, dataset)
    key = id(dataset), frozenset(names), kind.tags.gaps
    if key not in known:
        modelled = [v for v in unbounded(dataset.batch.space) if (v.gap_of or v.name) in names]
        known[key] = Space(tuple(v for v in modelled if v.gap_of is None or kind.tags.gaps))
    return known[key]


def _accepted_space(kind: ModelKind, space: Space, label: str, arguments: Mapping[str, Any]) -> Space:
    """Leaves out a label that an undeclared model rejects. Only a stored run continues after the report of this."""
    features = tuple(v for v in space if v.name != label)
    if not features or _builds(kind, space, arguments) or not _builds(kind, Space(features), arguments):
        return space
    report_ignored(
        "model.kind",
        f"model {kind.name!r} does not get the label, because its constructor rejects it; add "
        "`model_tags = ModelTags()` to the class, or list its `variables`",
    )
    return Space(features)


def _builds(kind: ModelKind, space: Space, arguments: Mapping[str, Any]) -> bool:
    try:
        with building_on_cpu():
            kind.build(space, **arguments)
    except Exception:  # The game reports the error if it builds this model.
        return False
    return True


def _variable_names(kind: ModelKind, options: Mapping[str, Any], dataset: Dataset) -> list[str]:
    """Returns the option `variables`, or its default."""
    names = options.get("variables")
    if names is None:
        names = list(dataset.batch.space.names)
        if dataset.label is not None and not _models_label(kind, options):
            names.remove(dataset.label)
    elif not isinstance(names, list | tuple) or not names or not all(isinstance(name, str) for name in names):
        raise ExperimentError(f"`variables` of model {kind.name!r} is {names!r}, expected a list of names of variables")
    for name in names:
        require_name(f"variable of data set {dataset.name!r},", name, dataset.batch.space.names)
    if kind.has_label_switch and options.get("label") and dataset.label not in names:
        raise ExperimentError(
            f"model {kind.name!r} has `label: true`, but none of its variables {abridged(names, 8)} is a class label; "
            "name one in data.label and in `variables`, or leave the option out"
        )
    return list(names)


def _models_label(kind: ModelKind, options: Mapping[str, Any]) -> bool:
    """Returns whether a model gets the label by default, and reports if only its base class would."""
    if kind.has_label_switch:
        return bool(options.get("label", kind.declared and kind.tags.label))
    if kind.lacks_inherited_label:
        report_ignored(
            "model.kind",
            f"model {kind.name!r} does not get the label, because it replaces __init__, learn or generate without "
            "declaring its tags; add `model_tags = Parent.model_tags` to the class, or list its `variables`",
        )
    return kind.tags.label


def _arguments(kind: ModelKind, options: Mapping[str, Any], seed: int) -> dict[str, Any]:
    """Returns the arguments of a model that do not depend on the data."""
    arguments = without({**kind.defaults, **options}, "variables")
    if "step" in arguments and kind.takes_step_size:
        arguments["step"] = _step_size(arguments["step"], kind.name)
    if kind.takes_seed:
        arguments.setdefault("seed", seed)
    return arguments


def _label_argument(kind: ModelKind, options: Mapping[str, Any], label: str | None) -> dict[str, Any]:
    """Returns the argument `label` or `class_label`, if the model takes it. `label` names its class variable."""
    if kind.has_label_switch:
        return {"label": label is not None}
    if kind.declared and "class_label" in kind.parameters:
        return {"class_label": label}
    if kind.declared and "label" in kind.options:
        return {"label": options.get("label", label)}
    return {}


def _privacy_arguments(
    kind: ModelKind, options: Mapping[str, Any], private: Mapping[str, Any], dataset: Dataset, space: Space
) -> dict[str, Any]:
    """Returns the argument `privacy`, and `plan` and `bounds` if the model takes them."""
    if not kind.takes("privacy"):
        raise PrivacyError(
            f"model kind {kind.name!r} cannot learn with a privacy budget, because its constructor has no argument "
            "`privacy`; add it, or pass **options on to the base class"
        )
    if kind.tags.privacy == "steps":
        require_fit_for_network(kind.name, private["privacy"], dataset, space)
    arguments = {name: value for name, value in private.items() if kind.takes(name)}
    given = options.get("bounds") or {}
    if "bounds" in kind.options and isinstance(given, Mapping):
        arguments["bounds"] = public_bounds(dataset, space, given, clipped=private["privacy"].clip is not None)
    return arguments


def _factory(kind: ModelKind, space: Space, arguments: Mapping[str, Any]) -> ModelFactory:
    if kind.tags.announce is not None:
        kind.tags.announce(arguments)
    traits = None
    has_budget = "privacy" in arguments  # Only a built model shows whether it has an accountant.
    if kind.tags.large and isinstance(kind.model, type) and not has_budget:
        traits = ModelTraits.of_class(kind.model, space)
    make = partial(kind.build, space, **arguments)
    return ModelFactory(make, traits, device=kind.device(arguments), source=kind.model)


def _pair_factory(generator: ModelFactory, classifier: ModelFactory) -> ModelFactory:
    """Returns the factory of a `GeneratorWithClassifier`, which needs the more demanding of the two devices."""
    devices = [device for device in (classifier.device, generator.device) if device is not None]
    device = max(devices, key=lambda one: (is_accelerator(one), one != "cpu"), default=None)
    return ModelFactory(partial(_with_classifier, generator, classifier), device=device, source=generator.source)


def _with_classifier(generator: ModelFactory, classifier: ModelFactory) -> GenerativeModel:
    return GeneratorWithClassifier(generator(), classifier())


def _step_size(step: Any, kind: str) -> StepSize:
    for name in step if isinstance(step, Mapping) else ():
        require_name(f"key of option 'step' of model {kind!r},", name, ("size", "horizon"))
    try:
        return StepSize(**step)
    except TypeError, GameError:
        raise ExperimentError(
            f"option 'step' of model {kind!r} is {step!r}, expected numbers such as {{size: 0.5, horizon: 10}}, with a "
            "size above 0 and at most 1, and a horizon above 0"
        ) from None


def _require_known_options(kind: ModelKind, options: Mapping[str, Any]) -> None:
    if kind.takes_any_option:
        return
    for option in options:
        if option in _MOVED and option not in kind.options:
            raise ExperimentError(f"model {kind.name!r} has no option {option!r}; {_MOVED[option]}")
        require_name(f"option of model {kind.name!r},", option, ["variables", "generator", *kind.options])


def _require_generator(given: Any, kind: str) -> None:
    if not isinstance(given, Mapping) or "kind" not in given or given.keys() - {"kind", "options"}:
        raise ExperimentError(
            f"`generator` of model {kind!r} is {given!r}, expected a kind and options, such as "
            "{kind: conditional-gaussian, options: {smoothing: 1.0}}"
        )
