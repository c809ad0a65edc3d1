"""Players score, search and store their own models, and the driver gets a bounded sample."""

import os
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from scipy.stats import norm

from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.runners import generate, load_experiment, play, run_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.runs import session
from nashgossip.runners.storage.checkpoints import CheckpointError
from nashgossip.runners.storage.model_files import store_model, write_index
from nashgossip.topology import attach_alpha, generate_graph

EXPERIMENT = {
    "topology": {"generator": "ring", "arguments": {"n": 4}},
    "data": {"source": "table", "file": "table.csv", "label": "kind", "player": "site", "holdout": 0.25},
    "model": {"kind": "empirical"},
    "play": {"moves": 1, "samples": 30, "measure": 200},
}


@pytest.fixture(autouse=True)
def table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(0)
    site = np.repeat(range(4), [80, 40, 120, 60])
    columns = {"u": rng.normal(site).round(3), "v": rng.normal(site).round(3), "kind": rng.choice(["a", "b"], 300)}
    pd.DataFrame({"site": site, **columns}).to_csv("table.csv", index=False)


def test_any_number_of_players_is_scored_on_the_pooled_rows():
    rng = np.random.default_rng(0)
    family = Gaussian((1,))
    G = attach_alpha(generate_graph("ring", n=201), 0.5)
    rows = {p: [family.sample(np.full(1, p / 100), 4, rng) for _ in range(2)] for p in G}
    specs = {p: PlayerSpec(family, data=data, holdout=held, samples=5) for p, (data, held) in rows.items()}
    gain = play(Game(G, specs), moves=1).players[200].gains.get(rows="pooled")
    pool = np.concatenate([held["x"] for _, held in rows.values()])
    assert gain.alone == pytest.approx(norm.logpdf(pool, rows[200][0]["x"].mean()).mean())


def test_a_large_game_returns_few_rows_but_counts_classes_and_copies_in_all(monkeypatch):
    def outcome():
        ready = prepare(load_experiment(EXPERIMENT))
        steps = ready.playthrough(measurements=session.measurements_for(ready, Path("run")))
        list(steps)
        return steps.outcome()

    whole = outcome()
    for name, value in {"MOST_COMPARED": 3, "MOST_SHOWN": 1, "_RETURNED_ROWS": 14}.items():
        monkeypatch.setattr(session, name, value)
    sampled = outcome()
    assert [len(rows) for rows in sampled.after.values()] == [200, 2, 6, 3]
    np.testing.assert_array_equal([p.mixture for p in sampled.players], [p.mixture for p in whole.players])
    assert len(sampled.copying.flagged) == 4
    assert sampled.copying == whole.copying


def test_only_the_requested_model_is_read():
    run_experiment(EXPERIMENT, out="played", progress=False)
    Path("played").rename("moved")
    Path("moved/models/players/000000002.safetensors").write_bytes(b"damaged")
    assert len(generate("moved", rows=5, player=1).table()) == 5
    with pytest.raises(CheckpointError, match="000000002"):
        generate("moved", rows=5, player=2)


def test_generate_repeats_the_warning_of_copied_rows():
    run = run_experiment(EXPERIMENT, out="run", progress=False)
    assert any("copies of the private rows" in note for note in generate(run, rows=5).notes)


def test_a_process_that_cannot_see_the_run_leaves_its_model_to_the_driver():
    assert store_model(Path("elsewhere/models"), 0, {"mean": np.zeros(2)}) is None
    assert not Path("elsewhere").exists()


def test_the_final_states_refer_to_the_stored_models():
    run_experiment(EXPERIMENT, out="run", progress=False)
    ready = prepare(load_experiment(EXPERIMENT))
    steps = ready.playthrough(measurements=session.measurements_for(ready, Path("run")), keep_states=True)
    list(steps)
    assert [state["model"].position for state in steps.outcome().states.values()] == [0, 1, 2, 3]


@pytest.mark.parametrize("index_host", [None, "another machine"])
def test_a_model_is_on_disk_before_its_index(index_host, tmp_path, monkeypatch):
    (tmp_path / "experiment.yaml").touch()
    synchronised = []
    monkeypatch.setattr(os, "fsync", lambda handle: synchronised.append(os.fstat(handle).st_ino))
    stored = store_model(tmp_path / "models", 0, {"mean": np.zeros(2)}, index_host=index_host)
    model = stored.store.file(0).stat().st_ino
    assert (model in synchronised) == (index_host is not None)
    write_index(tmp_path / "models", {})
    (index,) = (tmp_path / "models").glob("*.safetensors")
    assert synchronised.index(model) < synchronised.index(index.stat().st_ino)
