"""Contact lists and timetables in the forms in which they are published."""

import gzip
from math import inf
from pathlib import Path

import pytest

from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.files.loading import dump_experiment, load_experiment, parse_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.network.timeline import read_timeline
from nashgossip.topology import read_graph

CONTACTS = "changes={kind: contacts, every: 2}"
LINKS = "time kind from to state\n0 CONN 0 1 up\n8 CONN 1 0 down"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def plan(text, *settings, name="f.txt"):
    Path(name).write_bytes(text if isinstance(text, bytes) else text.encode())
    return load_experiment("ring", ["play.runner=virtual", "play.moves=10", *settings])


def contacts(text, columns="{}", *settings, name="f.txt"):
    return plan(text, f"topology={{file: {name}, columns: {columns}}}", CONTACTS, *settings, name=name)


def events(text, columns="{}"):
    return plan(text, "network.events_file=f.txt", f"network.events_columns={columns}")


def spans(experiment):
    found = read_timeline(experiment).contacts
    return list(zip(found.starts.tolist(), found.ends.tolist(), strict=True))


@pytest.mark.parametrize(
    ("text", "columns", "expected"),
    [
        (LINKS, "{}", [(0, 8)]),
        (LINKS, "{event: null}", [(0, 0), (8, 8)]),
        ("0.0 CONN 0 1 up\n1.5 CONN 0 1 up\n3.0 CONN 1 2 down\n50.0 CONN 1 2 up", "{}", [(0, inf), (0, 3), (50, inf)]),
        ("t,i,j,what\n8,a,b,disconnect\n0,a,b,Connect\n0,b,c,disconnect", "{}", [(0, 8)]),
        ("0 a b up\n8 a b down", "{}", [(0, 8)]),
        ("t,i,j,state\n0,a,b,1\n8,a,b,0", "{event: {values: {1: up, 0: down}}}", [(0, 8)]),
        ("t,i,j,length\n0,a,b,2", "{duration: {column: length, unit: min}}", [(0, 120)]),
        ("t_ms,i,j,length\n0,a,b,500", "{duration: length}", [(0, 0.5)]),
        ("1 2 100 108 1 0", "{from: 1, to: 2, time: 3, end: 4}", [(0, 8)]),
        ("t,i,j\n45352.25,a,b\n45352.5,a,b", "{time: {unit: spreadsheet}}", [(0, 0), (21600, 21600)]),
        ("time,date,i,j\n23:59,2024-03-01,a,b\n00:01,2024-03-02,a,b", "{time: [date, time]}", [(0, 0), (120, 120)]),
        ("start,end,i,j\n0,,a,b\n1,2,b,c", "{}", [(0, inf), (1, 2)]),
    ],
)
def test_intervals_of_contacts(text, columns, expected):
    experiment = contacts(text, columns)
    assert spans(experiment) == expected
    assert parse_experiment(dump_experiment(experiment)) == experiment
    assert prepare(experiment, examined=False).engine.graphs.times[0] == 0


def test_a_link_carries_messages_while_it_is_up():
    def messages(text):
        sent = []
        list(prepare(contacts(text), examined=False).playthrough(on_delivery=lambda *one: sent.append(one[:2])))
        return sent

    assert messages(LINKS) == messages("start,end,i,j\n0,8,0,1") != messages("t,i,j\n0,0,1\n8,0,1")


@pytest.mark.parametrize(
    ("header", "times"),
    [
        ("t,DateTime", [f"{1700000040 + t},14/11/2023 22:14" for t in (0, 20, 40)]),
        ("day,timestamp", [f"1,{1700000040 + t}" for t in (0, 20, 40)]),
        ("date,when", [f"2024-03-01,2024-03-01 08:00:{t:02}" for t in (0, 20, 40)]),
    ],
)
def test_contacts_and_events_use_the_finest_clock(header, times):
    found = read_timeline(contacts(f"{header},i,j\n" + "".join(f"{t},a,b\n" for t in times)))
    assert found.contacts.starts.tolist() == [0, 20, 40]
    (table,) = read_timeline(events(f"{header},node,what\n" + "".join(f"{t},1,up\n" for t in times))).events.values()
    assert table.times.values.tolist() == [0, 20, 40]


def test_seconds_after_the_players_are_times_if_contacts_are_played():
    experiment = contacts("0 1 0\n1 2 400\n2 0 900\n1 0 950")
    assert [start for start, _ in spans(experiment)] == [0, 400, 900, 950]
    assert "topology.columns={from: 1, to: 2, time: 3}" in prepare(experiment, examined=False).game.graph.graph["read"]


def test_dynamic_gexf_is_summed_or_played():
    values = "".join(f'<attvalue for="weight" value="{w}" start="{k}" end="{k + 1}"/>' for k, w in enumerate([50, 1]))
    text = f"""<gexf><graph mode="dynamic"><attributes class="edge"><attribute id="weight" title="Weight" type="float"/>
        </attributes><nodes><node id="a"/><node id="b"/><node id="c"/></nodes><edges>
        <edge source="a" target="b"><attvalues>{values}</attvalues></edge>
        <edge source="b" target="c" weight="2"><spells><spell end="1"/><spell start="6"/></spells></edge>
        </edges></graph></gexf>"""
    experiment = contacts(text, name="g.gexf")
    assert spans(experiment) == [(0, 1), (1, 2), (0, 1), (6, inf)]
    assert prepare(experiment, examined=False).engine.graphs.times == (0, 2, 6)
    assert list(read_graph("g.gexf").edges(data="weight")) == [("a", "b", 51), ("b", "c", 4)]


@pytest.mark.parametrize(
    ("text", "columns"),
    [
        ("1,add,vm1\n3,remove,vm1", "{}"),
        ("1000,boot,vm1\n3000,halt,vm1", "{time: {unit: ms}, event: {values: {boot: join, halt: leave}}}"),
        ("1,,vm1,0,x\n3,,vm1,1,x", "{time: 1, player: 3, event: {column: 4, values: {0: join, 1: leave}}}"),
        ("at user vm op\n1 ann vm1 add\n3 bob vm1 remove", "{time: at, player: vm}"),
    ],
)
def test_events_in_other_words_and_columns(text, columns):
    (table,) = read_timeline(events(text, columns)).events.values()
    assert (table.times.values.tolist(), table.players.cells, table.events) == ([1, 3], ["vm1"] * 2, ["join", "leave"])


@pytest.mark.parametrize(
    ("make", "arguments", "message"),
    [
        (events, ["0,boot,vm1\n1,boot,vm2"], "line 1 of f.txt has .* network.events_columns"),
        (events, ["45352.25,1,up"], "may be a spreadsheet date.* set network.events_columns"),
        (events, ["date,time,node,what\n2024-03-01,08:00,1,up\n2024-03-01,09:00,1,up"], "or join them"),
        (events, ["1,1,up", "{time: {unit: km}}"], "the unit 'km'"),
        (events, ["1e308,1,up", "{time: {unit: h}}"], "line 1 of f.txt has '1e308', expected a time"),
        (events, ["9" * 400 + ":00,1,up"], "line 1 of f.txt has '999.*, expected a time"),
        (contacts, ["t,i,j\n0,a,b\n1e300,b,c"], "line 3 of f.txt has '1e300'"),
        (contacts, ["t,i,j\n0,a,b\n-1e300,b,c"], "line 3 of f.txt has '-1e300'"),
        (contacts, ["t,i,j\n0,a,b\n1,b,c", "{}", "changes.every=1e-300"], "more windows than can be counted"),
        (contacts, ["t,i,j,d\n0,a,b,-1", "{duration: d}"], "line 2 of f.txt has '0', expected a contact that ends"),
        (contacts, ["day,t,i,j\n1,0,a,b\n1,20,a,b"], "hold time .day, t.*; set topology.columns"),
        (contacts, ["t,i,j,state\n0,a,b,1\n8,a,b,0"], "has '1', expected one of the events"),
    ],
)
def test_unclear_or_invalid_traces_are_refused(make, arguments, message):
    with pytest.raises(ValueError, match=message):
        prepare(make(*arguments), examined=False)


@pytest.mark.parametrize("key", ["network.events_file", "network.sites.file", "network.compute.file"])
def test_a_damaged_gzip_file_is_named(key):
    packed = gzip.compress(b"0,1\n1,0\n")
    for damaged in (packed[:10] + b"\xff" + packed[11:], packed[:-9], b"0,1"):
        with pytest.raises(ExperimentError, match="f.gz is not a whole gzip file"):
            prepare(plan(damaged, f"{key}=f.gz", name="f.gz"), examined=False)
