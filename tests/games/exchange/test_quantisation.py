"""Parameters in 8 bits."""

import numpy as np
import pytest

from nashgossip.agents import blueprints
from nashgossip.games import Exchange
from nashgossip.games.exchange.quantisation import Quantiser
from nashgossip.games.exchange.settings import ExchangeError
from nashgossip.runners import play, rounds

from ...agents.exchange.parameters.games import classifiers, gaussians
from ...agents.exchange.parameters.own_methods import Irregular
from ...trees import frozen


def test_rounding_is_unbiased_and_as_fine_as_each_tensor_allows():
    rng = np.random.default_rng(0)
    sizes = [200, 5, 3]
    largest = np.repeat([1e3, 1e-3, 0.0], sizes)
    values = largest * rng.uniform(-1, 1, len(largest))
    quantiser = Quantiser(sizes)
    errors = np.array([quantiser.decode(*quantiser.encode(values, rng)) - values for _ in range(900)])
    step = largest / 127
    assert (np.abs(errors) <= step).all()
    assert (np.abs(errors.mean(axis=0)) <= 5 * (step / 2) / 30).all()


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("method", ["d-psgd", "gossip-learning", "fedavg", "relay-sgd"])
def test_a_parameter_takes_one_byte_and_a_run_resumes(method):
    pytest.importorskip("torch")
    game = classifiers({"kind": method, "options": {"bits": 8, "steps": 1}})
    options = {"seed": 0, "moves": 2, "keep_states": True}
    saved = []
    *_, last = rounds(game, on_round=lambda run: saved.append(run.state()), **options)
    size = 515 + 6 * 4 + 8 * (method in ("gossip-learning", "relay-sgd"))
    assert last.bytes == last.messages * size
    assert set(blueprints(game, 0)[0].build().forecast().move(0, ()).sizes) == {size}
    *_, resumed = rounds(game, resume=saved[1], **options)
    assert frozen(resumed.states) == frozen(last.states)
    *_, exact = rounds(classifiers(Exchange(method, steps=1)), **options)
    rounded, wanted = (one.states[0]["exchange"]["own"] for one in (last, exact))
    assert 0 < np.abs(rounded - wanted).max() < 4 * np.abs(wanted).max() / 127  # FedAvg has rounded four times.


@pytest.mark.parametrize(
    ("method", "bits", "message"),
    [
        ("d-psgd", 4, "bits of the exchange is 4, expected 8"),
        ("d-psgd", 8, "rounding can make the parameters of an exponential family invalid"),
        ("push-sum", 8, "needs full precision"),
        (Irregular, 8, "chooses the types of its arrays"),
        ("relay", 8, "the option bits applies to an exchange of parameters, but 'relay' forwards rows"),
    ],
)
def test_bits_are_refused_where_they_are_unsound(method, bits, message):
    with pytest.raises(ExchangeError, match=message):
        play(gaussians(Exchange(method, bits=bits)), moves=1)


def test_an_own_method_keeps_its_option_bits():
    assert Exchange.of({"kind": "mine:Method", "options": {"bits": 2}}).options == {"bits": 2}
