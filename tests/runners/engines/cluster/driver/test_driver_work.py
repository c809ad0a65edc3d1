"""During play, the driver handles arrays for each process, and no objects for each player."""

import sys

import numpy as np
import pytest

from nashgossip.agents.actors.plan import Report
from nashgossip.agents.metrics.views import PlayerView
from nashgossip.runners import Deployment, Measurements, Playthrough
from nashgossip.runners.engines.cluster.driver.counts import Counts
from nashgossip.runners.engines.cluster.driver.views import LatestViews
from nashgossip.runners.runs import RecordWriter

from .....ray_runs import ray_session, ring_game


def calls_in_a_round(players, folder):
    """Counts the Python functions of the package that the driver calls for one round and its record."""
    game, calls = ring_game(players), []
    options = {"deployment": Deployment(players_per_actor=players), "measurements": Measurements(baseline=False)}
    steps = Playthrough(game, "ray", moves=9, mode="synchronous", **options)._steps()
    with RecordWriter(folder, game.players) as writer:
        for _ in range(3):
            writer.write(next(steps).record)
        sys.setprofile(lambda frame, event, _: event == "call" and calls.append(frame.f_globals.get("__name__", "")))
        try:
            writer.write(next(steps).record)
        finally:
            sys.setprofile(None)
            steps.close()
    return sum(module.startswith("nashgossip.") for module in calls)


@pytest.mark.slow
def test_calls_of_the_driver_do_not_grow_with_the_players(tmp_path):
    with ray_session():
        few, many = (calls_in_a_round(players, tmp_path / str(players)) for players in (4, 204))
    assert few > 0
    assert many - few < 200  # Waiting adds a few calls, but one for each added player would be 200.


def test_moves_of_several_reports_are_observed_once_and_absent_players_are_blank():
    def report(position, *rows):
        view = PlayerView(1, np.ones(2), {"accepted": 1}, {}, 2.0, heard=np.array(rows, np.int32))
        return Report(1, 0, 0, [view], 0, 0, positions=np.array([position]))

    views, counts, present = LatestViews(3), Counts(3, {}), np.array([True, False, True])
    for index, one in ((0, report(0, [1, 0, 0])), (1, report(1, [1, 0, 5])), (0, report(0, [2, 1, 1, 7]))):
        views.take(index, one)
        counts.take(index, one)
    here, left, silent = views.observe(counts, present)
    assert (here.heard.tolist(), here.received) == ([[1, 0, 0, -1], [2, 1, 1, 7]], {"accepted": 1})
    assert (left.heard.tolist(), left.moves, left.mean, left.received) == ([[1, 0, 5]], 1, None, {})
    assert (len(silent.heard), silent.moves, silent.mean) == (0, 0, None)
    again = views.observe(counts, present)[0]
    assert (len(again.heard), again.mean.tolist()) == (0, [1, 1])
