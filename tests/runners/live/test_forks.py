"""A branch continues from the state at its fork with other settings, and theory follows it."""

import sys

import networkx as nx
import numpy as np
import pytest

import nashgossip as ng
from nashgossip.games.privacy import PrivacyError
from nashgossip.runners import ExperimentError

from .games import HALVES, NETWORK, SITES, assert_same_run, clinics, gaussians, records

TRIANGLES = nx.disjoint_union(nx.complete_graph(3), nx.complete_graph(3))


def means_of(game):
    return np.stack([game.model(site).state()["mean"] for site in game.sites])


@pytest.mark.parametrize("settings", [{}, NETWORK], ids=["rounds", "network"])
def test_each_half_of_a_cut_graph_reaches_its_own_equilibrium_as_predicted(settings):
    game = gaussians(settings | {"play.moves": 100, "play.samples": 50_000})
    anchors = means_of(game)
    cut = game.advance(20).fork(graph=TRIANGLES)
    mixing = np.kron(np.eye(2), 0.35 * (1 - np.eye(3)))
    equilibrium = np.linalg.solve(np.eye(6) - mixing, 0.3 * anchors)
    distance = np.sqrt(((means_of(cut) - equilibrium) ** 2).mean())
    run = cut.finish()
    assert distance > 0.07
    assert np.abs(means_of(cut) - equilibrium).max() < 0.012
    errors = run.frame().set_index("time")["error_rms"]
    assert errors[20] == pytest.approx(distance)
    assert errors[:19].equals(game.frame().set_index("time")["error_rms"][:19])
    expected = run.expected.to_pandas().query("player == ''").set_index("time")
    assert expected.index[0] == 20
    assert errors[20:].between(expected["low"] - 1e-9, expected["high"] + 1e-9).mean() > 0.85
    assert run.outcome == "converged"
    assert run.summary["pooled"]["first"] == game.frame()["pooled_mean"][0]
    assert [(fork["time"], "topology.file" in fork["changes"]) for fork in run.about["forks"]] == [(20, True)]


@pytest.mark.parametrize(("before", "after", "age"), [("start", "end", 1), ("end", "start", 2)])
def test_a_branch_reads_its_messages_at_another_moment(before, after, age):
    game = gaussians({"play.runner": "virtual", "network.latency": 0.5, "network.read_at": before}).advance(4)
    used = game.fork(settings={"network.read_at": after}).finish().frame("messages")
    assert set(used.query("move <= 4")["age"]) == {3 - age}
    assert set(used.query("move > 5")["age"]) == {age}


def halves_rows(context):
    return context.rows.select(np.arange(len(context.rows) // 2))


def even_weights(context):
    return 0.5, dict.fromkeys(context.alpha, 0.5 / max(len(context.alpha), 1))


def moves_made(context):
    return float(context.move)


CHANGES = {
    "graph": {"topology": {"file": HALVES}},
    "generator": {"topology.generator": "complete"},
    "weights": {"alpha.self_weight": {"default": 0.3, "Oslo": 0.9}},
    "loss": {"network.loss": 0.5},
    "compute": {"network.compute": "5 s", "network.speed": {"Oslo": 3}},
    "bandwidth": {"network.uplink": "1 kB/s", "network.bandwidth": "10 kB/s"},
    "churn": {"network.churn": {"up": 4, "down": 1}},
    "partition": {"network.partitions": [{"groups": [["Oslo", "Bern"]], "start": 0, "end": 7}]},
    "barrier": {"network.loss": 0.2, "play.mode": "synchronous"},
    "neighbours": {"play.mode": "neighbours"},
    "pull": {"gossip.style": "pull", "gossip.fan_out": 1},
    "samples": {"play.samples": 10, "gossip.encoding": "compact-16"},
    "one site's messages": {"model.players": {"Oslo": {"samples": 7, "send": halves_rows}}},
    "functions": {"gossip.send": halves_rows, "gossip.receive": halves_rows},
    "rule": {"alpha.rule": even_weights},
    "echo": {"gossip.echo": 0.2},
}


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("start", [{}, NETWORK], ids=["rounds", "network"])
@pytest.mark.parametrize("settings", CHANGES.values(), ids=CHANGES)
def test_a_branch_keeps_the_past_differs_afterwards_and_continues_from_its_directory(start, settings):
    game = clinics(start | {"play.moves": 8}).advance(3)
    branch = game.fork(settings=settings | {"play.checkpoint_seconds": 1e-9}, out="branch")
    assert branch.time == 3
    game_messages = game.frame("messages")
    twin = game.fork(settings=settings).finish()
    branch.advance(2).messages("Oslo")
    resumed = ng.start("branch", progress=False)
    assert resumed.time == 5
    assert_same_run(resumed.finish(), twin)
    assert_same_run(branch.finish(), twin)

    plain = game.finish()
    assert twin.summary["pooled"]["first"] == plain.summary["pooled"]["first"]  # It stands for training alone.
    before, after = (records(run)["embeddings"]["estimates"] for run in (plain, twin))
    assert before != after
    errors = [run.frame("players").query("time < 3")[["player", "moves", "error"]] for run in (plain, twin)]
    assert errors[0].equals(errors[1])
    used = game_messages[["player", "move", "sender", "message"]]
    assert used.equals(twin.frame("messages")[used.columns][: len(used)])


def test_a_fork_before_the_first_move_plays_like_a_new_game_on_the_same_graph():
    settings = {"alpha.self_weight": 0.6}
    branch, new = gaussians().fork(settings=settings), gaussians(settings)
    assert np.array_equal(means_of(branch.advance(12)), means_of(new.advance(12)))
    assert np.allclose(branch.finish().column("error_rms"), new.finish().column("error_rms"))


def test_messages_in_flight_keep_their_arrival_unless_their_link_is_gone():
    game = clinics({"network.compute": "1 s", "network.latency": "2.5 s", "play.moves": 9}).advance(4)
    used = game.fork(graph=HALVES, settings={"network.latency": "10 s"}).finish().frame("messages")
    later = used.query("player == 'Oslo' and move > 4")
    assert set(later["sender"]) == {"Bern"}
    assert later["sent"].tolist() == [1, 2, 3, 4, 4]  # The message of time 5 would arrive at 15.
    assert later["staleness"].tolist() == [3, 3, 3, 3, 4]
    assert set(used.query("player == 'Oslo' and move == 4")["sender"]) == {"Bern", "Riga"}


def test_a_new_edge_is_used_in_the_next_round_whatever_the_names_of_the_nodes():
    game = clinics(graph="ring").advance(2)
    star = game.fork(graph=nx.star_graph(["Rome", "Riga", "Oslo", "Bern"]))
    assert star.sites == game.sites
    assert {sender: len(rows) for sender, rows in star.advance().messages("Rome").items()} == dict.fromkeys(
        ["Bern", "Oslo", "Riga"], 100
    )
    run = star.finish()
    assert set(run.frame("messages").query("player == 'Oslo' and move > 2")["sender"]) == {"Rome"}
    assert ng.start(run, progress=False).messages("Oslo").keys() == {"Rome"}


def test_a_branch_of_a_branch_knows_both_forks():
    game = clinics(NETWORK).advance(2).fork(graph=HALVES).advance(2)
    run = game.fork(graph=nx.complete_graph(SITES)).fork(settings={"network.loss": 0}).finish()
    assert [fork["time"] for fork in run.about["forks"]] == [2, 4, 4]
    assert "network.loss changed at time 4" in str(run)
    assert run.times.tolist() == list(range(7))
    used = run.frame("messages")
    assert not used.duplicated(["player", "move", "sender"]).any()
    assert game.frame("messages").equals(used[: len(game.frame("messages"))])


def sends_private_rows(context):
    return context.private


def sends_private_rows_too(context):
    return context.private


@pytest.mark.parametrize("function", [None, sends_private_rows_too])
def test_a_branch_reports_the_private_rows_that_were_sent_before_its_fork(function):
    game = clinics({"gossip.send": sends_private_rows, "play.moves": 2}).advance(1)
    sentences = []
    for one in (game.fork(settings={"gossip.send": function}), game):
        with pytest.warns(UserWarning, match="of the private rows into messages"):
            signatures = one.finish().diagnosis["signatures"]
        sentences += [found["sentence"] for found in signatures if found["name"] == "private rows in messages"]
    in_branch, in_game = sentences
    assert in_branch == in_game


def test_a_fork_removes_the_function_of_one_site():
    game = clinics({"model.players": {"Oslo": {"send": halves_rows}}}).advance(2)
    repaired = game.fork(settings={"model.players": {}})
    assert [len(one.advance(2).messages("Bern")["Oslo"]) for one in (game, repaired)] == [50, 100]


def test_a_forgotten_metric_is_added_without_changing_the_play():
    game = clinics().advance(3)
    run = game.fork(settings={"play.metrics": {"made": moves_made}}).finish()
    assert run.frame("outcome")["made"].tolist() == [6] * 4
    assert "forks" not in run.about
    both = ng.start(run, settings={"play.metrics": {"again": moves_made}, "play.moves": 7}, progress=False).finish()
    assert both.frame("outcome")[["made", "again"]].eq(7).all(axis=None)
    assert records(run)["embeddings"] == records(game.finish())["embeddings"]


@pytest.mark.parametrize(
    ("arguments", "cause"),
    [
        ({"settings": {"seed": 1}}, "cannot change .?seed"),
        ({"settings": {"model.kind": "trees", "network.loss": 0.1}}, "cannot change .?model.kind"),
        ({"settings": {"data.test_share": 0.3}}, "cannot change .?data.test_share"),
        ({"settings": {"privacy.epsilon": 1}}, "cannot change .?privacy.epsilon"),
        ({"settings": {"gossip.memory": 3}}, "cannot change .?gossip.memory"),
        ({"settings": {"gossip.memory": "accumulate"}}, "cannot change .?gossip.memory"),
        ({"settings": {"network.los": 0.1}}, "did you mean"),
        ({"settings": {"play.moves": 2}}, "set play.moves above 2"),
        ({"settings": {"play.time_limit": 1}}, "set play.time_limit above 2"),
        ({"settings": {"play.runner": "ray"}}, "real time"),
        ({"settings": {"changes.seed": 3}}, "changes.seed"),
        ({"graph": nx.path_graph(SITES[:3])}, "3 nodes, expected the 4 players"),
        ({"graph": nx.path_graph([*SITES[:3], "Kyiv"])}, "Kyiv"),
    ],
)
def test_other_changes_are_refused_by_name(arguments, cause):
    game = clinics().advance(2)
    with pytest.raises(ValueError, match=cause):
        game.fork(**arguments)
    assert game.advance().time == 3


def test_a_function_that_was_defined_anew_is_played_only_if_it_is_passed_again(monkeypatch):
    game = clinics({"gossip.send": halves_rows}).advance(2)
    namespace = {"__name__": __name__}
    exec("def halves_rows(context):\n    return context.rows.select([0])", namespace)
    monkeypatch.setattr(sys.modules[__name__], "halves_rows", namespace["halves_rows"])
    with pytest.raises(ExperimentError, match="defined anew"):
        game.fork()
    repaired = game.fork(settings={"gossip.send": halves_rows})
    assert [len(one.advance(2).messages("Oslo")["Bern"]) for one in (game, repaired)] == [50, 1]


@pytest.mark.slow
def test_branches_and_continued_runs_share_one_private_release():
    game = clinics({"model.kind": "trees"}, epsilon=2).advance(2)
    runs = [game.fork(graph=HALVES, settings={"play.samples": 50}).finish(), game.fork().finish(), game.finish()]
    runs.append(ng.start(runs[0], settings={"play.moves": 8}, progress=False).finish())
    assert len({(run.path / "releases.safetensors").read_bytes() for run in runs}) == 1
    assert_same_run(runs[1], runs[2])
    with pytest.raises(PrivacyError, match="judge"):
        game.fork(settings={"verifier.kind": "judge", "play.moves": 9})


@pytest.mark.slow
def test_a_game_that_spends_its_budget_in_play_is_not_forked():
    game = clinics({"model.kind": "dependency-network", "privacy.epsilon": 8, "model.options.steps": 2}).advance(1)
    with pytest.raises(PrivacyError, match="DP-SGD"):
        game.fork()
    with pytest.raises(PrivacyError, match="DP-SGD"):
        ng.start(game.finish())
