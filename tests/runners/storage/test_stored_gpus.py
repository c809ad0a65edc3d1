"""Up to 0.11, every stored experiment has `cluster.gpus: 0`, which was the default."""

import pytest

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.studies.definition.loading import dump_study, load_study, parse_study
from nashgossip.runners.studies.planning.plans import Plans
from nashgossip.runners.studies.reuse.sources import Sources


def store(file, text):
    assert text.count("gpus: null") == 1
    file.write_text(text.replace("gpus: null", "gpus: 0.0"))
    return file


@pytest.mark.parametrize(("runner", "gpus"), [("virtual", None), ("ray", 0)])
def test_only_an_experiment_on_ray_keeps_its_gpus_off(tmp_path, runner, gpus):
    text = dump_experiment(load_experiment("ring", {"play.runner": runner}))
    assert load_experiment(store(tmp_path / "ring.yaml", text)).cluster.gpus == gpus


@pytest.mark.parametrize("runners", [{}, {"set": {"play.runner": "ray"}}, {"vary": {"runner": ["virtual", "ray"]}}])
def test_stored_trials_have_the_hashes_of_new_ones(tmp_path, runners):
    def hashes(file):
        plans = Plans.of(file, file.base(), Sources())
        return [plans.hash_of(trial) for trial in plans.trials]

    new = parse_study({"name": "ring", "experiment": "ring", "seeds": 1, **runners}).whole()
    stored = load_study(store(tmp_path / "ring.yaml", dump_study(new)))
    assert hashes(stored) == hashes(new)
    assert stored.base()["cluster"]["gpus"] == (0 if "set" in runners else None)
