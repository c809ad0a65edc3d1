"""The read-only view of an `Outcome` from which its metrics and sentences are derived."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from ...agents.metrics.gains import CaresAbout
from ...games import Prediction
from ...games.model_hooks import Computation
from ...games.phases import Change
from ..convergence.diagnosis.findings import Finding
from ..convergence.measurement import Measurement
from ..convergence.mmd.source_shares import SourceShares
from ..convergence.trace import Record
from ..engines.clocks import Clock
from ..evaluation.copied_rows import Copying
from ..evaluation.player_outcome import PlayerOutcome
from ..evaluation.worded_diagnosis import Diagnosis
from .examiner import Examiner


@dataclass(frozen=True, match_args=False)  # It makes the attributes read-only for type checkers.
class RunResults(Protocol):
    """The attributes of an `Outcome`, which documents them. The modules that `Outcome` calls depend only on this."""

    seed: int
    outcome: str
    prediction: Prediction
    players: Sequence[PlayerOutcome]
    last: Record
    clock: Clock
    _reason_has_sources: bool
    measurements: Sequence[Measurement]
    changes: Sequence[Change]
    aside: Mapping[Hashable, str]
    _computations: Sequence[Computation]
    honest_error: Mapping[str, float | int | None] | None
    mmd: Mapping[str, object] | None
    _sources: SourceShares | Finding
    privacy: Mapping[str, float | int | None]
    privacy_caveats: tuple[str, ...]
    copying: Copying | None
    trace: Sequence[Record]
    graph: Any
    cares_about: CaresAbout | None

    @property
    def class_names(self) -> tuple[str, ...]: ...

    @property
    def diagnosis(self) -> Diagnosis: ...

    @property
    def _player_rows(self) -> list[dict[str, Any]]: ...

    @property
    def examiner(self) -> Examiner | None: ...

    def summary(self) -> dict[str, Any]:
        """Returns the metrics by section."""
