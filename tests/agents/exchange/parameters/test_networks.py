"""Personal networks that are trained by an exchange of parameters, and what is refused before play."""

from dataclasses import replace

import numpy as np
import pytest

from nashgossip.agents import Message, ModelError, blueprints
from nashgossip.games import Exchange, Game, GameError, Personal, Privacy
from nashgossip.games.adversaries import SignFlipper
from nashgossip.games.exchange.settings import ExchangeError
from nashgossip.games.privacy import PrivacyError
from nashgossip.runners import Measurements, Network, play, rounds, virtual

from ....trees import frozen
from .games import METHODS, classifiers, gaussians, labelled

torch = pytest.importorskip("torch")

TEST = Measurements(test=labelled([0, 1, 2], 300, 9), label="c")


def weights(state):
    return state["exchange"]["network"]["network"]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("method", METHODS)
def test_default_settings_teach_every_class_to_players_that_have_one(method):
    *_, last = rounds(classifiers(Exchange(method, steps=3)), seed=0, moves=25, measurements=TEST)
    assert min(scores.accuracy for scores in last.scores.values()) > 0.8
    assert last.bytes // last.messages == 4 * (5 * 64 + 65 * 3) + 8 * (method in ("gossip-learning", "push-sum"))


def test_fedavg_with_one_full_batch_is_gradient_descent_on_the_pooled_rows():
    game = classifiers(Exchange("fedavg", steps=1, batch=100, rate=0.1, momentum=0.0))
    network = blueprints(game, 0)[0].build().exchanger.network.network
    *_, last = rounds(game, seed=0, moves=3, keep_states=True)
    x, c = (np.concatenate([game.specs[i].parts[0][name] for i in game.players]) for name in "xc")
    optimizer = torch.optim.SGD(network.parameters(), 0.1)
    for _ in range(3):
        optimizer.zero_grad()
        torch.nn.functional.cross_entropy(network(torch.tensor(x).float()), torch.tensor(c).long()).backward()
        optimizer.step()
    for name, values in network.state_dict().items():
        np.testing.assert_allclose(weights(last.states[1])[name], values, atol=1e-6)


def test_the_proximal_term_keeps_local_training_near_the_merged_parameters():
    distances = []
    for proximal in (0.0, 10.0):
        player = blueprints(classifiers(Exchange("fedavg", proximal=proximal, momentum=0.0)), 0)[0].build()
        start = player.exchanger.local.learner.get()
        distances.append(np.linalg.norm(player.open().messages["server"].content["<parameters>"][0] - start))
    assert distances[1] < distances[0] / 2


def test_players_start_from_common_weights_even_with_networks_of_their_own():
    game = classifiers(Exchange("d-psgd", rate=0), lambda i: None if i == 2 else torch.nn.Linear(4, 3))
    first, *others = (weights(blueprint.build().state()) for blueprint in blueprints(game, 0))
    assert all(frozen(other) == frozen(first) for other in others)


def test_a_move_takes_the_time_of_its_examples():
    game, network = classifiers(Exchange("d-psgd", epochs=2, batch=16)), Network(5.0, example_time=0.01)
    *_, last = virtual(game, seed=0, moves=3, network=network, mode="synchronous")
    assert last.simulated_time == pytest.approx(3 * 2 * 40 * 0.01)  # The largest player has 40 rows.


def test_a_network_resumes_to_the_bit():
    game, states = classifiers(Exchange("push-sum", steps=2, fine_tune=0.5)), []
    *_, whole = rounds(game, seed=0, moves=4, keep_states=True, on_round=lambda run: states.append(run.state()))
    *_, rest = rounds(game, seed=0, moves=4, keep_states=True, resume=states[2])
    assert frozen(rest.states) == frozen(whole.states)


def test_parameters_that_were_trained_without_noise_are_not_sent_under_a_budget():
    game = classifiers("fedavg")
    private = Privacy(1.0, 1e-5, clip=10.0, seed=0)
    specs = {i: replace(spec, privacy=private if i == 1 else None) for i, spec in game.specs.items()}
    with pytest.raises(
        PrivacyError, match="player 1 has a privacy budget, but would send the parameters of a personal"
    ):
        play(Game(game.graph, specs), moves=1)


def test_networks_of_different_shapes_are_refused_before_play():
    game = classifiers("d-psgd", lambda i: Personal("mlp", {"width": 8 + (i == 2)}))
    with pytest.raises(ExchangeError, match=r"players 0 and 2 .* different shapes \(1.bias: \(8,\) and \(9,\)\)"):
        play(game, moves=1)


def test_a_personal_model_without_parameters_is_refused():
    from sklearn.tree import DecisionTreeClassifier

    with pytest.raises(ExchangeError, match="player 0 is DecisionTreeClassifier, expected a torch network"):
        play(classifiers("d-psgd", DecisionTreeClassifier()), moves=1)


def test_nan_parameters_end_the_run_of_their_owner_and_are_rejected_by_a_receiver():
    with pytest.raises(ModelError, match="player 0 failed at move 0: its parameters hold NaN.*lower the learning rate"):
        play(classifiers(Exchange("d-psgd", rate=1e30)), moves=2)
    player = blueprints(gaussians("d-psgd"), 0)[0].build()
    assert player.receive(Message.received(1, 0, {"<parameters>": np.array([[np.nan, 0.0]])})) == "finite"
    assert player.receive(Message.received(1, 0, {"<parameters>": np.zeros((1, 3))})) == "shape"


def test_a_player_of_the_game_rejects_parameters():
    message = blueprints(gaussians("d-psgd"), 0)[1].build().open().messages[0]
    assert blueprints(gaussians(None), 0)[0].build().receive(message) == "space"


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"steps": 1, "epochs": 1}, "both steps and epochs"),
        ({"rate": -1}, "rate of the exchange is -1, expected at least 0 and finite"),
        ({"momentum": None}, "momentum of the exchange is None"),
        ({"fine_tune": "all"}, "fine_tune of the exchange is 'all', expected at least 0"),
        ({"fraction": 0}, "fraction is 0, expected above 0"),
        ({"aggregation": "median"}, "geometric-median"),
        ({"epochs": 2}, "the option epochs of the exchange applies to personal networks"),
        ({"rate": 2}, "rate of the exchange is 2, expected at most 1"),
    ],
)
def test_bad_options_are_named(settings, message):
    with pytest.raises(ValueError, match=message):
        play(gaussians({"kind": "fedavg", "options": settings}), moves=1)


def test_players_must_agree_on_the_exchange():
    one, other = gaussians("d-psgd"), gaussians(None)
    with pytest.raises(GameError, match="players 0 and 3 have different exchanges"):
        Game(one.graph, {**one.specs, 3: other.specs[3]})


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("method", METHODS)
@pytest.mark.filterwarnings("ignore:the network's output is not finite")
def test_an_attack_that_makes_training_diverge_gives_a_poor_score(method):
    game = classifiers(Exchange(method, steps=3))
    game = Game(game.graph, {**game.specs, 1: replace(game.specs[1], conduct=SignFlipper(1e30))})
    with pytest.warns(UserWarning, match="in a game with Byzantine players, and such updates are discarded"):
        *_, last = rounds(game, seed=0, moves=8, measurements=TEST)
    assert last.scores[0].accuracy < 0.5


def test_a_model_that_fails_on_attacked_parameters_ends_the_run():
    class Checked(torch.nn.Linear):
        def forward(self, x):
            assert self.weight.abs().max() < 1e3
            return super().forward(x)

    game = classifiers(Exchange("fedavg", steps=1), Personal(Checked(4, 3)))
    game = Game(game.graph, {**game.specs, 1: replace(game.specs[1], conduct=SignFlipper(1e9))})
    with pytest.raises(ModelError, match="at move 1: learn raised AssertionError"):
        list(rounds(game, seed=0, moves=2))


def test_rows_for_which_the_output_overflows_get_equal_probabilities():
    model = blueprints(classifiers("fedavg"), 0)[0].build().exchanger.network
    model.set_parameters({name: np.full_like(values, 1e30) for name, values in model.get_parameters().items()})
    with pytest.warns(UserWarning, match="the network's output is not finite for some rows"):
        assert model.class_probabilities(TEST.test) == pytest.approx(1 / 3)


@pytest.mark.parametrize(
    ("personal", "message"),
    [
        (Personal("mlp", {"rate": 0.1}), "options.rate has no effect.*set play.exchange.options.rate"),
        (Personal("mlp", {"label_smoothing": 0.2}), "options.label_smoothing has no effect"),
        (Personal("mlp", class_weights="equal"), "class_weights has no effect on the model that the exchange 'fedavg'"),
    ],
)
def test_settings_of_the_personal_model_that_an_exchange_ignores_are_named(personal, message):
    with pytest.raises(ValueError, match=message):
        next(rounds(classifiers("fedavg", personal), seed=0, moves=1))


@pytest.mark.filterwarnings("error")
def test_an_option_that_the_network_takes_itself_causes_no_warning():
    personal = Personal(lambda rate: torch.nn.Sequential(torch.nn.Dropout(rate), torch.nn.Linear(4, 3)), {"rate": 0.1})
    next(rounds(classifiers("fedavg", personal), seed=0, moves=1))
