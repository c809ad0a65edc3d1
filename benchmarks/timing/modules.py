"""Times games of plain torch modules against a hand-written training loop with the same steps and samples.

    python -m benchmarks.timing.modules one-core|two-actors [--seeds 3] [--steps 375] [--moves 2]
    python -m benchmarks.timing.modules one-step [--seeds 3] [--moves 1500] [--engines rounds virtual ray] [--data …]

Two players own 1,000 MNIST images each. Both sides use fused Adam, or the module's own optimisers. `one-core`
compares the CPU time of `play` on `rounds` with that of the loops of both players. `two-actors` compares the wall-clock
time of the moves on Ray, after the first messages, with that of two such loops in independent processes. It needs two
idle cores.

The default number of steps is that of a game. The speed of a shared machine can vary by more than the game costs. With
`--steps 10 --moves 20`, the difference of the two times shows that cost more precisely.

`one-step` times an exchange at every gradient step; see `one_step.py`.
"""

import argparse
import multiprocessing
import time
from functools import partial

import numpy as np
import torch

from nashgossip.agents.models.neural import FlowMatching, ModuleModel
from nashgossip.games import Batch, Game, PlayerSpec, load_dataset
from nashgossip.runners import Deployment, Measurements, cluster, play
from nashgossip.topology import attach_alpha, generate_graph

from ..studies.convergence.networks import GAN
from . import one_step

BATCH, SAMPLES, ROWS = 128, 2000, 1000
NO_MEASUREMENTS = Measurements(rows=0, baseline=False)


def private_rows(seed: int) -> list[Batch]:
    """Returns images of the digits 0 to 4, and of 5 to 9."""
    digits, rng = load_dataset("mnist", part="train"), np.random.default_rng(seed)
    return [digits.batch.select(rng.choice(np.flatnonzero(digits.labels // 5 == k), ROWS, False)) for k in range(2)]


def game_of(module: type, rows: list[Batch], steps: int) -> Game:
    graph = attach_alpha(generate_graph("complete", n=2), 0.5)
    model = partial(ModuleModel, rows[0].space, module, label="label", steps=steps, batch=BATCH)
    return Game(graph, {k: PlayerSpec(model=model, data=rows[k], samples=SAMPLES) for k in graph})


def plain_loop(module_class: type, steps: int, moves: int, rows: Batch) -> float:
    """Trains and samples one module as a player does, and returns the wall-clock seconds after its first message."""
    torch.set_num_threads(1)
    module = module_class((1, 28, 28), 10)
    optimiser = torch.optim.Adam(module.parameters(), 2e-3, fused=True)
    own_x, own_y = torch.tensor(rows["x"]).float()[:, None], torch.tensor(rows["label"]).long()
    x, y = own_x, own_y
    for move in range(moves + 1):
        if move == 1:
            began = time.perf_counter()
        module.train()
        for picks in torch.randint(len(x), (steps, BATCH)):
            if hasattr(module, "train_step"):
                module.train_step(x[picks], y[picks])
            else:
                optimiser.zero_grad()
                module.loss(x[picks], y[picks]).mean().backward()
                optimiser.step()
        module.eval()
        labels = y[torch.randint(len(y), (SAMPLES,))]
        with torch.no_grad():
            x, y = torch.cat([own_x, module.sample(SAMPLES, labels).view(-1, 1, 28, 28)]), torch.cat([own_y, labels])
    return time.perf_counter() - began


def on_one_core(module: type, rows: list[Batch], seed: int, steps: int, moves: int) -> tuple[float, float]:
    began = time.process_time()
    play(game_of(module, rows, steps), "rounds", moves=moves, seed=seed, measurements=NO_MEASUREMENTS)
    played = time.process_time()
    for own in rows:
        plain_loop(module, steps, moves, own)
    return played - began, time.process_time() - played


def on_two_actors(module: type, rows: list[Batch], seed: int, steps: int, moves: int) -> tuple[float, float]:
    options = {"mode": "synchronous", "deployment": Deployment(players_per_actor=1), "measurements": NO_MEASUREMENTS}
    game = game_of(module, rows, steps)
    times = [time.perf_counter() for _ in cluster(game, moves=moves, seed=seed, every=1, **options)]
    with multiprocessing.get_context("spawn").Pool(2) as pool:
        loops = pool.map(partial(plain_loop, module, steps, moves), rows)
    return times[-1] - times[0], max(loops)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    measures = {"one-core": on_one_core, "two-actors": on_two_actors}
    parser.add_argument("processes", choices=[*measures, "one-step"])
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--steps", type=int, default=375)
    parser.add_argument("--moves", type=int)
    parser.add_argument("--engines", nargs="+", choices=one_step.ENGINES, default=one_step.ENGINES)
    parser.add_argument("--data", nargs="+", choices=one_step.DATA, default=one_step.DATA)
    arguments = parser.parse_args()
    if arguments.processes == "one-step":
        one_step.print_times(arguments.engines, arguments.data, arguments.seeds, arguments.moves or 1500)
        return
    measure = partial(measures[arguments.processes], steps=arguments.steps, moves=arguments.moves or 2)
    warm_up = game_of(FlowMatching, private_rows(0), steps=10)  # It imports all that a game needs.
    play(warm_up, "rounds", moves=1, measurements=NO_MEASUREMENTS)
    print("module,seed,game_seconds,loop_seconds,ratio")
    for module in (FlowMatching, GAN):
        for seed in range(arguments.seeds):
            game, loop = measure(module, private_rows(seed), seed)
            print(f"{module.__name__},{seed},{game:.2f},{loop:.2f},{game / loop:.3f}", flush=True)


if __name__ == "__main__":
    main()
