"""The interval between the records of a run with short moves."""

import pytest

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.files.loading import dump_experiment, parse_experiment
from nashgossip.runners.experiments.prepare import prepare

from ....plain_modules import ClassMeans

ONE_STEP = {
    "topology": {"generator": "ring", "arguments": {"n": 4}},
    "data": {"source": "digits"},
    "model": {"kind": ClassMeans, "options": {"steps": 1}},
    "play": {"moves": 10_000, "samples": 64},
}


@pytest.mark.parametrize(
    ("settings", "every"),
    [
        ({}, 50),
        ({"model.options.steps": 10}, 5),
        ({"model.options.steps": 50}, None),
        ({"model.options.steps": None}, None),
        ({"model.players.1.kind": "low-rank-mixture"}, None),
        ({"play.moves": 500}, 10),
        ({"play.moves": 99}, None),
        ({"play.measurements": 1000}, 10),
        ({"play.every": 1}, 1),
        ({"play.runner": "virtual", "network.compute.kind": "exponential"}, 50),
        ({"play.runner": "virtual", "play.time_limit": 20}, None),
        ({"play.runner": "ray", "play.mode": "synchronous"}, 50),
        ({"play.runner": "ray", "play.mode": "asynchronous"}, None),
    ],
    ids=str,
)
def test_short_moves_are_recorded_every_fifty_steps(settings, every):
    assert prepare(load_experiment(ONE_STEP, settings), examined=False).experiment.play.every == every


def test_a_stored_experiment_keeps_its_interval():
    short = load_experiment(ONE_STEP, {"model.kind": "flow-matching", "play.moves": 20})
    stored = dump_experiment(prepare(short, examined=False).experiment)
    longer = parse_experiment(stored.replace("moves: 20\n", "moves: 10000\n"))
    play = prepare(longer, examined=False).experiment.play
    assert (play.moves, play.every) == (10_000, None)
