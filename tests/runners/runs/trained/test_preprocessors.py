"""A run stores its fitted preprocessors, with which `classify`, `generate` and audits work."""

import json
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from nashgossip.runners import classify, generate, load_personal, run_experiment
from nashgossip.runners.experiments.building import game_and_data
from nashgossip.runners.experiments.files.loading import load_experiment, load_stored
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.remote_rows import spec_sources
from nashgossip.runners.runs.run import RunDirectoryError
from nashgossip.runners.runs.trained.preprocessors import game_with_rows

from ....summaries import answer_here

RNG = np.random.default_rng(0)
SICK = RNG.random(90) < 0.5
TABLE = pd.DataFrame(
    {
        "weight": (RNG.normal(70, 1, 90) + 20 * SICK).round(2),
        "town": RNG.choice(["Plzeň", "Łódź"], 90),
        "y": np.where(SICK, "ill", "well"),
    }
)


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def content(**data):
    return {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "table", "label": "y", **data},
        "play": {"runner": "rounds", "moves": 1, "samples": 50, "measure": 0},
    }


def played(**data):
    return run_experiment(content(**data), out="run", progress=False)


def workbook(file, **sheets):
    with pd.ExcelWriter(file) as writer:
        for name, frame in sheets.items():
            frame.to_excel(writer, sheet_name=name, index=False)


def labels(run, file):
    return classify(run, file, player=0, with_class=True)["class"].tolist()


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("options", [{}, {"sheet": "patients"}])
def test_classify_reads_the_sheet_that_the_run_read(options):
    workbook("rows.xlsx", patients=TABLE, archive=TABLE[:5])
    run = played(file="rows.xlsx", options=options)
    workbook("new.xlsx", archive=TABLE[10:], patients=TABLE[:6])
    workbook("other.xlsx", today=TABLE[:6])
    assert labels(run, "new.xlsx") == labels(run, "other.xlsx") == TABLE["y"][:6].tolist()


def test_classify_knows_the_encoding_and_the_decimal_separator():
    TABLE.to_csv("rows.csv", index=False, sep=";", decimal=",", encoding="cp1250")
    run = played(file="rows.csv", options={"encoding": "cp1250"})
    for encoding in ("cp1250", "utf-8"):
        with open("new.csv", "w", encoding=encoding) as file:
            file.write("weight;town\n90,125;Plzeň\n70,250;Łódź\n")
        assert labels(run, "new.csv") == ["ill", "well"]


def test_the_file_holds_settings_and_inferences_and_serves_generate():
    TABLE.to_csv("rows.csv", index=False)
    run = played(file="rows.csv")
    file = run.path / "preprocessor.json"
    stored = json.loads(file.read_text("utf-8"))
    assert stored["settings"]["separate"] is False
    (fitted,) = stored["fitted"]
    assert "weight, town, y" in fitted["inferred"][0]["what"]

    fitted["columns"][0]["mean"] += 1000
    file.write_text(json.dumps(stored))
    assert generate(run, rows=5).table()["weight"].min() > 1000
    with pytest.raises(RunDirectoryError, match="'weight'"):
        game_with_rows(run.folder, run.experiment)
    file.write_text("{}")
    with pytest.raises(RunDirectoryError, match=r"preprocessor\.json is damaged"):
        generate(run, rows=5)


def test_an_audit_gets_the_rows_that_players_read_themselves(tmp_path):
    for k in range(2):
        TABLE[k::2].to_csv(f"{k}.csv", index=False)
    keys = content(players={str(k): {"file": f"{k}.csv"} for k in range(2)}, where="players")
    *_, plan = game_and_data(load_experiment({**keys, "play": {"runner": "ray"}}), answer_here)
    game = game_with_rows(tmp_path, plan)
    for k in range(2):
        np.testing.assert_array_equal(game.specs[k].data["weight"], spec_sources(plan)(k)().data["weight"])


def test_a_run_that_was_played_with_findings_is_read_as_it_was(monkeypatch):
    spelled = np.where(np.arange(90) % 2, TABLE["y"], TABLE["y"].str.upper())
    TABLE.assign(drug=np.where(SICK, "pill", "none"), y=spelled).to_csv("rows.csv", index=False)
    with pytest.raises(ValueError, match="column drug alone"):
        played(file="rows.csv")
    with monkeypatch.context() as older_release:
        older_release.setattr("nashgossip.games.data.checks.findings.findings_in", lambda *_: [])
        older_release.setattr("nashgossip.games.data.preprocessing.preprocessor.repaired", lambda rows, *_: rows)
        played(file="rows.csv")
    stored = Path("run/preprocessor.json")
    stored.write_text(stored.read_text().replace('"repairs": true,', ""))
    assert prepare(load_stored(Path("run"))).game.space(0)["y"].categories == 4


def test_new_rows_with_missing_cells_are_predicted_like_the_rows_of_the_run():
    table = TABLE.assign(weight=TABLE["weight"].mask(SICK & (np.arange(90) % 2 == 0)))
    table.to_csv("t.csv", index=False)
    run = run_experiment(
        content(file="t.csv") | {"model": {"personal": {"kind": "ensemble"}}}, out="run", progress=False
    )
    model = load_personal(run, 0)
    parts = prepare(run.experiment).game.specs[0].parts
    (rows,) = [part for part in parts if "weight" not in part.space]
    assert "weight (gap)" in rows.space

    # The column is empty throughout, so the result must not depend on other rows.
    towns = np.array(sorted(set(TABLE["town"])))[rows["town"]]
    pd.DataFrame({"weight": np.nan, "town": towns}).to_csv("new.csv", index=False)
    assert classify(run, "new.csv", player=0).to_numpy() == pytest.approx(model.class_probabilities(rows))

    Path("empty.csv").write_text("weight,town,y\n70,Plzeň,ill\n,,ill\n71,Plzeň,ill\n", "utf-8")
    with pytest.raises(ValueError, match=r"empty\.csv:2 has no value of weight, town;"):
        classify(run, "empty.csv", player=0)
