"""Brings real values to the size of about 1, for networks that cannot learn on other scales."""

import math
from collections.abc import Iterable, Sequence
from typing import final

import numpy as np

from ....games import Batch, Variable
from ....topology._support.ignored import warn_caller
from ..protocol import Source, State
from .tensors import Rows

_SMALLEST, _LARGEST = 0.03, 3.0
"""The root mean squares between which values stay unchanged, as do pixels from 0 to 1 and standardised columns."""

_UNCHANGED = (0.0, 1.0)


@final
class Scales:
    """The map x ↦ (x − shift) / scale of each real variable, which is fixed by the first rows that have the variable.

    Arguments:
        variables: the variables to scale. Those that are not real are left out.
    """

    def __init__(self, variables: Iterable[Variable]) -> None:
        self._variables = [v for v in variables if v.kind == "real"]
        self._maps: dict[str, tuple[float, float]] = {}

    def fit(self, sources: Sequence[Source], *, private: bool = False) -> None:
        """Fixes the maps of the variables that have none yet. If the rows are `private`, values stay unchanged."""
        for v in self._variables:
            if v.name in self._maps:
                continue
            parts = [s.batch[v.name] for s in sources if s.weight > 0 and len(s.batch) and v.name in s.batch.space]
            if not parts:
                continue
            values = np.concatenate(parts)
            fitted = _map_of(v, float(values.mean()), float(values.std()))
            if not private:
                self._maps[v.name] = fitted
            elif fitted != _UNCHANGED:
                warn_caller(
                    f"the values of {v.name} are far from the size 1, and a network cannot estimate their scale under "
                    "a privacy budget, so it will generate another scale; divide them by a public constant",
                    UserWarning,
                )
        if private:  # Even the list of the variables that the rows have must stay secret.
            self._maps = {v.name: _UNCHANGED for v in self._variables} | self._maps

    def scale_of(self, name: str) -> float:
        """Returns the number by which a variable is divided."""
        return self._maps.get(name, _UNCHANGED)[1]

    def to_network(self, rows: Rows) -> Rows:
        """Returns the rows on the scale of the network."""
        return rows | {name: (rows[name] - shift) / scale for name, shift, scale in self._changing if name in rows}

    def to_data(self, rows: Rows) -> Rows:
        """Returns the rows on the scale of the data."""
        return rows | {name: rows[name] * scale + shift for name, shift, scale in self._changing if name in rows}

    def log_volume(self, batch: Batch) -> float:
        """Returns the amount by which the log-density of a row is higher on the scale of the network."""
        return sum(v.size * math.log(self.scale_of(v.name)) for v in batch.space)

    def state(self) -> State:
        """Returns the shift and the scale of each variable that has them."""
        return {name: list(pair) for name, pair in self._maps.items()}

    def load(self, state: State | None) -> None:
        """Restores a result of `state()`. None stands for a network that was trained on unchanged values."""
        if state is None:
            state = {v.name: _UNCHANGED for v in self._variables}
        self._maps = {name: (float(shift), float(scale)) for name, (shift, scale) in state.items()}

    @property
    def _changing(self) -> list[tuple[str, float, float]]:
        return [(name, *pair) for name, pair in self._maps.items() if pair != _UNCHANGED]


def _map_of(variable: Variable, mean: float, deviation: float) -> tuple[float, float]:
    """Returns the shift and the scale that give values about the spread of pixels between 0 and 1."""
    size = math.hypot(mean, deviation)
    if size > _LARGEST:
        return mean, max(3 * deviation, 1.0)
    # A single column is never magnified, because it may be small at this player alone.
    if variable.shape and 0 < size < _SMALLEST:
        return mean, 3 * size
    return _UNCHANGED
