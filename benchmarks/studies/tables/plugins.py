"""The data sources and metrics that the studies in this folder name."""

from collections.abc import Iterable
from functools import cache
from typing import Any

import numpy as np
import pandas as pd

from nashgossip.games import Batch, Dataset
from nashgossip.games.data.preprocessing.columns.frames import table_of
from nashgossip.games.data.preprocessing.schemas.declared_rules import breaks_rules
from nashgossip.games.data.sets.census_schema import census_schema
from nashgossip.runners import Outcome

from . import public
from .cart import cart
from .scores import scores

_BY_LABEL = {"income": public.adult, "num": public.heart, "SEX": public.census}


def heart() -> Dataset:
    """Returns the heart-disease table with all its columns and missing values."""
    return Dataset.of(public.heart().rows, "num", model_gaps=True)


@cache
def census(rules: str | None = None) -> Dataset:
    """Returns the census table with an inferred schema, or a declared one with the given `rules`."""
    rows = public.census().rows
    return Dataset.of(rows, "SEX", model_gaps=True) if rules is None else _declared_census(rows, rules)


def quality(outcome: Outcome) -> dict[str, float]:
    """Scores the rows that the players generated at the end; see scores.py."""
    return scores(*_frames(outcome))


def baselines(outcome: Outcome) -> dict[str, float]:
    """Scores the training rows themselves, and the rows of sequential CART.

    On Adult, it also counts the rows that equal a real row in all columns but the nearly unique `fnlwgt`.
    """
    table, train, test, made = _frames(outcome)
    others = {"real": train, "cart": cart(table, train, outcome.seed)}
    found = {f"{by}_{key}": value for by in others for key, value in scores(table, train, test, others[by]).items()}
    if "fnlwgt" in train:
        names = list(train.columns.drop("fnlwgt"))
        for by, rows in (others | {"trees": made}).items():
            found[f"{by}_in_training"] = public.among(rows, train, names).mean()
            found[f"{by}_in_held_out"] = public.among(rows, test, names).mean()
    return found


def broken(outcome: Outcome) -> float | None:
    """Returns the fraction of generated census rows that break a rule of the code book."""
    *_, made = _frames(outcome)
    return np.mean(breaks_rules(_declared_census(made, "code book").batch)) if "PUMA" in made else None


def _declared_census(rows: pd.DataFrame, rules: str) -> Dataset:
    book = census_schema(list(rows))
    densities = public.census().rows.groupby("PUMA").DENSITY.first()  # public, but not in the code book
    columns = {**book["columns"], "PUMA": {"kind": "categorical", "categories": list(densities.index)}}
    districts = [f"if PUMA is {name} then DENSITY is {density}" for name, density in densities.items()]
    declared = {"none": [], "code book": book["rules"], "districts": book["rules"] + districts}[rules]
    rows = rows.astype({"NOC": object, "NPF": object}).fillna({"NOC": "N", "NPF": "N"})
    return Dataset.of(rows, "SEX", schema={"columns": columns, "rules": declared}, model_gaps=True)


def _frames(outcome: Outcome) -> tuple[Any, ...]:
    """Returns the trial's table, and the training, held-out and generated rows of all players in random order."""
    specs = list(outcome.examiner.game.specs.values())
    table = _BY_LABEL[specs[0].label]()
    # A private row lacks the variable where its table has a marker such as "N", which the scores count as a category.
    categories = [one for one in specs[0].columns if one.name not in table.numeric and one.gap_texts]
    markers = {one.name: one.gap_texts[0] for one in categories if table.rows[one.name].notna().all()}

    def frame(batches: Iterable[Batch]) -> pd.DataFrame:
        rows = pd.concat([table_of(specs[0].columns, batch) for batch in batches], ignore_index=True)
        return table.typed(rows.sample(frac=1, random_state=0)).fillna(markers)

    train = frame(part for spec in specs for part in spec.parts)
    test = frame(part for spec in specs for part in spec.holdout_parts)
    return table, train, test, frame(outcome.after.values())
