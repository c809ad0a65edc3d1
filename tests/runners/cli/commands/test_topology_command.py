"""`nashgossip topology`: averaging properties, graphs from data, and --optimise."""

import json
import shlex
from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.runners.cli.main import app
from nashgossip.topology import mixing_matrix, read_graph

from ..pictures import no_pictures as no_pictures

SMALL = """\
topology: {generator: complete, arguments: {n: 4}}
alpha: {scheme: uniform, self_weight: 0.5}
data: {rows: 10, spread: 0.5}
model: {family: gaussian, dimension: 3}
play: {moves: 3, samples: 50}
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("small.yaml").write_text(SMALL)


def call(line, status=0):
    result = CliRunner().invoke(app, shlex.split(line.removeprefix("nashgossip ")), catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result


def weights(file):
    return mixing_matrix(read_graph(file))


def test_spectral_gap_and_effective_neighbours_are_printed():
    figures, text = json.loads(call("topology small.yaml --json").stdout), call("topology small.yaml").stdout
    assert figures["spectral_gap"] == pytest.approx(2 / 3)
    assert figures["effective_neighbours"] == pytest.approx(4 * (1 / 3) / (1 / 3 + 3 / 35))
    assert "spectral gap: 0.667" in text
    assert "effective neighbours: 3.18" in text


@pytest.mark.slow
def test_the_printed_command_plays_the_optimised_weights():
    result = call("topology small.yaml --optimize --max-neighbours 2 --set seed=3 --out 'my graph.graphml' --json")
    summary, optimised = json.loads(result.stdout), weights("my graph.graphml")
    assert summary["edges"] == np.count_nonzero(optimised) - 4 <= 8
    assert summary["forecast"]["points"][0]["time_to_target"] <= summary["settings"]["play.moves"]
    assert "--set seed=3" in summary["command"]
    call(f"{summary['command']} --out run")
    assert (weights("run/graph.graphml") == optimised).all()


def test_the_default_file_is_not_overwritten_and_a_scheme_does_not_replace_it_silently():
    text = call("topology small.yaml --optimise --objective bytes --target-pooled 0.1").stdout
    assert "reach a distance of 0.1 from the pooled data" in text
    assert "small-optimised.graphml exists" in call("topology small.yaml --optimise", 2).stderr
    played = call("run small.yaml --set 'topology={file: small-optimised.graphml}'")
    assert "alpha.scheme=uniform replaces the alpha of the graph file" in played.stderr


@pytest.mark.slow
def test_a_run_on_a_graph_from_data_resumes():
    run = "run small.yaml --set 'topology={generator: nearest_neighbours, arguments: {n: 5, k: 2}}' --json"
    first = call(f"{run} --out resumed")
    assert "no neighbour" not in first.stderr
    resumed, whole = call("resume resumed --moves 6 --json"), call(f"{run} --moves 6")
    assert json.loads(resumed.stdout)["equilibrium_error"] == json.loads(whole.stdout)["equilibrium_error"]


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("small.yaml --max-neighbours 2", "--max-neighbours is an option of --optimise"),
        ("small.yaml --optimise --max-neighbours -1", "expected a whole number of at least 1"),
        ("small.yaml --optimise --out missing/a.graphml", "cannot write missing/a.graphml"),
        ("small.yaml --optimise --out a.csv", "expected a file ending in .graphml"),
        ("net.graphml --optimise", "--optimise needs the players' data"),
        ("rewiring --optimise", "a design needs a fixed graph"),
        ("small.yaml --optimise --set play.exchange=fedavg", "a design is for generated data"),
        ("fleet --optimise --set topology.arguments.n=20", "are arrays without private rows"),
        ("hospitals --optimise --set alpha.rule=learned", "does not cover a weighting rule"),
        ("poisoned --optimise", "does not cover an attacker"),
    ],
)
def test_requests_that_cannot_be_met_are_refused(line, message):
    assert message in call(f"topology {line}", 2).stderr
    assert [file.name for file in Path().iterdir()] == ["small.yaml"]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("settings", ["", "--set runner=virtual --set network.loss=0.3 --set play.moves=20"])
def test_the_advised_message_sizes_give_the_target_error(settings):
    command = f"topology small.yaml --json --set gossip.encoding=compact {settings}"
    advice = json.loads(call(f"{command} --target-error 0.01").stdout)["message_size"]
    for sampling in ("independent", "stratified"):
        size = advice[sampling]
        figures = json.loads(
            call(f"{command} --set play.samples={size['rows']} --set gossip.sampling={sampling}").stdout
        )
        assert figures["predicted"]["as_played"]["noise_floor_rms"] == pytest.approx(size["noise_floor_rms"])
        assert size["noise_floor_rms"] <= 0.01
        assert size["bytes"] == 9 + 3 * 8 * size["rows"]
    assert advice["stratified"]["rows"] < advice["independent"]["rows"] / 10


def test_the_advice_states_its_limits():
    settings = "--set model.family=poisson --set gossip.encoding=compact --set 'conduct.players={0: {kind: mute}}'"
    text = call(f"topology small.yaml --target-error 1e-4 {settings}").stdout
    assert "With independent rows the target is out of reach: the largest message, of 100,000 rows" in text
    assert "With stratified rows" not in text
    assert "The bytes assume counts below 256" in text
    assert "the effect of the attackers comes on top" in text


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        *((f"small.yaml --target-error {bad}", "expected above 0 and finite") for bad in (0, -1, "nan", "inf")),
        ("small.yaml --target-error 0.1 --optimise", "cannot be combined with --optimise"),
        ("graph.graphml --target-error 0.1", "is a graph file, but --target-error needs the players' data"),
        ("fleet --set topology.arguments.n=50 --target-error 0.1", "makes a fleet of arrays"),
    ],
)
def test_advice_is_refused_with_a_reason(arguments, message):
    assert message in call(f"topology {arguments}", 2).stderr
