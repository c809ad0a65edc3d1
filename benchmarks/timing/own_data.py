"""Time from one's own files to an answer: `nashgossip run PATH` on five layouts of real data.

The files are written from MNIST, the census, PneumoniaMNIST (`medmnist/pneumoniamnist.npz`) and images of blood cells
(`blood-cells/train.parquet`) in the folder `$NASHGOSSIP_DATA`. The layout `heart` has all 740 rows of the four
hospitals in `heart-disease/fed-heart-disease.csv`, so it shows the fixed cost of a run. Each command starts with an
empty feature cache.
"""

import argparse
import gzip
import json
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pyarrow.parquet as pq
from matplotlib import get_cachedir
from PIL import Image


def main() -> None:
    """Prints the time and the accuracies for each layout."""
    writers = {"folders": _class_folders, "tables": _site_tables, "npz": _arrays, "parquet": _parquet, "heart": _heart}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nashgossip", default="nashgossip", help="the executable, such as that of an installed wheel")
    parser.add_argument("--rows", type=int, default=3000)
    parser.add_argument("--layouts", nargs="+", choices=list(writers), default=list(writers))
    parser.add_argument("--keep", type=Path, help="a new folder in which the data, runs and terminal output are kept")
    arguments = parser.parse_args()
    program = shutil.which(arguments.nashgossip)
    if program is None or "NASHGOSSIP_DATA" not in os.environ:
        parser.error("set NASHGOSSIP_DATA, and name an existing executable with --nashgossip")
    with tempfile.TemporaryDirectory() as scratch:
        for layout in arguments.layouts:
            folder = Path(arguments.keep or scratch, layout).absolute()
            folder.mkdir(parents=True)
            words = writers[layout](Path(os.environ["NASHGOSSIP_DATA"]), folder, arguments.rows)
            print(f"{layout}: {_measure([os.path.abspath(program), 'run', *words], folder)}", flush=True)


def _measure(command: list[str], folder: Path) -> str:
    # Matplotlib keeps its list of fonts, which it builds only once for each user.
    environment = {**os.environ, "MPLCONFIGDIR": get_cachedir(), "XDG_CACHE_HOME": str(folder / "cache")}
    log = folder / "output.txt"
    start = time.perf_counter()
    cpu_before = _cpu_of_children()
    with log.open("wb") as output:
        done = subprocess.run(command, cwd=folder, env=environment, stdout=output, stderr=output, check=False)
    seconds = time.perf_counter() - start
    if done.returncode:
        raise SystemExit(log.read_text("utf-8"))
    (report,) = folder.glob("runs/*/report.html")
    summary = json.loads(report.with_name("summary.json").read_text("utf-8"))
    return f"{seconds:.1f} s ({_cpu_of_children() - cpu_before:.1f} CPU s), {_accuracies(summary)}"


def _accuracies(summary: dict[str, Any]) -> str:
    accuracy = summary["gain"]["test"]["accuracy"]
    return f"test accuracy {accuracy['played']:.3f}, alone {accuracy['alone']:.3f}"


def _cpu_of_children() -> float:
    times = os.times()
    return times.children_user + times.children_system


def _class_folders(data: Path, folder: Path, rows: int) -> list[str]:
    pixels = gzip.decompress((data / "mnist/train-images-idx3-ubyte.gz").read_bytes())
    labels = gzip.decompress((data / "mnist/train-labels-idx1-ubyte.gz").read_bytes())[8:]
    for k, image in enumerate(np.frombuffer(pixels, np.uint8, offset=16).reshape(-1, 28, 28)[:rows]):
        file = folder / "my digits" / str(labels[k]) / f"{k}.png"
        file.parent.mkdir(parents=True, exist_ok=True)
        Image.fromarray(image).save(file)
    return ["my digits"]


def _site_tables(data: Path, folder: Path, rows: int) -> list[str]:
    people = pd.read_csv(data / "census/national2019.csv", dtype=str).drop(columns=["PWGTP", "WGTP"])
    largest = people["PUMA"].value_counts().index[:4]
    sample = people[people["PUMA"].isin(largest)].sample(rows, random_state=0)
    (folder / "districts").mkdir()
    for district, own in sample.groupby("PUMA"):
        own.drop(columns="PUMA").to_csv(folder / "districts" / f"{district}.csv", index=False)
    return ["districts", "--label", "MSP"]  # marital status


def _heart(data: Path, folder: Path, rows: int) -> list[str]:
    patients = pd.read_csv(data / "heart-disease/fed-heart-disease.csv")
    patients.drop(columns="part").to_csv(folder / "heart.csv", index=False)
    return ["heart.csv", "--label", "disease", "--player", "hospital"]


def _arrays(data: Path, folder: Path, rows: int) -> list[str]:
    sizes = {"train": rows - rows // 5, "test": rows // 5}
    with np.load(data / "medmnist/pneumoniamnist.npz") as whole:
        names = {f"{part}_{array}": size for part, size in sizes.items() for array in ("images", "labels")}
        np.savez(folder / "pneumonia.npz", **{name: whole[name][:size] for name, size in names.items()})
    return ["pneumonia.npz"]


def _parquet(data: Path, folder: Path, rows: int) -> list[str]:
    cells = pq.read_table(data / "blood-cells/train.parquet")
    pq.write_table(cells.take(np.random.default_rng(0).permutation(len(cells))[:rows]), folder / "cells.parquet")
    return ["cells.parquet"]


if __name__ == "__main__":
    main()
