"""Finds the points whose games certainly cannot be built, without reading any data."""

import re
import warnings
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple, final

from ....games.data.spec import OWN_FILES
from ....topology import generator_names
from ...experiments.conditions import require_game
from ...experiments.experiment import Experiment, inputs_of
from ...experiments.files.inputs import places_text
from ...experiments.files.loading import experiment_of
from ...experiments.sections.topology.graph import bare_graph, topology_roles
from ..planning.trials import Trial
from ..ranking.objective import setting_text
from ..rows import ReadOnlyRows

_MOST_PLAYERS = 1_000
"""Larger graphs are not generated in advance, because that could delay the start of a study noticeably."""


class Problem(NamedTuple):
    """A sentence on what is wrong, and where in the study it is, unless that is obvious."""

    text: str
    place: str = ""

    def __str__(self) -> str:
        return f"{self.place}: {self.text}" if self.place else self.text


def failure_warnings(base: Mapping[str, Any], trials: Sequence[Trial]) -> list[str]:
    """Returns one warning for each reason for which trials will fail."""
    check = GameCheck()
    firsts = [trial for trial in trials if trial.replicate == 0]
    reasons = (check.failures(experiment_of(dict(base), settings=trial.settings)) for trial in firsts)
    problems = by_points([trial.values for trial in firsts], reasons)
    return [f"trials will fail {problem.place or 'at all settings'}: {problem.text}" for problem in problems]


def by_points(points: ReadOnlyRows, reasons: Iterable[Iterable[str]]) -> list[Problem]:
    """Merges the reasons of each point. Reasons that differ only in their numbers count as one problem."""
    found: dict[str, tuple[str, dict[int, None]]] = {}
    for number, texts in enumerate(reasons):
        for text in texts:
            _, affected = found.setdefault(re.sub(r"(?<![\w.])-?\d[\d.e-]*", "", text), (text, {}))
            affected[number] = None
    problems = []
    for text, affected in found.values():
        first = points[min(affected)]
        example = setting_text(list(first), first)
        if len(affected) == len(points):
            problems.append(Problem(text))
        elif len(affected) == 1:
            problems.append(Problem(text, f"at {example}"))
        else:
            problems.append(Problem(text, f"at {len(affected)} of {len(points)} settings (first: {example})"))
    return problems


@final
class GameCheck:
    """Checks the games of a study's points. Each distinct graph is built once."""

    def __init__(self) -> None:
        self._of_graphs: dict[str, list[str]] = {}

    def failures(self, experiment: Experiment) -> Iterator[str]:
        """Yields the reasons why the game of an experiment cannot be built."""
        try:
            require_game(experiment)
        except ValueError as error:
            yield str(error)
        yield from _self_weight_failures(experiment)
        inputs = inputs_of(experiment)
        for one in inputs.entries:
            if one.key == "data.file" and experiment.data.source in OWN_FILES and one.is_missing:
                yield f"data.file is {one.name}, which is not in {places_text(inputs.search.places(one.name))}"
        graph = repr((experiment.topology, experiment.changes.kind))
        if graph not in self._of_graphs:
            self._of_graphs[graph] = _graph_failures(experiment)
        yield from self._of_graphs[graph]


def _self_weight_failures(experiment: Experiment) -> list[str]:
    section = experiment.alpha
    if section.scheme == "explicit" or section.edges is not None:
        return []
    given = section.self_weight
    values = given.values() if isinstance(given, dict) else [given]
    return [f"alpha.self_weight is {value:g}, expected a number from 0 to 1" for value in values if not 0 <= value <= 1]


def _graph_failures(experiment: Experiment) -> list[str]:
    section = experiment.topology
    size = section.arguments.get("n")
    is_large = isinstance(size, int) and size > _MOST_PLAYERS
    if section.file is None and (is_large or section.generator not in generator_names()):
        return []
    try:
        with warnings.catch_warnings(action="ignore"), inputs_of(experiment).naming_places():  # The trials warn.
            bare_graph(section, roles=topology_roles(experiment))
    except (ValueError, OSError) as error:
        return [str(error)]
    return []
