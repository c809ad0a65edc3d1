"""The public names of `nashgossip.topology`."""

from ._support.ignored import IgnoredSettingWarning as IgnoredSettingWarning
from ._support.names import UnknownNameError as UnknownNameError
from ._support.names import named as named
from ._support.names import require_name as require_name
from ._support.names import trust as trust
from ._support.names import trusted as trusted
from ._support.names import trusting as trusting
from .averaging import effective_neighbours as effective_neighbours
from .averaging import spectral_gap as spectral_gap
from .changing import GraphSequence as GraphSequence
from .changing import Piece as Piece
from .changing import SequenceError as SequenceError
from .changing import failing_edges as failing_edges
from .changing import membership as membership
from .changing import rewired as rewired
from .changing import sequence as sequence
from .data_graphs import d_cliques as d_cliques
from .data_graphs import nearest_neighbours as nearest_neighbours
from .files import is_graph_file as is_graph_file
from .files import read_graph as read_graph
from .finite_time import base_graphs as base_graphs
from .formats.graphml_writer import write_graph as write_graph
from .generators import generate_graph as generate_graph
from .generators import generator_names as generator_names
from .graph import RULES as RULES
from .graph import AlphaError as AlphaError
from .graph import GeneratorError as GeneratorError
from .graph import GraphError as GraphError
from .graph import GraphFileError as GraphFileError
from .graph import IsolatedPlayerError as IsolatedPlayerError
from .graph import RowSumError as RowSumError
from .graph import SchemeError as SchemeError
from .graph import UnanchoredError as UnanchoredError
from .graph import edge_arrays as edge_arrays
from .graph import normalize as normalize
from .graph import validate as validate
from .matrices import blend as blend
from .matrices import effective_sources as effective_sources
from .matrices import homogenisation as homogenisation
from .matrices import influence as influence
from .matrices import listening_matrix as listening_matrix
from .matrices import mixing_matrix as mixing_matrix
from .matrices import self_weights as self_weights
from .matrices import solve_listening as solve_listening
from .matrices import spectral_radius as spectral_radius
from .orphans import collapsing_players as collapsing_players
from .recurring import one_peer_exponential as one_peer_exponential
from .recurring import random_graphs as random_graphs
from .recurring import repeating as repeating
from .schemes import SCHEMES as SCHEMES
from .schemes import attach_alpha as attach_alpha

__all__ = [
    "RULES",
    "SCHEMES",
    "AlphaError",
    "GeneratorError",
    "GraphError",
    "GraphFileError",
    "GraphSequence",
    "IgnoredSettingWarning",
    "IsolatedPlayerError",
    "Piece",
    "RowSumError",
    "SchemeError",
    "SequenceError",
    "UnanchoredError",
    "UnknownNameError",
    "attach_alpha",
    "base_graphs",
    "blend",
    "collapsing_players",
    "d_cliques",
    "edge_arrays",
    "effective_neighbours",
    "effective_sources",
    "failing_edges",
    "generate_graph",
    "generator_names",
    "homogenisation",
    "influence",
    "is_graph_file",
    "listening_matrix",
    "membership",
    "mixing_matrix",
    "named",
    "nearest_neighbours",
    "normalize",
    "one_peer_exponential",
    "random_graphs",
    "read_graph",
    "repeating",
    "require_name",
    "rewired",
    "self_weights",
    "sequence",
    "solve_listening",
    "spectral_gap",
    "spectral_radius",
    "trust",
    "trusted",
    "trusting",
    "validate",
    "write_graph",
]
