"""Simulated time on Ray gives the observations of `virtual`, on any number of processes."""

import sys
import warnings
from dataclasses import replace
from functools import partial

import numpy as np
import pytest
import ray

from nashgossip.agents import PlayerActor
from nashgossip.agents.actors.actor import find_actor, was_restarted
from nashgossip.games import Game, Gossip, PlayerSpec, Space, Variable
from nashgossip.runners import Deployment, Duration, Link, Measurements, Network, cluster, load_experiment, virtual
from nashgossip.runners.engines.checkpointing import Interrupted
from nashgossip.runners.engines.cluster.deployment import Persistence
from nashgossip.runners.engines.cluster.driver.actors import ActorPool
from nashgossip.runners.engines.cluster.driver.watchdog import PULSE_GROUP
from nashgossip.runners.engines.cluster.simulated.dispatcher import Dispatcher
from nashgossip.runners.engines.published import PublishedBatches
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology import attach_alpha, generate_graph

from .....agents.exchange.parameters import own_methods
from .....agents.exchange.parameters.games import gaussians
from .....random_simulations import PLAYERS, comparable, random_simulation
from .....ray_runs import ray_session, ring_game
from .....trees import frozen, through_a_file

pytestmark = pytest.mark.filterwarnings("ignore::nashgossip.topology.IgnoredSettingWarning")

LOSSY = Network(Duration("exponential", 1.0), link=Link(latency=0.5, loss=0.2, duplication=0.2), uplink=2000.0)


class ReusedActor(PlayerActor):
    """Plays several runs in turn, because starting a process takes far longer than these runs."""

    async def finish(self):
        await self._simulated._outbox.sent()

    async def become(self, plan):
        PlayerActor.__init__(self, plan)

    async def has_batched(self):
        return bool(self._simulated._worker._waiting_moves._seconds_per_step)

    async def held(self):
        return len(self._simulated._worker._queue._slots)


@pytest.fixture(scope="module", autouse=True)
def actors():
    handles = {}

    def admit(pool, indices, moves):
        ray.get([handle.finish.remote() for handle in handles.values()])
        for index in indices:
            find = partial(find_actor, "reused", "run")
            plan = pool.layout.plan(index, find=find, put=ray.put, restarted=was_restarted)
            if index in handles:
                ray.get(handles[index].become.remote(plan))
            else:
                options = {"name": f"run/{index}", "namespace": "reused", "num_cpus": 0}
                handles[index] = ray.remote(concurrency_groups={PULSE_GROUP: 1}, **options)(ReusedActor).remote(plan)
            pool.handles[index] = handles[index]

    with ray_session(models=sys.modules[__name__]), pytest.MonkeyPatch.context() as patch:
        patch.setattr(ActorPool, "admit", admit)
        patch.setattr(ActorPool, "__exit__", lambda *_: None)
        yield handles
        for handle in handles.values():
            ray.kill(handle)


def on_ray(game, processes, storage=None, persistence=None, **options):
    persistence = replace(persistence or Persistence(), say=lambda _: None)
    size = len(game.players) // processes
    deployment = Deployment(players_per_actor=size, storage=storage, persistence=persistence, patience=120)
    return cluster(game, clock="simulated", deployment=deployment, **options)


def tiers(quick, slow, exhaustive):
    return [
        *range(quick),
        *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(quick, slow)),
        *(pytest.param(seed, marks=pytest.mark.exhaustive) for seed in range(slow, exhaustive)),
    ]


@pytest.mark.slow_after(1)
@pytest.mark.exhaustive_after(5)
@pytest.mark.parametrize("seed", tiers(4, 14, 100))
def test_random_settings_give_the_observations_of_virtual(seed):
    game, options = random_simulation(seed)
    expected = comparable(virtual(game, **options))
    for processes in (2,) if seed < 4 else (1, 2, 5):
        assert comparable(on_ray(game, processes, **options)) == expected


@pytest.mark.slow
@pytest.mark.exhaustive_after(3)
@pytest.mark.parametrize("seed", tiers(2, 10, 60))
def test_a_checkpoint_resumes_on_another_number_of_processes(seed, tmp_path):
    game, options = random_simulation(1000 + seed)
    options |= {"every": 2, "time_limit": None}
    observed = []
    saved = {}

    def stop_between_observations(save):
        pauses.append(save)
        if len(pauses) == 4:
            save()
            raise Interrupted

    def keep(number, totals):
        saved.update(through_a_file(totals, tmp_path), checkpoint=number)

    pauses = []
    stopping = Persistence(on_observation=stop_between_observations, on_checkpoint=keep, stop_requested=lambda: True)
    with pytest.raises(Interrupted):
        observed.extend(on_ray(game, 2, tmp_path, stopping, **options))
    assert saved["time"] == 3
    observed.extend(on_ray(game, 1 if seed < 2 else 5, tmp_path, Persistence(resume=saved), **options))
    assert comparable(observed) == comparable(virtual(game, **options))


@pytest.mark.slow
@pytest.mark.parametrize("seed", tiers(1, 4, 30))
def test_an_audit_gets_the_batches_of_virtual(seed):
    game, options = random_simulation(2000 + seed)
    expected = PublishedBatches.of(game, 3, keep_first=True)
    found = PublishedBatches.of(game, 3, keep_first=True)
    list(virtual(game, on_delivery=expected.add, **options))
    list(on_ray(game, 2, persistence=Persistence(kept=found), **options))
    assert expected.batches
    assert frozen(found.state()) == frozen(expected.state())


@pytest.mark.slow
@pytest.mark.parametrize("exchange", ["relay", "flooding", "relay-sgd", own_methods.Irregular])
def test_composed_messages_give_the_observations_and_the_audit_of_virtual(exchange):
    game = gaussians(exchange, personal="same")
    options = {"seed": 1, "moves": 5, "network": LOSSY, "keep_states": True}
    expected = PublishedBatches.of(game, 3)
    found = PublishedBatches.of(game, 3)
    with ray_session(models=own_methods):
        observed = comparable(on_ray(game, 2, persistence=Persistence(kept=found), **options))
    assert observed == comparable(virtual(game, on_delivery=expected.add, **options))
    assert frozen(found.state()) == frozen(expected.state())


def digits(*settings):
    """Returns a game of four players with labelled digits, and the arguments of `virtual`."""
    experiment = {
        "topology": {"generator": "complete", "arguments": {"n": 4}},
        "data": {"source": "digits", "train_rows": 120, "test_share": 0.05},
        "play": {"runner": "virtual", "samples": 40},
    }
    ready = prepare(load_experiment(experiment, settings), examined=False)
    network = replace(LOSSY, uplink=1e6)
    return ready.game, {
        "seed": 1,
        "moves": 4,
        "network": network,
        "measurements": ready.measurements,
        "keep_states": True,
    }


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "settings",
    [
        ["alpha.rule=learned"],
        ["privacy.epsilon=5", "privacy.secret=false"],
        ["gossip.sampling=stratified"],
        ["model.kind=low-rank-mixture", "play.regret_steps=1"],
        ["model.personal={kind: mlp, curve: true, options: {steps: 5}}", "play.measurements=3"],
    ],
)
def test_other_features_of_players_give_the_observations_of_virtual(settings):
    game, options = digits(*settings)
    assert comparable(on_ray(game, 2, **options)) == comparable(virtual(game, **options))


@pytest.mark.slow
def test_networks_do_not_depend_on_the_processes_and_differ_from_virtual_only_by_rounding():
    game, options = digits("model.personal.kind=mlp", "play.exchange={kind: d-psgd, options: {steps: 2}}")
    observed = list(on_ray(game, 2, **options))
    assert comparable(on_ray(game, 1, **options)) == comparable(observed)
    *_, expected = virtual(game, **options)
    for name, state in observed[-1].states.items():
        np.testing.assert_allclose(state["exchange"]["own"], expected.states[name]["exchange"]["own"], atol=1e-5)


def on_modules(players):
    """Returns the observations of a game of torch modules on Ray, and those of `virtual`."""
    from nashgossip.agents.models.neural import ModuleModel

    from ..... import plain_modules

    space = Space((Variable("c", "categorical", categories=3), Variable("x", "real", (2,))))
    model = partial(ModuleModel, space, plain_modules.ClassMeans, label="c", steps=1, warmup=1, batch=8, rate=0.05)
    graph = attach_alpha(generate_graph("ring", n=players), 0.5)
    rng = np.random.default_rng(0)
    specs = {}
    for name in graph:
        rows = space.batch({"c": np.arange(30) % 3, "x": rng.normal(name % 5, size=(30, 2))})
        specs[name] = PlayerSpec(model=model, data=rows, samples=8, gossip=Gossip(style="push-pull"))
    game = Game(graph, specs)
    measurements = Measurements(0, baseline=False, checked_players=1)
    options = {"seed": 1, "moves": 4, "network": LOSSY, "measurements": measurements}
    with ray_session(models=plain_modules):
        return list(on_ray(game, 2, **options)), list(virtual(game, **options))


@pytest.mark.slow
def test_few_modules_give_the_observations_of_virtual():
    observed, expected = on_modules(14)
    assert comparable(observed) == comparable(expected)


@pytest.mark.slow
def test_batched_modules_differ_from_virtual_only_by_rounding(actors):
    observed, expected = on_modules(120)
    assert all(ray.get([actors[index].has_batched.remote() for index in (0, 1)]))
    for ours, theirs in zip(observed, expected, strict=True):
        assert (ours.time, ours.messages, ours.bytes) == (theirs.time, theirs.messages, theirs.bytes)
        for view, other in zip(ours.players, theirs.players, strict=True):
            assert (view.moves, view.received, view.staleness) == (other.moves, other.received, other.staleness)
            np.testing.assert_array_equal(view.heard, other.heard)
            np.testing.assert_allclose(view.embedding, other.embedding, rtol=1e-3, atol=1e-3)


def test_a_warning_in_an_actor_reaches_the_driver():
    def complaining(context):
        warnings.warn(f"player {context.player} has few peers", UserWarning, stacklevel=1)
        return context.peers

    game = ring_game()
    game = Game(game.graph, {**game.specs, 3: replace(game.specs[3], gossip=Gossip(order=complaining))})
    with pytest.warns(UserWarning, match="player 3 has few peers"):
        list(on_ray(game, 2, seed=1, moves=2))


def test_large_messages_travel_through_the_object_store():
    game = ring_game(4, samples=10_000)
    options = {"seed": 1, "moves": 3, "network": replace(LOSSY, uplink=None), "keep_states": True}
    assert comparable(on_ray(game, 2, **options)) == comparable(virtual(game, **options))


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("settings", [{"gossip": Gossip(style="push-pull", fan_out=1)}, {"exchange": "push-sum"}])
def test_the_scheduler_waits_for_no_move_and_stays_within_its_bound(settings, actors, monkeypatch):
    game = ring_game(PLAYERS)
    game = Game(game.graph, {name: replace(spec, **settings) for name, spec in game.specs.items()})
    unforeseen = []
    ahead = []
    submit = Dispatcher.submit

    def watched(dispatcher, step):
        ahead.append(len(dispatcher._calls))
        if step.expected is None:
            unforeseen.append(step.number)
        return submit(dispatcher, step)

    monkeypatch.setattr(Dispatcher, "submit", watched)
    *_, last = on_ray(game, 2, seed=1, moves=40, every=40, network=LOSSY)
    assert set(unforeseen) <= {0}
    assert 3 <= max(ahead) <= 2 * 4
    # Delivered, lost and replaced messages have been discarded.
    assert sum(ray.get([actors[index].held.remote() for index in (0, 1)])) < last.messages / 5
