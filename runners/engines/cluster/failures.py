"""The policy for actors that die and players that stall: restart them, set them aside, or end the run."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from time import perf_counter
from typing import NoReturn, final

from ....agents.actors.plan import Failure, Report
from .actors import ActorPool
from .errors import Lost, PlayerLostError, Rollback, StallError, StartError, named, reason_of


@final
class FailurePolicy:
    """Does what `Deployment.on_failure` says when an actor dies, and gives up players that do not move.

    Arguments:
        tell: notes an event in the journal.

    `away` are the actors that are not there and will be again, `skipped` those that never will. `aside` are the players
    that play no more, with the failure of their model, or None where their process died.
    """

    def __init__(self, pool: ActorPool, tell: Callable[..., None]) -> None:
        self.away: set[int] = set()
        self.skipped: set[int] = set()
        self.aside: dict[Hashable, Failure | None] = {}
        self._layout, self._pool, self._deployment, self._tell = pool.layout, pool, pool.layout.deployment, tell
        self._moved: dict[Hashable, tuple[int, float]] = {}  # player → its moves, and when they last rose

    def lost(self, error: Lost) -> bool:
        """A call of an actor was lost: whether to call again.

        Raises:
            Rollback: it is restarted, and rounds are taken back.
            PlayerLostError: the policy is to fail, or to skip in rounds, or it has died too often.
        """
        again = self.lost_at_restore(error)
        if again and self._layout.synchronous and self._deployment.on_failure == "restart":
            raise Rollback
        return again

    def lost_at_restore(self, error: Lost) -> bool:
        """As `lost`, but without `Rollback`: all actors are being taken back already."""
        players, policy = self._layout.players_of(error.index), self._deployment.on_failure
        if error.lives and policy != "restart":  # it is the same process that is called again
            return True
        if getattr(error.error, "actor_init_failed", False):
            raise PlayerLostError(
                f"the process of {named(players)} could not start again: {reason_of(error.error)}"
            ) from error.error
        stuck = policy == "skip" and self._layout.synchronous
        if policy == "fail" or stuck or (policy == "restart" and error.forever):
            often = f" for the last of {self._deployment.restarts + 1} times" if policy == "restart" else ""
            often = ", and rounds wait for everybody (on_failure restart brings it back)" if stuck else often
            raise PlayerLostError(
                f"the process of {named(players)} died{often}; if memory is short, play fewer players or smaller models"
            ) from error.error
        if policy == "skip":
            for player in players:
                self.aside.setdefault(player, None)
            self._pool.handles.pop(error.index, None)
            self.skipped.add(error.index)
            self._tell("aside", actor=error.index, players=[str(p) for p in players], cause="its process died")
            return False
        if error.index not in self.away:
            self.away.add(error.index)
            self._tell("away", actor=error.index, players=[str(p) for p in players], cause=str(error.error))
        return True

    def lost_at_start(self, error: Lost) -> bool:
        """As `lost`, while actors start; raises StartError if the actor will not be restarted."""
        if error.forever or (self._deployment.on_failure != "restart" and not error.lives):
            raise StartError(f"an actor died while starting: {reason_of(error.error)}") from error.error
        return True

    def start_error(self, silent: Sequence[int], wanted: int, limit: float) -> StartError:
        """The error for `silent` actors, of `wanted` in all, that did not start within `limit` seconds."""
        who = f"{len(silent)} of {wanted} actors, of {named(self._layout.players_of(*silent))}, did not start"
        if cause := self._pool.why_silent(silent):
            return StartError(f"{who} within {limit:.0f} s: {cause}")
        selectors = ", ".join({str(labels): None for index in silent if (labels := self._layout.labels_of(index))})
        where = f" on nodes with labels {selectors}" if selectors else ""
        remedy = ", or start nodes with these labels, or change cluster.labels and cluster.nodes" if selectors else ""
        if self._deployment.players:
            remedy += ", or ask for less in cluster.players"
        return StartError(
            f"{who}{where} within {limit:.0f} s; play fewer players, or give Ray more CPUs and memory{remedy}"
        )

    def read(self, index: int, report: Report) -> None:
        """Notes that an actor is there, and which players it has set aside."""
        if index in self.away:
            self.away.remove(index)
            self._tell("back", actor=index, incarnation=report.incarnation)
        for name, failure in report.aside.items():
            if name not in self.aside:
                self.aside[name] = failure
                self._tell("aside", player=str(name), move=failure.move, cause=failure.cause)

    @property
    def causes(self) -> dict[Hashable, str]:
        """Player that was set aside → why."""
        return {p: "its process died" if f is None else str(f.error) for p, f in self.aside.items()}

    def require_players(self, present: Sequence[Hashable]) -> None:
        """Raises the first failure, or PlayerLostError, when every player has been set aside."""
        if present or not self.aside:
            return
        failure = next((f for f in self.aside.values() if f is not None), None)
        if failure is not None:
            raise failure.error
        raise PlayerLostError("the processes of all players died; if memory is short, play fewer or smaller models")

    def require_progress(self, moves: Mapping[Hashable, int]) -> None:
        """Raises StallError if a player has made no move for longer than patience allows.

        `moves` are those of the players that should move. For one that was missing the last time, patience begins now.
        """
        now = perf_counter()
        before, self._moved = self._moved, {}
        for player, count in moves.items():
            last = before.get(player)
            self._moved[player] = (count, now) if last is None or count > last[0] else last
        stuck = [player for player, (_, since) in self._moved.items() if now - since > self._deployment.patience]
        if stuck:
            self.give_up(stuck)

    def excuse(self, seconds: float) -> None:
        """Takes a time in which all players were halted out of what counts against patience."""
        self._moved = {player: (moves, since + seconds) for player, (moves, since) in self._moved.items()}

    def give_up(self, players: Sequence[Hashable]) -> NoReturn:
        """Raises StallError in the name of players."""
        homes = {self._layout.homes[player] for player in players}
        cause = self._pool.why_silent(homes & self._pool.handles.keys())
        raise StallError(
            f"{named(players)} did not move or answer for {self._deployment.patience:g} s"
            + (f": {cause}" if cause else "; look at its model, or raise play.patience if its moves take longer")
        )
