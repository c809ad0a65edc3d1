"""The files `preprocessor.json` and `columns.json`, which describe how the rows of a run were made from its files."""

from collections.abc import Hashable, Iterable, Sequence

import numpy as np

from ....games import FleetGame, Game
from ....games.data.preprocessing.preprocessor import Preprocessor
from ....games.data.preprocessing.stored import from_json
from ....games.metadata.columns import Column
from ....topology._support.json_text import load_json
from ...evaluation.copied_rows import table_columns
from ...experiments.building import game_and_data
from ...experiments.experiment import Experiment, read_in_driver
from ...experiments.sections.data.players import data_spec
from ...experiments.sections.topology.graph import topology_graph
from ...storage.formats import current_preprocessors
from ...storage.paths import RunPath
from ..directory import COLUMNS, PREPROCESSOR, RunDirectoryError


def read_preprocessors(run: RunPath, experiment: Experiment, players: Sequence[Hashable]) -> list[Preprocessor]:
    """Returns the preprocessor of each source. There are none if the run has stored none."""
    file = run / PREPROCESSOR
    if not file.is_file():
        return []
    spec = data_spec(experiment, players)
    reads_texts = any(source.kind == "text" for source in spec.sources)
    try:
        return from_json(current_preprocessors(load_json(file, dict), reads_texts=reads_texts), spec)
    except (ValueError, LookupError, TypeError, AttributeError) as error:
        raise _damaged(file, error) from None


def read_columns(run: RunPath, preprocessors: Iterable[Preprocessor]) -> tuple[Column, ...]:
    """Returns the distinct columns of a run's preprocessors, or those in `columns.json` if it has none."""
    columns: dict[str, Column] = {}
    for preprocessor in preprocessors:
        for column in preprocessor.template.columns:
            columns.setdefault(column.name, column)
    file = run / COLUMNS
    if columns or not file.is_file():
        return tuple(columns.values())
    try:
        return tuple(map(Column.from_json, load_json(file, list)))
    except (ValueError, LookupError, TypeError) as error:
        raise _damaged(file, error) from None


def game_with_rows(run: RunPath, experiment: Experiment) -> Game | FleetGame:
    """Builds the game of a run in this process, with the rows that its players had, wherever they read them.

    Raises:
        RunDirectoryError: the files no longer give the categories and scales that the run has stored.
    """
    if experiment.data.source == "synthetic":
        return game_and_data(read_in_driver(experiment, None))[0]
    players = list(topology_graph(experiment))
    stored = read_preprocessors(run, experiment, players)
    spec = stored[0].spec if stored else data_spec(experiment, players)
    game = game_and_data(read_in_driver(experiment, spec.preprocessing))[0]
    require_same_columns(run, read_columns(run, stored), table_columns(game))
    return game


def require_same_columns(run: RunPath, stored: Sequence[Column], found: Sequence[Column]) -> None:
    """Raises `RunDirectoryError` if a column has other categories or another scale than a run has stored."""
    by_name = {column.name: column for column in found if column.variable is not None}
    for old in stored:
        new = by_name.get(old.name, old)
        same_scale = np.allclose([old.mean, old.deviation], [new.mean, new.deviation])
        if old.words != new.words or not same_scale:
            raise RunDirectoryError(
                f"column {old.name!r} now has other categories or another scale than in {run}; restore the data "
                "that the run read"
            )


def _damaged(file: RunPath, error: Exception) -> RunDirectoryError:
    return RunDirectoryError(f"{file} is damaged ({error}); restore it, or play the run again")
