"""Decides what the players of a run directory store themselves, and how many generated rows they return."""

from dataclasses import replace
from functools import partial

from ....agents.metrics.finishing import Finishing
from ...engines.measurements import Measurements
from ...experiments.prepare import Prepared
from ...scoring.examiner import MOST_COMPARED
from ...storage.model_files import store_model
from ...storage.paths import RunPath
from ..directory import MODELS, PERSONAL_MODELS
from ..samples import MOST_SHOWN

_RETURNED_ROWS = 20_000
"""About how many generated rows a large game returns per measurement. The search for relayed copies uses so many."""


def measurements_for(ready: Prepared, run: RunPath) -> Measurements:
    """Returns the measurements of an experiment that is played into the directory `run`."""
    finishing = Finishing()
    if ready.experiment.data.where == "driver":  # Remote models may hold private rows.
        finishing = Finishing(
            store_generator=partial(store_model, run.absolute() / MODELS),
            store_personal=partial(store_model, run.absolute() / PERSONAL_MODELS),
        )
    examiner = ready.examiner
    # An evaluation classifier exists only in the driver, and needs all rows.
    if examiner is not None and examiner.references is None and len(examiner.game.specs) > MOST_COMPARED:
        private_rows = max(1, sum(spec.rows for spec in examiner.game.specs.values()))
        finishing = replace(finishing, returned=_RETURNED_ROWS / private_rows, shown=MOST_SHOWN, label=examiner.label)
    return replace(ready.measurements, _finishing=finishing)
