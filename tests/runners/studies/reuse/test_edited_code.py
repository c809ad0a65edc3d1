"""A study whose plug-ins are edited between two calls."""

import sys
from types import ModuleType

import numpy as np
import pytest

from nashgossip.runners import study
from nashgossip.topology._support import names

SET = {"play.moves": 1, "play.samples": 20, "play.measure": 0, "play.baseline": False, "topology.arguments": {"n": 3}}
TINY = {"experiment": "ring", "set": SET | {"alpha.rule": "cells:rule"}, "measure": "cells:metric", "seeds": 2}
SOURCE = """
from dataclasses import dataclass
@dataclass(slots=True)
class Config:
    own: float
CONFIG = Config(0.1)
def rule(context): return CONFIG.own, dict(context.alpha)
def metric(outcome): return 1.0
"""


@pytest.fixture
def cells(monkeypatch):
    module = ModuleType("cells")
    monkeypatch.setitem(sys.modules, "cells", module)
    monkeypatch.setattr(names, "_TRUSTED", ["cells"])
    exec(SOURCE, vars(module))
    return module


def played(out, content=TINY):
    rows = []
    assert not study(content, out=out, jobs=1, on_trial=rows.append).failed
    return len(rows)


@pytest.mark.slow
def test_an_edited_slot_repeats_the_trials(cells, tmp_path, caplog):
    assert [played(tmp_path), played(tmp_path)] == [2, 0]
    cells.CONFIG.own = 50.25
    assert played(tmp_path) == 2
    assert "if you have not edited this code, look for a global value that varies" in caplog.text


@pytest.mark.slow
def test_an_edited_network_repeats_the_trials(cells, tmp_path):
    nn = pytest.importorskip("torch.nn")
    np.savez(tmp_path / "rows.npz", x=np.random.default_rng(0).normal(size=(80, 4)), y=np.arange(80) % 2)
    experiment = {
        "topology": {"generator": "ring"},
        "data": {"source": "npz", "file": str(tmp_path / "rows.npz"), "label": "y", "test_share": 0.25},
        "model": {"kind": "naive-bayes", "personal": {"kind": "cells:net", "sample": 1, "options": {"steps": 2}}},
    }
    content = {"experiment": experiment, "set": SET, "seeds": 1}
    for width in (1, 32):
        cells.net = nn.Sequential(nn.Linear(4, width), nn.ReLU(), nn.Linear(width, 2))
        assert [played(tmp_path / "out", content), played(tmp_path / "out", content)] == [1, 0]


@pytest.mark.slow
def test_code_that_cannot_be_checked_is_played_again(cells, tmp_path, caplog):
    cells.Config.stream = (k for k in range(3))
    assert [played(tmp_path), played(tmp_path)] == [2, 2]
    assert "cells:rule cannot be checked for edits (TypeError: cannot pickle 'generator' object)" in caplog.text
