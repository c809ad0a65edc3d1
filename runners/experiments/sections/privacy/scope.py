"""Lists the limits of the differential privacy guarantee that follow from an experiment's settings and data."""

from .....games import PlayerSpec
from .....games.data.errors import abridged
from .....games.data.tables.columns import key_of
from .....games.data.tables.schema import Schema
from .....games.privacy import inferred_columns
from ...experiment import Experiment
from ..data.keys import OWN_FILES
from ..data.loading import BLIND_SPLITS
from ..data.sources import is_table, reads_own_census

_GUESSABLE = 2**32
"""The value below which the seed of the privacy noise counts as guessable by exhaustive search."""


def exclusions(experiment: Experiment, spec: PlayerSpec) -> tuple[str, ...]:
    """Returns sentences on what a player's privacy guarantee ε does not cover.

    The result is empty for synthetic and built-in data, because such data is public. A user's own file is not public,
    even if the loader `census` reads it.
    """
    data, census = experiment.data, reads_own_census(experiment)
    if data.sources.isdisjoint(OWN_FILES) and not census:
        return ()
    table = census or any(is_table(experiment, options) for options in ({}, *data.players.values()))
    sentences = list(inferred_columns(spec.columns) if table else ())
    if not table or len(data.sources) > 1:
        sentences += _inferred_variables(experiment, spec)
    if spec.owner is None and data.split.kind not in BLIND_SPLITS:
        sentences.append(
            f"ε does not cover the split {data.split.kind!r}, in which one row can affect several players; set "
            "data.split.kind=iid, or name the owner of each row in data.player."
        )
    if data.schema is not None and _may_be_empty(Schema.of(data.schema), spec):
        sentences.append(
            "ε does not cover the number of rows that are empty throughout, which players skip; declare one column "
            "without gaps in data.schema."
        )
    if any(one.kind == "judge" for one in (experiment.verifier, *experiment.verifier.players.values())):
        sentences.append("ε does not cover a verifier of kind judge, which learns from all rows; use another kind.")
    if experiment.privacy.noise_version == 1:
        sentences.append(
            "ε does not cover other runs with this seed and another schema or model, which have the same noise under "
            "privacy.noise_version 1; give each new run a new seed."
        )
    if experiment.seed < _GUESSABLE and not experiment.privacy.secret:
        sentences.append(
            "ε assumes that the seed of the noise is secret, and this one can be guessed; for real data set "
            "privacy.secret=true, and do not share the run's folder."
        )
    return tuple(sentences)


def _may_be_empty(schema: Schema, spec: PlayerSpec) -> bool:
    """Returns whether the schema allows a row in which all variables of a player are missing."""
    with_gaps = {key_of(name) for name, declared in schema.columns.items() if declared.fill is None}
    # This is False if the player has a missing-value indicator, because every row has a value for it.
    return with_gaps.issuperset(map(key_of, spec.variables.names))


def _inferred_variables(experiment: Experiment, spec: PlayerSpec) -> tuple[str, ...]:
    """Returns sentences on what the privacy guarantee ε does not cover for arrays, images or texts.

    Such data has no schema. This function is the counterpart of `inferred_columns`, which handles tables.
    """
    data = experiment.data
    if "npz" in data.sources or ("images" in data.sources and not spec.columns):
        # The values of an array decide whether it is binary or a count, and how many categories it has.
        groups = [{"label": data.label, **data.options, **own} for own in data.players.values() or [{}]]
        declared = {own["label"] for own in groups} if all(own.get("classes") for own in groups) else set()
        declared -= {column.variable for column in spec.columns}  # category names are still read from the rows
        names = [v.name for v in spec.variables if v.kind != "real" and v.name not in declared]
    else:
        names = [column.name for column in spec.columns if column.words]
    sentences = []
    if names:
        sentences.append(
            f"ε does not cover the kinds and categories of {abridged(names, 8)}, which were taken from the private "
            "rows; use only categories that are public, or give the data as a table and declare them in data.schema."
        )
    if "text" in data.sources:
        sentences.append("ε does not cover a whole text that was split into several rows; it holds for each row.")
    return tuple(sentences)
