"""A run converges only if each player generates its training mixture, and says what it has reached."""

import re

import networkx as nx
import numpy as np
import pandas as pd
import pytest
import torch

import nashgossip as ng
from nashgossip.agents.metrics.nash import check
from nashgossip.agents.metrics.results import Difference, NashCheck
from nashgossip.agents.models.neural import RowLosses, TorchModel
from nashgossip.games import ModelTags
from nashgossip.runners.convergence.diagnosis.nash_condition import _verdict

QUICK = {"runner": "rounds", "moves": 10, "samples": 300, "measure": 0, "baseline": False}


class Bootstrap:
    def fit(self, frame):
        self.frame = frame

    def sample(self, n):
        return self.frame.sample(n, replace=True).reset_index(drop=True)


class WrongDose(Bootstrap):
    def sample(self, n):
        return super().sample(n).assign(dose=np.linspace(3, 5, n))


class Noise:
    """Learns the class shares, and generates uniform noise in place of images."""

    model_tags = ModelTags(label=True, refits=True, few_exchanges=True)

    def __init__(self, space):
        self.space, self.shares = space, np.full(3, 1 / 3)

    def learn(self, sources, rng):
        self.shares = sum(s.weight * np.bincount(s.batch["kind"], minlength=3) / len(s.batch) for s in sources)

    def generate(self, n, rng):
        return self.space.batch(
            {"x": rng.random((n, 3, 3)), "kind": rng.choice(3, n, p=self.shares / self.shares.sum())}
        )

    def state(self):
        return {"shares": self.shares.copy()}

    def load(self, state):
        self.shares = np.array(state["shares"])


class Narrow(TorchModel):
    """Learns the mean at once, and the width hardly."""

    def __init__(self, space):
        start = {"mean": torch.zeros(2), "width": torch.zeros(())}
        super().__init__(space, lambda: torch.nn.ParameterDict(start), steps=5, warmup=30, rate=0.2)

    def loss(self, rows):
        return (rows["x"] - self.network["mean"]).square().sum(1) + 1e-3 * (self.network["width"] - 1).square()

    def losses(self, minibatch, stream):
        yield RowLosses(self.loss, {"x": torch.cat([part.rows["x"] for part in minibatch])})

    def draw(self, n, stream):
        return {"x": self.network["mean"] + 0.01 * torch.randn(n, 2, generator=stream)}


@pytest.fixture(autouse=True)
def _somewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def patients(gaps=0.0):
    rng = np.random.default_rng(0)
    site = np.arange(900) % 3
    kind = np.where(rng.random(900) < 0.9, site, rng.integers(3, size=900))
    table = pd.DataFrame({"site": np.take(list("abc"), site), "u": rng.normal(2 * kind), "dose": rng.normal(20 - kind)})
    return table.assign(kind=np.take(list("xyz"), kind), dose=table.dose.mask(rng.random(900) < gaps))


def played(table, model, **keys):
    data = {"source": table, "label": "kind", "player": "site"}
    plan = {"topology": nx.complete_graph(list("abc")), "data": data, "play": QUICK, **keys}
    return ng.run_experiment(plan | {"model": {"personal": {"kind": None}, **model}}, progress=False)


def checks(run):
    return {row["player"]: (row["nash_check"]["result"], row["nash_check"]["variable"]) for row in run.players}


def test_an_exact_generator_converges_although_each_fit_gets_a_subsample():
    run = played(patients(), {"kind": Bootstrap, "release": "public"}, play=QUICK | {"samples": 3000})
    assert run.outcome == "converged"
    assert run.summary["mmd"]["model_error"] == 0
    assert {result for result, _ in checks(run).values()} == {"passed"}


def test_a_wrong_column_with_gaps_shows_in_the_distance_and_is_named():
    run = played(patients(gaps=0.02), {"players": {"a": {"kind": WrongDose}}}, play=QUICK | {"moves": 6})
    assert run.outcome == "budget reached"
    assert {player: one for player, one in checks(run).items() if one[0] != "passed"} == {"a": ("failed", "dose")}
    assert "player a" in run.headline
    assert run.summary["mmd"]["note"] is None
    assert run.summary["mmd"]["model_error"] > 10 * run.summary["mmd"]["predicted"]
    assert "<td>failed</td>" in ng.runners.write_report(run).read_text("utf-8")


def test_labels_alone_do_not_confirm_a_player_that_generates_noise():
    table = patients()
    kind = np.unique(table["kind"], return_inverse=True)[1]
    x = np.eye(3)[kind][:, :, None] * np.ones(3) + np.random.default_rng(0).random((900, 3, 3)) / 10
    parts = {"x": x, "ink": table[["u", "dose"]].to_numpy(), "kind": kind}
    held = {"a": ("x", "kind"), "b": ("x", "ink", "kind"), "c": ("ink", "kind")}
    sites = {site: {name: parts[name][table["site"] == site] for name in names} for site, names in held.items()}
    settings = {"play": QUICK, "model.players.a.kind": Noise, "after_play": []}
    run = ng.run_data(sites, label="kind", graph=nx.path_graph(list(sites)), settings=settings, progress=False)
    assert run.outcome != "converged"
    assert checks(run)["a"] == ("failed", "x")


def test_messages_that_a_player_has_not_trained_on_are_not_held_against_it():
    # Player a is so slow that it has trained on its private rows alone.
    play = QUICK | {"runner": "virtual", "moves": 2}
    run = played(patients(), {"kind": Bootstrap, "release": "public"}, play=play, network={"speed": {"a": 0.1}})
    assert {result for result, _ in checks(run).values()} - {"passed"} == {"too early"}


@pytest.mark.parametrize(("model", "result"), [({}, "passed"), ({"kind": WrongDose}, "failed")])
def test_under_a_budget_the_check_reads_only_released_rows(model, result, monkeypatch):
    seen = []
    compare = check.compare
    monkeypatch.setattr(check, "compare", lambda sources, *rest: seen.extend(sources) or compare(sources, *rest))
    table = patients()
    run = played(table, model, privacy={"epsilon": 4.0, "recipe": True, "secret": False}, play=QUICK | {"moves": 4})
    assert {found for found, _ in checks(run).values()} == {result}
    assert not any(np.isin(source.batch["u"], table["u"]).any() for source in seen)


def test_a_network_is_never_called_settled_and_its_plot_has_the_reference():
    x = np.random.default_rng(0).normal(size=(300, 2))
    plan = {"topology": nx.complete_graph(3), "data": {"source": {"x": x}}, "model": {"kind": Narrow}, "play": QUICK}
    run = ng.run_experiment(plan, progress=False)
    assert "settled" not in run.headline
    assert run.summary["mmd"]["model_error"] is None
    assert run.summary["predicted"]["rate"] is None
    assert run.frame()["predicted_error_rms"].notna().all()


class WithoutRareClass(Bootstrap):
    def fit(self, frame):
        self.frame = frame[frame["kind"] != 0]  # The classes are numbered alphabetically.


def test_a_run_in_which_all_players_lose_a_rare_class_does_not_converge():
    table = patients()
    table.loc[::25, "kind"] = "rare"
    run = played(table, {"kind": WithoutRareClass, "release": "public"})
    assert run.outcome == "budget reached"
    assert ("failed", "kind") in checks(run).values()


@pytest.mark.parametrize("measure", ["distribution", "coverage", "variance", "utility"])
@pytest.mark.parametrize(("value", "limit"), [(2.4, 1.3), (1.0, 0.999), (0.025, 0.018)])
def test_a_failure_never_quotes_a_limit_that_lets_everything_or_its_value_pass(measure, value, limit):
    verdict = _verdict(NashCheck((Difference("x", measure, value, limit),)), 0.0)
    percentages = [float(number) for number in re.findall(r"([\d.]+) %", verdict["detail"])]
    assert verdict["result"] == "failed"
    assert percentages == ([2.5, 1.8] if limit < 0.5 else [])


class Mean(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.mean = torch.nn.Parameter(torch.zeros(2))

    def loss(self, x):
        return (x - self.mean).square().sum(1)

    def sample(self, n):
        return self.mean + torch.randn(n, 2)


@pytest.mark.parametrize(("steps", "has_rate"), [(1, False), (40, True)])
def test_only_long_moves_of_a_module_get_the_rate_of_best_responses(steps, has_rate):
    site = np.arange(300) % 3
    data = {"source": {"x": np.random.default_rng(0).normal(3 * site[:, None], size=(300, 2)), "site": site}}
    data["player"] = "site"
    model = {"kind": Mean, "options": {"steps": steps}}
    plan = {"topology": nx.complete_graph(3), "data": data, "model": model, "play": QUICK | {"moves": 3}}
    assert (ng.run_experiment(plan, progress=False).summary["predicted"]["rate"] is not None) == has_rate


def sampled_run(players, seed=0, kind=Mean, **play):
    site = np.arange(40 * players) % players
    data = {"x": np.random.default_rng(0).normal(size=(len(site), 2)), "site": site}
    settings = {"seed": seed, "model.kind": kind, "model.options.steps": 1, "after_play": []}
    settings["play"] = QUICK | {"moves": 2, "samples": 40} | play
    run = ng.run_data(data, player="site", graph="ring", settings=settings, progress=False)
    return run, {row["player"] for row in run.players if row["nash_check"]}


def test_the_seed_chooses_the_checked_players_and_the_verdict_states_their_number():
    run, checked = sampled_run(12, checked_players=5)
    assert len(checked) == 5
    assert "sample of 5 of the 12 players" in run.headline
    assert "each player generates" not in run.headline
    assert "sample of 5 of the 12 players" in ng.runners.write_report(run).read_text("utf-8")
    assert sampled_run(12, checked_players=5, runner="virtual")[1] == checked
    assert sampled_run(12, seed=1, checked_players=5)[1] != checked


@pytest.mark.parametrize(
    ("players", "play", "count"), [(100, {}, 100), (101, {}, 100), (12, {"checked_players": 12}, 12)]
)
def test_only_a_game_with_more_players_than_are_checked_has_a_sample(players, play, count):
    run, checked = sampled_run(players, **play)
    assert len(checked) == count
    assert ("random sample" in run.headline) == (count < players)


class Constant(Mean):
    def sample(self, n):
        return self.mean.expand(n, 2)


def test_a_failure_in_the_sample_is_reported_with_the_size_of_the_sample():
    run, checked = sampled_run(12, kind=Constant, checked_players=3, samples=300, moves=10)
    assert {row["player"] for row in run.players if (row["nash_check"] or {}).get("result") == "failed"} == checked
    assert "sample of 3 of the 12 players" in run.headline


def test_at_least_one_player_is_checked():
    with pytest.raises(ValueError, match="checked_players is 0"):
        ng.runners.Measurements(checked_players=0)
