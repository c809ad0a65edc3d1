"""Up to 0.11, moves read their messages at the `end` by default, and runs of all engines stored that value."""

import pytest
import yaml

import nashgossip as ng
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.capabilities import simulates_time
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.studies.definition.loading import dump_study, load_study, parse_study

pytestmark = pytest.mark.filterwarnings("error")


def written_out(settings):
    return yaml.safe_load(dump_experiment(load_experiment("ring", settings)))


def store(folder, content):
    file = folder / "ring.yaml"
    file.write_text(yaml.safe_dump(content))
    return file


def test_only_a_written_out_experiment_without_the_key_reads_at_the_end(tmp_path):
    content = written_out({"play.runner": "virtual"})
    assert load_experiment(store(tmp_path, content)).network.read_at == "start"
    del content["network"]["read_at"]
    assert load_experiment(store(tmp_path, content)).network.read_at == "end"
    del content["cluster"]
    assert load_experiment(store(tmp_path, content)).network.read_at == "start"


def test_a_written_out_study_without_the_key_reads_at_the_end(tmp_path):
    content = yaml.safe_load(dump_study(parse_study({"name": "ring", "experiment": "poisson"}).whole()))
    del content["experiment"]["network"]["read_at"]
    assert load_study(store(tmp_path, content)).base()["network"]["read_at"] == "end"


@pytest.mark.parametrize("read_at", ["start", "end"])
@pytest.mark.parametrize(
    ("runner", "mode"),
    [("rounds", "synchronous"), ("virtual", "neighbours"), ("fleet", "synchronous"), ("ray", "asynchronous")],
)
def test_an_engine_without_a_choice_accepts_both_readings(runner, mode, read_at):
    experiment = load_experiment("ring", {"play.runner": runner, "play.mode": mode, "network.read_at": read_at})
    assert not any(prepare(experiment).review.values())
    assert simulates_time(experiment) == (runner == "virtual")


def test_a_choice_of_the_start_in_0_11_keeps_ray_in_simulated_time(tmp_path):
    content = written_out({"play.runner": "ray"})
    assert not simulates_time(load_experiment(store(tmp_path, content)))
    del content["model"]["release"], content["model"]["sender"]
    assert simulates_time(load_experiment(store(tmp_path, content)))
    content["network"]["read_at"] = "end"
    assert not simulates_time(load_experiment(store(tmp_path, content)))


@pytest.mark.slow
def test_a_study_of_several_engines_and_modes_plays_with_the_end(tmp_path):
    settings = {"network.read_at": "end", "play.moves": 2}
    study = {"experiment": "ring", "set": settings, "vary": {"play.runner": ["rounds", "virtual"]}, "seeds": 1}
    assert len(ng.study(study, out=tmp_path / "study", jobs=1).table) == 2
