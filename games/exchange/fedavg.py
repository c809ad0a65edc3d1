"""The aggregation of federated averaging. `agents/exchange/parameters/federated.py` has its clients and its server."""

from dataclasses import dataclass
from typing import ClassVar, final

from ...topology._support.values.counts import require_number
from .aggregation import aggregate, require_aggregation
from .context import ExchangeContext, Vector


@final
@dataclass(frozen=True)
class FedAvg:
    """Federated averaging, in which a server averages the players' parameters, weighted by their numbers of rows.

    Arguments:
        fraction: the share of the players that the server samples for each round after the first. The other players
            neither train nor communicate, and keep the last global model that they received.
        aggregation: `mean`, or `geometric-median` as a defence against Byzantine players.

    Source: McMahan et al., *Communication-Efficient Learning of Deep Networks from Decentralized Data*, 2017.
    """

    fraction: float = 1.0
    aggregation: str = "mean"
    server: ClassVar[bool] = True

    def __post_init__(self) -> None:
        require_aggregation(self.aggregation)
        require_number("fraction is", self.fraction, above=0, most=1)

    def __call__(self, context: ExchangeContext) -> Vector:
        """Aggregates the received parameters. The global model stays unchanged if no sender has rows."""
        if not any(context.weights.values()):
            return context.own
        return aggregate(self.aggregation, [*context.received.values()], [*context.weights.values()], context.buffers)
