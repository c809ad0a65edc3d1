"""Study metrics that compare a run with its predictions, and that count the alarms of its diagnosis."""

import numpy as np

from nashgossip.games import predict
from nashgossip.runners import Outcome


def floor_ratio(outcome: Outcome, after: float = 30) -> float:
    """Returns the RMS error from round `after` on, divided by the noise floor that is predicted before play."""
    squares = [record.error_rms**2 for record in outcome.trace if record.time >= after]
    return float(np.sqrt(np.mean(squares)) / predict(outcome.examiner.game).noise_floor_rms)


def replay_ratio(outcome: Outcome) -> float:
    """Returns the RMS error in the second half of a run, divided by the error that a replay of its moves predicts."""
    times, errors = np.transpose([(record.time, record.error_rms) for record in outcome.trace])
    late = times >= times[-1] / 2
    expected, _ = outcome.prediction.replay.mean(late)
    return float(np.sqrt(np.mean(errors[late] ** 2) / expected))


def alarms(outcome: Outcome) -> dict[str, int]:
    """Returns whether the diagnosis reports a failure, and whether it reports a disagreement with theory."""
    diagnosis = outcome.diagnosis
    return {
        "failure_reported": int(bool(diagnosis.signatures) or outcome.outcome not in ("converged", "budget reached")),
        "disagreement_reported": int(any(one.verdict == "disagrees" for one in diagnosis.comparisons)),
    }
