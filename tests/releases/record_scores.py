"""Records the scores that a release gives to the files in `defaults/`, which leave settings out.

    python tests/releases/record_scores.py NAME COMMIT [FILE...]

It plays the files with the code of that commit, and writes `scores/NAME.json`. Scores that are already recorded stay.
A file that the release refuses, because it uses a later feature, gets no entry.
"""

import argparse
import io
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import numpy as np
import pyarrow.parquet as pq
from sklearn.datasets import load_digits

HERE = Path(__file__).resolve().parent
FILES = sorted((HERE / "defaults").glob("*.yaml"))

_REFUSED = 2
"""The exit status of an invalid request."""


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("name", help="of the release, such as 0.5.0")
    parser.add_argument("commit")
    parser.add_argument("files", nargs="*", type=Path, default=FILES)
    arguments = parser.parse_args()
    record = HERE / "scores" / f"{arguments.name}.json"
    recorded = json.loads(record.read_text("utf-8")) if record.is_file() else {}
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        write_data(folder)
        environment = os.environ | {"PYTHONPATH": str(unpack_package(arguments.commit, folder))}
        for file in arguments.files:
            if file.stem in recorded:
                continue
            out = folder / f"out-{file.stem}"
            words = [sys.executable, "-m", "nashgossip.runners", *command_for(file.resolve(), out)]
            played = subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True, check=False)
            if played.returncode == _REFUSED:
                print(f"{file.stem} is refused: {played.stderr.strip()}", flush=True)
                continue
            if played.returncode:
                sys.exit(f"{file.stem} failed: {played.stderr}")
            recorded[file.stem] = results_of(json.loads(played.stdout), out)
            record.write_text(json.dumps(recorded, indent=1, sort_keys=True) + "\n", "utf-8")
            print(file.stem, recorded[file.stem]["scores"], flush=True)


def write_data(folder):
    """Writes the data files that the files in `defaults/` name. Recorded scores depend on them, so they must stay."""
    rng = np.random.RandomState(0)  # NumPy keeps the stream of this generator in all versions.
    y = np.arange(1200) % 6
    x = rng.normal(size=(1200, 6)) + 3 * np.eye(6)[y]
    np.savez(folder / "arrays.npz", x=x, y=y)
    np.savez(folder / "validation.npz", x=rng.normal(size=(1200, 6)) + 3 * np.eye(6)[y], y=y)
    lines = [",".join([*(f"{value:.3f}" for value in row), f"class {label}"]) for row, label in zip(x, y, strict=True)]
    (folder / "table.csv").write_text("\n".join(["a,b,c,d,e,f,y", *lines]) + "\n", "utf-8")
    digits = load_digits()
    np.savez(folder / "digits.npz", x=(15 * digits.images).astype(np.uint8), y=digits.target)


def command_for(file, out):
    """Returns the arguments with which every release plays an experiment file or a study file."""
    if "\nexperiment:" in file.read_text("utf-8"):
        return ["study", str(file), "--jobs", "1", "--out", str(out), "--json"]
    return ["run", str(file), "--out", str(out), "--json"]


def results_of(summary, out):
    """Returns the accuracies, the distance to the equilibrium, the privacy budget and the names of all results."""
    if (out / "study.yaml").is_file():
        rows = pq.read_table(out / "table.parquet").to_pylist()
        values = {f"{row['trial']}.{column}": value for row in rows for column, value in row.items()}
    else:
        values = dict(_flattened(summary))
    values = {name: value for name, value in values.items() if value is not None}
    return {
        "scores": {name: round(value, 4) for name, value in values.items() if _is_accuracy(name)},
        "distance": values.get("equilibrium_error.rms"),
        "privacy": {name: value for name, value in values.items() if name.endswith(("epsilon_max", "delta_max"))},
        "outputs": " ".join(sorted({name.lstrip("0123456789.") for name in values})),
    }


def unpack_package(commit, folder):
    """Unpacks a commit, and returns a folder from which Python imports it as `nashgossip`."""
    archive = subprocess.run(["git", "archive", commit], cwd=HERE.parents[1], capture_output=True, check=True)
    package = folder / "release" / "nashgossip"
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as source:
        source.extractall(package, filter="data")
    top = package / "runners" / "top" / "__init__.py"
    # Without this file, as in the first two releases, Python would prefer the installed package.
    (package / "__init__.py").write_bytes(top.read_bytes() if top.is_file() else b"")
    return package.parent


def _flattened(mapping, prefix=""):
    for key, value in mapping.items():
        if isinstance(value, dict):
            yield from _flattened(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}", value


def _is_accuracy(name):
    return name == "accuracy.mean" or name.endswith(".accuracy_mean") or ".accuracy_within_" in name


if __name__ == "__main__":
    main()
