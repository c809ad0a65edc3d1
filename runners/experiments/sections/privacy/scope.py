"""Lists the limits of the differential privacy guarantee that follow from an experiment's settings and data."""

from collections.abc import Iterator

from .....games import PlayerSpec, Variable
from .....games.data.partition.parts import Part
from .....games.data.preprocessing.columns.columns import key_of
from .....games.data.preprocessing.schemas.schema import Schema
from ...experiment import Experiment


def exclusions(experiment: Experiment, spec: PlayerSpec, part: Part | None) -> tuple[str, ...]:
    """Returns sentences on what a player's privacy guarantee ε does not cover.

    Most of them restate what the data pipeline has recorded as inferred. The result is empty for synthetic data,
    which has no `part`, and for built-in data, which is public.
    """
    if part is None or part.source.is_public:
        return ()
    inferred = (inference.among(spec.variables.names) for inference in part.inferred)
    return (
        *(inference.caveat() for inference in inferred if inference is not None),
        *_of_empty_rows(spec, part),
        *exclusions_of_settings(experiment),
    )


def _of_empty_rows(spec: PlayerSpec, part: Part) -> Iterator[str]:
    """Yields a sentence if the values of a row can decide whether it counts among the player's rows."""
    variables = [v for v in part.dataset.batch.space if v.name in spec.variables and part.observes(v)]
    optional = {v.name for v in variables if _is_optional(part, v)}
    removed = {name for name, share in part.player.missing.items() if share > 0}
    if optional and all(v.name in optional | removed for v in variables):
        yield (
            "ε does not cover the number of rows that are empty throughout, which players skip; declare one column "
            "without `gaps` in data.schema, or save the labels of arrays as integers."
        )


def _is_optional(part: Part, variable: Variable) -> bool:
    """Returns whether the layout of a file allows a row to lack a variable. Missing-value indicators are ignored."""
    if variable.name == part.dataset.predicted and part.source.unlabelled is not None:
        return True
    if part.source.kind != "table":
        return part.dataset.origin(variable.name).optional
    if variable.shape:  # Any cell in a column of paths or texts may be empty.
        return True
    schema = part.source.options.get("schema")
    columns = {} if schema is None else Schema.of(schema).columns
    return key_of(variable.name) in {key_of(name) for name, declared in columns.items() if declared.fill is None}


def exclusions_of_settings(experiment: Experiment) -> Iterator[str]:
    """Yields the sentences that do not depend on the data."""
    if any(one.kind == "judge" for one in (experiment.verifier, *experiment.verifier.players.values())):
        yield "ε does not cover a verifier of kind judge, which learns from all rows; use another kind."
