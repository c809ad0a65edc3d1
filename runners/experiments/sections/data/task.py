"""What the keys of an experiment imply for its task, and how a task is reported and written into them."""

from collections.abc import Mapping, Sequence
from typing import Any

from .....games.data.preprocessing.columns.identifiers import kind_setting
from .....games.data.preprocessing.preprocessor import Preprocessor
from .....games.data.spec import OWN_FILES, DataSpec, InferredTargets, Task
from .....topology import named
from .....topology._support.notes import Note, Remedy
from ....storage.model_cache import cached_model, is_cached_name
from ...experiment import Experiment

_CLASS_SPLITS = ("label", "few")

_KINDS: Mapping[Task, str] = {"classification": "categorical", "regression": "real"}


def inferred_targets(experiment: Experiment) -> InferredTargets:
    """Returns the labels that may become numeric targets, given the models and the split of an experiment.

    A scikit-learn regressor takes all likely amounts. Otherwise, a model or a split that needs classes allows none.
    Another personal model of the user's, or a privacy budget, allows only fractions and at least 100 distinct integers.
    """
    if experiment.data.sources.isdisjoint(OWN_FILES):
        return "likely"  # Nothing is inferred, so no model needs to be loaded.
    model = experiment.model
    entries = [own["personal"] for own in model.players.values() if isinstance(own.get("personal"), Mapping)]
    names = [str(name) for name in (model.personal.kind, *(own.get("kind") for own in entries))]
    tasks = {_task_of_model(name) for name in names if ":" in name or is_cached_name(name)}
    if "regression" in tasks:
        return "likely"
    if "classification" in tasks or _needs_classes(experiment):
        return "none"
    return "clear" if tasks or experiment.privacy.has_budget else "likely"


def task_notes(spec: DataSpec) -> list[str]:
    """Returns the note on the task of a completed specification, unless the label clearly holds classes."""
    how = spec.preprocessing
    if how.task is not None and how.task_is_assumed:
        return [assumption_note(spec.label, how.task)]
    return [Note(f"task: regression of {spec.label!r}", kind="task")] if how.task == "regression" else []


def target_notice(preprocessors: Sequence[Preprocessor]) -> list[str]:
    """Returns the note for a Python caller if regression was assumed."""
    assumed = [one.spec for one in preprocessors if one.template.target and one.spec.preprocessing.task_is_assumed]
    return task_notes(assumed[0]) if assumed else []


def assumption_note(label: str, task: Task) -> str:
    """Returns the note on a task that was inferred, with the setting that chooses the other one.

    >>> print(assumption_note("age", "regression"))
    task: regression of 'age' is assumed; for classification, --set data.options.kinds.age=categorical
    """
    other: Task = "classification" if task == "regression" else "regression"
    return Note(f"task: {task} of {label!r} is assumed; for {other}, ", task_setting(label, other), kind="task")


def task_setting(label: str, task: Task) -> Remedy:
    """Returns the setting that declares a task."""
    return kind_setting(label, _KINDS[task])


def keys_declaring(data: Mapping[str, Any], label: str, task: Task) -> dict[str, Any]:
    """Returns the keys of the section `data` that must change to declare a task."""

    def declaring(options: Mapping[str, Any]) -> dict[str, Any]:
        return {**options, "kinds": {**(options.get("kinds") or {}), label: _KINDS[task]}}

    keys = {}
    if data["source"] in OWN_FILES:
        keys["options"] = declaring(data.get("options", {}))
    players = dict(data.get("players", {}))
    for name, own in players.items():
        source = own.get("source", data["source"])
        inherits_kinds = source == data["source"] and "kinds" not in own
        if source in OWN_FILES and not inherits_kinds:
            players[name] = declaring(own)
            keys["players"] = players
    return keys


def _needs_classes(experiment: Experiment) -> bool:
    data = experiment.data
    model = experiment.model
    has_class_model = model.family is not None or model.kind == "conditional-gaussian" or model.options.get("label")
    return bool(has_class_model or data.split.kind in _CLASS_SPLITS or data.judge or data.distil)


def _task_of_model(name: str) -> Task | None:
    """Returns the task of a scikit-learn class or object, and None for any other model."""
    try:
        model: Any = cached_model(name) if is_cached_name(name) else named("model kind", name, {})
    except ValueError:  # Data can be viewed without its model. Building the model reports the error.
        return None
    if not hasattr(model, "get_params"):
        return None
    from sklearn.base import BaseEstimator, ClassifierMixin, RegressorMixin, is_classifier, is_regressor

    if isinstance(model, BaseEstimator):
        classifies = is_classifier(model)
        regresses = is_regressor(model)
    else:
        classifies = ClassifierMixin in getattr(model, "__mro__", ())
        regresses = RegressorMixin in getattr(model, "__mro__", ())
    if classifies:
        return "classification"
    return "regression" if regresses else None
