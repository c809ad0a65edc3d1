"""Compares stratified with independent messages.

    python benchmarks/sampling.py floors   # measured ÷ predicted floor: all families, three graphs, two schedules
    python benchmarks/sampling.py demo     # floor and bytes of a message in the game of `make demo`
    python benchmarks/sampling.py speed    # CPU time to draw one message and compute its mean statistics
    python benchmarks/sampling.py cpu      # CPU time of 100 players to a given error
    python benchmarks/sampling.py figure   # draws docs/pictures/error-over-bytes.png

The other parts print Markdown tables.
"""

import argparse
import time
import timeit
from collections.abc import Callable
from functools import partial
from pathlib import Path

import numpy as np

from nashgossip.games import ExponentialFamily, Game, predict
from nashgossip.games.families import FAMILIES
from nashgossip.games.messages.stratified import Stratified
from nashgossip.games.theory import ClosedForm
from nashgossip.runners import (
    Duration,
    Network,
    Outcome,
    Playthrough,
    Rounds,
    Virtual,
    build_game,
    load_experiment,
    play,
)

SAMPLINGS = ("independent", "stratified")
ENGINES = {"rounds": Rounds(), "poisson": Virtual(Network(Duration("exponential", 1.0)))}
GRAPHS = {
    "ring": ["topology.arguments={n: 10}"],
    "complete": ["topology.generator=complete", "topology.arguments={n: 10}"],
    "scale-free": ["topology.generator=scale_free", "topology.arguments={n: 10, m: 2}"],
}


def game_of(name: str, sampling: str, rows: int, *settings: str) -> Game:
    """Builds the game of a built-in experiment."""
    settings = (f"gossip.sampling={sampling}", f"play.samples={rows}", *settings)
    game = build_game(load_experiment(name, settings))
    assert isinstance(game, Game)
    return game


def floor_of(outcome: Outcome, after: float) -> float:
    """Returns the root mean square error of the records from time `after` on."""
    return float(np.sqrt(np.mean([record.error_rms**2 for record in outcome.trace if record.time >= after])))


def floors(rows: int, moves: int) -> None:
    """Prints measured ÷ predicted floor. The prediction is made before play, without a replay."""
    print(f"| family | {' | '.join(f'{graph}, rounds / clocks' for graph in GRAPHS)} | variance ÷ |\n|{'---|' * 5}")
    alarms = []
    for family in FAMILIES:
        cells = []
        for graph in GRAPHS.values():
            settings = (f"model.family={family}", "model.smoothing=1", "model.start=data", *graph)
            game, ratios = game_of("ring", "stratified", rows, *settings), []
            for schedule, engine in ENGINES.items():
                predicted = predict(game, schedule).noise_floor_rms
                outcome = play(game, engine, seed=1, moves=moves)
                ratios.append(floor_of(outcome, 30) / predicted)
                if outcome.outcome != "converged" or outcome.diagnosis.signatures:
                    alarms.append(f"{family}, {schedule}: {outcome.headline} {outcome.diagnosis.signatures}")
            cells.append(f"{ratios[0]:.3f} / {ratios[1]:.3f}")
        gain = (predict(game_of("ring", "independent", rows, *settings), "poisson").noise_floor_rms / predicted) ** 2
        print(f"| {family} | {' | '.join(cells)} | {gain:.1f} |", flush=True)
    print(f"\nThe diagnosis flags {len(alarms)} of these runs.", *alarms, sep="\n")


def demo() -> None:
    """Prints the floor of the game of `make demo`, played in rounds."""
    print(
        "| sampling | encoding | rows | bytes of a message | floor | predicted | Nash gap | accuracy |\n|" + "---|" * 8
    )
    for sampling, encoding, rows in (
        ("independent", "plain", 200),
        ("stratified", "compact", 40),
        ("stratified", "compact", 100),
        ("stratified", "compact", 200),
    ):
        game = game_of("digits", sampling, rows, f"gossip.encoding={encoding}")
        outcome = play(game, "rounds", seed=1, moves=150)
        size, predicted = outcome.trace[-1].bytes / outcome.trace[-1].messages, predict(game).noise_floor_rms
        gap = np.mean([record.nash_gap for record in outcome.trace[50:]])
        print(
            f"| {sampling} | {encoding} | {rows} | {size:.0f} | {floor_of(outcome, 50):.5f} | {predicted:.5f} | "
            f"{gap:.2f} | {outcome.frame()['accuracy'].mean():.3f} |"
        )


def speed() -> None:
    """Prints the CPU time of a stratified message ÷ that of an independent one. The two are timed alternately."""

    def message(family: ExponentialFamily, mu: np.ndarray, rows: int, rng: np.random.Generator) -> None:
        family.mean_statistics(family.sample(mu, rows, rng))

    games = {"the demo's": game_of("digits", "independent", 1)}
    games |= {f: game_of("ring", "independent", 1, f"model.family={f}", "model.smoothing=1") for f in FAMILIES}
    print("| family | 32 rows: µs, ratio | 200 rows: µs, ratio |\n|---|---|---|")
    for name, game in games.items():
        closed_form, rng, cells = ClosedForm.of(game), np.random.default_rng(0), []
        for rows in (32, 200):
            draw = partial(message, closed_form.family, closed_form.equilibrium[0], rows)
            timers = [timeit.Timer(partial(draw, one), timer=time.process_time) for one in (rng, Stratified(rng))]
            independent, stratified = np.min([[timer.timeit(20) / 20 for timer in timers] for _ in range(15)], axis=0)
            cells.append(f"{1e6 * independent:.0f}, {stratified / independent:.2f}")
        print(f"| {name} | {' | '.join(cells)} |", flush=True)


def fewest_rows(build: Callable[[int], Game], floor: float) -> int:
    """Returns the smallest size, in steps of 10 %, whose predicted floor is at most `floor`."""
    sizes = np.unique(np.geomspace(4, 100_000, 107).astype(int))
    low, high = 0, len(sizes) - 1
    while low < high:
        middle = (low + high) // 2
        low, high = (low, middle) if predict(build(sizes[middle])).noise_floor_rms <= floor else (middle + 1, high)
    return int(sizes[low])


def cpu() -> None:
    """Prints the CPU time that 100 players need in rounds to reach an error, with a floor of 80 % of it.

    The time includes the prediction before play and the measurement of each round, but not the diagnosis at the end.
    """
    hundred = ("topology.generator=small_world", "topology.arguments={n: 100, k: 4, p: 0.2}")
    print("| game | error | sampling | rows | rounds | CPU seconds | ratio |\n|" + "---|" * 7)
    for name, error in (("ring", 0.003), ("digits", 0.001)):
        baseline = None
        for sampling in SAMPLINGS:
            rows = fewest_rows(lambda n: game_of(name, sampling, n, *hundred), 0.8 * error)  # noqa: B023
            game = game_of(name, sampling, rows, *hundred)
            begun = time.process_time()
            moves = next(int(step.record.time) for step in Playthrough(game, seed=1) if step.record.error_rms <= error)
            seconds = time.process_time() - begun
            baseline = baseline or seconds
            print(f"| {name} | {error} | {sampling} | {rows} | {moves} | {seconds:.2f} | {seconds / baseline:.3f} |")


def error_over_bytes(name: str, sampling: str, encoding: str, rows: int, *settings: str) -> tuple[float, float, float]:
    """Plays in rounds until the initial error has decayed below half the floor.

    Returns:
        The bytes of all messages, the root mean square error over five seeds, and the predicted error.
    """
    game = game_of(name, sampling, rows, f"gossip.encoding={encoding}", *settings)
    floor, exact = predict(game).noise_floor_rms, exact_errors(game)
    moves = max(int(np.argmax(exact < floor / 2)), 1)
    outcomes = [play(game, "rounds", seed=seed, moves=moves) for seed in range(5)]
    measured = np.mean([outcome.trace[-1].error_rms ** 2 for outcome in outcomes])
    return outcomes[0].trace[-1].bytes, np.sqrt(measured), np.sqrt(outcomes[0].prediction.replay.together[-1])


def exact_errors(game: Game) -> np.ndarray:
    """Returns the error after each round if players exchange their mean parameters, which have no noise."""
    closed_form, errors = ClosedForm.of(game), []
    means = closed_form.start
    for _ in range(40):
        errors.append(np.sqrt((closed_form.errors(means) ** 2).mean()))
        means = closed_form.best_response(means)
    return np.array(errors)


def figure() -> None:
    """Draws the error over the bytes of all messages, with one point for each message size."""
    from matplotlib.figure import Figure

    twenty = ("topology.generator=small_world", "topology.arguments={n: 20, k: 4, p: 0.2}", "topology.seed=1")
    panels = {
        "20 Gaussian players, 4 statistics": ("ring", *twenty),
        "10 players on digits, 650 statistics": ("digits",),
    }
    lines = {
        "independent rows (default)": ("independent", "plain", "tab:red", "s"),
        "independent rows, compact-16": ("independent", "compact-16", "tab:orange", "^"),
        "stratified rows, compact-16": ("stratified", "compact-16", "tab:blue", "o"),
    }
    picture = Figure(figsize=(10, 4.9), layout="constrained")
    for axes, (title, (name, *settings)) in zip(picture.subplots(1, 2), panels.items(), strict=True):
        for label, (sampling, encoding, colour, marker) in lines.items():
            sizes = (8, 32, 128, 512, 2048)
            sent, measured, predicted = np.array(
                [error_over_bytes(name, sampling, encoding, n, *settings) for n in sizes]
            ).T
            axes.plot(sent, predicted, color=colour)
            axes.plot(sent, measured, marker, color=colour, label=label)
        game = game_of(name, "independent", 1, *settings)
        errors, edges = exact_errors(game)[1:], sum(i != j for i, j in game.graph.edges)
        sent = 8 * ClosedForm.of(game).family.size * edges * np.arange(1, len(errors) + 1)
        axes.plot(sent, errors, "k--", label="parameter averaging, 64 bits (computed)")
        axes.set(xscale="log", yscale="log", ylim=(4e-5, 0.3), title=title, xlabel="bytes of all messages")
        axes.set_ylabel("RMS distance to the equilibrium")
        axes.grid(alpha=0.3)
    heading = "Points are measured with 8, 32, 128, 512 and 2,048 rows per message; solid lines are predicted."
    picture.legend(*axes.get_legend_handles_labels(), loc="outside lower center", ncols=2, title=heading, frameon=False)
    picture.savefig(Path(__file__).parents[1] / "docs/pictures/error-over-bytes.png", dpi=110)


def main() -> None:
    """Runs the parts that are named."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="+", choices=("floors", "demo", "speed", "cpu", "figure"))
    parser.add_argument("--rows", type=int, default=32, help="rows of a message in `floors`")
    parser.add_argument("--moves", type=int, default=400, help="moves of each player in `floors`")
    arguments = parser.parse_args()
    parts = {"floors": partial(floors, arguments.rows, arguments.moves), "demo": demo, "speed": speed, "cpu": cpu}
    parts["figure"] = figure
    for part in arguments.parts:
        parts[part]()


if __name__ == "__main__":
    main()
