"""The line of an answer that says which game was played, and the section of the summary behind it."""

import json
import shutil

import networkx as nx
import numpy as np
import pandas as pd
import pytest

from nashgossip import Game, Gaussian, PlayerSpec, attach_alpha, generate, play
from nashgossip.games import Batch, Gossip, Privacy, Space, Variable
from nashgossip.runners import Rounds, Virtual, build_game, load_experiment, read_run, run_experiment, write_report
from nashgossip.runners.runs.leaks import leak_notes

from ..reports.answer.experiments import IMAGES, sites

SPACE = Space((Variable("x", "real", (6,)),))
PLAYERS, MOVES, SAMPLES, COPIES = 3, 2, 20, 4


class Noise:
    """Generates noise, but repeats private rows at the start of each message."""

    copies = 0

    def __init__(self, space=SPACE):
        self.space = space
        self.kept = np.zeros((0, *space["x"].shape))

    def learn(self, sources, rng):
        for source in sources:
            if source.own:
                self.kept = source.batch["x"][: self.copies]

    def generate(self, n, rng):
        rows = rng.normal(size=(n, *self.space["x"].shape))
        rows[: len(self.kept)] = self.kept[:n]
        return self.space.batch({"x": rows})

    def state(self):
        return {"kept": self.kept}

    def load(self, state):
        self.kept = np.array(state["kept"])


class SomeCopies(Noise):
    copies = COPIES


class OnlyCopies(Noise):
    copies = SAMPLES


def unchanged(context):
    return context.rows


def rows_of(player) -> Batch:
    return SPACE.batch({"x": np.random.default_rng(player).normal(size=(60, 6))})


def played(engine=None, *, first=None, self_weight=0.5, **settings):
    """Plays a ring whose players have these settings. Those in `first` apply to the first player alone."""
    graph = attach_alpha(nx.cycle_graph(PLAYERS), self_weight=self_weight)
    specs = {}
    for player in graph:
        arguments = {"model": Noise, "data": rows_of(player), "samples": SAMPLES} | settings
        specs[player] = PlayerSpec(**arguments | (first or {} if player == 0 else {}))
    return play(Game(graph, specs), engine or Rounds(), moves=MOVES, seed=0)


def line_of(result):
    (line,) = (line for line in str(result).splitlines() if line.startswith("game: "))
    return line.removeprefix("game: ")


@pytest.fixture(scope="module")
def default_run(tmp_path_factory):
    return run_experiment(IMAGES, ["model.personal.kind=null"], out=tmp_path_factory.mktemp("stages") / "run")


def test_default_game_is_described_in_the_summary_the_answer_and_the_report(default_run):
    assert default_run.summary["stages"] == {
        "releases": {"protected": 3},
        "senders": {"pass-on": 3},
        "moves_passed_on": 6,
        "moves_generated_instead": 0,
        "copies_withheld": 0,
        "messages_silenced": 0,
        "treatments": {"balanced": 3, "compact-32": 3},
    }
    assert line_of(default_run) == (
        "the generators learned from protected stand-ins; messages passed on rows of the training mixtures; "
        "balanced by class, rounded to 32 bits"
    )
    with open(str(write_report(default_run.path)), encoding="utf-8") as report:
        assert line_of(default_run) in report.read()
    assert not any("withheld" in note for note in generate(default_run, "0", rows=5).notes)


def test_run_without_the_section_prints_without_the_line(default_run, tmp_path):
    shutil.copytree(str(default_run.path), tmp_path / "run")
    file = tmp_path / "run" / "summary.json"
    summary = json.loads(file.read_text())
    del summary["stages"]
    file.write_text(json.dumps(summary))
    assert "\ngame: " not in str(read_run(tmp_path / "run"))


def test_own_generator_learns_from_real_rows_and_generates():
    assert line_of(played()) == "the generators learned from the real rows; messages were generated"


@pytest.mark.parametrize("engine", [Rounds, Virtual])
def test_withheld_copies_are_counted(engine):
    outcome = played(engine(), first={"model": SomeCopies})
    copies = outcome.summary()["stages"]["copies_withheld"]
    assert copies >= COPIES * (1 + outcome.players[0].moves)
    assert f"; {copies} copies of private rows withheld" in line_of(outcome)


@pytest.mark.slow
def test_ray_counts_as_rounds_does(tmp_path):
    settings = {"model.kind": SomeCopies, "model.players.1.sender": "pass-on", "play.measure": 0}
    on_rounds = run_experiment(IMAGES, settings, out=tmp_path / "rounds").summary["stages"]
    on_ray = run_experiment(IMAGES, settings | {"play.runner": "ray", "play.mode": "synchronous"}, out=tmp_path / "ray")
    assert on_rounds["copies_withheld"] > 0
    assert on_rounds["moves_passed_on"] > 0
    assert on_ray.summary["stages"] == on_rounds


def test_messages_of_only_copies_are_counted():
    outcome = played(first={"model": OnlyCopies})
    silenced = outcome.summary()["stages"]["messages_silenced"]
    assert silenced >= 1 + MOVES
    assert line_of(outcome).endswith(f"which left {silenced} messages empty and unsent")
    assert "no messages were sent" in line_of(played(model=OnlyCopies))


def test_generate_warns_that_a_stored_generator_can_produce_the_withheld_copies(tmp_path):
    settings = {"model.kind": SomeCopies, "play.measure": 0}
    run = run_experiment(IMAGES, settings, out=tmp_path / "run")
    assert "copies of private rows withheld" in line_of(run)
    assert any("can still produce them" in note for note in generate(run, "0", rows=5).notes)


@pytest.mark.parametrize(
    ("model", "can_protect"),
    [({"kind": Noise}, True), ({"family": "class-conditional-gaussian", "smoothing": 1.0}, False)],
)
def test_warning_of_a_likely_leak_names_the_protected_release_if_it_is_possible(model, can_protect):
    experiment = load_experiment(IMAGES, {"model": model, "data.train_rows": 30})
    (note,) = leak_notes(experiment, build_game(experiment))
    assert ("model.release=protected" in note) == can_protect


def test_public_rows_are_not_withheld():
    line = line_of(played(model=SomeCopies, release="public"))
    assert line == "the generators learned from the real rows, declared public; messages were generated"


def test_mixed_game_counts_the_players_of_each_kind():
    first = {"release": "protected", "sender": "pass-on", "gossip": Gossip(send=unchanged, receive=unchanged)}
    assert line_of(played(first=first)) == (
        "the generators learned from protected stand-ins (1 player) or the real rows (2 players); "
        "messages passed on rows of the training mixtures (1 player) or were generated (2 players); "
        "processed by gossip.send (1 player), processed by gossip.receive (1 player)"
    )


def test_player_without_rows_is_not_said_to_have_generated_in_its_idle_first_move():
    stages = played(sender="pass-on", first={"data": None}, self_weight={0: 0.0, 1: 0.5, 2: 0.5}).summary()["stages"]
    assert stages["releases"] == {"none": 1, "real": 2}
    assert stages["moves_passed_on"] == PLAYERS * (1 + MOVES) - 1
    assert stages["moves_generated_instead"] == 0


def test_moves_that_could_not_pass_rows_on_are_counted():
    wider = Space((*SPACE, Variable("y", "real")))

    class Wider(Noise):
        def generate(self, n, rng):
            return wider.batch({"x": rng.normal(size=(n, 6)), "y": rng.normal(size=n)})

        def complete(self, rows, rng):
            return self.generate(len(rows), rng).replace(dict(rows.arrays))

    rows = wider.batch({"x": rows_of(0)["x"], "y": np.arange(60.0)})
    outcome = played(sender="pass-on", first={"model": lambda: Wider(wider), "data": rows})
    assert line_of(outcome).endswith(
        f"(generated in {MOVES} of {PLAYERS * (1 + MOVES)} moves); real rows replaced by generated ones"
    )


@pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")
def test_arrays_that_are_passed_on_under_a_budget_are_said_to_be_shifted():
    budget = {"privacy": Privacy(8.0, seed=0), "bounds": {"x": [-4, 4]}}
    assert line_of(played(**budget, sender="pass-on")) == (
        "the generators learned from stand-ins under a privacy budget; "
        "messages passed on rows of the training mixtures; shifted to the class means"
    )
    assert "shifted" not in line_of(played(**budget))


def test_declared_rules_and_verifiers_are_named(tmp_path):
    columns = {name: {"kind": "real", "bounds": [-9, 9], "decimals": 3} for name in "uv"}
    settings = {
        "data.schema": {"columns": columns, "rules": ["u <= v"]},
        "model.sender": "pass-on",
        "verifier.kind": "near",
    }
    experiment = sites(tmp_path, ["a", "a", "b", "b"] * 20, ["a", "b"] * 5)
    for name in ("sites.csv", "test.csv"):
        table = pd.read_csv(tmp_path / name)
        table[["u", "v"]] = np.sort(table[["u", "v"]], axis=1).round(3)
        table.to_csv(tmp_path / name, index=False)
    line = line_of(run_experiment(experiment, settings, out=tmp_path / "run"))
    assert "made to keep the declared rules" in line
    assert line.endswith("checked by verifiers")


@pytest.mark.slow
def test_network_with_dp_sgd_is_said_to_have_seen_the_real_rows(tmp_path):
    pytest.importorskip("opacus")
    model = {"kind": "hvae", "options": {"latents": {"z": 2}, "steps": 1}}
    settings = {"model": model, "data.options.binarize": 0.5, "privacy.epsilon": 8, "play.measure": 0}
    run = run_experiment(IMAGES, settings, out=tmp_path / "run")
    assert line_of(run).startswith("the generators learned from the real rows under a privacy budget;")


@pytest.mark.parametrize("exchange", [None, "d-psgd"])
def test_exponential_families_and_baselines_have_no_such_line(exchange):
    outcome = played(model=None, family=Gaussian((6,)), exchange=exchange)
    assert "stages" not in outcome.summary()
    assert "\ngame: " not in str(outcome)
