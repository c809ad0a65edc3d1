"""A model object whose code uses the private rows is stored in its run, and the cache only vouches for that file."""

import shutil
import subprocess
import sys
from pathlib import Path

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import FunctionTransformer

from nashgossip import run_experiment, study

LABELS = np.arange(60) % 2
X = np.random.default_rng(0).normal(size=(60, 2)) + 20 * LABELS[:, None]
NAMES = [f"PAT-{k:04d}" for k in range(60)]
PAIR = {
    "topology": nx.path_graph(2),
    "data": {"source": (X, LABELS), "test_share": 0.2},
    "model": {"kind": "conditional-gaussian"},
    "play": {"moves": 1, "samples": 40, "measure": 40},
}


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def pipeline_that_uses(patients, **options):
    script = {"__name__": "__main__", "patients": patients}
    exec("def scaled(x): return x / len(patients)", script)
    return make_pipeline(FunctionTransformer(script["scaled"]), LogisticRegression(**options))


def has_names(folder):
    return any(NAMES[7].encode() in file.read_bytes() for file in Path(folder).rglob("*") if file.is_file())


def load_in_new_process(run):
    code = f"from nashgossip.runners import load_personal; print(load_personal({run!r}, 0).estimator[0].func(120))"
    return subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=300, check=False)


@pytest.mark.parametrize("patients", [pd.DataFrame({"name": NAMES}), np.array(NAMES, "S8"), NAMES])
def test_rows_that_the_code_uses_are_in_the_run_and_not_in_the_cache(patients):
    run_experiment(PAIR, {"model.personal": pipeline_that_uses(patients)}, out="run")
    assert has_names("run/inputs")
    assert not has_names("cache")


@pytest.mark.slow
def test_another_process_loads_the_file_of_a_moved_run_unless_it_was_changed():
    run_experiment(PAIR, {"model.personal": pipeline_that_uses(NAMES)}, out="run")
    shutil.move("run", "moved")
    assert load_in_new_process("moved").stdout == "2.0\n"
    (file,) = Path("moved/inputs").glob("*.pickle")
    file.write_bytes(file.read_bytes().replace(b"PAT-0007", b"PAT-7000"))
    assert "has no checksum of a file inputs/model_" in load_in_new_process("moved").stderr


@pytest.mark.slow
def test_workers_of_a_study_get_the_files_of_varied_models():
    models = [pipeline_that_uses(NAMES, C=penalty) for penalty in (2.0, 3.0)]
    found = study({"experiment": PAIR, "vary": {"model.personal.kind": models}, "seeds": [0]}, out="study", jobs=2)
    assert not found.failed
    assert len(list(Path("study/inputs").glob("*.pickle"))) == 2
    assert not has_names("cache")
