"""One entry of the table of defaults changes a default generator, and nothing else."""

import numpy as np
import pytest

from nashgossip import agents
from nashgossip.agents.models.describing.description import trains_on_release
from nashgossip.runners import ExperimentError, load_experiment
from nashgossip.runners.experiments.default_models import DEFAULTS, Default
from nashgossip.runners.experiments.left_out import DEFAULT_KIND
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology import trust

pytestmark = pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")

SECOND = f"{__name__}:Resampler"
BUDGET = {"epsilon": 8.0, "clip": 3.0, "secret": False}


class Resampler:
    """A generator without a privacy mechanism, which trains on a release under a budget."""

    def fit(self, frame):
        self.frame = frame

    def sample(self, n):
        return self.frame.sample(n, replace=True)


@pytest.fixture
def arrays(tmp_path, monkeypatch):
    """Installs a second default for arrays, and returns a section `data` with arrays."""
    trust(__name__)
    monkeypatch.setitem(DEFAULTS, "arrays", Default(SECOND))
    labels = np.arange(200) % 2
    np.savez(tmp_path / "rows.npz", x=np.random.default_rng(0).normal(labels[:, None], 1, (200, 3)), label=labels)
    return {"source": "npz", "file": str(tmp_path / "rows.npz"), "label": "label"}


def experiment_on(data, **sections):
    topology = {"generator": "complete_graph", "arguments": {"n": 2}}
    short = {"runner": "rounds", "moves": 2, "samples": 50}
    return load_experiment({"name": "defaults", "topology": topology, "data": data, "play": short, **sections})


def played(experiment):
    """Plays the experiment to its end, and returns the specification of a player."""
    ready = prepare(experiment, examined=False)
    steps = ready.playthrough()
    for _ in steps:
        pass
    assert steps.outcome().last.time == 2
    return ready.game.specs[0]


@pytest.mark.parametrize("privacy", [{}, BUDGET])
def test_a_second_default_for_arrays_plays(arrays, privacy):
    experiment = experiment_on(arrays, privacy=privacy)
    assert experiment.model.kind == SECOND
    assert trains_on_release(played(experiment)) == bool(privacy)


@pytest.mark.parametrize("privacy", [{}, BUDGET])
def test_the_former_default_plays_by_its_name(arrays, privacy):
    spec = played(experiment_on(arrays, privacy=privacy, model={"kind": "low-rank-mixture"}))
    assert spec.traits.model_class is agents.LowRankMixtureModel


def test_a_stored_study_keeps_the_derived_options_of_the_former_default(arrays):
    ready = prepare(experiment_on(arrays, model={DEFAULT_KIND: "low-rank-mixture"}), examined=False)
    assert ready.experiment.model.options["covariance"] == "shared"


def test_the_former_default_of_tables_still_refuses_to_pass_on_real_rows(monkeypatch):
    monkeypatch.setitem(DEFAULTS, "table", Default("naive-bayes"))
    model = {"kind": "trees", "sender": "pass-on"}
    with pytest.raises(ExperimentError, match="model.sender"):
        prepare(experiment_on({"source": "breast-cancer"}, model=model, commons=["0"]), examined=False)


def test_one_entry_changes_the_default_of_texts(tmp_path, monkeypatch):
    monkeypatch.setitem(DEFAULTS, "texts", Default("ngram"))
    (tmp_path / "texts.txt").write_text("".join(f"line {k}\n" for k in range(40)))
    spec = played(experiment_on({"source": "text", "file": str(tmp_path / "texts.txt")}))
    assert spec.traits.model_class is agents.NgramModel
