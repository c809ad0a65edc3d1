"""A user's generator has the abilities of the built-in ones, through public names alone."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.agents import EmpiricalModel, LowRankMixtureModel, TreeModel
from nashgossip.games import ModelTags, Part, PartCodec, Recommendation
from nashgossip.games.model_traits import tags_of
from nashgossip.runners import run_data
from nashgossip.topology import trust

ROWS = 240
CENTRE = 4.0


def draw(space, centres, shares, n, rng):
    y = rng.choice(len(shares), n, p=shares)
    return space.batch({"x": rng.normal(centres[y], 0.3), "y": y})


def split(model, mass, max_bytes):
    present = np.flatnonzero(model.shares)
    return [Part(int(c), mass * model.shares[c], np.array([c, model.centres[c]]).tobytes()) for c in present]


def read(space, data):
    label, centre = np.frombuffer(data)
    return lambda n, rng: draw(space, np.full(2, centre), np.eye(2)[int(label)], n, rng)


class Centres:
    model_tags = ModelTags(
        label=True,
        few_exchanges=True,
        most_rows=70,
        parts=PartCodec(split=split, read=read),
        recommend=lambda game: Recommendation(options={"players": len(game.everyone)}),
        implied_options=lambda spec, options, rows: {"classes": spec.variables["y"].categories},
    )

    def __init__(self, space, *, players=0, classes=2):
        self.space = space
        self.centres = np.zeros(classes)
        self.shares = np.full(classes, 1 / classes)

    def learn(self, sources, rng):
        x = np.concatenate([source.batch["x"] for source in sources])
        y = np.concatenate([source.batch["y"] for source in sources])
        counts = np.bincount(y, minlength=2)
        self.centres = np.bincount(y, x, minlength=2) / np.maximum(counts, 1)
        self.shares = counts / len(y)

    def generate(self, n, rng):
        return draw(self.space, self.centres, self.shares, n, rng)

    def class_probabilities(self, batch):
        nearest = np.abs(batch["x"][:, None] - self.centres).argmin(axis=1)
        return np.eye(2)[nearest]

    def state(self):
        return {"centres": self.centres.copy(), "shares": self.shares.copy()}

    def load(self, state):
        self.centres = state["centres"]
        self.shares = state["shares"]

    def recorded_loss_curve(self):
        return [(1, 0.5), (2, 0.25)]

    @property
    def model_for_user(self):
        return self.shares.tolist()


def played(folder, settings):
    """Plays three sites, of which only the first has the class 1."""
    trust(__name__)
    owner = np.arange(ROWS) % 3
    y = (owner == 0).astype(int)
    table = pd.DataFrame({"x": np.random.default_rng(0).normal(CENTRE * y, 0.3), "y": y, "owner": owner})
    settings = {"model.kind": Centres, "play.runner": "rounds", **settings}
    return run_data(table, label="y", player="owner", settings=settings, out=folder / "run")


@pytest.mark.slow
def test_tags_derive_the_settings_and_optional_members_reach_the_run(tmp_path):
    run = played(tmp_path, {})
    assert run.experiment.model.options == {"players": 3, "classes": 2}
    assert [entry["samples"] for entry in run.experiment.model.players.values()] == [70] * 3
    assert min(run.model("1")) > 0
    assert [player["training_loss"] for player in run.players] == [[[1, 0.5], [2, 0.25]]] * 3


@pytest.mark.slow
def test_flooding_sends_the_parts_of_a_users_generator(tmp_path):
    run = played(tmp_path, {"play.exchange": "flooding", "model.personal.kind": "same"})
    assert run.model("1") == [1, 0]  # A flooded generator keeps its first fit.
    assert run.frame("outcome")["accuracy"].min() == 1  # The centres are 13 standard deviations apart.


def test_a_subclass_inherits_the_tags_that_it_leaves_open():
    class Declares(TreeModel):
        model_tags = ModelTags(label=True, keeps_rules=False)

    class Replaces(LowRankMixtureModel):
        def learn(self, sources, rng): ...

    declares = tags_of(Declares)
    assert (declares.gaps, declares.keeps_rules, declares.modality) == (False, False, "table")
    assert declares.recommend is TreeModel.model_tags.recommend
    replaces = tags_of(Replaces)
    assert (replaces.label, replaces.few_exchanges) == (False, False)
    assert replaces.parts is LowRankMixtureModel.model_tags.parts


@pytest.mark.parametrize(
    ("parent", "given", "release"),
    [(TreeModel, None, "protected"), (TreeModel, "real", "real"), (EmpiricalModel, None, "real")],
)
def test_a_subclass_with_its_own_tags_inherits_only_a_protected_release(parent, given, release):
    class Child(parent):
        model_tags = ModelTags(label=True, release=given)

    class Grandchild(Child):
        def learn(self, sources, rng): ...

    assert tags_of(Child).release == tags_of(Grandchild).release == release


def test_an_unknown_form_of_integers_is_refused():
    with pytest.raises(ValueError, match="integers is 'bytes'"):
        ModelTags(integers="bytes")
