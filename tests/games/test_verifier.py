"""Verifiers: where they lead is known from the map's fixed point, and runs go there."""

from dataclasses import replace

import numpy as np
import pytest
from scipy.optimize import brentq
from scipy.stats import norm

from nashgossip.games import Game, Gaussian, PlayerSpec, Space, Variable, Verifier, equilibrium
from nashgossip.games.adversaries import ByClassifier, ByJudge, Near
from nashgossip.games.theory.equilibrium import ClosedForm, NoClosedFormError, passing_mean
from nashgossip.runners import play
from nashgossip.topology import attach_alpha, generate_graph

ALPHA, POINT = 0.3, 2.0


def truncated_mean(mu: float, keep: float) -> float:
    """E[x | x among the share `keep` nearest to POINT], x ~ N(mu, 1)."""
    inside = lambda r: norm.cdf(POINT + r - mu) - norm.cdf(POINT - r - mu)  # noqa: E731
    r = brentq(lambda r: inside(r) - keep, 0, 50)
    return float(mu - (norm.pdf(POINT + r - mu) - norm.pdf(POINT - r - mu)) / keep)


def game_of(graph: str, keep: float = 0.5) -> Game:
    family, weighted = Gaussian((1,)), attach_alpha(generate_graph(graph, n=3), ALPHA)
    rng = np.random.default_rng(0)
    verifier = Verifier(Near(point=POINT), keep)
    return Game(
        weighted,
        {i: PlayerSpec(family, data=rng.normal(size=(200, 1)), samples=1000, verifier=verifier) for i in weighted},
    )


@pytest.mark.parametrize("mu", [-1.0, 0.5, 2.0])
@pytest.mark.parametrize("keep", [0.2, 0.8])
def test_what_passes_has_the_mean_of_a_truncated_law(mu: float, keep: float) -> None:
    found = passing_mean(Gaussian((1,)), np.array([mu]), Verifier(Near(point=POINT), keep))
    assert found == pytest.approx([truncated_mean(mu, keep)], abs=4 / np.sqrt(keep * 20_000))


@pytest.mark.parametrize("graph", ["ring", pytest.param("star", marks=pytest.mark.exhaustive)])
@pytest.mark.slow
def test_a_biased_verifier_leads_players_to_the_fixed_point(graph: str) -> None:
    game = game_of(graph)
    own = np.mean([game.specs[i].private_mean() for i in game.players])
    limit = brentq(lambda mu: ALPHA * own + (1 - ALPHA) * truncated_mean(mu, 0.5) - mu, -5, 5)
    assert equilibrium(game).mean() == pytest.approx(limit, abs=0.02)
    outcome = play(game, seed=1, moves=60)
    assert outcome.outcome == "converged"
    ends = np.array([view.mean for view in outcome.last.players])
    assert ends.mean() == pytest.approx(limit, abs=0.03)
    assert outcome.prediction.noise_floor_rms is None  # what passes is no linear function of the means


def test_a_verifier_that_goes_by_the_model_has_no_closed_form() -> None:
    game = game_of("ring")
    spec = PlayerSpec(Gaussian((1,)), data=np.zeros((3, 1)), verifier=Verifier(ByClassifier()))
    with pytest.raises(NoClosedFormError, match="a verifier depends on its player's model"):
        ClosedForm.of(Game(game.graph, dict.fromkeys(game.players, spec)))


def test_keep_and_least_choose_rows() -> None:
    rows = Space((Variable("x", "real"),)).batch({"x": [0.0, 1.0, 2.0, 5.0]})
    assert Verifier(Near(), keep=0.3).passes(rows).tolist() == [True, True, False, False]
    assert Verifier(Near(), least=-1.0).passes(rows).tolist() == [True, True, False, False]
    assert not Verifier(Near(point=9), least=-1.0).passes(rows).any()
    with pytest.raises(ValueError, match="keep of a verifier is 0"):
        Verifier(Near(), keep=0)


def test_classifier_and_judge_prefer_rows_whose_label_they_believe() -> None:
    class Knows:
        def class_probabilities(self, rows: object) -> np.ndarray:
            return np.array([[0.9, 0.1], [0.2, 0.8]])

        probabilities = class_probabilities

    space = Space((Variable("c", "categorical", categories=2), Variable("x", "real")))
    rows = space.batch({"c": [0, 0], "x": [0.0, 0.0]})
    assert ByClassifier()(rows, Knows()) == pytest.approx(np.log([0.9, 0.2]))
    assert ByJudge(Knows(), "x", "c")(rows) == pytest.approx([0.9, 0.2])
    assert ByJudge(Knows(), "x")(rows) == pytest.approx([0.9, 0.8])
    with pytest.raises(ValueError, match="a verifier by classifier needs messages with one label"):
        ByClassifier()(rows, object())


def test_who_lets_nothing_pass_learns_from_its_own_rows() -> None:
    game = game_of("ring")
    specs = {i: replace(game.specs[i], verifier=Verifier(Near(), least=1.0)) for i in game.players}
    alone = Game(game.graph, specs)
    own = np.stack([specs[i].private_mean() for i in game.players])
    np.testing.assert_allclose(equilibrium(alone), own, rtol=1e-12)
    outcome = play(alone, moves=10)
    np.testing.assert_allclose([view.mean for view in outcome.last.players], own, rtol=1e-12)
    assert outcome.last.players[0].rejected == {"verifier": 20}


@pytest.mark.parametrize(("keep", "count"), [(0.07, 7), (0.55, 55), (0.071, 8), (0.001, 1)])
def test_the_share_kept_is_rounded_up_only_where_it_is_not_whole(keep: float, count: int) -> None:
    rows = Gaussian((1,)).space.batch({"x": np.arange(100.0)[:, None]})
    assert Verifier(Near(point=POINT), keep).passes(rows).sum() == count
