"""Games whose players have different variables: the warnings before play, the samples and the accuracies."""

import json
from dataclasses import replace
from functools import partial

import networkx as nx
import numpy as np
import pytest
from matplotlib.figure import Figure
from typer.testing import CliRunner

from nashgossip.agents.models.conditional_gaussian import ConditionalGaussianModel
from nashgossip.games import Game, PlayerSpec, Space, Variable
from nashgossip.games.specs.lean import without_rows
from nashgossip.runners import build_game, draw_samples, load_experiment, play, read_run
from nashgossip.runners.answers.label_flow import label_flow
from nashgossip.runners.cli.main import app
from nashgossip.topology import attach_alpha

EXPERIMENT = """
topology: {generator: path, arguments: {n: 3}}
data: {source: npz, file: d.npz, label: c, test_share: 0.2, split: {kind: iid},
       observed: {"0": [image, c], "1": [image, sound], "2": [sound]}}
model:
  kind: conditional-gaussian
  options: {smoothing: 1, variables: [image, sound, c]}
  players:
    "0": {kind: conditional-gaussian, options: {smoothing: 1, variables: [image, c]}}
    "2": {kind: conditional-gaussian, options: {smoothing: 1, variables: [sound, c]}}
play: {runner: rounds, moves: 6, measurements: 2}
"""
UNPAIRED = ["--set", 'data.observed={"0": [image, c], "1": [image], "2": [sound]}']


@pytest.fixture
def file(tmp_path):
    rng = np.random.default_rng(0)
    c, shapes = rng.integers(3, size=300), {"image": (4, 4), "sound": (12,)}
    views = {v: rng.random((3, *shape))[c] + rng.normal(0, 0.1, (300, *shape)) for v, shape in shapes.items()}
    np.savez(tmp_path / "d.npz", c=c, **views)
    (tmp_path / "e.yaml").write_text(EXPERIMENT)
    return str(tmp_path / "e.yaml")


def chain(*players, directed=False):
    """Each player is given as the letters of its model's variables, and those of each batch of its rows."""
    specs = {}
    for k, (modelled, *parts) in enumerate(map(str.split, players)):
        variables = {n: Variable(n, "categorical", categories=2) if n == "c" else Variable(n, "real") for n in modelled}
        model = partial(ConditionalGaussianModel, Space(tuple(variables.values())), smoothing=1)
        rows = tuple(Space(tuple(map(variables.get, part))).batch(dict.fromkeys(part, (0, 1))) for part in parts)
        specs[k] = PlayerSpec(model=model, data=rows, label="c")
    return Game(attach_alpha(nx.path_graph(len(specs), nx.DiGraph if directed else nx.Graph), 0.5), specs)


@pytest.mark.parametrize(
    ("players", "directed", "unreached", "label_only"),
    [
        (("cx cx", "cxy xy", "cy y"), False, (), []),
        (("cx cx", "cxy x y", "cy y"), False, (2,), []),  # no row of the bridge holds both views
        (("cx cx", "cy y"), False, (1,), [(0, 1), (1, 0)]),
        (("cy y", "cxy xy", "cx cx"), True, (0, 1), []),  # the edges point towards the labels
    ],
)
def test_labels_reach_players_through_paired_rows_only(players, directed, unreached, label_only):
    game = chain(*players, directed=directed)
    flow = label_flow(game)
    assert (flow.unreached, flow.label_only) == (unreached, label_only)
    assert len(list(flow.warnings())) == bool(unreached) + bool(label_only)
    assert label_flow(Game(game.graph, {p: without_rows(spec) for p, spec in game.specs.items()})) == flow


def test_equal_variables_have_no_flow():
    assert label_flow(chain("cx cx", "cx cx x")) is None


def test_topology_lists_the_variables_of_edges_and_warns(file):
    shown = CliRunner().invoke(app, ["topology", file])
    assert "c, sound 1 ↔ 2" in " ".join(shown.output.split())
    assert "no label can reach" not in shown.output
    warned = CliRunner().invoke(app, ["topology", file, "--json", *UNPAIRED])
    assert json.loads(warned.stdout)["variables"]["no_label_reaches"] == ["2"]
    assert "no label can reach player 2" in warned.stderr


@pytest.mark.slow
def test_run_warns_and_reports_the_accuracy_of_each_player(file, tmp_path):
    done = CliRunner().invoke(app, ["run", file, *UNPAIRED, "--details", "--out", str(tmp_path / "r")])
    text = " ".join(done.output.split())
    assert "no label can reach player 2" in text
    first, second, _ = read_run(tmp_path / "r").players
    assert (second["own_labels"], second["accuracy"]) == (False, 1.0)
    assert (first["own_variables"], first["own_labels"], first["accuracy"]) == (["image"], True, 1.0)
    assert CliRunner().invoke(app, ["report", str(tmp_path / "r")]).exit_code == 0
    assert "accuracy alone, overall population" in (tmp_path / "r" / "report.html").read_text()


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("encoder", "caption"),
    [
        (None, "sound: means of 12 generated values, one line per class"),
        ("mine", "sound: means of 12 generated features of mine"),
        ("log-mel(bands=3, frames=4, highest=4000)", "sound: generated log-mel spectrograms"),
    ],
)
def test_samples_show_each_variable_of_each_player(file, encoder, caption):
    game = build_game(load_experiment(file))
    encoders = {} if encoder is None else {"sound": encoder}
    game = Game(game.graph, {p: replace(spec, encoders=encoders) for p, spec in game.specs.items()})
    images, sounds = draw_samples(outcome := play(game, moves=1, measure=60)).subfigs
    assert images.get_suptitle() == "image: generated images"
    assert sounds.get_suptitle().startswith(caption)
    shown = [[name.get_text() for name in part.axes[1].get_yticklabels()] for part in (images, sounds)]
    assert shown == [["0", "1"], ["1", "2"]]
    draw_samples(outcome, ax=(axes := Figure().subplots(2, 2)))
    assert all(panel.images for panel in axes.flat)
