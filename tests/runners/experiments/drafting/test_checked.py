"""A draft refuses data that can give no meaningful score, and its command parses each file once."""

import cProfile

import numpy as np
import pandas as pd
import pytest
from PIL import Image
from typer.testing import CliRunner

from nashgossip.games.data.sources import cells
from nashgossip.games.data.sources.parsed import parsing_once
from nashgossip.runners import ExperimentError
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.prepare import prepare

RNG = np.random.default_rng(0)
TABLE = pd.DataFrame(RNG.normal(size=(120, 3)).round(3), columns=list("abc")).assign(label=RNG.choice(["x", "y"], 120))
VISITS = TABLE.assign(patient_id=np.arange(120) // 4 + 1001)


def draft(tmp_path, frame, *settings):
    frame.to_csv(tmp_path / "rows.csv", index=False)
    return draft_experiment(tmp_path / "rows.csv", settings)


@pytest.mark.parametrize("frame", [TABLE, VISITS, pd.concat([TABLE] * 2)])
def test_a_draft_holds_rows_out_once(tmp_path, frame):
    drafted = draft(tmp_path, frame)
    ready = prepare(drafted.experiment())
    tested = len(ready.measurements.test_of(0))
    assert sum(spec.rows for spec in ready.game.specs.values()) + tested == len(frame)


@pytest.mark.parametrize("setting", ["data.label=folder", "data.group=folder"])
def test_patients_within_class_folders_are_groups(tmp_path, setting):
    for k in range(72):
        file = tmp_path / "scans" / f"class{k // 36}" / f"patient{k // 4}" / f"{k}.png"
        file.parent.mkdir(parents=True, exist_ok=True)
        Image.new("L", (3, 3), k).save(file)
    drafted = draft_experiment(tmp_path / "scans", [setting])
    spec = prepare(drafted.experiment()).game.specs[0]
    assert spec.columns[0].words == ("class0", "class1")
    assert len(set(spec.groups.training)) == spec.rows / 4


def test_data_without_a_meaningful_score_is_refused(tmp_path):
    with pytest.raises(ExperimentError, match="only the class 'x'"):
        prepare(draft(tmp_path, TABLE.assign(label="x"), "data.label=label").experiment())
    with pytest.raises(ExperimentError, match="is the only variable"):
        prepare(draft(tmp_path, TABLE[["label"]].assign(remark=[f"R-{k:04}" for k in range(120)])).experiment())


@pytest.mark.slow
def test_the_command_parses_each_file_once_and_shows_the_classes(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "data").mkdir()
    wide = VISITS.assign(site=np.arange(120) // 60, **{f"note{k}": "" for k in range(12)})
    wide.to_csv("data/train.csv", index=False)
    wide.assign(patient_id=wide["patient_id"] + 500, a=-wide["a"]).to_csv("data/test.csv", index=False)
    names = []
    parse = cells._cells
    monkeypatch.setattr(cells, "_cells", lambda file, how: names.append(file.name) or parse(file, how))
    result = CliRunner().invoke(
        app, ["run", "data", "--moves", "1", "--set", "play.samples=20", "--group", "patient_id"]
    )
    assert result.exit_code == 0, result.output
    assert sorted(names) == ["test.csv", "train.csv"]
    assert "label: 2 categories (x as 0, y as 1)" in result.output


def test_a_table_of_many_sites_is_converted_checked_and_stratified_once(tmp_path):
    with cProfile.Profile() as profile, parsing_once():
        prepare(draft(tmp_path, TABLE.assign(site=np.arange(120) % 12), "data.player=site").experiment())
    calls = {entry.code.co_name: entry.callcount for entry in profile.getstats() if not isinstance(entry.code, str)}
    assert calls["dataset_of_cells"] == calls["findings_in"] == calls["_offer"] == 1
    assert calls["strata"] < 12
