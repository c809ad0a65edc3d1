"""The baseline in which players exchange parameters in place of synthetic data, among neighbours or by a server."""

from collections import Counter
from collections.abc import Callable, Hashable, Mapping
from typing import Any, Literal, TypeAlias, cast

import numpy as np
from numpy.typing import NDArray

from ...agents import HasParameters, Message, Player
from ...agents.models.protocol import Request

Exchange: TypeAlias = Literal["data", "parameters", "fedavg"]
"""What players give each other: synthetic rows as the game has it, their parameters, or these by way of a server."""


class ExchangeError(ValueError):
    """Models whose parameters cannot be averaged.

    Not `ModelError`: nothing has failed, the players can play with synthetic data.
    """


def average_parameters(
    players: Mapping[Hashable, Player],
    exchange: Exchange,
    number: int,
    on_delivery: Callable[[Hashable, Hashable, Message], None] | None,
) -> Mapping[str, int]:
    """Sets the parameters of every player to an average, all at one moment.

    Among neighbours θ_i ← Σ_j α_ij θ_j, with α_ii for its own. By a server θ_i ← Σ_j n_j θ_j / Σ_j n_j for all i,
    n_j private rows.

    Arguments:
        players: by name, in the order of the graph.
        exchange: `parameters` or `fedavg`.
        number: of the round.
        on_delivery: called with sender, listener and message for each listener that gets a player's parameters. The
            message holds rows that these parameters generate, from which an audit learns what was given away.

    Returns:
        How many parameters were `delivered`, and their `bytes`.

    Raises:
        ExchangeError: a model has no parameters to give, or others than the rest.

    Sources: Lian et al., *Can decentralized algorithms outperform centralized algorithms?*, 2017; McMahan et al.,
    *Communication-efficient learning of deep networks from decentralized data*, 2017.
    """
    parameters = parameters_of(players)
    sizes = {name: sum(values.nbytes for values in one.values()) for name, one in parameters.items()}
    weights: dict[Hashable, dict[Hashable, float]]  # player → whose parameters it gets → how much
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
    """Player → name → parameters, of the same names and shapes for all.

    Raises:
        ExchangeError: a model has no parameters to give, or others than the rest.
    """
    parameters: dict[Hashable, Mapping[str, NDArray[Any]]] = {}
    shapes: dict[str, tuple[int, ...]] | None = None
    for name, player in players.items():
        if not isinstance(player.model, HasParameters):
            raise ExchangeError(
                f"the parameters of player {name} cannot be averaged: {type(player.model).__name__} has no "
                "`get_parameters` and `set_parameters`; exponential families and models with networks have them, or "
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
