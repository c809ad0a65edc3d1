"""The functions `gossip.send` and `gossip.receive` change what players send and keep."""

import sys
from dataclasses import replace
from functools import partial

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from scipy.stats import norm

from nashgossip import generate, run_data, study
from nashgossip.agents import Player, blueprints
from nashgossip.agents.plugins import PluginError
from nashgossip.games import Batch, Game, Gaussian, Gossip, Memory, PlayerSpec, Rows, Space, Variable, Verifier
from nashgossip.games.messages.balanced import ClassWeights
from nashgossip.games.metadata.texts import text_variable
from nashgossip.runners import Cluster, Virtual, play
from nashgossip.runners.runs.leaks import caveats_on_rows
from nashgossip.topology import attach_alpha, influence, listening_matrix

from ....runners.convergence.mmd.test_distance import Mixer, game_of

FAMILY = Gaussian((1,))
ROWS = 4000


def unchanged(context):
    return context.rows


def copied(context):
    return context.rows.select(np.arange(len(context.rows)))


def first_half(context):
    return context.rows.select(np.arange(len(context.rows) // 2))


def nothing(context):
    return context.rows.select([])


def shifted(context, by=1.0):
    (name,) = context.rows.space.names
    return context.rows.replace({name: context.rows[name] + by})


def above_the_mean(context):
    x = context.rows["x"][:, 0]
    return context.rows.select(x > context.model.mean_parameters[0])


class Resampling:
    """Draws rows with both kinds of random numbers, and shifts them by the number of its calls."""

    def __init__(self):
        self.calls = 0

    def __call__(self, context):
        self.calls += 1
        rows = context.rows.select(context.rng.integers(len(context.rows), size=np.random.randint(20, 40)))  # noqa: NPY002
        return rows.replace(x=rows["x"] + 0.01 * self.calls)


def gaussians(samples=ROWS, **gossip):
    graph = attach_alpha(nx.path_graph(3), 0.5)
    data = {i: np.array([[2.0 * i - 1], [2.0 * i + 1]]) for i in graph}
    return Game(graph, {i: PlayerSpec(FAMILY, data=data[i], samples=samples, gossip=Gossip(**gossip)) for i in graph})


def means(outcome):
    return np.array([view.mean[0] for view in outcome.last.players])


def plain_means(game):
    return influence(game.graph) @ [0.0, 2.0, 4.0]


def fixed_point(game, shift):
    """Solves μ = D π + W (μ + shift)."""
    listening = listening_matrix(game.graph)
    return plain_means(game) + np.linalg.solve(np.eye(3) - listening, listening @ np.full(3, shift))


def standard_error(rows):
    """The stationary deviation of μ = ½ (μ' + noise) + constant, where the noise is that of one message."""
    return np.sqrt(0.25 / (1 - 0.25) / rows)


def test_a_shift_by_receive_has_the_fixed_point_of_the_linear_system():
    game = gaussians(receive=partial(shifted, by=0.7))
    np.testing.assert_allclose(means(play(game, moves=30)), fixed_point(game, 0.7), atol=3 * standard_error(ROWS))


def test_a_truncation_by_send_shifts_each_message_by_the_mean_of_a_half_normal():
    game = gaussians(send=above_the_mean)
    outcome = play(game, moves=30)
    expected = fixed_point(game, 2 * norm.pdf(0))
    np.testing.assert_allclose(means(outcome), expected, atol=3 * standard_error(ROWS / 2))
    assert outcome.last.bytes == pytest.approx(play(gaussians(), moves=30).last.bytes / 2, rel=0.01)
    distance = np.sqrt(np.mean((means(outcome) - plain_means(game)) ** 2))
    assert outcome.last.error_rms == pytest.approx(distance)
    assert (outcome.prediction.noise_floor_rms, outcome.diagnosis.signatures) == (None, ())


def curve(outcome):
    return [(record.error_rms, record.pooled_mean, record.bytes) for record in outcome.trace]


@pytest.mark.parametrize("function", [unchanged, copied])
@pytest.mark.parametrize("more", [{}, {"encoding": "compact-8"}, {"every": 2}, {"style": "pull"}])
def test_functions_that_return_their_rows_give_the_plain_run(function, more):
    plain = play(game_of(gossip=Gossip(**more)), "virtual", moves=4)
    changed = play(game_of(gossip=Gossip(send=function, receive=function, **more)), "virtual", moves=4)
    assert curve(changed) == curve(plain)


def test_the_distance_of_black_boxes_describes_what_was_sent():
    plain, moved = (play(game_of(gossip=Gossip(send=send)), moves=1) for send in (None, partial(shifted, by=30.0)))
    assert moved.trace[0].error_rms > 1.5 * plain.trace[0].error_rms
    assert moved.mmd["first_error"] is None


def test_repeated_rows_do_not_count_as_independent_ones():
    def repeating(context):
        return context.rows.select(np.arange(len(context.rows)).repeat(10))

    def late_square(send):
        outcome = play(game_of(samples=50, gossip=Gossip(send=send)), moves=40)
        return np.mean([record.error_rms**2 for record in outcome.trace[20:]])

    # The noise of one message is about as large as this square, so leaving it in would double the square.
    assert late_square(repeating) == pytest.approx(late_square(None), rel=0.35)


def test_the_context_describes_the_player_and_the_message():
    seen = []

    def note(context):
        more = None if context.sender is not None else len(context.generate(7))
        seen.append((context.player, context.move, context.sender, len(context.rows), len(context.private), more))
        assert context.weights.sum() == pytest.approx(1)
        return context.rows

    play(gaussians(10, send=note, receive=note), moves=1)
    assert [one for one in seen if one[0] == 1] == [
        (1, 0, None, 10, 2, 7),
        (1, 1, 0, 10, 2, None),
        (1, 1, 2, 10, 2, None),
        (1, 1, None, 10, 2, 7),
    ]


def test_a_function_gets_what_the_verifier_has_kept():
    sizes = set()
    game = gaussians(10, receive=lambda context: sizes.add(len(context.rows)) or context.rows)
    verifier = Verifier(lambda rows, model: rows["x"][:, 0], keep=0.3)
    play(Game(game.graph, {i: replace(spec, verifier=verifier) for i, spec in game.specs.items()}), moves=2)
    assert sizes == {3}


def test_measurements_and_checkpoints_do_not_change_a_function_with_a_state():
    game = game_of(gossip=Gossip(send=Resampling(), receive=Resampling(), every=2, memory=Memory(budget=400)))
    first, second = (blueprint.build() for blueprint in blueprints(game, seed=0)[:2])
    first.open()
    first.receive(second.open().messages[0])
    first.move()
    first.receive([second.move(), second.move()][-1].messages[0])
    restored = blueprints(game, seed=0)[0].build()
    restored.load(first.state())
    first.mixture()
    assert first.move().messages[1].content == restored.move().messages[1].content
    assert first.state()["send"] == first.state()["receive"] == {"calls": 2}


@pytest.mark.slow
def test_all_engines_give_equal_results():
    game = game_of(gossip=Gossip(send=Resampling(), receive=Resampling()))
    assert curve(play(game, "rounds", moves=4)) == curve(play(game, Cluster(mode="synchronous"), moves=4))
    assert curve(play(game, Virtual(), moves=4)) == curve(play(game, Cluster(clock="simulated"), moves=4))


def test_a_function_is_not_called_for_a_message_whose_rows_were_all_withheld():
    game = game_of(gossip=Gossip(send=Resampling()))
    player = Player(0, Mixer(), replace(game.specs[0], release="real"), seed=0, index=0)
    player.connect(1.0, {}, {1: game.specs[0].variables})
    assert not player.open().messages  # `Resampling` would fail without rows.


@pytest.mark.parametrize("key", ["send", "receive"])
def test_no_rows_mean_that_the_players_learn_alone(key):
    outcome = play(gaussians(10, **{key: lambda context: context.rows.select([])}), moves=3)
    np.testing.assert_allclose(means(outcome), [0, 2, 4])
    assert (outcome.last.messages == 0) == (key == "send")
    assert "rejected" not in str(outcome)


OTHER = Space((Variable("other", "real"),))


@pytest.mark.parametrize("key", ["send", "receive"])
@pytest.mark.parametrize(
    ("function", "message"),
    [
        (lambda context: None, "NoneType, expected Rows"),
        (lambda context: context.rows["x"], "ndarray, expected Rows"),
        (lambda context: OTHER.batch({"other": [1.0]}), "other.*expected the columns"),
        (partial(shifted, by=np.nan), "NaN"),
        (lambda context: 1 / 0, "ZeroDivisionError"),
        (lambda context: sys.exit(0), "SystemExit"),
    ],
)
def test_a_faulty_function_is_named(key, function, message):
    with pytest.raises(PluginError, match=f"gossip.{key} .*player 0.*{message}"):
        play(gaussians(10, **{key: function}), moves=1)


def test_a_message_that_receivers_would_reject_ends_the_run():
    with pytest.raises(PluginError, match="gossip.send .*100,001 rows"):
        play(gaussians(10, send=lambda context: context.rows.select(np.zeros(100_001, int))), moves=1)


def raising(context, error):
    if context.move >= 3:  # An actor has then moved the quick players to its event loop.
        raise error("gave up")
    return context.rows


ENGINES = {
    "rounds": "rounds",
    "virtual": "virtual",
    "synchronous": Cluster(mode="synchronous"),
    "asynchronous": Cluster(),
    "simulated": Cluster(clock="simulated"),
}


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("engine", ENGINES)
def test_any_exit_of_a_function_ends_the_run_with_an_error(engine):
    for key, error in (("send", SystemExit), ("receive", GeneratorExit), ("send", KeyboardInterrupt)):
        with pytest.raises(RuntimeError if error is not KeyboardInterrupt else (error, Exception), match="gave up"):
            play(gaussians(10, **{key: partial(raising, error=error)}), ENGINES[engine], moves=50)


@pytest.mark.parametrize(
    "settings",
    [
        {"play.samples": 100_001},
        {"model.players.north.samples": 100_001},
        {"conduct.players.north": {"kind": "flooder", "rows": 334}},
    ],
)
def test_all_message_sizes_have_one_limit(tmp_path, settings):
    with pytest.raises(ValueError, match="100,?000"):
        played(tmp_path, settings=settings)
    assert not list(tmp_path.iterdir())


def test_only_a_sender_generates():
    with pytest.raises(PluginError, match="only gossip.send"):
        play(gaussians(10, receive=lambda context: context.generate(1)), moves=1)


def test_changed_rows_of_a_balanced_message_keep_the_weight_of_their_class():
    space = Space((Variable("c", "categorical", categories=3),))
    weights, rows = ClassWeights("c", np.array([0.9, 0.1, 0.0])), space.batch({"c": [0, 0, 1, 1]})
    changed, new = weights.of_changed(rows, space.batch({"c": [1, 2, 0, 1, 1]}))
    assert changed["c"].tolist() == [0, 1, 1, 1, 2]
    np.testing.assert_allclose(new.checked(changed).shares, np.array([0.45, 0.15, 0.25]) / 0.85)


def test_texts_are_read_and_written_as_strings():
    rows = Space((text_variable(4),)).empty().replace(text=["né", "abcdef"])
    assert rows.texts() == ["né", "abcd"]
    with pytest.raises(ValueError, match="texts"):
        OTHER.empty().texts()


PLANTED = 7.654321
SETTINGS = {"play.moves": 2, "play.samples": 300, "play.runner": "rounds", "play.baseline": False, "after_play": []}
SEEN = []


def table():
    rng, site = np.random.default_rng(0), np.repeat(["north", "south"], 200)
    columns = {name: rng.normal(size=400).round(6) for name in "uvw"}
    return pd.DataFrame({"site": site, **columns, "kind": rng.choice(["no", "yes"], 400, p=[0.8, 0.2])})


def played(tmp_path, data=None, **arguments):
    settings = SETTINGS | {"privacy.secret": False} | arguments.pop("settings", {})
    data = table() if data is None else data
    out = tmp_path / str(len(list(tmp_path.iterdir())))
    return run_data(data, label="kind", player="site", settings=settings, out=out, **arguments)


def leaking(context):
    """Returns any private rows that the context or the attributes of the model hold."""
    found = [context.private, *vars(context).values(), *vars(context.model._model).values()]
    found = [one for group in found for one in (group if isinstance(group, tuple | list) else [group])]
    batches = [one for one in found if isinstance(one, Batch | Rows) and one is not context.rows]
    SEEN.append(len(batches))
    return batches[0] if batches else context.rows


def test_the_default_model_plays_as_without_functions_that_change_nothing(tmp_path):
    frame = table()
    arrays = {"x": frame[["u", "v", "w"]].to_numpy(), "kind": frame.kind.to_numpy(), "site": frame.site.to_numpy()}
    plain = played(tmp_path, arrays, settings={"gossip.balanced": True})
    functions = {"gossip.balanced": True, "gossip.send": copied, "gossip.receive": copied}
    changed = played(tmp_path, arrays, settings=functions)
    np.testing.assert_allclose(changed.frame()["error_rms"], plain.frame()["error_rms"], rtol=1e-6)
    assert changed.summary["accuracy"] == plain.summary["accuracy"]


def noting(context):
    SEEN.append((context.player, context.sender, context.rows["u"].mean()))
    return context.rows


@pytest.mark.parametrize("epsilon", [None, 50.0])
def test_a_function_knows_the_sites_and_the_units_of_the_table(tmp_path, epsilon):
    SEEN.clear()
    data = table().assign(u=lambda frame: 50 + frame.u)
    played(tmp_path, data, graph=nx.path_graph(2), epsilon=epsilon, settings={"gossip.receive": noting})
    assert {one[:2] for one in SEEN} == {("north", "south"), ("south", "north")}
    assert all(45 < one[2] < 55 for one in SEEN)


def no_batch(context):
    return None


def test_an_error_names_the_site(tmp_path):
    with pytest.raises(PluginError) as caught:
        played(tmp_path, table(), graph=nx.path_graph(2), settings={"gossip.send": no_batch})
    assert caught.value.player == "north"


@pytest.mark.parametrize("key", ["send", "receive"])
def test_a_filter_that_leaves_nothing_causes_a_warning(key):
    with pytest.warns(UserWarning, match=f"gossip.{key}.*no rows"):
        play(gaussians(10, **{key: lambda context: context.rows.select(context.rows["x"][:, 0] > 100)}), moves=1)


def test_a_sender_that_falls_silent_counts_with_its_last_message():
    outcome = play(gaussians(ROWS, send=lambda context: nothing(context) if context.move else context.rows), moves=3)
    first_move = play(gaussians(ROWS, send=unchanged), moves=1)
    np.testing.assert_allclose(means(outcome), means(first_move))


@pytest.mark.parametrize("jobs", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_a_study_repeats_the_warnings_of_its_trials_once(jobs, tmp_path):
    vary = {"gossip.send": [None, nothing]}
    plan = {"experiment": "ring", "set": {"play.moves": 2}, "vary": vary, "seeds": 2}
    with pytest.warns(UserWarning, match="gossip.send.*no rows") as caught:
        study(plan, out=tmp_path, jobs=jobs)
    assert sum("first message at player 0" in str(one.message) for one in caught) == 1


def leaking_once(context):
    return context.private if context.move == 1 else context.rows


def test_private_rows_that_are_sent_in_any_move_cause_a_warning(tmp_path):
    with pytest.warns(UserWarning, match="gossip.send.*160.*north"):
        run = played(tmp_path, settings={"model.players.north.send": leaking_once})
    assert "160 of the private rows" in str(run)
    assert "160 of the private rows" in caveats_on_rows(run)[0]


def test_under_a_budget_no_function_sees_a_private_row(tmp_path):
    SEEN.clear()
    data = table().assign(u=lambda frame: frame.u.mask(frame.index % 10 == 0, PLANTED))
    # With a report, a small game is otherwise played again without its budget.
    functions = {"gossip.send": leaking, "gossip.receive": leaking, "after_play": ["report"]}
    run = played(tmp_path, data, epsilon=4.0, settings=functions)
    assert SEEN
    assert not any(SEEN)
    assert not np.isclose(generate(run, "south", rows=2000).table(typed=True)["u"], PLANTED, atol=1e-6).any()
