"""Functions that several subclasses of `TorchModel` need."""

from collections.abc import Mapping, Sequence
from typing import Any

from ....games import Privacy, Space, SpaceError
from ....games.privacy import PrivacyError
from ....topology import named, require_name
from ....topology._support.plugins import Reference, split_reference
from ....topology._support.signatures import parameters_of
from ..protocol import require_whole
from .steps import SourceRows
from .tensors import Rows, joined


def whole_rows(space: Space, minibatch: Sequence[SourceRows]) -> Rows:
    """Concatenates the rows of a minibatch, for a model that cannot impute missing variables.

    Raises:
        SpaceError: a source lacks a variable of the space.
    """
    for part in minibatch:
        require_whole(space, part.rows)
    return joined([{name: part.rows[name] for name in space.names} for part in minibatch])


def require_label(label: str, minibatch: Sequence[SourceRows]) -> None:
    """Raises `SpaceError` if no source of the minibatch has the label that a classifier needs."""
    if not any(label in part.rows for part in minibatch):
        raise SpaceError(f"only the classifier learns, but no source holds the label {label!r}")


def named_architecture(architectures: Mapping[str, Any], given: Reference, networks: Mapping[str, Any] | None) -> Any:
    """Builds the named network architecture with the arguments in `networks`."""
    name, arguments = split_reference("architecture", given)
    make = named("architecture", name, architectures)
    arguments.update(networks or {})
    for option in arguments:
        require_name(f"option of architecture {name!r},", option, parameters_of(make))
    return make(**arguments)


def refuse_privacy(model: str, privacy: Privacy | None) -> None:
    """Raises `PrivacyError` if `privacy` has a finite ε. Models without differential privacy call this check.

    `model` is the name of the model in the error message, such as "a flow".
    """
    if privacy is not None and privacy.finite:
        raise PrivacyError(f"{model} cannot learn with a privacy budget; set privacy.epsilon to .inf")
