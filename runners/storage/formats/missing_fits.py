"""Fits the trees and mixtures that were stored with their training rows instead of a fit, before format 12."""

from collections.abc import Mapping
from typing import Any

import numpy as np

from ....agents import GeneratorWithClassifier
from ....agents.models.protocol import GenerativeModel, Source, limited_threads
from ....agents.models.sampling import classes_of
from ....games.metadata.grid import Cells
from ....topology._support.values.mappings import only
from .states import has_pool, has_resampler


def load_fitted(model: GenerativeModel, state: Mapping[str, Any]) -> None:
    """Loads a stored state into a model. If the state lacks its fit, the model learns from the stored rows."""
    model.load(dict(state))
    if isinstance(model, GeneratorWithClassifier):
        load_fitted(model._generator, state["generator"])
        load_fitted(model._classifier, state["classifier"])
    elif has_pool(state) and state["mixture"] is None:
        _fit(model, state, _pooled_sources(model, state["pool"]), np.random.default_rng(0))
    elif has_resampler(state) and state["chain"] is None:
        rng = np.random.default_rng(state["postponed"]["seed"])
        _fit(model, state, _resampled_sources(model, state, rng), rng)


def _fit(model: GenerativeModel, state: Mapping[str, Any], sources: list[Source], rng: np.random.Generator) -> None:
    """Fits a model, and keeps the rest of its state, such as the class prior that its private rows gave it."""
    with limited_threads(1):  # The rounding must not depend on the caller.
        model.learn(sources, rng)
    model.load({**state, **only(model.state(), ("chain", "mixture"))})


def _pooled_sources(model: GenerativeModel, pool: Mapping[str, Any]) -> list[Source]:
    """Returns the rows of each class of a mixture, with its probability as their weight."""
    space = model.space
    rows = space.batch(pool["rows"])
    classes = classes_of(rows, space.labels[0] if space.labels else None)
    return [Source(rows.select(np.flatnonzero(classes == c)), float(pool["shares"][c])) for c in np.unique(classes)]


def _resampled_sources(model: GenerativeModel, state: Mapping[str, Any], rng: np.random.Generator) -> list[Source]:
    """Returns the training rows of trees. Stand-ins come first, or else trees of the private rows generate these."""
    from ....agents.models.trees.table import Table
    from ....agents.models.trees.training_rows import WeightedRows
    from ....agents.releases.tables.sources import sources_of

    resampler = state["resampler"]
    postponed = state["postponed"]
    cells = Cells(np.array(resampler["values"], np.float64), np.array(resampler["states"], np.int64))
    rows = WeightedRows(cells, np.asarray(resampler["weights"]))
    table = Table(model.space)
    count = postponed.get("stand_ins", 0)
    own = sources_of(table, rows.select(slice(count)), rng) if count else []
    received = sources_of(table, rows.select(slice(count, None)), rng) if count < len(rows) else []
    if resampler["private"] is not None:
        model.load({**state, "chain": resampler["private"]})
        own = [Source(model.generate(len(postponed["weights"]), rng), float(resampler["private_weight"]))]
    return [source._replace(own=True) for source in own] + received
