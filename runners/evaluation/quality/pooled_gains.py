"""Measures each player's gain over training alone on the pooled held-out rows of all players.

Only the driver has access to the rows of all players.
"""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from typing import cast

from ....agents.metrics.gains import Gains
from ....agents.metrics.results import BaselineResult
from ....agents.metrics.scoring.comparison import class_variable, compare
from ....agents.metrics.scoring.generator_scores import joined_gains
from ....agents.metrics.scoring.pooled_rows import pooled_held_out
from ....agents.models.protocol import GenerativeModel, HasLogDensity, State, lift_budget
from ....agents.models.sampling import rows_over
from ....agents.parts import model_of
from ....games import Batch, Game, PlayerSpec
from ....games.checks.personal_scope import personal_variables
from ....games.model_traits import building_on_cpu


def with_pooled_gains(game: Game, results: Mapping[Hashable, BaselineResult]) -> dict[str, Gains]:
    """Returns each player's gains over training alone, extended by its gains on the held-out rows of all players.

    The driver (the main process) computes the added gains, so no real row reaches another player. For this, it rebuilds
    the models of each player from their states: the final model, and the baselines that were trained alone. A player
    with a test set gets no added gains, because the players already share the test set.
    """
    pool, gains = pooled_held_out(game) if results else [], {}
    for player, result in results.items():
        spec = game.specs.get(player)
        own = _extended(result, spec, pool)
        if result.generator is not None:
            own = joined_gains(own, _extended(result.generator, spec and replace(spec, personal=None), pool))
        gains[str(player)] = own
    return gains


def _extended(result: BaselineResult, spec: PlayerSpec | None, pool: list[Batch]) -> Gains:
    """Returns the gains of one model, with those on the pooled rows unless it has some on common rows already."""
    own = result.gains
    has_common_rows = any(gain.rows != "held_out" for gain in own.measured)
    if not pool or result.states is None or spec is None or has_common_rows:
        return own
    pooled = _on_pool(spec, result.states, result.noisy_state, pool)
    return Gains(own.measured + pooled.measured, own.note or pooled.note)


def _on_pool(spec: PlayerSpec, states: tuple[State, State], noisy_state: State | None, pool: list[Batch]) -> Gains:
    """Compares a player's final model and baseline on the pooled rows. A failure is recorded as a note, not raised."""
    if any(name not in spec.variables for name in pool[0].space.names):
        return Gains()
    try:
        with building_on_cpu():
            played, alone = scored_model(spec), scored_model(spec)
            noisy = None if noisy_state is None else model_of(spec)
        for model in (alone,) if spec.personal is None else (played, alone):
            lift_budget(model)
        for one, state in zip((played, alone, noisy), (*states, noisy_state), strict=True):
            if one is not None and state is not None:
                one.load(state)
        if spec.personal is not None:
            pool = scored_rows(played, pool)
        gains = compare(played, alone, pool, "pooled", scored_label(played, spec), noisy=noisy)
        if spec.personal is not None and gains.measured and not isinstance(played, HasLogDensity):
            return replace(gains, note=None)  # A classifier is not expected to have a log-density.
    except Exception as error:
        gains = Gains(note=f"the model raised {type(error).__name__}: {error}")
    return replace(gains, note=gains.note and f"on the held-out rows of all players, {gains.note}")


def scored_model(spec: PlayerSpec) -> GenerativeModel:
    """Returns a new model of the kind to which a player's gains refer: its personal model, or else its generator."""
    if spec.personal is None:
        return model_of(spec)
    from ....agents.personal.building import personal_model_of

    return cast("GenerativeModel", personal_model_of(spec, 0))


def scored_label(model: GenerativeModel, spec: PlayerSpec) -> str | None:
    """Returns the variable that a player's `scored_model` predicts, or None."""
    if spec.personal is None:
        return class_variable(model, spec)
    return personal_variables(spec)[1]


def scored_rows(model: GenerativeModel, parts: Sequence[Batch]) -> list[Batch]:
    """Restricts rows to the variables of a model."""
    return [rows for part in parts if (rows := rows_over(model.space, part))]
