"""The published batches that a run keeps: the newest, bounded, read back as they were; or refused."""

from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.agents import ExponentialFamilyModel, Message, ModelError
from nashgossip.games import Game, Gaussian, PlayerSpec
from nashgossip.runners import ExperimentError, build_game, load_experiment, rounds, virtual
from nashgossip.runners.cli.main import app
from nashgossip.runners.engines import NoBatchesError
from nashgossip.runners.engines.published import PublishedBatches, read_published
from nashgossip.runners.experiments.conditions import require_play
from nashgossip.runners.storage.checkpoints import CheckpointError, CheckpointStore
from nashgossip.topology import attach_alpha, generate_graph

from ..cli.pictures import no_pictures as no_pictures

QUICK = ["runner=rounds", "play.samples=5", "data.rows=20", "audit.batches=3"]


def ring(*settings: str) -> Game:
    game = build_game(load_experiment("ring", [*QUICK, *settings]))
    assert isinstance(game, Game)
    return game


def message(game: Game, sender: int, sequence: int) -> Message:
    rng = np.random.default_rng([sender, sequence])
    family = game.specs[sender].family
    return Message.of(family.sample(family.reference, 5, rng), sender=sender, sequence=sequence)


@pytest.mark.parametrize("engine", [rounds, virtual])
def test_the_newest_publications_of_every_sender_are_kept(engine):
    game, kept = ring(), PublishedBatches.of(ring(), 3)
    for _ in engine(game, seed=1, moves=7, every=7, on_delivery=kept.add):
        pass
    for player in game.players:
        mine = [k for k in kept.batches if k.sender == player]
        # In rounds and with constant compute times what was published in the last move has not arrived.
        assert [k.sequence for k in mine] == [4, 5, 6]
        assert all(set(k.listeners) == set(game.graph.succ[player]) - {player} for k in mine)
        assert all(len(k.batch) == 5 for k in mine)


def test_an_archive_is_written_again_only_if_it_has_changed(tmp_path):
    game, file = ring(), tmp_path / "published" / "000000000.safetensors"
    kept = PublishedBatches.of(game, 1, keep_first=True)
    kept.add(0, 1, message(game, 0, 0))
    kept.save(tmp_path)
    file.unlink()

    kept.add(0, 1, message(game, 0, 1))
    kept.save(tmp_path)
    assert not file.exists()

    kept.add(0, 2, message(game, 0, 0))
    kept.save(tmp_path)
    kept.save(tmp_path / "other")
    for directory in (tmp_path, tmp_path / "other"):
        assert [(one.sequence, one.listeners) for one in read_published(directory, game)] == [(0, (1, 2))]


class Tires(ExponentialFamilyModel):
    """Generates nothing any more after three moves."""

    def at_once(self, method, models, requests):
        return [None] * len(models)

    def generate(self, n, rng):
        if self.state()["steps"] > 3:
            raise ValueError("no rows")
        return super().generate(n, rng)


def test_rows_that_a_model_has_failed_to_make_are_left_out():
    family, graph = Gaussian((2,)), attach_alpha(generate_graph("ring", n=4), 0.3)
    spec = PlayerSpec(model=lambda: Tires(family), data=np.ones((9, 2)), space=family.space, samples=5)
    game = Game(graph, dict.fromkeys(graph, spec))
    kept = PublishedBatches.of(game, 100)
    with pytest.raises(ModelError, match="generate raised ValueError: no rows"):
        list(virtual(game, seed=1, moves=20, every=20.0, on_delivery=kept.add))
    assert {k.sequence for k in kept.batches} == {0, 1, 2, 3}


def test_taking_note_changes_nothing():
    noted, plain = (
        [o.means for o in rounds(ring(), seed=1, moves=4, on_delivery=on)]
        for on in (PublishedBatches.of(ring(), 1).add, None)
    )
    assert np.array_equal(noted, plain)


def test_a_message_that_was_on_its_way_through_a_checkpoint_is_kept_as_it_was():
    game, kept = ring(), PublishedBatches.of(ring(), 2)
    whole = message(game, 0, 3)
    kept.add(0, 1, Message.received(*whole.wire()))
    kept.add(0, 9, whole)
    (found,) = kept.batches
    assert (found.listeners, found.batch) == ((1, 9), whole.content)


def test_what_parts_have_kept_is_merged_whatever_came_first():
    game = ring()
    numbers = {0: [0, 1, 2], 1: [1, 2, 3, 4]}
    parts = []
    for listener, heard in numbers.items():
        part = PublishedBatches.of(game, 3)
        for number in heard:
            part.add(0, listener, message(game, 0, number))
        parts.append(part)
    merged = []
    for order in (parts, parts[::-1], [*parts, *parts]):
        kept = PublishedBatches.of(game, 3)
        for part in order:
            kept.merge(part.batches)
        merged.append([(k.sequence, k.listeners) for k in kept.batches])
    assert merged == [[(2, (0, 1)), (3, (1,)), (4, (1,))]] * 3


def test_the_state_goes_on_and_puts_away_what_came_after():
    game, kept = ring(), PublishedBatches.of(ring(), 3)
    for number in range(3):
        kept.add(2, 1, message(game, 2, number))
    saved, before = kept.state(), kept.batches
    kept.add(2, 1, message(game, 2, 3))
    kept.load(saved)
    assert [vars(k) for k in kept.batches] == [vars(k) for k in before]
    part = kept.among([1, 2])()
    part.merge(before)
    assert part.state()[0]["sender"] == 1  # positions are those of the part
    assert part.batches[0].sender == 2


def test_a_stride_keeps_every_so_many():
    game, kept = ring(), PublishedBatches.of(ring(), 3, 4)
    for sequence in [0, 4, 8, 12, 12, 13, 4]:  # twice the same, one that is not due, one that is older than all
        kept.add(0, 1, message(game, 0, sequence))
    assert [k.sequence for k in kept.batches] == [4, 8, 12]


def test_what_was_kept_is_read_back_as_it_was(tmp_path: Path):
    game = ring()
    kept = PublishedBatches.of(game, 3)
    for sequence in range(5):
        kept.add(0, 1, message(game, 0, sequence))
        kept.add(0, 9, message(game, 0, sequence))
    kept.save(tmp_path)
    found = read_published(tmp_path, game)
    assert [(k.sender, k.sequence, k.listeners) for k in found] == [(0, s, (1, 9)) for s in (2, 3, 4)]
    assert all(k.batch == message(game, 0, k.sequence).content for k in found)


def test_rows_of_bytes_are_stored_as_bytes(tmp_path: Path):
    game = ring("gossip.encoding=compact-8", "play.samples=2000")
    kept = PublishedBatches.of(game, 1)
    list(rounds(game, seed=0, moves=1, on_delivery=kept))
    kept.save(tmp_path)
    assert [one.batch for one in read_published(tmp_path, game)] == [one.batch for one in kept.batches]
    (file,) = (tmp_path / "published").iterdir()
    assert file.stat().st_size < sum(one.batch.nbytes for one in kept.batches) / 4


@pytest.mark.slow
def test_a_resumed_run_keeps_what_one_in_one_go_keeps(tmp_path: Path):
    """A run that was killed before it said what came of it plays its end again."""
    run, game = tmp_path / "run", ring("runner=virtual", "moves=8")
    settings = ["runner=virtual", "moves=8", "play.checkpoint_seconds=0.0001", *QUICK[1:]]
    arguments = ["run", "ring", "--out", str(run), *(word for s in settings for word in ("--set", s))]
    assert CliRunner().invoke(app, arguments).exit_code == 0
    before = read_published(run, game)
    (run / "summary.json").unlink()
    assert CliRunner().invoke(app, ["resume", str(run)]).exit_code == 0
    after = read_published(run, game)
    assert [vars(k) for k in after] == [vars(k) for k in before]
    assert len(after) == 30


def test_nothing_is_written_unless_it_is_asked_for(tmp_path: Path):
    run = tmp_path / "run"
    assert CliRunner().invoke(app, ["run", "ring", "--out", str(run), "--set", "moves=3"]).exit_code == 0
    assert not (run / "published").exists()


def test_a_directory_without_batches_is_told(tmp_path: Path):
    with pytest.raises(NoBatchesError, match=r"has kept no published batches, expected them in published/; play it"):
        read_published(tmp_path, ring())


def test_batches_of_others_are_refused(tmp_path: Path):
    CheckpointStore(tmp_path, "published").save({"players": ["a"], "batches": []}, 0)
    with pytest.raises(NoBatchesError, match="holds no batches of the players of this run"):
        read_published(tmp_path, ring())


def test_a_damaged_file_is_refused(tmp_path: Path):
    CheckpointStore(tmp_path, "published").save({"players": [], "batches": []}, 0)
    (file,) = (tmp_path / "published").iterdir()
    file.write_bytes(file.read_bytes()[:-3])
    with pytest.raises(CheckpointError):
        read_published(tmp_path, ring())


@pytest.mark.parametrize(
    ("settings", "text"),
    [
        (
            ["runner=fleet", "audit.batches=2"],
            "'fleet' does not support batches that are kept for an audit (audit.batches); set play.runner=virtual",
        ),
        (["runner=rounds", "audit.canaries=2"], "audit.canaries is 2, but audit.batches is 0, so no messages are"),
        (["runner=rounds", "audit.batches=2", "data.pool=true"], "but data.pool gives players rows that come from oth"),
        (["runner=rounds", "audit.batches=2", "data.distil=true"], "but data.distil gives players rows that come from"),
    ],
)
def test_what_cannot_be_kept_is_refused(settings, text):
    plan = load_experiment("ring", settings)
    with pytest.raises(ExperimentError) as caught:
        require_play(plan)
    assert text in str(caught.value)
