"""How far hostile players, privacy and verifiers move the equilibrium."""

from collections.abc import Collection, Hashable, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...topology import influence
from ..adversaries import Attack, Defence, Flooder, FreeRider, Liar, Mute, Near, Poisoner, clipped
from ..families.base import Array, ExponentialFamily
from ..game import Game
from ..player_spec import PlayerSpec
from ..privacy import clipped_mean, release_noise, row_bound
from .collapse import location_statistics
from .equilibrium import ClosedForm, NoClosedFormError, rms, row_rms

# --- hostile players --------------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class Poisoned:
    """Where a game with hostile players comes to rest, beside the equilibrium of the same game with honest ones alone.

    Arguments:
        equilibrium: μ, `[N, d]`; of hostile players it is what they know, not what they send.
        shift: μ − μ*, `[N, d]`, μ* the equilibrium if all were honest.
        honest: whether each player is, `[N]`.
    """

    equilibrium: Array
    shift: Array
    honest: NDArray[np.bool_]

    @property
    def errors(self) -> Array:
        """Root mean square over the statistics of the shift of each player: `[N]`."""
        return row_rms(self.shift)

    @property
    def honest_rms(self) -> float:
        """The same over all honest players together."""
        return float(np.sqrt((self.errors[self.honest] ** 2).mean()))


def predict_poisoned(game: Game, shares: Array | None = None) -> Poisoned:
    """Where a game of one exponential family comes to rest with the conducts and defences of its players.

    The means over time of what honest players know, that is: the noise of sampling comes on top, as without poison.
    What is known of a conduct: a shift by b has bias b where statistics are linear in the values (`gaussian`,
    `poisson`, `exponential`), and sends (1 − p) μ + p φ of bits and categories; a collapse has no bias, only more
    noise; a constant free rider, and a liar that is `ahead` or `behind`, sends its start; one that copies, the mean of
    those it hears; one that is mute or invalid is as good as not there; a flooder is honest.

    Arguments:
        shares: what listeners with a defence learned from on average, `[N, N]`, row i the listener, α_ii on the
            diagonal, rows sum to 1; for a defence that compares. Bounds on shares alone are known without.

    Raises:
        NoClosedFormError: see `ClosedForm.of`; a conduct that is not linear in mean parameters (labels flipped, falling
            silent later, a shift that bounds cut off) or not one of ours; or a defence that compares, and no `shares`.
    """
    closed_form = ClosedForm.of(game)
    w = closed_form.listening if isinstance(closed_form.listening, np.ndarray) else closed_form.listening.toarray()
    players = game.players
    conducts = [game.specs[player].conduct for player in players]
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
            raise NoClosedFormError(f"what player {players[k]} says by an attack of its own is not known before")
    if copiers:
        answers, bias = _with_copiers(w, conducts, copiers, answers, bias)
    mu = poisoned_equilibrium(listening, own, closed_form.anchors, bias, answers)
    return Poisoned(mu, mu - closed_form.equilibrium, honest_players(game.specs, players))


def poisoned_equilibrium(
    listening: Array, self_weights: Array, anchors: Array, bias: Array, answers: Array | None = None
) -> Array:
    """The fixed point of players that learn from what is sent, not from what is known: μ = D μ̂ + W s, s = K μ + b.

    Of a poisoner whose sent mean parameters have the constant bias b_k, K is the identity, and

        μ − μ* = (I − W)⁻¹ W b,

    row i of which is Σ_k c_ik b_k, with c = (I − W)⁻¹ W the listening that reaches i from k over all paths: the
    influence of data is B = (I − W)⁻¹ D, so c_ik = (B_ik − δ_ik D_kk) / D_kk wherever D_kk > 0. A player whose own
    weight is small is heard far more than its data are. In general μ = (I − W K)⁻¹ (D μ̂ + W b).

    Arguments:
        listening: W, `[N, N]`.
        self_weights: the diagonal of D, `[N]`; it and the row sums of W make 1.
        anchors: μ̂, `[N, d]`.
        bias: b, `[N, d]`; 0 for honest players.
        answers: K, `[N, N]`, whose mean parameters a player sends; None if each sends its own.

    Returns:
        μ, `[N, d]`.

    Raises:
        NoClosedFormError: I − W K is singular: neither real data nor a constant reaches some player. Or K
            amplifies so much that play runs away from the fixed point, whatever the step size.

    Source: the best response and its equilibrium are those of Schlesinger & Flach, *Game-theoretic distributed
    learning of generative models*, 2025; what is sent in place of the model enters it as stubborn agents do in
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
        raise NoClosedFormError("neither real data nor anything constant reaches somebody: the game drifts")
    # Row sums bound the eigenvalues, so these are computed only where some player amplifies.
    if np.abs(heard).sum(axis=1).max() > 1 + 1e-9 and np.linalg.eigvals(heard).real.max() > 1:
        raise NoClosedFormError("what players send amplifies their errors: the game runs away from its fixed point")
    return np.asarray(mu, np.float64)


def honest_players(specs: Mapping[Any, PlayerSpec], players: Iterable[Hashable]) -> NDArray[np.bool_]:
    """Whether each of the players is honest: `[N]`."""
    return np.array([specs[player].conduct is None for player in players], bool)


def _effective_weights(game: Game, listening: Array, own: Array) -> tuple[Array, Array]:
    """W and D after silent players have left their weight to the others, and defences have clipped the shares."""
    listening = np.where([_silent(game.specs[player].conduct) for player in game.players], 0.0, listening)
    total = own + listening.sum(axis=1)
    if not (total > 0).all():
        raise NoClosedFormError("a player without data hears nobody: it stays where it starts")
    listening, own = listening / total[:, None], own / total
    for i, player in enumerate(game.players):
        defence = game.specs[player].weighting
        if defence is None:
            continue
        if not isinstance(defence, Defence) or defence.compares:
            raise NoClosedFormError(f"what player {player} leaves out or trusts depends on play; give its shares")
        heard = listening[i] > 0
        if defence.clip is not None and heard.any():
            own[i], listening[i, heard] = clipped(float(own[i]), listening[i, heard], defence.clip)
    return listening, own


def _silent(conduct: Attack | None) -> bool:
    if isinstance(conduct, Mute) and conduct.after:
        raise NoClosedFormError("a player falls silent later: what it said last is not known before")
    return isinstance(conduct, Mute) or (isinstance(conduct, Liar) and conduct.how == "invalid")


def _poison_map(conduct: Poisoner, family: ExponentialFamily) -> tuple[float, Array]:
    """κ and b of a poisoner that sends κ μ + b."""
    if conduct.how == "collapse":
        return 1.0, np.zeros(family.size)
    variables = list(family.space)
    kinds = {variable.kind for variable in variables}
    if conduct.how == "flip" or len(kinds) > 1:
        raise NoClosedFormError(f"what a poisoner sends by {conduct.how} is not linear in the mean parameters it knows")
    if kinds <= {"binary", "categorical"}:
        share = min(abs(conduct.by), 1.0)
        end = [0 if (v.kind == "categorical") == (conduct.by > 0) else (v.categories or 2) - 1 for v in variables]
        row = {v.name: np.full((1, *v.shape), e, v.dtype) for v, e in zip(variables, end, strict=True)}
        return 1.0 - share, share * family.mean_statistics(family.space.batch(row))
    by = float(round(conduct.by)) if kinds == {"count"} else conduct.by
    bounded = any(v.kind == "count" or v.low is not None for v in variables)
    if family.name not in ("gaussian", "poisson", "exponential") or (bounded and by < 0):
        raise NoClosedFormError(f"a shift by {by} of family {family.name} is not a constant bias of what is sent")
    near, far = (
        family.mean_statistics(family.space.batch({v.name: np.full((1, *v.shape), c, v.dtype) for v in variables}))
        for c in (1, 1 + abs(by))
    )
    return 1.0, (far - near) * np.sign(by)


def _with_copiers(
    listening: Array, conducts: list[Attack | None], copiers: list[int], answers: Array, bias: Array
) -> tuple[Array, Array]:
    """K and b with players that pass on what they hear, each neighbour that speaks as often as any other."""
    passed = np.zeros_like(answers)
    for k in copiers:
        speaks = np.array([w > 0 and not _silent(c) for w, c in zip(listening[k], conducts, strict=True)])
        if not speaks.any():
            raise NoClosedFormError("one that copies hears nobody: it never speaks")
        passed[k] = speaks / speaks.sum()
    try:
        through = np.linalg.inv(np.eye(len(passed)) - passed)
    except np.linalg.LinAlgError:
        raise NoClosedFormError("some who copy hear each other alone: what they pass on has no origin") from None
    return through @ answers, through @ bias


# --- privacy ----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class PrivacyCost:
    """How far the equilibrium with privacy is from the one without, over the statistics of each player.

    Arguments:
        noise: standard deviation that the noise of all releases makes, root mean square over statistics: `[N]`.
        bias: shift because rows are clipped, `[N, d]`; None where rows are clipped that are not known here, or
            that have no finite mean.
        shift: μ* − μ* without privacy, of the releases that there are, `[N, d]`; None where rows are not known here, or
            have no finite mean.
    """

    noise: Array
    bias: Array | None
    shift: Array | None

    @property
    def predicted(self) -> Array | None:
        """Root mean square that is expected of the shift of each player, `[N]`; None where the bias is not known."""
        if self.bias is None:
            return None
        return np.asarray(np.sqrt(self.noise**2 + (self.bias**2).mean(axis=1)), np.float64)

    @property
    def measured(self) -> Array | None:
        """Root mean square over statistics of `shift`, `[N]`; None where that is not known."""
        return None if self.shift is None else row_rms(self.shift)

    @property
    def predicted_rms(self) -> float | None:
        """Root mean square of `predicted` over all players; None where it is not known."""
        return rms(self.predicted)

    @property
    def measured_rms(self) -> float | None:
        """Root mean square of `measured` over all players; None where it is not known."""
        return rms(self.measured)


def predict_privacy(game: Game) -> PrivacyCost:
    """The utility cost of privacy in closed form: what the releases of all players do to the equilibrium of each.

    The equilibrium is linear in the releases, μ* = B μ̂ with the influence B, so that before they are projected

        E‖μ*_i − μ*_i without privacy‖² / d = Σ_j (B_ij s_j σ_j C_j / n_j)² + ‖Σ_j B_ij s_j b_j‖² / d,

    with s_j = n_j / (n_j + λ_j) of smoothing and b_j what clipping does to the mean of j. A release outside the set of
    mean parameters is drawn back into it, mostly towards the truth, so that where the noise is wide the measured cost
    is less.

    Arguments:
        game: of players of one exponential family; those without privacy release their statistics as they are.

    Raises:
        NoClosedFormError: see `ClosedForm.of`.
    """
    closed_form, shares = ClosedForm.of(game), influence(game.graph)
    noise = np.zeros(len(shares))
    bias, shift = np.zeros((2, *closed_form.anchors.shape))  # of each player's own release; NaN where not known
    for j, player in enumerate(game.players):
        spec = game.specs[player]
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
    """B times the players' own shifts, `[N, d]`; None if the square of any of them is not finite."""
    with np.errstate(over="ignore"):
        return shares @ own if np.isfinite((own**2).sum(axis=1)).all() else None


# --- verifiers --------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, eq=False)
class Curation:
    """How much nearer verifiers bring players to what their users want; negative where they lead away.

    Distances are those of `wanted_distances`.

    Arguments:
        distance: of each player without any verifier, `[N]`.
        nearer: what the verifier of j alone does for player i, `[N, N]`; row i is the one that is led.
        together: what all of them do, `[N]`.
    """

    distance: Array
    nearer: Array
    together: Array


def predict_curation(game: Game) -> Curation:
    """Compares the equilibria with all verifiers, with each alone, and with none.

    A verifier shifts what its player takes from others towards a point, and that travels on as the player's own data
    do, by the influence matrix B. So where all pull equally hard, some to one side and some to the opposite one, a
    player is led to its own side exactly if more than half of its model comes from players of that side.

    Arguments:
        game: players of one exponential family with verifiers that prefer rows `near` a point.

    Raises:
        NoClosedFormError: other players or verifiers, or no verifier at all.

    Source: Wei, Zhang & Zhang, 2026 (arXiv 2605.29267), for the question.
    """
    judging = [player for player in game.players if game.specs[player].verifier is not None]
    distance = wanted_distances(game, equilibrium_with(game, ()))
    nearer = np.zeros((len(distance), len(distance)))
    for k, player in enumerate(game.players):
        if player in judging:
            nearer[:, k] = distance - wanted_distances(game, equilibrium_with(game, (player,)))
    return Curation(distance, nearer, distance - wanted_distances(game, equilibrium_with(game, judging)))


def equilibrium_with(game: Game, judging: Collection[Hashable]) -> Array:
    """μ* if only some players use their verifiers: `[N, d]`."""
    specs = {p: spec if p in judging else replace(spec, verifier=None) for p, spec in game.specs.items()}
    return ClosedForm.of(Game(game.graph, specs, anchored=game.anchored)).equilibrium


def wanted_distances(game: Game, means: Array) -> Array:
    """Root mean square between a player's means and the point of its verifier: `[N]`, NaN of those without one.

    Arguments:
        means: mean parameters of all players, `[N, d]`.

    Raises:
        NoClosedFormError: no player has a verifier that prefers rows near a point.
    """
    verifiers = [game.specs[player].verifier for player in game.players]
    points = [v.score.point if v is not None and isinstance(v.score, Near) else np.nan for v in verifiers]
    family = game.specs[game.players[0]].family
    if family is None or np.isnan(points).all():
        raise NoClosedFormError("no player has a verifier that prefers rows near a point")
    return row_rms(means[:, : location_statistics(family)] - np.array(points)[:, None])
