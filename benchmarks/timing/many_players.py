"""Plays many small torch players on Ray, kills one of the two actors halfway, and prints the cost of the whole run.

    python -m benchmarks.timing.many_players [--players 1000] [--rounds 20]

`small_vae.py` describes the work. The run saves checkpoints at the default interval. After the kill, both actors return
to the newest one. The script fails unless that happens and every player makes all its moves.
"""

import argparse
import contextlib
import json
import sys
import tempfile
from pathlib import Path

import psutil

from nashgossip.runners import Run

from .small_vae import ENGINES, cost_of, play


def events(run: Path, journal: str, name: str) -> list[dict]:
    """Returns the events of one name in a journal of the run."""
    entries = map(json.loads, (run / "logs" / f"{journal}.jsonl").read_text().splitlines())
    return [entry for entry in entries if entry["event"] == name]


def recorded_rounds(run: Path) -> float:
    """Returns the round of the newest record, or 0 while there is none to read."""
    with contextlib.suppress(OSError, ValueError):
        return Run.existing(run).frame("run")["time"].max()
    return 0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--players", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=20)
    asked = parser.parse_args()
    killed_at = []

    def kill_halfway() -> None:
        if not killed_at and (played := recorded_rounds(run)) >= asked.rounds // 2:
            descendants = {child.pid: child for child in psutil.Process().children(recursive=True)}
            descendants[events(run, "actor-00000", "begun")[0]["process"]].kill()
            killed_at.append(played)

    with tempfile.TemporaryDirectory() as folder:
        run = Path(folder, "run")
        settings = ENGINES["ray"] | {"cluster.on_failure": "restart"}
        cost = cost_of(lambda: play(asked.players, asked.rounds, str(run), settings), kill_halfway)
        rollbacks = events(run, "laboratory", "taken back")
        moves = Run.existing(run).summary["moves"]
    if not rollbacks or moves != asked.players * asked.rounds:
        sys.exit(f"the run had {len(rollbacks)} rollbacks and {moves} moves")
    recovery = f"killed after round {killed_at[0]:g}, continued from round {rollbacks[0]['checkpoint']}"
    print(f"{asked.players:,} players, {asked.rounds} rounds: {cost}; {recovery}")


if __name__ == "__main__":
    main()
