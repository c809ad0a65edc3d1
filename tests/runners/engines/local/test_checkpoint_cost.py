"""A checkpoint costs as much as the distinct messages that it holds, however many players receive them."""

import weakref
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import blueprints
from nashgossip.agents.packing.saved_rows import sharing_rows
from nashgossip.games import Game, Gaussian, Gossip, PlayerSpec
from nashgossip.runners import Link, Network, run_experiment
from nashgossip.runners.engines import checkpointing
from nashgossip.runners.engines.local.loop import Simulation
from nashgossip.runners.experiments.files.loading import load_stored
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.playing import Step
from nashgossip.runners.runs.recording.recorder import Recorder
from nashgossip.runners.runs.session import Session
from nashgossip.runners.runs.showing.progress import optional_display
from nashgossip.runners.storage.checkpoints import CheckpointStore
from nashgossip.topology import attach_alpha

from ....agents.actors.crew import connected
from ....trees import frozen

PLAYERS, ROWS = 6, 4000
MESSAGE = ROWS * 2 * 8
"""The bytes of a message. All else in a checkpoint of these games is smaller than one."""


def complete_game(encoding: Any = "plain") -> Game:
    """Returns a game in which each message has five receivers."""
    family, graph = Gaussian((2,)), attach_alpha(nx.complete_graph(PLAYERS), 0.5)
    data = family.sample(np.zeros(2), 5, np.random.default_rng(0))
    spec = PlayerSpec(family=family, data=data, samples=ROWS, gossip=Gossip(encoding=encoding))
    return Game(graph, dict.fromkeys(graph, spec))


def messages_in(store: CheckpointStore) -> int:
    """Returns the size of the newest checkpoint, in whole messages."""
    return max(store.folder.iterdir()).stat().st_size // MESSAGE


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("network", "mode", "encoding", "held"),
    [
        (Network(), "asynchronous", "plain", 2),  # one in the mailboxes, and one that is about to be delivered
        (Network(link=Link(latency=1.5), read_at="end"), "asynchronous", "plain", 3),  # two in the event queue
        (
            Network(link=Link(latency=1.5), read_at="end"),
            "asynchronous",
            "compact",
            5,
        ),  # each of these two is also stored packed
        (Network(link=Link(latency=0.5)), "asynchronous", "plain", 3),  # one awaits the next move
        (Network(uplink=10.0 * MESSAGE), "asynchronous", "plain", 3),
        (Network(uplink=10.0 * MESSAGE, read_at="end"), "asynchronous", "plain", 2),
        (Network(link=Link(latency=0.5)), "synchronous", "plain", 2),
        (Network(link=Link(latency=0.5)), "neighbours", "plain", 2),
    ],
)
def test_each_message_is_saved_once_also_after_resuming(
    network: Network, mode: Any, encoding: str, held: int, tmp_path: Path
) -> None:
    game, store = complete_game(encoding), CheckpointStore(tmp_path, "store")
    first, resumed = (Simulation(game, 0, network, mode=mode) for _ in range(2))
    first.open()
    first.advance(3.0)
    with sharing_rows():
        store.save(first.state(), 0)
    assert messages_in(store) == held * PLAYERS
    resumed.load(store.load(0))
    with sharing_rows():
        store.save(resumed.state(), 1)
    assert messages_in(store) == held * PLAYERS
    for simulation in (first, resumed):
        simulation.advance(6.0)
    assert frozen(resumed.state()["players"]) == frozen(first.state()["players"])


def test_state_for_a_user_can_be_changed_without_changing_the_game() -> None:
    simulation = Simulation(complete_game(), 0, Network())
    simulation.open()
    simulation.advance(2.0)
    before = frozen(simulation.state()["players"])
    simulation.state()["players"][0]["mailbox"]["received"][0][0]["arrays"]["x"][:] = 0.0
    assert frozen(simulation.state()["players"]) == before


async def test_an_actor_saves_each_message_once_also_after_resuming(tmp_path: Path) -> None:
    stores = [CheckpointStore(tmp_path, f"actor-{k}") for k in range(2)]
    crew = await connected(blueprints(complete_game(), 0), size=3, synchronous=True, stores=stores)
    await crew.play_rounds(2)
    await crew.each("save", 2)
    sizes = list(map(messages_in, stores))
    assert all(PLAYERS <= size <= 2 * PLAYERS for size in sizes)  # the messages of at most two rounds
    await crew.restore(2)
    await crew.each("save", 2)
    assert list(map(messages_in, stores)) == sizes


@pytest.mark.parametrize("runner", ["rounds", "virtual"])
def test_a_resumed_run_frees_the_messages_of_its_checkpoint(
    runner: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run = run_experiment("ring", settings=[f"runner={runner}", "moves=3", "play.every=1"], out=tmp_path / "run")
    load, write = CheckpointStore.load, Recorder.write
    loaded, is_held = [], {}

    def watched_load(store: CheckpointStore, number: int) -> Any:
        tree = load(store, number)
        if "play" in tree:
            loaded.append(weakref.ref(tree["play"]["players"][0]["mailbox"]["received"][0][0]["arrays"]["x"]))
        return tree

    def watched_write(recorder: Recorder, step: Step) -> None:
        is_held[step.record.time] = loaded[-1]() is not None
        write(recorder, step)

    monkeypatch.setattr(CheckpointStore, "load", watched_load)
    monkeypatch.setattr(Recorder, "write", watched_write)
    with optional_display(wanted=False) as progress:
        session = Session(prepare(load_stored(run.folder, ["moves=5"])), run, progress)
        session.restore(changed=session.ready.experiment)
        assert loaded[-1]() is not None
        session.play()
    assert list(is_held) == [3, 4, 5]
    assert not is_held[5]


@pytest.mark.parametrize(("saving_takes", "checkpoints"), [(0.5, 21), (2.0, 5)])
def test_a_slow_checkpoint_delays_the_next(
    saving_takes: float, checkpoints: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A round takes 4 s, and the interval is 1 s. A checkpoint of 2 s is followed by five rounds, or by the end."""
    now, saved = 0.0, 0
    flush, write = Recorder.flush, Recorder.write

    def slow_flush(recorder: Recorder) -> dict[str, int]:
        nonlocal now, saved
        now += saving_takes
        saved += 1
        return flush(recorder)

    def slow_write(recorder: Recorder, step: Step) -> None:
        nonlocal now
        now += 4.0
        write(recorder, step)

    monkeypatch.setattr(checkpointing, "time", SimpleNamespace(monotonic=lambda: now))
    monkeypatch.setattr(Recorder, "flush", slow_flush)
    monkeypatch.setattr(Recorder, "write", slow_write)
    settings = ["runner=rounds", "moves=20", "play.every=1", "play.checkpoint_seconds=1"]
    run_experiment("ring", settings=settings, out=tmp_path / "run")
    assert saved == checkpoints
