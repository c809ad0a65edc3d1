"""What the parameters of an estimator, and of the estimators inside it, say about the data that it was written for."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np

_COLUMN_PARAMETERS = (
    *("categorical_features", "interaction_cst"),  # scikit-learn
    *("categorical_feature", "cat_features", "interaction_constraints", "monotone_constraints"),  # boosting libraries
)
"""The parameters of classifiers that list columns. A string is a mode, such as `from_dtype`, and lists none."""


@dataclass(frozen=True)
class Expectations:
    """What an estimator expects of its inputs and labels.

    Arguments:
        handles_columns: whether it selects columns or encodes categories itself.
        uses_missing: whether it makes features of which values are missing, which the one-hot matrix does not show.
        has_pipeline: whether it contains a pipeline, to which a meta-estimator cannot pass weights.
        by_position: whether it selects any column by its position.
        named, used: the names of the columns that it selects, and of those among them that it does not drop.
        labels: the labels that it names, as in `class_weight` and `pos_label`, or to which it was fitted and frozen.
        has_positive_class: whether it has a positive class, which by default is the last one in sorted order.
    """

    handles_columns: bool
    uses_missing: bool
    has_pipeline: bool
    by_position: bool
    named: frozenset[str]
    used: frozenset[str]
    labels: frozenset[Any]
    has_positive_class: bool


def expectations_of(estimator: Any) -> Expectations:
    """Inspects an estimator, including its steps, its members and the candidates of a search.

    >>> from sklearn.linear_model import LogisticRegression
    >>> expectations_of(LogisticRegression(class_weight={"ill": 5})).labels
    frozenset({'ill'})
    """
    from sklearn.impute import MissingIndicator
    from sklearn.pipeline import Pipeline
    from sklearn.preprocessing import OneHotEncoder, OrdinalEncoder, TargetEncoder

    parameters = list(_nested("", estimator))
    estimators = [value for _, value in parameters if _is_estimator(value)]
    selections = [selection for name, value in parameters for selection in _selections(name, value)]
    keys = [key for selection, _ in selections for key in _keys(selection)]
    used_keys = [key for selection, is_used in selections if is_used for key in _keys(selection)]
    encodes = any(isinstance(one, OneHotEncoder | OrdinalEncoder | TargetEncoder) for one in estimators)
    # A frozen estimator keeps the names of the frame to which it was fitted.
    knows_names = any("feature_names_in_" in vars(one) for one in estimators if hasattr(one, "__dict__"))
    adds_indicators = any(name == "add_indicator" and value is True for name, value in parameters)
    return Expectations(
        handles_columns=bool(keys) or encodes or knows_names,
        uses_missing=adds_indicators or any(isinstance(one, MissingIndicator) for one in estimators),
        has_pipeline=any(isinstance(one, Pipeline) for one in estimators),
        by_position=any(not isinstance(key, str) and not callable(key) for key in keys),
        named=frozenset(key for key in keys if isinstance(key, str)),
        used=frozenset(key for key in used_keys if isinstance(key, str)),
        labels=frozenset(label for name, value in parameters for label in _labels(name, value)),
        has_positive_class=any(name == "pos_label" for name, _ in parameters),
    )


def _nested(name: str, value: Any) -> Iterator[tuple[str, Any]]:
    """Yields a parameter and all that it contains. Entries of a list, such as candidates, have the name of the list."""
    yield name, value
    if _is_estimator(value):
        value = value.get_params(deep=False)
    if isinstance(value, Mapping):
        for key, inner in value.items():
            yield from _nested(str(key).rpartition("__")[2], inner)
    elif isinstance(value, list | tuple):
        for inner in value:
            yield from _nested(name, inner)


def _is_estimator(value: Any) -> bool:
    return hasattr(value, "get_params") and not isinstance(value, type)


def _selections(name: str, value: Any) -> Iterator[tuple[Any, bool]]:
    """Yields the selections of columns in a parameter, each with whether these columns are used or dropped."""
    from sklearn.compose import ColumnTransformer

    if isinstance(value, ColumnTransformer):
        for _, transformer, selection in value.transformers:
            yield selection, transformer != "drop"
    elif name in _COLUMN_PARAMETERS and value is not None and not isinstance(value, str):
        yield value, True


def _keys(selection: Any) -> list[Any]:
    """Returns the names, positions, flags and functions in a selection of columns."""
    if isinstance(selection, slice):
        return [end for end in (selection.start, selection.stop) if end is not None]
    if isinstance(selection, str) or not hasattr(selection, "__iter__"):
        return [selection]
    return [key for part in selection for key in _keys(part)]


def _labels(name: str, value: Any) -> list[Any]:
    """Returns the labels that one parameter names."""
    from sklearn.frozen import FrozenEstimator

    if isinstance(value, FrozenEstimator):
        return list(np.asarray(getattr(value, "classes_", ())).tolist())
    if name == "class_weight" and isinstance(value, Mapping):
        return list(value)
    if name == "scoring" or hasattr(value, "_get_pos_label"):
        return _labels("pos_label", _positive_label(value))
    if name in ("pos_label", "constant") and np.isscalar(value):
        return [value]
    return []


def _positive_label(scoring: Any) -> Any:
    """Returns the positive label of a scorer, or None. It is 1 for a scorer such as `f1`."""
    from sklearn.metrics import get_scorer, get_scorer_names

    if isinstance(scoring, str) and scoring in get_scorer_names():
        scoring = get_scorer(scoring)
    # Scorers have no public access to their arguments.
    return scoring._get_pos_label() if hasattr(scoring, "_get_pos_label") else None
