"""The lines that a run with a privacy budget prints before play."""

from collections.abc import Sequence

from .....games.data.preprocessing.classes import classes_of
from .....games.data.preprocessing.preprocessor import Preprocessor
from .....topology._support.notes import Note, Remedy
from .....topology._support.phrases import Detail
from ...experiment import Experiment
from ..data.entries import has_own_data


def recipe_notes(experiment: Experiment) -> list[str]:
    """Returns a list with one line that names `--epsilon`, if a user's data has a budget without the recipe."""
    privacy = experiment.privacy
    if not privacy.has_budget or privacy.recipe or not has_own_data(experiment):
        return []
    return [
        Note(
            "privacy.epsilon sets only the budget; ",
            Remedy("privacy.epsilon"),
            " also adds personal models, and needs no bounds",
        )
    ]


def schema_note(file: str) -> str:
    """Returns the line on how to use the draft of a schema. Its brief form leaves the steps to the privacy caveat."""
    setting = Remedy("data.schema", file)
    steps = f"correct {file}, delete its line `draft: true`, and add {setting}"
    return Detail(f"schema to review: {steps}", Note(f"schema to review: {file}; then add ", setting))


def class_notes(experiment: Experiment, preprocessors: Sequence[Preprocessor]) -> list[str]:
    """Returns a list with one line on the classes of arrays and media, if the budget has chosen them."""
    if not experiment.privacy.uses_recipe:
        return []
    for one in preprocessors:
        label = one.template.label
        if label is not None and label in experiment.privacy.categories and one.source.kind != "table":
            classes = classes_of(one.template, label)
            setting = Remedy("data.classes", classes)
            return [Note("classes to review: if those of the private rows are public knowledge, add ", setting)]
    return []
