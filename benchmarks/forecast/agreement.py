"""Compares forecasts with played runs, on the data, graphs and schedules of the convergence study.

    python -m benchmarks.forecast.agreement letters | power-plant | fashion

Each run is forecast, and is then played with `play.moves: auto`. A second run has fewer than half of these moves. If
it neither converges nor settles, the first run counts as having at most twice the moves that it needed. Times are
means over the seeds, and a pair of graphs counts if a paired t-test of their played times gives p < 0.05. The single
runs are written to standard error.
"""

import argparse
import itertools
import sys
import tempfile
from typing import Any

import numpy as np
import pandas as pd
from scipy.stats import ttest_rel

import nashgossip as ng
from benchmarks.studies.convergence.study import DATA, GRAPHS, SCHEDULES, UNSCORED, ending, experiment_on
from nashgossip.runners.forecasts.forecasting import forecast_study


def quarter_time(curve: pd.DataFrame, column: str) -> float:
    """Returns the time at which a distance to the equilibrium falls to a quarter, with its logarithm interpolated."""
    logs = np.log(np.maximum(curve[column].to_numpy(), 1e-9))
    after = np.flatnonzero(logs <= logs[0] - np.log(4))[0]
    return float(np.interp(logs[0] - np.log(4), logs[[after, after - 1]], curve["time"].to_numpy()[[after, after - 1]]))


def has_verdict(run: Any) -> bool:
    end = ending(run)
    return bool(end["converged"] or end["settled"])


def trial(data: str, graph: str, schedule: str, seed: int) -> dict[str, Any]:
    settings = SCHEDULES[schedule] | UNSCORED | {"play.moves": "auto"}
    with tempfile.TemporaryDirectory() as folder:
        experiment = experiment_on(data, seed, folder) | {"topology": GRAPHS[graph]}
        forecast = forecast_study({"name": data, "experiment": experiment, "set": settings, "seeds": [seed]})
        run = ng.run_experiment(experiment, settings, out=f"{folder}/auto", progress=False)
        moves = run.experiment.play.moves
        shorter = settings | {"play.moves": (moves - 1) // 2}
        short = ng.run_experiment(experiment, shorter, out=f"{folder}/short", progress=False)
        row = {
            "graph": graph,
            "schedule": schedule,
            "seed": seed,
            "forecast": quarter_time(forecast.frame("curves"), "predicted_error_rms"),
            "played": quarter_time(run.frame(), "error_rms"),
            "floor_ratio": forecast.rows()[0]["noise_floor"] / run.summary["predicted"]["noise_floor_rms"],
            "moves": moves,
            "verdict": has_verdict(run),
            "short_verdict": has_verdict(short),
        }
    print(row, file=sys.stderr, flush=True)
    return row


def ordered_pairs(trials: pd.DataFrame) -> list[bool]:
    """Returns whether the forecast has the played order, for each pair of graphs whose times differ significantly."""
    found = []
    for _, own in trials.groupby("schedule"):
        played, forecast = (own.pivot(index="seed", columns="graph", values=name) for name in ("played", "forecast"))
        for one, other in itertools.combinations(GRAPHS, 2):
            if ttest_rel(played[one], played[other]).pvalue < 0.05:
                found.append((played[one] - played[other]).mean() * (forecast[one] - forecast[other]).mean() > 0)
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", choices=DATA)
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    given = parser.parse_args()
    trials = pd.DataFrame([trial(given.data, *one) for one in itertools.product(GRAPHS, SCHEDULES, given.seeds)])
    means = trials.groupby(["graph", "schedule"])[["forecast", "played"]].mean()
    ratios = means["forecast"] / means["played"]
    pairs = ordered_pairs(trials)
    summary = {
        "data": given.data,
        "settings": len(ratios),
        "within_15": ratios.between(0.85, 1.15).sum(),
        "lowest_ratio": ratios.min(),
        "highest_ratio": ratios.max(),
        "pairs": len(pairs),
        "right_pairs": sum(pairs),
        "lowest_floor_ratio": trials["floor_ratio"].min(),
        "highest_floor_ratio": trials["floor_ratio"].max(),
        "runs": len(trials),
        "with_verdict": trials["verdict"].sum(),
        "at_most_twice": (trials["verdict"] & ~trials["short_verdict"]).sum(),
        "fewest_moves": trials["moves"].min(),
        "most_moves": trials["moves"].max(),
    }
    print(pd.DataFrame([summary]).round(3).to_csv(index=False), end="")


if __name__ == "__main__":
    main()
