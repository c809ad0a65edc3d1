"""A `Run` reads what its `RunWriter` writes, and its released writing methods still work."""

import dataclasses

import pytest

from nashgossip.runners import Run, build_game, load_experiment, play
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.runs import RunWriter
from nashgossip.runners.storage.directory import BusyError

PLAN = load_experiment("ring", ["topology.arguments.n=3"])
GAME = build_game(PLAN)


@pytest.fixture(scope="module")
def outcome():
    return play(GAME, seed=1, moves=2)


@pytest.fixture
def run(tmp_path):
    run = Run(tmp_path / "run")
    RunWriter(run).describe(dump_experiment(PLAN), GAME, PLAN.seed)
    return run


def test_writing_clears_the_cache_of_the_run(run, outcome):
    assert run.summary is None
    assert RunWriter(run).write_results(outcome) == {}
    assert run.outcome == outcome.outcome
    RunWriter(run).reopen()
    assert run.summary is None


def test_a_copy_with_another_path_leaves_the_original_in_place(run, tmp_path):
    copy = dataclasses.replace(run, path=tmp_path / "other")
    assert (run.folder.name, copy.folder.name) == ("run", "other")


def test_released_method_locks_the_run_and_names_its_successor(run):
    with pytest.warns(DeprecationWarning, match=r"Run\.writing .* now runners\.runs\.RunWriter\(run\)\.lock"):
        lock = run.writing()
    with lock, pytest.raises(BusyError), RunWriter(Run.existing(run)).lock():
        pass


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_released_methods_write_and_discard_a_run(run, outcome):
    run.predict(outcome.prediction, players=GAME.players)
    run.write_expected_errors(outcome.prediction.replay, GAME.players)
    run.keep_first_words({}, None)
    run.save()
    assert run.floor == outcome.prediction.noise_floor_rms
    assert run.expected is not None

    (run.folder / "first-words.json").write_text("{")
    [sentence] = Run.conclude(run, outcome)
    assert sentence.startswith("words.txt cannot be written: RunDirectoryError")

    run.discard()
    assert not run.path.exists()
