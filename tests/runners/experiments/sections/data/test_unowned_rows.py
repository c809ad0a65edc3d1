"""The note on rows that a split gives to no player."""

import pytest

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.data_view import view_data
from nashgossip.runners.experiments.prepare import prepare

FIVE = ["play.runner=rounds", "topology={generator: ring, arguments: {n: 5}}"]


@pytest.mark.parametrize(
    ("split", "note"),
    [
        (
            "{kind: label, options: {classes_per_player: 2}}",
            "714 of 1,797 rows (39.7 %) to no player; no player owns the classes 6, 7, 8, 9",
        ),
        ("{kind: iid, options: {rows: 300}}", "297 of 1,797 rows (16.5 %) to no player"),
        ("{kind: few, options: {rows_per_class: 2}}", "1,697 of 1,797 rows (94.4 %) to no player"),
        ("{kind: sizes, options: {sizes: [10, 20, 30, 40, 50]}}", "1,647 of 1,797 rows (91.7 %) to no player"),
        ("{kind: label, options: {classes_per_player: 2, assignment: random}}", None),
        ("{kind: whole}", None),
    ],
)
def test_rows_without_an_owner_are_reported(split, note):
    experiment = load_experiment("digits", [*FIVE, f"data.split={split}"])
    expected = () if note is None else (f"the split gives {note}",)
    assert prepare(experiment, examined=False).notes == view_data(experiment).notes == expected


def test_test_rows_are_not_reported():
    experiment = load_experiment("digits", [*FIVE, "data.split={kind: iid}", "data.test_share=0.3"])
    assert view_data(experiment).notes == ()


def test_unlabelled_rows_that_a_split_omits_are_not_said_to_be_learned_from(tmp_path):
    path = tmp_path / "crops.csv"
    path.write_text(
        "crop,mass\n" + "".join(f"{('oat', 'rye', 'pea', '')[k % 4]},{k % 7}.5\n" for k in range(80)), "utf-8"
    )
    table = [*FIVE, f"data={{source: table, file: '{path}', label: crop}}", "model={kind: trees}"]
    by_class = "data.split={kind: label, options: {assignment: [[oat], [oat], [rye], [rye], [rye]]}}"
    notes = " ".join(view_data(load_experiment("digits", [*table, by_class])).notes)
    assert "40 of 80 rows (50 %) to no player; no player owns the class pea; 20 of the omitted rows have no" in notes
    assert "players learn from them" not in notes
    assert "players learn from them" in " ".join(view_data(load_experiment("digits", table)).notes)
