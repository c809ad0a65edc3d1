"""Mutation testing: plants one fault at a time in a copy of the package, and runs the tests of the changed file.

    python tests/tools/faults.py          # all faults
    python tests/tools/faults.py 3 17     # faults by number

The tests must pass without a fault. Each pattern must occur exactly once in its file, which
tests/repository/test_faults.py checks; update `FAULTS` when you change or move such a line.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

FAULTS = {
    ("topology/matrices.py", "topology/test_influence.py topology/test_spectrum.py"): [
        ("(edges.listener != edges.speaker) & (edges.alpha > 0)", "edges.alpha > 0"),
        ("if len(block) > 1]", "if len(block) > 2]"),
    ],
    ("topology/schemes.py", "topology"): [("weight_of(max(len(H.pred[i])", "weight_of(min(len(H.pred[i])")],
    ("topology/graph.py", "topology"): [
        ("reached = edges.self_weights > 0", "reached = edges.self_weights >= 0"),
        ("heard * ((1 - kept) /", "heard * (kept /"),
    ],
    ("games/theory/equilibrium.py", "games/theory/test_equilibrium.py agents/exchange/rows/test_listening.py"): [
        ("np.eye(len(anchored)) - self.listening", "np.eye(len(anchored)) - self.listening.T"),
        ("response += self._anchored", "response -= self._anchored"),
        ("kl(self.best_response(mu), mu)", "kl(mu, self.best_response(mu))"),
        ("regrets(game, state).max()", "regrets(game, state).mean()"),
        ("noise * np.outer(own, own)", "noise * own"),
    ],
    ("games/theory/covariance.py", "games/theory/test_prediction.py games/theory/test_schedule.py"): [
        ("np.diag(w**2 @ noise) if fresh", "np.diag(w @ noise) if fresh"),
        ("eta[:, None] * heard * eta", "eta[:, None] * heard"),
        ("heard, 2 * (w * heard).sum(axis=1)", "heard, (w * heard).sum(axis=1)"),
        ("heard * (1 + eta) / eta", "heard * (1 + eta)"),
    ],
    ("games/theory/schedule.py", "games/theory/test_schedule.py games/theory/test_prediction.py"): [
        ("np.exp(-delay * roots)", "np.exp(delay * roots)"),
        ("np.zeros(lag - 1)", "np.zeros(lag)"),
    ],
    ("agents/models/exponential_family.py", "agents/models/test_exponential.py"): [
        ("(1.0 - eta) * self._mean + eta * response", "eta * self._mean + (1.0 - eta) * response"),
        ("/ (own_rows + self.smoothing)", "/ (own_rows + self.smoothing + 1)"),
    ],
    ("agents/models/sampling.py", "agents/models/test_allocation.py"): [
        ("np.minimum(np.cumsum(shares), 1.0) * n", "np.floor(np.minimum(np.cumsum(shares), 1.0) * n)"),
    ],
    ("agents/streams.py", "agents/test_player.py"): [
        ("seed, player, PURPOSES.index(purpose)", "seed, 0, PURPOSES.index(purpose)"),
    ],
    ("agents/exchange/rows/best_response.py", "agents/test_player.py"): [
        ('rng = player.streams["generate"]', 'rng = player.streams["measure"]'),
    ],
    (
        "agents/exchange/rows/mixture.py",
        "agents/test_player.py agents/test_memory.py agents/exchange/rows/test_listening.py",
    ): [
        ("(batch, weight / total, is_own)", "(batch, weight, is_own)"),
        ("alpha_ij * (len(message.batch) / rows)", "alpha_ij"),
        ("0 if drawn.shared else index + 1", "0"),
    ],
    ("agents/mailbox.py", "agents/test_mailbox.py agents/test_player.py agents/test_memory.py"): [
        ("move - newest.arrived", "move + 1 - newest.arrived"),
        ("np.partition(keys, budget - 1)[budget - 1]", "np.partition(keys, budget)[budget]"),
    ],
    ("agents/sender.py", "agents/test_player.py agents/test_memory.py"): [
        ("for listener in listeners:", "for listener in listeners[:-1] or listeners:"),
    ],
    (
        "runners/engines/local/world.py",
        "runners/engines/local/test_virtual.py runners/engines/local/test_asynchrony.py",
    ): [
        ("takes /= speeds", "takes *= speeds"),
    ],
    (
        "runners/engines/local/transport.py",
        "runners/engines/local/test_virtual.py runners/engines/local/test_asynchrony.py "
        "runners/engines/local/test_batched_delivery.py",
    ): [
        ("rng.random() < link.loss", "rng.random() > link.loss"),
        ("+ path.fixed + left) / unit", "+ path.fixed + left)"),
    ],
    ("runners/engines/local/waiting.py", "runners/engines/local/test_waiting.py"): [
        ("all(round_ > last for", "all(round_ >= last for"),
        ("self._pending += round_ == self.awaited", "self._pending += 0"),
    ],
    ("runners/engines/local/shared_links.py", "runners/engines/local/test_shared_links.py"): [
        ("0.0) * len(active) / self.rate", "0.0) / self.rate"),
    ],
    ("runners/engines/local/loop.py", "runners/engines/local/test_rounds.py"): [
        ("last = simulation.time >= self.moves or", "last = simulation.time >= self.moves - 1 or"),
    ],
}
"""Maps a source file and its tests to pairs of correct code and the faulty code that replaces it."""


def main() -> None:
    """Prints for each fault the first test that fails."""
    faults = [(*place, *change) for place, changes in FAULTS.items() for change in changes]
    numbers = [int(number) for number in sys.argv[1:]] or range(len(faults))
    found = 0
    with tempfile.TemporaryDirectory() as folder:
        package = Path(folder) / "nashgossip"
        shutil.copytree(ROOT / "runners" / "top", package)
        for room in ("agents", "games", "runners", "topology"):
            shutil.copytree(ROOT / room, package / room)
        for number in numbers:
            file, tests, right, wrong = faults[number]
            text = (ROOT / file).read_text("utf-8")
            if text.count(right) != 1:
                sys.exit(f"fault {number}: expected {right!r} once in {file}; update FAULTS")
            (package / file).write_text(text.replace(right, wrong), "utf-8")
            failed = first_failure(tests.split(), folder)
            shutil.copy2(ROOT / file, package / file)
            found += failed is not None
            print(f"{number:2} {file}: {wrong}\n   {failed or 'NOT FOUND'}", flush=True)
    print(f"{found} of {len(numbers)} found")


def first_failure(tests: list[str], path: str) -> str | None:
    """The first of these tests that fails with the package in `path`; None if all pass."""
    command = [sys.executable, "-m", "pytest", "-xq", "--tb=no", "--timeout=120", "-m", "not exhaustive", *tests]
    environment = {**os.environ, "PYTHONPATH": path}
    done = subprocess.run(command, cwd=ROOT / "tests", env=environment, capture_output=True, text=True, check=False)
    if done.returncode > 1:
        sys.exit(done.stdout + done.stderr)
    return re.findall(r"^(?:FAILED|ERROR) (\S+)", done.stdout, re.MULTILINE)[0] if done.returncode else None


if __name__ == "__main__":
    main()
