"""The result of a run."""

from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Any, cast, get_args

from ...agents import State
from ...agents.metrics.gains import CaresAbout
from ...games import Batch, Prediction
from ...games.model_hooks import Computation
from ...games.phases import Change
from ...topology import require_name
from ..convergence.diagnosis.findings import Finding
from ..convergence.diagnosis.outcomes import DiagnosisData
from ..convergence.measurement import Measurement as Measurement
from ..convergence.mmd.source_shares import SourceShares
from ..convergence.trace import Record as Record
from ..convergence.trace import aggregates_of
from ..convergence.weight_trace import Share, weights_frame
from ..engines.clocks import ROUNDS, Axis, Clock, Timeline
from ..engines.outages import Outage
from ..plain_values import finite
from . import parts
from .copied_rows import Copying
from .player_outcome import PlayerOutcome
from .worded_diagnosis import Diagnosis

if TYPE_CHECKING:
    import networkx as nx


class _ExaminerField:
    """The field `Outcome.examiner`. Reading it replaces a `DefaultEvaluator` by its `Examiner`, which loads scoring."""

    def __get__(self, outcome: object, owner: type | None = None) -> "parts.Examiner | None":
        examiner = None if outcome is None else vars(outcome)["examiner"]
        return examiner.examiner if isinstance(examiner, parts.DefaultEvaluator) else examiner

    def __set__(self, outcome: object, examiner: "parts.Examiner | parts.DefaultEvaluator | None") -> None:
        vars(outcome)["examiner"] = examiner


class _DiagnosisField:
    """The field `Outcome.diagnosis`. Its findings are worded when it is first read, which loads the answers."""

    def __get__(self, outcome: object, owner: type | None = None) -> Diagnosis:
        if outcome is None:
            raise AttributeError("the field has no default")
        values = vars(outcome)
        if isinstance(values["diagnosis"], DiagnosisData):
            values["diagnosis"] = parts.worded(values["diagnosis"])
        return cast("Diagnosis", values["diagnosis"])

    def __set__(self, outcome: object, diagnosis: Diagnosis | DiagnosisData) -> None:
        vars(outcome)["diagnosis"] = diagnosis


@dataclass(frozen=True, eq=False)
class Outcome:
    """The result of a run.

    Arguments:
        runner: the name of the engine.
        seed: the seed of all random streams.
        outcome: how the run ended, one of `diagnosis.OUTCOMES`.
        nash_gap: the largest and the mean regret in nats, each averaged over the last quarter of the run.
        equilibrium_error: the root mean square distance to the equilibrium over the last quarter of the run. The key
            `max` holds the value of the worst player, and `rms` the value over all players.
        prediction: the prediction of theory.
        rate: the measured slope of the log-error per unit of `time`.
        players: the results of the players, in the order of the graph.
        trace: the records, thinned to at most 2,048; see `Trace`.
        last: the last record.
        before: the rows generated before the first move, if they were measured. A resumed run has none.
        after: the rows generated after the last move, if they were measured.
        states: the states of the players, if they were requested.
        diagnosis: the reasons for the outcome, and the failure modes that were detected.
        measurements: the measurements of the run. A `FleetGame` has none.
        examiner: the `Examiner` that evaluated the measurements.
        changes: the changes in the set of present players, in order of time.
        aside: the players that failed and were set aside while the run continued, each with the reason for the failure.
        honest_error: the error of the honest players alone, or None if all are honest; see `costs.honest_error`.
        privacy: the privacy budget that was spent, and its cost; see `costs.privacy_figures`.
        graph: the graph at the end of the run, with its weights α, or None for a `FleetGame`.
        privacy_caveats: sentences that each name something that the players' privacy guarantee ε does not cover.
        copying: which players' private rows were found among generated rows, or None unless the data is a table.
        clock: the units of `time` and of `simulated_time` in the records.
        personal_states: the states of the trained personal models, from which `load_personal` restores them.
        cares_about: the population with which the headline begins; see `play`.
        consensus: the consensus distance at the end and the speed at which it shrank, as in the section `consensus` of
            the summary. It is None unless the players exchange parameters.
        mmd: the section `mmd` of the summary. If it is not None, the players share no exponential family, and all
            distances to the equilibrium estimate a maximum mean discrepancy (MMD).
        pooled: the section `pooled` of the summary, which has the distances from the pooled private rows, or None.
    """

    runner: str
    seed: int
    outcome: str
    nash_gap: Mapping[str, float | None]
    equilibrium_error: Mapping[str, float | None]
    prediction: Prediction
    rate: float | None
    players: Sequence[PlayerOutcome]
    trace: Sequence[Record]
    last: Record
    before: Mapping[Hashable, Batch | None]
    after: Mapping[Hashable, Batch | None]
    states: Mapping[Hashable, State]
    diagnosis: _DiagnosisField = _DiagnosisField()
    measurements: Sequence[Measurement] = ()
    examiner: _ExaminerField = _ExaminerField()
    changes: Sequence[Change] = ()
    aside: Mapping[Hashable, str] = field(default_factory=dict)
    _computations: Sequence[Computation] = field(default=(), kw_only=True, repr=False)
    honest_error: Mapping[str, float | int | None] | None = None
    privacy: Mapping[str, float | int | None] = field(default_factory=dict)
    graph: "nx.DiGraph[Any] | None" = None
    privacy_caveats: tuple[str, ...] = ()
    copying: Copying | None = None
    _shares: Iterable[Share] = ()
    clock: Clock = field(default_factory=Clock)
    personal_states: Mapping[Hashable, State] = field(default_factory=dict)
    cares_about: CaresAbout | None = None
    consensus: Mapping[str, Any] | None = None
    mmd: Mapping[str, Any] | None = None
    pooled: Mapping[str, float] | None = None
    _sources: SourceShares | Finding = field(default=Finding("no embedding"))
    _outages: Sequence[Outage] = ()
    _reason_has_sources: bool = False

    def __repr__(self) -> str:
        ending = parts.presentation_of(self).ending()
        return f"<Outcome of {len(self.players):,} players on {self.runner}, seed {self.seed}: {ending}>"

    @property
    def class_names(self) -> tuple[str, ...]:
        """The names of the classes in the user's table, by class number, or an empty tuple if they have none."""
        return () if self.examiner is None else self.examiner.class_shares.names

    @property
    def time_per_round(self) -> float | None:
        """The mean simulated duration of a round in the run's second half, or None unless rounds are timed."""
        whole = [record for record in (*aggregates_of(self.trace), self.last) if record.time % 1 == 0]
        if self.clock.time_unit != ROUNDS or not whole:  # A time limit may end the last round early.
            return None
        last = whole[-1]
        earlier = [record for record in whole if record.time <= last.time / 2]
        if not earlier or not last.time or last.simulated_time is None or earlier[-1].simulated_time is None:
            return None
        return (last.simulated_time - earlier[-1].simulated_time) / (last.time - earlier[-1].time)

    @cached_property
    def table_quality(self) -> "parts.TableQuality | None":
        """The quality report of the table rows generated at the end of the run, or None if the data is not a table.

        The report is computed on first access.
        """
        return None if self.examiner is None else parts.table_quality_of(self.examiner.game, self.after)

    @cached_property
    def gain(self) -> Mapping[str, Any]:
        """The gains of the honest players over training alone, as in the section `gain` of the summary."""
        return parts.presentation_of(self).gain()

    @property
    def headline(self) -> str:
        """A short summary of how the run ended, and of which players gained or lost over training alone."""
        return parts.presentation_of(self).headline()

    def figures(self) -> dict[str, Any]:
        """Returns the metrics of the run by name, as listed in `RUN_COLUMNS`.

        A metric in `OPTIONAL_COLUMNS` is left out if it does not apply.
        """
        return parts.presentation_of(self).figures()

    def frame(self, name: str = "outcome") -> Any:
        """Returns a table as a pandas frame, in which players have their `PlayerOutcome.title`.

        Arguments:
            name: the table to return. `outcome` has one row per player and the columns of `Run.frame`, with empty
                columns last. `sources` is as for `Run.frame`. `weights` holds the aggregation weights of the players
                that have a weighting rule. Its columns are `time`, `player`, `source` and `weight`. For a long run this
                table holds only the newest 200,000 weights, whereas a run directory stores all of them.

        Raises:
            UnknownNameError: no table has this name.
        """
        if require_name("frame", name, ("outcome", "weights", "sources")) == "weights":
            return weights_frame(self._shares, {str(one.player): one.title for one in self.players})
        if name == "sources":
            return parts.presentation_of(self).sources_frame()
        return parts.presentation_of(self).players_frame()

    def summary(self) -> dict[str, Any]:
        """Returns the metrics for JSON, with a dictionary per section. Missing and non-finite values are None."""
        sections: dict[str, Any] = {}
        for name, value in self.figures().items():
            section, dot, key = name.rpartition(".")
            (sections.setdefault(section, {}) if dot else sections)[key] = value
        cleaned: dict[str, Any] = finite(sections)
        return cleaned

    def timeline(self, axis: str | None = None) -> Timeline:
        """Returns the position of each record on the horizontal axis of a plot. For `axis` see `draw_convergence`."""
        records = list(aggregates_of(self.trace))
        records += [] if records and records[-1].time == self.last.time else [self.last]  # thinning may skip the last
        columns = {name: [getattr(r, name) for r in records] for name in get_args(Axis)}
        return Timeline.of(columns, self.clock, axis, self._outages, [change.figures() for change in self.changes])

    def draw_convergence(self, axis: Axis | None = None, *, ax: "parts.Panels | None" = None) -> "parts.Picture | None":
        """Plots the distance to the equilibrium with its prediction, beside the regret or the pooled distance.

        Partitions are shaded, and planned failures, returns, joins and leaves are marked along the top. The result is
        None if no distance was measured. `mmd["note"]` then says why.

        Arguments:
            axis: the quantity on the horizontal axis: `simulated_time`, `moves`, `bytes`, wall-clock `seconds`, or
                `time`. The default is simulated time if the engine has a simulated clock, and otherwise `time`.
            ax: the axes to draw on, instead of returning a new figure: one for the error, or two for both panels.

        Raises:
            ValueError: the run does not have this axis.
        """
        return parts.convergence_plot(self, self.timeline(axis), ax)

    def __str__(self) -> str:
        """Returns the headline, the results and the warnings, one per line."""
        return parts.presentation_of(self).text()

    def _repr_html_(self) -> str:
        """Returns the headline, the results and, if a distance was measured, the convergence plot."""
        picture = self.draw_convergence()
        return parts.presentation_of(self).html(None if picture is None else picture._repr_png_())

    def _answer(self, driver_scores: "Iterable[parts.PlayerScore]" = ()) -> "parts.Answer":
        """Returns the answer that the run will have once its results are stored."""
        return parts.presentation_of(self).answer(driver_scores)

    @cached_property
    def _player_rows(self) -> list[dict[str, Any]]:
        return parts.presentation_of(self).player_rows()
