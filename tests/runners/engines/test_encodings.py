"""`gossip.encoding` in play: the rows that arrive, the bytes that are counted, and the predicted noise."""

import pickle
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, get_args

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import ExponentialFamilyModel, Message, ModelError, blueprints
from nashgossip.agents.actors.host import envelopes_of
from nashgossip.agents.actors.transport import pack
from nashgossip.games import Bernoulli, ExponentialFamily, Game, Gaussian, Gossip, PlayerSpec
from nashgossip.games.adversaries import ATTACKS, Poisoner
from nashgossip.games.checks.rounding_warning import RoundingWarning
from nashgossip.games.families import GaussianDiagonal, Poisson
from nashgossip.games.fleet.support import NoShortcutError
from nashgossip.games.messages.encoding import Encoding, message_bytes
from nashgossip.runners import Link, Network, build_game, load_experiment, play
from nashgossip.runners.engines.fleet.simulation import fleet
from nashgossip.runners.engines.local.loop import rounds, virtual
from nashgossip.topology import attach_alpha

from ...agents.actors.crew import connected
from ...trees import frozen, through_a_file

NARROW = Gaussian((8,), variance=0.01)  # float16 has a spacing of 0.25 at 500, which is 2.5 standard deviations


def ring(encoding: Encoding, family: ExponentialFamily = NARROW, mean: Any = 500.1, **gossip: Any) -> Game:
    graph, rng = attach_alpha(nx.cycle_graph(4), 0.3), np.random.default_rng(0)
    policy, mu = Gossip(sampling="stratified", encoding=encoding, **gossip), np.full(family.size, mean)
    return Game(
        graph, {p: PlayerSpec(family, data=family.sample(mu, 50, rng), samples=50, gossip=policy) for p in graph}
    )


def with_player_0(game: Game, **changes: Any) -> Game:
    return Game(game.graph, {**game.specs, 0: replace(game.specs[0], **changes)})


def run(engine: Any, game: Game, **options: Any) -> tuple[Any, list[Message]]:
    """Returns the last observation and the delivered messages."""
    seen: list[Message] = []
    options = {"seed": 1, "moves": 4, "every": 4, "keep_states": True} | options
    *_, last = engine(game, on_delivery=lambda *delivery: seen.append(delivery[2]), **options)
    return last, seen


def is_float16(values: Any) -> bool:
    return bool((values.astype(np.float16) == values).all())


def test_the_lossless_encoding_changes_only_the_bytes() -> None:
    plain, compact = (run(rounds, ring(encoding, Bernoulli((8,)), 0.5))[0] for encoding in ("plain", "compact"))
    assert frozen(plain.states) == frozen(compact.states)
    assert (plain.bytes, compact.bytes) == (400 * plain.messages, 59 * plain.messages)


def test_a_message_of_50_digits_has_at_most_500_bytes_when_it_leaves_the_process() -> None:
    serialised = {}
    for encoding in ("plain", "compact"):
        game = build_game(load_experiment("digits", ["play.samples=50", f"gossip.encoding={encoding}"]))
        assert isinstance(game, Game)
        envelope, *_ = envelopes_of(0, blueprints(game, 0)[0].build().open())
        serialised[encoding] = len(pickle.dumps(pack([envelope], put=id), protocol=5))
    assert envelope.message is not None
    assert envelope.message.nbytes == message_bytes(game.space(0), 50, "compact") <= 500
    assert serialised["plain"] - serialised["compact"] >= 50 * game.space(0).row_bytes - envelope.message.nbytes


def test_listeners_and_the_echo_get_rounded_rows_and_learn_from_their_statistics() -> None:
    game = ring("compact-16", echo=0.2)
    last, seen = run(rounds, game)
    assert all(is_float16(message.content["x"]) for message in seen)
    held = [one for state in last.states.values() for sender in state["mailbox"]["received"] for one in sender]
    assert len(held) == 4 * 3
    assert all(is_float16(one["arrays"]["x"]) for one in held)
    assert frozen(run(rounds, game, workers=2)[0].states) == frozen(last.states)  # threads generate one by one
    assert frozen(run(rounds, game, seed=2)[0].states) != frozen(last.states)


@pytest.mark.parametrize("encoding", get_args(Encoding))
async def test_actors_agree_with_rounds_to_the_bit(encoding: Encoding) -> None:
    game = ring(encoding, style="push-pull")
    expected, _ = run(rounds, game)
    crew = await connected(blueprints(game, 1), size=2, synchronous=True)
    await crew.play_rounds(4)
    reports = await crew.each("report")
    assert frozen(await crew.of_each("state")) == frozen(expected.states)
    size = message_bytes(NARROW.space, 50, encoding)
    assert sum(p.bytes for report in reports for p in report.players) == expected.bytes == expected.messages * size


async def test_an_actor_sends_the_same_bytes_after_loading_its_messages(tmp_path: Path) -> None:
    crew = await connected(blueprints(ring("compact-16"), 1), size=2, synchronous=True)
    host, held = crew.actors[0]._host, crew.actors[0]._rounds.held
    loaded = host.load_envelopes(through_a_file({"held": host.envelope_state(held)}, tmp_path)["held"])
    before, after = ([(e.message.nbytes, e.message.wire()) for e in some if e.message] for some in (held, loaded))
    assert len(before) == 4
    assert frozen(after) == frozen(before)


def test_rounds_resume_exactly(tmp_path: Path) -> None:
    game, saved = ring("compact-16"), []
    whole, _ = run(rounds, game, on_round=lambda simulation: saved.append(simulation.state()))
    resumed, _ = run(rounds, game, resume=through_a_file(saved[2], tmp_path))
    assert (resumed.bytes, frozen(resumed.states)) == (whole.bytes, frozen(whole.states))


def test_a_received_message_keeps_its_size_and_a_damaged_one_is_counted() -> None:
    sender, listener, *_ = (blueprint.build() for blueprint in blueprints(ring("compact-16"), 1))
    sent = sender.open().messages[1]
    received = Message.received(*sent.wire())
    assert received.nbytes == sent.nbytes == 809
    assert listener.receive(received) is None
    assert (received.content, received.nbytes, frozen(received.wire())) == (sent.content, 809, frozen(sent.wire()))
    ((name, payload),) = sent.wire()[2].items()
    for content in ({name: payload[:-1]}, {name: None}, {name: payload, "x": payload}):
        listener.receive(Message.received(0, 1, content))
    assert listener.rejected == {"size": 1, "type": 1, "space": 1}


def test_bandwidth_charges_the_encoded_bytes() -> None:
    network = Network(link=Link(bandwidth=1000.0))  # 3,209 bytes take more than 3 units of time, and 809 less than 1
    wide, short = (run(virtual, ring(e), network=network, moves=3)[0].messages for e in ("compact", "compact-16"))
    assert (wide, short) == (0, 2 * 8)  # The first move begins before any message has arrived.


class Batched(ExponentialFamilyModel):
    """Records how many models generate at once."""

    sizes: list[int] = []  # noqa: RUF012
    kind = "batched"

    def at_once(self, method: str, models: Sequence[Any], requests: Sequence[Any]) -> list[Any]:
        self.sizes.append(len(models))
        return [(model.generate(*request),) for model, request in zip(models, requests, strict=True)]


@pytest.mark.parametrize("family", [NARROW, Poisson((2,))], ids=["rounded", "counts"])
def test_generation_stays_batched_and_bytes_are_those_of_the_wire(family: ExponentialFamily) -> None:
    game, network = ring("compact-16", family, 220.0), Network(speed={0: 1.1, 1: 1.2, 2: 1.3})
    game = Game(game.graph, {p: replace(spec, model=lambda: Batched(family)) for p, spec in game.specs.items()})
    plain = Game(game.graph, {p: replace(spec, gossip=Gossip()) for p, spec in game.specs.items()})
    sizes = []
    for played in (plain, game):
        Batched.sizes = []
        last, seen = run(virtual, played, network=network)
        sizes.append(Batched.sizes)
    assert sizes[0] == sizes[1] != []
    sent = [sum(array.nbytes for array in message.wire()[2].values()) for message in seen]
    assert last.bytes == sum(sent)
    assert set(sent) == ({809} if family is NARROW else {110, 210})  # a count of 256 or more needs two bytes


@pytest.mark.parametrize("attack", ATTACKS)
def test_attackers_send_rounded_rows(attack: str) -> None:
    options = {"poisoner": {"by": 0.1}, "mute": {"after": 2}}.get(attack, {})
    _, seen = run(rounds, with_player_0(ring("compact-16"), conduct=ATTACKS[attack](**options)))
    hostile = [message for message in seen if message.sender == 0]
    assert hostile
    assert all(Message.received(*m.wire()).checked(NARROW.space, 50) == m.content for m in hostile)


def test_a_value_beyond_the_range_names_the_player_and_the_remedy() -> None:
    for game in (ring("compact-16", mean=1e5), with_player_0(ring("compact-16"), conduct=Poisoner(by=1e5))):
        with pytest.raises(
            ModelError, match=r"player 0 failed at move 0: .*'x' holds 100.* gossip.encoding=compact-32"
        ):
            run(rounds, game)


def test_play_warns_of_coarse_rounding_and_refuses_an_ignored_encoding() -> None:
    with pytest.warns(RoundingWarning, match="too coarse for x"):
        play(ring("compact-16", GaussianDiagonal(), [500.0, 500.0**2 + 0.1]), moves=1)
    with pytest.raises(ValueError, match="gossip.(encoding|sampling) .* no effect: the exchange 'fedavg'"):
        run(rounds, ring("compact-16"), exchange="fedavg")


@pytest.mark.parametrize(("family", "mean"), [(Bernoulli((8,)), 0.5), (Poisson((2,)), 1000.0), (NARROW, 0.0)])
def test_the_fleet_counts_the_bytes_of_rounds(family: ExponentialFamily, mean: float) -> None:
    game = ring("compact", family, mean)
    *_, arrays = fleet(game, seed=0, moves=2)
    players, _ = run(rounds, game)
    assert arrays.bytes / arrays.messages == players.bytes / players.messages


def test_the_fleet_refuses_rounding_and_mixed_encodings() -> None:
    with pytest.raises(NoShortcutError, match="'fleet' does not support a gossip.encoding that rounds values"):
        next(fleet(ring("compact-32"), seed=0, moves=1))
    with pytest.raises(NoShortcutError, match="encode their messages differently"):
        next(fleet(with_player_0(ring("compact"), gossip=Gossip(sampling="stratified")), seed=0, moves=1))


@pytest.mark.slow
def test_the_floor_is_predicted_where_rounding_dominates() -> None:
    floors = []
    for encoding in ("compact", "compact-16"):
        outcome = play(ring(encoding), seed=1, moves=120)
        (floor,) = (one for one in outcome.diagnosis.comparisons if one.figure == "floor")
        assert floor.verdict == "agrees"
        floors.append(floor.predicted)
    assert floors[1] > 10 * floors[0]
