"""Tables, and scikit-learn estimators as people write them for these tables."""

from dataclasses import dataclass, field
from typing import Any

import numpy as np
import pandas as pd
from sklearn.calibration import CalibratedClassifierCV
from sklearn.compose import make_column_selector, make_column_transformer
from sklearn.ensemble import HistGradientBoostingClassifier, StackingClassifier, VotingClassifier
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import f1_score, make_scorer
from sklearn.model_selection import FixedThresholdClassifier, GridSearchCV, TunedThresholdClassifierCV
from sklearn.naive_bayes import GaussianNB, MultinomialNB
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import FunctionTransformer, OneHotEncoder, OrdinalEncoder, StandardScaler, TargetEncoder
from sklearn.svm import SVC
from sklearn.tree import DecisionTreeClassifier

TRAINING_ROWS = 200


def patients(labels=("no", "yes"), rows=320):
    """Returns a table whose label is not the last column, and whose classes overlap."""
    rng = np.random.default_rng(0)
    classes = rng.integers(len(labels), size=rows)
    wards = np.where(rng.random(rows) < 0.4, classes % 3, rng.integers(3, size=rows))
    return pd.DataFrame(
        {
            "ward": np.array(["west", "east", "south"])[wards],
            "ill": np.array(labels)[classes],
            "age": (40 + 12 * classes + 8 * rng.normal(size=rows)).round(1),
            "stage": rng.integers(1, 4, size=rows) + classes % 2,
            "pulse": rng.normal(70, 9, rows).round(1),
        }
    )


def with_gaps(table):
    """Removes the pulse mostly where the patient is ill, so that a missing value is informative."""
    rng = np.random.default_rng(1)
    table.loc[rng.random(len(table)) < np.where(table["ill"] == "yes", 0.6, 0.1), "pulse"] = np.nan
    table.loc[rng.random(len(table)) < 0.1, "ward"] = np.nan
    return table


def with_first_column(name, cells):
    table = patients()
    table.insert(0, name, np.resize(cells, len(table)))
    return table


class Booster(GaussianNB):
    """A classifier that needs the labels 0 to k - 1, as `xgboost.XGBClassifier` does."""

    def fit(self, X, y, sample_weight=None):
        if set(np.asarray(y).tolist()) != set(range(len(np.unique(y)))):
            raise ValueError("the classes must be 0, 1, ... without gaps")
        return super().fit(X, y, sample_weight)


def pipeline(categories=("ward",), numbers=("age", "stage", "pulse"), classifier=None, encoder=None, **options):
    """Returns the usual pipeline for a table. A tuple of columns stands for a list."""
    categories, numbers = (list(one) if isinstance(one, tuple) else one for one in (categories, numbers))
    steps = (encoder or OneHotEncoder(), categories), (StandardScaler(), numbers)
    return make_pipeline(make_column_transformer(*steps, **options), classifier or LogisticRegression())


def by_dtype(categories, numbers="number"):
    return pipeline(make_column_selector(dtype_include=categories), make_column_selector(dtype_include=numbers))


def imputing():
    words = make_pipeline(SimpleImputer(strategy="most_frequent"), OneHotEncoder())
    numbers = make_pipeline(SimpleImputer(strategy="median", add_indicator=True), StandardScaler())
    return make_pipeline(make_column_transformer((words, [0]), (numbers, slice(1, 4))), LogisticRegression())


def _age_per_pulse(frame):
    return (frame["age"] / frame["pulse"]).to_frame()


def _year(frame):
    return frame["seen"].dt.year.to_frame()


@dataclass(frozen=True, eq=False)
class Case:
    """An estimator, its table, the options that read the table, and the columns that the estimator's `X` lacks."""

    estimator: Any
    table: Any = field(default_factory=patients)
    options: dict = field(default_factory=dict)
    without: tuple = ()

    def features(self, rows=slice(None)):
        return self.table.drop(columns=["ill", *self.without])[rows]


_OVO = SVC(decision_function_shape="ovo")
_MEMBERS = [("linear", pipeline()), ("bayes", pipeline([0], [1], GaussianNB()))]
_NUMBERS = patients().drop(columns="ward")
_DATED = patients().assign(seen=lambda t: pd.Timestamp("2000-01-01") + pd.to_timedelta(t["age"].round() * 90, "D"))
_BOOSTING = {"max_iter": 5, "min_samples_leaf": 5}
_WEIGHTS = {"logisticregression__class_weight": [{"no": 1, "yes": 6}, {"no": 6, "yes": 1}]}

CASES = {
    "positions": Case(pipeline([0], [1, 3])),
    "names": Case(pipeline()),
    "mask": Case(pipeline([True, False, True, False], [False, True, False, False])),
    "passthrough": Case(pipeline(numbers=["pulse"], classifier=GaussianNB(), remainder="passthrough")),
    "dtype-object": Case(by_dtype(object), patients().astype({"ward": object})),
    "dtype-category": Case(by_dtype("category"), patients().astype({"ward": "category", "stage": "category"})),
    "dtype-bool-and-float": Case(
        by_dtype(bool, "float64"), patients().assign(stage=lambda t: t["stage"] > 2, age=lambda t: t["age"].round())
    ),
    "imputers": Case(imputing(), with_gaps(patients())),
    "only-an-imputer": Case(
        make_pipeline(SimpleImputer(add_indicator=True), GaussianNB()), with_gaps(patients()).drop(columns="ward")
    ),
    "only-an-encoder": Case(make_pipeline(OrdinalEncoder(), GaussianNB()), patients()[["ward", "stage", "ill"]]),
    "listed-categories": Case(pipeline(encoder=OrdinalEncoder(categories=[["west", "south", "east"]]))),
    "target-encoder": Case(pipeline(encoder=TargetEncoder(cv=3))),
    "function-of-names": Case(make_pipeline(FunctionTransformer(_age_per_pulse), GaussianNB())),
    "dates": Case(make_pipeline(make_column_transformer((FunctionTransformer(_year), ["seen"])), GaussianNB()), _DATED),
    "non-negative": Case(MultinomialNB(), _NUMBERS),
    "boosting-by-name": Case(
        HistGradientBoostingClassifier(categorical_features=["ward", "stage"], **_BOOSTING), with_gaps(patients())
    ),
    "boosting-by-position": Case(HistGradientBoostingClassifier(categorical_features=[0], **_BOOSTING)),
    "identifier-last": Case(pipeline([0], [1]), patients().assign(id=range(320)), without=("id",)),
    "identifier-dropped-by-name": Case(
        make_pipeline(make_column_transformer(("drop", ["id", "ward"]), remainder="passthrough"), GaussianNB()),
        with_first_column("id", range(320)),
    ),
    "search": Case(GridSearchCV(pipeline([0], [1]), {"logisticregression__alpha": [1000, 1]}, cv=2)),
    "search-with-labels": Case(GridSearchCV(pipeline(), _WEIGHTS, scoring=make_scorer(f1_score, pos_label="no"), cv=2)),
    "calibrated": Case(CalibratedClassifierCV(pipeline([0], [1], _OVO), cv=2)),
    "soft-voting": Case(VotingClassifier(_MEMBERS, voting="soft")),
    "hard-voting": Case(VotingClassifier(_MEMBERS)),
    "stacking": Case(StackingClassifier(_MEMBERS, cv=2)),
    "pairs-of-3": Case(pipeline(classifier=_OVO), patients(("a", "b", "c"))),
    "pairs-of-5": Case(GridSearchCV(pipeline(classifier=_OVO), {"svc__C": [1]}, cv=2), patients(tuple("abcde"))),
    "threshold": Case(FixedThresholdClassifier(pipeline(), threshold=0.15)),
    "threshold-of-first-class": Case(FixedThresholdClassifier(pipeline(), threshold=0.15, pos_label="no")),
    "threshold-of-label-1": Case(FixedThresholdClassifier(pipeline(), threshold=0.15, pos_label=1), patients((1, 2))),
    "threshold-of-margin": Case(FixedThresholdClassifier(pipeline(classifier=SVC()), threshold=0.8)),
    "tuned-threshold": Case(TunedThresholdClassifierCV(pipeline(), scoring="f1", cv=2, thresholds=9), patients((1, 2))),
    "weights-of-words": Case(pipeline(classifier=LogisticRegression(class_weight={"yes": 6}))),
    "weights-of-numbers": Case(pipeline(classifier=LogisticRegression(class_weight={1: 6})), patients((1, 2, 3))),
    "boolean-labels": Case(
        pipeline(classifier=DecisionTreeClassifier(max_depth=2, class_weight={True: 6})), patients((False, True))
    ),
}
