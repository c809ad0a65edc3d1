"""Checks that the features in a variable come from one encoder, so that they are comparable."""

from collections.abc import Hashable, Mapping, Sequence
from typing import Any

from ..errors import DatasetError


class EncoderError(DatasetError):
    """An encoder cannot be loaded, fails, or differs from that of another player.

    It differs from `DatasetCorrupt`: the files may be valid.
    """


def require_same_encoders(holders: Mapping[Any, tuple[Sequence[str], Mapping[str, str]]]) -> None:
    """Raises `EncoderError` if the rows of two holders have one variable from different encoders.

    Arguments:
        holders: for each player or file, the variables of its rows and the identities of their encoders.
    """
    first: dict[str, tuple[Hashable, str]] = {}
    for holder, (variables, encoders) in holders.items():
        for name in variables:
            own = encoders.get(name, "no encoder")
            other, theirs = first.setdefault(name, (holder, own))
            if own != theirs:
                raise EncoderError(
                    f"variable {name!r} has {theirs} for {other}, but {own} for {holder}, so its values cannot be "
                    f"compared; name one encoder in data.encoders.{name}, or give the variables different names"
                )
