"""Replacements for functions of torch that give wrong results under `vmap`."""

from collections.abc import Callable
from typing import Any

from torch import Tensor
from torch.nn import functional


def _embedding(indices: Tensor, weight: Tensor, padding_idx: int | None = None, **options: Any) -> Tensor:
    """Gives the padding row no gradient. Torch joins the tables of all players, and protects only the first one's."""
    rows = functional.embedding(indices, weight, **options)
    if padding_idx is None:
        return rows
    is_padding = indices == padding_idx % len(weight)
    return rows.detach().where(is_padding[..., None], rows)


CORRECTIONS: dict[Callable[..., Any], Callable[..., Tensor]] = {functional.embedding: _embedding}
