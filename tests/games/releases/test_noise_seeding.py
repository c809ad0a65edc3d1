"""Different queries get independent privacy noise from one seed, and stored runs keep their noise."""

import dataclasses

import numpy as np
import pytest
import yaml

from nashgossip.agents.models.trees.release import private_rows
from nashgossip.games import Gaussian, Privacy, Space, Variable
from nashgossip.games.families import GaussianDiagonal
from nashgossip.games.metadata.grid import Grid
from nashgossip.games.privacy import PrivacyError, clipped_mean, noise_generator, released_mean
from nashgossip.games.variables.variable import Units
from nashgossip.runners import load_experiment, run_experiment
from nashgossip.runners._compat.studies.stored_studies import as_begun, as_study_was_stored
from nashgossip.runners.experiments.conditions import review_settings
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.sections.privacy.budgets import budgets_of
from nashgossip.runners.studies.definition.study_file import parse_study
from nashgossip.runners.studies.planning.trials import plan_trials

BUDGET = Privacy(0.5, seed=718293046152738495)
OLD = dataclasses.replace(BUDGET, noise_version=1)
VARIABLE = Variable("x", "real", units=Units(1.0, low=0.0, high=9.0))


def test_queries_that_differ_in_anything_get_other_noise():
    queries = [
        None,
        1,
        "1",
        [1, 2],
        [[1], 2],
        [[1, 2]],
        {"a": 1},
        {"b": 1},
        np.zeros(2),
        np.zeros((2, 1)),
        VARIABLE,
        dataclasses.replace(VARIABLE, units=Units(1.0, low=-1.0, high=9.0)),
    ]
    drawn = [noise_generator(BUDGET, [3], query).random() for query in queries]
    assert len(set(drawn)) == len(queries)
    assert drawn == [noise_generator(BUDGET, [3], query).random() for query in queries]


def test_version_1_ignores_the_query():
    assert noise_generator(OLD, [3], "any").random() == np.random.default_rng([OLD.seed, 3]).random()
    with pytest.raises(PrivacyError, match="noise_version is 4, expected 1, 2 or 3"):
        Privacy(1.0, noise_version=4)


@pytest.mark.parametrize(("budget", "leaks"), [(BUDGET, False), (OLD, True)])
def test_a_shifted_bound_does_not_reveal_differences_of_counts(budget, leaks):
    rng = np.random.default_rng(0)
    stay = rng.integers(20, 30, 2000)

    def counts(low):
        grid = Grid(Space((Variable("stay", "real", units=Units(1.0, low=low, high=low + 10.0)),)))
        cells = grid.cells([grid.space.batch({"stay": stay.astype(float)})])
        made = private_rows(grid.fields, cells, len(stay), -1, budget)
        return np.bincount(made.values[:, 0].astype(int) - low, minlength=11)

    error = np.std((counts(20) - counts(19))[1:10] - np.diff(np.bincount(stay - 20)))
    assert (error < 4) == leaks  # Independent noise has a standard deviation of 18 rows.


@pytest.mark.parametrize(("budget", "leaks"), [(BUDGET, False), (OLD, True)])
def test_two_families_on_the_same_rows_get_independent_noise(budget, leaks):
    budget = dataclasses.replace(budget, clip=2.0)
    x = np.random.default_rng(0).normal(size=(40, 50))
    noises = []
    for family in (Gaussian((50,)), GaussianDiagonal((50,))):
        rows = family.space.batch({"x": x})
        noises.append((released_mean(family, rows, budget) - clipped_mean(family, rows, 2.0))[:50])
    assert (abs(np.corrcoef(noises)[0, 1]) > 4 / np.sqrt(50)) == leaks


def test_one_release_has_the_same_noise_in_versions_2_and_3():
    family = Gaussian((3,))
    rows = family.space.batch({"x": np.zeros((10, 3))})
    old, new = (released_mean(family, rows, Privacy(1.0, clip=2.0, noise_version=version)) for version in (2, 3))
    np.testing.assert_array_equal(old, new)


@pytest.mark.parametrize("written", [{"noise_version": 2}, {}])
def test_a_stored_study_keeps_renyi_accounting_even_if_a_trial_replaces_the_section(written):
    study = parse_study({"name": "s", "experiment": "private", "seeds": 1, "set": {"privacy": {"epsilon": 2.0}}})
    new = study.base()
    privacy = as_study_was_stored({"experiment": new | {"privacy": written}})["experiment"]["privacy"]
    for base, version in ((new, 3), (as_begun(new, new | {"privacy": privacy}), 2)):
        (trial,) = plan_trials(study, base)
        assert experiment_of(base, settings=trial.settings).privacy.noise_version == version


def test_version_2_of_a_stored_run_without_a_budget_gives_no_warning():
    assert review_settings(load_experiment("ring", ["privacy.noise_version=2"])) == {"privacy.noise_version": None}


@pytest.mark.slow
def test_a_run_that_was_stored_without_a_noise_version_keeps_version_1(tmp_path):
    run_experiment(load_experiment("private", ["play.moves=1"]), out=tmp_path / "run", progress=False)
    file = tmp_path / "run" / "experiment.yaml"
    assert budgets_of(load_experiment(file), [0])[0].noise_version == 3
    content = yaml.safe_load(file.read_text())
    del content["privacy"]["noise_version"]
    del content["data"]["blind"]  # No release stored this key without a noise version.
    file.write_text(yaml.safe_dump(content))
    assert budgets_of(load_experiment(file), [0])[0].noise_version == 1
