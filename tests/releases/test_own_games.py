"""The stored runs of a user's module, texts and functions on messages open, generate and play on."""

import sys
import tarfile

import pytest

from nashgossip import generate
from nashgossip.runners import read_run

from ..runners.cli.pictures import no_layout as no_layout
from ..runners.cli.pictures import no_pictures as no_pictures
from .last_release import LAST
from .test_stored import invoke

ARCHIVES = {file.parent.name: file for file in [LAST / "own.tar.xz"]}


@pytest.fixture(params=ARCHIVES)
def stored(request, tmp_path, monkeypatch):
    with tarfile.open(ARCHIVES[request.param]) as archive:
        archive.extractall(tmp_path, filter="data")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    yield tmp_path
    sys.modules.pop("own_games", None)


def resumed(run):
    """Plays one more move, checks that the history stays, and returns the records."""
    before = read_run(run).frame()
    code, said = invoke("resume", run, "--moves", 3, "--trust", "own_games")
    assert code == 0, said
    after = read_run(run).frame()
    assert after["time"].tolist() == [0, 1, 2, 3]
    assert after["error_rms"][:3].tolist() == before["error_rms"].tolist()
    return after


@pytest.mark.slow
def test_a_module_keeps_what_it_has_learned(stored):
    distances = resumed(stored / "module")["error_rms"]
    assert distances[3] == pytest.approx(distances[2], rel=0.25)


def test_texts_keep_their_models(stored):
    words = set(" ".join(generate(stored / "texts", "sea", rows=200).table()["text"]).split())
    assert {"gull", "barn"} <= words
    resumed(stored / "texts")


def test_a_function_keeps_its_state(stored):
    sent = resumed(stored / "functions")["bytes"].diff()
    assert sent[3] < sent[2] < sent[1]
