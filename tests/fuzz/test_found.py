"""What fuzzing has found, each input with the error that it is refused by now."""

from collections import UserDict
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.agents import Message
from nashgossip.games import FleetGame
from nashgossip.games.data import DatasetCorrupt, load_npz
from nashgossip.games.data.errors import DatasetNotFound
from nashgossip.games.data.sources.options import naming_options
from nashgossip.runners import build_game, run_path
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import parse_experiment
from nashgossip.runners.experiments.files.plain_yaml import YamlError, read_yaml
from nashgossip.runners.exports.report import write_report
from nashgossip.runners.storage.paths import StorageError
from nashgossip.topology import GeneratorError, GraphFileError, generate_graph, read_graph

from .test_data_files import _npy, _zip
from .test_directories import laid_out
from .test_experiments import BOMB
from .test_messages import Endless, Liar, Proud, Rude, RudeMapping, listener

GOOD = {"x": np.zeros((2, 2))}


@pytest.mark.parametrize(
    ("reason", "sender", "sequence", "content"),
    [
        ("sender", Rude(), 0, GOOD),
        ("sequence", "a", Proud(1), GOOD),
        ("type", "a", 0, {"x": Rude()}),
        ("type", "a", 0, {"x": [Rude()]}),
        ("type", "a", 0, {"x": Endless()}),
        ("type", "a", 0, {"x": [[Endless()]]}),
        ("type", "a", 0, {"x": np.zeros((60, 2)).view(Liar)}),
        ("type", "a", 0, RudeMapping()),
        ("space", "a", 0, UserDict({Proud(1): np.zeros((2, 2))})),
        ("size", "a", 0, {"x": np.broadcast_to(0.0, (2**40, 2))}),
    ],
)
def test_a_message_with_methods_of_its_own_is_refused(reason: str, sender: Any, sequence: Any, content: Any) -> None:
    player = listener()
    assert player.receive(Message.received(sender, sequence, content)) == reason
    assert player.rejected == {reason: 1}


@pytest.mark.parametrize(
    ("text", "told"),
    [
        (BOMB, "more than 1,000,000 values"),
        ("a: &a [*a]", "recursive node"),
        ("a: !!bool maybe", "the tag 'tag:yaml.org,2002:bool'"),
        ("a: !!python/name:os.system", "could not determine a constructor|the tag 'tag:yaml.org,2002:python"),
        ("a: !!binary aGVsbG8=", "the tag 'tag:yaml.org,2002:binary', expected plain values"),
        ("[" * 500_000, "nested more than 100 levels deep|exceeded maximum nesting depth"),
        ("a: " + "9" * 5000, "5000 digits"),
        ("{a: 1, b: 2, a: 3}", "line 1 gives 'a' again"),
        ("[" * 900, "nested more than 100 levels deep; make it flatter"),
        ("[" * 200 + "]" * 200, "nested more than 100 levels deep; make it flatter"),
        ('a: "\\ud800"', "invalid Unicode character"),
        ("a" * ((1 << 24) + 1), "has 16777217 characters, expected at most 16777216"),
    ],
)
def test_yaml_that_is_no_plain_text_is_refused(text: str, told: str) -> None:
    with pytest.raises(YamlError, match=told):
        read_yaml(text)


PLAN = "name: a\nmodel: {{family: gaussian, dimension: {dimension}}}\ndata: {{rows: {rows}}}\ntopology: {topology}\n"
RING = "{generator: ring, arguments: {n: 4}}"


@pytest.mark.parametrize(
    ("text", "error", "told"),
    [
        (PLAN.format(dimension=4, rows=10**13, topology=RING), ExperimentError, "data.rows: .* less than or equal to"),
        (
            PLAN.format(dimension=4, rows=10**12, topology=RING),
            ExperimentError,
            "data.rows is 1,000,000,000,000, expected at most 10,000,000 if the rows are generated; lower it, or use",
        ),
        (
            PLAN.format(dimension=10**9, rows=9, topology=RING),
            ExperimentError,
            "model.dimension: .* less than or equal",
        ),
        (
            PLAN.format(dimension=5000, rows=10**6, topology=RING),
            ExperimentError,
            r"2e\+10 values, expected at most 5e\+08",
        ),
        (
            PLAN.format(dimension=2, rows=9, topology=RING.replace("4", str(10**12))),
            GeneratorError,
            "ring has n=1000000000000, expected at most 1,000,000; make a smaller graph",
        ),
        (
            PLAN.format(dimension=2, rows=9, topology='{file: "a\\0b.graphml"}'),
            GraphFileError,
            "cannot be read, expected a file",
        ),
        (
            "name: a\nmodel: {kind: table}\ndata: {source: random-tables, options: {seed: a}}\ntopology: " + RING,
            ExperimentError,
            "data.options has a value that cannot be used",
        ),
        (
            "name: a\nmodel: {family: bernoulli}\ndata: {source: medmnist, options: {file: "
            + "x" * 300
            + "}}\ntopology: "
            + RING,
            DatasetNotFound,
            "there is no file xxx",
        ),
        (
            "name: a\nmodel: {kind: table}\ndata: {source: random-tables, options: {rows: 100000000}}\ntopology: "
            + RING,
            ValueError,
            "rows is 100000000, expected a whole number from 1 to 2,000,000",
        ),
    ],
)
def test_an_experiment_that_asks_for_too_much_is_refused(text: str, error: type[Exception], told: str) -> None:
    with pytest.raises(error, match=told):
        build_game(parse_experiment(text))


@pytest.mark.parametrize("family", ["bernoulli", "gaussian", "poisson", "exponential", "categorical"])
def test_a_game_of_arrays_counts_more_rows_than_could_be_made(family: str) -> None:
    text = (
        f"name: a\nmodel: {{family: {family}, dimension: 3}}\ndata: {{rows: 1000000000000}}\n"
        "topology: {generator: array_k_out, arguments: {n: 50, k: 3}}\nplay: {runner: fleet}\n"
    )
    game = build_game(parse_experiment(text))
    assert isinstance(game, FleetGame)
    assert game.size == 50


@pytest.mark.parametrize(
    ("name", "arguments", "told"),
    [
        ("complete", {"n": 10**5}, "expected at most 3,000"),
        ("complete", {"n": 3001}, "expected at most 3,000"),
        ("hypercube_graph", {"n": 40}, "has n = 40, expected at most 16"),
        ("balanced_tree", {"r": 9, "h": 60}, "has r times h = 540, expected at most 40"),
        ("grid_graph", {"dim": [1000, 1000, 1000]}, "expected at most 36"),
        ("gnp_random_graph", {"n": 10_000, "p": 0.9}, "expected at most 3,000"),
        ("fast_gnp_random_graph", {"n": 10**6, "p": 0.9}, "expected at most 10,000,000"),
        ("random_regular_graph", {"n": 10**6, "d": 40}, "has n times d = 40,000,000, expected at most 10,000,000"),
        ("gnm_random_graph", {"n": 10**6, "m": 10**8}, "has m=100000000, expected at most 1,000,000"),
        ("gnm_random_graph", {"n": 10**12, "m": 10}, "has n=1000000000000, expected at most 1,000,000"),
        ("configuration_model", {"deg_sequence": [10**5] * 1000}, "expected at most 1,000,000"),
        ("circulant_graph", {"n": 10**6, "offsets": [*range(1, 50)]}, "expected at most 3,000"),
        ("random_geometric_graph", {"n": 10**5, "radius": 0.5}, "expected at most 3,000"),
        ("navigable_small_world_graph", {"n": 10, "dim": 40}, "expected at most 22"),
        ("planted_partition_graph", {"l": 1000, "k": 1000, "p_in": 0.5, "p_out": 0}, "expected at most 3,000"),
        ("caveman_graph", {"l": 3, "k": 10**4}, "expected at most 3,000"),
        ("random_internet_as_graph", {"n": 10**5}, "expected at most 3,000"),
        ("stochastic_block_model", {"sizes": [3000] * 9, "p": [[0.5] * 9] * 9}, "expected at most 3,000"),
    ],
)
def test_a_graph_that_would_fill_the_memory_is_refused(name: str, arguments: dict[str, Any], told: str) -> None:
    with pytest.raises(GeneratorError, match=told):
        generate_graph(name, **arguments)


@pytest.mark.parametrize(
    ("name", "arguments"),
    [
        ("gnm_random_graph", {"n": 1000, "m": 20_000}),
        (
            "LFR_benchmark_graph",
            {"n": 250, "tau1": 3, "tau2": 1.5, "mu": 0.1, "average_degree": 5, "min_community": 20},
        ),
        ("powerlaw_cluster_graph", {"n": 7000, "m": 3, "p": 0.5}),
        ("circulant_graph", {"n": 500, "offsets": [1, 250]}),
        ("havel_hakimi_graph", {"deg_sequence": [6] * 2000}),
        ("configuration_model", {"deg_sequence": [6] * 2000}),
        ("random_degree_sequence_graph", {"sequence": [4] * 200}),
        ("expected_degree_graph", {"w": [2.5] * 1000}),
        ("grid", {"m": 50, "n": 40}),
        ("small_world", {"n": 5000, "k": 12}),
        ("regular", {"n": 2000, "d": 10}),
        ("full_rary_tree", {"r": 100, "n": 20_000}),
        ("balanced_tree", {"r": 2, "h": 10}),
        ("planted_partition_graph", {"l": 4, "k": 100, "p_in": 0.2, "p_out": 0.01}),
        ("random_geometric_graph", {"n": 1000, "radius": 0.05}),
        ("fast_gnp_random_graph", {"n": 10_000, "p": 1e-4}),
        ("stochastic_block_model", {"sizes": [100, 100], "p": [[0.1, 0.01], [0.01, 0.1]]}),
        ("edges", {"edges": [[10**9, "a"], ["a", "b"]]}),
    ],
)
def test_a_graph_of_usual_size_is_made(name: str, arguments: dict[str, Any]) -> None:
    assert len(generate_graph(name, seed=10, **arguments)) > 2


@pytest.mark.parametrize("name", ["x" * 300, "a\0b", "\ud800", "a/" * 3000])
def test_a_name_that_no_file_can_have_is_a_wrong_request(name: str) -> None:
    with pytest.raises(
        StorageError, match="is not a valid path, expected names of at most 255 bytes without NUL; correct the"
    ):
        run_path(name)
    for command in (["run", name], ["resume", name], ["report", name], ["run", "ring", "--out", name]):
        assert CliRunner().invoke(app, command).exit_code == 2


def test_graph_files_of_impossible_names_are_refused() -> None:
    with pytest.raises(GraphFileError, match="cannot be read, expected a file"):
        read_graph("a\0b.graphml")
    with pytest.raises(GraphFileError, match="cannot be read, expected a file"):
        read_graph("\ud800.txt")


@pytest.mark.parametrize("encoding", ["utf-9", "idna", "rot13", "big5"])
def test_graphml_of_another_encoding_is_refused(encoding: str, tmp_path: Path) -> None:
    (tmp_path / "a.graphml").write_bytes(f"<?xml version='1.0' encoding='{encoding}'?><graphml/>".encode())
    with pytest.raises(GraphFileError, match="cannot be read as GraphML"):
        read_graph(tmp_path / "a.graphml")


def test_an_array_whose_header_is_no_literal_is_damaged(tmp_path: Path) -> None:
    (tmp_path / "a.npz").write_bytes(_zip({"x.npy": _npy("(" * 50)}))
    with pytest.raises(DatasetCorrupt, match="not an archive of plain arrays from numpy.savez, or is damaged"):
        load_npz(tmp_path / "a.npz")


def test_an_error_of_our_own_is_not_blamed_on_a_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """What goes wrong in drawing a page comes out as it is."""

    def broken(value: Any) -> str:
        raise AttributeError("a bug")

    monkeypatch.setattr("nashgossip.runners.reports.run_page._cell", broken)
    with pytest.raises(AttributeError, match="a bug"):
        write_report(laid_out({}, tmp_path))


@pytest.mark.parametrize("error", [OSError, ConnectionResetError, MemoryError, RuntimeError])
def test_errors_of_the_machine_are_not_blamed_on_options(error: type[Exception]) -> None:
    with pytest.raises(error, match="disk gone"), naming_options("data.options"):
        raise error("disk gone")
