"""Lists the limits of the differential privacy guarantee that follow from an experiment's settings and data."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from .....games import Dataset, PlayerSpec, Variable
from .....games.data.errors import abridged
from .....games.data.preprocessing.columns.columns import key_of
from .....games.data.preprocessing.schemas.schema import Schema
from .....games.privacy import inferred_columns
from ...experiment import Experiment
from ..data.blind import BLIND_SPLITS, is_blind, is_own_data
from ..data.keys import OWN_FILES
from ..data.parts import Part
from ..data.sources import is_table, options_of, source_of

_GUESSABLE = 2**32
"""The value below which the seed of the privacy noise counts as guessable by exhaustive search."""


def exclusions(experiment: Experiment, spec: PlayerSpec, part: Part | None) -> tuple[str, ...]:
    """Returns sentences on what a player's privacy guarantee ε does not cover.

    The result is empty for synthetic data, which has no `part`, and for built-in data, because such data is public.
    """
    if part is None or not is_own_data(experiment, part.entry):
        return ()
    return (
        *_of_variables(experiment, spec, part),
        *_of_source(experiment, part),
        *_of_split(experiment, part),
        *_of_empty_rows(experiment, spec, part),
        *_of_settings(experiment),
    )


def _of_variables(experiment: Experiment, spec: PlayerSpec, part: Part) -> Iterator[str]:
    """Yields the sentences on variables that are described by the private rows, and not by a declaration."""
    dataset = part.dataset
    variables = [v for v in dataset.batch.space if v.name in spec.variables]
    if is_table(experiment, part.entry) or source_of(experiment, part.entry) == "census":
        yield from inferred_columns(dataset.columns)
        names = [v.name for v in variables if v.shape and _is_nearly_empty(dataset, v.name)]
    else:
        named = {column.variable for column in dataset.columns if column.words}
        names = [v.name for v in variables if v.name in named or dataset.origin(v.name).inferred]
    if experiment.data.classes:
        names = [name for name in names if name != dataset.label]
    if names:
        yield (
            f"ε does not cover the kinds and categories of {abridged(names, 8)}, which were taken from the private "
            "rows; list the classes in data.classes, save bits as booleans, or give the data as a table and declare "
            "them in data.schema."
        )


def _is_nearly_empty(dataset: Dataset, name: str) -> bool:
    """Returns whether at most one row has a variable. A column of paths or texts is recognised by its filled cells."""
    if dataset.gaps is None:
        return False
    filled = ~dataset.gaps[:, dataset.batch.space.names.index(name)]
    return bool(filled.sum() <= 1)


def _of_source(experiment: Experiment, part: Part) -> Iterator[str]:
    """Yields the sentences on loaders and encoders in which one row can affect others."""
    source = source_of(experiment, part.entry)
    options = _options(experiment, part)
    if source == "medmnist":
        if options.get("classes") is None:
            yield "ε does not cover the number of classes, which the largest label gives; set the option classes."
    elif source not in (*OWN_FILES, "census"):
        yield (
            f"ε does not cover what the loader {source} computes from several rows, such as scales, classes or their "
            "order; check that it treats each row on its own."
        )
    if source == "text":
        yield (
            "ε does not cover a whole text that was split into several rows, or skipped as empty; it holds for each "
            "row."
        )
    is_parquet = str(options["file"]).lower().endswith(".parquet")
    if source == "images" and is_parquet and options.get("colour") is None:
        yield "ε does not cover whether any image is stored in colour; set the option colour to true or false."
    encoders = {**experiment.data.encoders, **part.entry.get("encoders", {})}
    if names := [name for name in part.dataset.encoders if _is_own_code(encoders.get(name))]:
        yield (
            f"ε does not cover your own encoder of {abridged(names, 8)} if it was fitted to private rows, or mixes the "
            "rows of a batch; check that it is public, and treats each row on its own."
        )


def _is_own_code(encoder: Any) -> bool:
    kind = encoder.get("kind") if isinstance(encoder, Mapping) else encoder
    return ":" in str(kind)


def _of_split(experiment: Experiment, part: Part) -> Iterator[str]:
    """Yields the sentences on splits in which one row can move other rows."""
    kind = experiment.data.split.kind
    if not is_blind(experiment):
        yield (
            "ε does not cover data.blind=false, with which one row can change the rows that players train on and the "
            "variables that they send; leave it out in a new run."
        )
    if part.shard.owner is None and kind not in BLIND_SPLITS:
        yield (
            f"ε does not cover the split {kind!r}, in which one row can affect several players; set "
            "data.split.kind=iid, or name the owner of each row in data.player."
        )
    file = _options(experiment, part)["file"]
    is_folder = file is not None and Path(str(file)).is_dir()
    if is_folder and len(part.shard.train) < len(part.dataset):
        yield (
            "ε does not cover the paths of the files, and so their class folders, because the order of the paths "
            "determines the split; list the files in a table, or give each player its own folder, with data.holdout=0 "
            "and without data.test_share."
        )


def _of_empty_rows(experiment: Experiment, spec: PlayerSpec, part: Part) -> Iterator[str]:
    """Yields a sentence if the values of a row can decide whether it counts among the player's rows."""
    variables = [v for v in part.dataset.batch.space if v.name in spec.variables and part.observes(v)]
    optional = {v.name for v in variables if _is_optional(experiment, part, v)}
    removed = {name for name, share in part.missing.items() if share > 0}
    if optional and all(v.name in optional | removed for v in variables):
        yield (
            "ε does not cover the number of rows that are empty throughout, which players skip; declare one column "
            "without gaps in data.schema, or save the labels of arrays as integers."
        )


def _is_optional(experiment: Experiment, part: Part, variable: Variable) -> bool:
    """Returns whether the layout of a file allows a row to lack a variable. An indicator of gaps is never missing."""
    if variable.name == part.dataset.label and part.entry.get("unlabelled") is not None:
        return True
    if not is_table(experiment, part.entry):
        return part.dataset.origin(variable.name).optional
    if variable.shape:  # Any cell in a column of paths or texts may be empty.
        return True
    schema = _options(experiment, part)["schema"]
    columns = {} if schema is None else Schema.of(schema).columns
    return key_of(variable.name) in {key_of(name) for name, declared in columns.items() if declared.fill is None}


def _of_settings(experiment: Experiment) -> Iterator[str]:
    """Yields the sentences that do not depend on the data."""
    if any(one.kind == "judge" for one in (experiment.verifier, *experiment.verifier.players.values())):
        yield "ε does not cover a verifier of kind judge, which learns from all rows; use another kind."
    if experiment.privacy.noise_version == 1:
        yield (
            "ε does not cover other runs with this seed and another schema or model, which have the same noise under "
            "privacy.noise_version 1; give each new run a new seed."
        )
    if experiment.seed < _GUESSABLE and not experiment.privacy.secret:
        yield (
            "ε assumes that the seed of the noise is secret, and this one can be guessed; for real data set "
            "privacy.secret=true, and do not share the run's folder."
        )


def _options(experiment: Experiment, part: Part) -> dict[str, Any]:
    return {"file": experiment.data.file, "schema": experiment.data.schema, **options_of(experiment, part.entry)}
