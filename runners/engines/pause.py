"""The points between two events at which a run can wait, be inspected and be saved."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, final

from ...agents import State
from ...topology import GraphSequence
from ..network.settings import Network


@final
@dataclass(frozen=True, eq=False)
class Pause:
    """A run that waits. Its functions are valid until the engine is asked for its next item.

    A run can pause after each observation, at each whole unit of `Observation.time`, and before its last observation.
    These times do not depend on the caller, because a pause ends the batches in which networks are computed.

    Arguments:
        time, simulated_time: as for `Observation`.
        is_last: whether all moves are made, so that only the last observation remains.
        state: a function that returns the `Simulation.state()`, with all players and messages. Every engine that can
            pause continues from it, wherever its players are.
        player_state: a function that returns the `Player.state()` of one player.
    """

    time: float
    simulated_time: float | None
    is_last: bool
    state: Callable[[], dict[str, Any]]
    player_state: Callable[[Hashable], State]

    @staticmethod
    def of_state(
        state: dict[str, Any], players: Sequence[Hashable], simulated_time: float | None, *, is_last: bool = False
    ) -> Pause:
        """Returns the pause at a saved state, which needs no engine. `players` are those of its game."""
        states = dict(zip(players, state["players"], strict=False))  # A server follows the players.
        return Pause(state["progress"], simulated_time, is_last, lambda: state, states.__getitem__)


type Wanted = Callable[[Pause], bool]
"""Decides from the times of a pause whether the engine yields it. On Ray, all actors then wait for each other."""

type Resume = Mapping[str, Any] | Callable[[], Mapping[str, Any]]
"""A saved `Simulation.state()` to resume from, or a function that returns such a state.

Passing a function allows the memory of the state to be freed once the state is loaded.
"""


def saved_state(resume: Resume) -> Mapping[str, Any]:
    """Returns the state from which a run resumes."""
    return resume() if callable(resume) else resume


class Timing(NamedTuple):
    """The settings that decide when players move and messages arrive; see `Virtual`. The defaults give rounds.

    Arguments:
        timed: whether observations report the simulated time.
    """

    network: Network = Network(read_at="end")  # Nothing arrives during a round, so no message has to be held back.
    graphs: GraphSequence | None = None
    mode: Any = "asynchronous"
    deadline: float | None = None
    timed: bool = False
