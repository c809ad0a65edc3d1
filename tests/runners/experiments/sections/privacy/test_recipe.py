"""What `privacy.recipe` changes in an experiment: the budget, the personal model, the scales and the schema's draft."""

import warnings

import numpy as np
import pandas as pd
import pytest
import yaml

from nashgossip.games import Recommendation
from nashgossip.games.checks.privacy_caveats import privacy_caveats
from nashgossip.games.privacy import PrivacyError
from nashgossip.games.variables.variable import Units
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.derived import choice
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.privacy.notes import class_notes, recipe_notes
from nashgossip.runners.experiments.without_budget import is_cheap, settings_without_budget

from .....summaries import answer_here

pytestmark = pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")

N = 200
TABLE = {"source": "table", "file": "rows.csv", "label": "illness", "player": "site", "holdout": 0}
ARRAYS = {"source": "npz", "file": "rows.npz", "label": "y"}
NO_RECIPE = {"privacy.recipe": False}


@pytest.fixture(autouse=True)
def rows(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    rng = np.random.default_rng(0)
    height = rng.normal(170, 10, N).round(1)
    frame = pd.DataFrame(
        {
            "site": np.repeat(["A", "B"], N // 2),
            "illness": rng.choice(["cold", "flu"], N),
            "height": height,
            "pressure": (10 * height - 700 + rng.normal(0, 10, N)).round(2),
            "visits": rng.poisson(20, N),
            "day": pd.Timestamp("2020-01-01") + pd.to_timedelta(rng.integers(900, size=N), "D"),
            "dose": 2.5,
        }
    )
    frame.to_csv("rows.csv", index=False)
    np.savez("rows.npz", x=rng.random((N, 4)) > 0.5, y=rng.integers(3, size=N), amount=height)
    return frame


def experiment(data, settings=None):
    content = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": data,
        "privacy": {"epsilon": 4.0, "recipe": True, "secret": False},
        "seed": 2**40,
        "play": {"runner": "rounds", "moves": 1, "samples": 100},
    }
    return load_experiment(content, settings)


def prepared(data, settings=None):
    return prepare(experiment(data, settings))


def first(ready):
    return ready.game.specs[0]


@pytest.mark.parametrize(
    ("data", "settings", "kind"),
    [
        (TABLE, {}, "ensemble"),
        ({**TABLE, "label": "pressure"}, {}, "ensemble"),
        ({**ARRAYS, "drop": ["amount"]}, {}, "ensemble"),
        ({**TABLE, "label": None}, {}, "same"),
        ({**ARRAYS, "drop": ["amount"]}, {"model": {"family": "class-conditional-bernoulli", "smoothing": 1}}, "same"),
        (TABLE, {"model.personal.kind": "same"}, "same"),
        (TABLE, {"model.personal.kind": None}, None),
        (TABLE, NO_RECIPE, None),
    ],
)
def test_the_recipe_derives_a_personal_model_unless_one_is_given(data, settings, kind):
    ready = prepared(data, settings)
    assert ready.experiment.model.personal.kind == kind
    assert getattr(first(ready).personal, "name", None) == kind
    assert first(ready).privacy.adaptive


def test_the_recipe_does_nothing_without_a_budget():
    with warnings.catch_warnings(action="error"):
        with_key, without = (prepared(TABLE, {"privacy.epsilon": np.inf, "privacy.recipe": one}) for one in (1, 0))
    assert first(with_key).parts[0].digest() == first(without).parts[0].digest()
    assert with_key.derived == without.derived
    assert with_key.schema_draft is None


def test_columns_keep_the_numbers_of_the_file(rows):
    spec = first(prepared(TABLE))
    own = rows[rows.site == "A"]
    for name, step in {"height": 0.1, "pressure": 0.01, "dose": 0.1, "visits": 1.0}.items():
        assert spec.variables[name].units == Units(step)
        assert sorted(spec.parts[0][name]) == sorted(own[name])
    assert spec.variables["day"].units == Units(1.0, unit="date")
    assert sorted(spec.parts[0]["day"]) == sorted((own.day - pd.Timestamp(0)).dt.days)
    assert not any(column.constant or "±" in column.note for column in spec.columns)


def test_the_target_of_arrays_keeps_its_numbers(rows):
    bounds = {"model.options.bounds": {"amount": [100, 250]}}
    spec = first(prepared({**ARRAYS, "label": "amount", "drop": ["y"]}, bounds))
    assert spec.variables["amount"].units == Units()
    assert set(spec.parts[0]["amount"]) <= set(rows.height)


def test_declared_bounds_apply_column_by_column():
    schema = {"columns": {"height": {"kind": "real", "bounds": [100, 200], "decimals": 1}}}
    variables = first(prepared({**TABLE, "schema": schema})).variables
    assert variables["height"].units == Units(0.1, 150.0, 50.0, "", -1.0, 1.0)
    assert variables["pressure"].units == Units(0.01)


def test_an_unbounded_column_gets_an_adaptive_release_without_the_recipe():
    schema = {"columns": {"height": {"kind": "real"}}}
    spec = first(prepared({**TABLE, "schema": schema}, NO_RECIPE))
    assert spec.privacy.adaptive
    assert spec.variables["height"].units == Units()


def test_a_log_scale_is_refused():
    with pytest.raises(ValueError, match="'height' has the kind log"):
        prepared({**TABLE, "options": {"kinds": {"height": "log"}}})


@pytest.mark.slow
def test_a_network_refuses_columns_without_bounds():
    with pytest.raises(PrivacyError, match="declared for height"):
        prepared({**TABLE, "drop": ["visits"]}, {"model.kind": "dependency-network"})


def test_the_reviewed_draft_gives_the_same_rows_and_covers_all_columns():
    height = {"kind": "real", "bounds": [100, 250], "decimals": 1}
    partial = {"columns": {"height": height}, "rules": ["height > 110"]}
    ready = prepared({**TABLE, "schema": partial})
    assert "pressure" in " ".join(privacy_caveats(ready.game))
    draft = yaml.safe_load(ready.schema_draft.text)
    assert draft["rules"] == partial["rules"]
    assert draft["columns"] == {
        "height": height,
        "illness": {"kind": "categorical", "categories": ["cold", "flu"]},
        "pressure": {"kind": "real", "decimals": 2},
        "visits": {"kind": "count"},
        "day": {"kind": "date", "format": "%Y-%m-%d"},
        "dose": {"kind": "real", "decimals": 1},
    }
    assert "pressure" in " ".join(privacy_caveats(prepared({**TABLE, "schema": draft}).game))

    del draft["draft"]
    reviewed = prepared({**TABLE, "schema": draft})
    assert reviewed.schema_draft is None
    assert "column" not in " ".join(privacy_caveats(reviewed.game))
    assert first(reviewed).parts[0].digest() == first(ready).parts[0].digest()


def test_inferred_classes_of_arrays_are_listed_until_they_are_declared():
    data = {**ARRAYS, "drop": ["amount"]}
    inferred, declared = prepared(data), prepared({**data, "classes": 3})
    assert class_notes(inferred.experiment, inferred.preprocessors)[0].endswith("--set data.classes=3")
    assert class_notes(declared.experiment, declared.preprocessors) == []


def test_only_a_budget_on_own_data_without_the_recipe_names_the_option():
    assert "--epsilon" in recipe_notes(prepared(TABLE, NO_RECIPE).experiment)[0]
    assert recipe_notes(prepared(TABLE).experiment) == []
    assert recipe_notes(load_experiment("private")) == []


def test_scores_of_an_unscaled_target_are_in_its_unit(rows):
    rows.drop(columns="site").to_csv("test.csv", index=False)
    ready = prepared(
        {**TABLE, "label": "pressure", "test": {"file": "test.csv"}, "plain_split": True}, {"play.samples": 30}
    )
    steps = ready.playthrough()
    list(steps)
    outcome = steps.outcome()
    for scores in outcome.measurements[-1].scores:
        assert scores.r2 == pytest.approx(1 - scores.rmse**2 / rows.pressure.var(ddof=0))


def test_players_that_read_their_own_rows_draw_one_release_with_the_derived_options(monkeypatch):
    monkeypatch.setattr(choice, "recommendation", lambda *_: Recommendation(options={"clusters": False}))
    drawn_with = []

    def read(text, players, draws=True):
        if draws:
            drawn_with.append(yaml.safe_load(text)["model"]["options"])
        return answer_here(text, players, draws)

    ready = prepare(
        experiment(
            TABLE, {"privacy.secret": True, "privacy.selection": 0, "data.where": "players", "play.runner": "ray"}
        ),
        read,
    )
    assert drawn_with == [{"clusters": False}]
    assert all(spec.kept_release.value is not None for spec in ready.game.specs.values())


@pytest.mark.filterwarnings("ignore:the label .years. looks like an amount")
def test_the_game_without_a_budget_has_the_same_test_rows_and_task(rows):
    rows.assign(years=np.random.default_rng(0).integers(20, 60, N)).to_csv("rows.csv", index=False)
    data = {**TABLE, "label": "years", "test_share": 0.2, "options": {"kinds": {"years": "categorical"}}}
    private = prepared(data, {"privacy.selection": 0})
    assert first(private).label == "years"
    public = prepared(data, settings_without_budget(private))
    assert first(public).privacy is None
    assert first(public).label == "years"
    tests = [ready.measurements.test_of(0) for ready in (private, public)]
    for name in ("years", "visits"):
        assert tests[0][name].tolist() == tests[1][name].tolist()


def test_only_a_small_and_short_game_is_cheap(rows):
    assert is_cheap(prepared(TABLE, {"play.moves": 10}))
    assert not is_cheap(prepared(TABLE, {"play.moves": 11}))
    assert not is_cheap(prepared({**TABLE, "player": None}, {"topology.arguments.n": 6}))
    np.savez("rows.npz", x=np.random.default_rng(0).random((N, 100)) > 0.5, y=np.arange(N) % 2)
    assert not is_cheap(prepared({**ARRAYS, "holdout": 0}))
