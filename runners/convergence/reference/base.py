"""The expected result of a run, from which its errors are measured."""

from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Literal, cast

import numpy as np

from ....agents.metrics.view_table import ViewTable
from ....games import FleetGame, Game, Prediction
from ....games.families.base import Array
from ....games.fleet.closed_form import FleetClosedForm
from ....games.game import specs_of
from ....games.phases import Phases
from ....games.theory.equilibrium import ClosedForm, NoClosedFormError
from ....games.theory.joint_tables import TableClosedForm
from ....games.theory.long_run import LongRun
from ....topology import GraphSequence
from ...engines.observation import Observation
from ..trace import Record

Kind = Literal["equilibrium", "graphs", "phases", "long-run mean", "class shares", "quality", "none"]
"""What a run is compared with.

- `equilibrium`: the one equilibrium of a game on a fixed graph.
- `graphs`: the equilibrium of the graph that applies at each time.
- `phases`: the equilibrium of the players that are present at each time.
- `long-run mean`: the time average of the models on graphs that keep changing.
- `class shares`: the class shares at equilibrium, for black-box models on a fixed graph. They decide the
  diagnosis only if no `DistanceMeter` applies.
- `quality`: nothing, because the players follow a baseline. Their scores and gains are the result.
- `none`: nothing. The diagnosis only tests whether the models stop changing.
"""

type AnyClosedForm = ClosedForm | FleetClosedForm | TableClosedForm


@dataclass(frozen=True, eq=False)
class Reference:
    """What a run is compared with. `choose_reference` chooses it before play.

    A run consists of periods, one for each graph. A fixed graph and a long-run mean have a single period.

    Arguments:
        kind: the kind of reference; see `Kind`.
        game: the game of all players.
        prediction: the prediction before play. With `phases` it is for the last phase, and the noise floor of an absent
            player is NaN.
        closed_forms: for each period, the closed form from which errors are measured, or None if there is none.
        starts: the time at which each period begins, in moves per player.
        graphs: the sequence of graphs, if the graph changes.
        phases: the phases, if players join or leave.
        long_run: the predicted long-run mean, if the graphs recur and it is known.
        reason: if the kind is `none` or `quality`, a clause that says why.
        changing_weights: whether the kind is `none` because the aggregation weights change during play.
        final_weights: whether `game` has the weights that the players had learned at the end of the run.
        has_regrets: whether the players maximise the utilities of the closed forms, which a rule or a verifier changes.
    """

    kind: Kind
    game: Game | FleetGame
    prediction: Prediction
    closed_forms: Sequence[AnyClosedForm | None] = (None,)
    starts: Sequence[float] = (0.0,)
    graphs: GraphSequence | None = None
    phases: Phases | None = None
    long_run: LongRun | None = None
    reason: str | None = None
    changing_weights: bool = False
    final_weights: bool = False
    has_regrets: bool = True

    @property
    def changing(self) -> bool:
        """Whether the graph changes during the run."""
        return self.graphs is not None or self.phases is not None

    @property
    def recurring(self) -> bool:
        """Whether the graph keeps changing, so that the players have no equilibrium at which to stay."""
        return self.prediction.long_run is not None

    @property
    def last_join_or_leave(self) -> float:
        """The last time at which a player joins or leaves, or 0 if none does."""
        return 0.0 if self.phases is None else self.phases.starts[-1]

    def period_at(self, time: float) -> int:
        """Returns the index of the period that contains `time`."""
        return bisect_right(self.starts, time) - 1

    def closed_form_at(self, time: float) -> AnyClosedForm | None:
        """Returns the closed form that applies at `time`, or None if there is none."""
        return self.closed_forms[self.period_at(time)]

    def equilibrium_at(self, time: float) -> Array:
        """Returns the mean parameters from which errors are measured at `time`, `[N, d]`, with NaN for absent players.

        Raises:
            NoClosedFormError: the players do not share an exponential family, or have no equilibrium at that time.
        """
        closed_form = self.closed_form_at(time)
        if not isinstance(closed_form, ClosedForm):
            raise NoClosedFormError("there is a time without an equilibrium in closed form")
        at = closed_form.equilibrium
        return at if self.phases is None else self.phases.spread(at, self.period_at(time))

    def compare(self, observed: Observation) -> tuple[Record, Array | None]:
        """Returns the record of an observation, and the mean parameters that were compared, `[N, d]`, if any."""
        period, phases = self.period_at(observed.time), self.phases
        closed_form, present = self.closed_forms[period], observed
        if phases is not None:
            views = ViewTable.of(observed._views).take(np.flatnonzero(phases.present[period]))
            present = replace(observed, players=views, mean_parameters=None)
        mode = self.prediction.mode if period == len(self.starts) - 1 else None
        regrets = errors = amplitude = means = None
        if isinstance(closed_form, TableClosedForm):
            tables = [view.mean for view in present._views if view.mean is not None]
            if len(tables) == len(closed_form.equilibrium):
                regrets, errors = closed_form.regrets(tables), closed_form.errors(tables)
                amplitude = mode.amplitude(closed_form.deviation(tables)) if mode else None
        elif closed_form is not None and (means := present.means) is not None:
            regrets, errors = (self.long_run or closed_form).regrets(means), closed_form.errors(means)
            amplitude = mode.amplitude(means - closed_form.equilibrium) if mode else None
        if phases is not None and regrets is not None and errors is not None:
            regrets, errors = phases.spread(regrets, period), phases.spread(errors, period)
        return Record.of(observed, regrets if self.has_regrets else None, errors, amplitude), means

    @cached_property
    def pooled(self) -> Array | None:
        """The mean statistics of the pooled rows of the players that are present at the end, `[d]`, or None."""
        closed_form = self.closed_forms[0 if self.phases is None else -1]
        if not isinstance(closed_form, ClosedForm):
            return None
        game = cast("Game", self.game) if self.phases is None else self.phases.games[-1]
        rows = [spec.rows for spec in specs_of(game)]
        return np.average(closed_form.anchors, axis=0, weights=rows) if any(rows) else None
