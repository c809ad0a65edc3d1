"""Creates the directory of a run that has been prepared."""

import contextlib
from collections.abc import Collection, Iterator
from dataclasses import replace

from ..engines.clocks import Clock
from ..experiments.conditions import ignored_in, stand_in_warning
from ..experiments.experiment import Experiment, inputs_of
from ..experiments.files.code_record import record_encoders
from ..experiments.files.hub_record import record_revisions
from ..experiments.files.input_record import record_inputs
from ..experiments.files.loading import dump_experiment
from ..experiments.prepare import Prepared
from ..storage.credentials import without_credentials
from ..storage.paths import RunPath
from .provenance import Request
from .run import Run
from .writer import RunWriter


@contextlib.contextmanager
def new_run(ready: Prepared, out: RunPath | str | None, requests: Collection[Request] = ()) -> Iterator[Run]:
    """Creates and locks a run directory, and writes the description of the experiment into it.

    The directory is `out`. If `out` is None, a new directory is created in `runs`. The directory is removed if the run
    fails before its first record, unless it holds releases with secret noise.
    """
    run = Run(out) if out is not None else Run.fresh(ready.experiment.name)
    writer = RunWriter(run)
    with writer.lock():
        text = without_credentials(dump_experiment(ready.experiment))
        ignored = [*ignored_in(ready.review).values(), stand_in_warning(ready.experiment)]
        clock = Clock.of(ready.engine)
        writer.describe(
            text,
            ready.game,
            ready.experiment.seed,
            ignored=list(filter(None, ignored)),
            clock=clock,
            requests=requests,
            left_out=ready.derived.left_out,
        )
        try:
            record_encoders(run.folder, ready.experiment)
            record_input_files(run, ready.experiment)
            record_revisions(run.folder, ready.experiment)
            yield run
        except BaseException:
            writer.discard()
            raise


def record_input_files(run: Run, experiment: Experiment) -> None:
    """Records the input files of the experiment in the run directory.

    With `data.where: players`, the driver does not read the data files, not even to compute a checksum.
    """
    remote = ("data.", "model.") if experiment.data.where == "players" else ()
    entries = inputs_of(experiment).entries
    record_inputs(run.folder, [replace(e, role="unchecked") if e.key.startswith(remote) else e for e in entries])
