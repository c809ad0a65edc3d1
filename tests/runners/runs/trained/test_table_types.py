"""Generated files have the data types of the original, and stored runs keep the rules by which they read it."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pyarrow.parquet as pq
import pytest
import yaml

from nashgossip.runners import generate, run_experiment
from nashgossip.runners.experiments.files.loading import load_experiment
from nashgossip.runners.experiments.sections.data.loading import load_data
from nashgossip.runners.runs.trained.synthetic import DeferredBatches


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder, rng = tmp_path_factory.mktemp("types"), np.random.default_rng(0)
    seen = pd.date_range("2024-03-01 08:30", periods=60, freq="19h", tz="Europe/Oslo", unit="us")
    rows = {
        "insured": pd.array([True, False, None] * 20, "boolean"),
        "seen": seen.where(np.arange(60) % 5 > 0),
        "waited": pd.to_timedelta(rng.integers(1, 200, 60), "min").as_unit("us"),
        "pulse": pd.array([*rng.integers(50, 120, 50), *[None] * 10], "Int64"),
        "crp": [*map(str, rng.integers(5, 90, 40)), *["<5"] * 20],
        "zip_code": rng.integers(10_000, 99_999, 15).repeat(4),
    }
    pd.DataFrame(rows).to_parquet(folder / "in.parquet")
    plan = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "table", "file": str(folder / "in.parquet"), "split": {"kind": "iid"}},
        "play": {"moves": 2, "samples": 50, "measure": 50, "runner": "rounds"},
    }
    run_experiment(plan, out=str(folder / "run"), progress=False)
    return folder


def test_generated_parquet_has_the_original_types_also_if_it_is_streamed(folder, tmp_path):
    whole = generate(folder / "run", 0, rows=20)
    ((player, batch),) = whole.batches.items()
    rows = DeferredBatches({player: batch.space}, 20, lambda _: (batch.select([k]) for k in range(20)))
    at_once = pq.read_table(whole.write(tmp_path / "whole.parquet"))
    assert at_once.schema.types == pq.read_schema(folder / "in.parquet").types
    assert pq.read_table(replace(whole, batches=rows).write(tmp_path / "streamed.parquet")).equals(at_once)


@pytest.mark.parametrize("model", [{"kind": "trees"}, {"kind": "kernel-density"}])
def test_pairs_of_integers_are_two_columns_for_all_models(folder, tmp_path, model):
    (tmp_path / "t.csv").write_text("age,visits\n" + "".join(f"{k * 7 % 31},{k % 15}\n" for k in range(60)))
    (tmp_path / "about.json").write_text("{}")
    stored = yaml.safe_load((folder / "run" / "experiment.yaml").read_text()) | {"model": model}
    stored["data"]["file"] = str(tmp_path / "t.csv")
    (tmp_path / "experiment.yaml").write_text(yaml.safe_dump(stored))
    assert load_data(load_experiment(tmp_path / "experiment.yaml")).batch.space.names == ("age", "visits")
