"""Converts what earlier releases have stored.

This is the only package that knows their formats. Its functions convert what was read and write nothing, so read-only
folders and URLs open too. They recognise a format by its content, because resuming overwrites the number in
`about.json`. The module `missing_fits` is not imported here, because it needs the models.
"""

from .code import current_code_entry, current_code_hash, earlier_digests
from .experiments import (
    LAST_OUTDATED_RELEASE,
    checkpoint_settings,
    current_draft,
    current_experiment,
    has_reproducible_game,
    is_outdated,
    is_written_out,
    may_have_other_sites,
)
from .results import (
    current_preprocessors,
    encoder_options,
    numbered_parts,
    status_in,
    version_of,
    was_repaired,
    with_caveats,
)
from .stages import current_candidate
from .states import current_state
from .studies import current_study, current_trial, may_be_mislabelled, metric_columns_of

__all__ = [
    "LAST_OUTDATED_RELEASE",
    "checkpoint_settings",
    "current_candidate",
    "current_code_entry",
    "current_code_hash",
    "current_draft",
    "current_experiment",
    "current_preprocessors",
    "current_state",
    "current_study",
    "current_trial",
    "earlier_digests",
    "encoder_options",
    "has_reproducible_game",
    "is_outdated",
    "is_written_out",
    "may_be_mislabelled",
    "may_have_other_sites",
    "metric_columns_of",
    "numbered_parts",
    "status_in",
    "version_of",
    "was_repaired",
    "with_caveats",
]
