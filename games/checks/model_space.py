"""Checks that a model can take the variables of a space or of a batch."""

from ..space import Batch, Space
from ..variables.variable import SpaceError


def require_real(space: Space, model: str) -> None:
    """Checks that all variables of a space are real-valued and unbounded.

    Arguments:
        model: the name of the model for the error message, with its article.

    Raises:
        SpaceError: a variable is not real-valued, or has bounds.
    """
    discrete = [f"{v.name} ({v.kind})" for v in space if v.kind != "real"]
    if discrete:
        raise SpaceError(f"{model} is over real variables, the space has {', '.join(discrete)}")
    bounded = [v.name for v in space if v.low is not None or v.high is not None]
    if bounded:
        raise SpaceError(
            f"{model} does not support bounds, but {', '.join(bounded)} is bounded; "
            "transform it, or declare it without low and high"
        )


def require_known(space: Space, batch: Batch) -> None:
    """Raises `SpaceError` if a batch has a variable that the space of a model lacks."""
    unknown = [name for name in batch.space.names if name not in space]
    if unknown:
        raise SpaceError(f"rows hold {', '.join(unknown)}, but the model is over {', '.join(space.names)}")
