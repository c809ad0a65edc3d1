"""Applies the settings of a fork to a prepared experiment, without reading its rows or drawing its releases again."""

from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from typing import Any, NamedTuple, cast

import networkx as nx

from ...games import Game
from ...games.privacy import PrivacyError
from ...topology._support.ignored import collecting_ignored
from ...topology._support.user_code.identity import CodeIdentity
from ...topology._support.values.mappings import without
from ...topology.graph import name_some
from ..engines.capabilities import EXECUTION_KEYS
from ..experiments.building import graph_of_players, with_final_weights
from ..experiments.conditions import require_effect_in_run, require_game, require_play
from ..experiments.experiment import (
    DESCRIPTIVE_KEYS,
    Experiment,
    ExperimentError,
    needs_simulation,
    with_all_given,
    with_sites,
)
from ..experiments.files.code_record import code_identities, plug_ins
from ..experiments.files.loading import load_experiment, written_content
from ..experiments.files.overrides import Override, dotted_settings, given_by, is_among, overlap, setting_key
from ..experiments.files.python_values import overrides_of
from ..experiments.players import with_behaviour
from ..experiments.prepare import Prepared, prepare
from ..experiments.sections.data.players import names_in
from ..experiments.sections.privacy.scope import exclusions_of_settings
from ..experiments.sections.topology.graph import data_inputs, topology_graph
from ..experiments.sections.topology.overlays import designed_graph

_OF_RULES = (
    "alpha.rule",
    "gossip",
    "defence",
    "verifier",
    "play.samples",
    *(f"model.players.*.{key}" for key in ("samples", "balanced", "send", "receive")),
)
"""The keys by which players send, receive and weight messages."""

_OF_PLAY = (*_OF_RULES, "topology", "alpha", "changes", "network", "play.mode", "play.deadline")
"""The keys that a fork can change, and that change the moves after it."""

_BESIDE_PLAY = (
    *(f"play.{key}" for key in ("moves", "time_limit", "metrics", "measurements", "every", "runner")),
    *EXECUTION_KEYS,
    *DESCRIPTIVE_KEYS,
    "name",
    "observe",
    "chosen",
)
"""The other keys that a fork can change."""


class Code(NamedTuple):
    """The user's functions and classes in an experiment, and their identities before play, by name."""

    objects: Mapping[str, Any]
    identities: Mapping[str, CodeIdentity]

    @staticmethod
    def of(experiment: Experiment) -> Code:
        """Returns the code as it is now."""
        return Code(plug_ins(experiment, lambda key: True), code_identities(experiment))


class Branch(NamedTuple):
    """An experiment after a fork.

    Arguments:
        changes: the new value of each dotted key that has changed, or that names code which was defined anew.
    """

    ready: Prepared
    code: Code
    changes: Mapping[str, Any]

    @property
    def changes_play(self) -> bool:
        """Whether any setting of the players, the graph or the network has changed."""
        return any(_is_in(key, _OF_PLAY) for key in self.changes)


def branch_of(ready: Prepared, code: Code, settings: Sequence[Override]) -> Branch:
    """Returns the experiment with other settings. Its players have the rows, the models and the releases of `ready`.

    Raises:
        ExperimentError: a key cannot change in a fork or has no effect, or the graph has other players.
        PrivacyError: a new setting would use private rows outside their budget.
    """
    old = ready.experiment
    game = cast("Game", ready.game)
    traits = ready.engine.traits
    written = written_content(old)
    if traits.in_process and not traits.simulated and needs_simulation(given_by(settings, written)):
        settings = ["play.runner=virtual", *settings]
    new = with_all_given(load_experiment(old, settings)) if settings else old
    if dropped := without(old.play.metrics, *new.play.metrics):  # The records keep their columns.
        new = with_all_given(
            load_experiment(new, [(f"play.metrics.{name}", written["play"]["metrics"][name]) for name in dropped])
        )
    new_code, redefined = _code_after(code, new)
    changes = _changes(old, new, redefined, [setting_key(one) for one in settings])
    if not changes:
        return Branch(ready, new_code, {})
    require_game(new)
    require_play(new)
    if new.privacy.has_budget and (uncovered := {*exclusions_of_settings(new)} - {*exclusions_of_settings(old)}):
        raise PrivacyError(f"a fork cannot weaken the guarantee: {min(uncovered)}")
    if any(_is_in(key, ["topology"]) for key in changes):
        new = _on_same_nodes(new, game)
    new = with_sites(new, {str(player): spec.owner for player, spec in game.specs.items()})

    with collecting_ignored() as of_models:
        specs = game.specs
        if any(_is_in(key, [*_OF_RULES, "play.metrics"]) for key in changes):
            specs = with_behaviour(new, game.players, specs, {}, {})
        nodes = dict(zip(map(str, game.players), game.players, strict=True))
        graph = nx.relabel_nodes(topology_graph(new), lambda node: nodes[str(node)])
        game = with_final_weights(new, Game(graph_of_players(new, graph, specs), specs, anchored=new.alpha.anchored))
    built = prepare(new, game=game, examined=False)
    review = {**built.review, **of_models}
    changed = {key: review[key] for key in review if any(overlap(key, one) for one in changes)}
    require_effect_in_run(new, changed)
    ready = replace(
        ready,
        experiment=built.experiment,
        game=built.game,
        engine=built.engine,
        measurements=replace(ready.measurements, count=new.play.measurements),
        examiner=ready.examiner and replace(ready.examiner, game=cast("Game", built.game)),
        review=changed,
        timing_notes=built.timing_notes,
    )
    return Branch(ready, new_code, changes)


def _code_after(before: Code, experiment: Experiment) -> tuple[Code, list[str]]:
    """Returns the code of a branch, and the names that mean other code than before, as after an edit in a notebook."""
    code = Code.of(experiment)
    identities = dict(code.identities)
    redefined = []
    for name in identities.keys() & before.identities.keys():
        if code.objects[name] is before.objects[name]:  # Its calls may have changed the variables that it uses.
            identities[name] = before.identities[name]
        elif identities[name].lasting != before.identities[name].lasting:
            redefined.append(name)
    return Code(code.objects, identities), redefined


def _changes(old: Experiment, new: Experiment, redefined: Collection[str], named: Collection[str]) -> dict[str, Any]:
    """Returns `Branch.changes`, given the keys that the settings have `named`."""
    before, after = (dotted_settings(written_content(one)) for one in (old, new))
    changes = {key: value for key, value in after.items() if value != before.get(key, {}) and value != {}}
    changes |= {key: None for key in before.keys() - after.keys() if not any(overlap(key, one) for one in changes)}
    for key, value in after.items():
        if isinstance(value, str) and value in redefined:
            if not is_among(key.removesuffix(".kind"), named):
                raise ExperimentError(
                    f"{value} has been defined anew since the game began; to play a branch with the new form, pass it "
                    f"as {key.removesuffix('.kind')} in the settings"
                )
            changes[key] = value
    fixed = [key for key in changes if not _is_in(key, [*_OF_PLAY, *_BESIDE_PLAY]) or _is_in(key, ["gossip.memory"])]
    if fixed:
        raise ExperimentError(
            f"a fork cannot change {name_some(fixed)}; it can change topology, alpha, changes, network, gossip (except "
            "memory), defence, verifier, the messages in model.players, and the length, schedule, engine, samples and "
            "metrics in play. For other keys, start a new game"
        )
    return changes


def _is_in(key: str, sections: Collection[str]) -> bool:
    return any(fnmatchcase(f"{key}.", f"{section}.*") for section in sections)


def _on_same_nodes(experiment: Experiment, game: Game) -> Experiment:
    """Returns an experiment whose new graph has the names and the order of the players, which seed their streams."""
    graph = topology_graph(experiment)
    if len(graph) != len(game.players):
        raise ExperimentError(
            f"the new graph has {len(graph)} nodes, expected the {len(game.players)} players of the game; keep a "
            "player without neighbours as a node without edges"
        )
    players: dict[Hashable, Hashable] = dict(zip(graph, game.players, strict=True))
    if not data_inputs(experiment.topology):
        players = _players_of_nodes(experiment, list(graph), game)
    if [str(players[node]) for node in graph] == list(map(str, graph)) == list(map(str, game.players)):
        return experiment
    if data_inputs(experiment.topology):
        graph = designed_graph(experiment, game.specs)
    ordered = type(graph)()
    ordered.add_nodes_from(game.players)
    ordered.update(nx.relabel_nodes(graph, players))
    ordered.graph.clear()
    return with_all_given(load_experiment(experiment, overrides_of({"topology": {"file": ordered}})))


def _players_of_nodes(experiment: Experiment, nodes: Sequence[Hashable], game: Game) -> dict[Hashable, Hashable]:
    """Returns the player that each node of a new graph stands for: the one with its site, as in a new run."""
    by_site = {spec.owner or str(player): player for player, spec in game.specs.items()}
    sites = {node: str(node) for node in nodes}
    if by_site.keys() != set(sites.values()) and all(spec.owner for spec in game.specs.values()):
        sites |= {node: site for site, node in names_in(experiment, nodes).sites.items()}
    if unknown := [site for site in sites.values() if site not in by_site]:
        raise ExperimentError(f"the new graph has the nodes {name_some(unknown)}, expected {name_some(list(by_site))}")
    return {node: by_site[site] for node, site in sites.items()}
