"""Measures the share of the CPU time that the check at each player takes in a default run of forty players.

    python -m benchmarks.nash_check.cost [letters] [fashion]

The players, on a random regular graph of degree four, divide 8,000 rows of letters or 4,000 Fashion-MNIST images.
They play in this process, so that the check and the rest of one run can be timed. Data is read from NASHGOSSIP_DATA.
"""

import os
import sys
import tempfile
import time
from collections.abc import Generator
from pathlib import Path
from typing import Any
from unittest import mock

import pandas as pd

import nashgossip as ng
from nashgossip.agents.metrics.nash import check
from nashgossip.agents.metrics.nash.check import prepare_check
from nashgossip.agents.metrics.procedures import run_alone
from nashgossip.games import load_dataset

SETTINGS = {"topology": {"generator": "regular", "arguments": {"n": 40, "d": 4}}, "play.runner": "rounds"}


def letters() -> pd.DataFrame:
    table = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"], "tables/letters.csv.gz"))
    return table.drop_duplicates().sample(8000, random_state=0).rename(columns={"letter": "label"})


def fashion() -> dict[str, Any]:
    data = load_dataset("fashion-mnist", part="train")
    return {"x": (255 * data.batch["x"][:4000]).round().astype("uint8"), "label": data.labels[:4000]}


def seconds(data: Any) -> tuple[float, float]:
    """Returns the CPU time of the checks, and of the rest of the run."""
    durations = []

    def timed(player: Any) -> Any:
        began = time.process_time()
        found = prepare_check(player)
        if isinstance(found, Generator):
            found = run_alone(found)
        durations.append(time.process_time() - began)
        return found

    began = time.process_time()
    with tempfile.TemporaryDirectory() as folder, mock.patch.object(check, "prepare_check", timed):
        ng.run_data(data, label="label", settings=SETTINGS, out=f"{folder}/run", progress=False)
    return sum(durations), time.process_time() - began - sum(durations)


if __name__ == "__main__":
    print("data,check_seconds,other_seconds,added_percent")
    for name in sys.argv[1:] or ("letters", "fashion"):
        checks, rest = seconds({"letters": letters, "fashion": fashion}[name]())
        print(f"{name},{checks:.1f},{rest:.1f},{100 * checks / rest:.1f}", flush=True)
