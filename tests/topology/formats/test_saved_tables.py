"""Tables of edges, latencies and events give the same result however people save them."""

import numpy as np
import pytest

from nashgossip.runners.network.assignment import assign_sites
from nashgossip.runners.network.latency_tables import read_latencies
from nashgossip.runners.network.sites import SiteOptions, read_sites
from nashgossip.runners.network.timetables import read_events
from nashgossip.topology import read_graph
from nashgossip.topology._support.roles import Roles

PAIRS = "from,to,{0}\nOslo,Bern,1\nBern,Rome,2\nRome,Oslo,3\nBern,Oslo,1\n"
MATRIX = ",Oslo,Bern,Rome\nOslo,0,1,3\nBern,1,0,2\nRome,3,2,0\n"
VARIANTS = [
    (PAIRS, "Links between clinics\n\n" + PAIRS),
    (PAIRS, "Links between clinics;;\n" + PAIRS.replace(",", ";")),
    (PAIRS, PAIRS + "Total,,7\n"),
    (PAIRS, PAIRS.replace("\nRome,", "\nfrom,to,{0}\nRome,")),
    (PAIRS, PAIRS.replace("Rome,Oslo", "Rome,OSLO")),
    (MATRIX, "Links between clinics\n" + MATRIX),
    (MATRIX, ",Oslo,Bern,Rome,Total\nOslo,0,1,3,4\nBern,1,0,2,3\nRome,3,2,0,5\nTotal,4,3,5,12\n"),
    (MATRIX, MATRIX.replace(",Oslo,Bern,Rome", ",OSLO,BERN,ROME")),
]


@pytest.fixture
def saved(tmp_path):
    def save(text):
        (tmp_path / "table.csv").write_text(text)
        return tmp_path / "table.csv"

    return save


@pytest.mark.parametrize("texts", VARIANTS)
def test_edges(texts, saved):
    clean, other = (list(read_graph(saved(text.format("weight"))).edges(data=True)) for text in texts)
    assert other == clean


@pytest.mark.parametrize("texts", VARIANTS)
def test_latencies(texts, saved):
    clean, other = (read_latencies(saved(text.format("latency")), Roles()) for text in texts)
    assert other.names == clean.names == ["Oslo", "Bern", "Rome"]
    np.testing.assert_array_equal(other.values, clean.values)


@pytest.mark.parametrize("text", [MATRIX.replace("Rome", "Total"), "from,to\nOslo,Bern\nBern,Oslo\nTotal,Oslo\n"])
def test_a_player_may_be_called_total(text, saved):
    assert set(read_graph(saved(text))) == {"Oslo", "Bern", "Total"}


def test_times_of_day_do_not_pass_midnight(saved):
    def hours(*times):
        text = "Outages\ntime,player,event\n" + "".join(f"{time},Oslo,down\n" for time in times)
        return (read_events(saved(text), ["up", "down"], Roles()).times.values / 3600).tolist()

    assert hours("22:00", "23:30", "24:30") == [22, 23.5, 24.5]
    assert hours("08:00", "22:00", "07:00") == [8, 22, 7]
    with pytest.raises(ValueError, match=r"line 5 .*past midnight"):
        hours("22:00", "23:30", "00:30")


def test_players_find_their_sites_in_capitals(saved):
    sites = read_sites(saved(MATRIX.upper()), SiteOptions())
    assert assign_sites(sites, ["Rome", "Oslo", "Bern"], "auto", 0)[0] == {"Rome": 2, "Oslo": 0, "Bern": 1}


@pytest.mark.parametrize("text", ["Latency in ms\n" + MATRIX, "Latency (ms)" + MATRIX, "Pings [ms] of 2024\n" + PAIRS])
def test_a_title_or_a_corner_gives_the_unit(text, saved):
    table = read_latencies(saved(text.format("latency")), Roles())
    assert (table.values[0, 1], table.in_seconds) == (0.001, True)


def test_a_column_may_be_named_after_its_unit(saved):
    events = read_events(saved("hours,player,event\n24,Oslo,down\n"), ["up", "down"], Roles())
    assert events.times.values.tolist() == [86400]


def test_a_column_of_floats_names_the_same_players(saved):
    assert list(read_graph(saved("from,to\n1,2.0\n2,3.0\n3,1.0\n"))) == [1, 2, 3]


def test_a_point_that_may_separate_thousands_is_refused(saved):
    text = "from;to;weight\nOslo;Bern;1.200\nBern;Rome;950{}\n"
    assert read_graph(saved(text.format(".000"))).edges["Oslo", "Bern"]["weight"] == 1.2
    with pytest.raises(ValueError, match="may separate thousands"):
        read_graph(saved(text.format("")))
