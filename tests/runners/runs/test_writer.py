"""A `Run` reads what its `RunWriter` writes."""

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


def test_only_one_writer_holds_the_lock(run):
    with RunWriter(run).lock(), pytest.raises(BusyError), RunWriter(Run.existing(run)).lock():
        pass


def test_a_writer_writes_and_discards_a_run(run, outcome):
    writer = RunWriter(run)
    writer.write_prediction(outcome.prediction, players=GAME.players)
    writer.save()
    assert run.floor == outcome.prediction.noise_floor_rms

    lines = ['{"time": 0.0, "players": {"a": ["one two"]}}', '{"time": 2.0, "players": {"a": ["One.", "Two."]}}']
    writer.write("written.jsonl", "\n".join([*lines, ""]))
    assert writer.write_results(outcome) == {}
    assert (run.folder / "words.txt").read_text() == "a before: one two\na after: One.\n\n    Two.\n"

    writer.discard()
    assert not run.path.exists()
