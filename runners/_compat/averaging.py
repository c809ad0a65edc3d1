"""Resumes the checkpoints of released versions in which players averaged their parameters.

Such a checkpoint holds the averaged models, no messages and no server. Today a player has already trained and sent its
parameters for the next round, so that work is done when the checkpoint is loaded.
"""

from collections.abc import Callable, Mapping
from functools import wraps
from typing import Any


def loads_averaged_models(load: Callable[[Any, Mapping[str, Any]], None]) -> Callable[[Any, Mapping[str, Any]], None]:
    """Decorates `Simulation.load`, so that it accepts these checkpoints."""

    @wraps(load)
    def loading(simulation: Any, state: Mapping[str, Any]) -> None:
        nodes, saved = simulation._nodes, state.get("players") if isinstance(state, Mapping) else None
        of_rows = all(player.sends_rows for player in nodes.values())
        if of_rows or not isinstance(saved, list) or any("exchange" in one for one in saved):
            return load(simulation, state)
        fresh = simulation.state()
        players = [
            {
                **new,
                **old,
                **{key: new[key] for key in ("mailbox", "exchange")},
                "streams": new["streams"] | old["streams"],
            }
            for new, old in zip(fresh["players"], saved, strict=False)
        ]
        state = {**state, "players": players}
        if len(nodes) > len(players):
            state = _with_server(state, fresh)
        load(simulation, state)
        moves = max(player.moves for player in nodes.values())
        for player in nodes.values():
            player.moves = moves - 1  # The move is repeated, with nothing to merge.
        simulation._play([("move", list(nodes))])
        return None

    return loading


def _with_server(state: Mapping[str, Any], fresh: Mapping[str, Any]) -> dict[str, Any]:
    """Adds the server, as it is in the `fresh` state, to each list of a state that has an entry for every player."""
    server = len(state["players"])
    added: dict[str, Any] = {
        key: [*state[key], fresh[key][server]] for key in ("players", "pace", "wire", "turn") if key in state
    }
    if "queue" in state and "number" not in state:
        presence, (time, priority, *_) = state["presence"], state["queue"][-1]
        added["queue"] = [*state["queue"], [time, priority, len(state["queue"]), "move", [server, 0]]]
        added["presence"] = {**presence, "started": [*presence["started"], server], "epoch": [*presence["epoch"], 0]}
    return {**state, **added}
