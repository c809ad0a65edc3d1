"""Players draw the privacy noise that version 0.7.0 drew. Other noise would release a stored run's rows again."""

from functools import partial

import numpy as np
import pytest

from nashgossip.agents import LowRankMixtureModel, NaiveBayesModel, Player, TreeModel
from nashgossip.games import PlayerSpec, Privacy, Space, Variable
from nashgossip.games.releases.queries import Queries

ROWS = 300
LABEL = Variable("y", "categorical", categories=2)
TABLE = Space((Variable("a", "categorical", categories=5), Variable("b", "binary"), LABEL))
ARRAYS = Space((Variable("x", "real", (3,), low=0.0, high=6.0), LABEL))
MODELS = {
    "trees": partial(TreeModel, TABLE, label="y"),
    "naive-bayes": partial(NaiveBayesModel, ARRAYS, label="y"),
    "mixture": partial(LowRankMixtureModel, ARRAYS),
}
BUDGETS = {"plain": {}, "adaptive": {"adaptive": True}}

RECORDED = {
    ("trees", "plain"): 13.04927,
    ("trees", "adaptive"): 4.96,
    ("naive-bayes", "plain"): 10.46657,
    ("naive-bayes", "adaptive"): -0.44937,
    ("mixture", "plain"): 10.46657,
    ("mixture", "adaptive"): -0.44937,
}
"""The results of `total_noise` with the code of version 0.7.0."""


def total_noise(kind, budget, *, noise_seed=0, training_seed=0):
    """Returns the sum of all noise that a player adds to its queries, in standard deviations."""
    noises = []
    noisy = Queries.noisy

    def recording(queries, exact, sensitivity, deviation):
        answer = noisy(queries, exact, sensitivity, deviation)
        noises.append(np.sum(answer - exact) / deviation)
        return answer

    # The noise depends on the bytes of the rows, and whole numbers are the same on every processor.
    k = np.arange(ROWS)
    values = {"a": k % 5, "b": k // 3 % 2, "x": np.outer(k, [1.0, 2.0, 3.0]) % 7, "y": k % 2}
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Queries, "noisy", recording)
        model = MODELS[kind]()
        rows = model.space.batch({name: values[name] for name in model.space.names})
        spec = PlayerSpec(model=MODELS[kind], data=rows, privacy=Privacy(8.0, seed=noise_seed, **BUDGETS[budget]))
        Player(0, model, spec, seed=training_seed, index=0).open()
    return sum(noises)


@pytest.mark.parametrize(("kind", "budget"), RECORDED)
def test_the_noise_stays_and_depends_only_on_its_own_seed(kind, budget):
    recorded = pytest.approx(RECORDED[kind, budget], abs=1e-4)
    assert total_noise(kind, budget) == recorded
    assert total_noise(kind, budget, training_seed=1) == recorded
    assert total_noise(kind, budget, noise_seed=1) != recorded
