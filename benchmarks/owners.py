"""Compares three ways to choose the few players that get real data: by theory, by number of receivers, and at random.

    python benchmarks/owners.py                      # the dependency graph of 34,000 Debian projects; 5 minutes
    python benchmarks/owners.py --million            # a million players with four senders each, chosen by popularity

A project learns from the projects that it depends on, or from its own output if it has no dependencies. All players
start from the true distribution, which consists of fair bits. The script prints the fraction of the variance that is
retained after 200 rounds, and `--picture FILE` also plots it. The graph is read from the local index of `apt-cache`.
"""

import argparse
import re
import subprocess
import time
from typing import Any

import numpy as np
from scipy import sparse as sp

from nashgossip.games import Bernoulli, FleetGame
from nashgossip.games.theory import best_owners
from nashgossip.runners.engines.fleet.simulation import fleet
from nashgossip.runners.evaluation.pictures import COLOURS, MARKS, new_picture, round_ticks

SHARES = (0.001, 0.003, 0.01, 0.03, 0.1)
WEIGHT, ROWS, ROUNDS = 0.3, 20, 200


def projects() -> Any:
    """Returns the dependency matrix of Debian's source packages, `[N, N]`, with a row for each dependent package."""
    index = subprocess.run(["apt-cache", "dumpavail"], capture_output=True, text=True, check=True).stdout
    source, needs = dict[str, str](), dict[str, set[str]]()
    for entry in index.split("\n\n"):
        fields = dict(re.findall(r"^([A-Za-z-]+): (.*)$", entry, re.MULTILINE))
        if "Package" in fields:
            name = fields.get("Source", fields["Package"]).split()[0]
            source[fields["Package"]] = name
            asked = f"{fields.get('Depends', '')}, {fields.get('Pre-Depends', '')}"
            needs.setdefault(name, set()).update(re.findall(r"(?:^|, )([a-z0-9.+-]+)", asked))
    number = {name: k for k, name in enumerate(sorted(needs))}
    pairs = {(number[name], number[source[one]]) for name in needs for one in needs[name] if one in source}
    return _matrix(np.array(sorted(pair for pair in pairs if pair[0] != pair[1])), len(number))


def followers(n: int, rng: np.random.Generator) -> Any:
    """Returns a graph in which each player samples four senders, the k-th with probability proportional to 1 / √k."""
    heard = np.minimum((n * rng.random((n, 4)) ** 2).astype(np.int64), n - 1)
    pairs = np.stack([np.repeat(np.arange(n), 4), heard.ravel()], axis=1)
    return _matrix(np.unique(pairs[pairs[:, 0] != pairs[:, 1]], axis=0), n)


def _matrix(pairs: Any, n: int) -> Any:
    return sp.coo_array((np.ones(len(pairs)), tuple(pairs.T)), shape=(n, n)).tocsr()


def kept(listening: Any, owners: Any, statistics: int) -> tuple[float, float]:
    """Returns the fraction of the variance retained, averaged over players, and its standard error over bits."""
    own = np.zeros(listening.shape[0])
    own[owners] = WEIGHT
    w = sp.csr_array(sp.diags_array(1 - own) @ listening).astype(np.float32)
    half = np.full((len(own), statistics), 0.5)
    game = FleetGame(Bernoulli((statistics,)), w, own, half, half, samples=ROWS, anchored=False)
    *_, last = fleet(game, seed=1, moves=ROUNDS, every=ROUNDS)
    mean = np.asarray(last.mean_parameters, np.float64)
    each = (4 * mean * (1 - mean)).mean(axis=0)
    return float(each.mean()), float(each.std(ddof=1) / np.sqrt(statistics))


def main() -> None:
    """Prints a line for each fraction of players with real data."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--million", action="store_true", help="a synthetic network of a million players, 1 %% owners")
    parser.add_argument("--statistics", type=int, help="bits per row; each bit is an independent replicate")
    parser.add_argument("--picture", help="file for a plot of the table")
    asked = parser.parse_args()
    rng = np.random.default_rng(0)
    heard = followers(1_000_000, rng) if asked.million else projects()
    degree = np.asarray(heard.sum(axis=1)).ravel()
    listening = sp.csr_array(sp.diags_array(1 / np.maximum(degree, 1)) @ heard + sp.diags_array((degree == 0) * 1.0))
    n, statistics = len(degree), asked.statistics or (4 if asked.million else 32)
    listeners = np.asarray(heard.sum(axis=0)).ravel()
    print(f"{n:,} players with {heard.nnz:,} edges; fraction of the variance retained after {ROUNDS} rounds")
    print("without real data: {:.3f} ± {:.3f}".format(*kept(listening, np.array([], np.int64), statistics)))
    print(f"{'owners':>8s}{'by theory':>18s}{'most receivers':>18s}{'at random':>18s}{'seconds':>9s}")
    table = []
    for share in (0.01,) if asked.million else SHARES:
        began, count = time.perf_counter(), round(share * n)
        chosen = (
            best_owners(listening, count, weight=WEIGHT),
            np.argsort(-listeners, kind="stable")[:count],
            rng.choice(n, count, replace=False),
        )
        table.append([kept(listening, owners, statistics) for owners in chosen])
        cells = "".join(f"{f'{mean:.3f} ± {error:.3f}':>18s}" for mean, error in table[-1])
        print(f"{100 * share:7g}%{cells}{time.perf_counter() - began:9.0f}", flush=True)
    if asked.picture:
        figure, (panel,) = new_picture(5.6, 3.8)
        for k, name in enumerate(("best by theory", "most receivers", "at random")):
            means, errors = np.array([row[k] for row in table]).T
            style = {"color": COLOURS[k], "marker": MARKS[k], "markersize": 5, "capsize": 3}
            panel.errorbar(100 * np.array(SHARES), means, yerr=errors, label=name, **style)
        panel.set(xscale="log", xlabel="players with real data (%)", ylabel="fraction of the variance retained")
        round_ticks(panel.xaxis)
        panel.legend(fontsize=8, title="choice of these players", title_fontsize=8)
        figure.supxlabel("error bars: ± 1 standard error over independent bits", fontsize=8, color="0.35")
        figure.savefig(asked.picture, dpi=150)


if __name__ == "__main__":
    main()
