"""How Byzantine (hostile) players, differential privacy and verifiers shift the equilibrium."""

from collections.abc import Collection, Hashable, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from ...topology import blend, influence
from ...topology._support.reprs import short_repr
from ...topology._support.values.arrays import Mask
from ..adversaries import Attack, Defence, Flooder, FreeRider, Liar, Mute, Near, Poisoner, clipped
from ..families.base import Array, ExponentialFamily
from ..game import Game, common_family, specs_of
from ..player_spec import PlayerSpec
from ..privacy import clipped_mean, release_noise, row_bound
from .equilibrium import ClosedForm, NoClosedFormError, rms, root_mean_square, row_rms
from .model_collapse.collapse import location_statistics

# --- hostile players --------------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class Poisoned:
    """The fixed point of a game with Byzantine players, compared with the equilibrium if all players were honest.

    Arguments:
        equilibrium: the mean parameters μ at the fixed point, `[N, d]`. For a Byzantine player they describe the
            player's model, not its messages.
        shift: μ − μ*, `[N, d]`, where μ* is the equilibrium if all players were honest.
        honest: whether each player is honest, `[N]`.
    """

    equilibrium: Array
    shift: Array
    honest: Mask

    __repr__ = short_repr

    @property
    def errors(self) -> Array:
        """Each player's equilibrium shift due to the attacks, as a root mean square over the statistics, `[N]`."""
        return row_rms(self.shift)

    @property
    def honest_rms(self) -> float:
        """The equilibrium shift that the attacks cause, as a root mean square over honest players and statistics."""
        return root_mean_square(self.errors[self.honest])


def predict_poisoned(game: Game, shares: Array | None = None) -> Poisoned:
    """Predicts the fixed point of a game of one exponential family under its players' attacks and defences.

    The result is the time average of the mean parameters. The actual parameters fluctuate around it because of sampling
    noise, as in an honest game. The attacks are modelled as follows:

    - A shift by b biases the messages by b if the statistics are linear in the values (`gaussian`, `poisson`,
      `exponential`). For binary and categorical variables, the attacker sends (1 − p) μ + p φ. Here p is the fraction
      of overwritten values, and φ is the statistics of the value that replaces them.
    - A collapse attack adds noise but no bias.
    - A free rider of the type `constant` sends its initial state, and so does a liar of the type `ahead` or `behind`.
    - A copying free rider sends the mean of its senders' messages.
    - A player counts as absent if it is mute or sends invalid messages. A flooder counts as honest.

    Arguments:
        shares: the average aggregation weights that the players used, `[N, N]`. Row i is the receiver, has α_ii on the
            diagonal and sums to 1. These weights are required for a defence that compares messages with private rows,
            but not for a defence that only clips weights.

    Raises:
        NoClosedFormError: see `ClosedForm.of`. It is also raised for a user-defined attack, for an attack that is not
            linear in the mean parameters (label flipping, becoming mute later, a shift that is truncated by bounds),
            and, if `shares` is missing, for a defence that compares messages.
    """
    closed_form = ClosedForm.of(game)
    w = closed_form.listening if isinstance(closed_form.listening, np.ndarray) else closed_form.listening.toarray()
    players = game.players
    conducts = [spec.conduct for spec in specs_of(game)]
    if shares is None:
        listening, own = _effective_weights(game, w, closed_form.self_weights)
    else:
        own = np.diag(shares).copy()
        listening = shares - np.diag(own)
    answers, bias = np.eye(len(players)), np.zeros_like(closed_form.anchors)
    copiers: list[int] = []
    for k, conduct in enumerate(conducts):
        if isinstance(conduct, Poisoner):
            answers[k, k], bias[k] = _poison_map(conduct, closed_form.family)
        elif isinstance(conduct, Liar | FreeRider):
            answers[k, k] = 0.0
            if isinstance(conduct, FreeRider) and conduct.how == "copy":
                copiers.append(k)
            else:
                bias[k] = closed_form.start[k]
        elif not isinstance(conduct, Flooder | Mute | None):
            raise NoClosedFormError(
                f"the messages of player {players[k]} cannot be predicted: its attack is user-defined"
            )
    if copiers:
        answers, bias = _with_copiers(w, conducts, copiers, answers, bias)
    mu = poisoned_equilibrium(listening, own, closed_form.anchors, bias, answers)
    return Poisoned(mu, mu - closed_form.equilibrium, honest_players(game.specs, players))


def poisoned_equilibrium(
    listening: Array, self_weights: Array, anchors: Array, bias: Array, answers: Array | None = None
) -> Array:
    """Returns the fixed point of μ = D μ̂ + W s, where the players send s = K μ + b instead of their own μ.

    If poisoners add a constant bias b_k to the mean parameters that they send, K is the identity, and the equilibrium
    shifts by

        μ − μ* = (I − W)⁻¹ W b.

    Row i of this shift is Σ_k c_ik b_k, where c = (I − W)⁻¹ W is the total weight of all paths from k to i. The
    influence matrix is B = (I − W)⁻¹ D, so c_ik = (B_ik − δ_ik D_kk) / D_kk if D_kk > 0. The messages of a player with
    a small self-weight therefore have far more influence than its data. In general, μ = (I − W K)⁻¹ (D μ̂ + W b).

    Arguments:
        listening: the matrix W of message weights, `[N, N]`.
        self_weights: the diagonal of D, `[N]`. Each entry and the matching row of W sum to 1.
        anchors: the mean statistics μ̂ of the private data, `[N, d]`.
        bias: the bias b of each player's messages, `[N, d]`. It is 0 for honest players.
        answers: the matrix K, `[N, N]`, whose row i gives the weight of each player's mean parameters in the messages
            of player i. None stands for the identity.

    Returns:
        The mean parameters μ at the fixed point, `[N, d]`.

    Raises:
        NoClosedFormError: I − W K is singular, because neither real data nor a constant message reaches some player, or
            K amplifies errors so much that play diverges for every step size.

    Source: the best response and its equilibrium are those of Schlesinger & Flach, *Game-theoretic distributed
    learning of generative models*, 2025; manipulated messages enter it as stubborn agents do in
    Acemoglu, Como, Fagnani & Ozdaglar, *Opinion fluctuations and disagreement in social networks*, 2013.

    >>> W, D = np.array([[0.0, 0.5], [0.5, 0.0]]), np.array([0.5, 0.5])
    >>> poisoned_equilibrium(W, D, np.zeros((2, 1)), np.array([[0.0], [3.0]])).round(6).tolist()
    [[2.0], [1.0]]
    """
    heard = listening if answers is None else listening @ answers
    constant = self_weights[:, None] * anchors + listening @ bias
    try:
        mu = np.linalg.solve(np.eye(len(heard)) - heard, constant)
    except np.linalg.LinAlgError:
        mu = np.full_like(constant, np.nan)
    if not np.isfinite(mu).all() or np.abs(mu - heard @ mu - constant).max() > 1e-6 * (1 + np.abs(constant).max()):
        raise NoClosedFormError("a player is reached by neither real data nor constant messages, so the game drifts")
    # Row sums bound the eigenvalues, so these are computed only where some player amplifies.
    if np.abs(heard).sum(axis=1).max() > 1 + 1e-9 and np.linalg.eigvals(heard).real.max() > 1:
        raise NoClosedFormError("the messages amplify the players' errors, so the game diverges from its fixed point")
    return np.asarray(mu, np.float64)


def fake_share_bound(G: Any, fakes: Collection[Hashable]) -> Array:
    """Returns the largest share of each model that fake players can control at the equilibrium, `[N]`.

    Let c_i = Σ_{j fake} α_ij be the weight of the attack edges into the honest player i. The bound is (I − W_H)⁻¹ c,
    where W_H holds the weights between honest players. It depends neither on the number of fakes, nor on their edges
    among themselves, nor on what they send. It is attained if they pass on nothing of honest players.

    Arguments:
        G: a graph with weights α.
        fakes: the players that the attacker controls. Their entries of the result are 1.

    Raises:
        GraphError: neither real data nor a fake player reaches some honest player.

    Source: this is the mass that personalised PageRank loses across a cut; see Andersen, Chung & Lang, *Local Graph
    Partitioning using PageRank Vectors*, 2006, and Alvisi et al., *SoK: The Evolution of Sybil Defense via Social
    Networks*, 2013.

    >>> import networkx as nx
    >>> from nashgossip.topology import attach_alpha
    >>> fake_share_bound(attach_alpha(nx.path_graph(3), self_weight=0.5), fakes=[2]).round(3).tolist()
    [0.143, 0.286, 1.0]
    """
    controlled = set(fakes)
    worst = G.copy()
    worst.add_edges_from(G.in_edges(controlled), alpha=0.0)
    worst.add_edges_from(((fake, fake) for fake in controlled), alpha=1.0)
    return blend(worst, [float(player in controlled) for player in G])


def honest_players(specs: Mapping[Any, PlayerSpec], players: Iterable[Hashable]) -> Mask:
    """Returns whether each of the players is honest, `[N]`."""
    return np.array([specs[player].conduct is None for player in players], bool)


def _effective_weights(game: Game, listening: Array, own: Array) -> tuple[Array, Array]:
    """Returns the message weights W and the self-weights that players use under the game's attacks and defences.

    If a sender delivers no valid messages, its weight is redistributed among the receiver's other sources. Defences
    then clip the weights.
    """
    listening = np.where([_silent(spec.conduct) for spec in specs_of(game)], 0.0, listening)
    total = own + listening.sum(axis=1)
    if not (total > 0).all():
        raise NoClosedFormError("a player without data receives no messages, so it keeps its initial state")
    listening, own = listening / total[:, None], own / total
    for i, player in enumerate(game.players):
        defence = game.specs[player].weighting
        if defence is None:
            continue
        if not isinstance(defence, Defence) or defence.compares:
            raise NoClosedFormError(
                f"the aggregation weights of player {player} depend on the messages; pass their averages as `shares`"
            )
        heard = listening[i] > 0
        if defence.clip is not None and heard.any():
            own[i], listening[i, heard] = clipped(float(own[i]), listening[i, heard], defence.clip)
    return listening, own


def _silent(conduct: Attack | None) -> bool:
    if isinstance(conduct, Mute) and conduct.after:
        raise NoClosedFormError("a player becomes mute during play, and its last message cannot be predicted")
    return isinstance(conduct, Mute) or (isinstance(conduct, Liar) and conduct.how == "invalid")


def _poison_map(conduct: Poisoner, family: ExponentialFamily) -> tuple[float, Array]:
    """Returns the factor κ and the offset b with which a poisoning attack turns mean parameters μ into κ μ + b."""
    if conduct.how == "collapse":
        return 1.0, np.zeros(family.size)
    variables = list(family.space)
    kinds = {variable.kind for variable in variables}
    if conduct.how == "flip" or len(kinds) > 1:
        raise NoClosedFormError(f"the poisoning attack {conduct.how} is not linear in the attacker's mean parameters")
    if kinds <= {"binary", "categorical"}:
        share = min(abs(conduct.by), 1.0)
        end = [0 if (v.kind == "categorical") == (conduct.by > 0) else (v.categories or 2) - 1 for v in variables]
        row = {v.name: np.full((1, *v.shape), e, v.dtype) for v, e in zip(variables, end, strict=True)}
        return 1.0 - share, share * family.mean_statistics(family.space.batch(row))
    by = float(round(conduct.by)) if kinds == {"count"} else conduct.by
    bound = variables[0].low if by < 0 else variables[0].high
    is_cut = bound is not None or (kinds == {"count"} and by < 0)
    if family.name not in ("gaussian", "poisson", "exponential") or is_cut:
        raise NoClosedFormError(f"a shift by {by} of family {family.name} is not a constant bias of the messages")
    return 1.0, np.full(family.size, by, np.float64)


def _with_copiers(
    listening: Array, conducts: list[Attack | None], copiers: list[int], answers: Array, bias: Array
) -> tuple[Array, Array]:
    """Updates a linear model of the players' messages to account for players that only forward messages.

    The model is s = K μ + b, where s holds the mean statistics of the messages and μ the players' mean parameters. The
    function takes K (`answers`) and b (`bias`), and returns their new values. Each of the `copiers` forwards the
    messages of all its active senders equally often.
    """
    passed = np.zeros_like(answers)
    for k in copiers:
        speaks = np.array([w > 0 and not _silent(c) for w, c in zip(listening[k], conducts, strict=True)])
        if not speaks.any():
            raise NoClosedFormError("a copying free rider receives no messages, so it never sends any")
        passed[k] = speaks / speaks.sum()
    try:
        through = np.linalg.inv(np.eye(len(passed)) - passed)
    except np.linalg.LinAlgError:
        raise NoClosedFormError("some copying free riders receive messages only from each other") from None
    return through @ answers, through @ bias


# --- privacy ----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class PrivacyCost:
    """The distance between each player's equilibrium with differential privacy and without it.

    Arguments:
        noise: the standard deviation that the privacy noise of all players causes in each player's equilibrium, as a
            root mean square over the statistics, `[N]`.
        bias: the equilibrium shift that is caused by clipping the rows, `[N, d]`. It is None if clipped rows are not
            available in this process or have no finite mean.
        shift: the equilibrium for the noisy statistics that were actually released, minus the equilibrium without
            privacy, `[N, d]`. It is None if rows are not available in this process or have no finite mean.
    """

    noise: Array
    bias: Array | None
    shift: Array | None

    @property
    def predicted(self) -> Array | None:
        """The expected root mean square shift that privacy causes in each player's equilibrium, `[N]`.

        It is None if `bias` is unknown.
        """
        if self.bias is None:
            return None
        return np.asarray(np.sqrt(self.noise**2 + (self.bias**2).mean(axis=1)), np.float64)

    @property
    def measured(self) -> Array | None:
        """The actual shift that privacy causes in each player's equilibrium, `[N]`; None if it is unknown.

        It is the root mean square of `shift` over the statistics.
        """
        return None if self.shift is None else row_rms(self.shift)

    @property
    def predicted_rms(self) -> float | None:
        """The predicted equilibrium shift due to privacy, as a root mean square over all players; None if unknown."""
        return rms(self.predicted)

    @property
    def measured_rms(self) -> float | None:
        """The actual equilibrium shift due to privacy, as a root mean square over all players; None if unknown."""
        return rms(self.measured)


def predict_privacy(game: Game) -> PrivacyCost:
    """Predicts the utility cost of differential privacy: how the players' noisy releases shift the equilibrium.

    The equilibrium is linear in the released statistics, μ* = B μ̂, where B is the influence matrix. If the projection
    of the releases is ignored, the expected squared shift of player i is

        E‖μ*_i − μ*_i without privacy‖² / d = Σ_j (B_ij s_j σ_j C_j / n_j)² + ‖Σ_j B_ij s_j b_j‖² / d,

    where s_j = n_j / (n_j + λ_j) is the shrinkage from smoothing and b_j is the clipping bias of player j's mean. A
    release outside the set of valid mean parameters is projected back into that set. The projection usually moves the
    release towards the true value. With large noise the measured cost is therefore below the prediction.

    Arguments:
        game: a game of one exponential family. Players without a privacy budget release their exact statistics.

    Raises:
        NoClosedFormError: see `ClosedForm.of`.
    """
    closed_form, shares = ClosedForm.of(game), influence(game.graph)
    noise = np.zeros(len(shares))
    bias, shift = np.zeros((2, *closed_form.anchors.shape))  # of each player's own release; NaN where not known
    for j, spec in enumerate(specs_of(game)):
        family, privacy = spec.family, spec.private
        if family is None or privacy is None:
            continue
        noise[j] = release_noise(family, spec.rows, privacy) * spec.rows / (spec.rows + spec.smoothing)
        clip = row_bound(family, privacy)
        clips = clip < family.bound(family.reference)
        if spec.summary is not None:  # the rows are elsewhere
            bias[j] = np.nan if clips else 0.0
            shift[j] = np.nan
            continue
        with np.errstate(over="ignore", invalid="ignore"):  # a single row can make the unclipped mean infinite
            shift[j] = closed_form.anchors[j] - replace(spec, privacy=None).private_mean()
            if clips:
                rows, scale = spec.parts[0], spec.rows / (spec.rows + spec.smoothing)
                bias[j] = scale * (clipped_mean(family, rows, clip) - family.mean_statistics(rows))
    return PrivacyCost(np.sqrt(shares**2 @ noise**2), _spread(shares, bias), _spread(shares, shift))


def _spread(shares: Array, own: Array) -> Array | None:
    """Returns how far the equilibrium shifts, `[N, d]`, if the private statistics shift by `own`.

    The result is `shares @ own`, where the influence matrix `shares` gives the weight of each player's data in each
    player's equilibrium. The result is None if the squares of `own` are not finite.
    """
    with np.errstate(over="ignore"):
        return shares @ own if np.isfinite((own**2).sum(axis=1)).all() else None


# --- verifiers --------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class Curation:
    """The effect of verifiers, measured by how much closer each player's model gets to the point that it prefers.

    The distances are computed by `wanted_distances`. A negative reduction means that the model moves away from the
    point.

    Arguments:
        distance: the distance of each player's model from its preferred point if no verifier is used, `[N]`.
        nearer: the reduction of the distance of player i (row) if only player j (column) uses its verifier, `[N, N]`.
        together: the reduction of each player's distance if all verifiers are used, `[N]`.
    """

    distance: Array
    nearer: Array
    together: Array


def predict_curation(game: Game) -> Curation:
    """Compares the equilibria with all verifiers, with each single verifier, and with none.

    A verifier shifts its player's received rows towards a point. This shift spreads through the influence matrix B, as
    the player's own data does. Suppose that all verifiers are equally strong and pull in one of two opposite
    directions. A player then moves in the direction of its own verifier if and only if players with that direction have
    more than half of the influence on its model.

    Arguments:
        game: a game of one exponential family. The game's verifiers must prefer rows `near` a point.

    Raises:
        NoClosedFormError: the game has other models, other verifiers or no verifier.

    Source: Wei, Zhang & Zhang, 2026 (arXiv 2605.29267), for the research question.
    """
    judging = [player for player in game.players if game.specs[player].verifier is not None]
    distance = wanted_distances(game, equilibrium_with(game, ()))
    nearer = np.zeros((len(distance), len(distance)))
    for k, player in enumerate(game.players):
        if player in judging:
            nearer[:, k] = distance - wanted_distances(game, equilibrium_with(game, (player,)))
    return Curation(distance, nearer, distance - wanted_distances(game, equilibrium_with(game, judging)))


def equilibrium_with(game: Game, judging: Collection[Hashable]) -> Array:
    """Returns the equilibrium μ*, `[N, d]`, that results if only the players in `judging` use their verifiers."""
    specs = {p: spec if p in judging else replace(spec, verifier=None) for p, spec in game.specs.items()}
    return ClosedForm.of(replace(game, specs=specs)).equilibrium


def wanted_distances(game: Game, means: Array) -> Array:
    """Returns the root mean square distance of each player's means from the point that its verifier prefers, `[N]`.

    The distance is NaN for a player without a verifier.

    Arguments:
        means: mean parameters of all players, `[N, d]`.

    Raises:
        NoClosedFormError: no player has a verifier that prefers rows near a point.
    """
    verifiers = [spec.verifier for spec in specs_of(game)]
    points = [v.score.point if v is not None and isinstance(v.score, Near) else np.nan for v in verifiers]
    family = common_family(game)
    if family is None or np.isnan(points).all():
        raise NoClosedFormError("no player has a verifier that prefers rows near a point")
    return row_rms(means[:, : location_statistics(family)] - np.array(points)[:, None])
