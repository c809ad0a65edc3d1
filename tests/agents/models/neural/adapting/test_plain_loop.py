"""FedAvg, D-PSGD and personal models against plain PyTorch loops with the same batches and seeds."""

import copy
import math
from functools import partial

import numpy as np
import pytest
import torch
from torch.nn.functional import cross_entropy
from torch.nn.utils.parametrizations import spectral_norm

from nashgossip.agents import LowRankMixtureModel, Source, blueprints
from nashgossip.agents.models.sampling import allocate
from nashgossip.agents.personal.building import build_personal
from nashgossip.games import Exchange, Game, Personal, PlayerSpec, Space, Variable
from nashgossip.runners import play, rounds
from nashgossip.topology import attach_alpha, generate_graph, mixing_matrix

from . import networks

SPACE = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (4, 4))))
SIZES = (16, 24, 30)

each_network = pytest.mark.parametrize("kind", [*networks.EXACT, *networks.ROUNDED], ids=lambda kind: kind.__name__)


@pytest.fixture(autouse=True)
def _seeded():
    with torch.random.fork_rng():
        torch.manual_seed(0)
        yield


def images(n):
    rng = np.random.default_rng(n)
    classes = rng.integers(3, size=n)
    return SPACE.batch({"c": classes, "x": rng.normal(classes[:, None, None], size=(n, 4, 4))})


def game_of(kind, exchange, sizes=SIZES):
    player = partial(PlayerSpec, model=partial(LowRankMixtureModel, SPACE), personal=kind, exchange=exchange)
    graph = attach_alpha(generate_graph("ring", n=3), 0.6)
    return Game(graph, {k: player(data=images(n)) for k, n in enumerate(sizes)})


def built(kind, **options):
    return build_personal(Personal(kind, options), SPACE, "c", 0)


def twin_of(network):
    """Returns a new network with the same values, which the package has never handled."""
    twin = type(network)()
    twin.load_state_dict(network.state_dict())
    for name, values in twin.named_buffers():
        values.copy_(network.get_buffer(name))
    return twin


def pixels(rows):
    return torch.tensor(rows["x"]).float()[:, None]


def loss_of(network, rows, **options):
    return cross_entropy(network.scores(pixels(rows)), torch.tensor(rows["c"]).long(), **options)


def train_one_epoch(network, rows, rng):
    order = rng.permutation(len(rows))
    torch.manual_seed(int(rng.integers(2**63)))
    network.begin_training()
    optimizer = torch.optim.SGD(network.parameters(), 0.05, momentum=0.9, weight_decay=0.01)
    for start in range(0, len(rows), 8):
        optimizer.zero_grad()
        loss_of(network, rows.select(order[start : start + 8])).backward()
        optimizer.step()


def average(twins, mixing):
    states = [copy.deepcopy(twin.state_dict()) for twin in twins]
    for twin, weights in zip(twins, mixing, strict=True):
        for name, values in twin.state_dict().items():
            if values.is_floating_point():
                values.copy_(sum(w * state[name].double() for w, state in zip(weights, states, strict=True)))


def assert_same(arrays, twin, **tolerances):
    tensors = {name: torch.tensor(values) for name, values in arrays.items()}
    torch.testing.assert_close(tensors, dict(twin.state_dict()), **tolerances)


@pytest.mark.slow_after(1)
@pytest.mark.exhaustive_after(13)
@each_network
@pytest.mark.parametrize("method", ["fedavg", "d-psgd"])
def test_exchange_equals_the_plain_loop(kind, method):
    game = game_of(kind, Exchange(method, epochs=1, batch=8, rate=0.05, weight_decay=0.01))
    players = [blueprint.build() for blueprint in blueprints(game, 0)[:3]]
    twins = [twin_of(player.exchanger.network.network) for player in players]
    mixing = {"fedavg": [np.divide(SIZES, sum(SIZES))] * 3, "d-psgd": mixing_matrix(game.graph)}[method]
    for _ in range(2):
        for twin, player in zip(twins, players, strict=True):
            train_one_epoch(twin, player.data[0], player.streams["learn"])
        average(twins, mixing)

    *_, last = rounds(game, seed=0, moves=2, keep_states=True)
    for k, twin in enumerate(twins):
        arrays = last.states[k]["exchange"]["network"]["network"]
        for name, values in twin.state_dict().items():
            if name.endswith("num_batches_tracked"):  # A player has already trained for the next round.
                arrays[name] = values.numpy()
        assert_same(arrays, twin)


@pytest.mark.slow_after(4)
@each_network
def test_personal_model_equals_the_plain_loop(kind):
    rows = images(40)
    model = built(kind(), steps=10, batch=8, rate=0.01)
    twin = twin_of(model.network)
    model.learn([Source(rows, 1.0)], np.random.default_rng(0))

    rng = np.random.default_rng(0)
    batches = rng.permutation(np.repeat(np.arange(40), allocate([1 / 40] * 40, 80, rng))).reshape(10, 8)
    torch.manual_seed(int(rng.integers(2**63)))
    twin.begin_training()
    optimizer = torch.optim.AdamW(twin.parameters(), weight_decay=0.05, fused=True)
    for step, batch in enumerate(batches):
        progress = (step + 0.5) / 10
        height = (1 + math.cos(math.pi * max(1 - progress / 0.15, (progress - 0.15) / 0.85))) / 2
        optimizer.param_groups[0].update(lr=0.01 * height, betas=(0.95 - 0.1 * height, 0.999))
        optimizer.zero_grad()
        loss_of(twin, rows.select(batch), label_smoothing=0.1).backward()
        optimizer.step()

    tolerances = {"rtol": 0, "atol": 0} if kind in networks.EXACT else {}
    assert_same(model.state()["network"], twin, **tolerances)
    twin.eval()
    test = images(251)  # The last chunk has one row.
    probabilities = torch.tensor(model.class_probabilities(test)).float()
    torch.testing.assert_close(probabilities, twin.scores(pixels(test)).softmax(1))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("kind", "values"),
    [(networks.TwoNames, 187), (networks.Constants, 187), (networks.Tied, 187 + 80), (networks.FrozenByTrain, 27)],
)
def test_a_message_holds_each_changing_value_once(kind, values):
    *_, last = rounds(game_of(kind, Exchange("fedavg", steps=1)), seed=0, moves=1)
    assert last.bytes == 4 * values * last.messages  # `Plain` has 171 parameters and 16 running statistics.


@pytest.mark.parametrize("kind", [networks.Plain, networks.Squeezes])
def test_a_player_trains_on_a_single_row_and_on_a_single_last_row(kind):
    for blueprint in blueprints(game_of(kind, Exchange("d-psgd", epochs=1, batch=8), (1, 9, 17)), 0):
        player = blueprint.build()
        start = player.exchanger.local.learner.get()
        player.open()
        assert (player.state()["exchange"]["own"] != start).mean() > 0.5


@pytest.mark.parametrize("activation", ["sigmoid", "tanh"])
def test_a_bounded_last_activation_is_refused(activation):
    kind = networks.returning("Bounded", lambda _, x, logits: getattr(logits, activation)())
    with pytest.raises(ValueError, match=f"the network ends in a {activation}"):
        play(game_of(kind, "fedavg"), moves=1)


def test_two_unnamed_heads_are_refused_before_training():
    kind = networks.returning("Heads", lambda net, x, logits: (logits, -logits) if net.training else logits)
    with pytest.raises(ValueError, match=r"the shapes \[\[3, 3\], \[3, 3\]\].*return only the logits"):
        built(kind)


def test_a_buffer_that_changes_late_is_reported():
    class Late(networks.Constants):
        def scores(self, x):
            if self.body[2].num_batches_tracked == 10:
                self.ones += 1
            return super().scores(x)

    with pytest.warns(UserWarning, match="training changed the buffer ones, which is not exchanged"):
        blueprints(game_of(Late, "d-psgd"), 0)[0].build().open()


def test_a_converged_spectral_norm_is_reported_and_stays_with_its_player():
    class Gated(networks.Plain):
        def adjust(self):
            self.gate = spectral_norm(torch.nn.Linear(8, 1))  # With one output, a single iteration converges.

        def scores(self, x):
            hidden = self.body(x)
            return self.head(hidden * self.gate(hidden).sigmoid())

    with pytest.warns(UserWarning, match=r"training changed the buffer gate\..*_v, which is not exchanged"):
        *_, last = rounds(game_of(Gated, Exchange("fedavg", steps=2)), seed=0, moves=1, keep_states=True)
    first, second = (last.states[k]["exchange"]["network"]["network"] for k in range(2))
    prefix = "gate.parametrizations.weight."
    np.testing.assert_equal(first[prefix + "original"], second[prefix + "original"])
    assert not np.array_equal(first[prefix + "0._v"], second[prefix + "0._v"])


@pytest.mark.parametrize("train", [lambda self, loader: list(loader), lambda self, epochs: None])
def test_a_training_loop_that_is_called_train_is_refused(train):
    with pytest.raises(ValueError, match=r"Loop\.train\(False\)"):
        built(type("Loop", (networks.Plain,), {"train": train}))
