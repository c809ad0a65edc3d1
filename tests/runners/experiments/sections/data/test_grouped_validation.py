"""With `data.group`, no validation inside a player separates the visits of a patient, and no message has groups."""

import pickle

import numpy as np
import pandas as pd
import pytest
from sklearn.linear_model import RidgeCV
from sklearn.model_selection import PredefinedSplit

import nashgossip as ng
from nashgossip.agents import Source
from nashgossip.agents.blueprint import blueprints
from nashgossip.agents.exchange.parameters.fine_tuning import mixed_with_own_rows
from nashgossip.agents.metrics.scoring.copies import own_copies
from nashgossip.agents.metrics.scoring.regret import gain_of_clone
from nashgossip.agents.models.ensemble.committee import _trend
from nashgossip.agents.models.ensemble.discriminant import Rows
from nashgossip.agents.models.ensemble.model import EnsembleClassifier, EnsembleRegressor
from nashgossip.agents.models.ensemble.stacking import out_of_fold
from nashgossip.agents.personal.sources import validated_sources
from nashgossip.agents.weighting.learned.moments import Moments
from nashgossip.agents.weighting.learned.statistics import SufficientStatistics
from nashgossip.games import Gaussian, PlayerSpec, Space, Variable
from nashgossip.games.metadata.columns import Column
from nashgossip.games.space import groups_of, with_groups
from nashgossip.runners import build_game, load_experiment
from nashgossip.runners.scoring.table_metrics import detector_auc
from nashgossip.runners.scoring.table_rows import table_rows

from .....row_losses import row_losses

FAMILY = Gaussian((6,))


def visits(patients, each, seed=0):
    """Returns rows of patients whose visits are identical."""
    x = np.random.default_rng(seed).normal(size=(patients, 6)).repeat(each, axis=0)
    return with_groups(FAMILY.space.batch({"x": x}), np.arange(1, patients + 1).repeat(each))


def game_of(settings=None, patients=30):
    """Returns a game in which the column `trait` identifies the patient."""
    rng = np.random.default_rng(0)
    patient = rng.permutation(np.arange(patients).repeat(6))
    frame = pd.DataFrame(rng.normal(size=(patients, 2))[patient], columns=["trait", "other"])
    frame = frame.assign(patient=[f"p{k}" for k in patient], site=patient % 2)
    data = {"source": "table", "file": frame, "player": "site", "group": "patient"}
    plan = {"topology": {"generator": "complete", "arguments": {"n": 2}}, "data": data, "model": {"kind": "trees"}}
    return build_game(load_experiment(plan, settings or {}))


class Witness:
    """A model that records the rows which it is fitted to, and those on which it is then validated."""

    def __init__(self):
        self.learned, self.scored = set(), set()

    def learn(self, sources, rng):
        self.learned |= {x for source in sources if source.own for x in source.batch["x"][:, 0]}

    def log_density(self, rows):
        self.scored |= set(rows["x"][:, 0])
        return np.zeros(len(rows))

    def state(self):
        return {}

    def load(self, state):
        pass


@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"data.missing": {"default": {"other": 0.3}}},
        {"data.train_rows": 40},
        {"data.pool": True},
        {"data.stream": {"rows": 20, "shared": True}},
        {"model": {"family": "product"}},
    ],
    ids=str,
)
def test_the_rows_of_a_player_carry_their_groups_to_another_process(settings):
    for spec in pickle.loads(pickle.dumps(game_of(settings).specs)).values():
        for parts in (spec.parts, spec.holdout_parts):
            traits = np.concatenate([part["trait"] for part in parts]).tolist()
            groups = groups_of(parts).tolist()
            assert len(set(zip(traits, groups, strict=True))) == len(set(traits)) == len(set(groups)) < len(traits)


def test_no_message_has_groups():
    game = game_of()
    speaker = blueprints(game, seed=0)[0].build().speaker
    rows = game.specs[0].parts[0]
    move = speaker.publish(1, [1], lambda n: (rows.select(slice(n)), None))
    assert [groups_of([message.content]) for message in move.messages.values()] == [None]


def test_the_folds_of_the_ensemble():
    rows = visits(10, 4)
    own = Rows(rows["x"], np.arange(40) % 2, np.full(40, 1 / 40), groups_of([rows]))
    seen = [
        out_of_fold(one, lambda fitted, x: np.isin(x[:, 0], fitted.x[:, 0]), np.random.default_rng(0))
        for one in (own, own._replace(groups=None))
    ]
    assert (seen[0].sum(), seen[1].sum()) == (0, 40)


def test_the_penalty_of_the_ridge_regression():
    rows = visits(10, 7)
    x, groups = rows["x"] / 3, groups_of([rows])
    y = np.random.default_rng(1).normal(size=10).repeat(7)
    by_rows = RidgeCV(np.logspace(-2, 4, 7))
    by_groups = RidgeCV(by_rows.alphas, cv=PredefinedSplit(groups % 5), scoring="neg_mean_squared_error")
    assert by_groups.fit(x, y).alpha_ > by_rows.fit(x, y).alpha_
    np.testing.assert_allclose(_trend(x, y, np.full(70, 1 / 70), groups)(x)[:, 0], by_groups.predict(x), atol=1e-6)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("patients", [1, 2, 3])
@pytest.mark.parametrize("noisy", [False, True])
@pytest.mark.parametrize("classes", [None, 2])
def test_the_ensemble_learns_from_very_few_groups(patients, noisy, classes):
    space = Space((*FAMILY.space, Variable("y", "categorical" if classes else "real", categories=classes)))
    own, other = (
        with_groups(space.batch({"x": rows["x"], "y": groups_of([rows]) % 2}), groups_of([rows]))
        for rows in (visits(patients, 30), visits(50, 1, seed=1))
    )
    model = (EnsembleClassifier if classes else EnsembleRegressor)(space, "y", noisy=noisy)
    model.learn([Source(own, 0.5, own=True), Source(with_groups(other, None), 0.5)], np.random.default_rng(0))
    assert np.isfinite([row_losses(model, other), row_losses(model._for_own_population(), other)]).all()


def test_the_weight_of_received_rows_and_the_regret():
    rows, models = visits(12, 5), []
    own = [Source(rows.select(slice(k, None, 2)), 0.25, own=True) for k in range(2)]

    def new_model():
        models.append(Witness())
        return models[-1]

    rng = np.random.default_rng(0)
    validated_sources([*own, Source(with_groups(visits(9, 1, seed=1), None), 0.5)], new_model, rng)
    gain_of_clone(Witness(), new_model, own, [], 1, rng)
    assert len(models) == 13
    assert all(len(model.learned) + len(model.scored) == len(model.learned | model.scored) == 12 for model in models)


@pytest.mark.parametrize("patients", [1, 5])
def test_repeated_visits_do_not_change_fine_tuning(patients):
    once, often = (mixed_with_own_rows(FAMILY, np.zeros(6), visits(patients, each), 0.0) for each in (1, 10))
    np.testing.assert_allclose(often, once)


@pytest.mark.parametrize(
    "statistics", [lambda rows: SufficientStatistics(FAMILY, rows, 0.0), lambda rows: Moments([rows], rows.space, None)]
)
def test_repeated_visits_do_not_change_the_variance_for_learned_weights(statistics):
    once, often = statistics(with_groups(visits(12, 1), None)), statistics(visits(12, 10))
    expected, found = (one.variances([FAMILY.space], one.own)[0] for one in (once, often))
    np.testing.assert_allclose(found, expected, rtol=1e-6)


def test_equal_visits_of_one_patient_do_not_explain_copies():
    space = Space((Variable("a", "real"),))
    rows = space.batch({"a": np.arange(20.0).repeat(2)})
    for data, chance in ((rows, 1.0), (with_groups(rows, np.arange(1, 21).repeat(2)), 0.0)):
        spec = PlayerSpec(model=Witness, space=space, data=data)
        (search,) = own_copies([Column("a", "a", "real")], spec, rows, first=False)
        assert search[2] == chance


@pytest.mark.slow
def test_the_detector_does_not_recognise_patients():
    game = game_of({"data.holdout": 0.5}, patients=200)
    rng = np.random.default_rng(1)
    new = {
        player: spec.variables.batch({name: rng.normal(size=300) for name in spec.variables.names})
        for player, spec in game.specs.items()
    }
    rows = table_rows(game, new)
    samples = rows.fields, rows.held_out.cells, rows.generated.cells
    grouped = detector_auc(*samples, rows.held_out.groups)
    assert abs(grouped.value - 0.5) < 3 * grouped.error < detector_auc(*samples).value - 0.5


@pytest.mark.slow
def test_the_prediction_for_the_own_population_holds_for_new_patients(tmp_path):
    rng = np.random.default_rng(0)
    effect = rng.normal(size=12)
    effect /= np.linalg.norm(effect)

    def patients(site, count, each):
        traits = rng.normal(size=(count, 12))
        x = traits.repeat(each, axis=0) + 0.15 * rng.normal(size=(count * each, 12))
        risk = (traits @ effect + 0.4 * rng.normal(size=count)).repeat(each) + 0.05 * rng.normal(size=len(x))
        names = [f"{site}{k // each}" for k in range(len(x))]
        return pd.DataFrame(x.round(3)).add_prefix("c").assign(risk=risk.round(3), site=site, patient=names)

    frame = pd.concat([patients("large", 800, 1), patients("east", 14, 10), patients("west", 14, 10)])
    new = patients("new", 1000, 1)
    plan = {
        "topology": {"generator": "complete", "arguments": {"n": 3}},
        "model": {"kind": "default"},
        "data": {"source": frame, "label": "risk", "player": "site", "group": "patient"},
        "play": {"runner": "rounds", "moves": 2, "samples": 2000},
    }
    run = ng.run_experiment(plan, out=tmp_path / "run", progress=False)

    def r2(site, population):
        predicted = ng.predict(run, new.filter(regex=r"^c\d"), player=site, population=population)["risk"]
        return 1 - ((predicted - new.risk) ** 2).mean() / new.risk.var()

    own, overall = (np.mean([r2(site, population) for site in ("east", "west")]) for population in ("own", "all"))
    assert own > overall - 0.15 > 0.6
