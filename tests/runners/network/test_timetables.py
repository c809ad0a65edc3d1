"""Files of events, traces, graph files by period, and contact lists that play as changing graphs."""

import gzip
from pathlib import Path

import pandas as pd
import pytest

from nashgossip.runners import Duration
from nashgossip.runners.experiments.conditions import ignored_in, require_effect
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import dump_experiment, experiment_of, parse_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.changes import graph_files

pytestmark = pytest.mark.filterwarnings("error::nashgossip.topology.IgnoredSettingWarning")

BASE = {
    "name": "timetable",
    "topology": {"generator": "ring", "arguments": {"n": 4}},
    "model": {"family": "gaussian", "dimension": 1},
    "play": {"runner": "virtual", "moves": 10, "samples": 5, "measure": 0},
}
EVENTS = "network.events_file=events.csv"
CONTACTS = ("topology={file: contacts.csv}", "changes={kind: contacts, every: 2}")
LEAVES = "changes={kind: membership, events_file: events.csv}"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def ready(*settings, **files):
    for name, text in files.items():
        Path(f"{name}.csv").write_bytes(text if isinstance(text, bytes) else text.encode())
    return prepare(experiment_of(BASE, settings=settings), examined=False)


def notes(prepared):
    return "\n".join(prepared.timing_notes)


def links(graph):
    return {(j, i): round(alpha, 6) for j, i, alpha in graph.edges(data="alpha") if alpha > 0 and j != i}


# --- events and traces ------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "text",
    [
        "2,1,down\n8,1.0,up",
        "\ufefftime,player,what\r\n2,1,down\r\n8,1,up\r\n",
        "Zeit;Gerät;Ereignis\n2,0;1;Down\n8,0;1;UP\n".encode("cp1252"),
        "event\tnode\tt\treason\ndown\t1\t2\tpower\nup\t1\t8\t\n".encode("utf-16"),
        "# outages\n2,1,down\n# repaired\n8, 1, up\n",
        ",player,time,what\n0,1,2,down\n1,1,8,up\n",
    ],
)
def test_plain_numbers_are_simulated_times_in_any_layout(text):
    network = ready(EVENTS, events=text).engine.network
    assert (network.events, network.in_seconds) == (((2, 1, "down"), (8, 1, "up")), False)


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("2024-03-31T00:59:58Z", "2024-03-31T03:00:04+02:00"),
        ("2024-03-31 00:59:58", "2024-03-31 01:00:04"),
        ("2024-03-31 00:59:58.000 UTC", "2024-03-31 01:00:04.000 UTC"),
        ("31.03.2024 00:59:58", "31.03.2024 01:00:04"),
        ("1711846798", "1711846804"),
        ("1711846798000", "1711846804000"),
    ],
)
def test_dates_count_in_seconds_from_the_earliest(first, second):
    prepared = ready(EVENTS, events=f"{second},1,up\n{first},1,down\n")
    assert prepared.engine.network.events == ((0, 1, "down"), (6, 1, "up"))
    assert prepared.engine.traits.in_seconds
    assert notes(prepared).count("count in seconds from 2024-03-31T00:59:58 UTC") == 1


@pytest.mark.parametrize("text", ["1.5 s,1,down", "00:00:01.5,1,down", "time (ms),player,what\n1500,1,down"])
def test_times_may_have_units(text):
    network = ready(EVENTS, events=text).engine.network
    assert (network.events, network.in_seconds) == (((1.5, 1, "down"),), True)


def test_short_and_odd_event_files_are_read_literally():
    assert ready(EVENTS, events="0,1,down\n").engine.network.events == ((0, 1, "down"),)
    assert ready(EVENTS, events="").engine.network.events == ()
    assert ready(EVENTS, "network.compute=1e9", events="2e9,1,down").engine.network.events == ((2e9, 1, "down"),)
    named = ready(EVENTS, "topology={file: net.csv}", net="from,to\na,up\nup,c", events="1,up,down\n2,up,up\n")
    assert named.engine.network.events == ((1, "up", "down"), (2, "up", "up"))


def test_events_may_be_compressed_or_typed():
    Path("events.log.gz").write_bytes(gzip.compress(b"0 1 down\n3 1 up\n"))
    times = pd.to_datetime(["2024-03-01 08:00:00", "2024-03-01 08:00:03"])
    pd.DataFrame({"when": times, "client": [1, 1], "state": ["down", "up"]}).to_parquet("events.parquet")
    for name in ("events.log.gz", "events.parquet"):
        assert ready(f"network.events_file={name}").engine.network.events == ((0, 1, "down"), (3, 1, "up"))


def test_events_before_the_origin_happen_at_the_start():
    text = "2024-03-01 07:30,1,up\n2024-03-01 07:00,1,down\n2024-03-01 08:00:05,2,down\n2024-03-01 08:01,2,up\n"
    prepared = ready(EVENTS, "network.time_origin=2024-03-01 08:00:00", events=text)
    assert prepared.engine.network.events == ((0, 1, "down"), (0, 1, "up"), (5, 2, "down"), (60, 2, "up"))
    assert "3 of the 4 times in network.events_file; play.moves=61 covers all" in notes(prepared)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("time,player,what\n1,1,down\n\n2,9,up", "line 4 of events.csv names player '9'; the players are 0, 1, 2, 3"),
        ("1,1,dwon\n2,1,up", "line 1 of events.csv has 'dwon', expected one of the events"),
        ("soon,1,down\n2,1,up", "line 1 of events.csv has 'soon', expected a time such as"),
        ("1,1,down\n2 parsecs,1,up", "line 2 of events.csv has '2 parsecs', expected a time such as"),
        ("1,1,down\n#DIV/0!,1,up", "line 2 of events.csv has '#DIV/0!', expected a time"),
        ("1,1,down\n,1,up", "line 2 of events.csv has '', expected a time"),
        ("1,1,down\n-2,1,up", "line 2 of events.csv has a negative time"),
        ("1;1;down\n1,500;1;up", "line 2 .* may separate thousands"),
        ("2024-02-28,1,down\n2024-02-30,1,up", "line 2 .* '2024-02-30', expected a date"),
        ("01/02/2024,1,down\n01/03/2024,1,up", "line 1 .* which number is the day"),
        ("2024-02-28T08:00Z,1,down\n2024-02-28T09:00,1,up", "line 2 .* expected a time zone"),
        ("1,1\n2,1", "line 1 of events.csv does not show"),
        ("time,a,b,what\n1,1,2,down", "column of player.*; set network.events_columns"),
    ],
)
def test_a_bad_line_is_named(text, message):
    with pytest.raises(ExperimentError, match=message):
        ready(EVENTS, events=text)


def test_an_origin_must_fit_the_files():
    with pytest.raises(
        ExperimentError, match="time_origin is 5, expected a date or a Unix time, as in network.events_f"
    ):
        ready(EVENTS, "network.time_origin=5", events="2024-03-01,1,down")
    with pytest.raises(ExperimentError, match="events_file has no effect: the run ends at time 10, .* is at 86400"):
        ready(EVENTS, "network.time_origin=2024-02-29")


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("network.events=[[50, 1, down]]", "network.events has no effect: the run ends at time 10, .*play.moves=51"),
        ("network.events=[[50, 1, join]]", "network.events has no effect"),
        (EVENTS, "network.events_file has no effect"),
        ("network.partitions=[{start: 50, end: 60, groups: [[0]]}]", "network.partitions has no effect"),
    ],
)
def test_times_after_the_end_are_refused_if_the_end_is_known(setting, message):
    with pytest.raises(ExperimentError, match=message):
        require_effect(ready(setting, events="50,1,down").review)
    for other in ("play.mode=synchronous", "play.moves=51"):
        assert not ignored_in(ready(setting, other).review)


def test_a_membership_file_may_outlast_the_run():
    graphs = ready(LEAVES, events="t,player,what\n6,1,join\n3,1,leave\n50,2,join\n60,0,leave").engine.graphs
    assert (graphs.times, graphs.absent) == ((0, 3, 6), ({2}, {1, 2}, {2}))
    with pytest.raises(ExperimentError, match="changes.events_file has no event in the run: the run ends at time 10"):
        ready(LEAVES, events="50,2,join")
    with pytest.raises(ExperimentError, match="runner 'ray' counts moves"):
        ready(LEAVES, "play.runner=ray", events="2024-03-01,2,leave")
    assert ready(
        LEAVES, "play.runner=ray", "play.clock=simulated", events="2024-03-01,2,leave"
    ).engine.traits.in_seconds


@pytest.mark.parametrize(
    ("text", "trace"),
    [
        ("0\n1\n2\n", (0, 1, 2)),
        ("2e9\n", (2e9,)),
        ("\ufefflatency\r\n0,5\r\n1,25\r\n", (0.5, 1.25)),
        ("500 ms\n2 s\n", (0.5, 2)),
        ("rtt_ms\n500\n2000\n", (0.5, 2)),
    ],
)
def test_traces_are_tables(text, trace):
    Path("trace.log").write_text(text, encoding="utf-8")
    assert Duration("trace", file=Path("trace.log")).trace == trace


def test_a_trace_with_units_is_in_seconds_also_without_its_file():
    prepared = ready("network.compute={kind: trace, file: trace.csv}", trace="duration (ms)\n500\n")
    assert prepared.engine.traits.in_seconds
    Path("trace.csv").unlink()
    assert prepare(parse_experiment(dump_experiment(prepared.experiment)), examined=False).engine.traits.in_seconds


def test_an_ambiguous_trace_is_refused():
    with pytest.raises(ExperimentError, match="line 2 of trace.csv has .5,6., expected one column"):
        ready("network.compute={kind: trace, file: trace.csv}", trace="a,b\n5,6\n7,8\n")
    with pytest.raises(ExperimentError, match="line 1 of trace.csv has '5 parsecs', expected a time"):
        ready("network.compute={kind: trace, file: trace.csv}", trace="5 parsecs\n7 parsecs\n")


# --- graph files and contact lists ------------------------------------------------------------------------------------


def test_graph_files_get_their_weights_from_alpha():
    days = ("topology={file: monday.csv}", "changes={kind: files, files: [[5, tuesday.csv]]}", "alpha.self_weight=0.2")
    prepared = ready(*days, monday="from,to\nann,bob\nbob,cy\ncy,dee", tuesday="from,to,weight\nbob,ann,3\nann,cy,1")
    monday, tuesday = prepared.engine.graphs.graphs
    assert links(monday) == links(prepared.game.graph)
    assert links(tuesday) == {("bob", "ann"): 0.6, ("cy", "ann"): 0.2, ("ann", "bob"): 0.8, ("ann", "cy"): 0.8}
    assert tuesday.edges["dee", "dee"]["alpha"] == 1
    with pytest.raises(ExperimentError, match="changes.files has no effect: the run ends at time 4"):
        require_effect(ready(*days, "play.moves=4").review)
    with pytest.raises(
        ExperimentError, match="tuesday.csv, which may only link players of the topology, names .*'eve'"
    ):
        ready(*days, tuesday="from,to\nann,eve")


def test_a_window_has_the_contacts_in_it():
    prepared = ready(*CONTACTS, contacts="t,i,j\n100,1,2\n101,2,1\n101,1,3\n108,3,4\n140,1,2\n")
    graphs = prepared.engine.graphs
    assert graphs.times == (0, 2, 8)
    first = {(2, 1): round(1.4 / 3, 6), (3, 1): round(0.7 / 3, 6), (1, 2): 0.7, (1, 3): 0.7}
    assert [links(graph) for graph in graphs.graphs] == [first, {}, {(3, 4): 0.7, (4, 3): 0.7}]
    assert "count from 100" in prepared.timing_notes[0]
    assert "covers 4 of the 5 times in topology.file; play.moves=41" in notes(prepared)
    assert "covers" not in notes(ready(*CONTACTS, "play.moves=41"))


def test_messages_travel_only_along_contacts():
    prepared = ready(*CONTACTS, "topology.directed=true", contacts="start,end,from,to\n0,4,a,b\n6,9,b,c\n")
    sent = []
    list(prepared.playthrough(on_delivery=lambda sender, receiver, message: sent.append(sender + receiver)))
    assert sent == ["ab"] * 4 + ["bc"] * 4


def test_nights_and_long_intervals_cost_one_graph():
    text = "start,end,i,j\n0,1000000,1,2\n5000000,5000001,2,3\n7000000,7000001,1,2\n"
    graphs = ready(*CONTACTS, "play.moves=9000000", contacts=text).engine.graphs
    assert graphs.times == (0, 1e6, 5e6, 5e6 + 2, 7e6, 7e6 + 2)
    assert len(set(map(id, graphs.graphs))) == 3


def test_contacts_and_events_share_the_origin():
    prepared = ready(*CONTACTS, EVENTS, contacts="1,2,1711846798\n2,3,1711846802", events="2024-03-31T01:00:01Z,3,down")
    assert (prepared.engine.graphs.times, prepared.engine.network.events) == ((0, 2, 4, 6), ((3, 3, "down"),))


def test_windows_and_origins_may_have_units():
    settings = ("changes.every=20 min", "network.compute=10 min", "network.time_origin=08:00")
    engine = ready(*CONTACTS, *settings, contacts="time,i,j\n08:05,1,2\n08:45,2,3").engine
    assert (engine.graphs.times, engine.traits.in_seconds) == ((0, 1200, 2400, 3600), True)


def test_clocks_that_miss_contacts_are_reported():
    prepared = ready(*CONTACTS, "network.compute=5", contacts="t,i,j\n0,1,2\n4,2,3")
    assert "changes.every is shorter than a move" in prepared.timing_notes[-1]
    with pytest.raises(ExperimentError, match="does not follow the simulated clock with play.mode=synchronous"):
        require_effect(ready(*CONTACTS, "play.mode=synchronous").review)


@pytest.mark.parametrize(
    ("text", "settings", "message"),
    [
        ("from,to\n1,2", (), "contacts.csv needs a column of times.*topology.columns"),
        ("t,i,j\n0,1,2\nnoon,2,3\n4,1,3", (), "line 3 of contacts.csv has 'noon', expected a time"),
        (
            "start,end,i,j\n0,1,1,2\n5,4,2,3",
            (),
            "line 3 of contacts.csv has '5', expected a contact that ends no earlier",
        ),
        (
            "t,i,j\n50,1,2",
            ("network.time_origin=0",),
            "no contact in the run, which lasts from 0 to 10; .* begin at 50",
        ),
        ("t,i,j\n0,1,2", ("topology={generator: ring, arguments: {n: 4}}",), "give the contact list as the topology"),
        ("t,i,j\n0,1,2", ("changes.files=contacts.csv",), "changes.files: Input should be a valid list"),
        ("t,i,j,alpha\n0,1,2,1", ("alpha.anchored=false",), "has alpha, which cannot hold for every window"),
        ("t,i,j\n0,1,2\n2,2,3\n4,1,3", (), "more than 2 different graphs, .* raise changes.every"),
    ],
)
def test_bad_contact_lists_are_refused(text, settings, message, monkeypatch):
    monkeypatch.setattr(graph_files, "_MOST_ENTRIES", 10)
    with pytest.raises(ExperimentError, match=message):
        ready(*CONTACTS, *settings, contacts=text)
