"""Settings that name another generator or graph file."""

from pathlib import Path

import pytest

from nashgossip.runners import ExperimentError, load_experiment
from nashgossip.runners.experiments.conditions import require_game

FILE = {"file": "links.csv", "directed": False}
SMALL_WORLD = {"generator": "small_world", "arguments": {"n": 8, "k": 4, "p": 0.2}, "seed": 3}
GRID = {"generator": "grid", "arguments": {"m": 2, "n": 3}}


@pytest.fixture(autouse=True)
def links(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("links.csv").write_text("from,to\nA,B\nB,C\nC,D\nD,E\n")


def loaded(topology, *settings):
    return load_experiment({"topology": topology, "model": {"family": "gaussian"}}, settings)


@pytest.mark.parametrize(
    ("former", "settings", "arguments"),
    [
        (FILE, ["topology.generator=ring"], {"n": 5}),
        (FILE, ["topology.generator=ring", "topology.arguments.n=7"], {"n": 7}),
        (FILE, ["topology={generator: regular, arguments: {d: 2}}", "play.runner=virtual"], {"n": 5, "d": 2}),
        (SMALL_WORLD, ["generator=ring"], {"n": 8}),
        (SMALL_WORLD, ["topology.generator=watts_strogatz_graph"], SMALL_WORLD["arguments"]),
        (SMALL_WORLD, ["topology.generator=ring", "topology.arguments.kk=2"], {"n": 8, "kk": 2}),
        (SMALL_WORLD, ["topology.generator=d_cliques"], {"n": 8}),
        (SMALL_WORLD, ["topology.generator=karate_club_graph"], {}),
        (GRID, ["topology.generator=ring"], {"n": 6}),
    ],
)
def test_a_generator_replaces_the_former_graph_and_keeps_its_size(former, settings, arguments):
    plan = loaded(former, *settings)
    assert (plan.topology.file, plan.topology.arguments) == (None, arguments)
    require_game(plan)


def test_a_file_replaces_a_generator():
    assert loaded(SMALL_WORLD, "topology.file=links.csv").topology == loaded({"file": "links.csv"}).topology


def test_given_keys_are_never_removed():
    with pytest.raises(ExperimentError, match="give either"):
        loaded(SMALL_WORLD, "topology.file=links.csv", "topology.generator=ring")
    with pytest.raises(ExperimentError, match="'arguments' means nothing with topology.file"):
        require_game(loaded(SMALL_WORLD, "topology.file=links.csv", "topology.arguments.n=3"))


def test_n_is_not_completed_if_it_is_not_the_number_of_players():
    with pytest.raises(ExperimentError, match="grid has 10 players with n=5, expected the 5"):
        loaded(FILE, "topology={generator: grid, arguments: {m: 2}}")
