"""Models that stratify generate more accurate messages, and `check_model` finds those that do it wrongly."""

import numpy as np
import pytest

from nashgossip.agents import (
    ConditionalGaussianModel,
    ConformanceError,
    EmpiricalModel,
    ExponentialFamilyModel,
    GeneratorWithClassifier,
    JointTable,
    NaiveBayesModel,
    PPCAModel,
    Source,
    TreeModel,
    check_model,
)
from nashgossip.games import Gaussian, Space, Variable, stratify_by
from nashgossip.games.messages.stratified import Stratified

CLASS = Variable("c", "categorical", categories=2)
REALS, BITS = Space((CLASS, Variable("x", "real", (2,)))), Space((CLASS, Variable("x", "binary", (2,))))
ROWS, MESSAGES = 100, 40

MODELS = {
    "trees": lambda: TreeModel(REALS),
    "table": lambda: JointTable(BITS),
    "naive-bayes": lambda: NaiveBayesModel(REALS, label="c"),
    "conditional-gaussian": lambda: ConditionalGaussianModel(REALS),
    "ppca": lambda: PPCAModel(REALS, components=1),
}


@pytest.mark.parametrize("name", MODELS)
def test_the_contrast_between_classes_is_unbiased_and_more_accurate(name):
    """The signs of the contrast cancel in the whole message, so it gains only from stratification within the class."""
    model, rng = MODELS[name](), np.random.default_rng(0)
    c = np.arange(600) % 2
    x = rng.normal(c[:, None] - 0.5, 1.0, (600, 2))
    model.learn([Source(model.space.batch({"c": c, "x": x > 0 if name == "table" else x}), 1.0, own=True)], rng)
    assert model.stratifies

    def contrast(batch):
        return (2 * batch["c"] - 1) * (batch["x"].sum(axis=1) - (name == "table"))

    plain, stratified = contrast(model.generate(ROWS * MESSAGES, rng)), Stratified(rng)
    means = np.array([contrast(model.generate(ROWS, stratified)).mean() for _ in range(MESSAGES)])
    variance = plain.var() / ROWS
    assert abs(means.mean() - plain.mean()) < 4 * np.sqrt((variance + means.var()) / MESSAGES)
    assert np.log(variance / means.var(ddof=1)) > 4 * np.sqrt(2 / (MESSAGES - 1))


def test_a_generator_with_a_classifier_stratifies_if_the_generator_does():
    classifier = ConditionalGaussianModel(REALS)
    assert GeneratorWithClassifier(PPCAModel(REALS), classifier).stratifies
    assert not GeneratorWithClassifier(EmpiricalModel(REALS), classifier).stratifies


def test_a_subclass_with_its_own_generate_stratifies_only_if_it_opts_in():
    class Renamed(ExponentialFamilyModel):
        pass

    class RowByRow(ExponentialFamilyModel):
        def generate(self, n, rng):
            noise = np.reshape([rng.standard_normal(2) for _ in range(n)], (n, 2))
            return self.space.batch({"x": self.mean_parameters + noise})

    class Declared(RowByRow):
        stratifies = True

    family = Gaussian((2,))
    assert [kind(family).stratifies for kind in (Renamed, RowByRow, Declared)] == [True, False, True]
    assert "stratifies" not in check_model(lambda: RowByRow(family))
    assert [kind(family).kind for kind in (Renamed, RowByRow)] == [family, None], "batched draws bypass `generate`"


class Noisy:
    """Generates the mean of its sources plus the noise that a function draws."""

    stratifies = True

    def __init__(self, noise, d):
        self.space, self.noise, self.mean = Space((Variable("x", "real", (d,)),)), noise, np.zeros(d)

    def learn(self, sources, rng):
        self.mean = sum(source.weight * source.batch["x"].mean(axis=0) for source in sources)

    def generate(self, n, rng):
        return self.space.batch({"x": self.mean + np.reshape(self.noise(rng, n, len(self.mean)), (n, len(self.mean)))})

    def state(self):
        return {"mean": self.mean.copy()}

    def load(self, state):
        self.mean = np.array(state["mean"])


SOUND = {
    "rows first": lambda rng, n, d: rng.standard_normal((n, d)),
    "column by column": lambda rng, n, d: np.transpose([rng.random(n) for _ in range(d)]),
    "within groups": lambda rng, n, d: stratify_by(rng, rng.integers(3, size=n)).random((n, d)),
    "with a shift of the whole message": lambda rng, n, d: rng.random((n, d)) + 0.3 * rng.standard_normal(),
}
BROKEN = {
    "row by row": (lambda rng, n, d: [rng.random(d) for _ in range(n)], "stratified rows are biased: a range of the"),
    "transposed": (lambda rng, n, d: rng.standard_normal((d, n)).T, "stratified rows are biased"),
    "transposed and mixed": (lambda rng, n, d: rng.standard_normal((d, n)).T.cumsum(axis=1), "rows are biased"),
    "scalars": (lambda rng, n, d: [rng.standard_normal() for _ in range(n * d)], "stratification gains nothing"),
    "seeded": (lambda rng, n, d: np.random.default_rng(rng.integers(2**31)).random((n, d)), "gains nothing"),
}


@pytest.mark.parametrize("name", SOUND)
def test_check_model_passes_sound_stratification(name):
    for seed in range(3):
        assert check_model(lambda: Noisy(SOUND[name], 3), seed=seed)[-1] == "stratifies"


@pytest.mark.parametrize(("name", "d"), [*((name, 2) for name in BROKEN), ("transposed", 50)])
def test_check_model_fails_wrong_stratification(name, d):
    noise, message = BROKEN[name]
    with pytest.raises(ConformanceError, match=message) as failure:
        check_model(lambda: Noisy(noise, d), rows=200)
    assert set(failure.value.failures) == {"stratifies"}


def test_check_model_fails_a_wrong_number_of_stratified_rows():
    class Padded(Noisy):
        def generate(self, n, rng):
            return super().generate(n + isinstance(rng, Stratified), rng)

    with pytest.raises(ConformanceError, match=r"generate\(0\) with stratified random numbers did not give 0 rows"):
        check_model(lambda: Padded(SOUND["rows first"], 2))


def test_check_model_skips_a_model_that_does_not_claim_to_stratify():
    class Modest(Noisy):
        stratifies = False

    assert "stratifies" not in check_model(lambda: Modest(BROKEN["transposed"][0], 2))
