"""With `privacy.secret`, a run draws one release for each player, stores it before play, and never draws another."""

import json
import shutil
import signal
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import yaml
from typer.testing import CliRunner

from nashgossip.agents.releases.secret import releases_of
from nashgossip.games import privacy
from nashgossip.games.privacy import PrivacyError
from nashgossip.games.releases.secret_noise import SecretGenerator
from nashgossip.runners import build_game, load_experiment, read_run
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.runs.creation import new_run
from nashgossip.runners.runs.run import Run
from nashgossip.runners.runs.session import Session
from nashgossip.runners.runs.trained.stored_models import _newest_states
from nashgossip.runners.storage.releases import RELEASES
from nashgossip.runners.storage.tree_files import read_tree

from ...summaries import answer_here
from ...trees import frozen
from ..cli.pictures import no_layout as no_layout
from ..cli.pictures import no_pictures as no_pictures

PLAYERS = 3
MODELS = {
    "family": ["model={family: product, smoothing: 1.0}", "privacy.clip=5"],
    "trees": ["model={kind: trees}"],
}
EXPERIMENT = {
    "topology": {"generator": "complete", "arguments": {"n": PLAYERS}},
    "data": {
        "source": "table",
        "file": "table.csv",
        "schema": {"columns": {name: {"kind": "categorical", "categories": ["a", "b", "c"]} for name in "xy"}},
    },
    "model": {"family": "product", "smoothing": 1.0},
    "privacy": {"epsilon": 1.0, "secret": True},
    "play": {"moves": 2, "samples": 30, "measure": 30},
}
each_model = pytest.mark.parametrize("model", MODELS.values(), ids=MODELS)


@pytest.fixture(autouse=True)
def draws(tmp_path, monkeypatch):
    """Writes the experiment, and returns a list that gets an entry whenever a mechanism asks for secret noise."""
    monkeypatch.chdir(tmp_path)
    pd.DataFrame(np.random.default_rng(0).choice(["a", "b", "c"], (300, 2)), columns=["x", "y"]).to_csv(
        "table.csv", index=False
    )
    Path("plan.yaml").write_text(yaml.safe_dump(EXPERIMENT))
    made = []
    monkeypatch.setattr(privacy, "SecretGenerator", lambda: made.append(1) or SecretGenerator())
    return made


def command(*words, settings=(), status=0):
    result = CliRunner().invoke(app, [*words, *(f"--set={setting}" for setting in settings)])
    assert result.exit_code == status, result.output
    return " ".join(result.output.split())


def stored(folder):
    return frozen([one["release"] for one in read_tree(Path(folder, RELEASES))["players"].values()])


def releases(game):
    return frozen(list(releases_of(game).values()))


def test_two_runs_with_one_seed_have_other_noise_and_no_caveat_about_the_seed():
    for out in ("first", "second"):
        command("run", "plan.yaml", "--out", out)
    assert all(a != b for a, b in zip(stored("first"), stored("second"), strict=True))
    assert read_run("first").summary["privacy"]["not_covered"] == []
    assert {spec.privacy.seed for spec in build_game(read_run("first").experiment).specs.values()} == {None}
    assert "No privacy guarantee holds" in command(
        "run", "plan.yaml", "--out", "seeded", settings=["privacy.secret=false"]
    )
    assert not Path("seeded", RELEASES).exists()


@pytest.mark.slow
def test_ray_draws_the_releases_in_tasks_and_plays_with_the_stored_ones(draws, monkeypatch):
    monkeypatch.setattr("nashgossip.runners.engines.cluster.driver.releases._SERIAL_S", 0)
    on_ray = ["play.runner=ray", "play.mode=synchronous", f"cluster.players_per_actor={PLAYERS}"]
    command("run", "plan.yaml", "--out", "run", settings=[*MODELS["trees"], *on_ray])
    assert not draws
    states = _newest_states(Path("run/checkpoints"))
    assert frozen([states[k]["release"]["released"] for k in range(PLAYERS)]) == stored("run")


@pytest.mark.slow
def test_the_warnings_of_a_release_in_a_task_reach_the_user(monkeypatch):
    monkeypatch.setattr("nashgossip.runners.engines.cluster.driver.releases._SERIAL_S", 0)
    data = {"source": (np.random.default_rng(0).normal(0, 5, (600, 4)), np.arange(600) % 2)}
    settings = {"play.runner": "ray", "model.options.bounds": {"x": [-1, 1]}}
    ready = prepare(load_experiment(EXPERIMENT | {"data": data, "model": {"kind": "low-rank-mixture"}}, settings))
    with pytest.warns(privacy.PrivacyWarning, match="were clipped"):
        ready.engine._draw_releases(ready.game)


@pytest.mark.slow
def test_the_theory_uses_the_release_that_the_players_use():
    command("run", "plan.yaml", "--out", "run", settings=["alpha.self_weight=1"])
    command("resume", "run", "--moves", "4")
    errors = read_run("run").column("error_rms")
    np.testing.assert_allclose(errors, np.zeros(5), atol=1e-12)


@pytest.mark.slow
@each_model
def test_later_commands_draw_no_release(model, draws):
    command("run", "plan.yaml", "--out", "run", settings=[*model, "audit.batches=2"])
    first = stored("run")
    command("resume", "run", "--moves", "3")
    Path("run/summary.json").unlink()
    command("conclude", "run")
    command("report", "run")
    command("audit", "run", "--shadows", "0")
    command("generate", "run", "--out", "models.csv", "--rows", "20")
    shutil.rmtree("run/models")
    command("generate", "run", "--out", "checkpoint.csv", "--rows", "20")
    assert len(draws) == PLAYERS
    assert stored("run") == first == releases(build_game(read_run("run").experiment))


@pytest.mark.slow_after(1)
@each_model
def test_a_run_that_ends_before_its_first_record_is_kept_and_resumes_with_its_release(model, draws, monkeypatch):
    def interrupt(*arguments):
        assert len(stored("run")) == PLAYERS
        raise KeyboardInterrupt

    with monkeypatch.context() as patched:
        patched.setattr(Session, "_record", interrupt)
        shown = command("run", "plan.yaml", "--out", "run", settings=model, status=130)
    assert "a new run would spend ε again, so resume with: nashgossip resume run" in shown
    shutil.copytree("run", "copy")
    for folder in ("run", "copy"):
        assert "starts from the beginning" in command("resume", folder)
    assert len(draws) == PLAYERS
    assert Path("run/players.json").read_text("utf-8") == Path("copy/players.json").read_text("utf-8")


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "settings",
    [
        ["changes={kind: membership, events: [[1, 0, leave], [2, 0, join]]}", "play.runner=virtual", "play.moves=4"],
        ["changes.kind=random-matching", "play.runner=virtual", "topology.arguments.n=4"],
        ["play.exchange=fedavg"],
    ],
    ids=["rejoining", "pilot", "parameters"],
)
def test_other_ways_to_play_draw_one_release_each(settings, draws):
    command("run", "plan.yaml", "--out", "run", settings=settings)
    assert len(draws) == len(stored("run")) == len(read_run("run").players)


@pytest.mark.slow_after(1)
@each_model
def test_players_that_read_their_own_rows_draw_once(model, draws):
    ready = prepare(load_experiment("plan.yaml", [*model, "data.where=players", "play.runner=ray"]), answer_here)
    with new_run(ready, "run") as run:
        again = prepare(run.experiment, answer_here).game
    assert len(draws) == PLAYERS
    assert releases(ready.game) == releases(again) == stored("run")
    for player, spec in ready.game.specs.items():
        assert frozen(spec.summary.statistics) == frozen(again.specs[player].summary.statistics)


@pytest.mark.slow
def test_a_release_that_is_lost_is_not_drawn_again(draws):
    command("run", "plan.yaml", "--out", "run")
    file, plan = Path("run", RELEASES), Path("run/experiment.yaml")
    content, text = file.read_bytes(), plan.read_text("utf-8")
    resume = ("resume", "run", "--moves", "3")
    plan.write_text(text.replace("epsilon: 1.0", "epsilon: 0.5"), "utf-8")
    assert "has no release of player 0 for its budget and its 80 rows" in command(*resume, status=2)
    plan.write_text(text, "utf-8")
    file.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))
    assert f"{RELEASES} is damaged" in command(*resume, status=2)
    file.unlink()
    assert "is missing, and a release with secret noise cannot be drawn again" in command(*resume, status=2)
    assert len(draws) == PLAYERS
    assert json.loads(Path("run/summary.json").read_text("utf-8"))["privacy"]["epsilon_max"] == 1.0
    with pytest.raises(PrivacyError, match="its experiment was prepared with new releases"):
        Session(prepare(load_experiment("plan.yaml")), Run.existing("run"), None).restore(changed=None)


def test_a_run_at_a_url_uploads_its_releases_before_play(tmp_path):
    ready = prepare(load_experiment("plan.yaml"))
    with new_run(ready, f"memory://{tmp_path.name}/run") as run:
        assert (run.path / RELEASES).is_file()
    run.path.fs.rm(run.path.path, recursive=True)


@pytest.mark.parametrize("saves", [True, False])
def test_dp_sgd_resumes_only_if_no_step_is_repeated(monkeypatch, saves):
    play_until = Session._play_until

    def stop(*arguments):
        if saves:
            signal.raise_signal(signal.SIGINT)
        play_until(*arguments)
        raise KeyboardInterrupt

    def interrupt(*arguments, **options):
        raise KeyboardInterrupt

    model = "model={kind: dependency-network, options: {networks: {hidden: 4}, sweeps: 0, batch: 20, steps: 1}}"
    with monkeypatch.context() as patch:
        patch.setattr(Session, "_play_until", stop)
        command("run", "plan.yaml", "--out", "run", settings=[model, "play.measure=0", "play.moves=3"], status=130)
    if saves:
        with monkeypatch.context() as patch:  # An attempt that fails before its first move costs nothing.
            patch.setattr("nashgossip.runners.runs.session.introduce", interrupt)
            command("resume", "run", status=130)
        command("resume", "run")
        assert read_run("run").summary["privacy"]["not_covered"] == []
    assert "would exceed ε" in command("resume", "run", "--moves", "4", status=2)


def test_what_would_release_several_times_is_refused(draws):
    assert "a privacy budget would not cover" in command("topology", "plan.yaml", "--optimise", status=2)
    assert not draws
    assert "'fleet'" in command("run", "private", "--runner", "fleet", settings=["privacy.secret=true"], status=2)
