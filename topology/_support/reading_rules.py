"""The named rules by which graph, event and latency files are read."""

from enum import StrEnum, auto


class GraphRule(StrEnum):
    """A rule for reading graph, event and latency files. All rules apply by default.

    A run stores the names of its rules in `topology.reading_rules`, so a rule that is added later does not change its
    network. The name and the effect of a released rule must therefore stay as they are.
    """

    EUROPEAN_ENCODINGS = auto()
    """Western and Central European encodings are recognised by their alphabets before others are tried."""
    CHECKED_PLAYERS = auto()
    """If several pairs of columns could name the players, their names and values decide."""
    SHORT_LINES = auto()
    """A table without a header can have times even if some of its lines have fewer than three cells."""
    SMALL_TIMES = auto()
    """In a table without a header, small numbers beside two columns that share their values can be times."""
    FINEST_CLOCK = auto()
    """Of several time columns, the one with the highest resolution is used."""
    SPREADSHEET_DATES = auto()
    """Numbers such as 45352 can be the dates of a spreadsheet."""
    BOUNDED_TIMES = auto()
    """A contact whose time is implausibly large is refused."""
    LINK_EVENTS = auto()
    """A column of words such as `up` and `down` begins and ends contacts, as in traces of the ONE simulator."""
    GEXF_PERIODS = auto()
    """The periods in a dynamic GEXF file are the times of its edges."""
    LATENCY_HEADERS = auto()
    """A latency table with column names such as `from` and `to` is a list of pairs, whatever its shape."""
    MIXING_WEIGHTS = auto()
    """If a graph has self-loops, and the weights into each player sum to 1, these weights are α."""


ALL_GRAPH_RULES = frozenset(GraphRule)
