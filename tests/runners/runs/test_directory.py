"""The run directory: new, self-describing, and never another's."""

import dataclasses
import json
import math
from pathlib import Path
from typing import Any

import pytest
import yaml

from nashgossip.games import Game, Space
from nashgossip.games.metadata.texts import encode_texts, text_variable
from nashgossip.runners import Outcome, Run, build_game, load_experiment, play
from nashgossip.runners.answers.columns import PLAYER_COLUMNS
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.runs import RunDirectoryError, RunWriter
from nashgossip.runners.runs.recording.history import ObservedFile
from nashgossip.runners.runs.samples import written
from nashgossip.topology import read_graph

PLAN = load_experiment("ring", ["moves=5", "samples=20"])


@pytest.fixture(scope="module")
def game() -> Game:
    return build_game(PLAN)


@pytest.fixture(scope="module")
def outcome(game: Game) -> Outcome:
    return play(game, seed=PLAN.seed, moves=5)


def test_a_directory_that_is_there_is_left_as_it_is(tmp_path: Path) -> None:
    (tmp_path / "mine.txt").write_text("precious")
    with pytest.raises(RunDirectoryError, match="exists already; choose another directory, or move it away"):
        Run(tmp_path)
    with pytest.raises(RunDirectoryError, match="exists already"):
        Run(tmp_path / "mine.txt")
    assert [path.name for path in tmp_path.iterdir()] == ["mine.txt"]
    assert (tmp_path / "mine.txt").read_text() == "precious"


def test_a_directory_that_cannot_be_made_is_refused(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    with pytest.raises(RunDirectoryError, match="cannot be made: Not a directory; choose another directory"):
        Run(tmp_path / "file" / "run")


def test_parents_are_made(tmp_path: Path) -> None:
    assert Run(tmp_path / "a" / "b").path.is_dir()


def test_fresh_directories_of_one_second_differ(tmp_path: Path) -> None:
    made = [Run.fresh("digits", tmp_path / "runs").path for _ in range(3)]
    assert len(set(made)) == 3
    assert all(path.is_dir() and path.name.startswith("digits-") for path in made)


def test_it_tells_what_is_played_before_it_is(tmp_path: Path, game: Game) -> None:
    directory = Run(tmp_path / "run")
    RunWriter(directory).describe(dump_experiment(PLAN), game, PLAN.seed)
    assert load_experiment(str(directory.path / "experiment.yaml")) == PLAN
    assert yaml.safe_load((directory.path / "experiment.yaml").read_text("utf-8"))["play"]["moves"] == 5
    about = json.loads((directory.path / "about.json").read_text("utf-8"))
    assert about["seed"] == PLAN.seed
    assert {"numpy", "networkx", "ray"} <= {name for name, found in about["versions"].items() if found}
    assert {"started", "python", "platform"} <= set(about)
    graph: Any = read_graph(directory.path / "graph.graphml")
    played: Any = game.graph
    found, expected = ({(str(j), str(i)): a for j, i, a in g.edges(data="alpha")} for g in (graph, played))
    assert found == expected
    assert not (directory.path / "summary.json").exists()


def test_it_tells_what_came_of_it(tmp_path: Path, outcome: Outcome) -> None:
    directory = Run(tmp_path / "run")
    RunWriter(directory).write_results(outcome)
    assert json.loads((directory.path / "summary.json").read_text("utf-8")) == outcome.summary()
    players = json.loads((directory.path / "players.json").read_text("utf-8"))
    assert [p["player"] for p in players] == [str(n) for n in range(10)]
    assert [p["regret"] for p in players] == [p.regret for p in outcome.players]
    assert [p["moves"] for p in players] == [5] * 10


def test_what_is_written_of_run_and_players_is_what_is_read_and_what_tables_show(
    tmp_path: Path, outcome: Outcome
) -> None:
    directory = Run(tmp_path / "run")
    RunWriter(directory).write_results(outcome)
    assert directory.summary == outcome.summary()
    players = directory.players
    assert players is not None
    written = [column for column in PLAYER_COLUMNS if column.written]
    assert list(players[0]) == [column.name for column in written]
    assert [players[3][column.name] for column in written] == [column.read(outcome.players[3]) for column in written]


def test_figures_that_are_not_finite_are_null(tmp_path: Path, outcome: Outcome) -> None:
    odd = dataclasses.replace(outcome.players[0], regret=math.inf, figures={"held_out": -math.inf}, error=math.nan)
    directory = Run(tmp_path / "run")
    RunWriter(directory).write_results(dataclasses.replace(outcome, players=[odd, *outcome.players[1:]]))

    def refuse(constant: str) -> float:
        raise AssertionError(f"{constant} is no JSON")

    players = json.loads((directory.path / "players.json").read_text("utf-8"), parse_constant=refuse)
    assert (players[0]["regret"], players[0]["held_out"], players[0]["error"]) == (None, None, None)


def write_texts(run: Path, time: float, texts: list[str]) -> None:
    samples = {"p": Space((text_variable(8),)).batch({"text": encode_texts(texts, 8)})}
    ObservedFile.of_texts(time, written(samples, None)).write(run)


def test_texts_with_line_separators_of_unicode_are_read_back(tmp_path: Path) -> None:
    run, texts = Run(tmp_path), ["a\u2028b", "c\x85d"]
    write_texts(tmp_path, 1.0, texts)
    assert run.written == {1.0: {"p": texts}}


def test_a_half_written_line_of_texts_costs_no_other(tmp_path: Path) -> None:
    """As a kill or a full disk leaves it, here in the midst of a letter."""
    file = tmp_path / "written.jsonl"
    (tmp_path / "experiment.yaml").write_text(dump_experiment(PLAN))
    write_texts(tmp_path, 0.0, ["за"])
    write_texts(tmp_path, 1.0, ["за"])
    file.write_bytes(file.read_bytes()[:-6])
    assert Run.existing(tmp_path).written == {0.0: {"p": ["за"]}}
    write_texts(tmp_path, 1.0, ["за"])
    assert Run.existing(tmp_path).written == {0.0: {"p": ["за"]}, 1.0: {"p": ["за"]}}
