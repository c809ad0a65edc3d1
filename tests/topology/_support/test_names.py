"""One look-up for everything that an experiment names."""

import os
import subprocess
import sys
from pathlib import Path

import cloudpickle
import pytest

from nashgossip.topology import UnknownNameError, attach_alpha, generate_graph, named, self_weights, trust, trusting
from nashgossip.topology._support.names import UntrustedModuleError

KNOWN = {"uniform": 1, "degree": 2}


def test_our_own_are_found_by_name():
    assert named("scheme", "degree", KNOWN) == 2


def test_a_misspelt_name_suggests_the_nearest():
    with pytest.raises(UnknownNameError, match="unknown scheme 'unifrom'; did you mean 'uniform'"):
        named("scheme", "unifrom", KNOWN)


def test_a_name_in_a_file_imports_nothing(tmp_path, monkeypatch):
    (tmp_path / "their_schemes.py").write_text("raise SystemExit('their code ran')", "utf-8")
    monkeypatch.syspath_prepend(str(tmp_path))
    with pytest.raises(UntrustedModuleError, match="call topology.trust\\('their_schemes'\\) first"):
        named("scheme", "their_schemes:loudest", KNOWN)


def test_a_trusted_module_offers_its_own(tmp_path, monkeypatch):
    (tmp_path / "my_schemes.py").write_text("def loudest():\n    return 3\n", "utf-8")
    monkeypatch.syspath_prepend(str(tmp_path))
    trust("my_schemes")
    assert named("scheme", "my_schemes:loudest", {})() == 3
    with pytest.raises(UnknownNameError, match="did you mean 'loudest'"):
        named("scheme", "my_schemes:louder", KNOWN)


@pytest.mark.slow
def test_another_process_trusts_what_this_one_does(tmp_path, monkeypatch):
    (tmp_path / "my_tasks.py").write_text("def loudest():\n    return 3\n", "utf-8")
    monkeypatch.syspath_prepend(str(tmp_path))
    trust("my_tasks")
    task = cloudpickle.dumps(trusting(look_up))
    code = f"import cloudpickle; print(cloudpickle.loads({task!r})('my_tasks:loudest'))"
    path = os.pathsep.join([str(tmp_path), str(Path(__file__).parent), os.environ.get("PYTHONPATH", "")])
    done = subprocess.run(
        [sys.executable, "-c", code],
        env={**os.environ, "PYTHONPATH": path},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.stdout == "3\n", done.stderr


def look_up(name):
    return named("scheme", name, {})()


@pytest.mark.slow
def test_a_trusted_module_may_hold_a_generator_and_a_scheme(tmp_path, monkeypatch):
    (tmp_path / "my_graphs.py").write_text(
        "import networkx as nx\n\n"
        "def double_star(n):\n    return nx.disjoint_union(nx.star_graph(n), nx.star_graph(n))\n\n"
        "def modest(G):\n    return dict.fromkeys(G.edges, 1) | {(i, i): G.in_degree(i) for i in G}\n",
        "utf-8",
    )
    monkeypatch.syspath_prepend(str(tmp_path))
    trust("my_graphs")
    G = generate_graph("my_graphs:double_star", n=4000)
    assert len(G) == 8002
    assert self_weights(attach_alpha(G, 0.2, "my_graphs:modest")) == pytest.approx(0.6)
