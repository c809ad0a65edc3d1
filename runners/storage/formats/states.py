"""Converts the states of players and models that earlier releases have stored."""

from collections.abc import Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....topology._support.values.mappings import only, without


def current_state(value: Any) -> Any:
    """Converts the states in a checkpoint or a stored model. Each kind of state is recognised by its keys."""
    if isinstance(value, list):
        return [current_state(inner) for inner in value]
    if not isinstance(value, dict):
        return value
    state = {key: current_state(inner) for key, inner in value.items()}
    if state.keys() >= {"parts", "simulation"}:  # a checkpoint of format 1
        state["play"] = state.pop("simulation")
    elif state.keys() == {"table", "steps"}:  # a joint table of format 1
        state["mean"] = state.pop("table")
    elif state.keys() == {"shares", "means", "covariances", "learned", "steps"}:
        state = {"mean": _gaussian_mean(state) if state["learned"] else None, "steps": state["steps"]}
    elif state.keys() == {"is_unscaled", "shift", "scale"}:  # In format 9, a module had one range for all channels.
        state |= {"ranges": [[state["is_unscaled"]]], "span": [0.0, 0.0]}
    elif state.keys() >= {"changes", "trainable", "losses"} and "adam" not in state:
        # Before format 11, the changes of a plain module held its optimiser, which only training needs.
        state["changes"] = [change for change in state["changes"] if change["path"] != ["_optimizer"]]
        state["adam"] = {"used": [], "values": np.empty(0)}
    elif state.keys() >= {"model", "mailbox", "streams", "moves"} and isinstance(state["model"], dict):
        state = _with_stages(state)
    return state


def _with_stages(player: dict[str, Any]) -> dict[str, Any]:
    """Converts the state of a player before format 12, whose model held the release and the rows to pass on."""
    model = player["model"]
    privacy = model.get("privacy")
    if isinstance(privacy, dict) and "released" in privacy:
        # The keys do not tell a user's model from a built-in one, so both places get it. Only its owner reads it.
        player = player | {"release": only(privacy, ("looked", "released"))}
        if "releaser" in privacy:  # It belonged to a wrapper around the generator.
            player["model"] = without(model, "privacy")
    if _has_rows_to_pass_on(model):  # They cannot be read without the variables, so the player responds again.
        player = player | {"new_parts": sorted({*player.get("new_parts", ()), "model"})}
    return player


def _has_rows_to_pass_on(model: Mapping[str, Any]) -> bool:
    if model.keys() == {"generator", "classifier"}:
        return any(map(_has_rows_to_pass_on, model.values()))
    return has_resampler(model) or has_pool(model)


def has_resampler(model: Mapping[str, Any]) -> bool:
    """Returns whether this is the state of trees that passed rows on, before format 12."""
    return "chain" in model and model.get("resampler") is not None


def has_pool(model: Mapping[str, Any]) -> bool:
    """Returns whether this is the state of a mixture that passed rows on, before format 12."""
    pool = model.get("pool")
    return "mixture" in model and isinstance(pool, Mapping) and pool.keys() >= {"rows", "shares"}


def _gaussian_mean(state: Mapping[str, Any]) -> NDArray[np.float64]:
    """Computes the mean parameters of a `ConditionalGaussian` of format 1 from its shares, means and covariances.

    The result concatenates the shares p(c), the weighted means p(c) m_c, and the second moments. The second moments are
    E x xᵀ if the classes share a covariance, and otherwise E 1{c = k} x xᵀ for each class k.
    """
    shares, means, covariances = (np.asarray(state[key]) for key in ("shares", "means", "covariances"))
    second = np.einsum("c,ca,cb->cab", shares, means, means)
    if len(covariances) == len(shares):
        second += shares[:, None, None] * covariances
    else:
        second = second.sum(axis=0) + covariances[0]
    return np.concatenate([shares, (shares[:, None] * means).ravel(), second.ravel()])
