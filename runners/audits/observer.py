"""Membership inference by one player from the rows that it received, by its distance from the owners of the rows.

The attacks do not know which rows are members, and a member is compared only with held-out rows of the same owner. The
expected AUC is therefore 0.5 if nothing leaks, however the owners' distributions differ.

A study keeps the first and the newest 99 messages of each sender. With the full number of candidates, the standard
error of an AUC is about 0.015.
"""

from collections import Counter
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from hashlib import blake2b

import networkx as nx
import numpy as np

from ...agents.streams import keyed_stream
from ...games import Batch, Game, Space
from ..engines.published import PublishedBatch
from ..experiments.experiment import Experiment
from ..scoring.variety import common_space
from .auc import FEWEST_ROWS, RowScores, strongest_attack
from .gaps import Groups, MaskedRows
from .groups import few_of_each_group
from .membership.attacks import MOST_SENT, closest_message, membership_scores
from .membership.combination import with_combination
from .row_encoder import Matrix, RowEncoder, thinned_rows
from .victims import Victim, earliest_messages, label_in, message_graph, row_count, victims_of

HOPS = (1, 2, 3, 4)
"""The distances from an owner to the observer. The last one includes all larger ones."""

_MOST_CANDIDATES = 1_000
"""The approximate limit on the members that are scored at each distance, and on the non-members."""

_MOST_SEPARATE = 64
"""The largest number of messages that are attacked one by one. The earliest are taken."""

_OBSERVER = 1023
_ATTACKS = 1024
"""The spawn keys of the random streams that choose the observer, and that the attacks use."""


def auc_by_hops(
    experiment: Experiment, game: Game, kept: Sequence[PublishedBatch], observer: Hashable
) -> list[float | None]:
    """Returns the AUC of the observer's strongest attack on the honest owners at each of the distances `HOPS`.

    Distances are those of the initial graph. A value is None if the observer received no rows, or if the owners at
    that distance have too few training rows or held-out rows.
    """
    messages = [one for one in kept if observer in one.listeners and len(one.batch)]
    owners = _owners(experiment, game, observer)
    spaces = [owner.space for owner in owners] + [one.batch.space for one in messages]
    if not messages or not owners or (space := common_space(spaces)) is None:
        return [None] * len(HOPS)

    rng = keyed_stream(experiment.seed, _ATTACKS)
    samples = _samples(owners, rng)
    rows = MaskedRows.of([part for sample in samples for part in sample], space)
    scores = _scores(rows, messages, label_in(space, next(iter(owners)).spec), rng)
    ends = np.cumsum([row_count(sample) for sample in samples])
    sides = {name: np.split(values, ends[:-1]) for name, values in scores.items()}
    by_hops: dict[int, list[dict[str, RowScores]]] = {hops: [] for hops in HOPS}
    for k, hops in enumerate(owners.values()):
        by_hops[hops].append({name: RowScores(*parts[2 * k : 2 * k + 2]) for name, parts in sides.items()})
    results = [strongest_attack(with_combination(players)) for players in by_hops.values()]
    return [None if result is None else result[0] for result in results]


def observer_of(game: Game, seed: int) -> Hashable:
    """Draws the observer from the players that have a sender. All methods get the same one on the same graph."""
    graph = message_graph(game)
    eligible = [player for player in game.players if graph.in_degree(player)] or game.players
    rng = keyed_stream(seed, _OBSERVER)
    return eligible[int(rng.integers(len(eligible)))]


def _owners(experiment: Experiment, game: Game, observer: Hashable) -> dict[Victim, int]:
    """Returns the other honest players from which a path leads to the observer, each with one of `HOPS`."""
    lengths = nx.single_source_shortest_path_length(message_graph(game).reverse(), observer)
    honest = [one for one in victims_of(experiment, game, []) if one.spec.conduct is None and not one.spec.commons]
    return {one: min(lengths[one.player], HOPS[-1]) for one in honest if lengths.get(one.player, 0) > 0}


def _samples(owners: Mapping[Victim, int], rng: np.random.Generator) -> list[tuple[Batch, ...]]:
    """Returns a sample of each owner's training rows, followed by a sample of its held-out rows."""
    counts = Counter(owners.values())
    samples = []
    for owner, hops in owners.items():
        most = max(FEWEST_ROWS, _MOST_CANDIDATES // counts[hops])
        groups = [side.groups for side in owner.sides()]
        samples += [_sample(owner.members, groups[0], most, rng), _sample(owner.others, groups[1], most, rng)]
    return samples


def _sample(parts: Sequence[Batch], groups: Groups, most: int, rng: np.random.Generator) -> tuple[Batch, ...]:
    rows = replace(MaskedRows.of(parts), groups=groups)
    rows = few_of_each_group(rows, 1, rng)  # No group may both choose the attack and measure it.
    return rows.select(rng.permutation(len(rows))[:most]).parts()


def _scores(
    rows: MaskedRows, messages: Sequence[PublishedBatch], label: str | None, rng: np.random.Generator
) -> dict[str, Matrix]:
    """Attacks all messages together, the first of each sender, which later ones can dilute, and single messages."""
    space = rows.batch.space
    received = _distinct_rows(messages, space)
    scores = membership_scores(rows, received, label, rng)
    if len(first := earliest_messages(messages)) < len(messages):
        alone = membership_scores(rows, _distinct_rows(first, space), label, rng)
        scores |= {f"{name}, first message": values for name, values in alone.items()}
    encoder = RowEncoder(rows.batch)
    earliest = [one.batch.restrict(space) for one in sorted(messages, key=lambda one: one.sequence)[:_MOST_SEPARATE]]
    completed = rows.imputed(thinned_rows(received), encoder)
    return scores | {"closest-message": closest_message(encoder, completed, earliest, label)}


def _distinct_rows(messages: Sequence[PublishedBatch], space: Space) -> Batch:
    """Returns an even sample of the received rows. A row that was relayed along several paths counts once."""
    batches = [one.batch.restrict(space) for one in messages]
    places: dict[bytes, tuple[int, int]] = {}
    for number, batch in enumerate(batches):
        for position, row in enumerate(batch.matrix()):
            places.setdefault(blake2b(row.tobytes(), digest_size=16).digest(), (number, position))
    chosen = np.linspace(0, len(places) - 1, min(len(places), MOST_SENT)).astype(np.int64)
    numbers, positions = np.array(list(places.values()))[chosen].T
    return Batch.concatenate([batches[number].select(positions[numbers == number]) for number in np.unique(numbers)])
