"""The columns that every trial has: the metrics of its run, its method, its spectral gap and its derived settings."""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ....agents.metrics.declaration import NON_NEGATIVE, Count, Declaration
from ....games import FleetGame, Game
from ....topology import spectral_gap
from ...answers.columns import RUN_COLUMNS
from ...experiments.derived.settings import DerivedSettings
from ...experiments.experiment import Experiment
from ...plain_values import flat
from ...runs.trained.names import message_content

_LEFT_OUT = ("seconds", "gain.error", "gain.worst_player", "gain.metric", "gain.note", "gain.cares_about")
"""The run metrics that get no column in a study's table.

The table does have a column `seconds`, but that column holds the duration of the whole trial.
"""


SUMMARY_COLUMNS = {c.name: c.name.replace(".", "_") for c in RUN_COLUMNS if c.single and c.name not in _LEFT_OUT}
"""Maps the name of each metric of a run to its column in the table of a study."""

TRIAL_METRICS = (
    *(replace(c, name=SUMMARY_COLUMNS[c.name]) for c in RUN_COLUMNS if c.name in SUMMARY_COLUMNS),
    Declaration("rate_ratio", "measured ÷ predicted slope"),
)
"""The declarations of the columns that every trial has."""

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

SPECTRAL_GAP = "spectral_gap"
DERIVED_SETTINGS = "derived_settings"

_MOST_PLAYERS = 300
"""Beyond this size, the eigenvalues can take longer than a trial, so only the measure `graph` computes them."""


def run_columns(metrics: Mapping[str, Any]) -> dict[str, Any]:
    """Converts the metrics of `Outcome.figures()` to the columns of a study's table.

    It adds the column `rate_ratio`, which is the measured convergence rate divided by the predicted one. It also adds
    the mean of each of the user's player metrics, under the name of the metric.
    """
    row = {column: metrics.get(name) for name, column in SUMMARY_COLUMNS.items()}
    rate, predicted = row["measured_rate"], row["predicted_rate"]
    row["rate_ratio"] = rate / predicted if rate is not None and predicted else None
    return row | (metrics.get("metrics") or {})


def summary_columns(summary: Mapping[str, Any]) -> dict[str, Any]:
    """Converts the content of a run's `summary.json` to the columns of a study's table; see `run_columns`."""
    return run_columns(flat(summary) | {"metrics": summary.get("metrics")})


def method_columns(experiment: Experiment, models: Mapping[str, str]) -> dict[str, Any]:
    """Returns the values of the columns for one trial, given its played experiment and its `model_names`."""
    return {
        GENERATOR: models.get("generator"),
        PREDICTOR: models.get("predictor") or models.get("personal model"),
        MESSAGES: message_content(experiment),
        MOVES: experiment.play.moves,
    }


def setup_columns(game: Game | FleetGame, derived: DerivedSettings) -> dict[str, Any]:
    """Returns the values of the columns for one trial, with None for those that do not apply."""
    gap = None
    if isinstance(game, Game) and len(game.players) <= _MOST_PLAYERS:
        gap = spectral_gap(game.graph)
    return {SPECTRAL_GAP: gap, DERIVED_SETTINGS: derived_text(derived)}


def derived_text(derived: DerivedSettings) -> str | None:
    """Returns the value of the column `DERIVED_SETTINGS`. The keys of `play` come first."""
    return ", ".join(derived.assignments()) or None


def derived_values(text: str | None) -> dict[str, str]:
    """Reads a result of `derived_text`, in which a key may hold the name of a site with a comma.

    >>> derived_values("play.moves=3, model.players.Boston, MA.samples=100")
    {'play.moves': '3', 'model.players.Boston, MA.samples': '100'}
    """
    return dict(re.findall(r"(.+?)=(.*?)(?:, |$)", text or ""))
