"""Which first messages a run keeps, and what an audit makes of them."""

import shutil
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

from nashgossip.games import Game
from nashgossip.runners import audit_run, build_game, load_experiment, play, read_run
from nashgossip.runners.cli.main import app
from nashgossip.runners.engines.published import PublishedBatches
from nashgossip.runners.runs import leaks

from ..cli.pictures import no_pictures as no_pictures

SETTINGS = [
    "topology.generator=ring",
    "model.family=class-conditional-gaussian",
    "model.smoothing=1",
    "play.samples=20",
    "play.measure=0",
    "play.baseline=false",
]
MESSAGE_BYTES = 20 * (8 + 4)  # A row has a real number and a class.


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_sites(sizes):
    sites = np.repeat([f"s{k:03}" for k in range(len(sizes))], sizes)
    classes = np.arange(len(sites)) % 2
    values = np.random.default_rng(0).normal(classes).round(3)
    pd.DataFrame({"site": sites, "a": values, "y": np.take(["n", "p"], classes)}).to_csv("t.csv", index=False)


def call(command):
    result = CliRunner().invoke(app, command.split())
    assert result.exit_code == 0, result.output
    return " ".join(result.stderr.split())


def run_sites(sizes):
    write_sites(sizes)
    return call(f"run t.csv --label y --player site --runner rounds --moves 1 --out R --set {' --set '.join(SETTINGS)}")


def game_of(sizes):
    write_sites(sizes)
    data = {"source": "table", "file": "t.csv", "label": "y", "player": "site", "holdout": 0.25}
    return build_game(load_experiment({"topology": {"arguments": {"n": len(sizes)}}, "data": data}, SETTINGS))


def kept_senders(game):
    warnings = []
    archive = leaks.first_messages(game, warnings.append)
    play(game, moves=2, on_delivery=archive)
    assert {one.sequence for one in archive.batches} == {0}
    return [one.sender for one in archive.batches], warnings


def test_messages_within_the_limit_are_all_kept(monkeypatch):
    monkeypatch.setattr(leaks, "_MOST_BYTES", 4 * MESSAGE_BYTES)
    assert kept_senders(game_of([40, 20, 80, 60])) == ([0, 1, 2, 3], [])


@pytest.mark.parametrize(("limit", "senders"), [(2 * MESSAGE_BYTES, [0, 3]), (1, [0])])
def test_beyond_the_limit_the_smallest_testable_players_are_kept(limit, senders, monkeypatch):
    monkeypatch.setattr(leaks, "_MOST_BYTES", limit)
    game = game_of([40, 20, 80, 60])
    untestable = replace(game.specs[1], holdout=None, holdout_with_gaps=())
    found, (warning,) = kept_senders(Game(game.graph, {**game.specs, 1: untestable}))
    assert found == senders
    assert f"{len(senders)} of 4 players" in warning


@pytest.mark.slow
def test_all_of_many_sites_are_audited():
    assert "audit.stride" not in run_sites([4] * 158 + [15] * 40 + [60] * 3)
    audit = audit_run("R", shadows=8)
    assert len(audit.players) == 43
    assert audit.shadows == 8


@pytest.mark.slow
def test_a_limited_run_says_so_and_plays_shadow_games_of_the_kept_players(monkeypatch):
    monkeypatch.setattr(leaks, "_MOST_BYTES", 2 * MESSAGE_BYTES)
    assert "only 2 of 4 players" in run_sites([80, 60, 60, 100])
    monkeypatch.setattr(leaks, "_MOST_BYTES", 1)  # Another version may have another limit.
    audit = audit_run("R", shadows=8)
    assert audit.shadows == 8
    assert [finding.player for finding in audit.players if finding.attacks["likelihood-ratio"]] == ["s001", "s002"]
    assert set(audit.untested) == {"s000", "s003"}
    assert any("2 of 4 players" in note for note in audit.notes)


@pytest.mark.slow
def test_an_audit_says_when_it_attacks_later_messages_instead():
    run_sites([80, 60, 60, 100])
    assert not any("later ones were attacked" in note for note in audit_run("R").notes)
    run = read_run("R")
    game = build_game(run.experiment)
    archive = PublishedBatches.of(game, 1)
    play(game, moves=2, on_delivery=archive)
    shutil.rmtree("R/published")
    archive.save(run.folder)
    assert any("4 players" in note and "later ones were attacked" in note for note in audit_run("R").notes)
