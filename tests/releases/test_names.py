"""Old names, arguments, members and objects do what they did in released versions, and say what to use now."""

import asyncio
import copy
import dataclasses
import importlib
import json
import warnings
from dataclasses import replace
from functools import partial

import networkx as nx
import numpy as np
import pytest

from nashgossip import agents, games, runners, topology
from nashgossip.agents.models.accounting import ReleaseAccountant
from nashgossip.agents.models.protocol import accountant_of
from nashgossip.games import Game, Gaussian, PlayerSpec, Privacy, Space, Variable
from nashgossip.topology._compat.adapters import OldKeys, takes_old

from .recorded import RECORDED

FIRST = json.loads((RECORDED / "0e8a37a" / "surface.json").read_text("utf-8"))["names"]
FAMILY = Gaussian((2,))
RING = topology.attach_alpha(nx.cycle_graph(4), 0.4)
DATA = {i: FAMILY.sample(np.full(2, float(i)), 50, np.random.default_rng(i)) for i in RING}
GAME = Game(RING, {i: PlayerSpec(FAMILY, data=DATA[i]) for i in RING})


def old(package, name):
    """What a program finds under an old name, and the warnings that it gets."""
    with warnings.catch_warnings(record=True) as told:
        warnings.simplefilter("always")
        found = getattr(importlib.import_module(package), name)
    return found, [str(one.message) for one in told if one.category is DeprecationWarning]


def test_a_name_that_has_moved_is_found_and_its_new_place_is_said():
    silent = []
    for full in FIRST:
        package, _, name = full.rpartition(".")
        if full == "nashgossip.runners.Recovered" or name in importlib.import_module(package).__all__:
            continue
        found, told = old(package, name)
        new = told[0].partition("it is now ")[2] if told else ""
        same = not new or getattr(importlib.import_module(new.rpartition(".")[0]), new.rpartition(".")[2]) is found
        if not told or full not in told[0] or not same:
            silent.append(full)
    assert silent == []


def test_the_warning_names_the_line_of_the_program():
    with pytest.warns(DeprecationWarning, match=r"games\.Schedule .*games\.theory\.Schedule") as told:
        games.Schedule  # noqa: B018
    assert told[0].filename == __file__


def test_a_name_that_is_gone_says_what_to_use():
    with pytest.raises(ImportError, match=r"runners\.Recovered is gone; .*read_run"):
        runners.Recovered  # noqa: B018


def test_old_modules_hand_on_what_they_held():
    with pytest.warns(DeprecationWarning, match=r"runners\.pictures .* now nashgossip\.runners"):
        from nashgossip.runners.pictures import draw_samples
    assert draw_samples is runners.draw_samples


def play(**options):
    return runners.play(GAME, seed=1, moves=10, **options)


SEQUENCE = topology.sequence([(0, RING), (3, topology.attach_alpha(nx.star_graph(3), 0.3))])
RENAMED = {
    "looks of play": (lambda: play(looks=runners.Measurements(5, 3)).looks, lambda: play(measure=5).measurements, len),
    "G of spectral_radius": (lambda: topology.spectral_radius(G=RING), lambda: topology.spectral_radius(RING), float),
    "keep of Gossip": (lambda: games.Gossip(keep=3), lambda: games.Gossip(memory=3), lambda gossip: gossip.memory),
    "oracle of predict": (
        lambda: games.predict(GAME, "synchronous", oracle=games.theory.ClosedForm.of(GAME)),
        lambda: games.predict(GAME, "rounds"),
        lambda found: found.noise_floor_rms,
    ),
    "anchor of PlayerSpec": (lambda: GAME.specs[1].anchor(), lambda: GAME.specs[1].private_mean(), list),
    "letters of a player": (lambda: play().last.players[0].letters, lambda: play().last.players[0].received, dict),
}


@pytest.mark.parametrize("name", RENAMED)
def test_what_is_called_otherwise_does_the_same(name):
    before, now, figure = RENAMED[name]
    with pytest.warns(DeprecationWarning, match="from an earlier version: it is now"):
        found = figure(before())
    assert found == (3 if name.startswith("looks") else figure(now()))


def test_an_argument_is_not_taken_under_both_names():
    with pytest.raises(TypeError, match="which are the same; leave out 'keep'"):
        games.Gossip(keep=1, memory=1)


def test_a_field_is_replaced_by_its_old_name():
    outcome = runners.play(GAME, moves=2)
    with pytest.warns(DeprecationWarning, match="it is now 'measurements'") as caught:
        changed = replace(outcome, looks=())
    assert (len(outcome.measurements), changed.measurements) == (2, ())
    assert caught[0].filename == __file__


def test_a_call_with_more_arguments_than_today_goes_through_its_old_function():
    call = takes_old("topology._compat.released.sequence", "sizes")(lambda pieces: "today")
    assert call(1) == "today"
    with pytest.warns(DeprecationWarning, match="so many arguments"), pytest.raises(TypeError):
        call(1, 2)


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
class TestResults:
    """Figures are those that the first release gave for the same calls."""

    def test_callbacks_of_play_come_in_the_old_order(self):
        seen = []
        outcome = play(
            looks=runners.Looks(5),
            on_record=lambda record: seen.append(record.time),
            on_look=lambda look: seen.append(("look", look.time)),
            on_samples=lambda observed: seen.append(len(observed.samples)),
        )
        assert seen[:3] == [0.0, ("look", 0.0), 4]
        assert seen[-3:] == [10.0, ("look", 10.0), 4]
        assert outcome.equilibrium_error == play().equilibrium_error

    def test_play_tells_who_comes_and_goes(self):
        changes = []
        graphs = topology.membership(RING, [(5, 3, "join")])
        runners.play(GAME, "virtual", seed=1, moves=10, graphs=graphs, on_change=changes.append)
        assert [change.joined for change in changes] == [(3,)]

    def test_observers_of_both_kinds_are_told(self):
        class Old:
            def __init__(self):
                self.told = []

            def on_record(self, record):
                self.told.append("record")

            def on_look(self, look):
                self.told.append("look")

            def close(self, outcome):
                self.told.append(outcome.outcome)

        for use in ("old", "new"):
            observer = Old()
            with runners.Observers([observer]) as observers:
                if use == "old":
                    outcome = play(measure=2, on_record=observers.on_record, on_look=observers.on_look)
                else:
                    steps = runners.Playthrough(GAME, seed=1, moves=10, measurements=runners.Measurements(2))
                    for step in steps:
                        observers.on_step(step)
                    outcome = steps.outcome()
                observers.close(outcome)
            assert observer.told == ["record", "look", *["record"] * 10, "look", outcome.outcome]

    def test_players_made_by_hand_play(self):
        def made(i):
            rows = FAMILY.sample(np.ones(2), 50, np.random.default_rng(i))
            model, edge = partial(agents.ExponentialFamilyModel, FAMILY), agents.Neighbour(0.5, FAMILY.space)
            return agents.Player(
                i,
                model(),
                data=rows,
                self_weight=0.5,
                neighbours={1 - i: edge},
                listeners={1 - i: FAMILY.space},
                samples=10,
                seed=1,
                index=i,
                clone=model,
            )

        one, other = made(0), made(1)
        other.receive(one.open().messages[1])
        before = other.state()
        other.move()
        assert other.mean_parameters is not None
        assert len(other.measure(3)) == 3
        assert other.estimate_regret(1) is not None
        assert other.privacy_spent is other.shares is None
        other.take_back(before)
        assert other.moves == 0
        other.rewire(1.0, {}, {})
        assert other.move().messages == {}

    def test_changing_graphs(self):
        tracked = games.predict_tracking(GAME, SEQUENCE, 6)
        assert tracked.errors.round(5).tolist() == [0.67955, 0.20182, 0.12109, 0.42271, 0.20193, 0.19599, 0.09894]
        assert tracked.rms.round(5).tolist() == [0.67955, 0.20623, 0.13081, 0.42587, 0.21454, 0.21006, 0.12781]
        targets = games.equilibria(GAME, SEQUENCE)
        assert np.allclose(games.tracking_error(tracked.times, tracked.means, SEQUENCE, targets), tracked.errors)

    def test_a_link_fails_as_it_did(self):
        """These random numbers must stay, because a stored run rebuilds its graphs from their seed."""
        options = {"failure_rate": 0.1, "repair_rate": 0.3, "until": 10, "seed": 2}
        ring = topology.attach_alpha(nx.cycle_graph(8), 0.3)
        for more, changes, first in (({"one_way": True}, 23, 0.7439254), ({"keep_self_weight": True}, 11, 1.2986114)):
            failing = topology.failing_edges(ring, **options, **more)
            assert len(failing) == changes
            assert failing.times[1] == pytest.approx(first)

    @pytest.mark.parametrize("method", ["swap", "ends"])
    def test_edges_move_at_given_times(self, method):
        moving = topology.rewired(nx.cycle_graph(20), fraction=0.2, times=[3, 7], method=method, seed=1)
        assert moving.times == (0.0, 3.0, 7.0)
        first, second, _ = (set(graph.edges) for graph in moving.graphs)
        assert len(first) == len(second) == 60
        assert len(second - first) == 8

    def test_sizes_weigh_each_graph(self):
        sized = topology.sequence([(0, nx.star_graph(2))], scheme="size", self_weight=0.4, sizes={0: 1, 1: 1, 2: 2})
        assert topology.mixing_matrix(sized.at(0))[0].round(3).tolist() == [0.4, 0.2, 0.4]

    def test_a_sequence_is_read_from_its_folder_alone(self, tmp_path):
        topology.write_graph(RING, tmp_path / "ring.graphml")
        for file, fine in (("ring.graphml", True), (f"../{tmp_path.name}/../other.graphml", False)):
            (tmp_path / "all.json").write_text(json.dumps([{"time": 0, "file": file}]))
            if fine:
                assert topology.read_sequence(tmp_path / "all.json").players == list(RING)
            else:
                with pytest.raises(topology.GraphFileError, match="in its folder or below"):
                    topology.read_sequence(tmp_path / "all.json")

    def test_a_sequence_keeps_the_directions_of_graphml(self, tmp_path):
        star = topology.attach_alpha(nx.star_graph(3))
        topology.write_graph(star, tmp_path / "star.graphml")
        (tmp_path / "all.json").write_text(json.dumps([{"time": 0, "file": "star.graphml"}]))
        read = topology.read_sequence(tmp_path / "all.json").at(0)
        assert np.array_equal(topology.mixing_matrix(read), topology.mixing_matrix(star))

    @pytest.mark.slow
    def test_tables(self):
        game = runners.random_table_game(3, np.random.default_rng(0))
        assert game.space(0).names == ("d", "e", "f")
        forecast = games.forecast_tables(game, 12)
        expected, error = forecast.total_variation(0, forecast.tables[0])
        assert round(expected, 6) == 0.029167
        # Two deviations of 10,000 draws each differ by a standard error of 1 %.
        assert error == pytest.approx(0.008699, rel=3 * 0.01)
        outcome = runners.play(game, moves=2, keep_states=True)
        assert outcome.states[0]["model"]["table"].sum() == pytest.approx(1.0)

    @pytest.mark.slow
    def test_noise_floors_of_delays(self):
        found = games.predict(GAME, games.Schedule("poisson", delay=1.0)).noise_floor_rms
        assert found == pytest.approx(0.0506208, rel=0.03)  # by the formulas of the first release
        assert games.predict(GAME, games.Schedule(delay=None)).noise_floor_rms is None
        assert games.predict(GAME, games.theory.Schedule("poisson", delay=1.0)).noise_floor_rms is None

    def test_dual_residual_vanishes_at_equilibrium(self):
        assert games.dual_residual(GAME, games.equilibrium(GAME)) < 1e-12
        assert games.dual_residual(GAME, np.random.default_rng(0).normal(size=(4, 2))) == pytest.approx(2.179840784)

    def test_room_for_a_run(self):
        estimate = runners.estimate_start(50, 1000, bytes_per_player=1e6, neural=False, cpus=4)
        assert (estimate.memory, estimate.seconds) == (4_670_016_000, 17.5)
        assert estimate.sentence == str(estimate)
        runners.require_room(estimate, 10**10, runners.available_cpus())
        with pytest.raises(runners.TooLargeError):
            runners.require_room(estimate, 10**9, 4.0)
        assert runners.available_memory() > 0

    def test_privacy_in_fifteenth_place(self):
        plain = PlayerSpec(FAMILY, data=DATA[0])
        first = [getattr(plain, name) for name in list(plain.__dataclass_fields__)[:14]]
        spec = PlayerSpec(*first, Privacy(epsilon=1.0))
        assert (spec.privacy, spec.verifier) == (Privacy(epsilon=1.0), None)

    def test_models_that_count_their_spending_themselves(self):
        class Own:
            spent = 0.0

            def privacy_spent(self):
                return games.PrivacySpent(self.spent, 1e-5)

            def spending(self):
                return (self.spent,)

            def keep_spending(self, spending):
                self.spent = max(self.spent, *spending)

        model = Own()
        accountant = accountant_of(model)
        model.spent = 2.0
        kept = accountant.state()
        model.spent = 1.0
        accountant.keep(kept)
        assert accountant.spent().epsilon == model.spent == 2.0
        assert isinstance(model, agents.HasPrivacy)
        assert isinstance(model, agents.KeepsSpending)

    def test_families_that_draw_a_row_for_each_mean(self):
        class Exponential(games.ExponentialFamily):
            """As one was written for the first release."""

            name, size, reference = "own", 1, np.ones(1)
            space = Space((Variable("x", "real", low=0.0),))
            statistics = staticmethod(lambda batch: batch["x"].reshape(-1, 1))
            natural = mean = staticmethod(lambda mu: -1 / mu)
            log_partition = staticmethod(lambda theta: -np.log(-theta)[..., 0])
            log_base = staticmethod(lambda batch: np.zeros(len(batch)))
            kl = staticmethod(lambda mu, other: (mu / other - 1 - np.log(mu / other))[..., 0])
            variance = staticmethod(lambda mu: mu**2)
            covariance = staticmethod(lambda mu: (mu**2)[..., None])
            interior = staticmethod(lambda mu: mu[..., 0] > 0)
            bound = staticmethod(lambda point: 1.0)
            project = staticmethod(lambda mu: np.maximum(mu, 0))
            sample_rows = staticmethod(lambda mu, rng: {"x": rng.exponential(mu[:, 0])})
            sample_mean = staticmethod(lambda mu, n, rng: rng.gamma(n, mu / n))

        family = Exponential()
        data = {i: family.sample(np.array([i + 1.0]), 50, np.random.default_rng(i)) for i in RING}
        own = Game(RING, {i: PlayerSpec(family, data=data[i], samples=50) for i in RING})
        outcome = runners.play(own, seed=1, moves=60)
        assert outcome.outcome == "converged"
        # The first release ended at 0.183. The noise floor bounds the standard deviation of each distance.
        assert outcome.equilibrium_error["rms"] < 0.183 + 3 * np.sqrt(2) * outcome.prediction.noise_floor_rms
        assert FAMILY.sample_rows(np.zeros((3, 2)), np.random.default_rng(0))["x"].shape == (3, 2)

    @pytest.mark.slow
    def test_a_run_is_served_by_a_server_of_ones_own(self, tmp_path):
        runners.run_experiment("ring", ["runner=rounds", "moves=3"], out=str(tmp_path / "run"), progress=False)
        app = runners.watch_app(tmp_path / "run")

        def status(path, host):
            sent = []

            async def send(message):
                sent.append(message)

            scope = {"type": "http", "path": path, "headers": [(b"host", host)]}
            asyncio.run(app(scope, None, send))
            return sent[0]["status"], b"<html" in sent[1]["body"]

        assert status("/", b"localhost:80") == (200, True)
        assert status("/", b"example.org") == (400, False)
        assert status("/other", b"localhost") == (404, False)


def test_old_keys_survive_a_journey():
    state = copy.copy(OldKeys({"mean": 1}, table="mean"))
    with pytest.warns(DeprecationWarning, match="'table' .* now 'mean'"):
        assert state["table"] == 1
    assert dict(state) == {"mean": 1}
    with pytest.raises(KeyError):
        state["other"]


def test_accountants_are_those_of_today():
    accountant = ReleaseAccountant(Privacy(epsilon=1.0))
    model = agents.ExponentialFamilyModel(FAMILY, own=np.ones(2), privacy=accountant.budget)
    assert type(accountant_of(model)) is ReleaseAccountant


def test_names_that_moved_out_of_a_module_stay_importable_from_it():
    from nashgossip.runners.experiments import experiment
    from nashgossip.runners.experiments.sections.data import keys

    with pytest.warns(DeprecationWarning, match="it is now nashgossip.runners.experiments.sections.data.keys.SizeR"):
        assert experiment.SizeRange is keys.SizeRange
    assert not hasattr(experiment, "no_such_name")


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_held_out_is_a_field_of_players_observations_and_measurements():
    outcome = play(measure=5)
    player, measurement = outcome.players[0], outcome.measurements[-1]
    changed = dataclasses.replace(player, held_out=-2.0)
    assert (changed.figures["held_out"], dataclasses.asdict(changed)["held_out"]) == (-2.0, -2.0)
    assert dataclasses.replace(changed, moves=1).held_out == -2.0
    assert dataclasses.replace(changed, figures={"held_out": -3.0}).held_out == -3.0
    assert runners.PlayerOutcome(**dataclasses.asdict(changed)).held_out == -2.0
    assert runners.PlayerOutcome(*dataclasses.astuple(changed)).held_out == -2.0
    assert runners.PlayerOutcome("a", 1, None, None, None, -4.0, None, None, [], {}, 0.0).figures == {"held_out": -4.0}

    for figures in ({"a": -1.0}, {"a": {"held_out": -1.0}}):
        observed = runners.Observation(1.0, 0.1, 2, 3, [], 0, True, {}, figures, {})
        assert (observed.held_out, observed.figures) == ({"a": -1.0}, {"a": {"held_out": -1.0}})
    assert dataclasses.replace(observed, held_out={"a": -5.0}).held_out == {"a": -5.0}
    assert dataclasses.asdict(observed)["held_out"] == {"a": -1.0}

    values = (-1.0, -2.0, None, -4.0)
    assert dataclasses.asdict(dataclasses.replace(measurement, held_out=values))["held_out"] == values
    assert dataclasses.asdict(dataclasses.replace(measurement, surprises=values))["surprises"] == values


@pytest.mark.slow
def test_views_of_runs_and_players_can_be_replaced(tmp_path):
    view = runners.run_experiment("ring", ["play.moves=4"], out=str(tmp_path / "run"), progress=False)
    shorter = dataclasses.replace(view, run=view.run.slice(0, 2), summary=None, notes=("cut",))
    assert (shorter.times.tolist(), shorter.ended, shorter.notes) == ([0.0, 1.0], False, ("cut",))
    assert (len(view.times), view.ended, view.notes) == (5, True, ())
    assert shorter.experiment is view.experiment
    assert dataclasses.asdict(view)["summary"] == view.summary
    with pytest.warns(DeprecationWarning, match="received"):
        assert dataclasses.replace(play().last.players[0], letters={"accepted": 1}).received == {"accepted": 1}


def test_an_observation_has_its_former_field_and_is_copied_without_a_warning():
    with pytest.warns(DeprecationWarning, match="has_measurement"):
        observed = runners.Observation(0.0, 0.0, 0, 0, [], close=True)
    with warnings.catch_warnings(action="error"):
        assert replace(observed, time=1.0).has_measurement
    with pytest.warns(DeprecationWarning, match="has_measurement"):
        assert observed.close
