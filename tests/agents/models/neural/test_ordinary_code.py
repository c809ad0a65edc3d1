"""For every network, a seed gives one result on all engines, a stored model is the playing one, and scales are kept."""

from functools import partial

import networkx as nx
import numpy as np
import pytest
import torch

from nashgossip.agents import Source
from nashgossip.agents.models.neural import HVAE, DependencyNetwork, DiffusionModel, Fast, FlowModel, LatentFlowModel
from nashgossip.agents.parts import model_of
from nashgossip.games import Game, PlayerSpec, Space, Variable
from nashgossip.runners import Duration, Network, generate, play, run_experiment
from nashgossip.runners.storage.checkpoints import CheckpointStore
from nashgossip.topology import attach_alpha

from ....ray_runs import ray_session
from . import ordinary_code
from .ordinary_code import AVERAGING, USERS_MODELS

PAIR = Space((Variable("x", "real", (2,)),))
IMAGE = Space((Variable("x", "real", (4, 4)),))
UNET = {
    "block_out_channels": [8],
    "down_block_types": ["DownBlock2D"],
    "up_block_types": ["UpBlock2D"],
    "norm_num_groups": 4,
}
TRAINING = {"steps": 30, "batch": 32, "rate": 0.01}

BUILT_IN = {
    "hvae": (IMAGE, partial(HVAE, IMAGE["x"], {"z": 2}, architecture=Fast(width=16), **TRAINING)),
    "dependency-network": (PAIR, partial(DependencyNetwork, PAIR, sweeps=1, **TRAINING)),
    "flow": (PAIR, partial(FlowModel, PAIR, transforms=1, hidden=(8,), **TRAINING)),
    "latent-flow": (IMAGE, partial(LatentFlowModel, IMAGE, latent=4, width=32, warmup=60, **TRAINING)),
    "diffusion": (IMAGE, partial(DiffusionModel, IMAGE, model=UNET, inference_steps=3, **TRAINING)),
}
MODELS = {one.__name__: (PAIR, partial(one, PAIR)) for one in USERS_MODELS} | BUILT_IN


def rows_of(space, scale=1.0, shift=0.0, seed=0):
    return space.batch({"x": shift + scale * np.random.default_rng(seed).random((100, *space["x"].shape))})


def played(names, runner, seed=0, **options):
    """Returns the rows that a pair of players with each of these models generates after two moves."""
    graph = attach_alpha(nx.Graph((f"{name} 0", f"{name} 1") for name in names), self_weight=0.5)
    specs = {}
    for k, player in enumerate(graph):
        space, make = MODELS[player.split()[0]]
        specs[player] = PlayerSpec(model=make, data=rows_of(space, seed=k), samples=20)
    torch.seed()  # Each process has another state.
    outcome = play(Game(graph, specs), runner, seed=seed, moves=2, measure=20, **options)
    return {player: outcome.after[player]["x"].tolist() for player in graph}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("name", ["OwnDropoutModel", *(name for name in MODELS if name != "OwnDropoutModel")])
def test_one_seed_gives_one_result_in_this_process(name):
    expected = played([name], "rounds")
    assert played([name], "rounds", workers=2) == expected
    assert played([name], "rounds", seed=1) != expected


@pytest.mark.slow
@pytest.mark.parametrize("space", [PAIR, IMAGE])
@pytest.mark.parametrize("simulated", [False, True])
def test_one_seed_gives_one_result_on_all_engines(simulated, space):
    names = [name for name, (own, _) in MODELS.items() if own == space]
    with ray_session(ordinary_code):
        if simulated:
            network = Network(compute=Duration("exponential"))
            on_ray, here = (played(names, runner, network=network) for runner in ("ray", "virtual"))
        else:
            on_ray, here = played(names, "ray", mode="synchronous"), played(names, "rounds")
    assert [player for player in here if on_ray[player] != here[player]] == []


@pytest.mark.slow_after(len(AVERAGING))
@pytest.mark.parametrize("name", [name for name in MODELS if name not in ("WithOwnGenerate", "OwnDropoutModel")])
def test_a_reloaded_model_generates_and_continues_like_the_playing_one(name, tmp_path):
    space, make = MODELS[name]
    sources = [Source(rows_of(space, scale=16.0), 1.0, own=True)]
    playing, reloaded = make(), make()
    playing.learn(sources, np.random.default_rng(0))
    store = CheckpointStore(tmp_path, "model")
    store.save(playing.state(), 0)
    reloaded.load(store.load(0))
    for move in (1, 2):
        first, second = (model.generate(20, np.random.default_rng(move)) for model in (playing, reloaded))
        assert first == second
        for model in (playing, reloaded):
            model.learn(sources, np.random.default_rng(move))


@pytest.mark.slow
@pytest.mark.parametrize("model", USERS_MODELS)
def test_a_stored_run_generates_the_private_mean_and_follows_the_seed(model, tmp_path):
    x = np.random.default_rng(0).normal([3, -2], 0.5, (200, 2))
    experiment = {
        "topology": nx.path_graph(2),
        "data": {"source": {"x": x}},
        "model": {"kind": model},
        "play": {"runner": "rounds", "moves": 2},
    }
    run = run_experiment(experiment, out=tmp_path / "run", progress=False)
    first, again, other = (generate(run, "0", rows=500, seed=seed).batches["0"]["x"] for seed in (0, 0, 1))
    np.testing.assert_array_equal(first, again)
    assert not np.array_equal(first, other)
    assert (abs(first.mean(axis=0) - [3, -2]) < x.std(axis=0)).all()  # An untrained network generates about 0.


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("scale", "shift"), [(255.0, 0.0), (16.0, 0.0), (2.0, -1.0), (1.0, 100.0), (0.05, 2.5), (0.001, 0.0)]
)
@pytest.mark.parametrize("name", BUILT_IN)
def test_generated_values_have_the_scale_of_the_data(name, scale, shift):
    space, make = MODELS[name]
    model, rows = make(), rows_of(space, scale, shift)
    model.learn([Source(rows, 1.0, own=True)], np.random.default_rng(0))
    generated = model.generate(300, np.random.default_rng(1))["x"]
    assert abs(generated.mean() - rows["x"].mean()) < rows["x"].std()
    assert 1 / 3 < generated.std() / rows["x"].std() < 3


def test_initial_weights_of_a_users_model_depend_on_the_seed_and_the_player():
    spec = PlayerSpec(model=MODELS["OwnDropoutModel"][1], data=rows_of(PAIR))
    first, again, *others = (model_of(spec, key).state()["0.weight"] for key in [(0, 0), (0, 0), (0, 1), (1, 0)])
    assert [np.array_equal(first, one) for one in (again, *others)] == [True, False, False]
