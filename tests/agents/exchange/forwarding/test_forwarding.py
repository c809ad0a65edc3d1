"""The relay of rows and the flooding of generators."""

import zlib
from collections import Counter
from contextlib import suppress
from dataclasses import replace
from functools import partial

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import LowRankMixtureModel, Message, ModelError, Source, blueprints
from nashgossip.agents.exchange.forwarding.parts import parts_of, read_part
from nashgossip.agents.personal.sources import weighted_sources
from nashgossip.agents.personal.training import train_personal
from nashgossip.games import Batch, Bernoulli, Exchange, Game, Gossip, Personal, PlayerSpec, Privacy, Space, Variable
from nashgossip.games.adversaries import Flooder, FreeRider, Mute, Poisoner, SignFlipper
from nashgossip.games.exchange.settings import ExchangeError
from nashgossip.games.messages.encoding import message_bytes
from nashgossip.runners import play, rounds, virtual
from nashgossip.runners.storage.checkpoints import CheckpointStore
from nashgossip.topology import attach_alpha

from ....trees import frozen
from ..parameters.games import gaussians, private_means
from ..parameters.test_engines import ROUGH

SPACE = Space((Variable("c", "categorical", categories=4), Variable("x", "real", (64,))))
SAME = Personal("same", source_weights="unchanged")
SAMPLES = 120
GAME_BYTES = message_bytes(SPACE, SAMPLES, "compact-8")

short_of_memory = pytest.mark.filterwarnings("ignore:the flooded generators do not fit")
both = pytest.mark.parametrize("method", ["relay", "flooding"])


def rows_of(labels, seed=0):
    labels = np.array(labels)
    return SPACE.batch(
        {"c": labels, "x": 3 * labels[:, None] + np.random.default_rng(seed).normal(size=(len(labels), 64))}
    )


def mixtures(exchange, graph=None):
    """Player i has 20 + 10 i rows of class i."""
    graph = attach_alpha(graph or nx.cycle_graph(4), 0.25)
    model = partial(LowRankMixtureModel, SPACE, rank=2, covariance="separate")
    common = {"samples": SAMPLES, "gossip": Gossip(encoding="compact-8"), "personal": SAME, "exchange": exchange}
    spec = partial(PlayerSpec, model=model, release="public", **common)
    return Game(graph, {i: spec(data=rows_of([i] * (20 + 10 * i), i)) for i in graph})


def changed(game, player, **settings):
    return Game(game.graph, {**game.specs, player: replace(game.specs[player], **settings)})


def played(game, moves, lost=()):
    """Returns the players and the deliveries of synchronous play, in which the messages of the `lost` moves vanish."""
    players = {one.name: one.build() for one in blueprints(game, 0)}
    sent = [player.open() for player in players.values()]
    deliveries = []
    for number in range(moves):
        for move in () if number in lost else sent:
            for receiver, message in move.messages.items():
                assert players[receiver].receive(message) is None
                deliveries.append((receiver, message))
        sent = [player.move() for player in players.values()]
    return players, deliveries


def collected(player):
    return Batch.concatenate([source.batch for source in weighted_sources(player, None) if not source.own])


def disclosed(player, message):
    return player.exchanger.disclosed(player, message).content


def distinct(rows):
    return {x.tobytes() for x in rows["x"]}


@both
def test_personal_models_get_all_classes_by_their_masses_and_nothing_else_changes(method):
    player = played(mixtures(method), 3)[0][0]
    before = frozen(player.state())
    model = train_personal(player)
    assert frozen(player.state()) == before
    assert model.class_shares() == pytest.approx([0.25, *(0.75 * np.array([30, 40, 50]) / 120)])
    assert model.class_probabilities(rows_of(range(4), 9)).argmax(axis=1).tolist() == [0, 1, 2, 3]
    assert frozen(player.model.state()) == frozen(played(mixtures(method), 0)[0][0].model.state())


@both
def test_collected_rows_are_balanced_distinct_and_fresh(method):
    earlier, later = (collected(played(mixtures(method), moves)[0][0]) for moves in (4, 5))
    assert np.bincount(later["c"]).tolist() == [0, 80, 80, 80]
    assert len(distinct(later)) == 2 * SAMPLES
    assert len(distinct(later) - distinct(earlier)) > SAMPLES


def test_flooding_warns_if_its_memory_cannot_hold_every_class():
    with pytest.warns(UserWarning, match="do not fit into a player's memory, so it may lose whole classes"):
        rows = collected(played(mixtures(Exchange("flooding", {"buffer": 70})), 3)[0][0])
    assert len(set(rows["c"])) < 3


def test_rows_are_relayed_unchanged_once_along_an_edge_in_messages_of_the_size_of_the_game():
    players, deliveries = played(mixtures(Exchange("relay", {"buffer": 90}), nx.path_graph(4)), 5)
    by_edge = {}
    for receiver, message in deliveries:
        by_edge.setdefault((message.sender, receiver), []).append(disclosed(players[0], message))
        assert GAME_BYTES < message.nbytes < 1.05 * GAME_BYTES
    assert {len(distinct(Batch.concatenate(rows))) for rows in by_edge.values()} == {5 * SAMPLES}
    rows = collected(players[3])
    assert np.bincount(rows["c"]).tolist() == [30, 30, 30]
    assert distinct(rows.select(rows["c"] == 0)) < distinct(Batch.concatenate(by_edge[0, 1]))


@pytest.mark.parametrize("lost", [(), (0, 1)])
@short_of_memory
def test_each_generator_arrives_once_along_each_edge_of_a_tree(lost):
    players, deliveries = played(mixtures("flooding", nx.path_graph(4)), 9, lost)
    arrivals = Counter((receiver, key) for receiver, message in deliveries for key in message.content["keys"][0])
    assert list(arrivals.values()) == [1] * 12
    assert max(message.nbytes for _, message in deliveries) <= GAME_BYTES
    assert not any(player.move().messages for player in players.values())
    assert disclosed(players[1], deliveries[0][1])["c"].tolist() == [0] * SAMPLES


@short_of_memory
def test_flooding_keeps_to_its_memory_and_falls_silent():
    players, _ = played(mixtures(Exchange("flooding", {"buffer": 60, "draws": 7})), 8)
    assert len(collected(players[0])) == 7
    assert 0 < players[0].state()["exchange"]["method"]["held"]["data"].nbytes < 60 * 65
    assert not any(player.move().messages for player in players.values())


@both
def test_a_personal_family_reaches_the_weighted_mean_of_all_players(method):
    game = gaussians(method, personal=SAME, samples=1000)
    means = private_means(game)
    expected = 0.4 * means[0] + 0.6 * np.average(means[1:], axis=0, weights=[20, 30, 40, 50, 60])
    model = train_personal(played(game, 5)[0][0])
    assert model.mean_parameters == pytest.approx(expected, abs=4 * 0.6 / 2000**0.5)


@both
def test_a_player_without_a_generator_forwards_and_learns(method):
    players, _ = played(changed(mixtures(method, nx.path_graph(3)), 1, data=rows_of([1])), 3)
    assert players[1].ready
    assert set(collected(players[0])["c"]) == {2}


@pytest.mark.slow_after(1)
@both
def test_checkpoints_on_a_rough_network_resume_to_the_same_result(method, tmp_path):
    game = mixtures(method)
    store = CheckpointStore(tmp_path, "states", kept=20)
    options = {"seed": 1, "moves": 6, "network": replace(ROUGH, uplink=2e4, events=()), "keep_states": True}
    *_, whole = virtual(game, on_observation=lambda run: store.save(run.state(), run.observations), **options)
    assert whole.messages > 0
    for number in (0, 3):
        *_, rest = virtual(game, resume=store.load(number), **options)
        assert frozen(rest.states) == frozen(whole.states)
        assert (rest.messages, rest.bytes, rest.simulated_time) == (whole.messages, whole.bytes, whole.simulated_time)


@both
def test_a_damaged_message_never_stops_the_receiver(method):
    players, deliveries = played(mixtures(method), 1)
    receiver, message = deliveries[0]
    player = players[receiver]
    sender, sequence, arrays = message.wire()
    for name, values in arrays.items():
        for damaged in (values[:, 1:], values[..., None], -values, 0 * values, values.astype(np.float64)):
            sequence += 10
            player.receive(Message.received(sender, sequence, arrays | {name: damaged}))
            player.move()
            assert collected(player)
    assert player.rejected["content"] > 2 * len(arrays)


@pytest.mark.parametrize("covariance", ["separate", "pooled", "shared"])
def test_a_part_generates_like_its_mixture_and_holds_no_fingerprint(covariance):
    model = LowRankMixtureModel(SPACE, covariance=covariance)
    model.learn([Source(rows_of([2] * 60), 1.0, own=True)], np.random.default_rng(0))
    (part,) = parts_of(model, 60.0, 10**6)
    rows = read_part(model, part.data)(50, np.random.default_rng(1))
    assert rows.matrix() == pytest.approx(model.generate(50, np.random.default_rng(1)).matrix(), abs=0.05)
    plain = zlib.decompress(part.data)
    assert not any(one.tobytes() in plain for one in model.state()["mixture"]["known"]["x"])
    rng = np.random.default_rng(2)
    samplers = []
    for position in rng.integers(len(plain), size=40):
        with suppress(ValueError, FloatingPointError):
            samplers.append(read_part(model, zlib.compress(plain[:position] + b"\x7f" + plain[position + 1 :])))
    assert all(sample(20, rng) for sample in samplers)


def test_under_a_budget_only_the_release_is_flooded_without_the_number_of_rows():
    spec = PlayerSpec(Bernoulli((1,)), data=np.eye(2, dtype=int).repeat(15)[:, None], smoothing=1.0, samples=50)
    specs = {i: replace(spec, personal=SAME, exchange="flooding", privacy=Privacy(1.0, seed=i)) for i in (0, 1)}
    game = Game(attach_alpha(nx.path_graph(2), 0.5), specs)
    content = played(game, 1)[1][0][1].content
    assert content["data"].tobytes() == game.specs[0].private_mean().tobytes()
    assert game.specs[0].private_mean() != replace(game.specs[0], privacy=None).private_mean()
    assert content["masses"].item() == 50


@pytest.mark.slow_after(1)
@both
@pytest.mark.parametrize("attack", [Poisoner(), FreeRider(), FreeRider("copy"), Mute(), Flooder(2, 2)])
def test_attacks_change_what_is_collected(method, attack):
    games = (gaussians(method, personal=SAME, attackers=attackers, conduct=attack) for attackers in ([], [1]))
    honest, attacked = (list(rounds(game, seed=0, moves=2, keep_states=True))[-1] for game in games)
    assert frozen(honest.states[0]["exchange"]) != frozen(attacked.states[0]["exchange"])


@both
def test_the_verdict_names_what_was_forwarded(method):
    outcome = play(gaussians(method, personal="same"), moves=3)
    assert outcome.diagnosis.reasons[0].startswith(f"the players forwarded {Exchange(method).forwards}")


class OtherGenerator(LowRankMixtureModel):
    def generate(self, n, rng):
        return super().generate(n, rng)


@pytest.mark.parametrize(
    ("method", "settings", "message"),
    [
        ("relay", {"gossip": Gossip()}, "players 0 and 1 differ in their encoding"),
        ("relay", {"conduct": SignFlipper()}, "choose the attack poisoner"),
        ("relay", {"awaits": ("x",)}, "lacks or does not publish 'x'"),
        ("flooding", {"model": partial(OtherGenerator, SPACE)}, "whose state may hold private rows"),
    ],
)
def test_games_that_cannot_forward_are_refused(method, settings, message):
    with pytest.raises(ExchangeError, match=message):
        play(changed(mixtures(method), 1, **settings), moves=1)


def test_a_missing_personal_model_and_a_small_message_are_reported_with_their_remedies():
    with pytest.raises(ExchangeError, match="set model.personal.kind=same"):
        play(gaussians("relay"), moves=1)
    with pytest.raises(ModelError, match="a message has room for 84; raise play.samples"):
        played(mixtures(Exchange("flooding", {"message_bytes": 100})), 0)
