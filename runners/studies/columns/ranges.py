"""The values that the built-in columns of a study can take."""

import math
import re

_FRACTIONS = (
    "accuracy|accuracy_group|auc|total_variation|two_sample|distinct|copied|unknown|verified|delta|reached|"
    "influence_top|values_covered|events_left|undelivered_share|membership_auc|membership_auc_first|privacy_delta|"
    "honest_error_hostile_weight"
)

_NON_NEGATIVE = (
    "players|moves|messages|bytes|seconds|simulated_time|time_per_round|play_seconds|moves_per_second|edges|"
    "nash_gap|regret|error|error_ratio|floor|amplitude|equilibrium_error|honest_error|correlation_error|"
    "(time|moves|moves_made|messages|bytes)_to_target|averaging_(rounds|bytes)|gain_(players|gained|lost)|"
    "effective_sources|influence_concentration|distance_(own|measured|real|own_data|all_data)|"
    "bits_(untouched|at_first|per_byte|together)|untouched|frechet_(own|other|all)|classes|lost_classes|diversity|"
    "variance_(start|measured|left)|volume_left|noise_(measured|in_messages)|drift_measured|drifting|uniform|"
    "staleness|staleness_since_sent|epsilon|privacy_epsilon|cost_measured|privacy_measured_cost"
)

_RANGES = {
    _FRACTIONS: (0.0, 1.0),
    _NON_NEGATIVE: (0.0, math.inf),
    "gain_(accuracy|auc)": (-1.0, 1.0),
    "likeness|similarity": (-math.inf, 1.0),
}
"""The range of each group of metrics. A key is a pattern for their names, without prefixes and suffixes."""


def range_of(column: str) -> tuple[float, float]:
    """Returns the lowest and the highest possible value of a column. The limits of an unknown column are infinite.

    >>> range_of("accuracy_group_3"), range_of("mean_error"), range_of("gain_mean")
    ((0.0, 1.0), (0.0, inf), (-inf, inf))
    """
    for names, limits in _RANGES.items():
        if re.fullmatch(rf"(mean_)?({names})(_mean|_max|_rms|_\d+)?", column):
            return limits
    return -math.inf, math.inf
