"""Converts between the separate states of a scheduler and its actors, and that of a simulation in one process."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from .....agents import Message
from .....topology._support.values.mappings import without
from ...local.transfers import with_payloads


def gathered(scheduler: Mapping[str, Any], workers: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
    """Returns the `Simulation.state()` that has all players and messages, given the state of each actor's `Worker`."""
    players: dict[int, tuple[Any, Any]] = {}
    contents: dict[tuple[int, ...], Sequence[Any]] = {}
    for worker in workers:
        players |= {position: (saved, log) for position, saved, log in worker["players"]}
        contents |= {tuple(key): content for _, keys, content in worker["messages"] for key in keys}
    saved, logs = zip(*(players[position] for position in range(len(players))), strict=True)
    state = with_payloads(without(scheduler, "actors"), lambda sender, receiver, handle: contents[tuple(handle[:3])])
    return state | {"players": list(saved), "heard": list(logs)}


def scattered(state: Mapping[str, Any], homes: Sequence[int]) -> tuple[dict[str, Any], dict[int, dict[str, Any]]]:
    """Divides the result of `gathered` into the state of the scheduler, and that of the `Worker` of each actor.

    `homes` holds the index of each player's actor.
    """
    workers: dict[int, dict[str, Any]] = {home: {"players": [], "messages": []} for home in homes}
    for position, (saved, log) in enumerate(zip(state["players"], state["heard"], strict=True)):
        workers[homes[position]]["players"].append([position, saved, log])
    serial = 0

    def handle_of(sender: int, receiver: int, content: Sequence[Any]) -> list[int]:
        nonlocal serial
        serial += 1
        key = [serial, 0, receiver]
        workers[homes[receiver]]["messages"].append([sender, [key], content])
        return [*key, Message.from_state(sender, content).nbytes]

    scheduler = with_payloads(without(state, "players", "heard"), handle_of)
    scheduler["actors"] = {"moves": [saved["moves"] for saved in state["players"]], "serial": serial}
    return scheduler, workers
