"""Counts the source files whose functions the README's first example calls before a model trains.

    python tests/tools/files_called.py [--list]

Run it in the root of a checkout. Calls that a module makes while it is imported do not count.
"""

import sys
import tempfile
from collections import defaultdict
from pathlib import Path

import networkx as nx
import pandas as pd

import nashgossip as ng

ROOT = Path.cwd().resolve()
LAYERS = ("agents", "games", "runners", "topology")


class Trains(BaseException):
    """Ends the run at the first call of a model's `learn`."""


def called_before_training():
    """Returns the names of the called functions, by file."""
    patients = pd.read_csv("examples/clinics/patients.csv")
    graph = nx.from_pandas_edgelist(pd.read_csv("examples/clinics/links.csv"), "from", "to")
    gossip = {"network.compute.kind": "exponential", "network.loss": 0.2}
    called = defaultdict(set)
    importing = []

    def profile(frame, event, _):
        code = frame.f_code
        if code.co_name == "<module>" and event == "call":
            importing.append(frame)
        elif importing and importing[-1] is frame and event == "return":
            importing.pop()
        elif event == "call" and not importing:
            if code.co_name == "learn" and "/agents/models/" in code.co_filename:
                raise Trains
            called[code.co_filename].add(code.co_name)

    with tempfile.TemporaryDirectory() as folder:
        sys.setprofile(profile)
        try:
            ng.run_data(patients, label="diagnosis", player="clinic", graph=graph, settings=gossip, out=f"{folder}/run")
        except Trains:
            pass
        finally:
            sys.setprofile(None)
    files = {Path(name).resolve(): names for name, names in called.items()}
    return {
        file.relative_to(ROOT): names
        for file, names in files.items()
        if any(file.is_relative_to(ROOT / layer) for layer in LAYERS)
    }


def main():
    called = called_before_training()
    if "--list" in sys.argv:
        for file, names in sorted(called.items()):
            print(file, *sorted(name for name in names if not name.startswith("<")))
    print(f"{len(called)} files")


if __name__ == "__main__":
    main()
