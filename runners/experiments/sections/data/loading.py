"""Runs the data pipeline for an experiment, and reports its errors and findings.

In this module, `players` lists all nodes of the graph in its order.
"""

from collections.abc import Hashable, Iterator, Sequence
from contextlib import contextmanager
from itertools import compress
from typing import Any

import numpy as np

from .....games import Dataset
from .....games.data.checks.findings import findings_in, refuse_findings
from .....games.data.errors import DataSpecError
from .....games.data.evaluation_rows import player_tests, remote_player_tests, source_tests
from .....games.data.partition.parts import without_tests
from .....games.data.pipeline import PreparedData, prepare_data, preprocess
from .....games.data.sets.words import Lexicon
from .....games.data.sources.parsed import parsing_once
from .....topology._support.notes import Note
from .....topology._support.values.mappings import only
from ...experiment import Experiment, ExperimentError, is_stored
from ..topology.graph import dropped_nodes
from .entries import groups_of
from .evaluation_entries import require_new_rows
from .players import data_spec
from .spec import spec_of_groups
from .summaries import require_encoded


def prepared_data(
    experiment: Experiment, players: Sequence[Hashable], wanted: Sequence[int] | None = None
) -> PreparedData:
    """Prepares the rows of the players at the positions `wanted`, by default of all; see `prepare_data`."""
    with as_experiment_errors():
        prepared = prepare_data(data_spec(experiment, players), wanted)
    if len(prepared.datasets) == len(prepared.spec.sources):
        names = [name for dataset in prepared.datasets for name in dataset.batch.space.names]
        require_encoded(experiment, [dataset.encoders for dataset in prepared.datasets], names)
    return prepared


def require_no_findings(experiment: Experiment, prepared: PreparedData | None) -> None:
    """Raises one `ExperimentError` with all findings in the data and its test files. A stored run is not checked."""
    if prepared is None or is_stored(experiment):
        return
    with as_experiment_errors():
        refuse_findings(prepared, _own_test_sets(experiment, prepared), dropped_nodes(experiment))


def data_findings(experiment: Experiment, prepared: PreparedData) -> list[str]:
    """Returns the findings for which a run would refuse the data, including an error in its test files."""
    try:
        return [*findings_in(prepared, _own_test_sets(experiment, prepared), dropped_nodes(experiment))]
    except ValueError as error:
        return [*findings_in(prepared, (), dropped_nodes(experiment)), Note(*error.args[:1])]


def _own_test_sets(experiment: Experiment, prepared: PreparedData) -> list[Dataset]:
    """Returns the test sets that come from a user's own files."""
    spec = prepared.spec
    are_own = [source.test is not None and not source.test.is_public for source in spec.sources]
    if spec.preprocessing.at_players or not any(are_own):
        return []
    for own, _ in groups_of(experiment, [player.name for player in spec.players]):
        require_new_rows(experiment, own)
    return [rows for rows in compress(source_tests(prepared), are_own) if rows is not None]


def load_tests(
    experiment: Experiment, players: Sequence[Hashable], prepared: PreparedData | None = None
) -> Sequence[Dataset | None] | None:
    """Returns the test set of each player, or None if the experiment has no test rows.

    The entry of a player is None if only other players have test rows. `prepared` saves reading the data again.
    """
    if not experiment.data.tested:
        return None
    with as_experiment_errors(), parsing_once():
        spec = data_spec(experiment, players)
        for own, _ in groups_of(experiment, players):
            require_new_rows(experiment, own)
        if experiment.data.where == "players":
            return remote_player_tests(spec)
        prepared = prepared or prepare_data(spec)
        return player_tests(prepared, source_tests(prepared))


def load_groups(experiment: Experiment, entries: Sequence[dict[str, Any]]) -> list[Dataset]:
    """Returns all rows of the sources with these entries in `data.players`, without dividing them."""
    spec = spec_of_groups(experiment, [(own, ()) for own in entries])
    with as_experiment_errors():
        return preprocess(spec, range(len(entries)))[2]


def load_data(experiment: Experiment, **options: Any) -> Dataset:
    """Returns all rows of `data.source`. `options` override `data.options`."""
    return load_groups(experiment, [options])[0]


def rows_to_deal(experiment: Experiment, players: Sequence[Hashable]) -> Dataset:
    """Returns the rows of the first source without its test rows."""
    section = experiment.data
    if section.players and section.group is None and section.holdout != "test":
        # The entries may give each player only a part of `data.source`, so it is read without them.
        return without_tests(load_data(experiment), spec_of_groups(experiment, [({}, ())]))
    prepared = prepared_data(experiment, players)
    dataset = prepared.datasets[0]
    return dataset.select(np.setdiff1d(np.arange(len(dataset)), prepared.test_shares[0]))


def lexicon_of(experiment: Experiment) -> Lexicon:
    """Reads the word lists of an experiment with `data.source: words`."""
    options = experiment.data.options
    return Lexicon.read(options["languages"], **only(options, ("length", "top")))


@contextmanager
def as_experiment_errors() -> Iterator[None]:
    """Raises a `DataSpecError` from the block as an `ExperimentError`, because its cause is among the keys."""
    try:
        yield
    except DataSpecError as error:
        raise ExperimentError(*error.args) from error.__cause__
