"""Specifications that may leave a player's process, because they hold no rows."""

from dataclasses import replace
from typing import Any

from ..exchange.moments import LabelledRows
from ..personal import standardises_arrays
from ..player_spec import PlayerSpec
from ..releases.kept import Release
from .classes import class_shares_among, label_of
from .data_summary import DataSummary
from .rows import row_spaces
from .task import personal_label


def without_rows(spec: PlayerSpec) -> PlayerSpec:
    """Returns the specification with a `DataSummary` in place of its training rows and held-out rows.

    The theoretical predictions are bit-identical with and without the rows. The exception is joint probability tables,
    which need more than the summary. A specification without training rows gets no new summary. For a player with a
    privacy budget, the summary has the released statistics, and the class shares and columns are removed.

    The class variable is `spec.label`, or if that is None, the only scalar categorical variable of the rows.

    >>> import numpy as np
    >>> from nashgossip.games import Gaussian
    >>> family = Gaussian((2,))
    >>> spec = PlayerSpec(family, data=family.space.batch({"x": [[1.0, 2.0], [3.0, 6.0]]}))
    >>> lean = without_rows(spec)
    >>> lean.data, lean.rows, lean.private_mean()
    (None, 2, array([2., 4.]))
    """
    lean = replace(spec, data=None, holdout=None, holdout_with_gaps=(), groups=None)
    secret = spec.private is not None
    if secret:
        lean = replace(lean, class_shares=None, columns=())
    if not spec.parts:
        return lean
    spaces = tuple(rows.space for rows in spec.parts)
    labels = {spec.label} if spec.label is not None else {label_of(space) for space in spaces} - {None}
    label = labels.pop() if len(labels) == 1 else None
    labelled = label is not None and all(label in space for space in spaces)
    summary = DataSummary(
        rows=spec.rows,
        statistics=None if spec.family is None else spec.mean_statistics(),
        class_shares=class_shares_among(spec.parts, str(label)) if labelled and not secret else None,
        label=label,
        variables=(spec.variables,) if secret else row_spaces(spec),  # the pattern of missing values is private too
        labelled=_labelled_rows(spec),
    )
    release = None if spec.kept_release is None else Release(spec.kept_release.value)  # the original refers to the rows
    return replace(lean, summary=summary, kept_release=release)


def with_release(spec: PlayerSpec, value: Any) -> PlayerSpec:
    """Returns the specification of a player with secret noise, with a release that was drawn earlier or elsewhere."""
    summary = spec.summary
    if summary is not None and spec.family is not None:
        summary = replace(summary, statistics=value)
    return replace(spec, summary=summary, kept_release=Release(value))


def _labelled_rows(spec: PlayerSpec) -> LabelledRows | None:
    if spec.exchange is None or spec.exchange.forwards or spec.private is not None:
        return None
    label = personal_label(spec)
    held = {variable.name: variable for part in spec.parts for variable in part.space}
    if label is None:
        return None
    return LabelledRows.of(spec.parts, list(held.values()), label, standardise=standardises_arrays(spec.personal))
