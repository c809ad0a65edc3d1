"""Parameters on the simulated network: equality with rounds, clocks, failures and checkpoints."""

import numpy as np
import pytest

from nashgossip.games import Exchange, Gossip
from nashgossip.games.exchange.settings import ExchangeError
from nashgossip.runners import Churn, Link, Measurements, Network, Routes, play, rounds, virtual
from nashgossip.runners.network.durations import Duration
from nashgossip.runners.storage.checkpoints import CheckpointStore

from ....trees import frozen
from .games import METHODS, gaussians
from .own_methods import Irregular

SAMPLED = Exchange("fedavg", {"fraction": 0.5})
ROUGH = Network(
    Duration("exponential", 1.0),
    link=Link(Duration("exponential", 0.5), loss=0.2),
    churn=Churn(5.0, 2.0),
    uplink=40.0,
    events=((4.0, "server", "down"), (7.0, "server", "up")),
)


def synchronous(game, moves, network=None, **options):
    return list(virtual(game, seed=0, moves=moves, network=network, mode="synchronous", **options))


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("exchange", [*METHODS, SAMPLED, Irregular, "pairwise"])
@pytest.mark.parametrize("network", [Network(), Network(Duration("exponential", 1.0), link=Link(0.3), uplink=20.0)])
def test_synchronous_virtual_equals_rounds(exchange, network):
    game = gaussians(exchange)
    for simulated, plain in zip(synchronous(game, 6, network), rounds(game, seed=0, moves=6), strict=True):
        assert simulated.means.tobytes() == plain.means.tobytes()
        assert (simulated.messages, simulated.bytes) == (plain.messages, plain.bytes)


@pytest.mark.slow_after(1)
@pytest.mark.exhaustive_after(4)
@pytest.mark.parametrize(
    ("exchange", "mode", "deadline"),
    [
        ("pairwise", "asynchronous", None),
        *((method, "asynchronous", None) for method in METHODS[:3]),
        (Irregular, "asynchronous", None),
        (Exchange("relay-sgd", {"outer_momentum": 0.5}), "asynchronous", None),
        ("d-psgd", "neighbours", 2.0),
        ("push-sum", "synchronous", 1.5),
        (SAMPLED, "synchronous", None),
        ("fedavg", "synchronous", 1.5),
    ],
)
def test_every_checkpoint_on_a_rough_network_resumes_to_the_same_result(exchange, mode, deadline, tmp_path):
    game, store = gaussians(exchange), CheckpointStore(tmp_path, "states", kept=20)
    options = {"seed": 1, "moves": 12, "network": ROUGH, "mode": mode, "deadline": deadline, "keep_states": True}
    *_, whole = virtual(game, on_observation=lambda run: store.save(run.state(), run.observations), **options)
    assert whole.messages > 0
    for number in (0, 3, 6, 9):
        *_, rest = virtual(game, resume=store.load(number), **options)
        assert frozen(rest.states) == frozen(whole.states)
        assert (rest.messages, rest.bytes, rest.simulated_time) == (whole.messages, whole.bytes, whole.simulated_time)


def test_a_round_of_fedavg_takes_an_upload_a_download_and_a_move_on_the_links_of_the_server():
    network = Network(2.0, link=Link(0.25), uplink={"server": 48.0}, downlink={"server": 96.0})
    times = [observed.simulated_time for observed in synchronous(gaussians("fedavg"), 3, network)]
    upload, download = 0.25 + 6 * 16 / 96, 0.25 + 6 * 16 / 48
    assert np.diff(times[1:]) == pytest.approx([upload + download + 2.0] * 2)


def test_a_server_without_a_site_is_placed_at_the_most_central_one():
    latency = np.abs(np.subtract.outer(np.arange(3.0), np.arange(3.0)))
    network = Network(routes=Routes({i: i % 3 for i in range(6)}, latency))
    *_, before, last = synchronous(gaussians("fedavg"), 3, network)
    assert last.simulated_time - before.simulated_time == pytest.approx(1 + 2 * 1.0)


def test_fedavg_does_not_wait_for_a_straggler_beyond_the_deadline_or_if_it_is_not_sampled():
    network = Network(speed={0: 0.01})
    assert synchronous(gaussians("fedavg"), 10, network, deadline=2.0)[-1].simulated_time < 20
    times = [observed.simulated_time for observed in synchronous(gaussians(SAMPLED), 10, network)]
    assert set(np.diff(times).round(6)) == {1.0, 100.0}


def test_players_wait_while_the_server_is_offline_and_continue_when_it_returns():
    game = gaussians(Exchange("fedavg", rate=0.1, fine_tune=0.0), start="reference")
    observed = synchronous(game, 12, Network(events=((2.5, "server", "down"), (7.5, "server", "up"))))
    assert [one.players[0].moves for one in observed] == [0, 1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 6, 7]
    assert observed[3].means.tobytes() == observed[8].means.tobytes() != observed[12].means.tobytes()


def test_a_server_that_never_returns_ends_nothing_early_and_hangs_nothing():
    *_, last = synchronous(gaussians("fedavg"), 50, Network(events=((0.0, "server", "leave"),)))
    assert (last.time, last.messages, last.undelivered) == (50, 0, 6)


def test_churn_spares_the_server():
    states = []
    synchronous(
        gaussians("fedavg"), 20, Network(churn=Churn(1.0, 1e9)), on_observation=lambda run: states.append(run.state())
    )
    assert sorted(states[-1]["presence"]["churn"]) == list(range(6))


def test_a_server_needs_rounds_and_settings_of_rows_have_no_effect():
    with pytest.raises(ExchangeError, match="has a server, which needs rounds.*use the mode 'synchronous'"):
        play(gaussians(None), "virtual", exchange="fedavg")
    with pytest.raises(ExchangeError, match="does not support a barrier among neighbours"):
        play(gaussians("fedavg"), "virtual", mode="neighbours")
    with pytest.raises(ValueError, match="gossip.echo has no effect: the exchange 'd-psgd' does not use"):
        next(rounds(gaussians("d-psgd", gossip=Gossip(echo=0.5)), seed=0, moves=3))


@pytest.mark.parametrize(("compute", "ends", "measured"), [(1.0, 8.0, [0, 4, 8]), (3.0, 8.0, [0, 6, 8])])
def test_a_time_limit_ends_methods_of_any_speed_and_spaces_their_measurements(compute, ends, measured):
    options = {"time_limit": 8.0, "measurements": Measurements(count=3)}
    observed = synchronous(gaussians("d-psgd"), 100, Network(compute), **options)
    assert observed[-1].simulated_time == ends
    assert [one.simulated_time for one in observed if one.has_measurement] == measured
    assert observed[-1].figures
