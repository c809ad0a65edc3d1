"""The columns that name the method of a trial: its models, its messages and its number of moves."""

from collections.abc import Mapping
from typing import Any

from ....agents.metrics.declaration import NON_NEGATIVE, Count, Declaration
from ...experiments.experiment import Experiment
from ...runs.trained.names import message_content

GENERATOR = "generator_name"
PREDICTOR = "predictor_name"
MESSAGES = "message_content"
MOVES = "planned_moves"

RUN_NAME = "run_name"
"""The column with the name of a run's directory, which only a comparison of runs has."""

METHOD_METRICS = (
    Declaration(GENERATOR, "generator", kind=str | None),
    Declaration(PREDICTOR, "predictor", kind=str | None),
    Declaration(MESSAGES, "messages", kind=str),
    Declaration(MOVES, "planned moves", kind=Count, limits=NON_NEGATIVE),
)
"""The declarations of the `method_columns`."""

METHOD_KEYS = {GENERATOR: "model.kind", PREDICTOR: "model.personal.kind", MESSAGES: "play.samples", MOVES: "play.moves"}
"""The key of the experiment that sets each column."""


def method_columns(experiment: Experiment, models: Mapping[str, str]) -> dict[str, Any]:
    """Returns the values of the columns for one trial, given its played experiment and its `model_names`."""
    return {
        GENERATOR: models.get("generator"),
        PREDICTOR: models.get("predictor") or models.get("personal model"),
        MESSAGES: message_content(experiment),
        MOVES: experiment.play.moves,
    }
