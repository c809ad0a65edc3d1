"""What a player's personal model predicts, and whether its training takes time."""

from ..personal import is_continual
from ..player_spec import PlayerSpec
from ..variables.variable import is_numeric_scalar
from .classes import label_of


def has_timed_training(spec: PlayerSpec) -> bool:
    """Returns whether continual training lengthens a player's moves. Under a privacy budget, it must not."""
    return is_continual(spec.personal) and spec.private is None


def personal_label(spec: PlayerSpec) -> str | None:
    """Returns the class variable or the numeric target that a personal model of this player predicts, or None."""
    if spec.personal is not None and spec.personal.label:
        return str(spec.personal.label)
    return spec.label or getattr(spec.family, "label", None) or label_of(spec.variables)


def numeric_target(spec: PlayerSpec) -> str | None:
    """Returns the numeric variable that the player's personal model predicts, or None."""
    label = None if spec.personal is None else spec.personal.label
    if label is None or label not in spec.variables:
        return None
    return str(label) if is_numeric_scalar(spec.variables[label]) else None
