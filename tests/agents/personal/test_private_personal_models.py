"""Personal models under a privacy budget: they use the exact rows, and nothing that is sent depends on them."""

from dataclasses import replace
from functools import partial

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip import Game, PlayerSpec, attach_alpha, generate_graph, play, run_experiment
from nashgossip.agents import LowRankMixtureModel, Source
from nashgossip.agents.exchange.requirements import require_exchange
from nashgossip.agents.personal.sources import validated_sources
from nashgossip.games import Bernoulli, ClassConditional, GameError, Gossip, Personal, Privacy, Space, Variable
from nashgossip.games.specs.lean import with_release
from nashgossip.runners import Measurements, generate, load_personal, rounds, virtual
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.runs.trained.synthetic import GenerationError
from nashgossip.runners.studies.columns.measures.scores import smoothed_log_likelihood

FAMILY = Bernoulli((40,))
MEANS = np.random.default_rng(0).uniform(0.1, 0.9, 40)


def rows_of(mean, n, seed):
    return FAMILY.sample(mean, n, np.random.default_rng(seed))


def game_with(personal="same", *, own=0, epsilon=2.0, **more):
    """Player 0 has few rows. Players 1 and 2 have many of the same distribution, and player 3 of the opposite one."""
    data = [rows_of(MEANS, 15, own), rows_of(MEANS, 900, 1), rows_of(MEANS, 900, 2), rows_of(1 - MEANS, 900, 3)]
    specs = {
        k: PlayerSpec(FAMILY, data=rows, smoothing=1.0, samples=500, privacy=Privacy(epsilon, seed=k), **more)
        for k, rows in enumerate(data)
    }
    specs[0] = replace(specs[0], personal=personal, holdout=rows_of(MEANS, 400, 9))
    return Game(attach_alpha(generate_graph("complete", n=4), 0.3), specs)


def error_of(personal, **more):
    outcome = play(game_with(personal, gossip=Gossip(every=None), **more), "rounds", moves=1)
    return np.abs(load_personal(outcome, 0).mean_parameters - MEANS).mean()


def test_personal_model_learns_whom_to_trust():
    alone = np.abs(replace(game_with().specs[0], privacy=None).private_mean() - MEANS).mean()
    assert error_of("same") < 0.6 * alone < error_of(Personal("same", source_weights="unchanged"))


@pytest.mark.parametrize(("spread", "sources"), [(1.0, 2), (300.0, 1)])
def test_received_rows_that_lower_the_validated_density_get_no_weight(spread, sources):
    space, rng = Space((Variable("x", "real", (6,)),)), np.random.default_rng(0)
    own, received = (space.batch({"x": scale * rng.normal(size=(n, 6))}) for scale, n in ((1.0, 16), (spread, 300)))
    given = [Source(own, 0.3, own=True), Source(received, 0.7)]
    assert len(validated_sources(given, partial(LowRankMixtureModel, space), rng)) == sources


def test_personal_model_without_messages_has_the_exact_rows():
    spec = game_with().specs[0]
    outcome = play(Game(attach_alpha(generate_graph("complete", n=1), 1.0), {0: spec}), "rounds", moves=1)
    np.testing.assert_array_equal(load_personal(outcome, 0).mean_parameters, replace(spec, privacy=None).private_mean())
    assert outcome.players[0].gains.get().value == 0


@pytest.mark.parametrize(
    ("engine", "settings"),
    [
        (rounds, {}),
        (virtual, {"gossip": Gossip(style="push-pull", fan_out=1, memory=2)}),
        (rounds, {"exchange": "fedavg"}),
    ],
    ids=["rounds", "virtual", "fedavg"],
)
def test_with_a_fixed_release_no_message_depends_on_the_private_rows(engine, settings):
    classes = ClassConditional(2, FAMILY)

    def labelled(rows):
        return classes.space.batch({"x": rows["x"], "label": np.arange(len(rows)) % 2})

    def trace(own):
        sent = []

        def keep(sender, receiver, message):
            sent.append((sender, receiver, message.sequence, [x.tobytes() for x in message.wire()[2].values()]))

        game = game_with(Personal("same", curve=True), own=own, **settings)
        specs = {k: replace(s, family=classes, data=labelled(s.data), holdout=None) for k, s in game.specs.items()}
        release = classes.mean_statistics(labelled(rows_of(MEANS, 15, 7)))
        specs[0] = with_release(replace(specs[0], privacy=Privacy(2.0, secret=True)), release)
        game = Game(game.graph, specs)
        asked = Measurements(rows=5, count=4, test=labelled(rows_of(MEANS, 50, 8)), label="label")
        seen = list(engine(game, seed=3, moves=4, measurements=asked, on_delivery=keep))
        return sent, [one.time for one in seen], seen[-1].personal_states[0]["mean"]

    first, second = trace(10), trace(11)
    assert first[0]
    assert first[:2] == second[:2]
    assert (first[2] != second[2]).any()


def test_fedavg_is_fine_tuned_on_the_exact_rows_and_its_generator_is_not():
    outcome = play(game_with(exchange="fedavg"), "rounds", moves=2, keep_states=True)
    merged = [outcome.states[k]["model"]["mean"] for k in (0, 1)]
    np.testing.assert_array_equal(*merged)
    assert np.abs(load_personal(outcome, 0).mean_parameters - MEANS).mean() < np.abs(merged[0] - MEANS).mean()


def test_cross_validated_smoothing_beats_a_fixed_pseudo_count_on_uniform_bits():
    half = np.full(40, 0.5)
    spec = PlayerSpec(FAMILY, data=rows_of(half, 15, 0), holdout=rows_of(half, 400, 1), smoothing=1.0)
    fixed = FAMILY.log_density(spec.holdout, spec.private_mean()).mean()
    assert fixed < smoothed_log_likelihood(spec) == pytest.approx(40 * np.log(0.5), abs=0.2)
    assert smoothed_log_likelihood(replace(spec, holdout=None)) is None


def test_invalid_settings_are_refused():
    with pytest.raises(GameError, match="'same' has options, but takes its settings and variables from the generator"):
        Personal("same", {"smoothing": 2})
    with pytest.raises(GameError, match="source_weights is 'all', expected auto, learned, unchanged"):
        Personal("same", source_weights="all")
    with pytest.raises(ValueError, match="'ray' does not support .*must not delay messages"):
        prepare(plan_of("play.runner=ray", "model.personal.curve=true", "play.measurements=3"))
    game = game_with(exchange="fedavg")
    with pytest.raises(ValueError, match="player 0 has the personal model 'same', but others exchange"):
        require_exchange(Game(game.graph, {**game.specs, 1: replace(game.specs[1], personal="mlp")}))


def plan_of(*settings):
    experiment = {
        "name": "few",
        "topology": {"generator": "complete", "arguments": {"n": 3}},
        "data": {"rows": 100},
        "model": {"family": "bernoulli", "dimension": 8, "smoothing": 1.0, "personal": {"kind": "same", "sample": 2}},
        "privacy": {"epsilon": 1.0, "secret": False},
        "play": {"runner": "rounds", "moves": 2},
    }
    return experiment_of(experiment, settings=list(settings))


@pytest.mark.parametrize(
    "model",
    [
        [],
        pytest.param(
            [
                "model={kind: trees, personal: {kind: same, sample: 2}}",
                "data={source: breast-cancer}",
                "play.measure=0",
            ],
            marks=pytest.mark.slow,
        ),
    ],
)
def test_generate_uses_the_protected_generator_unless_asked(model, tmp_path):
    run = run_experiment(plan_of(*model), out=tmp_path / "run")
    owners = [one["player"] for one in run.players if one["personal_model"]]
    protected, personal = generate(tmp_path / "run", rows=50), generate(tmp_path / "run", rows=50, personal=True)
    assert "from the generators that played" in " ".join(protected.notes)
    assert "personal models, which no privacy budget covers" in " ".join(personal.notes)
    assert (len(protected.batches), list(personal.batches)) == (3, list(map(str, owners)))
    assert all(rows.digest() != protected.batches[name].digest() for name, rows in personal.batches.items())
    assert getattr(load_personal(tmp_path / "run", owners[0]), "accountant", None) is None
    assert run.summary["gain"]["players"] == 2

    other = next(one["player"] for one in run.players if not one["personal_model"])
    with pytest.raises(GenerationError, match=f"player {other} has no personal model; choose one of"):
        generate(tmp_path / "run", other, personal=True)
    result = CliRunner().invoke(
        app, ["generate", str(tmp_path / "run"), "--out", str(tmp_path / "x.csv"), "--personal"]
    )
    assert result.exit_code == 0
    assert "no privacy budget covers" in result.output


@pytest.mark.parametrize(
    ("personal", "message"),
    [
        ("{}", "holds no personal model"),
        pytest.param("{kind: mlp, options: {steps: 2}}", "which generates no rows", marks=pytest.mark.slow),
    ],
)
def test_generate_refuses_a_personal_model_that_cannot_generate(personal, message, tmp_path):
    model = f"model={{family: class-conditional-gaussian, smoothing: 1, personal: {personal}}}"
    run_experiment(plan_of(model, "privacy={}"), out=tmp_path / "run")
    with pytest.raises(GenerationError, match=message):
        generate(tmp_path / "run", personal=True)
