"""Class-balanced messages: the equilibrium, the noise, the validation of weights, and what is refused."""

from dataclasses import replace
from functools import partial

import networkx as nx
import numpy as np
import pytest

from nashgossip.agents import (
    ConditionalGaussianModel,
    ExponentialFamilyModel,
    Message,
    ModelError,
    NaiveBayesModel,
    blueprints,
)
from nashgossip.agents.packing.saved_rows import sharing_rows
from nashgossip.agents.weighting.guard import Guard
from nashgossip.games import (
    Game,
    GameError,
    Gaussian,
    Gossip,
    Memory,
    PlayerSpec,
    Space,
    Variable,
    equilibrium,
    predict,
)
from nashgossip.games.adversaries import Defence, FreeRider, Poisoner, Screen, Verifier
from nashgossip.games.families.composite import ClassConditional
from nashgossip.games.messages.balanced import ClassWeights
from nashgossip.games.messages.encoding import message_bytes
from nashgossip.games.theory.equilibrium import ClosedForm
from nashgossip.games.theory.message_noise import message_variances
from nashgossip.games.theory.message_size import rows_for_error
from nashgossip.runners import Duration, Link, Network, play
from nashgossip.runners.engines.local.loop import rounds, virtual
from nashgossip.topology import attach_alpha

from ...agents.actors.crew import connected
from ...trees import frozen, through_a_file

WEIGHTS = "<weights>label"


def ring(players=4, samples=40, smoothing=0.5, model=None, **gossip):
    """Returns a ring on which player c has only rows of class c, whose mean is c."""
    family, rng = ClassConditional(players, Gaussian((3,))), np.random.default_rng(0)
    policy, specs = Gossip(**{"balanced": True} | gossip), {}
    for c in range(players):
        data = family.space.batch({"label": np.full(50, c), "x": rng.normal(c, size=(50, 3))})
        kind = {"family": family, "smoothing": smoothing} if model is None else {"model": partial(model, family.space)}
        specs[c] = PlayerSpec(data=data, samples=samples, gossip=policy, **kind)
    return Game(attach_alpha(nx.cycle_graph(players), 1 / 3), specs)


def changed(game, player, **changes):
    return Game(game.graph, {**game.specs, player: replace(game.specs[player], **changes)})


def built(game):
    return [blueprint.build() for blueprint in blueprints(game, 1)]


def path(game, moves):
    """Returns the mean parameters after each round, `[moves, N, d]`."""
    players, means = built(game), []
    sent = [player.open() for player in players]
    for _ in range(moves):
        for move in sent:
            for receiver, message in move.messages.items():
                assert players[receiver].receive(message) is None
        sent = [player.move() for player in players]
        means.append([player.model.mean_parameters for player in players])
    return np.array(means), sent


def test_the_equilibrium_is_unchanged_and_the_noise_is_predicted():
    game = ring()
    expected = equilibrium(ring(balanced=False))
    assert np.array_equal(equilibrium(game), expected)
    errors = path(game, 450)[0][50:] - expected
    assert np.abs(errors[..., :4]).max() < 1e-8  # the class shares have no noise
    blocks = errors[..., 4:].reshape(20, 20, -1)  # the correlation over 20 rounds is (2/3)²⁰
    assert (np.abs(blocks.mean(axis=(0, 1))) < 4.5 * blocks.mean(axis=1).std(axis=0, ddof=1) / np.sqrt(20)).all()
    squares = (errors**2).reshape(20, -1).mean(axis=1)
    assert abs(squares.mean() - predict(game).noise_floor_rms ** 2) < 4 * squares.std(ddof=1) / np.sqrt(20)


@pytest.mark.slow
def test_a_class_five_hops_away_arrives_in_full():
    game, plain = (ring(10, 1000, 1e-6, balanced=balanced) for balanced in (True, False))
    family, expected = game.specs[0].family, equilibrium(game)[0]
    means, sent = path(game, 50)
    assert np.bincount(sent[1].messages[0].content["label"]).tolist() == [100] * 10
    assert (path(plain, 50)[1][1].messages[0].content["label"] == 5).sum() < 25
    (shares, within), (true_shares, true_within) = family.members(means[-1, 0]), family.members(expected)
    assert shares[5] == pytest.approx(true_shares[5], rel=1e-6)
    assert shares[5] < 0.01
    # The mean is carried from its owner by a random walk, which takes fewer than 10 hops of 100 rows on average.
    assert np.abs(within[5] - true_within[5]).max() < 4 * np.sqrt(10 / 100)


@pytest.mark.slow
def test_the_variance_of_a_message_is_that_of_the_theory():
    game = ring(samples=6)  # two classes get two rows, and two get one
    closed_form, (sender, *_) = ClosedForm.of(game), built(game)
    sender.open()
    sender.model.set_parameters({"mean": closed_form.equilibrium[0]})
    messages = [sender.answer(1) for _ in range(1000)]
    means = [
        sum(w * closed_form.family.mean_statistics(rows) for rows, w in m.weights.split(m.content)) for m in messages
    ]
    expected = message_variances(game, closed_form)[0]
    assert np.var(means, axis=0) == pytest.approx(expected, rel=4 * np.sqrt(2 / 1000), abs=1e-20)


@pytest.mark.slow
@pytest.mark.parametrize("gossip", [{}, {"echo": 0.2, "memory": 3, "style": "push-pull"}, {"weights": "rows"}])
def test_a_run_converges_as_predicted(gossip):
    diagnosis = play(ring(**gossip), moves=60, seed=1).diagnosis
    assert diagnosis.outcome == "converged"
    assert not diagnosis.signatures


def test_the_advised_size_has_a_row_of_each_class():
    assert rows_for_error(ring(), 10.0).rows == 4
    assert rows_for_error(ring(), 10.0, "stratified") is None


@pytest.mark.parametrize("model", [ConditionalGaussianModel, partial(NaiveBayesModel, label="label")])
def test_models_with_complete_send_their_class_shares(model):
    sender, *_ = built(ring(model=partial(model, smoothing=1.0)))
    message = sender.open().messages[1]
    assert np.bincount(message.content["label"]).tolist() == [10] * 4
    assert message.weights.shares == pytest.approx(np.array([50.25, 0.25, 0.25, 0.25]) / 51)


@pytest.mark.parametrize("encoding", ["plain", "compact", "compact-32", "compact-16", "compact-8"])
def test_weights_survive_the_wire_and_a_checkpoint_and_count_in_the_bytes(encoding, tmp_path):
    game = ring(encoding=encoding)
    message = built(game)[0].open().messages[1]
    size = message_bytes(game.space(0), 40, encoding) + 4 * 8
    assert message.nbytes == sum(array.nbytes for array in message.wire()[2].values()) == size
    in_transit = Message.from_state(0, through_a_file(message.state(), tmp_path))
    for arrived in (message, Message.received(*message.wire()), in_transit):
        receiver, restored = built(game)[1], built(game)[1]
        assert receiver.receive(arrived) is None
        assert arrived.nbytes == size
        restored.load(receiver.state())
        for _, *sources in (receiver.mixture(), restored.mixture()):
            assert [source.weight for source in sources] == pytest.approx(message.weights.shares / 2)
            assert np.array_equal(np.concatenate([source.batch["x"] for source in sources]), message.content["x"])


LABELS = np.arange(4).repeat(10)


@pytest.mark.parametrize(
    "damage",
    [
        {WEIGHTS: np.array([0.5, 0.5])},
        {WEIGHTS: np.full((1, 4), 0.25)},
        {WEIGHTS: [0.25] * 4},
        {WEIGHTS: np.array(["a"] * 4)},
        {WEIGHTS: np.array([np.nan, 0.5, 0.25, 0.25])},
        {WEIGHTS: np.array([np.inf, -np.inf, 0.5, 0.5])},
        {WEIGHTS: np.array([-0.25, 0.75, 0.25, 0.25])},
        {WEIGHTS: np.full(4, 1e308)},
        {WEIGHTS: np.full(4, 0.5)},
        {WEIGHTS: np.array([1.0, 0, 0, 0])},
        {"label": LABELS // 2},
        {"label": LABELS[::-1]},
        {"<weights>x": np.full(4, 0.25)},
    ],
)
def test_invalid_weights_are_counted_and_do_not_stop_the_player(damage):
    sender, receiver, *_ = built(ring())
    receiver.open()
    message = Message.received(0, 0, sender.open().messages[1].wire()[2] | damage)
    assert receiver.receive(message) == receiver.receive(message) == "weights"
    assert receiver.rejected == {"weights": 2}
    assert len(receiver.mixture()) == 1
    assert receiver.move().messages


def test_weights_of_a_variable_that_is_no_class_are_rejected():
    sender, receiver, *_ = built(ring())
    arrays = sender.open().messages[1].wire()[2]
    arrays["<weights>x"] = arrays.pop(WEIGHTS)
    assert receiver.receive(Message.received(0, 0, arrays)) == "weights"


def test_weights_cannot_give_a_sender_more_than_its_alpha():
    sender, receiver, *_ = built(ring())
    arrays = sender.open().messages[1].wire()[2] | {WEIGHTS: np.array([1.0, 3e-7, 3e-7, 3e-7])}
    assert receiver.receive(Message.received(0, 0, arrays)) is None
    arrays[WEIGHTS][:] = 100
    assert sum(source.weight for source in receiver.mixture() if not source.own) == pytest.approx(0.5, rel=1e-12)


def own_defence(parts, seed, index):
    return Guard(Defence(screen=Screen()), parts, seed=seed, index=index)


def test_weights_cannot_bypass_a_defence_of_the_user():
    receiver = built(changed(ring(balanced=False), 1, defence=own_defence))[1]
    assert receiver.receive(built(ring())[0].open().messages[1]) == "weights"


def receiving(shares, **changes):
    """Returns player 1 with a message of 100 rows of each class c, whose mean is c, and with these weights."""
    game, labels = changed(ring(samples=400), 1, **changes), np.repeat(np.arange(4), 100)
    arrays = {"label": labels, "x": np.random.default_rng(1).normal(labels[:, None], size=(400, 3))}
    receiver = built(game)[1]
    assert receiver.receive(Message.received(0, 0, arrays | {WEIGHTS: np.array(shares)})) is None
    return receiver


def received_shares(player):
    weights = np.zeros(4)
    for batch, weight, _ in (source for source in player.mixture() if not source.own):
        weights[batch["label"][0]] += weight
    return weights


@pytest.mark.parametrize("rule", [Screen(), "learned"])
def test_built_in_rules_judge_the_weighted_rows(rule):
    assert received_shares(receiving([1e-6, 1 - 3e-6, 1e-6, 1e-6], rule=rule)).sum() > 0.1
    assert received_shares(receiving([1e-6, 1e-6, 1e-6, 1 - 3e-6], rule=rule)).sum() < 0.01


def lower_classes(rows, model):
    return -rows["label"]


@pytest.mark.parametrize(
    ("verifier", "expected"),
    [
        (Verifier(lower_classes, keep=1.0), [0.1, 0.2, 0.3, 0.4]),
        (Verifier(lower_classes, keep=0.5), [0.2, 0.4, 0.4, 0.0]),
        (Verifier(lower_classes, least=-1), [1 / 3, 2 / 3, 0.0, 0.0]),
        (Verifier(lambda rows, model: np.zeros(len(rows)), keep=0.5), [0.1, 0.2, 0.3, 0.4]),
    ],
)
def test_a_verifier_keeps_a_share_of_the_weight_and_a_checkpoint_restores_it(verifier, expected):
    receiver = receiving([0.1, 0.2, 0.3, 0.4], verifier=verifier)
    receiver.move()
    shares = received_shares(receiver)
    assert shares / shares.sum() == pytest.approx(expected, abs=0.008)  # This is the weight of the heaviest kept row.
    restored = built(changed(ring(samples=400), 1, verifier=verifier))[1]
    restored.load(receiver.state())
    assert np.array_equal(received_shares(restored), shares)


def test_a_verifier_may_drop_a_whole_balanced_message():
    assert not received_shares(receiving([0.1, 0.2, 0.3, 0.4], verifier=Verifier(lower_classes, least=1))).any()


def test_clipping_and_rules_weight_the_sender_and_an_attacker_sends_no_weights():
    game = changed(ring(), 1, rule=lambda context: (1.0, {0: 3.0}))
    players = built(changed(changed(game, 2, conduct=Poisoner()), 3, defence=Defence(clip=0.4)))
    honest, attack = players[0].open().messages, players[2].open().messages
    assert attack[3].weights is None
    assert players[3].receive(attack[3]) is None
    assert players[1].receive(honest[1]) is players[3].receive(honest[3]) is None
    assert [source.weight for source in players[1].mixture()] == pytest.approx([0.25, *0.75 * honest[1].weights.shares])
    assert len(players[3].mixture()) == 6


@pytest.mark.parametrize("encoding", ["plain", "compact-8"])
def test_rounds_resume_exactly(encoding, tmp_path):
    game, saved = ring(encoding=encoding, echo=0.1, memory=2), []
    options = {"seed": 1, "moves": 4, "every": 4, "keep_states": True}
    *_, whole = rounds(game, on_round=lambda simulation: saved.append(simulation.state()), **options)
    *_, resumed = rounds(game, resume=through_a_file(saved[2], tmp_path), **options)
    assert frozen(resumed.states) == frozen(whole.states)
    assert resumed.bytes == whole.bytes


@pytest.mark.parametrize("encoding", ["plain", "compact-8"])
def test_virtual_resumes_exactly_with_messages_in_transit(encoding, tmp_path):
    game, saved, network = ring(encoding=encoding), [], Network(link=Link(Duration("exponential", 1.5)))
    options = {"seed": 1, "moves": 6, "every": 2, "keep_states": True, "network": network}
    *_, whole = virtual(game, on_observation=lambda simulation: saved.append(simulation.state()), **options)
    *_, resumed = virtual(game, resume=through_a_file(saved[1], tmp_path), **options)
    assert frozen(resumed.states) == frozen(whole.states)
    assert resumed.bytes == whole.bytes


async def test_actors_agree_with_rounds_to_the_bit():
    game = ring(encoding="compact-8", style="push-pull")
    *_, expected = rounds(game, seed=1, moves=4, every=4, keep_states=True)
    crew = await connected(blueprints(game, 1), size=2, synchronous=True)
    await crew.play_rounds(4)
    assert frozen(await crew.of_each("state")) == frozen(expected.states)
    assert sum(p.bytes for report in await crew.each("report") for p in report.players) == expected.bytes


def test_a_checkpoint_stores_pixels_once_as_bytes_and_receivers_share_them_again(tmp_path):
    game = ring(encoding="compact-8")
    players = built(game)
    for receiver, message in players[0].open().messages.items():
        players[receiver].receive(message)
    with sharing_rows():
        states = through_a_file([players[1].state(), players[3].state()], tmp_path)
    first, second = (state["mailbox"]["received"][0][0] for state in states)
    assert first["packed"] is second["packed"]
    assert "arrays" not in first
    _, one, _, other = built(game)
    one.load(states[0])
    other.load(states[1])
    assert one.mailbox.read()[0][0].batch is other.mailbox.read()[0][0].batch


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"samples": 3}, "sends 3 rows, expected at least one for each of the 4 classes"),
        ({"commons": True}, "a commons has no model of each class"),
        ({"gossip": Gossip(memory=Memory(budget=50))}, "has a memory with a budget of rows"),
        ({"defence": own_defence}, "has a defence of your own that compares rows"),
        ({"conduct": FreeRider(how="copy")}, "has an attack that copies messages"),
        ({"family": Gaussian((3,)), "data": np.zeros((5, 3))}, "its model gaussian cannot generate rows of a given"),
    ],
)
def test_settings_that_would_ignore_the_weights_are_refused(changes, message):
    with pytest.raises(GameError, match=message):
        changed(ring(), 1, **changes)


def test_an_edge_without_the_class_and_stratified_sampling_are_refused():
    game = ring(model=ConditionalGaussianModel)
    model = partial(ConditionalGaussianModel, Space((game.space(0)["x"],)))
    with pytest.raises(GameError, match="edge 0 -> 1 does not carry the class 'label'"):
        changed(game, 1, model=model, data=np.zeros((5, 3)), gossip=Gossip())
    with pytest.raises(ValueError, match="gossip is balanced and stratified"):
        Gossip(balanced=True, sampling="stratified")
    with pytest.raises(ValueError, match="gossip balanced is 'yes', expected true or false"):
        Gossip(balanced="yes")


class WrongShares(ExponentialFamilyModel):
    def class_shares(self):
        return np.ones(4)


class WrongClasses(ExponentialFamilyModel):
    def generate_classes(self, batch, rng):
        return self.generate(len(batch), rng)


@pytest.mark.parametrize(
    ("model", "message"),
    [(WrongShares, "class shares are .* that sum to 1"), (WrongClasses, "generate_classes changed 'label'")],
)
def test_a_model_that_breaks_the_contract_is_named(model, message):
    sender, *_ = built(ring(model=lambda space: model(ClassConditional(4, Gaussian((3,))), smoothing=1.0)))
    with pytest.raises(ModelError, match=message):
        sender.open()


@pytest.mark.parametrize("rows", [4, 8, 10, 100])
def test_the_better_half_of_equal_weights_is_half_of_the_rows(rows):
    batch = Space((Variable("y", "categorical", categories=2),)).batch({"y": np.arange(rows) // (rows // 2)})
    kept = ClassWeights("y", np.array([0.5, 0.5])).best_rows(batch, np.arange(rows, dtype=float), 0.5)
    assert kept.tolist() == (np.arange(rows) >= rows // 2).tolist()
