"""A release sends nothing that it cannot describe, and the answer names what it has left out."""

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.agents import ModelError
from nashgossip.agents.releases.omissions import Omissions, omissions_of
from nashgossip.games import Space, Variable
from nashgossip.games.metadata.grid import PRESENT, UNKNOWN
from nashgossip.games.privacy import PrivacyWarning
from nashgossip.runners import write_report
from nashgossip.runners.answers.omissions import omissions_text

SHORT = {"play.runner": "rounds", "play.moves": 2, "play.samples": 200, "model.personal.kind": None, "after_play": []}
SHORT |= {"seed": 10, "data.holdout": 0, "data.test_share": 0}

CLASS = Variable("c", "categorical", categories=2)
TABLE = Space((CLASS, Variable("x", "real"), Variable("gap", "categorical", categories=3, gap_of="x")))


def table(*states):
    return TABLE.batch({"c": [0, 1], "x": [1.0, 2.0], "gap": states})


def test_a_variable_or_a_class_is_left_out_if_no_stand_in_has_a_value_of_it():
    private = [table(PRESENT, PRESENT)]
    assert omissions_of(private, private, "c") is None
    assert omissions_of(private, [], "c") == Omissions(everything=True)
    assert omissions_of(private, [table(PRESENT, UNKNOWN)], "c") == Omissions(classes=(1,))
    assert omissions_of(private, [table(UNKNOWN, UNKNOWN)], None) == Omissions(variables=("x",))
    assert omissions_of(private, [private[0].restrict(Space(TABLE.variables[1:]))], "c") == Omissions(variables=("c",))
    assert omissions_of([table(UNKNOWN, UNKNOWN)], [table(UNKNOWN, UNKNOWN)], "c") is None


def test_a_column_of_an_array_is_left_out_if_it_is_nan_in_all_stand_ins():
    private = Space((Variable("x", "real", (3,)),)).batch({"x": np.zeros((2, 3))})
    stand_ins = private._derive(private.space, {"x": np.array([[0, np.nan, np.nan], [0, 0, np.nan]])})
    assert omissions_of([private], [stand_ins], None) == Omissions(columns={"x": (2,)})


def test_the_line_of_many_players_stays_short():
    entries = [{"player": f"s{k}", "everything": k > 90, "classes": [str(k % 9)], "columns": ["a"]} for k in range(99)]
    text = omissions_text(entries)
    assert text.startswith("all rows of s91, s92, s93 and 5 more; class '0' at s0, s9, s18 and 8 more;")
    assert "column 'a' at s0, s1, s2 and 96 more" in text
    assert len(text) < 300


def scans(settings=(), **options):
    """Starts a game in which Bern has two ill patients, and Cork has only three patients."""
    site = np.repeat(["Aden", "Bern", "Cork"], [80, 42, 3])
    ill = np.r_[np.arange(80) % 2, np.arange(42) < 2, 0, 0, 0]
    x = np.random.default_rng(10).normal(size=(len(site), 6)) + 3 * ill[:, None]
    data = {"x": x, "site": site, "state": np.where(ill, "ill", "well")}
    return ng.start(data, label="state", player="site", settings=SHORT | dict(settings), progress=False, **options)


@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"model.sender": "generate", "play.runner": "virtual"},
        pytest.param({"play.runner": "ray", "play.mode": "synchronous"}, marks=pytest.mark.slow),
    ],
)
def test_the_summary_the_answer_and_the_report_name_what_is_left_out(settings, tmp_path):
    run = scans(settings, out=tmp_path / "run").advance(1).fork(out=tmp_path / "restored").finish()
    assert run.summary["stages"]["left_out"] == [
        {"player": "Bern", "everything": False, "classes": ["ill"], "columns": []},
        {"player": "Cork", "everything": True, "classes": [], "columns": []},
    ]
    assert "\nleft out: all rows of Cork; class 'ill' at Bern" in str(run)
    with open(str(write_report(run.path)), encoding="utf-8") as report:
        assert "all rows of Cork; class" in report.read()
    assert not any("Bern" in note for note in ng.generate(run, "Aden", rows=5).notes)


def houses(*sizes, **settings):
    rng = np.random.default_rng(10)
    site = np.repeat(["Aden", "Bern", "Cork"], sizes)
    frame = pd.DataFrame(
        {"site": site, "price": rng.normal(3e5, 3e4, len(site)), "area": rng.normal(90, 10, len(site))}
    )
    return ng.run_data(frame.round(1), player="site", epsilon=1, settings=SHORT | settings, progress=False)


@pytest.mark.parametrize("secret", [False, True])
def test_a_site_that_is_too_small_for_its_budget_only_passes_rows_on(secret):
    with pytest.warns(PrivacyWarning, match="player Cork with fewer than .* not released"):
        run = houses(1500, 1500, 30, **{"privacy.secret": secret})
    assert "\nleft out: all rows of Cork" in str(run)
    assert set(run.frame("messages").query("sender == 'Cork'")["sender_move"]) == {1}
    if not secret:  # The rows follow from the seed only then.
        for site in ("Aden", "Cork"):
            made = ng.generate(run, site, rows=1000).table()
            assert (made["price"].between(1.5e5, 4.5e5) & made["area"].between(40, 140)).mean() >= 0.97


@pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")
def test_sites_that_are_all_too_small_for_their_budgets_send_nothing_and_predict_alone():
    settings = {"model.personal.kind": "ensemble", "data.test_share": 0.2, "data.label": "price"}
    run = houses(60, 70, 80, **settings)
    assert "no messages were sent\nleft out: all rows of Aden, Bern, Cork" in str(run)
    assert run.summary["personal_models"] == 3


def test_a_game_ends_with_an_error_if_no_site_has_enough_rows_to_hide_them():
    frame = pd.DataFrame({"site": ["Aden", "Bern"] * 3, "price": np.arange(6) + 0.5})
    with pytest.raises(ModelError, match="no player has enough different rows"):
        ng.run_data(frame, player="site", settings=SHORT, progress=False)


def test_a_site_that_is_large_enough_finds_the_scales_of_columns_in_different_units():
    run = houses(1500, 1500, 320, **{"privacy.secret": False})
    assert "left_out" not in run.summary["stages"]
    made = ng.generate(run, "Aden", rows=1000).table()
    assert (made["price"].between(1.5e5, 4.5e5) & made["area"].between(40, 140)).mean() >= 0.97
