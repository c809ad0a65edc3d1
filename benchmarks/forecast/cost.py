"""Measures the CPU time of forecasts.

    python -m benchmarks.forecast.cost clinics    # beside playing the same nine settings with one seed
    python -m benchmarks.forecast.cost 1000 10000    # sites on a random regular graph of degree four, in rounds

Each of the many sites has 30 rows of Letter Recognition, drawn with replacement and mostly from two classes. These
rows are read from NASHGOSSIP_DATA. The memory is the peak of the process, so give the sizes in ascending order.
"""

import argparse
import os
import resource
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import networkx as nx
import numpy as np
import pandas as pd

from nashgossip import forecast, study_data

ROWS = 30


def cpu_seconds(function: Callable[..., Any], data: pd.DataFrame, **arguments: Any) -> float:
    began = time.process_time()
    function(data, **arguments)
    return time.process_time() - began


def clinics() -> None:
    patients = pd.read_csv(Path(__file__).parents[2] / "examples/clinics/patients.csv")
    names = list(patients["clinic"].unique())
    graphs = {"ring": nx.cycle_graph(names), "star": nx.star_graph(names), "complete": nx.complete_graph(names)}
    roles = {"label": "diagnosis", "player": "clinic"}
    grid = {**roles, "graph": graphs, "vary": {"alpha.self_weight": [0.1, 0.3, 0.6]}}
    equal = {"play.samples": 2000, "play.moves": 8}
    with tempfile.TemporaryDirectory() as folder:
        study_data(patients, **roles, settings={"seeds": 1}, out=f"{folder}/imports", jobs=1)
        ahead = cpu_seconds(forecast, patients, **grid, settings=equal)
        played = cpu_seconds(study_data, patients, **grid, settings=equal | {"seeds": 1}, out=f"{folder}/study", jobs=1)
    print(f"data,forecast_seconds,play_seconds\nclinics,{ahead:.2f},{played:.1f}")


def many_sites(sizes: list[int]) -> None:
    letters = pd.read_csv(Path(os.environ["NASHGOSSIP_DATA"], "tables/letters.csv.gz")).sort_values("letter")
    rng = np.random.default_rng(0)
    print("sites,seconds,megabytes")
    for size in sizes:
        site = np.arange(size).repeat(ROWS)
        near = (site / size + rng.random(len(site)) / 26) % 1
        places = np.where(rng.random(len(site)) < 0.8, near, rng.random(len(site)))
        table = letters.iloc[(places * len(letters)).astype(int)].assign(site=site)
        graph = nx.random_regular_graph(4, size, seed=0)
        seconds = cpu_seconds(forecast, table, label="letter", player="site", graph=graph)
        print(f"{size},{seconds:.1f},{resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1000:.0f}", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="+", metavar="clinics | SITES")
    parts = parser.parse_args().parts
    if parts == ["clinics"]:
        clinics()
    else:
        many_sites(list(map(int, parts)))
