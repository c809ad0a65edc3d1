"""Adjusts the section `topology` when a setting names another generator or graph file."""

import warnings
from collections.abc import Callable, Mapping
from typing import Any

from ....topology import UnknownNameError
from ....topology._support.values.mappings import without
from ..experiment import Experiment, ExperimentError
from ..sections.topology.keys import TopologySection


def with_replaced_graph(section: Any, former: Any, given: Any, former_experiment: Callable[[], Experiment]) -> Any:
    """Returns the section without the keys that only described the graph which the settings replace.

    A file replaces a generator, and the reverse. A new generator keeps the former arguments if it takes all of them,
    and gets the number of players of the former graph if it lacks `n`. Keys that the settings give are never removed,
    and invalid values are left to validation.

    Arguments:
        section: the section with the settings applied.
        former: the section without them.
        given: the keys that the settings alone give to the section.
        former_experiment: returns the experiment without the settings.

    Raises:
        ExperimentError: `n` is lacking, and is not the number of players of the new generator.
    """
    if not all(isinstance(one, Mapping) for one in (section, former, given)):
        return section
    generator, file = given.get("generator"), given.get("file")
    if file is not None and generator is None:
        return without(section, *({"generator", "arguments", "seed"} - given.keys()))
    if file is not None or not isinstance(generator, str):
        return section
    if section.get("file") is not None:
        section = without(section, *({"file", "directed"} - given.keys()))

    arguments = section.get("arguments", {})
    if not isinstance(arguments, Mapping):
        return section
    try:
        accepted, needs_size = _signature(generator, arguments)
    except UnknownNameError:  # It makes a graph of arrays, or building the graph reports the name.
        return section
    inherited = arguments.keys() - given.get("arguments", {}).keys()
    if generator != former.get("generator") and not inherited <= accepted:
        arguments = without(arguments, *inherited)
    if needs_size and "n" not in arguments:
        arguments = _with_former_size(generator, arguments, former_experiment)
    return {**section, "arguments": arguments}


def _signature(generator: str, arguments: Mapping[str, Any]) -> tuple[set[str], bool]:
    """Returns the names that `topology.arguments` may have for a generator, and whether it must have `n`."""
    # These modules import SciPy, which loading does not otherwise need.
    from ....topology.generators import generator_parameters
    from ..sections.topology.graph import data_inputs

    parameters = generator_parameters(generator)
    if data_inputs(TopologySection.model_construct(generator=generator, arguments=dict(arguments))):
        return {*parameters, "n"}, True
    return set(parameters), "n" in parameters and parameters["n"].default is parameters["n"].empty


def _with_former_size(
    generator: str, arguments: Mapping[str, Any], former_experiment: Callable[[], Experiment]
) -> Mapping[str, Any]:
    """Adds `n` to the arguments. If either graph cannot be built, building the game reports what is wrong."""
    from ..sections.topology.graph import bare_graph, topology_roles

    try:
        with warnings.catch_warnings(action="ignore"):  # The former graph is not played.
            former = former_experiment()
            players = len(bare_graph(former.topology, roles=topology_roles(former)))
    except ValueError, OSError:
        return arguments
    completed = {"n": players, **arguments}
    try:
        size = len(bare_graph(TopologySection(generator=generator, arguments=completed)))
    except ValueError:
        return completed
    if size != players:
        raise ExperimentError(
            f"{generator} has {size} players with n={players}, expected the {players} of the graph that it replaces; "
            "set topology.arguments.n"
        )
    return completed
