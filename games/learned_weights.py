"""The settings of the weighting rule `learned`."""

from dataclasses import dataclass

from ..topology._support.values.counts import require_count, require_number

NOT_PRIVATE = (
    "learned weights depend on the private rows, which a privacy budget does not cover; learn them in a personal model "
    "(model.personal.kind=same), or for an exponential family choose weights from its released statistics with "
    "nashgossip topology --optimise"
)


@dataclass(frozen=True)
class LearnedWeights:
    """A weighting rule by which a player chooses its row of α by cross-validation on its training rows.

    The player mixes its own rows with the received messages, and chooses the mixture that best predicts a left-out
    private row. The graph only determines the candidate neighbours. A player with fewer than two rows keeps the weights
    of the graph.

    Let φ be the statistics of a row, z_j their mean over the messages of neighbour j, and m₋ᵣ their mean over all
    training rows except row r. The player minimises the mean over r of

        ‖φ(x_r) − α_ii m₋ᵣ − Σ_j α_ij z_j‖²,

    plus penalties for message noise and for its own data returning through its neighbours. This needs no model training
    and no held-out rows. Exponential families use their sufficient statistics and the Fisher metric. Other models use a
    maximum mean discrepancy of first and second moments, which cannot distinguish senders with equal moments, and can
    miss a few extreme values.

    The rule fits the player's own density, so it rejects classes that the player lacks. No convergence rate is
    predicted for it. It cannot be combined with an echo, a defence, the engine `fleet` or a privacy budget.

    Arguments:
        neighbours: the largest number of incoming edges, or None to use all candidates. With a limit, the player pulls
            messages and tries all candidates in turn. In each move, the limit applies both to the number of messages
            that the player requests and to the number of neighbours that it trains on. A limit cannot be combined
            with a fan-out or a peer sampler.
        min_self_weight: the lower bound on α_ii, in (0, 1]. Messages partly repeat the receiver's own data, and
            cross-validation cannot detect this repetition. Without a bound, similar players would train on synthetic
            rows alone.

    Raises:
        ValueError: a value is outside its range.

    Related work: Zantedeschi, Bellet & Tommasi, *Fully decentralized joint learning of personalized models and
    collaboration graphs*, 2020, who learn the weights from the distances between parameters.
    """

    neighbours: int | None = None
    min_self_weight: float = 0.3

    def __post_init__(self) -> None:
        if self.neighbours is not None:
            require_count("`neighbours` is", self.neighbours)
        require_number("`min_self_weight` is", self.min_self_weight, above=0, most=1)
