"""The release of a player, which gives its generator the private rows, or synthetic stand-ins for them."""

import math
from collections.abc import Callable, Sequence
from operator import is_
from typing import TYPE_CHECKING, Any, Protocol, final

import numpy as np

from ...games import Batch, Privacy
from ..models.accounting import ReleaseAccountant
from ..models.protocol import Source, State, contributing

if TYPE_CHECKING:
    from .omissions import Omissions

type StandIns = Callable[[Sequence[Batch]], list[Source]]
"""A function that returns synthetic rows for private ones, or none if these are too few. Equal rows give equal results.

Only the proportions of the weights matter.
"""


class Mechanism(Protocol):
    """A differentially private way to describe rows.

    Attributes:
        rows_needed: the number of private rows below which the noise exceeds the signal, so that nothing is released.
    """

    rows_needed: int

    def measure(self, private: Sequence[Batch]) -> Any:
        """Spends the whole budget, and returns noisy statistics as plain values and arrays."""

    def stand_ins(self, measured: Any, rng: np.random.Generator) -> list[Source]:
        """Returns rows that follow from a result of `measure` alone. Only the proportions of their weights matter."""


def measured_by(mechanism: Mechanism, private: Sequence[Batch]) -> Any:
    """Returns the result of `Mechanism.measure`, or an empty list if the public number of rows is too small for it."""
    if sum(map(len, private)) < mechanism.rows_needed:
        return []
    return mechanism.measure(private)


@final
class Measurement:
    """The one reading of a player's private rows under a privacy budget.

    Arguments:
        private: all private rows of the player.
        new_stream: returns the random numbers of the stand-ins, which need not be secret.
        measured: a result of `measured_by` that was drawn before play, or None.
    """

    def __init__(
        self,
        mechanism: Mechanism,
        budget: Privacy,
        private: Sequence[Batch],
        new_stream: Callable[[], np.random.Generator],
        measured: Any = None,
    ) -> None:
        self.accountant = ReleaseAccountant(budget)
        self._mechanism = mechanism
        self._private = private
        self._new_stream = new_stream
        self._measured = measured
        self._stand_ins: list[Source] | None = None

    def __call__(self, _: Sequence[Batch]) -> list[Source]:
        """Returns the stand-ins for all private rows, whichever of them a move has asked for."""
        if self._measured is None:
            self._measured = measured_by(self._mechanism, self._private)
        if self._stand_ins is None:
            self._stand_ins = self._mechanism.stand_ins(self._measured, self._new_stream()) if self._measured else []
        self.accountant.used = True
        return self._stand_ins

    def state(self) -> State:
        """Returns the state of the accountant, and the noisy statistics once they exist."""
        return {**self.accountant.state(), "released": self._measured}

    def load(self, state: State) -> None:
        """Restores a result of `state()`. Statistics that are known already are kept, since no others may be drawn."""
        self.accountant.load(state)
        if state["released"] is not None:
            self._measured = state["released"]
            self._stand_ins = None


@final
class Release:
    """Replaces the private sources of a training mixture. It reads the same private rows only once.

    Arguments:
        stand_ins: the function that replaces them, or None to leave them as they are.

    Attributes:
        measurement: that function if it spends a privacy budget, and otherwise None.

    >>> from nashgossip.games import Space, Variable
    >>> space = Space((Variable("x", "real"),))
    >>> release = Release(lambda private: [Source(space.batch({"x": [private[0]["x"].mean()]}), 1.0)])
    >>> private = Source(space.batch({"x": [1.0, 2.0]}), 0.25, own=True)
    >>> received = Source(space.batch({"x": [7.0]}), 0.75)
    >>> [(rows["x"].tolist(), weight, own) for rows, weight, own in release.applied([private, received])]
    [([1.5], 0.25, True), ([7.0], 0.75, False)]
    """

    def __init__(self, stand_ins: StandIns | None = None) -> None:
        self._stand_ins = stand_ins
        self.measurement = stand_ins if isinstance(stand_ins, Measurement) else None
        self._newest: tuple[Sequence[Batch], list[Source]] = (), []

    @property
    def replaces_rows(self) -> bool:
        """Whether the generator gets stand-ins instead of the real rows."""
        return self._stand_ins is not None

    def applied(self, sources: list[Source]) -> list[Source]:
        """Returns the sources with stand-ins for the private ones, which take over their weight and the mark `own`.

        If the private rows are too few to have stand-ins, the received rows share the whole weight.
        """
        if self._stand_ins is None:
            return sources
        own = contributing([source for source in sources if source.own])
        received = [source for source in sources if not source.own]
        if not own:
            return received
        stand_ins = self._stand_ins_for([source.batch for source in own], self._stand_ins)
        if not stand_ins:
            return _with_total_weight(contributing(received), 1.0)
        # The last bits of the sum would show how missing values divide the private rows.
        weight = float(f"{math.fsum(source.weight for source in own):.12g}")
        return [source._replace(own=True) for source in _with_total_weight(stand_ins, weight)] + received

    def omissions(self, private: Sequence[Batch], label: str | None) -> Omissions | None:
        """Returns what the stand-ins lack of the private rows, or None if that is nothing. It spends no budget."""
        is_unspent = self.measurement is not None and not self.measurement.accountant.used
        if self._stand_ins is None or not private or is_unspent:
            return None
        from .omissions import omissions_of

        stand_ins = contributing(self._stand_ins_for(private, self._stand_ins))
        return omissions_of(private, [source.batch for source in stand_ins], label)

    def _stand_ins_for(self, private: Sequence[Batch], make: StandIns) -> list[Source]:
        known, stand_ins = self._newest
        is_known = len(known) == len(private) and all(map(is_, known, private, strict=True))
        if not is_known or self.measurement is not None:  # A measurement keeps its own, and records each use.
            stand_ins = make(private)
            self._newest = private, stand_ins
        return stand_ins


def _with_total_weight(sources: Sequence[Source], total: float) -> list[Source]:
    present = math.fsum(source.weight for source in sources)
    return [source._replace(weight=total * (source.weight / present)) for source in sources]
