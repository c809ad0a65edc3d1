"""Chooses how the private rows of a player are replaced, by its settings and the modality of its rows."""

from collections.abc import Mapping
from functools import partial
from typing import Any

from ...games import PlayerSpec
from ...games.errors import naming_player
from ...games.model_traits import Modality, tags_of
from ...games.privacy import PrivacyError
from ...games.specs.classes import label_of
from ...games.variables.variable import is_text
from .stage import Mechanism, StandIns
from .task import Task


def protection_of(spec: PlayerSpec) -> StandIns:
    """Returns the function that gives a player's protected stand-ins."""
    task = _task_of(spec)
    match modality_of(spec):
        case "texts":
            from .texts.protected import protected_texts

            return partial(protected_texts, task)
        case "arrays":
            from .arrays.protected.rows import protected_arrays

            return partial(protected_arrays, task)
        case "table":
            from .tables.protected import protected_table

            return partial(protected_table, task)


def mechanism_of(spec: PlayerSpec) -> Mechanism:
    """Returns the mechanism that spends a player's privacy budget. It reads no row.

    Raises:
        PrivacyError: the budget or the bounds do not suit the mechanism.
    """
    budget = spec.private
    assert budget is not None
    task = _task_of(spec)
    modality = modality_of(spec)
    if budget.noise is not None:
        raise PrivacyError("privacy.noise applies to networks with DP-SGD, and not to a release; leave it out")
    if modality == "arrays":
        from .arrays.budget.mechanism import NoisyMoments

        return NoisyMoments(task, budget, spec.bounds)
    if budget.clip is not None:
        raise PrivacyError(
            "privacy.clip applies to arrays, and not to the release of a table or of texts; leave it out"
        )
    if modality == "texts":
        from .texts.mechanism import NoisyTexts

        return NoisyTexts(task, budget)
    from .tables.mechanism import NoisyMarginals

    return NoisyMarginals(task, budget)


def modality_of(spec: PlayerSpec) -> Modality:
    """Returns the form in which the rows of a player are released. `ModelTags.modality` decides if several fit."""
    space = spec.variables
    values = [variable for variable in space if variable.name != _label_of(spec)]
    if len(values) == 1 and is_text(values[0]):
        return "texts"
    arrays = [variable for variable in values if variable.kind in ("real", "binary")]
    categories = [variable for variable in values if variable.name in space.labels and variable.gap_of is None]
    if not arrays or len(arrays) + len(categories) < len(values):
        return "table"
    assert spec.traits is not None
    declared = tags_of(spec.traits.model_class).modality
    if declared is None:
        return "arrays" if any(variable.shape for variable in arrays) else "table"
    return "arrays" if declared == "arrays" else "table"


def require_mechanisms(specs: Mapping[Any, PlayerSpec]) -> None:
    """Checks the budgets that releases will spend.

    Raises:
        PrivacyError: see `mechanism_of`. The error names the player.
    """
    for player, spec in specs.items():
        if spec.is_measured:
            with naming_player(player, PrivacyError):
                mechanism_of(spec)


def _task_of(spec: PlayerSpec) -> Task:
    space = spec.variables
    target = spec.target if spec.target in space else None
    return Task(space, _label_of(spec), target, spec.rows, spec.samples)


def _label_of(spec: PlayerSpec) -> str | None:
    """Returns the class variable of the generator, or else that of the data."""
    assert spec.traits is not None
    space = spec.variables
    for name in (spec.traits.label, spec.label):
        if name in space.labels:
            return name
    is_array = any(variable.shape for variable in space)
    return label_of(space) if is_array else None
