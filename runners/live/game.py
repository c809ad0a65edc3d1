"""A game that plays on request, and that can be inspected and forked whenever it waits."""

import contextlib
import math
import weakref
from collections.abc import Callable, Hashable, Iterator
from dataclasses import replace
from functools import cached_property
from numbers import Real
from typing import Any, Self, cast, final

from ...agents import GenerativeModel
from ...agents.player import restored_model
from ...agents.releases.secret import draws_secret_noise_in_play
from ...games import Game, Rows
from ...games.game import title_of, titles_of
from ...games.model_hooks import users_model
from ...games.model_traits import ModelFactory, uses_dp_sgd
from ...games.privacy import PrivacyError
from ...topology._support.units import quantity
from ...topology._support.user_code.identity import Identified, accepting_side_effects
from ..engines.checkpointing import Interrupted
from ..engines.clocks import Clock
from ..engines.observation import require_whole
from ..engines.pause import Pause
from ..experiments.experiment import Experiment, ExperimentError
from ..experiments.files.code_record import code_identities, plug_ins
from ..experiments.files.loading import load_stored
from ..experiments.files.overrides import setting_key
from ..experiments.files.python_values import Settings, overrides_of
from ..experiments.prepare import Prepared, prepare
from ..experiments.present_gpus import on_present_gpus
from ..experiments.sections.player_names import node_named
from ..running import Planned, finished, open_run, play_experiment
from ..runs.continuing import require_current_run, require_same_run
from ..runs.frames import RECORD_FRAMES, record_frame
from ..runs.provenance import ASSUMPTIONS, Request, requests_in
from ..runs.recording.message_log import logged_moves, messages_frame, used_messages
from ..runs.recording.snapshot import Snapshot, detached
from ..runs.run import Run
from ..runs.session import Session
from ..runs.showing.progress import Progress, optional_display
from ..runs.trained.stored_models import players_of
from ..runs.writer import RunWriter
from ..storage.paths import RunPath
from ..studies.definition.graph_choices import graph_settings
from .branching import Code, branch_of
from .handover import handed_over, held_messages, stage_of
from .stored import stored_snapshot

_ROUNDING = 1e-9


@final
class LiveGame:
    """A game that plays on request. `start` returns one; see docs/guides/debugging.md.

    It pauses after each record and each round, or in asynchronous play after each mean compute time. Neither pauses
    nor inspections change its results. Players are named by their sites, or else by their nodes.
    """

    def __init__(
        self,
        planned: Planned,
        identified: Identified,
        stack: contextlib.ExitStack,
        *,
        out: RunPath | str | None,
        progress: bool,
        snapshot: Snapshot | None = None,
    ) -> None:
        self._planned = planned
        self._ready = planned.ready
        self._code = Code(plug_ins(self._ready.experiment, lambda key: True), planned.code)
        self._identified = identified
        self._progress = progress
        self._stack = stack
        self._close = weakref.finalize(self, stack.close)  # It releases the actors and the directory.
        self._has_begun = snapshot is not None
        self._run = None if out is None else self._open(out)
        self._result: Run | None = None
        with optional_display(wanted=False) as display:  # Each call brings its own.
            self._session = Session(self._ready, self._run, display, requests=planned.requests, start=snapshot)
        stack.callback(self._session.close)

    def __repr__(self) -> str:
        experiment = self._ready.experiment
        clock = Clock.of(self._ready.engine)
        pause = self._session.pause
        if self._result is not None:
            state = f"finished in {self._result.path}"
        elif pause is None and self._has_begun:
            state = "stopped by an error"
        else:
            state = f"{0 if pause is None else round(pause.time, 2):g} of {clock.count(experiment.play.moves)} played"
            if pause is not None and pause.simulated_time:
                state += f", simulated {clock.duration(pause.simulated_time)}"
        return f"<LiveGame of {len(self._ready.game.players):,} players on {experiment.play.runner}: {state}>"

    @property
    def experiment(self) -> Experiment:
        """The settings of the game, including the derived ones."""
        return self._ready.experiment

    @property
    def sites(self) -> list[str]:
        """The names of the players."""
        return list(titles_of(self._game.graph).values())

    @property
    def time(self) -> float:
        """How far the game has been played, in the unit of `play.moves` and of the column `time`."""
        return self._pause().time if self._has_begun else 0.0

    @property
    def simulated_time(self) -> float | None:
        """The time on the simulated clock, or None if the game has none."""
        return self._pause().simulated_time

    @property
    def ended(self) -> bool:
        """Whether all moves are made."""
        return self._result is not None or self._session.ended

    # --- play ---------------------------------------------------------------------------------------------------------

    def advance(
        self,
        moves: float | None = None,
        *,
        time: float | str | None = None,
        until: Callable[[LiveGame], object] | None = None,
    ) -> Self:
        """Plays on to the first pause at which one of the arguments is met, or to the end, and returns the game.

        Without arguments it plays one move. An interruption with Ctrl-C leaves the game at its next pause.

        Arguments:
            moves: the number of further rounds, or of moves per player on average.
            time: the further simulated time, as a number or a text such as `12 s`.
            until: a condition, which is called with the game now and at each pause.

        Raises:
            ValueError: the engine cannot pause, or has no simulated clock for `time`.
            ModelError: a model failed. The frames can still be read.
        """
        if moves is None and time is None and until is None:
            moves = 1
        duration = quantity(time, "time", "time")
        for name, value in (("moves", moves), ("time", duration)):
            if value is not None and not (isinstance(value, Real) and float(value) >= 0):
                raise ValueError(f"{name} is {value!r}, expected a number of at least 0; a game cannot go back")
        now = self._pause()
        if duration is not None and now.simulated_time is None:
            raise ValueError("this game has no simulated clock; advance it by moves, or give it a network")
        last_move = math.inf if moves is None else now.time + moves - _ROUNDING
        last_time = math.inf if duration is None else (now.simulated_time or 0.0) + duration * (1 - _ROUNDING)

        def is_far_enough(pause: Pause) -> bool:
            return pause.time >= last_move or (pause.simulated_time or 0.0) >= last_time

        if not self.ended:
            with self._advancing() as play_until:
                while not (self.ended or is_far_enough(self._pause()) or (until is not None and until(self))):
                    play_until(is_far_enough if until is None else lambda pause: True)
        return self

    def finish(self) -> Run:
        """Plays the rest of the game, evaluates it, and returns the stored run, as `run_data` does.

        Raises:
            ModelError: a model failed.
            OSError: a part of the run cannot be written. The run can be resumed later.
        """
        if self._result is None:
            self._require_intact()
            self._run = self._run or self._open(None)
            self._session.move_to(self._run)
            self._has_begun = True
            try:
                with accepting_side_effects(self._identified), self._display() as self._session.progress:
                    play_experiment(self._session, self._planned.without_budget)
            finally:
                self._session.pause = None
                self._close()
            self._result = finished(self._run)
        return self._result

    def fork(self, *, graph: Any = None, settings: Settings = (), out: RunPath | str | None = None) -> LiveGame:
        """Returns a branch that continues from the present state. This game is not changed.

        Branches share their random numbers, and any private releases. If a setting changes the play, the branch is
        compared with its new equilibrium, and predicted from its state at the fork.

        Arguments:
            graph: another graph of the same players, in any form that `run_data` takes.
            settings: other values for keys of the graph, the weights, the network, the schedule, the messages, the
                rules, the metrics and the length; see docs/guides/debugging.md.
            out: the directory of the branch. By default it gets a new one in `runs` when it is finished.

        Raises:
            ExperimentError: a key cannot change, or the branch would have no move left.
            PrivacyError: the players spend their budgets during play, so that a branch would spend them again.
        """
        require_forkable(self._ready)
        self._pause()
        snapshot = self._session.snapshot() if self._result is None else self._stored_snapshot
        changes = [*({} if graph is None else graph_settings(graph)).items(), *overrides_of(settings)]
        with accepting_side_effects() as identified:
            branch = branch_of(self._ready, self._code, changes)
        require_pauses(branch.ready)
        snapshot = handed_over(snapshot, self._ready, branch) if branch.changes else snapshot
        planned = self._planned._replace(ready=branch.ready, code=branch.code.identities)
        if branch.changes:  # The game without a budget would be played with other settings before the fork.
            planned = planned._replace(
                requests=set(map(Request, branch.ready.experiment.after_play)), without_budget=None
            )
        identified = [*self._identified, *identified]
        stack = contextlib.ExitStack()
        return LiveGame(planned, identified, stack, out=out, progress=self._progress, snapshot=snapshot)

    # --- inspection ---------------------------------------------------------------------------------------------------

    def model(self, site: Hashable) -> Any:
        """Returns a copy of a player's generator: your own module or object, or else the built-in model."""
        return users_model(self._model(self._player(site)))

    def generate(self, site: Hashable, rows: int = 1000, *, seed: int = 0) -> Rows:
        """Returns rows from a player's generator in your names and units. The same seed gives the same rows."""
        require_whole(rows=rows)
        player = self._player(site)
        game = self._game
        stored = players_of(game, [None] * len(game.players), self.experiment.seed)[game.players.index(player)]
        batch = replace(stored, state=self._model(player).state()).generate(rows, seed)
        return game.specs[player].codebook.rows(batch)

    def messages(self, site: Hashable) -> dict[str, Rows]:
        """Returns the rows that a player holds from each sender, in your names and units.

        Messages that are in transit are not included. In rounds, these are the rows that its last move trained on.
        """
        player = self._player(site)
        game = self._game
        pause = self._pause()
        if game.exchange is not None:
            raise ValueError("the players of this play.exchange send no generated rows; inspect their models instead")
        stage = stage_of(self._ready, self._session.lineage.origin)
        graph_at = 0.0 if stage.timing.graphs is None else pause.state()["graph_at"]
        held = held_messages(stage, self.experiment.seed, graph_at, player, pause.player_state(player))
        codebook = game.specs[player].codebook
        return {title_of(game.graph, one): codebook.rows(batch) for one, batch in held.items()}

    def frame(self, name: str = "run") -> Any:
        """Returns the frame `run`, `players`, `weights` or `messages` of the records so far; see `Run.frame`."""
        if self._result is not None:
            return self._result.frame(name)
        if name not in (*RECORD_FRAMES, "messages"):
            raise ValueError(
                f"frame is {name!r}, expected run, players, weights or messages; the run that finish() returns has more"
            )
        if not self._has_begun:
            self._pause()
        game = self._game
        session = self._session
        if name != "messages":
            attackers = [str(player) for player, spec in game.specs.items() if spec.conduct is not None]
            return record_frame(name, session.table, titles_of(game.graph), attackers)
        timing = stage_of(self._ready, session.lineage.origin).timing
        table = session.table("moves")
        logs = logged_moves(table, len(game.players))
        used = used_messages(logs, game.graph, timing.graphs, self.experiment.gossip, session.lineage)
        return messages_frame(table, logs, used, self.sites, timing.network.compute.average)

    # --- helpers ------------------------------------------------------------------------------------------------------

    @property
    def _game(self) -> Game:
        require_pauses(self._ready)
        return cast("Game", self._ready.game)

    def _player(self, site: Hashable) -> Hashable:
        specs = self._game.specs
        node = node_named(str(site), {str(player): spec.owner for player, spec in specs.items()})
        players: dict[str, Hashable] = {str(player): player for player in specs}
        return players[node]

    def _model(self, player: Hashable) -> GenerativeModel:
        game = self._game
        state = detached(self._pause().player_state(player))
        return restored_model(game.specs[player], state, seed=self.experiment.seed, index=game.players.index(player))

    def _pause(self) -> Pause:
        """Returns where the game waits. A game that has not begun first trains each player on its own rows."""
        players = self._game.players
        if self._result is not None:
            return self._stored_snapshot.pause(players)
        self._require_intact()
        if self._session.pause is None:
            with self._advancing() as play_until:
                play_until(lambda pause: True)
        return cast("Pause", self._session.pause)

    @cached_property
    def _stored_snapshot(self) -> Snapshot:
        return stored_snapshot(cast("Run", self._result), self._ready, self._session.progress)

    def _require_intact(self) -> None:
        if self._has_begun and self._session.pause is None:
            remedy = "start it again" if self._run is None else f"continue it with start({str(self._run.path)!r})"
            raise RuntimeError(f"the game was stopped by an error or an interruption; {remedy}")

    @contextlib.contextmanager
    def _advancing(self) -> Iterator[Callable[[Callable[[Pause], bool]], None]]:
        self._has_begun = True
        try:
            with self._display(transient=True) as self._session.progress, self._session.advancing() as play_until:
                yield play_until
        except Interrupted:
            raise KeyboardInterrupt from None

    def _display(self, *, transient: bool = False) -> contextlib.AbstractContextManager[Progress]:
        return optional_display(wanted=self._progress, logs_notes=True, transient=transient)

    def _open(self, out: RunPath | str | None) -> Run:
        run = open_run(self._stack, self._planned, out)
        self._stack.callback(RunWriter(run).discard)  # It removes only a run without records.
        return run


def continued(run: Run, settings: Settings, *, progress: bool) -> LiveGame:
    """Returns a game at the newest checkpoint of a stored run, without a directory.

    Of the `settings`, only the address of a cluster applies, which the user must confirm.
    """
    address = [one for one in overrides_of(settings) if setting_key(one) == "cluster.address"]
    require_current_run(run)
    with accepting_side_effects() as identified:
        experiment = load_stored(run.folder, ["observe={}", *address], to_play=True)  # Trackers stay behind.
        code = code_identities(experiment)
        if experiment.data.where == "players":
            raise ExperimentError(f"the models of {run.path} stayed with their players; use nashgossip resume")
        experiment, notes = on_present_gpus(experiment)
        ready = prepare(experiment)
    require_forkable(ready)
    require_same_run(run, ready)
    with optional_display(wanted=False) as display:
        for note in notes:
            display.say(note, warning=True)
        snapshot = stored_snapshot(run, ready, display)
    planned = Planned(ready, requests_in(run.about), code, run.about.get(ASSUMPTIONS, ()))
    return LiveGame(planned, identified, contextlib.ExitStack(), out=None, progress=progress, snapshot=snapshot)


def require_pauses(ready: Prepared) -> None:
    """Raises `ExperimentError` unless the game of an experiment can pause and be inspected."""
    play = ready.experiment.play
    if ready.experiment.data.where == "players":
        raise ExperimentError("with data.where=players, models stay with their players; this game can only finish")
    if ready.engine.traits.timing is not None:
        return
    if not ready.engine.traits.in_process:
        remedy = "set play.clock=simulated, or play.mode=synchronous without cluster.on_failure=skip"
        raise ExperimentError(f"a game in real time cannot pause, be inspected or be forked, but only finish; {remedy}")
    raise ExperimentError(
        f"a game on {play.runner} cannot pause, be inspected or be forked, but only finish; set play.runner to rounds "
        "or virtual"
    )


def require_forkable(ready: Prepared) -> None:
    """Raises an error unless a second run may continue the state of a game."""
    require_pauses(ready)
    models = [spec.model for spec in cast("Game", ready.game).specs.values() if spec.private is not None]
    has_steps = any(isinstance(model, ModelFactory) and uses_dp_sgd(model.traits.model_class) for model in models)
    if has_steps or draws_secret_noise_in_play(ready.game):
        raise PrivacyError(
            "these players train with DP-SGD, so each branch would spend the rest of their budgets again; choose a "
            "model that makes one release, or start a new game, which spends ε again"
        )
