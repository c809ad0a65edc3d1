"""Experiments with tables of one's own: who has which rows, what is tested, and what is told before play."""

from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.games.data.sources import cells
from nashgossip.runners import build_game, run_experiment
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.evaluation import build_measurements
from nashgossip.runners.experiments.experiment import Experiment, ExperimentError
from nashgossip.runners.experiments.files.loading import dump_experiment, experiment_of
from nashgossip.runners.experiments.prepare import prepare

from .....summaries import answer_here, build_lean_game


def plan(data: dict, *players: str, **settings) -> Experiment:
    edges = [[a, b] for a in players for b in players if a < b]
    topology = {"generator": "edges", "arguments": {"edges": edges}}
    settings = {"model": {"kind": "naive-bayes"}, **settings}  # its variables are the columns alone
    return experiment_of({"name": "trees", "topology": topology, "data": {"source": "table", **data}, **settings})


@pytest.fixture
def trees(tmp_path: Path) -> Path:
    """A table of 90 trees in three woods; every third one lacks its height, and every fifth its kind."""
    rng = np.random.default_rng(8)
    lines = ["wood,tree,kind,height,girth"]
    for k in range(90):
        kind, height = ("elm", "oak")[k % 2], f"{9 + 8 * (k % 2) + rng.normal():.1f}"
        cells = ("East", "West", "South")[k % 3], f"T{k}", "" if k % 5 == 0 else kind, "" if k % 3 == 0 else height
        lines.append(",".join((*cells, f"{rng.normal(2, 0.5):.2f}")))
    (tmp_path / "trees.csv").write_text("\n".join(lines))
    return tmp_path / "trees.csv"


@pytest.mark.parametrize("command", ["run", "data"])
def test_table_is_parsed_once_and_its_notes_are_printed(trees, tmp_path, monkeypatch, command) -> None:
    parsed, parse = [], cells._cells

    def counting(file, how):
        parsed.append(Path(file))
        return parse(file, how)

    monkeypatch.setattr(cells, "_cells", counting)
    monkeypatch.chdir(tmp_path)
    experiment = plan(
        {"file": str(trees), "label": "kind", "player": "wood"}, "East", "West", "South", play={"moves": 2}
    )
    Path("trees.yaml").write_text(dump_experiment(experiment))
    result = CliRunner().invoke(app, [command, "trees.yaml"])
    assert result.exit_code == 0, result.output
    assert parsed == [trees]
    printed = " ".join(result.output.split())
    assert "18 rows have no kind" in printed


def test_columns_are_chosen_and_what_is_left_out_is_told(trees: Path) -> None:
    data = {"file": str(trees), "label": "kind", "player": "wood"}
    experiment = plan({**data, "drop": ["girth"]}, "east", "WEST ", "South")
    game = build_game(experiment)
    assert game.space(game.players[0]).names == ("kind", "height")
    notes = " | ".join(prepare(experiment).notes)
    assert "tree: left out, as its 90 texts nearly all differ" in notes
    assert "18 rows have no kind" in notes
    assert build_game(plan({**data, "columns": ["height"]}, "East", "West", "South")).space("East").names == (
        "kind",
        "height",
    )


@pytest.mark.slow
def test_rows_with_gaps_are_tested_and_those_without_a_class_are_not(trees: Path) -> None:
    experiment = plan({"file": str(trees), "label": "kind", "test_share": 0.5, "drop": ["wood"]}, "a", "b")
    tests = build_measurements(experiment, ["a", "b"]).test_of("a")
    assert [part.space.names for part in tests] == [("kind", "height", "girth"), ("kind", "girth")]
    assert sum(map(len, tests)) == 36  # half of those with a kind
    accuracy = run_experiment(experiment, ["play.moves=3"]).frame("outcome")["accuracy"]
    assert accuracy.between(0.6, 1).all()


def test_groups_of_test_rows_take_no_gap_for_a_value(trees: Path) -> None:
    data = {"file": str(trees), "label": "kind", "test_share": 0.5, "test_groups": "wood"}
    with pytest.raises(ExperimentError, match=r"data.test_groups needs complete test rows, but \d+ have missing"):
        build_measurements(plan(data, "a", "b"), ["a", "b"])
    groups = build_measurements(plan({**data, "drop": ["height"]}, "a", "b"), ["a", "b"]).test_of("a")
    assert [group.space.names for group in groups] == [("kind", "girth")] * 3


def test_rows_without_a_class_do_not_count_as_the_first(trees: Path) -> None:
    for spec in build_game(plan({"file": str(trees), "label": "kind"}, "a", "b")).specs.values():
        rows = [part for part in spec.data if "kind" in part.space]
        expected = np.bincount(np.concatenate([part["kind"] for part in rows]), minlength=2)
        assert spec.class_shares == pytest.approx(expected / expected.sum())


def test_files_of_single_players_are_read_as_one_table(tmp_path: Path) -> None:
    (tmp_path / "a.csv").write_text("kind,height\n" + "elm,9.5\noak,17.5\n" * 10)
    (tmp_path / "b.csv").write_text("species,height\n" + "ash,29.5\noak,37.5\n" * 10)
    files = {"a": {"file": str(tmp_path / "a.csv")}, "b": {"file": str(tmp_path / "b.csv"), "label": "species"}}
    experiment = plan({"label": "kind", "players": files}, "a", "b")
    game = build_game(experiment)
    assert game.space("a") == game.space("b")
    assert game.space("a")["kind"].categories == 3
    assert game.specs["b"].data["height"].mean() > game.specs["a"].data["height"].mean() + 1
    assert prepare(experiment).notes[0] == "kind: 3 categories (ash as 0, elm as 1, oak as 2)"
    apart = plan({"label": "kind", "players": files, "where": "players"}, "a", "b", play={"runner": "ray"})
    assert build_lean_game(apart, answer_here).space("a")["kind"].categories == 3
