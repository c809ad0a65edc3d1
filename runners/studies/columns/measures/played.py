"""The finished trial that a built-in measure reads."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .....games import ExponentialFamily, FleetGame, Game
from .....games.theory.equilibrium import ClosedForm, NoClosedFormError
from .....games.theory.joint_tables import closed_form_of
from ....engines.published import PublishedBatch
from ....evaluation.outcome import Outcome
from ....experiments.derived.settings import DerivedSettings
from ....experiments.experiment import Experiment
from ...definition.study_file import StudyError


@dataclass(frozen=True, eq=False)
class Played:
    """A finished trial, together with its experiment and its game.

    A property raises `NoClosedFormError` if it does not apply to the trial's models.

    Arguments:
        late: the players' mean parameters at the newest records of the run's last quarter, or None. The shape is
            `[records, players, parameters]`.
        published: the newest `KEPT_MESSAGES` messages of each player, as far as a measure attacks them.
        used: the `bytes`, the `simulated_time` and the `consensus_distance` at each measurement, by its `time`.
        derived: the values that were chosen for keys that the experiment left out.
    """

    experiment: Experiment
    game: Game | FleetGame
    outcome: Outcome
    late: NDArray[np.float64] | None
    published: Sequence[PublishedBatch] = ()
    used: Mapping[float, Mapping[str, Any]] = field(default_factory=dict)
    derived: DerivedSettings = field(default_factory=DerivedSettings)

    def require_players(self) -> Game:
        """Returns the game, or raises `StudyError` if it is a `FleetGame`, which has no player objects."""
        if isinstance(self.game, FleetGame):
            raise StudyError("needs individual players, which a graph of arrays does not have; leave it out")
        return self.game

    @property
    def closed_form(self) -> ClosedForm:
        """The closed-form solution, which exists if all players have the same exponential family."""
        closed_form = closed_form_of(self.require_players())
        if not isinstance(closed_form, ClosedForm):
            raise NoClosedFormError("the players do not share one exponential family")
        return closed_form

    @property
    def family(self) -> ExponentialFamily:
        """The exponential family of the first player."""
        game = self.require_players()
        if (family := game.specs[game.players[0]].family) is None:
            raise NoClosedFormError("the players have no exponential family")
        return family

    @property
    def end(self) -> NDArray[np.float64]:
        """The players' mean parameters at the last record of the run, `[players, parameters]`."""
        if self.late is None:
            raise NoClosedFormError("the players have no exponential family")
        return np.asarray(self.late[-1])
