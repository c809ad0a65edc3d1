"""Trial calls of a model's code, which show the side effects that DP-SGD does not allow.

A trial can detect an effect, but cannot prove that there is none.
"""

from collections.abc import Callable, Container, Iterator
from contextlib import contextmanager, suppress
from itertools import product
from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor

from .....games import Batch, Space
from .....games.privacy import PrivacyError
from ...seeding import global_states, seeded_globals
from ..steps import RowLosses
from ..tensors import length
from .attributes import Path, Snapshot

type LossesOf = Callable[[Batch, torch.Generator], Iterator[RowLosses]]
"""A function that yields a model's losses on a minibatch of these private rows."""

_ROWS = 8
"""The number of rows in an invented minibatch."""

_GENERATED = 32
"""The number of rows that are generated after a minibatch."""

_NEAR = 0.02
"""The standard deviation of the noise that is added to the weights.

Weights of 0 could hide a dependence, and an average that still equals the weights could hide its update.
"""

_VALUES = (1000.0, -1000.0, 3.0, -3.0, 0.5)
"""The values that replace rows. Extreme ones show a maximum, and moderate ones pass a model's checks of its input."""


def require_rows_apart(model: Any, losses_of: LossesOf, ignored: Container[str]) -> None:
    """Raises `PrivacyError` if a loss function gives a row another loss when another row in its batch is replaced.

    With such a dependence, clipping the per-sample gradients would not bound the influence of a row.
    """
    with _perturbed(model, ignored) as stream:
        for each in losses_of(_invented(model.space), stream):
            first = []
            for other in range(1, min(length(each.rows), _ROWS)):
                with seeded_globals(0):  # fixes the network's own random numbers
                    pair = {name: values[[0, other]] for name, values in each.rows.items()}
                    first.append(each.loss(pair)[0])
            if not all(torch.allclose(first[0], loss, rtol=1e-5, atol=1e-6, equal_nan=True) for loss in first):
                raise PrivacyError(
                    f"the network of this {type(model).__name__} cannot learn privately: the loss of a row depends "
                    "on the other rows in its batch; use an architecture that keeps rows apart"
                )


def require_no_side_channel(model: Any, losses_of: LossesOf, ignored: Container[str]) -> set[Path]:
    """Calls `losses` on different rows with equal random numbers, and compares what else has changed.

    Returns:
        The paths of the attributes that `losses` changes in the same way for all rows, such as averaged weights.

    Raises:
        PrivacyError: one row changes the losses of others, or the rows change a tensor of the network or the generated
            rows without a gradient step.
    """
    usual = _invented(model.space)
    first = _trial(model, losses_of, usual, ignored)
    again = _trial(model, losses_of, usual, ignored, first)
    if first is None or again is None:
        return set()
    is_repeatable = not again.differing and again.generated == first.generated and not _spreads(first, again)

    dependent: set[Path] = set()
    for value, replaced in product(_VALUES, (1, _ROWS)):
        other = _trial(model, losses_of, _invented(model.space, value, replaced), ignored, first)
        if other is None:
            continue
        dependent |= other.differing - again.differing
        names = {".".join(path) for path in dependent}
        if tensors := names & model.network.state_dict(prefix="network.").keys():
            raise _refusal(model, f"writes values of the private rows into {min(tensors)}")
        if is_repeatable and other.generated != first.generated:
            raise _refusal(model, f"keeps values of the private rows in {min(names, default='a variable')}")
        if is_repeatable and replaced == 1 and _spreads(first, other):
            raise _refusal(model, "lets a private row affect the losses of other rows, or a loss without a `part`")

    # The size of a minibatch is secret too.
    if (fewer := _trial(model, losses_of, usual.select(slice(1, None)), ignored, first)) is not None:
        dependent |= fewer.differing
    return {path for path in first.changed if not any(path == one[: len(path)] for one in dependent)}


class _Trial(NamedTuple):
    """What a model did in two steps on one invented minibatch.

    Arguments:
        losses: the loss of each row, by the part of the network that it trains.
        random: the states of the random generators after the losses.
        snapshot: the model's values afterwards.
        changed: the paths whose values have changed.
        differing: the paths whose values differ from those of the first trial.
        generated: the rows that the model generated afterwards, or None if it could not.
    """

    losses: list[tuple[str | None, Tensor]]
    random: tuple[Any, ...]
    snapshot: Snapshot
    changed: set[Path]
    differing: set[Path]
    generated: Batch | None


def _trial(
    model: Any, losses_of: LossesOf, rows: Batch, ignored: Container[str], first: _Trial | None = None
) -> _Trial | None:
    """Returns what the model does on the rows, or None if its code rejects them. The model is left unchanged."""
    with _perturbed(model, ignored) as stream:
        before, losses = Snapshot(model, ignored), []
        try:
            for _ in range(2):  # The second step shows what the first one has left behind.
                losses += [(each.part, _row_losses(each)) for each in losses_of(rows, stream) if length(each.rows)]
        except Exception:  # If real rows fail too, their training reports it.
            return None
        random = global_states(), stream.get_state().numpy().tobytes()
        snapshot = Snapshot(model, ignored)
        changed = before.changes()
        differing = set() if first is None else first.snapshot.changes()
        generated = None
        with suppress(Exception):  # A model may refuse to generate before its first gradient step.
            generated = model.generate(_GENERATED, np.random.default_rng(0))
        return _Trial(losses, random, snapshot, changed, differing, generated)


def _row_losses(losses: RowLosses) -> Tensor:
    return losses.loss(losses.rows).reshape(length(losses.rows), -1).sum(1)


def _spreads(first: _Trial, other: _Trial) -> bool:
    """Returns whether more losses differ than one replaced row explains. The order of the rows may differ."""
    if first.random != other.random:  # The rows determine how many numbers are drawn, so the other losses differ too.
        return False
    for (part, before), (_, after) in zip(first.losses, other.losses, strict=False):
        new, old = torch.meshgrid(after, before, indexing="ij")  # In torch 2.11, `equal_nan` does not broadcast.
        is_known = torch.isclose(new, old, rtol=1e-4, atol=1e-6, equal_nan=True).any(1)
        if int((~is_known).sum()) > (0 if part is None else 1):
            return True
    return False


@contextmanager
def _perturbed(model: Any, ignored: Container[str]) -> Iterator[torch.Generator]:
    """Perturbs the weights and fixes all random numbers inside the block, and then restores the model."""
    before = Snapshot(model, ignored)
    stream = torch.Generator(model.device).manual_seed(0)
    try:
        with seeded_globals(0), torch.no_grad():
            for p in model.network.parameters():
                if p.requires_grad:
                    p.add_(_NEAR * torch.randn(p.shape, generator=stream, device=model.device))
            yield stream
    finally:
        before.undo()


def _invented(space: Space, value: float = 0.0, replaced: int = 0) -> Batch:
    """Returns rows between 0 and 1, of which the last `replaced` have `value`. All are clipped to the bounds."""
    rng = np.random.default_rng(0)
    arrays = {}
    for v in space:
        values = rng.random((_ROWS, *v.shape))
        if v.kind != "real":
            values = values.round()
        values[_ROWS - replaced :] = value
        arrays[v.name] = values.clip(*v.bounds).astype(v.dtype)
    return space.batch(arrays)


def _refusal(model: Any, fault: str) -> PrivacyError:
    return PrivacyError(
        f"this {type(model).__name__} cannot learn privately: its method `losses` {fault}, where no noise protects "
        "them; use private rows only one by one, in the loss function of a `RowLosses`"
    )
