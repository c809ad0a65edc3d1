"""Functions and arguments of released versions that have no successor of their shape."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import partial
from itertools import chain, repeat
from pathlib import Path
from typing import Any, Literal, final

import networkx as nx
import numpy as np

from ..agents import JointTable
from ..games import Batch, Game, GameError, PlayerSpec, Space, StepSize, Variable
from ..games.families import Cells
from ..games.phases import Change, Phases
from ..games.theory.schedule import Schedule
from ..topology import attach_alpha
from .engines.cluster import capacity
from .engines.cluster.nodes import StartEstimate
from .engines.observation import Measurements, Observation
from .engines.registry import engine_of
from .evaluation.examiner import Examiner, Measurement
from .evaluation.monitor import Record, examine_present
from .evaluation.outcome import Outcome
from .playing import Playthrough, Step
from .runs import samples
from .runs.records import WholeRows
from .runs.run import Run
from .storage.file_names import readable
from .storage.paths import RunPath

# --- play ------------------------------------------------------------------------------------------------------------


def play(
    call: Callable[..., Outcome],
    game: Any,
    runner: str = "rounds",
    *,
    measure: int = 0,
    measurements: Measurements | None = None,
    on_record: Callable[[Record], None] | None = None,
    on_look: Callable[[Measurement], None] | None = None,
    on_change: Callable[[Change], None] | None = None,
    on_samples: Callable[[Observation], None] | None = None,
    **options: Any,
) -> Outcome:
    """Iterate over the steps of a `runners.Playthrough`.

    Arguments:
        call: `runners.play`, whose arguments the others are.
        on_look: called with each measurement.
        on_change: called as players come or go, before the first record after that.
        on_samples: called with each observation that holds rows which players generated for measurement.
    """
    steps = Playthrough(game, runner, measurements=measurements or Measurements(measure), **options)
    for step in steps:
        if on_change is not None:
            for change in step.changes:
                on_change(change)
        if on_record is not None:
            on_record(step.record)
        if on_look is not None and step.measurement is not None:
            on_look(step.measurement)
        if on_samples is not None and step.observed.samples:
            on_samples(step.observed)
    return steps.outcome()


def played_schedule(runner: str, game: Game, options: Mapping[str, Any]) -> Schedule:
    """Call the method `played_schedule` of an engine, such as `runners.Virtual`."""
    return engine_of(runner, options).played_schedule(game)


def phases_of(runner: str, game: Game, options: Mapping[str, Any]) -> Phases | None:
    """Call the method `phases` of an engine, such as `runners.Virtual`."""
    return engine_of(runner, options).phases(game)


# --- observers -------------------------------------------------------------------------------------------------------


def on_record(observer: Any, record: Record) -> None:
    """Tells an observer of a record alone."""
    observer.on_step(Step(Observation(record.time, record.seconds, record.messages, record.bytes, ()), record))


def on_look(observer: Any, look: Measurement) -> None:
    """Tells an observer of a measurement alone."""
    observed = Observation(look.time, look.seconds, 0, 0, ())
    nothing: Any = None  # figures that a measurement does not have, and which are left out
    record = Record(look.time, look.seconds, nothing, nothing, (), None, None, None, nothing)
    observer.on_step(Step(observed, record, look))


def directory_of(observer: Any) -> Path:
    """Where Weights & Biases has its files of a run."""
    return Path(observer._run.dir).parent


@final
class OldObserver:
    """Give the observer a method `on_step`, see `runners.runs.Observer`."""

    def __init__(self, observer: Any) -> None:
        self._observer = observer

    def on_step(self, step: Step) -> None:
        """Tells it of the record, and of the measurement if there is one."""
        if step.record.messages is not None:  # else there is a measurement alone, see `on_look`
            self._observer.on_record(step.record)
        if step.measurement is not None:
            self._observer.on_look(step.measurement)

    def close(self, outcome: Outcome | None) -> None:
        """Closes it."""
        self._observer.close(outcome)


def look_at_present(phases: Phases, examiner: Examiner, observed: Observation) -> Measurement:
    """What an observation shows of those present."""
    return examine_present(examiner, observed, phases)


# --- machines --------------------------------------------------------------------------------------------------------


class MachineWarning(UserWarning):
    """Leave it out: limits that cannot be read are passed over without a word."""


def available_cpus() -> float:
    """Call `joblib.cpu_count()`, by which runs are laid out today."""
    return float(whole_cpus())


def whole_cpus() -> int:
    """Call `joblib.cpu_count()`, by which runs are laid out today."""
    import joblib

    return int(joblib.cpu_count())


def available_memory() -> int:
    """Call `ray.cluster_resources()["memory"]`, which decides whether there is room for a run.

    Bytes that this machine and the control groups of this process have left.
    """
    lines = (line.split() for line in Path("/proc/meminfo").read_text().splitlines())
    left = [1024 * next(int(words[1]) for words in lines if words[0] == "MemAvailable:")]
    own = next((line[3:] for line in Path("/proc/self/cgroup").read_text().splitlines() if line[:3] == "0::"), "/")
    group = Path("/sys/fs/cgroup", own.lstrip("/"))
    for folder in (group, *group.parents):
        most = folder / "memory.max"
        if most.is_file() and (text := most.read_text().strip()) != "max":
            left.append(max(0, int(text) - int((folder / "memory.current").read_text())))
    return min(left)


def estimate_start(
    processes: int, players: int, *, bytes_per_player: float, neural: bool, cpus: float
) -> StartEstimate:
    """Take `runners.engines.cluster.estimate_start`, which is asked of a game and a deployment.

    Arguments:
        processes: worker processes in all.
        players: players in them.
        bytes_per_player: memory of one player besides the process.
        neural: whether the processes import torch.
        cpus: processors on which they start.

    Raises:
        ValueError: a number out of range.
    """
    if not (1 <= processes <= players and bytes_per_player >= 0 and cpus > 0):
        raise ValueError(
            f"{processes} processes came for {players} players of {bytes_per_player:g} bytes on {cpus:g} CPUs, "
            "expected from 1 process up to one for each player, and CPUs; set cluster.players_per_actor"
        )
    base, seconds = capacity.PROCESS_COSTS[neural]
    memory = int(processes * base + players * bytes_per_player)
    return StartEstimate(processes, players, memory, seconds * max(1.0, processes / cpus))


def require_room(estimate: StartEstimate, memory: int, cpus: float) -> None:
    """Take `runners.engines.cluster.require_room`, which takes the resources as Ray tells them.

    Raises:
        TooLargeError: there is no room.
    """
    capacity.require_room(estimate, {"memory": memory, "CPU": cpus})


# --- files -----------------------------------------------------------------------------------------------------------


def file_name(name: str, index: int) -> str:
    """Number the files, and keep the names in them, as the checkpoints of a run do.

    Raises:
        ValueError: a negative index.

    >>> file_name("St. Mary's/ward 3", 7), file_name("../../etc/passwd", 12), file_name("", 1)
    ('00007-St._Mary_s_ward_3', '00012-etc_passwd', '00001')
    """
    if index < 0:
        raise ValueError(f"index is {index}, expected the position of the player, from 0")
    return f"{index:05d}-{readable(name)}".rstrip("-")


def read_sheets(run: RunPath | str, after: float = float("-inf")) -> "list[samples.Sheet]":
    """Take `runners.runs.read_sheets`, and of its sheets those that you want."""
    return [sheet for sheet in samples.read_sheets(run) if sheet.time > after]


# --- games -----------------------------------------------------------------------------------------------------------


def specs_here(experiment_yaml: str) -> Mapping[Hashable, PlayerSpec]:
    """Take `runners.experiments.spec_here` for each player, or the `specs` of `runners.build_game`."""
    from .experiments.graph import bare_graph
    from .experiments.loading import parse_experiment
    from .experiments.remote_rows import spec_here

    players = bare_graph(parse_experiment(experiment_yaml).topology)
    return {player: spec_here(experiment_yaml, player) for player in players}


_VALUES = {"a": 2, "b": 2, "c": 3, "d": 2, "e": 3, "f": 2}
_TRIES = 1000


def random_table_game(
    players: int,
    rng: np.random.Generator,
    *,
    variables: int = 3,
    whole: int = 60,
    partial_rows: int = 40,
    samples: int = 400,
    self_weight: float = 0.3,
    smoothing: float = 5.0,
    step: StepSize | None = None,
    start: Literal["data", "reference"] = "data",
) -> Game:
    """Make a game of `agents.JointTable` over spaces of your own.

    Each player is a table over some of six variables, has rows of a law of its own, and hears another with which it
    shares some.

    Arguments:
        players: how many.
        rng: draws who has which variables, who hears whom, the laws and the rows.
        variables: of each player, of six that have 2 or 3 values.
        whole: private rows with all of them.
        partial_rows: private rows that lack one.
        samples: rows of a message.
        self_weight: α_ii.
        smoothing: pseudo-count of the tables.
        step: η_t of the tables.
        start: see `PlayerSpec`.

    Raises:
        GameError: no graph was found in which each player shares variables with another; take more variables.
    """
    pool = [Variable(n, "binary") if k == 2 else Variable(n, "categorical", categories=k) for n, k in _VALUES.items()]
    for _ in range(_TRIES):
        spaces = [
            Space(tuple(pool[k] for k in sorted(rng.choice(len(pool), variables, replace=False))))
            for _ in range(players)
        ]
        graph = nx.gnp_random_graph(players, 0.6, seed=int(rng.integers(2**31)), directed=True)
        graph.remove_edges_from([(j, i) for j, i in graph.edges if not {*spaces[j].names} & {*spaces[i].names}])
        if all(degree for _, degree in graph.in_degree()):
            break
    else:
        raise GameError(f"no graph found in which {players} players share some of {variables} variables; take more")
    specs = {}
    for player, space in enumerate(spaces):
        cells = Cells(space)
        law = rng.dirichlet(np.ones(cells.count))
        rows = cells.rows(rng.choice(cells.count, whole + partial_rows, p=law))
        parts: list[Batch] = [rows.select(slice(0, whole))] if whole else []
        if partial_rows:
            parts.append(rows.select(slice(whole, None)).restrict(Space(space.variables[:-1])))
        model = partial(JointTable, space, smoothing=smoothing, step=step)
        specs[player] = PlayerSpec(model=model, data=tuple(parts) or None, samples=samples, start=start)
    return Game(attach_alpha(graph, self_weight), specs)


def player_figures(held_out: Any, figures: Mapping[str, Any] | None) -> Mapping[str, Any]:
    """The metrics of one player, given its held-out log-density in their place."""
    return held_out if isinstance(held_out, Mapping) else {**(figures or {}), "held_out": held_out}


def observed_figures(
    held_out: Mapping[Hashable, Any], figures: Mapping[Hashable, Any] | None
) -> Mapping[Hashable, Any]:
    """The same for an observation, which has them by player."""
    return {player: player_figures(value, (figures or {}).get(player)) for player, value in held_out.items()}


def measured_figures(held_out: Sequence[Any], figures: Sequence[Any] | None) -> tuple[Any, ...]:
    """The same for a measurement, which has them in the order of the players."""
    return tuple(map(player_figures, held_out, chain(figures or (), repeat(None))))


def renamed_field(value: Any, _: Any) -> Any:
    """The value of a field that has only changed its name."""
    return value


def copy_of_run(copy: Run, original: Run, *, path: RunPath, **parts: Any) -> None:
    """Fills the result of `dataclasses.replace` on a run, which was a frozen dataclass of all that was read."""
    ignored = parts["about"].get("ignored_settings", ())  # `Run.notes` adds these by itself
    parts["notes"] = tuple(note for note in parts["notes"] if note not in ignored)
    rows = WholeRows(*(parts.pop(name) for name in WholeRows._fields))
    vars(copy).update(vars(original), **parts, _rows=rows, _detached=True)
    vars(copy).pop("times", None)  # it is computed from the records
    if path != original.path:
        copy.path = path
