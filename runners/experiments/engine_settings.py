"""Properties of an experiment's engine that are known before a game is built."""

from typing import Literal

from ..engines.capabilities import ENGINE_SUPPORT, runner_uses
from .capabilities import simulates_time
from .experiment import Experiment
from .files.loading import experiment_of, reloadable_content
from .sections.section import given


def why_not_built_in(experiment: Experiment) -> str | None:
    """Returns a clause that names the built-in engines, or None if the experiment has one of them."""
    runner = experiment.play.runner
    if runner in ENGINE_SUPPORT:
        return None
    return f"play.runner is {runner!r}, expected one of {', '.join(sorted(ENGINE_SUPPORT))}"


def engine_uses(experiment: Experiment, key: str) -> bool:
    """Returns whether the experiment's engine uses a setting, such as `play.workers`, in any of its modes."""
    return runner_uses(experiment.play.runner, key)


def moves_in_step(experiment: Experiment) -> bool:
    """Returns whether all players move together and receive every message at once, whatever the mode is."""
    play = experiment.play
    is_perfect = given(experiment.network).keys() <= {"read_at"}
    return play.runner in ("rounds", "virtual") and is_perfect and play.deadline is None


def automatic_clock(experiment: Experiment) -> Literal["simulated", "real"] | None:
    """Returns the clock that `play.clock: auto` chooses, or None if the clock is given or the engine has no choice."""
    if experiment.play.clock != "auto" or not engine_uses(experiment, "play.clock"):
        return None
    return "simulated" if simulates_time(experiment) else "real"


def collapse_clock(experiment: Experiment) -> Literal["rounds", "poisson"]:
    """Returns the clock of an experiment, `rounds` or `poisson`, as `topology.collapsing_players` takes it."""
    simulates_rounds = experiment.play.mode != "asynchronous" and simulates_time(experiment)
    return "rounds" if experiment.play.runner == "rounds" or simulates_rounds else "poisson"


def in_one_process(experiment: Experiment) -> Experiment:
    """Converts an experiment on the `ray` engine to an equivalent experiment that runs in a single process.

    An experiment on any other engine is returned unchanged, and one in simulated time moves to `virtual`.

    From real time, synchronous play becomes rounds, and asynchronous play becomes Poisson clocks. If players join or
    leave, synchronous rounds are also played in simulated time, with one time unit per move and no latency. The result
    lacks the effects of real time, such as late or replaced messages and slow machines.
    """
    if experiment.play.runner != "ray":
        return experiment
    if simulates_time(experiment):
        return experiment_of(reloadable_content(experiment), settings=["play.runner=virtual", "data.where=driver"])
    synchronous = experiment.play.mode == "synchronous"
    runner = "rounds" if synchronous and experiment.changes.kind == "none" else "virtual"
    clock = [] if synchronous else ["network.compute.kind=exponential", "network.read_at=end"]
    settings = [f"play.runner={runner}", "play.every=null", "play.workers=null", "data.where=driver", *clock]
    return experiment_of(reloadable_content(experiment), settings=settings)
