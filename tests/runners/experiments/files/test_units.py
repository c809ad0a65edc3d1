"""Times, bandwidths and sizes with units."""

import pytest

from nashgossip.runners import Churn, Duration, ExperimentError, Link, Network, Partition, load_experiment
from nashgossip.runners.experiments.files.loading import dump_experiment, parse_experiment
from nashgossip.runners.experiments.files.python_values import plain_content
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.topology._support.units import quantity


def virtual(*settings):
    return load_experiment("ring", ["play.runner=virtual", *settings])


@pytest.mark.parametrize(
    ("dimension", "values"),
    [
        ("time", {"25 ms": 0.025, "1.5s": 1.5, "2 min": 120, "1 h": 3600, "300 µs": 3e-4, "300us": 3e-4, "1e3 ms": 1}),
        ("bandwidth", {"10 Mbit/s": 1.25e6, "10 Mbps": 1.25e6, "1 Gb/s": 1.25e8, "5 MB/s": 5e6, "2 KiB/s": 2048}),
        ("size", {"45 Mbit": 5.625e6, "5.6 MB": 5.6e6, "8 Mb": 1e6, "1 MiB": 2**20, "12 bytes": 12, "8 bit": 1}),
        ("rate", {"0.5/s": 0.5, "36 per h": 0.01}),
    ],
)
def test_quantities_become_seconds_and_bytes(dimension, values):
    assert {text: quantity(text, dimension, "x") for text in values} == values


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("network.latency=25 mss", "network.latency is '25 mss', which has the unknown unit 'mss'; expected a time"),
        ("network.bandwidth=10 MB", "network.bandwidth is '10 MB', which is a size; expected a bandwidth"),
        ("network.uplink={0: 10 mbps}", "network.uplink.0 is '10 mbps', which has the unknown unit"),
        ("play.deadline=1,5 s", "play.deadline is '1,5 s', expected one number and a unit"),
        ("network.latency=-3 ms", "expected a finite time of at least 0"),
    ],
)
def test_invalid_quantity_names_its_key(setting, message):
    with pytest.raises(ExperimentError, match=message):
        virtual(setting)


def test_experiment_with_units_equals_one_with_seconds_and_reloads():
    def experiment(time, bandwidth, *more):
        return virtual(
            f"network={{compute: {{kind: trace, trace: [{time}]}}, latency: {time}, uplink: {{default: {bandwidth}}}}}",
            "network.latency.kind=exponential",
            f"network.edges=[{{sender: 0, listener: 1, latency: {time}, bandwidth: {bandwidth}}}]",
            f"network.churn={{up: {time}, down: 3}}",
            f"network.events=[[{time}, 0, down]]",
            f"network.partitions=[{{start: 0, end: {time}, groups: [[0]]}}]",
            f"changes={{every: {time}, files: [[{time}, a.gml]], events: [[{time}, 1, leave]]}}",
            f"play.deadline={time}",
            *more,
        )

    with_units = experiment("250 ms", "8 kbit/s")
    assert with_units == experiment(0.25, 1000, "network.in_seconds=true") != experiment(0.25, 1000)
    assert parse_experiment(dump_experiment(with_units)) == with_units
    assert not virtual("network.message_size=1 MB").network.in_seconds


def test_unit_of_a_trace_file_is_stored(tmp_path):
    (tmp_path / "trace.csv").write_text("latency (ms)\n20\n30\n")
    plan = virtual(f"network.latency={{kind: trace, file: {tmp_path / 'trace.csv'}}}")
    stored = parse_experiment(dump_experiment(plan)).network
    assert (stored.in_seconds, stored.latency.trace) == (True, (0.02, 0.03))


@pytest.mark.parametrize(
    ("with_units", "numbers"),
    [
        ({"compute": "25 ms"}, {"compute": 0.025}),
        ({"compute": Duration("exponential", "1 min")}, {"compute": Duration("exponential", 60)}),
        ({"link": Link(bandwidth="1 kB/s")}, {"link": Link(bandwidth=1000)}),
        ({"churn": Churn("1 h", 5)}, {"churn": Churn(3600, 5)}),
        ({"events": (("2 s", 0, "down"),)}, {"events": ((2, 0, "down"),)}),
        ({"partitions": (Partition(0, "1 min", ()),)}, {"partitions": (Partition(0, 60, ()),)}),
        ({"uplink": {0: "8 bit/s"}, "message_size": "1 kB"}, {"uplink": {0: 1}, "message_size": 1000}),
    ],
)
def test_any_unit_puts_a_network_in_seconds(with_units, numbers):
    assert Network(**with_units) == Network(**numbers, in_seconds=True) != Network(**numbers)


def test_duration_keeps_its_unit_in_a_mapping_of_settings():
    assert plain_content(Duration("exponential", "1 s")) == {"kind": "exponential", "mean": "1.0 s"}


def test_default_compute_time_is_reported_beside_units():
    (note,) = prepare(virtual("network.latency=25 ms"), examined=False).timing_notes
    assert note.endswith("a move takes 1 s (network.compute)")


def test_units_on_other_runners():
    fleet = load_experiment("ring", ["play.runner=fleet", "network.latency=50 ms", "network.compute=100 ms"])
    assert prepare(fleet, examined=False).options["schedule"].delay == 0.5
    timetable = load_experiment("ring", ["play.runner=ray", "changes={kind: membership, events: [[2 s, 0, leave]]}"])
    assert prepare(timetable, examined=False).engine.traits.in_seconds
    with pytest.raises(ExperimentError, match="runner 'ray' does not support .*times with a unit"):
        prepare(load_experiment(timetable, ["play.clock=real"]))
