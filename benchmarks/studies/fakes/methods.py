"""The players of each method. All honest players train the same kind of network."""

from dataclasses import replace
from functools import partial

from nashgossip.agents import LowRankMixtureModel
from nashgossip.games import Batch, Exchange, Gossip, Personal, PlayerSpec, Space

from .quota_relay import QuotaRelay
from .scenario import HONEST, HUB

MOVES = 12
"""The moves of the methods that send rows or generators. The shares are then within 5 % of their equilibrium."""

PARAMETER_MOVES = 60

CANDIDATES = (
    {"steps": 1, "batch": 256, "rate": 0.4},
    {"steps": 1, "batch": 256, "rate": 1.0, "horizon": 30},
    {"steps": 1, "batch": 256, "rate": 2.0, "horizon": 10},
    {"steps": 3, "batch": 128, "rate": 0.3, "horizon": 10},
    {"steps": 10, "rate": 0.1, "horizon": 5},
)
"""The settings of D-PSGD among which `study.py --tune` chooses."""

TUNED = {"d-psgd": 1, "robust d-psgd": 2}
"""The index of the candidate with the best validation accuracy."""

_AGGREGATIONS = {"d-psgd": "mean", "robust d-psgd": "geometric-median"}
_ROWS = 500
_INNER_ROWS = 50
"""The rows per message, and the rows that a fake sends to the hub, which would otherwise receive 250,000."""


def player_spec(method: str, player: int, rows: Batch, candidate: int | None = None) -> PlayerSpec:
    """Returns a player of a method. Fake players follow its protocol, but have misleading rows."""
    mixture = partial(new_mixture, rows.space)
    spec = PlayerSpec(model=mixture, space=rows.space, label="label", data=rows, samples=_ROWS, release="public")
    if method in _AGGREGATIONS:
        training = CANDIDATES[TUNED[method] if candidate is None else candidate]
        exchange = Exchange("d-psgd", {"aggregation": _AGGREGATIONS[method]}, **training)
        return replace(spec, exchange=exchange, personal=Personal("mlp", {"standardise": True}))

    is_inner = player > HUB
    if player in HONEST:
        spec = replace(spec, personal=Personal("mlp", {"steps": 400, "standardise": True}))
    if method == "flooding":  # Finer generators would not fit into its memory.
        return replace(spec, exchange=Exchange(method), model=partial(mixture, rows_per_cluster=150))
    if is_inner:
        spec = replace(spec, samples=_INNER_ROWS)
    if method == "relay":
        return replace(spec, exchange=Exchange(method))
    if is_inner:  # It receives nothing, so one fit and one message are enough.
        return replace(spec, model=partial(QuotaRelay, mixture), gossip=Gossip(every=None))
    if method == "quota relay" or player == HUB:  # The attacker has no reason to refit the rows of its fakes.
        spec = replace(spec, model=partial(QuotaRelay, mixture))
    return replace(spec, gossip=Gossip(balanced=method != "unbalanced game"))


def new_mixture(space: Space, rows_per_cluster: int = 75) -> LowRankMixtureModel:
    """Returns an untrained generator."""
    return LowRankMixtureModel(space, covariance="shared", rows_per_cluster=rows_per_cluster)


def sends_parameters(method: str) -> bool:
    """Returns whether a method averages the parameters of the networks."""
    return method in _AGGREGATIONS
