"""Counts the code on the way from a path to a player's rows, in the checkout in the working directory.

    python tests/tools/pipeline_size.py

It also runs in the checkout of a release, for a comparison.
"""

import ast
import contextlib
import sys
import tempfile
from pathlib import Path

import numpy as np
import pandas as pd

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.prepare import prepare

ROOT = Path.cwd()
FOLDERS = ("games/data", "runners/experiments/sections/data", "runners/experiments/drafting")


def main():
    for folder in FOLDERS:
        files = sorted((ROOT / folder).rglob("*.py"))
        lines = sum(len(file.read_text().splitlines()) for file in files)
        print(f"{folder}: {len(files)} files, {lines:,} lines, {sum(map(_takers, files))} functions take an Experiment")

    calls = _calls_for_a_table()
    files = {file for file, _ in calls if any(file.is_relative_to(ROOT / folder) for folder in FOLDERS)}
    parses = sum(name == "read_delimited" for _, name in calls)
    print(f"one CSV file with test rows: functions of {len(files)} of these files run, and it is parsed {parses} times")


def _takers(file):
    functions = [node for node in ast.walk(ast.parse(file.read_text())) if isinstance(node, ast.FunctionDef)]
    annotations = ([ast.unparse(one.annotation) for one in node.args.args if one.annotation] for node in functions)
    return sum("Experiment" in own for own in annotations)


def _calls_for_a_table():
    """Returns the file and the name of each function that is called while an experiment with a table is prepared."""
    rng = np.random.default_rng(0)
    data = {"source": "table", "file": "rows.csv", "label": "y", "test_share": 0.2}
    calls = []
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        pd.DataFrame({"a": rng.normal(size=60), "y": rng.choice(["B", "M"], 60)}).to_csv("rows.csv", index=False)
        plan = load_experiment({"topology": {"generator": "complete", "arguments": {"n": 2}}, "data": data})
        prepare(plan)  # The imports of the first call are not counted.
        sys.setprofile(lambda frame, event, _: calls.append(frame.f_code) if event == "call" else None)
        prepare(plan)
        sys.setprofile(None)
    files = {name: Path(name).resolve() for name in {code.co_filename for code in calls}}
    return [(files[code.co_filename], code.co_name) for code in calls]


if __name__ == "__main__":
    main()
