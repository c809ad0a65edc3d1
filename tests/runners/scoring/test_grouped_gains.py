"""Gains on rows that come in groups are tested like those on one row of each group."""

import math

import numpy as np
import pandas as pd
import pytest

from nashgossip.agents.metrics.gains import Gain, Gains
from nashgossip.runners import run_experiment
from nashgossip.runners.scoring.grouped_gains import design_effect, with_design_effects


def accuracy_gain(differences):
    error = np.std(differences, ddof=1) / math.sqrt(len(differences))
    return Gain("test", "accuracy", 0.1 + np.mean(differences), 0.1, error, len(differences))


@pytest.mark.parametrize(
    ("differences", "verdict"), [([1, 1, 1, 0, 0, -1, 0], "unclear"), ([1] * 7 + [0] * 3, "gained")]
)
def test_copies_of_rows_add_no_evidence(differences, verdict):
    copied = accuracy_gain(np.repeat(differences, 25))
    effect = design_effect(np.repeat(np.arange(len(differences)), 25).tolist())
    (widened,) = with_design_effects({"a": Gains((copied,))}, {"a": {"test": effect}})["a"].measured
    original = accuracy_gain(differences)
    assert (widened.count, widened.error) == (original.count, pytest.approx(original.error))
    assert (copied.verdict, widened.verdict) == ("gained", verdict)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("files", [1, 2])
def test_a_run_counts_its_test_patients(tmp_path, files):
    rng = np.random.default_rng(0)
    who = np.repeat(np.arange(20), 6)
    table = pd.DataFrame({"who": who, "a": rng.normal(size=120).round(3), "y": who % 2})
    entries = {}
    for k in range(files):
        table[who // 10 % files == k].to_csv(tmp_path / f"{k}.csv", index=False)
        entries["default" if k == 0 else "1"] = {"file": str(tmp_path / f"{k}.csv")}
    content = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {
            "source": "table",
            "label": "y",
            "group": "who",
            "test_share": 0.2,
            "holdout": "test",
            "players": entries,
        },
        "model": {"release": "public"},  # A site has too few patients to hide them.
        "play": {"runner": "rounds", "moves": 1, "samples": 50, "measure": 0},
    }
    gains = run_experiment(content, out=tmp_path / "run", progress=False).players[0]["gains"]
    assert (gains["test"]["accuracy"]["count"], gains["held_out"]["accuracy"]["count"]) == (4, 2)
