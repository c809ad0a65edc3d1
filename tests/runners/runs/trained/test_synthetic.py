"""Generated rows are streamed, limited in size, and never lose a column or a file to a clash of names."""

import dataclasses
import pickle
import shutil
import tracemalloc
from functools import partial

import numpy as np
import pandas as pd
import pytest

from nashgossip.games import Space, Variable
from nashgossip.games.metadata.columns import Column
from nashgossip.runners import generate, run_experiment
from nashgossip.runners.runs import GenerationError, Synthetic
from nashgossip.runners.runs.trained.synthetic import DeferredBatches

TEXT = Variable("text", "categorical", (2,), categories=256)
IMAGE = Variable("image", "real", (2, 2))


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    folder, rng = tmp_path_factory.mktemp("team"), np.random.default_rng(0)
    table = {"player": ["keeper", "striker"] * 30, "result": ["won", "won", "lost"] * 20}
    pd.DataFrame({**table, "km": rng.exponential(5, 60).round(1)}).to_csv(folder / "team.csv", index=False)
    plan = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "table", "file": str(folder / "team.csv"), "label": "result", "split": {"kind": "iid"}},
        "model": {"kind": "naive-bayes"},
        "play": {"moves": 2, "samples": 50, "measure": 50, "runner": "rounds"},
    }
    run_experiment(plan, out=str(folder / "run"), progress=False)
    return folder / "run"


def deferred(batches, chunk):
    """The same rows, delivered in chunks."""
    (rows,) = set(map(len, batches.values()))
    return DeferredBatches(
        {player: batch.space for player, batch in batches.items()},
        rows,
        lambda player: (batches[player].select(slice(k, k + chunk)) for k in range(0, rows, chunk)),
    )


def files_in(folder):
    return {file.relative_to(folder).as_posix(): file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def test_a_column_called_player_keeps_its_name(run, tmp_path):
    table = pd.read_csv(generate(run, rows=50).write(tmp_path / "rows.csv"))
    assert list(table) == ["generated_player", "player", "result", "km"]
    assert set(table["player"]) == {"keeper", "striker"}
    assert table["generated_player"].tolist() == [0] * 50 + [1] * 50
    assert list(generate(run, 0, rows=1).table()) == ["player", "result", "km"]


def test_every_added_column_gives_way_to_the_data():
    scalars = {"player": [1], "generated_player": [2], "x 0": [3]}
    space = Space((*(Variable(name, "count") for name in scalars), Variable("x", "count", (2,))))
    rows = space.batch({**scalars, "x": [[4, 5]]})
    assert Synthetic({"a": rows, "b": rows}).table().iloc[0].to_dict() == {
        "generated_generated_player": "a",
        **{name: value for name, (value,) in scalars.items()},
        "generated_x 0": 4,
        "x 1": 5,
    }


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("suffix", ["csv", "tsv", "jsonl", "parquet", "xlsx"])
def test_a_streamed_table_equals_one_written_at_once(suffix, tmp_path):
    """The players have different columns, so that the first chunk does not show the types of all."""
    x, n, w = Variable("x", "real", (2,), low=1.0), Variable("n", "count"), Variable("w", "categorical", categories=2)
    batches = {
        "a": Space((x,)).batch({"x": np.linspace(1, 2, 10).reshape(5, 2)}),
        "=b": Space((n, w)).batch({"n": range(5), "w": [0, 1, 1, 0, 1]}),
    }
    columns = (Column("word", "w", "categorical", ("=a", "b\rc")), Column("n", "n", "count"))
    whole = Synthetic(batches, columns).write(tmp_path / f"whole.{suffix}")
    streamed = Synthetic(deferred(batches, 2), columns).write(tmp_path / f"streamed.{suffix}")
    if read := {"parquet": pd.read_parquet, "xlsx": partial(pd.read_excel, engine="openpyxl")}.get(suffix):
        pd.testing.assert_frame_equal(read(streamed), read(whole))
    else:
        assert streamed.read_bytes() == whole.read_bytes()


@pytest.mark.parametrize("variable", [TEXT, IMAGE], ids=["texts", "images"])
def test_streamed_files_are_complete_when_folder_names_clash(variable, tmp_path, caplog):
    space = Space((Variable("y", "categorical", categories=2), variable))
    rows = space.batch({"y": [0, 1, 1], variable.name: np.full((3, *variable.shape), 97 if variable is TEXT else 0.5)})
    batches, columns = {"a/b": rows, "a_b": rows}, (Column("y", "y", "categorical", ("\x01", "..")),)
    files = files_in(Synthetic(deferred(batches, 2), columns).write(tmp_path / "streamed"))
    assert files == files_in(Synthetic(batches, columns).write(tmp_path / "whole"))
    assert {name[:-4] for name in files} == {
        f"{player}/{file}" for player in ("a_b", "a_b-2") for file in ("_/000000", "_-2/000001", "_-2/000002")
    }
    assert "folders were renamed to be safe in a path: a_b-2 for 'a/b'" in caplog.messages


def test_large_outputs_behave_like_small_ones_and_outlive_the_run(run, tmp_path):
    shutil.copytree(run, tmp_path / "run")
    large = generate(tmp_path / "run", rows=170_000)
    shutil.rmtree(tmp_path / "run")
    assert isinstance(large.batches, DeferredBatches)
    small = generate(run, "1", rows=170_000).batches
    assert type(small) is dict
    assert large.batches["1"] == small["1"]
    assert large.batches.get("2") is None
    assert pickle.loads(pickle.dumps(large)).batches == dataclasses.asdict(large)["batches"] == large.batches
    (note,) = large.notes
    assert note.startswith("km: ")


def test_requests_beyond_a_limit_are_refused_before_any_row_is_drawn(run, tmp_path):
    with pytest.raises(GenerationError, match="20,000,000,000 rows are requested in all, expected at most 100,000,000"):
        generate(run, rows=10**10)
    with pytest.raises(GenerationError, match="100,000,000 rows below the header, but Excel holds at most"):
        generate(run, rows=50_000_000).write(tmp_path / "new" / "rows.xlsx")
    for variable, rows, out, message in [
        (Variable("x", "real", (16_385,)), 1, "rows.xlsx", "16,385 columns"),
        (TEXT, 10_000_001, "texts", "would hold 10,000,001 files, expected at most 10,000,000"),
    ]:
        batches = DeferredBatches({"0": Space((variable,))}, rows, pytest.fail)
        with pytest.raises(GenerationError, match=message):
            Synthetic(batches).write(tmp_path / "new" / out)
    assert not list(tmp_path.iterdir())


@pytest.mark.slow
def test_wide_rows_are_limited_by_their_values(tmp_path):
    settings = ["moves=1", "model.dimension=101", "play.runner=rounds"]
    run_experiment("ring", settings, out=str(tmp_path / "run"), progress=False)
    with pytest.raises(GenerationError, match="10,100,000,000 values are requested in all, expected at most 10,000,"):
        generate(tmp_path / "run", 0, rows=10**8)


@pytest.mark.exhaustive
def test_memory_does_not_grow_with_the_rows(run, tmp_path):
    def peak(rows):
        tracemalloc.start()
        try:
            generate(run, rows=rows).write(tmp_path / f"{rows}.jsonl")
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    # Holding the 340,000 additional rows would take at least 16 bytes each.
    small = peak(170_000)
    assert peak(340_000) - small < 340_000 * 16 / 2


def test_a_notebook_shows_the_first_rows_of_each_player(run):
    rows = generate(run, rows=50)
    shown = rows._repr_html_()
    assert "100 generated rows of 2 players" in shown
    assert shown.count("<tr>") == 8
    assert f"<td>{rows.table()['km'][0]}</td>" in shown


def test_a_notebook_shows_images_and_samples_only_their_first_chunk():
    batch, chunks = Space((IMAGE,)).batch({"image": np.linspace(0, 1, 400).reshape(100, 2, 2)}), []

    def endless(player):
        while True:
            chunks.append(player)
            yield batch

    shown = Synthetic(DeferredBatches({"<b>": batch.space}, 10**9, endless))._repr_html_()
    assert 'src="data:image/png;base64,' in shown
    assert "top to bottom: &lt;b&gt;" in shown
    assert "<table" not in shown
    assert chunks == ["<b>"]
