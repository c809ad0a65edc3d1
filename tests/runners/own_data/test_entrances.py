"""Every entrance gives the same rows the same players, variables, classes and kinds of notes.

To cover more data, add a line to `CASES`. Its rows are passed in every form of `FORMS` to every function of `CALLS`.
"""

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.games.data.preprocessing.classes import class_names
from nashgossip.runners.experiments import prepare
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.topology._support.notes import as_note, reports

SITES = ("east", "north", "west")
ROWS = 150
Columns = dict[str, np.ndarray]
"""Rows by variable. `origin` names the site of each row, and `y` is the label, if there is one."""


def table(seed: int = 0) -> Columns:
    rng = np.random.default_rng(seed)
    is_ill = np.arange(ROWS) % 2
    return {
        "origin": np.repeat(SITES, ROWS // len(SITES)),
        "weight": rng.normal(is_ill),
        "height": rng.normal(size=ROWS),
        "pulse": rng.normal(size=ROWS),
        "diet": rng.choice(["fish", "meat", "plants"], ROWS),
        "y": np.array(["well", "ill"])[is_ill],
    }


def amounts(seed: int = 0) -> Columns:
    rows = table(seed)
    return rows | {"y": rows["weight"] + np.random.default_rng(seed + 10).normal(size=ROWS)}


def images(seed: int = 0) -> Columns:
    x = np.random.default_rng(seed).integers(256, size=(ROWS, 3, 3), dtype=np.uint8)
    return {"origin": table()["origin"], "x": x, "y": np.arange(ROWS) % 3}


def unlabelled(rows: Columns) -> Columns:
    return {name: values for name, values in rows.items() if name != "y"}


def texts(seed: int = 0) -> Columns:
    rng = np.random.default_rng(seed)
    words = ["tide", "harbour", "gull", "sail", "rope", "anchor", "wave", "salt", "sheep", "path"]
    notes = np.array([" and ".join(rng.choice(words, 7)) for _ in range(ROWS)])
    return {"origin": table()["origin"], "note": notes, "y": table()["y"]}


def selected(rows: Columns, index: Any) -> Columns:
    return {name: values[index] for name, values in rows.items()}


def at_site(rows: Columns, site: str, name: str, values: Any) -> Columns:
    """Returns the rows with other values of one variable at one site."""
    return rows | {name: np.where(rows["origin"] == site, values, rows[name])}


def codes(rows_of_each: int) -> np.ndarray:
    return np.array([f"P{k // rows_of_each:04}" for k in range(ROWS)])


def twice(rows: Columns) -> Columns:
    return selected(rows, np.repeat(np.arange(ROWS), 2))


def with_outlier(rows: Columns) -> Columns:
    return rows | {"y": np.r_[9999.0, rows["y"][1:]]}


@dataclass(frozen=True)
class Case:
    """Rows, and the kinds of the notes that they must cause.

    Arguments:
        refusal: the kind of the finding, if the rows must be refused.
        as_arrays: the finding of a dictionary, which keeps an array that a table leaves out.
    """

    rows: Columns
    noted: set[str] = field(default_factory=set)
    refusal: str | None = None
    test: Columns | None = None
    settings: Mapping[str, Any] = field(default_factory=dict)
    as_arrays: str | None = None


CASES = {
    "clean table": Case(table()),
    "clean amounts": Case(amounts(), noted={"task"}),
    "clean images": Case(images()),
    "unlabelled table": Case(unlabelled(table())),
    "unlabelled images": Case(unlabelled(images())),
    "unlabelled texts": Case(unlabelled(texts())),
    "clean texts": Case(texts()),
    "clean test texts": Case(texts(), test=texts(1)),
    "texts and identifiers": Case(texts() | {"code": codes(1)}),
    "duplicate texts": Case(twice(texts())),
    "clean test rows": Case(table(), test=table(1)),
    "column of site names": Case(table() | {"ward": table()["origin"]}, noted={"left out"}),
    "site array": Case(images() | {"ward": np.repeat(["a", "b", "c"], ROWS // 3)}, refusal="site column"),
    "site number": Case(table() | {"ward": np.repeat([3, 5, 8], ROWS // 3)}, refusal="site column"),
    "dropped site column": Case(table() | {"ward": table()["origin"]}, settings={"data.drop": ["ward"]}),
    "listed site column": Case(table() | {"ward": table()["origin"]}, settings={"data.columns": ["weight", "ward"]}),
    "column of regions": Case(table() | {"region": np.repeat(["coast", "coast", "hills"], ROWS // 3)}),
    "one class": Case(images() | {"y": np.ones(ROWS, int)}, refusal="nothing to learn"),
    "only the label": Case({name: table()[name] for name in ("origin", "y")}, refusal="nothing to learn"),
    "translated classes": Case(
        at_site(table(), "west", "y", np.resize(["gesund", "krank"], ROWS)), refusal="differing codes"
    ),
    "shifted classes": Case(at_site(images(), "west", "y", images()["y"] + 1), refusal="differing codes"),
    "amounts as classes": Case(
        {name: table()[name] for name in ("origin", "weight")} | {"y": np.arange(ROWS) % 25 * 7 + 100},
        refusal="amounts as classes",
        settings={"model.kind": "conditional-gaussian"},
    ),
    "revealing column": Case(table() | {"drug": np.resize(["none", "pill"], ROWS)}, refusal="revealing column"),
    "copy of the target": Case(amounts() | {"tax": amounts()["y"] / 5}, refusal="revealing column"),
    "extreme target": Case(with_outlier(amounts()), refusal="extreme targets"),
    "duplicate rows": Case(twice(table())),
    "duplicate images": Case(twice(images())),
    "identifier": Case(table() | {"note": codes(1)}, noted={"left out"}),
    "row number": Case(table() | {"no": np.arange(ROWS) + 1}, noted={"left out"}, as_arrays="identifier"),
    "repeated patients": Case(table() | {"patient_id": codes(2)}, noted={"left out"}),
    "test rows that are training rows": Case(table(), refusal="overlap", test=table()),
    "test images of another class": Case(
        images() | {"y": np.arange(ROWS) % 3 + 1}, refusal="untrained classes", test=images(1)
    ),
    "extreme test target": Case(amounts(), refusal="extreme targets", test=with_outlier(amounts(1))),
}


def is_table(rows: Columns) -> bool:
    return all(values.ndim == 1 for values in rows.values())


def as_object(rows: Columns) -> Any:
    return pd.DataFrame(rows) if is_table(rows) else rows


def as_file(rows: Columns, stem: str = "rows") -> str:
    if is_table(rows):
        pd.DataFrame(rows).to_csv(f"{stem}.csv", index=False)
        return f"{stem}.csv"
    np.savez(f"{stem}.npz", **rows)
    return f"{stem}.npz"


def without_sites(rows: Columns) -> Columns:
    return {name: values for name, values in rows.items() if name != "origin"}


def by_site(rows: Columns) -> dict[str, Columns]:
    return {site: without_sites(selected(rows, rows["origin"] == site)) for site in SITES}


def as_folder(rows: Columns) -> str:
    Path("sites").mkdir(exist_ok=True)
    for site, own in by_site(rows).items():
        as_file(own, f"sites/{site}")
    return "sites"


class Form(NamedTuple):
    """Converts the training rows and the test rows. `player` is the argument of that name."""

    data: Callable[[Columns], Any]
    test: Callable[[Columns], Any]
    player: str | None


FORMS = {
    "file": Form(as_file, lambda rows: {"file": as_file(rows, "other")}, "origin"),
    "folder": Form(as_folder, lambda rows: {"file": as_file(rows, "other")}, None),
    "frame": Form(as_object, as_object, "origin"),
    "dictionary": Form(dict, dict, "origin"),
    "sites": Form(lambda rows: {site: as_object(own) for site, own in by_site(rows).items()}, as_object, None),
    "dictionaries of sites": Form(by_site, dict, None),
}


class StartedError(Exception):
    """Ends a study before its first trial, by when it must have reported on the data."""


def run(data: Any, settings: Mapping[str, Any], out: str, **roles: Any) -> None:
    settings = {"after_play": [], "play.measure": 0, "play.baseline": False, **settings}
    ng.run_data(data, settings=settings, out=out, **roles)


def study(data: Any, settings: Mapping[str, Any], out: str, **roles: Any) -> None:
    def stop(*_: Any) -> None:
        raise StartedError

    try:
        ng.study_data(data, settings={"seeds": 1, **settings}, out=out, jobs=1, on_start=stop, **roles)
    except StartedError:
        return
    pytest.fail("the study has not started")


def forecast(data: Any, settings: Mapping[str, Any], out: str, **roles: Any) -> None:
    ng.forecast(data, settings={"seeds": 1, **settings}, out=out, **roles)


CALLS = {"run": run, "study": study, "forecast": forecast}


class Seen(NamedTuple):
    """What one entrance has made of the rows. `players` has the number of rows of each site."""

    players: dict[str, int]
    variables: dict[str, tuple[str, tuple[int, ...]]]
    classes: Any
    noted: set[str | None]


@pytest.fixture
def entered(tmp_path, monkeypatch, caplog):
    """Returns a function that passes a case through one entrance. It records the games that are prepared."""
    monkeypatch.chdir(tmp_path)
    games = []
    with_data = prepare._with_data

    def recording(ready, data):
        games.append(ready.game)
        return with_data(ready, data)

    monkeypatch.setattr(prepare, "_with_data", recording)

    def enter(case: Case, form: str, call: str) -> Seen:
        data, test, player = FORMS[form]
        settings = {"play.moves": 1, "play.samples": 30, **case.settings}
        if case.test is not None:
            settings["data.test"] = test(without_sites(case.test))
        label = "y" if "y" in case.rows else None
        games.clear()
        caplog.clear()
        with caplog.at_level(logging.WARNING):
            CALLS[call](data(case.rows), settings, f"{call} of {form}", label=label, player=player)

        specs = games[0].specs
        first = next(iter(specs.values()))
        assert first.label in (label, None)
        logged = [argument for record in caplog.records for argument in record.args or () if isinstance(argument, str)]
        return Seen(
            {spec.owner or name: spec.rows + sum(map(len, spec.holdout_parts)) for name, spec in specs.items()},
            {variable.name: (variable.kind, variable.shape) for variable in first.variables},
            label and class_names(first.columns, first.variables[label]),
            {as_note(text).kind for text in logged} - {None},
        )

    return enter


def require_agreement(entered: Callable[..., Seen], case: Case, entrances: list[tuple[str, str]]) -> None:
    if case.as_arrays is not None:
        for form, call in entrances:
            if form == "dictionary":
                require_agreement(entered, Case(case.rows, refusal=case.as_arrays), [(form, call)])
        entrances = [(form, call) for form, call in entrances if form != "dictionary"]
    if case.refusal is not None:
        for entrance in entrances:
            with pytest.raises(ExperimentError) as error:
                entered(case, *entrance)
            assert reports(error.value, case.refusal), entrance
        return
    seen = {entrance: entered(case, *entrance) for entrance in entrances}
    first = seen[entrances[0]]
    assert tuple(first.players) == SITES
    assert first.noted == case.noted
    assert {entrance: one for entrance, one in seen.items() if one != first} == {}, first


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_all_forms_and_all_calls_agree(entered, name):
    entrances = [*((form, "study") for form in FORMS), ("sites", "run"), ("sites", "forecast")]
    require_agreement(entered, CASES[name], entrances)


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", CASES)
def test_every_form_agrees_in_every_call(entered, name):
    require_agreement(entered, CASES[name], [(form, call) for form in FORMS for call in CALLS])
