"""Size, noise floor and CPU time of each `gossip.encoding`.

The floor is that of 10 Gaussian players on a ring, with 50 stratified rows of 8 values near 500 and a standard
deviation of 0.1. There float16 has a spacing of 0.25, so that rounding is the main source of noise.
"""

import time
from typing import get_args

import numpy as np

from nashgossip.games import Game, Gaussian, Gossip, PlayerSpec
from nashgossip.games.messages.encoding import Encoding
from nashgossip.runners import Duration, Network, Rounds, Virtual, build_game, load_experiment, play, rounds
from nashgossip.topology import attach_alpha, generate_graph


def ring(players: int, encoding: Encoding) -> Game:
    """Returns a ring of Gaussian players whose values lie near 500, with a standard deviation of 0.1."""
    family, rng = Gaussian((8,), variance=0.01), np.random.default_rng(0)
    graph, gossip = (
        attach_alpha(generate_graph("ring", n=players), 0.3),
        Gossip(sampling="stratified", encoding=encoding),
    )
    data = {player: family.sample(np.full(8, 500.1), 50, rng) for player in graph}
    return Game(graph, {player: PlayerSpec(family, data=data[player], samples=50, gossip=gossip) for player in graph})


def message_size(game: Game) -> float:
    """Returns the bytes per message that a run counts."""
    *_, last = rounds(game, seed=0, moves=1)
    return last.bytes / last.messages


def microseconds(game: Game, moves: int = 20) -> float:
    """Returns the CPU time of a move, as the best of five runs."""
    times = []
    for _ in range(5):
        run = rounds(game, seed=0, moves=moves, every=moves)
        next(run)
        began = time.process_time()
        next(run)
        times.append(time.process_time() - began)
    return 1e6 * min(times) / (moves * len(game.players))


def main() -> None:
    """Prints the results of each encoding."""
    for encoding in get_args(Encoding):
        digits = build_game(load_experiment("digits", ["play.samples=50", f"gossip.encoding={encoding}"]))
        assert isinstance(digits, Game)
        print(
            f"{encoding}: {message_size(digits):,.0f} bytes for 50 digits, {message_size(ring(10, encoding)):,.0f} for "
            f"50 Gaussian rows, {microseconds(ring(100, encoding)):.0f} µs per move"
        )
        for name, engine in {"rounds": Rounds(), "Poisson clocks": Virtual(Network(Duration("exponential")))}.items():
            outcome = play(ring(10, encoding), engine, seed=1, moves=400)
            (floor,) = (one for one in outcome.diagnosis.comparisons if one.figure == "floor")
            assert floor.measured
            assert floor.predicted
            print(f"  {name}: floor {floor.measured:.5f}, {floor.measured / floor.predicted:.3f} of the predicted one")


if __name__ == "__main__":
    main()
