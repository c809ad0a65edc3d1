"""Checks that a run must pass to count as converged, independent of the replay of its moves.

A replay agrees with whatever the engine did, even if no message was ever used. These checks therefore compare the
players with the game itself. Each check returns a tuple of objections. An objection is a `Finding`.
"""

from collections.abc import Hashable, Sequence
from itertools import compress

import numpy as np
from numpy.typing import NDArray

from ....agents.models.protocol import own_sources
from ....agents.models.seeding import seeded_call
from ....agents.parts import model_of
from ....games import FleetGame, Game, PlayerSpec, predict
from ....games.checks.rounding_warning import inflates_variances
from ....games.families.base import Array
from ....games.fleet.closed_form import FleetClosedForm
from ....games.game import specs_of
from ....games.model_traits import building_on_cpu
from ....games.theory.covariance import floor_limits
from ....games.theory.equilibrium import ClosedForm, root_mean_square, row_rms
from ....games.theory.message_noise import has_plain_noise, message_variances
from ....games.theory.noise_bounds import regret_bound, variance_bound
from ....games.training_weights import learned_weights
from ..monitor import average
from .evidence import Evidence, player_titles
from .findings import Finding

_ONE, _ALL = 3.0, 1.6
"""The factors by which the RMS error may exceed its noise bound in a run that counts as converged.

The first factor applies to a single player, and the second factor to all players together.

The test against a known noise floor accepts a factor of at most √(1.2² + 1), and the second factor is larger than that.
"""

_REGRET = 4.0
"""The factor by which the median regret of a player may exceed the bound on the regret that noise causes."""

APPROXIMATE = 0.1
"""The extra error that is tolerated, in addition to noise, if the equilibrium is known only approximately.

It is a fraction of the distance between the equilibrium and the model that a player learns by training alone.
"""


def refusals(run: Evidence) -> tuple[Finding, ...]:
    """Returns an objection to convergence if, in the run's last half, a player rejected every message it received."""
    if run.counts is None:
        return ()
    first, last = run.counts[run.half][0], run.counts[-1]
    accepted = last.received.get("accepted", 0) - first.received.get("accepted", 0)
    refused = (last.rejected > first.rejected) & (accepted == 0)
    if not refused.any():
        return ()
    players = list(compress(player_titles(run.game), refused))
    return (Finding("all messages rejected", players=players),)


def distances(run: Evidence) -> tuple[Finding, ...]:
    """Returns objections to convergence if players settled further from the equilibrium than noise explains."""
    game = run.game
    errors = run.late_errors
    if isinstance(game, FleetGame):
        return () if run.floors is not None or errors is None else _all_beyond_noise(errors[0], _fleet_bound(game))
    if any(spec.rule is not None for spec in game.specs.values()):
        return ()  # a weighting rule changes the equilibrium, whereas a defence should keep the honest weights
    if run.long_run:  # The noise floors were predicted before the run.
        if errors is None or run.floors is None:
            return (Finding("no test without long-run mean"),)
        return beyond_noise(player_titles(game), errors, run.floors, what="distance to the long-run mean")
    if errors is None:
        return mean_distances(run)
    if run.noise_has_died_out:
        return ()
    if run.closed_form is not None:
        return _of_one_family(run, run.closed_form, errors)
    if not game.tables:
        return ()  # the errors are those of class shares, which the caller checks
    if run.floors is not None:
        return beyond_noise(player_titles(game), errors, run.floors)
    floors = predict(game, "rounds").floors  # clocks and delays change a floor by well under a factor of 2
    return () if floors is None else beyond_noise(player_titles(game), errors, 2 * floors)


def noise_level(run: Evidence) -> float:
    """Returns the RMS error that noise explains: the predicted floor, else a bound on it, or 0 if neither is known."""
    if run.floor:
        return run.floor
    if run.errors is None or run.lost:
        return 0.0
    if isinstance(run.game, FleetGame):
        return _fleet_bound(run.game)
    if run.closed_form is not None:
        return float(np.sqrt(_family_bound(run, run.closed_form)[0].mean()))
    return 2 * (predict(run.game, "rounds").noise_floor_rms or 0.0) if run.game.tables else 0.0  # as in `distances`


def beyond_noise(
    players: Sequence[Hashable],
    errors: Array,
    noise: Array,
    slack: Array | float = 0.0,
    *,
    what: str = "distance to the equilibrium",
) -> tuple[Finding, ...]:
    """Returns an objection to convergence if the error of any player, or of all together, far exceeds its noise bound.

    Arguments:
        errors: each player's root mean square error over the last half of the run, `[N]`.
        noise: the largest root mean square error that noise explains, `[N]`.
        slack: the additional error that is allowed, `[N]`.
        what: the name of the error in the objection.
    """
    slack = slack + np.zeros_like(errors)
    # A player that receives nothing has no noise, but may keep a small part of its initial error.
    far = errors > np.maximum(_ONE * noise, row_rms(noise)) + slack
    if far.any():
        return _far_players(what, players, far, errors, noise)
    return _all_beyond_noise(root_mean_square(errors), root_mean_square(noise), root_mean_square(slack), what)


def _far_players(
    metric: str, players: Sequence[Hashable], far: NDArray[np.bool_], values: Array, bounds: Array, unit: str = ""
) -> tuple[Finding]:
    """Returns an objection that names the `far` players, and the one with the largest value among them."""
    worst = int(np.argmax(np.where(far, values, 0.0)))
    finding = Finding(
        "players beyond noise",
        metric=metric,
        players=list(compress(players, far)),
        worst=players[worst],
        value=values[worst],
        unit=unit,
        bound=bounds[worst],
    )
    return (finding,)


def _all_beyond_noise(
    error: float, noise: float, slack: float = 0.0, what: str = "distance to the equilibrium"
) -> tuple[Finding, ...]:
    if error <= _ALL * noise + slack:
        return ()
    return (Finding("all beyond noise", metric=what, error=error, bound=noise),)


def _of_one_family(run: Evidence, closed_form: ClosedForm, errors: Array) -> tuple[Finding, ...]:
    """Returns objections to convergence if regrets or errors exceed their noise bounds.

    This check is for games whose equilibrium has a closed form.
    """
    game: Game = run.game
    specs = specs_of(game)
    family, at = closed_form.family, closed_form.equilibrium
    if any(s.rounded and inflates_variances(family, mu, s.gossip.encoding) for s, mu in zip(specs, at, strict=True)):
        return (Finding("rounding inflates variances"),)
    variances, (bound, partial) = family.variance(at), _family_bound(run, closed_form)
    noise = np.sqrt(bound.mean(axis=1))
    if closed_form.limit is not None or closed_form.verifiers or any(spec.commons for spec in specs):
        return beyond_noise(player_titles(game), errors, noise, APPROXIMATE * row_rms(closed_form.anchors - at))
    objections = _regrets(run, regret_bound(closed_form.listening, bound, variances))
    objections += beyond_noise(player_titles(game), errors, noise)
    if objections or run.exact or partial:
        return objections
    # These limits are tighter, but apply only to the error of all players together.
    limits = floor_limits(run.declared or game)
    return () if limits is None else _all_beyond_noise(root_mean_square(errors), limits[1])


def _family_bound(run: Evidence, closed_form: ClosedForm) -> tuple[Array, bool]:
    """Returns an upper bound on the variance that noise causes, `[N, d]`, and whether parts of messages are dropped."""
    game: Game = run.game
    specs, family = specs_of(game), closed_form.family
    samples = np.array([spec.samples for spec in specs], np.float64)
    budget = min(spec.gossip.keeps.budget or np.inf for spec in specs)
    rows = np.minimum(samples, budget) * _least_passed(run)
    noise, partial = family.variance(closed_form.equilibrium) / rows[:, None], rows < samples
    # A subset of a stratified message is not stratified, and a player with a row budget keeps only subsets.
    if not has_plain_noise(game):
        partial |= budget < np.inf
        noise = message_variances(game, closed_form) + noise * partial[:, None]
    # In this limit all rows are pooled, so the noise of one message is an upper bound.
    if closed_form.limit is not None:
        return noise, bool(partial.any())
    streams = np.array([np.inf if spec.stream is None else spec.stream.rows for spec in specs])
    drawn = family.variance(closed_form.anchors) * (closed_form.self_weights**2 / streams)[:, None]
    return variance_bound(closed_form.listening, noise, drawn), bool(partial.any())


def _least_passed(run: Evidence) -> float:
    """Returns the smallest share of its received rows that any player's verifier accepted.

    Verifiers that accepted no rows are left out. The result is 1 if no verifier remains.
    """
    received = {} if run.counts is None else run.counts[-1].received
    if "passed" not in received:
        return 1.0
    passed = received["passed"]
    return float((passed / np.maximum(passed + received["failed"], 1))[passed > 0].min(initial=1.0))


def _regrets(run: Evidence, bound: Array) -> tuple[Finding, ...]:
    if run.regrets is None:
        return ()
    # Use the median, because one message on the boundary of a family makes a regret infinite.
    half = run.regrets[run.half]
    regrets = np.median(np.array(half[:: -(-len(half) // _MOST_RECORDS)]), axis=0)
    far = (regrets > np.maximum(_REGRET * bound, bound.mean())) & np.isfinite(regrets)
    return _far_players("regret", player_titles(run.game), far, regrets, bound, " nats") if far.any() else ()


_MOST_RECORDS = 128
"""The maximum number of records over which the median regret is computed."""


def _fleet_bound(game: FleetGame) -> float:
    """Returns an upper bound on the RMS error that noise causes in a `FleetGame`."""
    return float(np.sqrt(variance_bound(game.listening, FleetClosedForm(game).variances()[:, None]).mean()))


def mean_distances(run: Evidence, what: str = "mean distance to the equilibrium") -> tuple[Finding, ...]:
    """Returns objections to convergence if the late mean of the models is far from the equilibrium of the graph.

    The check needs no common exponential family, and `what` names the distance in the objection.

    The models must expose mean parameters, which are compared with the equilibrium μ* = (I − W)⁻¹ D μ̂. Here W holds
    the weights of the neighbours, D holds the self-weights, and μ̂ holds the mean parameters that each model learns
    from its private rows alone. The equation is valid for the means of any statistics that all models fit. The noise is
    estimated from the fluctuations during the run.
    """
    game: Game = run.game
    if run.means is None:
        return ()
    means = run.means[run.half]
    level = average(means)
    own, listening = learned_weights(game)
    alone = [
        _trained_alone(spec) if weight > 0 else np.zeros(level.shape[1])
        for spec, weight in zip(specs_of(game), own, strict=True)
    ]
    if not own.any() or any(mean is None or mean.shape != level.shape[1:] for mean in alone):
        return (Finding("no test without equilibrium"),)
    anchors = np.array(alone)
    at = np.linalg.solve(np.eye(len(own)) - listening, own[:, None] * anchors)
    noise = np.sqrt(average(((mu - level) ** 2).mean(axis=1) for mu in means))
    slack = APPROXIMATE * row_rms(anchors - at) * (own > 0)
    return beyond_noise(player_titles(game), row_rms(level - at), noise, slack, what=what)


_MOST_STEPS, _STILL = 200, 1e-3
"""The two stopping criteria of `_trained_alone`.

The first value is the maximum number of training steps. The second value is the relative change of the parameters at
which training stops early.
"""


def _trained_alone(spec: PlayerSpec) -> Array | None:
    """Trains a new model on a player's private rows alone, and returns its mean parameters, or None if unavailable."""
    if spec.model is None and spec.family is not None:
        return spec.private_mean()
    if not spec.parts or spec.private is not None:
        return None
    with building_on_cpu():
        model = model_of(spec)
    rng, path = np.random.default_rng(0), list[Array]()
    for _ in range(_MOST_STEPS):
        with seeded_call(model, rng):
            model.learn(own_sources(spec.parts, 1.0), rng)
        if (mean := getattr(model, "mean_parameters", None)) is None:
            return None
        path.append(np.array(mean, np.float64))
        if len(path) > 1 and np.linalg.norm(path[-1] - path[-2]) <= _STILL * np.linalg.norm(path[-1] - path[0]):
            break
    return path[-1]
