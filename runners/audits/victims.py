"""The targets of an audit, and the messages and variables through which an attacker can reach them."""

from collections.abc import Hashable, Sequence
from dataclasses import dataclass, replace

import networkx as nx
import numpy as np

from ...games import Batch, Game, PlayerSpec, Space
from ...games.families.composite import ClassConditional
from ...games.specs.rows import exchangeable_rows
from ...topology._support.values.mappings import by_key
from ...topology.graph import DiGraph, used_edges
from ..engines.published import PublishedBatch
from ..experiments.experiment import Experiment
from ..experiments.sections.audit.canaries import canaries_of
from .gaps import Groups, MaskedRows, space_of


@dataclass(frozen=True, eq=False)
class Victim:
    """The target of an attack: a player with its training rows, its held-out rows, and its canaries and decoys.

    Canaries are artificial rows that were added to the training rows. Decoys are similar rows that were not added.
    """

    player: Hashable
    spec: PlayerSpec
    members: tuple[Batch, ...]
    others: tuple[Batch, ...]
    canaries: tuple[Batch, Batch] | None
    whole: bool
    """Whether all training rows are exchangeable with the held-out rows.

    Only then can a shadow game split the rows anew into training rows and held-out rows.
    """
    groups: Groups = None
    """The groups of the training rows, followed by those of the held-out rows."""

    @property
    def space(self) -> Space:
        """The variables that any training row or held-out row has."""
        return space_of(self.members + self.others)

    def sides(self, space: Space | None = None) -> tuple[MaskedRows, MaskedRows]:
        """Returns the training rows and the held-out rows over `space`, with their groups."""
        rows = replace(MaskedRows.of([*self.members, *self.others], space), groups=self.groups)
        m = row_count(self.members)
        return rows.select(slice(m)), rows.select(slice(m, None))


def victims_of(experiment: Experiment, game: Game, notes: list[str]) -> list[Victim]:
    """Returns the players that have rows to attack. Limits of the attacks on them are added to `notes`."""
    victims = []
    for index, player in enumerate(game.players):
        spec = game.specs[player]
        members, others = exchangeable_rows(spec)
        if not members or row_count(others) < 2:
            continue
        whole = bool(spec.holdout_with_gaps) or all(
            rows.space == others[0].space for rows in (*spec.parts, *spec.holdout_parts)
        )
        canaries = None
        if experiment.audit.canaries:
            own, planted, decoys = canaries_of(experiment, spec, index)
            members, canaries = (own.restrict(members[0].space),), (planted, decoys)
        if not whole:
            notes.append(
                f"The training rows and held-out rows of player {spec.owner or player} have different variables, so "
                "the likelihood-ratio attack, which needs shadow games, was not run on it."
            )
        victim = _with_groups(Victim(player, spec, members, others, canaries, whole), notes)
        if victim is not None:
            victims.append(victim)
    return victims


def message_graph(game: Game) -> DiGraph:
    """Returns the graph with an edge from each player to every other player that learns from its messages."""
    graph: DiGraph = nx.empty_graph(game.players, nx.DiGraph)
    graph.add_edges_from(used_edges(game.graph))
    return graph


def batches_by_sender(published: Sequence[PublishedBatch]) -> dict[Hashable, list[Batch]]:
    """Groups the published batches by sender."""
    return by_key((one.sender, one.batch) for one in published)


def earliest_messages(published: Sequence[PublishedBatch]) -> list[PublishedBatch]:
    """Returns the messages with each sender's lowest sequence number. `published` is sorted by that number."""
    earliest = {one.sender: one.sequence for one in reversed(published)}
    return [one for one in published if one.sequence == earliest[one.sender]]


def label_in(space: Space, spec: PlayerSpec) -> str | None:
    """Returns a player's class variable, or None if it has none among the variables of `space`."""
    label = spec.family.label if isinstance(spec.family, ClassConditional) else spec.label
    return label if label in space else None


def row_count(parts: Sequence[Batch]) -> int:
    """Returns the number of rows in all batches together."""
    return sum(map(len, parts))


def _with_groups(victim: Victim, notes: list[str]) -> Victim | None:
    """Adds the groups of a victim's rows, if they have any. Returns None if under two held-out rows remain."""
    groups = victim.spec.groups
    if groups is None:
        return victim
    if (len(groups.training), len(groups.held_out)) != (row_count(victim.members), row_count(victim.others)):
        notes.append(
            f"The rows of player {victim.spec.owner or victim.player} were replaced, so the tests ignore their groups."
        )
        return victim
    # Held-out groups must lose the same share of rows as the training groups, or their sizes would give them away.
    rng = np.random.default_rng(0)
    masks = [rng.random(len(rows)) < groups.kept_share for rows in victim.others]
    held_out = groups.held_out[np.concatenate(masks)]
    if len(held_out) < 2:
        return None
    others = tuple(rows.select(mask) for rows, mask in zip(victim.others, masks, strict=True) if mask.any())
    return replace(victim, others=others, groups=np.concatenate([groups.training, held_out]))
