"""The actor around players in rounds: the very states of the plain loop, whatever the timing."""

import asyncio
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from nashgossip.agents import ModelError, blueprints
from nashgossip.agents.actors.synchronous import OutOfStepError
from nashgossip.games import Game, Gossip
from nashgossip.runners import play
from nashgossip.runners.storage.checkpoints import CheckpointStore

from ...trees import frozen
from .crew import (
    BOUND_S,
    FailingAfter,
    Pondering,
    asking,
    connected,
    directed,
    pair,
    plain_rounds,
    specs,
    undirected,
    until,
)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("size", [1, 2, 4, 6])
@pytest.mark.parametrize("make", [undirected, directed])
async def test_rounds_are_those_of_the_plain_loop_bit_for_bit(make: Callable[[], Game], size: int) -> None:
    game, seed = make(), 13
    expected = plain_rounds(game, seed, 12)
    crew = await connected(blueprints(game, seed), size=size, synchronous=True)
    for count in (1, 4, 7):
        await crew.play_rounds(count)
    states = await crew.of_each("state")
    assert list(states) == list(expected)
    for name, state in states.items():
        assert frozen(state) == frozen(expected[name].state())


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("style", ["pull", "push-pull"])
@pytest.mark.parametrize("size", [1, 2, 3])
async def test_rounds_in_which_players_ask_are_those_of_the_engine_rounds(style: Any, size: int) -> None:
    graph = undirected().graph
    gossip = Gossip(style=style, fan_out=1)
    game = Game(graph, {name: replace(spec, gossip=gossip) for name, spec in specs(graph).items()})
    expected = play(game, "rounds", seed=13, moves=9, keep_states=True)
    crew = await connected(blueprints(game, 13), size=size, synchronous=True)
    await crew.play_rounds(9)
    reports = await crew.each("report")  # which takes what the moves learned from, as the engine did
    assert frozen(await crew.of_each("state")) == frozen(expected.states)
    assert sum(p.sent for report in reports for p in report.players) == expected.last.messages


async def test_another_seed_gives_other_states() -> None:
    game = undirected()
    crew = await connected(blueprints(game, 13), synchronous=True)
    await crew.play_rounds(3)
    other = plain_rounds(game, 14, 3)
    assert all(frozen(s) != frozen(other[name].state()) for name, s in (await crew.of_each("state")).items())


@pytest.mark.parametrize("size", [1, 3])
async def test_rounds_count_what_was_sent(size: int) -> None:
    game = directed()
    crew = await connected(blueprints(game, 0), size=size, synchronous=True)
    await crew.play_rounds(5)
    reports = {player.name: player for report in await crew.each("report") for player in report.players}
    assert {name: r.moves for name, r in reports.items()} == dict.fromkeys(game.players, 5)
    # One message a round and listener; the player without data is silent in the first round.
    assert {name: r.sent for name, r in reports.items()} == {0: 10, 1: 10, 2: 5, 3: 15, 4: 0, 5: 4}
    assert {name: r.bytes for name, r in reports.items()} == {
        name: r.sent * 16 * game.specs[name].samples for name, r in reports.items()
    }
    assert reports[4].received == {"accepted": 5 + 5 + 4, "duplicate": 0, "outdated": 0, "replaced": 0}


async def test_a_model_error_ends_the_rounds() -> None:
    crew = await connected(blueprints(pair(model=lambda: FailingAfter(2), family=None), 0), synchronous=True)
    with pytest.raises(
        ModelError, match="the model of player 0 failed at move 2: learn raised FloatingPointError: div"
    ):
        await crew.play_rounds(5)


@pytest.mark.parametrize("make", [undirected, lambda: asking(undirected())])
async def test_rounds_broken_off_go_on_from_a_checkpoint_as_if_nothing_had_been(
    make: Callable[[], Game], tmp_path: Path
) -> None:
    game, seed = make(), 13
    expected = play(game, "rounds", seed=seed, moves=12, keep_states=True)
    stores = [CheckpointStore(tmp_path, f"actor-{k}") for k in range(3)]
    crew = await connected(blueprints(game, seed), size=2, synchronous=True, stores=stores)
    await crew.play_rounds(5)
    assert await crew.each("save", 5) == [5, 5, 5]
    await crew.play_rounds(2)
    crew.renew(2)
    with pytest.raises(OutOfStepError, match="round 7 is played, but the players of actor 2 are at round 5"):
        await crew.play_rounds(1)
    await crew.restore(5)
    await crew.play_rounds(7)
    await crew.each("report")  # which takes what the moves learned from, as the engine did
    assert frozen(await crew.of_each("state")) == frozen(expected.states)


async def test_who_goes_back_while_its_model_learns_goes_back_after_that(tmp_path: Path) -> None:
    model = Pondering(3)
    made = blueprints(pair(model=lambda: model, family=None), 0)
    crew = await connected(made, size=2, synchronous=True, stores=[CheckpointStore(tmp_path, "actor")])
    (actor,) = crew.actors
    await crew.play_rounds(2)
    await actor.save(2)
    held = frozen(actor._host.envelope_state(actor._rounds.held))
    playing = asyncio.create_task(actor._rounds.move(2, []))
    await until(model.begun.is_set)
    restoring = asyncio.create_task(actor.restore(2))
    model.go_on.set()
    await asyncio.wait_for(asyncio.gather(playing, restoring), BOUND_S)
    assert actor._rounds.number == 2
    assert frozen(actor._host.envelope_state(actor._rounds.held)) == held


async def test_checkpoints_of_a_history_that_was_undone_are_removed(tmp_path: Path) -> None:
    stores = [CheckpointStore(tmp_path, f"actor-{k}", kept=5) for k in range(2)]
    crew = await connected(blueprints(pair(), 0), synchronous=True, stores=stores)
    for number in (3, 6, 9):
        await crew.play_rounds(3)
        await crew.each("save", number)
    await crew.restore(6)
    assert [store.numbers() for store in stores] == [[0, 3, 6]] * 2
    await crew.play_rounds(1)
    assert {p.moves for p in crew.players().values()} == {7}


async def test_an_actor_reports_the_progress_of_its_latest_loop() -> None:
    game = undirected()
    crew = await connected(blueprints(game, 1), size=len(game.players), synchronous=True)
    await crew.play_rounds(1)
    (pulse,) = await crew.each("pulse")
    assert pulse.loop[:4] == (1, "generating", len(game.players), len(game.players))
