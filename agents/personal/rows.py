"""The training rows of a personal model, as the settings `own_rows` and `class_weights` choose them."""

from collections.abc import Callable, Sequence
from typing import cast

import numpy as np
from numpy.typing import NDArray

from ...games import Batch, Space
from ...games.checks.personal_scope import personal_variables
from ...games.personal import Personal
from ...games.space import groups_of, with_groups
from ...games.specs.classes import class_histogram
from ...games.variables.variable import is_text
from ..deferred_calls import flush
from ..exchange.interface import Participant
from ..models.encoding import Inputs
from ..models.ensemble.model import Ensemble
from ..models.protocol import Source
from ..models.sampling import class_weights, has_label_skew, rows_over
from .building import PersonalModel, inputs_of
from .image_check import misses_private_images

_LONG_ROW = 32

_TELLING = 0.25
"""If the shares of two classes that have a column differ by this much, its absence tells them apart."""


def with_own_rows(
    player: Participant, model: PersonalModel, sources: list[Source], rng: np.random.Generator
) -> list[Source]:
    """Replaces the private rows by generated ones, or returns `sources` itself; see `Personal.own_rows`."""
    own_rows = cast("Personal", player.spec.personal).own_rows
    _, label = personal_variables(player.spec)
    is_misled = _classifies_images(model) or classifies_protected_arrays(player, model)
    if own_rows == "auto" and is_misled and has_label_skew(sources, str(label)):
        if classifies_protected_arrays(player, model) and player.exchanger.sends_rows:
            return [s._replace(batch=with_groups(s.batch, None)) for s in player.release.applied(sources)]
        own_rows = "generated"
    if own_rows == "generated" and player.ready:
        return _with_generated_rows(sources, player, label if label in player.model.space.labels else None, rng)
    return sources


def classifies_protected_arrays(player: Participant, model: PersonalModel) -> bool:
    """Returns whether the default predictor gets protected stand-ins of long rows, which look unlike real ones."""
    if not isinstance(model, Ensemble) or model.noisy or model.inputs.is_numeric:
        return False
    has_long_rows = any(variable.size >= _LONG_ROW and not is_text(variable) for variable in model.space)
    return has_long_rows and player.spec.release_kind == "protected"


def needs_private_rows(
    player: Participant, model: PersonalModel, sources: list[Source], classify: Callable[[Batch], NDArray[np.int64]]
) -> bool:
    """Returns whether `auto` takes back its replacement of the private `sources`, given what was learned from it."""
    if cast("Personal", player.spec.personal).own_rows != "auto":
        return False
    return misses_private_images(classify, cast("Inputs", inputs_of(model)), restricted(model, sources))


def prepared(player: Participant, model: PersonalModel, sources: Sequence[Source]) -> list[Source]:
    """Restricts the sources to the model's variables, applies the class weights, and scales the total weight to 1."""
    _, label = personal_variables(player.spec)
    sources = restricted(model, sources)
    if equalises_classes(cast("Personal", player.spec.personal), model):
        sources = _with_equal_classes(sources, str(label))
    total = sum(source.weight for source in sources)
    if not total:
        raise ValueError("it has no rows to learn from")
    return [source._replace(weight=source.weight / total) for source in sources]


def with_imputed_classes(model: PersonalModel, sources: list[Source], rng: np.random.Generator) -> list[Source]:
    """Fills the columns that sources lack with random values of the others, if some classes lack them more often.

    A classifier puts the mean in place of a lacking value, and would learn to recognise these classes by it.
    """
    inputs = inputs_of(model)
    if inputs is None or inputs.is_numeric or any(variable.shape for variable in model.space):
        return sources
    labelled = inputs.labelled(sources)
    batches = [source.batch for source in labelled]
    names = {name for batch in batches for name in batch.space.names}
    if all(len(batch.space.names) == len(names) for batch in batches):
        return sources
    totals = class_weights(labelled, inputs.label)
    having = ([source for source in labelled if name in source.batch.space] for name in names)
    shares = [class_weights(some, inputs.label)[totals > 0] / totals[totals > 0] for some in having]
    if np.ptp(shares, axis=1).max() < _TELLING:
        return sources
    known = {name: np.concatenate([rows[name] for rows in batches if name in rows.space]) for name in names}
    space = model.space._only(names)
    imputed = []
    for source in labelled:
        donors = rng.random(len(source.batch))  # They are of any class, because a class may have very few.
        drawn = {name: values[(donors * len(values)).astype(np.int64)] for name, values in known.items()}
        rows = space.batch(drawn | dict(source.batch.arrays))
        imputed.append(source._replace(batch=with_groups(rows, groups_of([source.batch]))))
    return imputed


def equalises_classes(personal: Personal, model: PersonalModel) -> bool:
    """Returns whether all classes get the same total weight in the training of a model."""
    return personal.class_weights == "equal" or (personal.class_weights == "auto" and _classifies_images(model))


def restricted(model: PersonalModel, sources: Sequence[Source]) -> list[Source]:
    """Returns the sources over the variables of the model."""
    return [source._replace(batch=rows) for source in sources if (rows := rows_over(model.space, source.batch))]


def _classifies_images(model: PersonalModel) -> bool:
    if isinstance(model, Ensemble) and model.noisy:  # It keeps the two kinds of rows apart, and needs the exact ones.
        return False
    inputs = inputs_of(model)
    return inputs is not None and not inputs.is_numeric and len(inputs.shape) == 3


def _with_generated_rows(
    sources: Sequence[Source], player: Participant, label: str | None, rng: np.random.Generator
) -> list[Source]:
    """Replaces each private source by generated rows with the same weight, and at least as many as a message has.

    If the generator can generate rows of given classes, the new rows have the labels of the private rows. They stay
    marked as `own`, because models apply their smoothing to that source.
    """
    generator, replaced = player.model, []
    flush(generator)
    of_classes = getattr(generator, "generate_classes", None) or getattr(generator, "complete", None)
    for source in sources:
        if source.own:
            n = max(len(source.batch), player.spec.samples)
            classes = source.batch[label] if label is not None and label in source.batch.space else np.empty(0, int)
            if len(classes) and hasattr(generator, "class_shares"):  # A private release leaves small classes out.
                classes = classes[generator.class_shares()[classes] > 0]
            if label is not None and len(classes) and of_classes is not None:
                labels = Space((generator.space[label],)).batch({label: np.resize(classes, n)})
                rows = of_classes(labels, rng)
            else:
                rows = generator.generate(n, rng)
            source = source._replace(batch=with_groups(rows, None))  # A restored generator knows no groups either.
        replaced.append(source)
    return replaced


def _with_equal_classes(sources: Sequence[Source], label: str) -> list[Source]:
    """Splits the labelled sources by class, and gives each class that occurs the same share of their total weight."""
    masses, result = class_weights(sources, label), []
    for source in sources:
        if label not in source.batch.space or not source.weight:
            result.append(source)
            continue
        shares = class_histogram(source.batch, label)
        for c in np.flatnonzero(shares):
            rows = source.batch if shares[c] == 1 else source.batch.select(np.flatnonzero(source.batch[label] == c))
            weight = source.weight * shares[c] / masses[c] * masses.sum() / np.count_nonzero(masses)
            result.append(source._replace(batch=rows, weight=float(weight)))
    return result
