"""Black boxes are held against the class shares that the messages they heard let expect at each moment."""

from pathlib import Path

import numpy as np
import pyarrow.parquet as pq

from nashgossip.agents import EmpiricalModel
from nashgossip.games import Game, PlayerSpec, Space, Variable
from nashgossip.runners import Duration, Link, Measurements, Network, play
from nashgossip.runners.experiments.files.loading import dump_experiment, load_experiment
from nashgossip.runners.runs import RunWriter
from nashgossip.runners.runs.run import Run
from nashgossip.runners.scoring.examiner import Examiner
from nashgossip.topology import attach_alpha, generate_graph

SPACE = Space((Variable("c", "categorical", categories=4), Variable("x", "binary")))
LATE = Network(compute=Duration("exponential"), link=Link(Duration("constant", 2.0), loss=0.2))


def game_of() -> Game:
    """Four players on a path, each with one class of its own."""
    graph, rng = attach_alpha(generate_graph("path", n=4), 0.2), np.random.default_rng(0)
    rows = [SPACE.batch({"c": np.full(50, c), "x": rng.integers(0, 2, 50)}) for c in range(4)]
    return Game(
        graph,
        {p: PlayerSpec(model=lambda: EmpiricalModel(SPACE), data=rows[k], samples=2000) for k, p in enumerate(graph)},
    )


def test_what_players_generate_is_expected_at_every_moment() -> None:
    game = game_of()
    looks = play(
        game,
        "virtual",
        seed=1,
        moves=40,
        network=LATE,
        measurements=Measurements(4000, 9),
        examiner=Examiner(game),
    ).measurements
    assert len(looks) == 9
    far, near = (
        np.array([getattr(look, name) for look in looks]) for name in ("total_variations", "distance_to_expected")
    )
    assert far[1].max() > 0.2, "after five moves the classes have not spread yet"
    assert near.max() < 0.06


def test_they_are_on_record(tmp_path: Path) -> None:
    game = game_of()
    outcome = play(game, seed=1, moves=6, measurements=Measurements(500, 3), examiner=Examiner(game))
    directory = Run(str(tmp_path / "run"))
    RunWriter(directory).describe(dump_experiment(load_experiment("ring")), game, 1)
    assert RunWriter(directory).write_results(outcome) == {}
    rows = pq.read_table(tmp_path / "run" / "surprises.parquet").to_pylist()
    assert [row["total_variation"] for row in rows] == [
        far for look in outcome.measurements for far in look.distance_to_expected
    ]
