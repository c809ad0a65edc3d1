"""Pairwise averaging: randomised gossip, and AD-PSGD if the players take local steps."""

from collections.abc import Hashable, Mapping, Sequence
from copy import copy
from typing import Any, ClassVar, final

from .context import ExchangeContext, Vector
from .push_sum import PushSum


@final
class PairwiseAveraging:
    """Asynchronous averaging, in which a player and one random neighbour both take the mean of their parameters.

    The player sends half of its parameters with a request, and the neighbour answers with half of its own. Both then
    have (θ_i + θ_j) / 2. The weights α are not used.

    The papers assume that an exchange is atomic. Here it takes time, and no player is locked meanwhile. The halves
    therefore carry a weight y and travel as running totals, as in `PushSum`. All weights return to 1 after each
    exchange, unless exchanges overlap, or a message overtakes its request or is lost. In all cases, Σ_i y_i θ_i is
    conserved together with what is in transit, so players without local steps converge to their initial mean. The
    next message on an edge makes up for a lost one. Along a one-way edge, the receiver gets the half and does not
    answer. Unlike in AD-PSGD, a player averages after its local steps, and not while it computes them.

    Sources: Boyd, Ghosh, Prabhakar & Shah, *Randomized Gossip Algorithms*, 2006; Lian, Zhang, Zhang & Liu,
    *Asynchronous Decentralized Parallel Stochastic Gradient Descent*, 2018.
    """

    fan_out: ClassVar[int] = 1
    reciprocal: ClassVar[bool] = True
    skips_offline: ClassVar[bool] = True
    sends_vectors: ClassVar[bool] = True
    needs_full_precision: ClassVar[bool] = True

    def __init__(self) -> None:
        self._sums = PushSum()

    @property
    def gain(self) -> float:
        """The factor of the learning rate, 1 / y."""
        return self._sums.gain

    def __call__(self, context: ExchangeContext) -> Vector:
        """Adds the halves that have arrived."""
        return self._sums(context)

    def send(self, parameters: Vector, receivers: Sequence[Hashable]) -> Mapping[Hashable, tuple[Vector, float]]:
        """Gives a half to the partner, and returns the totals of their edge."""
        return self._sums.send(parameters, receivers)

    def state(self) -> dict[str, Any]:
        """Returns the weight and the totals."""
        return dict(vars(self._sums))

    def load(self, state: Mapping[str, Any]) -> None:
        """Restores a result of `state`."""
        vars(self._sums).update({name: copy(value) for name, value in state.items()})

    def __deepcopy__(self, memo: dict[int, Any]) -> PairwiseAveraging:
        # Each record copies the method. The copy can share the totals, which are replaced and never changed.
        other = PairwiseAveraging()
        other.load(self.state())
        return other
