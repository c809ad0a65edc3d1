"""Converts fitted preprocessors to and from plain values, which hold neither rows nor code."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, astuple, replace
from typing import Any

from ....topology._support.values.mappings import only
from ...metadata.columns import Column
from ...metadata.inferences import Inference
from ...space import Space
from ...variables.variable import Variable
from ..coding import Coding, Scale
from ..dataset import Dataset
from ..spec import DataSpec
from .preprocessor import Preprocessor


def as_json(preprocessors: Sequence[Preprocessor]) -> dict[str, Any]:
    """Returns the settings of a game's preprocessors, and one entry for all players with the same fitted values."""
    players: dict[str, list[int]] = {}
    for preprocessor in preprocessors:
        players.setdefault(json.dumps(_fitted_values(preprocessor)), []).extend(preprocessor.source.players)
    entries = [{"players": sorted(positions), **json.loads(text)} for text, positions in players.items()]
    return {"settings": preprocessors[0].spec.switches(), "fitted": entries}


def from_json(stored: Mapping[str, Any], spec: DataSpec) -> list[Preprocessor]:
    """Returns the preprocessor of each source in `spec`, the specification of the run that stored them.

    Raises:
        LookupError, TypeError, ValueError: the values are damaged.
    """
    settings = only(stored["settings"], vars(spec.preprocessing))
    spec = replace(spec, preprocessing=replace(spec.preprocessing, **settings))
    by_player: dict[int, tuple[Dataset, str | None, tuple[Inference, ...]]] = {}
    for entry in stored["fitted"]:
        inferred = tuple(Inference(one["what"], one["remedy"], tuple(one["variables"])) for one in entry["inferred"])
        by_player |= dict.fromkeys(entry["players"], (_template(entry), entry["sheet"], inferred))
    return [Preprocessor(source, spec, *by_player[source.players[0]]) for source in spec.sources]


def _fitted_values(preprocessor: Preprocessor) -> dict[str, Any]:
    template = preprocessor.template
    scales = template.coding.scales if preprocessor.spec.preprocessing.compares_sources else {}
    return {
        "label": template.label,
        "target": template.target,
        "variables": [asdict(variable) for variable in template.batch.space],
        "columns": [column.as_json() for column in template.columns],
        "encoders": dict(template.encoders),
        "classes": dict(template.coding.classes),
        "scales": {name: astuple(scale.coarse()) for name, scale in scales.items()},
        "decimal": template.coding.decimal,
        "orders": template.coding.orders,
        "limits": template.coding.limits,
        "sheet": preprocessor.sheet,
        "inferred": [asdict(inference) for inference in preprocessor.inferred],
    }


def _template(entry: Mapping[str, Any]) -> Dataset:
    space = Space(tuple(Variable(**{**v, "shape": tuple(v["shape"])}) for v in entry["variables"]))
    columns = tuple(map(Column.from_json, entry["columns"]))
    scales = {name: Scale(*values) for name, values in entry["scales"].items()}
    coding = Coding(entry["classes"], scales, entry["decimal"], entry["orders"], entry["limits"])
    return Dataset(
        "the private rows",
        space.empty(),
        entry["label"],
        columns=columns,
        encoders=entry["encoders"],
        coding=coding,
        target=entry["target"],
    )
