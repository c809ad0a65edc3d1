"""Builds the `Examiner` of an experiment, which compares generated rows with real rows."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from ...agents.metrics.gains import Rows
from ...agents.models.texts.text_judge import LanguageIdentifier
from ...games import Dataset, Game
from ...games.data.dataset import keys_of_rows
from ...games.data.pipeline import PreparedData
from ...games.data.streams import Purpose, spawned_rng
from ...games.variables.variable import is_text
from ..scoring.examiner import Examiner, References
from ..scoring.grouped_gains import design_effect
from .experiment import Experiment
from .sections.data.loading import lexicon_of, load_data
from .sections.model.black_boxes import judge_of

_MOST_REFERENCES = 20_000
"""The largest number of real rows with which generated rows are compared."""


def build_examiner(experiment: Experiment, game: Game, dataset: Dataset | None = None) -> Examiner:
    """Builds the `Examiner`, which evaluates generated rows.

    With `data.judge` it gets an evaluation classifier of all rows. `dataset` saves reading these again.
    """
    if not experiment.data.judge:
        return Examiner(game, label=_ambiguous_label(experiment, game))
    if experiment.data.source == "words":
        # The language identifier is trained on a separate sample of words, not on the players' private words.
        lexicon = lexicon_of(experiment)
        drawn = lexicon.dataset(_MOST_REFERENCES, seed=Purpose.REFERENCES.value)
        return Examiner(game, LanguageIdentifier.train(drawn.batch, str(drawn.label)), alphabets=lexicon.alphabets)
    if dataset is None:
        dataset = load_data(experiment)
    if _has_labelled_words(dataset):
        return Examiner(game, LanguageIdentifier.train(dataset.batch, str(dataset.label)))
    return Examiner(game, _references(experiment, dataset), dataset.label)


def with_groups(examiner: Examiner, data: PreparedData, tests: Sequence[Dataset | None] | None) -> Examiner:
    """Returns an examiner that allows for the groups among the evaluation rows when it tests gains."""
    if all(part.group is None for part in data.parts.values()):
        return examiner
    held_out = [keys_of_rows(part.dataset, str(part.group), part.held_out_rows) for part in data.parts.values()]
    pooled = design_effect(np.concatenate(held_out).tolist())
    effects: dict[str, dict[Rows, float]] = {}
    for k, part in data.parts.items():
        own = effects[part.player.name] = {"held_out": design_effect(held_out[k].tolist()), "pooled": pooled}
        if tests is not None and (rows := tests[k]) is not None:
            own["test"] = design_effect(keys_of_rows(rows, str(part.group)).tolist())
    return replace(examiner, _design_effects=effects)


def _ambiguous_label(experiment: Experiment, game: Game) -> str | None:
    """Returns the common label of black-box players if it is one of several categorical variables, or None."""
    labels = {spec.label for spec in game.specs.values()}
    if experiment.model.family or len(labels) != 1:
        return None
    for player in game.players:
        if sum(variable.kind == "categorical" for variable in game.space(player)) > 1:
            return labels.pop()
    return None


def _has_labelled_words(dataset: Dataset) -> bool:
    """Returns whether a data set has labels and sequences of letters, but neither images nor texts."""
    space = dataset.batch.space
    has_words = any(v.kind == "categorical" and len(v.shape) == 1 for v in space)
    has_images_or_texts = any(len(v.shape) == 2 or is_text(v) for v in space)
    return has_words and dataset.labels is not None and not has_images_or_texts


def _references(experiment: Experiment, dataset: Dataset) -> References:
    """Returns the evaluation classifier of a data set, with its features of a sample of real rows."""
    judge, name = judge_of(dataset)
    classes = np.asarray(dataset.labels, np.int64)
    chosen = spawned_rng(experiment.seed, Purpose.REFERENCES).permutation(len(classes))[:_MOST_REFERENCES]
    features = judge.features(dataset.batch[name][chosen])
    return References(judge, name, features, classes[chosen], _class_names(dataset))


def _class_names(dataset: Dataset) -> tuple[str, ...]:
    """Returns the names of the classes, or an empty tuple if they are only numbered."""
    for column in dataset.columns:
        if column.variable == dataset.label:
            numbers = tuple(map(str, range(len(column.words))))
            return () if column.words == numbers else column.words
    return ()
