"""One model generates, another tells classes, and they are one player."""

import numpy as np
import pytest

from nashgossip.agents import ConditionalGaussianModel, EmpiricalModel, GeneratorWithClassifier, Source, check_model
from nashgossip.games import Space, SpaceError, Variable
from nashgossip.games.data import load_digits
from nashgossip.games.privacy import PrivacyError
from nashgossip.runners import ExperimentError
from nashgossip.runners.experiments.sections.model.black_boxes import black_box

SPACE = Space((Variable("c", "categorical", categories=2), Variable("x", "real", (2,))))


def test_it_plays_by_the_protocol() -> None:
    checks = check_model(
        lambda: GeneratorWithClassifier(
            ConditionalGaussianModel(SPACE, smoothing=1.0), ConditionalGaussianModel(SPACE, smoothing=5.0)
        )
    )
    assert {"learns", "weights", "resumes"} <= set(checks)


def test_each_does_its_part() -> None:
    model = GeneratorWithClassifier(EmpiricalModel(SPACE), ConditionalGaussianModel(SPACE, smoothing=1.0))
    rows = SPACE.batch({"c": [0, 0, 1, 1], "x": [[-3, 0], [-2, 1], [2, 0], [3, 1]]})
    model.learn([Source(rows, 1.0, own=True)], np.random.default_rng(0))
    made = model.generate(50, np.random.default_rng(1))
    assert set(map(tuple, made["x"])) == set(map(tuple, rows["x"]))  # a Gaussian repeats nothing
    assert (model.class_probabilities(made).argmax(axis=1) == made["c"]).all()


def test_models_that_do_not_fit_are_refused() -> None:
    gaussian, wide = ConditionalGaussianModel(SPACE), Space((*SPACE, Variable("y", "real")))
    with pytest.raises(SpaceError, match="EmpiricalModel does not classify, expected a model that does"):
        GeneratorWithClassifier(gaussian, EmpiricalModel(SPACE))
    with pytest.raises(SpaceError, match="the generator is over y, but the classifier is not"):
        GeneratorWithClassifier(EmpiricalModel(wide), gaussian)
    with pytest.raises(SpaceError, match="the classifier predicts c, but the generator has no such variable"):
        GeneratorWithClassifier(EmpiricalModel(Space((SPACE["x"],))), gaussian)


def test_an_experiment_names_both() -> None:
    digits, options = load_digits(), {"smoothing": 2.0, "generator": {"kind": "empirical", "options": {"rows": 9}}}
    assert isinstance(black_box("conditional-gaussian", options, digits, 0)(), GeneratorWithClassifier)
    plain = black_box("conditional-gaussian", {**options, "generator": None}, digits, 0)()
    assert isinstance(plain, ConditionalGaussianModel)
    with pytest.raises(ExperimentError, match="`generator` of model 'conditional-gaussian' is 'empirical', expected a"):
        black_box("conditional-gaussian", {"generator": "empirical"}, digits, 0)
    with pytest.raises(PrivacyError, match="cannot learn with a privacy budget if it has a `generator`"):
        black_box("conditional-gaussian", options, digits, 0, private=object())  # type: ignore[arg-type]
