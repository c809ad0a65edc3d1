"""Baselines in which players exchange parameters instead of synthetic data: neighbour averaging and FedAvg."""

from collections import Counter
from collections.abc import Callable, Hashable, Mapping
from typing import Any, Literal, TypeAlias, cast

import numpy as np
from numpy.typing import NDArray

from ....agents import HasParameters, Message, Player
from ....agents.models.protocol import Request

Exchange: TypeAlias = Literal["data", "parameters", "fedavg"]
"""What players exchange, which is synthetic rows or model parameters.

With `data`, players exchange synthetic rows. With `parameters`, neighbours average their parameters. With `fedavg`, a
server averages the parameters of all players.
"""


class ExchangeError(ValueError):
    """The parameters of the players' models cannot be averaged.

    Unlike `ModelError`, this does not mean that a model failed. The players can still exchange synthetic data.
    """


def average_parameters(
    players: Mapping[Hashable, Player],
    exchange: Exchange,
    number: int,
    on_delivery: Callable[[Hashable, Hashable, Message], None] | None,
) -> Mapping[str, int]:
    """Replaces the parameters of all players simultaneously with a weighted average.

    Neighbour averaging sets θ_i ← Σ_j α_ij θ_j, where the sum includes the player itself with weight α_ii. FedAvg sets
    θ_i ← Σ_j n_j θ_j / Σ_j n_j for all i, where n_j is the number of private rows of player j.

    Arguments:
        players: the players by name, in the order of the graph.
        exchange: `parameters` or `fedavg`.
        number: the number of the round.
        on_delivery: a callback that is called once for each player that receives another player's parameters. Its
            arguments are the sender, the receiver and a message. The message holds rows that the sender's model
            generated, so that a privacy audit can measure what the parameters leak.

    Returns:
        A mapping in which `delivered` is the number of parameter sets that were sent, and `bytes` is their total size.

    Raises:
        ExchangeError: a model does not expose its parameters, or their names or shapes differ between players.

    Sources: Lian et al., *Can decentralized algorithms outperform centralized algorithms?*, 2017; McMahan et al.,
    *Communication-efficient learning of deep networks from decentralized data*, 2017.
    """
    parameters = parameters_of(players)
    sizes = {name: sum(values.nbytes for values in one.values()) for name, one in parameters.items()}
    weights: dict[Hashable, dict[Hashable, float]]  # receiver → sender → aggregation weight
    if exchange == "fedavg":
        rows = {name: float(sum(map(len, player.data))) for name, player in players.items()}
        weights = dict.fromkeys(players, rows)
    else:
        weights = {
            name: {name: player.self_weight, **{j: neighbour.alpha for j, neighbour in player.neighbours.items()}}
            for name, player in players.items()
        }
    if on_delivery is not None:
        for name, player in players.items():
            request = Request(name, number, player.model, "generate", player.spec.samples, player.streams["generate"])
            message = Message.of(request.answer(), sender=name, sequence=number)
            for listener in players:
                if listener != name and name in weights[listener]:
                    on_delivery(name, listener, message)
    counts = Counter[str]()
    for name, player in players.items():
        shares, total, keys = weights[name], sum(weights[name].values()), parameters[name]
        cast("HasParameters", player.model).set_parameters(
            {key: np.sum([w / total * parameters[j][key] for j, w in shares.items()], axis=0) for key in keys}
        )
        player.ready = True
        sent = [name, name] if exchange == "fedavg" else [j for j in shares if j != name]  # to the server, and back
        counts.update(delivered=len(sent), bytes=sum(sizes[j] for j in sent))
    return counts


def parameters_of(players: Mapping[Hashable, Player]) -> dict[Hashable, Mapping[str, NDArray[Any]]]:
    """Returns the named parameter arrays of each player, and checks that all have the same names and shapes.

    Raises:
        ExchangeError: a model does not expose its parameters, or their names or shapes differ between players.
    """
    parameters: dict[Hashable, Mapping[str, NDArray[Any]]] = {}
    shapes: dict[str, tuple[int, ...]] | None = None
    for name, player in players.items():
        if not isinstance(player.model, HasParameters):
            raise ExchangeError(
                f"the parameters of player {name} cannot be averaged: {type(player.model).__name__} has no "
                "`get_parameters` and `set_parameters`; exponential families and neural models have them, or "
                "set play.exchange=data"
            )
        parameters[name] = {key: np.asarray(values) for key, values in player.model.get_parameters().items()}
        own = {key: values.shape for key, values in parameters[name].items()}
        shapes = shapes or own
        if own != shapes:
            raise ExchangeError(
                f"players {next(iter(players))} and {name} have models of different shapes, whose parameters cannot be "
                "averaged; give all players the same model, or set play.exchange=data"
            )
    return parameters
