"""Brings real values to the size of about 1, for networks that cannot learn on other scales."""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, TypeAlias, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

from ....games import Batch, Variable
from ....topology._support.ignored import warn_caller
from ..protocol import Source, State
from .tensors import Rows

Map: TypeAlias = tuple[Any, Any]
"""A shift and a scale. Each is a number, or a list with one number for each column of a vector."""

Rule: TypeAlias = Callable[[NDArray[Any]], Map]
"""A function that chooses the map for the values of a variable, `[n, …]`."""

_UNCHANGED = (0.0, 1.0)

_LEAST_SPREAD, _LARGEST = 0.03, 3.0
"""The least standard deviation and the largest root mean square of values that stay unchanged, as pixels do."""

_MARGIN, _NARROWEST = 0.1, 0.5
"""Values fit the range from 0 to 1 if they leave it by at most `_MARGIN`, as noise does, and span `_NARROWEST`."""


def by_moments(values: NDArray[Any]) -> Map:
    """Returns the map that gives values about the spread of pixels between 0 and 1. Columns are mapped one by one."""
    mean, deviation = float(values.mean()), float(values.std())
    is_image = values.ndim > 2
    if (values.ndim > 1 and 0 < deviation < _LEAST_SPREAD) or (is_image and math.hypot(mean, deviation) > _LARGEST):
        return mean, 3 * deviation or 1.0
    means, deviations = values.mean(axis=0), values.std(axis=0)
    is_large = np.hypot(means, deviations) > _LARGEST
    if is_image or not is_large.any():
        return _UNCHANGED
    # A single column is never magnified, because it may be narrow at this player alone.
    return np.where(is_large, means, 0.0).tolist(), np.where(is_large, np.maximum(3 * deviations, 1.0), 1.0).tolist()


def by_range(values: NDArray[Any]) -> Map:
    """Returns the map that puts values between 0 and 1."""
    low, high = float(values.min()), float(values.max())
    is_inside = low >= -_MARGIN and high <= 1 + _MARGIN
    if is_inside and (high - low >= _NARROWEST or high == low):
        return _UNCHANGED
    return low, high - low or 1.0


@final
class Scales:
    """The map x ↦ (x − shift) / scale of each real variable, which is fixed by the first rows that have the variable.

    Arguments:
        variables: the variables to scale. Those that are not real are left out.
        rule: the function that chooses a map.
    """

    def __init__(self, variables: Iterable[Variable] = (), rule: Rule = by_moments) -> None:
        self._names = [v.name for v in variables if v.kind == "real"]
        self._rule = rule
        self._maps: dict[str, Map] = {}
        self._obstacle: str | None = None

    def fit(self, sources: Sequence[Source]) -> None:
        """Fixes the maps of the variables that have none yet. After `disable`, it only checks the first rows."""
        for name in self._names:
            if name in self._maps and self._obstacle is None:
                continue
            parts = [s.batch[name] for s in sources if s.weight > 0 and len(s.batch) and name in s.batch.space]
            if not parts:
                continue
            fitted = self._rule(np.concatenate(parts))
            if self._maps.setdefault(name, fitted) != fitted:
                self._warn(name, self._obstacle)
        self._obstacle = None

    def disable(self, obstacle: str) -> None:
        """Leaves all values unchanged from now on. `obstacle` completes the warning of values that need a map."""
        if len(self._maps) < len(self._names):
            self._obstacle = obstacle
        for name, pair in self._maps.items():
            if pair != _UNCHANGED:
                self._warn(name, obstacle)
        self._maps = dict.fromkeys(self._names, _UNCHANGED)

    def scale_of(self, name: str) -> Any:
        """Returns the number or the list by which a variable is divided."""
        return self._maps.get(name, _UNCHANGED)[1]

    def to_network(self, rows: Rows) -> Rows:
        """Returns the rows on the scale of the network."""
        return rows | {name: (rows[name] - shift) / scale for name, shift, scale in self._maps_for(rows)}

    def to_data(self, rows: Rows) -> Rows:
        """Returns the rows on the scale of the data."""
        return rows | {name: rows[name] * scale + shift for name, shift, scale in self._maps_for(rows)}

    def log_volume(self, batch: Batch) -> float:
        """Returns the amount by which the log-density of a row is higher on the scale of the network."""
        return sum(float(np.log(np.broadcast_to(self.scale_of(v.name), v.shape)).sum()) for v in batch.space)

    def state(self) -> State:
        """Returns the shift and the scale of each variable that has them."""
        return {name: list(pair) for name, pair in self._maps.items()}

    def load(self, state: State | None) -> None:
        """Restores a result of `state()`. None stands for a network that was trained on unchanged values."""
        if state is None:
            state = dict.fromkeys(self._names, _UNCHANGED)
        self._maps = {name: (shift, scale) for name, (shift, scale) in state.items()}

    def _maps_for(self, rows: Rows) -> Iterator[tuple[str, Tensor, Tensor]]:
        """Yields the name, the shift and the scale of each variable of the rows that a map changes."""
        for name, (shift, scale) in self._maps.items():
            if name in rows and (shift, scale) != _UNCHANGED:
                device = rows[name].device
                yield name, torch.tensor(shift, device=device), torch.tensor(scale, device=device)

    @staticmethod
    def _warn(name: str, obstacle: str | None) -> None:
        warn_caller(
            f"the values of {name} are far from the range 0 to 1, and a network cannot rescale them {obstacle}, so it "
            "will generate another scale; divide them by a public constant",
            UserWarning,
        )
