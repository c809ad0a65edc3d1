"""Measures players inside their actors, and fetches their final states."""

from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from typing import Any, final

import ray

from .....agents import Player, State
from .....games import Batch
from .....games.exchange.settings import merges_parameters
from .....topology._support.values.mappings import by_position
from ...measurements import Measurements, MeasurePlayer, by_field
from .layout import Layout

type Call = Callable[..., Mapping[int, Any]]
"""A function that calls a method on all actors, like `ActorPool.call`, and handles their failures."""


@final
class Queries:
    """Asks all actors side by side, and merges their answers in the order of the game.

    Attributes:
        measures_at_start: whether the measurement before the first move computes anything.
    """

    def __init__(self, layout: Layout, measurements: Measurements) -> None:
        self._layout = layout
        self._measurements = measurements
        reads_parameters = merges_parameters(layout.game.exchange) and layout.deployment.source is None
        has_metrics = any(spec.metrics for spec in layout.game.specs.values())
        has_rows = bool(measurements.rows) or measurements.test is not None
        self.measures_at_start = has_rows or reads_parameters or has_metrics

        tests = {player: rows for player in layout.game.players if (rows := measurements.test_of(player)) is not None}
        distinct = {id(rows): rows for rows in tests.values()}  # Players may share their test rows.
        references = {key: ray.put(rows) for key, rows in distinct.items()}
        self._tests: dict[int, dict[Hashable, Any]] = {}  # by actor and player
        for player, own in tests.items():
            self._tests.setdefault(layout.homes[player], {})[player] = references[id(own)]

    def measure(self, call: Call, absent: Collection[Hashable] = (), *, first: bool, last: bool) -> dict[str, Any]:
        """Measures each player that is not absent, and returns the fields of an `Observation`."""
        deployment = self._layout.deployment
        states = deployment.source is None  # A driver without rows gets only aggregates.
        function = self._measurements._function(self._layout.game, absent, first=first, last=last, states=states)
        shared = ray.put(function)  # It may hold the pooled rows.

        # Ray sends this function by value, with all that it refers to: it must not refer to `self`.
        def ask(
            player: Player, measure: MeasurePlayer, tests: Mapping[Hashable, int], *rows: Batch | Sequence[Batch]
        ) -> dict[str, Any]:
            if player.name in absent:
                return {}
            test = rows[tests[player.name]] if player.name in tests else None
            return measure(player, test)

        def arguments(index: int) -> tuple[Any, ...]:
            tests = self._tests.get(index, {})
            # Ray resolves only references that are arguments themselves.
            places = by_position(dict.fromkeys(tests.values()))
            return ask, shared, {player: places[rows] for player, rows in tests.items()}, *places

        answers = call("measure", each=arguments, patience=deployment.patience).values()
        return by_field(self._in_order(answers))

    def collect_published(self, call: Call) -> None:
        """Fetches the published batches that the actors keep for an audit, if they keep any."""
        if (archive := self._layout.deployment.persistence.kept) is not None:
            for batches in call("published").values():
                archive.merge(batches)

    def states(self, call: Call, stored: Mapping[Hashable, State]) -> dict[Hashable, State]:
        """Returns `Observation.states`. The `stored_states` are not fetched, but loaded on demand."""
        if self._layout.deployment.persistence.whole_states:
            return self._in_order(call("state").values())
        answers = call("models", each=lambda index: (stored.keys() & self._layout.hosted_by(index),))
        return self._in_order([stored, *answers.values()])

    def _in_order(self, parts: Iterable[Mapping[Hashable, Any]]) -> dict[Hashable, Any]:
        answers: dict[Hashable, Any] = {}
        for part in parts:
            answers.update(part)
        return {p: answers[p] for p in self._layout.game.players if p in answers}
