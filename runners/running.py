"""The one way from an experiment to a finished run, for the commands and for Python.

A caller loads or drafts the experiment, and passes it to `plan_run` and `open_run`. `play_experiment` then plays the
run, and takes the steps that it has stored as its requests. Callers differ in how they show notes and results.
"""

import contextlib
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from ..agents.garbage import allocating_in_bulk
from ..agents.personal.trial_fit import require_fit
from ..games import Game
from ..games.data.sources.parsed import parsing_once
from ..topology._support.user_code.identity import CodeIdentity, accepting_side_effects
from .after_play.fulfilling import Fulfilled, fulfil
from .after_play.price_of_privacy import WithoutBudget
from .experiments.conditions import require_effect, require_effect_in_run, require_game, require_play, review_settings
from .experiments.derived.notice import tell_caller
from .experiments.drafting.draft import Draft
from .experiments.experiment import Experiment
from .experiments.files.code_record import code_identities, record_code
from .experiments.files.loading import load_experiment
from .experiments.files.python_values import Settings
from .experiments.prepare import Prepared, prepare, reading
from .experiments.processes import Machine, with_chosen_engine
from .experiments.sections.data.task import target_notice
from .experiments.without_budget import has_comparable_scores
from .runs.creation import new_run
from .runs.driver_scores import require_pooling
from .runs.provenance import Request, requests_in
from .runs.run import Run
from .runs.session import Session
from .runs.showing.introduction import input_notes, write_assumptions
from .runs.showing.progress import ProgressDisplay, optional_display
from .runs.trackers import require_observers
from .storage.paths import RunPath, run_path


def run_experiment(
    source: str | RunPath | Mapping[str, Any] | Experiment,
    settings: Settings = (),
    *,
    out: RunPath | str | None = None,
    progress: bool = True,
) -> Run:
    """Plays an experiment and stores it in a run directory, as `nashgossip run` does.

    It returns the finished `Run`, in the form that `read_run` returns. If settings that the experiment leaves out are
    derived, they are shown with the progress, or in a script once per process. `Run.experiment` has them.
    The steps in the experiment's `after_play`, such as the report, follow the play.

    Arguments:
        source: the name of a built-in experiment, the path of a YAML file, its content as a dictionary, or an
            `Experiment`. In a dictionary, a function, a class or a dataclass instance may stand in place of
            `my_module:Name`. `data.source` and `data.test` may be a `Dataset` of torch or Hugging Face, a pair of
            arrays `(x, label)` or a dictionary of arrays. `topology` may be a networkx graph, and a model may be a
            torch or scikit-learn object. The run stores the data and the graph in its directory; see
            docs/reference/methods.md#python-objects.
        settings: overrides, as a dictionary or as strings `key=value`; see `load_experiment`.
        out: the run directory. The default is a new directory in `runs`.
        progress: whether to show progress in a terminal or a notebook. With False, only warnings are printed; see
            `run_data`.

    Raises:
        ValueError: the experiment cannot be played. The message gives a remedy.
        ModelError: a model failed.
        OSError: a part of the run cannot be written, for example on a full disk. The run can be resumed later.
    """
    with accepting_side_effects(), contextlib.ExitStack() as stack:
        with parsing_once():  # The default model may depend on the columns of a table.
            planned = plan_run(stack, load_experiment(source, settings), out)
        ready = planned.ready
        run = open_run(stack, planned, out)
        with optional_display(wanted=progress) as display:
            if progress and not isinstance(display, ProgressDisplay):  # A display shows them with the other notes.
                tell_caller([*target_notice(ready.preprocessors), *ready.derived.notes()])
            play_experiment(Session(ready, run, display), planned.without_budget)
    return finished(run)


class Planned(NamedTuple):
    """A run that has been prepared, and has no directory yet.

    Arguments:
        requests: the steps that follow its play.
        code: the identities of the user's code, from before it was called.
        assumptions: the notes on its inputs, for its report.
        draft: the draft with the keys of the chosen engine, or None if the run has no draft.
        without_budget: the game with which a run under `privacy.recipe` is compared, if any step follows its play.
    """

    ready: Prepared
    requests: Collection[Request]
    code: Mapping[str, CodeIdentity]
    assumptions: Sequence[str]
    draft: Draft | None = None
    without_budget: WithoutBudget | None = None


def plan_run(
    stack: contextlib.ExitStack, source: Experiment | Draft, out: RunPath | str | None, added: Collection[Request] = ()
) -> Planned:
    """Prepares an experiment for the directory `out`, and writes nothing. Call it within `accepting_side_effects`.

    Its requests are the steps of the experiment's `after_play`, with those that a command has `added`.
    """
    if isinstance(source, Draft):
        draft = source
        experiment = source.experiment()
    else:
        draft = None
        experiment = source
    code = code_identities(experiment)
    require_game(experiment)
    require_play(experiment)
    require_effect(review_settings(experiment))  # These need no data, which may take long to read.
    ready = prepare_run(stack, experiment, out)
    require_effect_in_run(experiment, ready.review)
    # A run at a URL is not moved to Ray, because the actors may have no access to its storage.
    if draft and draft.leaves_engine_open and isinstance(run_path(out or "runs"), Path):
        ready, keys = with_chosen_engine(ready, Machine.here())
        draft = draft.with_keys(keys)

    requests = {*map(Request, experiment.after_play), *added}
    if Request.POOLED in requests:
        require_pooling(ready)
    without_budget = WithoutBudget(experiment) if requests and has_comparable_scores(ready) else None
    if isinstance(ready.game, Game):
        require_fit(ready.game)
        ready.engine._draw_releases(ready.game)  # A model that cannot make one fails before there is a directory.
    assumptions = [*(draft.notes if draft else ()), *input_notes(ready, "nashgossip data RUN")]
    return Planned(ready, requests, code, assumptions, draft, without_budget)


def open_run(stack: contextlib.ExitStack, planned: Planned, out: RunPath | str | None) -> Run:
    """Creates the directory of a planned run, which stays locked until `stack` is closed."""
    run = stack.enter_context(new_run(planned.ready, out, planned.requests))
    record_code(run.folder, planned.code)
    write_assumptions(run.folder, planned.assumptions)
    return run


def prepare_run(stack: contextlib.ExitStack, experiment: Experiment, out: RunPath | str | None = None) -> Prepared:
    """Prepares an experiment for a new run in the directory `out`, or for a stored run.

    If a Ray session is opened, it stays open until `stack` is closed.
    """
    require_observers(experiment.observe, None if out is None else run_path(out))
    return prepare(experiment, stack.enter_context(reading(experiment)))


def play_experiment(
    session: Session, without_budget: WithoutBudget | None, added: Collection[Request] = ()
) -> Fulfilled:
    """Plays a new or restored run to its end, and fulfils its stored requests and those that are `added` this once.

    It raises the errors of `Session.play`.
    """
    with allocating_in_bulk(len(session.ready.game.players)):
        outcome = session.play()
        return fulfil(outcome, session, requests_in(session.run.about).union(added), without_budget)


def finished(run: Run) -> Run:
    """Loads a played run for a caller in Python, or raises OSError if the storage has refused a part of it."""
    if run._incomplete or run._unfulfilled:
        raise OSError(f"not all results are stored; free disk space, then run: nashgossip resume {run.path}")
    return run._load()
