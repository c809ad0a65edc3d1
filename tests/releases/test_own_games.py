"""The stored runs of a user's module, texts, functions, transformer, fork and design open, generate and play on."""

import sys
import tarfile

import pytest

from nashgossip import generate
from nashgossip.runners import read_run

from ..runners.cli.pictures import no_layout as no_layout
from ..runners.cli.pictures import no_pictures as no_pictures
from .recorded import RECORDED, RESUMABLE
from .test_stored import invoke

ARCHIVES = {release: RECORDED / release / "own.tar.xz" for release in RESUMABLE}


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
    # The last distance is computed again, in single precision, which other processors round in other ways.
    assert after["error_rms"][:3].tolist() == pytest.approx(before["error_rms"].tolist(), rel=1e-5)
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


@pytest.mark.slow
def test_a_transformer_keeps_the_letters_that_it_has_learned(stored):
    resumed(stored / "transformer")
    written = "".join(generate(stored / "transformer", "sea", rows=20).table()["text"])
    assert sum(letter in "abdeghilmnoprstu " for letter in written) > 0.9 * len(written)


@pytest.mark.slow
@pytest.mark.parametrize(("name", "edges", "forks"), [("designed", 4, []), ("fork", 12, [1])])
def test_a_designed_graph_and_a_branch_play_on_their_graphs(stored, name, edges, forks):
    assert resumed(stored / name)["messages"].diff()[3] == edges
    assert [fork["time"] for fork in read_run(stored / name).about.get("forks", [])] == forks
