"""A run is resumed, concluded and audited only on the rows whose hash it has stored."""

import json
from dataclasses import replace

import numpy as np
import pytest
import yaml

from nashgossip import load_experiment, run_experiment
from nashgossip.games import Privacy
from nashgossip.runners import build_game
from nashgossip.runners.runs.provenance import rows_hash

from ...releases.test_stored import digest, invoke
from ..cli.pictures import no_layout as no_layout
from ..cli.pictures import no_pictures as no_pictures

SMALL = ["topology.arguments={n: 3}", "play.moves=2", "play.samples=10"]


@pytest.mark.parametrize("command", [["resume", "--moves", 4], ["conclude"], ["audit", "--shadows", 0]])
def test_a_run_with_other_rows_is_refused_and_stays_unchanged(command, tmp_path):
    run = run_experiment("ring", [*SMALL, "audit.batches=2"], out=tmp_path / "run", progress=False).path
    file = run / "experiment.yaml"
    text = file.read_text("utf-8")
    content = yaml.safe_load(text)
    content["data"]["spread"] = 2.0
    file.write_text(yaml.safe_dump(content), "utf-8")
    before = digest(run)
    code, said = invoke(command[0], run, *command[1:])
    assert (code, "other private or held-out rows" in said) == (2, True), said
    assert digest(run) == before
    file.write_text(text, "utf-8")
    assert invoke(command[0], run, *command[1:])[0] == 0


def test_the_report_omits_the_hash(tmp_path):
    run = run_experiment("ring", SMALL, out=tmp_path / "run", progress=False).path
    stored = json.loads((run / "about.json").read_text("utf-8"))["rows_hash"]
    assert invoke("report", run)[0] == 0
    assert stored not in (run / "report.html").read_text("utf-8")


def hash_with(change, *, part="data", **keys):
    """Returns the hash of a game in which the first player's rows are changed."""
    game = build_game(load_experiment("ring", SMALL))
    spec = game.specs[0]
    rows = spec.parts[0]
    exact = rows["x"].astype(np.float32).astype(np.float64)
    changed = {"data": rows, part: rows.space.batch({"x": change(exact)})}
    return rows_hash(replace(game, specs={**game.specs, 0: replace(spec, **changed, **keys)}))


@pytest.mark.parametrize("part", ["data", "holdout"])
def test_the_hash_depends_on_the_values_and_the_order_of_rows(part):
    changes = [np.copy, np.flipud, lambda x: x[1:], lambda x: x + 1e-3]
    assert len({hash_with(change, part=part) for change in changes}) == len(changes)


def test_rounding_counts_only_if_it_changes_the_privacy_noise():
    def rounded(x):
        return x * (1 + 1e-15)

    assert hash_with(rounded) == hash_with(np.copy)
    budget = Privacy(1.0, clip=3.0, seed=0)
    assert hash_with(rounded, privacy=budget) != hash_with(np.copy, privacy=budget)
