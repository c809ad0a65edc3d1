"""The same rows give the same prepared data from each container, and a stored preprocessor makes them again."""

import json

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip.games.data.pipeline import prepare_data
from nashgossip.games.data.preprocessing.stored import as_json, from_json
from nashgossip.games.data.sources.reading import read
from nashgossip.games.data.spec import DataSpec, Partitioning, PlayerData, Preprocessing, Source

TABLE_WRITERS = {
    "rows.csv": lambda frame, file: frame.to_csv(file, index=False),
    "rows.tsv.gz": lambda frame, file: frame.to_csv(file, index=False, sep="\t"),
    "german.csv": lambda frame, file: frame.to_csv(file, index=False, sep=";", decimal=",", encoding="cp1252"),
    "rows.xlsx": lambda frame, file: frame.to_excel(file, index=False),
    "rows.parquet": lambda frame, file: frame.to_parquet(file, index=False),
    "rows.jsonl": lambda frame, file: frame.to_json(file, orient="records", lines=True),
    "rows.dta": lambda frame, file: frame.to_stata(file, write_index=False, version=118),
}


def random_table(rng):
    n = int(rng.integers(40, 90))
    columns = {
        "weight": rng.normal(rng.uniform(-100, 2000), rng.uniform(0.5, 50), n).round(2),
        "visits": rng.poisson(30, n),
        "stage": rng.integers(1, 11, n),
        "town": rng.choice(["Köln", "Lyon", "Oslo"], n),
        "seen": (np.datetime64("2020-01-01") + rng.integers(900, size=n)).astype(str),
        "sodium": np.where(rng.random(n) < 0.2, np.nan, rng.normal(140, 4, n).round(1)),
    }
    kept = rng.permutation(list(columns))[: rng.integers(3, len(columns) + 1)]
    return pd.DataFrame({**{str(name): columns[name] for name in kept}, "tree": rng.choice(["ash", "elm", "oak"], n)})


def prepared(kind, seed, *, classes=None, how=None, **options):
    spec = DataSpec(
        sources=(Source(kind=kind, options=options, players=(0, 1)),),
        players=(PlayerData(name="north"), PlayerData(name="south")),
        seed=seed,
        classes=classes,
        preprocessing=how or Preprocessing(gap_variables=seed % 2 == 1),
        partitioning=Partitioning(test_share=0.2),
    )
    return prepare_data(spec)


def assert_equal(batch, other):
    assert set(batch.space) == set(other.space)
    for name in batch.space.names:
        np.testing.assert_allclose(batch[name], other[name], atol=1e-9, err_msg=name)


def assert_same_partition(data, other):
    np.testing.assert_array_equal(data.test_shares, other.test_shares)
    for k, part in data.parts.items():
        assert_equal(part.shard.train, other.parts[k].shard.train)
        assert_equal(part.shard.holdout, other.parts[k].shard.holdout)
        np.testing.assert_array_equal(part.shard.gaps, other.parts[k].shard.gaps)


def assert_stored_preprocessor_repeats(data):
    (stored,) = from_json(json.loads(json.dumps(as_json(data.preprocessors))), data.spec)
    again = stored.transform(read(stored.source, stored.spec))
    for part in data.parts.values():
        rows = again.select(part.training_rows)
        assert_equal(rows.batch, part.shard.train)
        np.testing.assert_array_equal(rows.gaps, part.shard.gaps)


@pytest.mark.parametrize("seed", range(6))
def test_tables(tmp_path, seed):
    frame = random_table(np.random.default_rng(seed))
    results = []
    for name, write in TABLE_WRITERS.items():
        write(frame, tmp_path / name)
        results.append(prepared("table", seed, file=tmp_path / name, label="tree"))
    listed = Preprocessing(separate=True, joins_plain_tables=True, gap_variables=seed % 2 == 1)
    classes = ["ash", "elm", "oak"]
    results.append(prepared("table", seed, classes=classes, how=listed, file=tmp_path / "rows.csv", label="tree"))
    for data in results:
        assert_same_partition(data, results[0])
        assert_stored_preprocessor_repeats(data)


@pytest.mark.parametrize("seed", range(4))
def test_images(tmp_path, seed):
    rng = np.random.default_rng(seed)
    colour = seed >= 2
    labels = np.sort(rng.choice(["ash", "elm", "oak"], 30))
    pixels = rng.integers(256, size=(30, 6, 5, 3) if colour else (30, 6, 5), dtype=np.uint8)
    files = [tmp_path / "folders" / label / f"{k:02}.png" for k, label in enumerate(labels)]
    for file, image in zip(files, pixels, strict=True):
        file.parent.mkdir(parents=True, exist_ok=True)
        Image.fromarray(image).save(file)
    np.savez(tmp_path / "images.npz", label=labels, x=pixels)
    pd.DataFrame({"image": [file.read_bytes() for file in files], "label": labels}).to_parquet(tmp_path / "i.parquet")
    pd.DataFrame({"label": labels, "x": list(map(str, files))}).to_csv(tmp_path / "paths.csv", index=False)

    separate = Preprocessing(separate=True)
    results = [
        prepared("images", seed, file=tmp_path / "folders", colour=colour),
        prepared("images", seed, how=separate, file=tmp_path / "folders", colour=colour),
        prepared("images", seed, file=tmp_path / "i.parquet"),
        prepared("table", seed, how=separate, file=tmp_path / "paths.csv", label="label", colour=colour),
        prepared("npz", seed, file=tmp_path / "images.npz", label="label"),
    ]
    for data in results:
        np.testing.assert_array_equal(data.test_shares, results[0].test_shares)
        for k, part in data.parts.items():  # Arrays have no bounds, so only the values are compared.
            for name in ("label", "x"):
                np.testing.assert_array_equal(part.shard.train[name], results[0].parts[k].shard.train[name])
        assert_stored_preprocessor_repeats(data)


@pytest.mark.parametrize("labels", [[0, 1, 2], [-10, 0, 10], ["ash", "elm", "oak"]])
def test_arrays(tmp_path, labels):
    rng = np.random.default_rng(0)
    arrays = {"x": rng.normal(size=(50, 4)), "counts": rng.poisson(3, (50, 2)), "y": rng.choice(labels, 50)}
    np.savez(tmp_path / "rows.npz", **arrays)
    how = Preprocessing(integers="real")
    assert_stored_preprocessor_repeats(prepared("npz", 0, how=how, file=tmp_path / "rows.npz", label="y"))
